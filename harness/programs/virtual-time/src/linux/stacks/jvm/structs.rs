//! The tables in which HotSpot describes its structures: `gHotSpotVMStructs` and `gHotSpotVMTypes`.

use std::rc::Rc;

use rustc_hash::FxHashMap;
use wrack_symbols::Image;

use crate::linux::stacks::reader::Reader;

/// No table has more entries.
const ENTRIES_MAX: u64 = 10_000;

/// The structures of one JVM.
#[derive(Clone)]
pub struct Jvm {
    /// 17 for Java 17.
    pub version: u64,
    /// For `Type::field`, its offset, or its address if it is static. For `Type`, its size.
    numbers: Rc<FxHashMap<String, u64>>,
}

impl Jvm {
    pub fn read(image: &Image, bias: u64, reader: &mut Reader) -> Option<Self> {
        let mut variable = |name: &str| {
            reader.word(image.symbol(&format!("gHotSpotVM{name}"))?.wrapping_add(bias), 0)
        };
        let [fields, field_size, types, type_size] =
            ["Structs", "StructEntryArrayStride", "Types", "TypeEntryArrayStride"]
                .map(&mut variable);
        let [name, offset, address] = ["FieldName", "Offset", "Address"]
            .map(|column| variable(&format!("StructEntry{column}Offset")));
        let size = variable("TypeEntrySizeOffset")?;
        let mut numbers = FxHashMap::default();
        for (entry, of) in entries(reader, fields?, field_size?) {
            let name = reader.word(entry, name?)?;
            let number = reader.pointer(entry, address?).or_else(|| reader.word(entry, offset?))?;
            numbers.insert(format!("{of}::{}", reader.text(name)?), number);
        }
        for (entry, name) in entries(reader, types?, type_size?) {
            numbers.insert(name, reader.word(entry, size)?);
        }
        let version =
            reader.number(*numbers.get("Abstract_VM_Version::_vm_major_version")?, 0, 4)?;
        // Java 8 has other frames, and calls its version 25.
        numbers.contains_key("CodeCache::_heaps").then(|| Self { version, numbers: numbers.into() })
    }

    pub fn get(&self, name: &str) -> Option<u64> {
        self.numbers.get(name).copied()
    }

    /// The pointer in a field of the object at an address.
    pub fn pointer(&self, reader: &mut Reader, object: u64, field: &str) -> Option<u64> {
        reader.pointer(object, self.get(field)?)
    }

    /// The number of 4 bytes in such a field.
    pub fn int(&self, reader: &mut Reader, object: u64, field: &str) -> Option<u64> {
        reader.number(object, self.get(field)?, 4)
    }

    /// That of 2 bytes.
    pub fn short(&self, reader: &mut Reader, object: u64, field: &str) -> Option<u64> {
        reader.number(object, self.get(field)?, 2)
    }

    /// Reads a number in the code `UNSIGNED5`, and advances the address. From Java 20, that code has
    /// no byte 0.
    pub fn take_number(&self, reader: &mut Reader, address: &mut u64) -> Option<u64> {
        let mut number = 0;
        for shift in (0..30).step_by(6) {
            let byte = reader.number(*address, 0, 1)?;
            *address += 1;
            number += byte.checked_sub((self.version >= 20).into())? << shift;
            if byte < 192 {
                break;
            }
        }
        Some(number)
    }
}

/// The address of each entry of a table, and the name of a type with which it begins.
fn entries(reader: &mut Reader, table: u64, size: u64) -> Vec<(u64, String)> {
    let entry = |number: u64| {
        let entry = table.checked_add(number.checked_mul(size)?)?;
        let name = reader.pointer(entry, 0)?;
        Some((entry, reader.text(name)?))
    };
    (0..ENTRIES_MAX).map_while(entry).collect()
}
