//! The name, file and lines of a method of Java.

use super::Jvm;
use crate::linux::stacks::reader::Reader;
use crate::linux::stacks::scripts::Script;
use crate::linux::stacks::walk::Walk;
use crate::linux::stacks::{Site, origin};

/// A table of lines is not read further.
const TABLE_BYTES_MAX: u64 = 1 << 18;

impl Jvm {
    /// The bytecode with this index in a `Method`. An index beyond its code has no line.
    pub(super) fn site(&self, walk: &mut Walk<'_>, method: u64, index: u64) -> Option<Site> {
        if let Some(site) = walk.space.sites.get(&(method, index)) {
            return Some(*site);
        }
        let site = walk.scripts.site(self.script(walk.reader, method, index)?);
        walk.space.sites.insert((method, index), site);
        Some(site)
    }

    /// The address of its first bytecode.
    pub(super) fn bytecodes(&self, reader: &mut Reader, method: u64) -> Option<u64> {
        self.pointer(reader, method, "Method::_constMethod")?.checked_add(self.get("ConstMethod")?)
    }

    fn script(&self, reader: &mut Reader, method: u64, index: u64) -> Option<Script> {
        let fixed = self.pointer(reader, method, "Method::_constMethod")?;
        let pool = self.pointer(reader, fixed, "ConstMethod::_constants")?;
        let holder = self.pointer(reader, pool, "ConstantPool::_pool_holder")?;
        let class = self.pointer(reader, holder, "Klass::_name")?;
        let class = self.symbol(reader, class)?.replace('/', ".");
        // The classes of lambdas have an address or a count in their names.
        let class = class.split_inclusive("$$Lambda").next()?.split("+0x").next()?;
        let name = self.short(reader, fixed, "ConstMethod::_name_index")?;
        let function = format!("{class}.{}", self.constant(reader, pool, name)?).into();
        let file = self
            .short(reader, pool, "ConstantPool::_source_file_name_index")
            .or_else(|| self.short(reader, holder, "InstanceKlass::_source_file_name_index"));
        let file = file.filter(|it| *it != 0).and_then(|file| self.constant(reader, pool, file));
        let line = self.line(reader, fixed, index).unwrap_or(0);
        let origin = origin::of_java(class);
        Some(Script { function, file: file.unwrap_or_default().into(), line, origin })
    }

    fn constant(&self, reader: &mut Reader, pool: u64, number: u64) -> Option<String> {
        let symbol = reader.pointer(pool, self.get("ConstantPool")? + 8 * number)?;
        self.symbol(reader, symbol)
    }

    pub(super) fn symbol(&self, reader: &mut Reader, symbol: u64) -> Option<String> {
        let length = self.short(reader, symbol, "Symbol::_length")?;
        let bytes = reader.bytes(symbol + self.get("Symbol::_body")?, length as usize)?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// A table follows the bytecodes of a `ConstMethod`. Each entry changes the index and the line:
    /// by five and three bits of a byte, or after 255 by two numbers with signs.
    fn line(&self, reader: &mut Reader, fixed: u64, index: u64) -> Option<u32> {
        let flags = ["ConstMethod::_flags", "ConstMethod::_flags._flags"];
        let flags = flags.iter().find_map(|field| self.short(reader, fixed, field))?;
        let length = self.short(reader, fixed, "ConstMethod::_code_size")?;
        (flags & 1 != 0 && index < length).then_some(())?;
        let mut next = fixed + self.get("ConstMethod")? + length;
        let (mut entry, mut best) = ((0, 0), None);
        let end = next + TABLE_BYTES_MAX;
        while next < end {
            let byte = reader.number(next, 0, 1)?.cast_signed();
            next += 1;
            let mut signed = || {
                let number = self.take_number(reader, &mut next)?.cast_signed();
                Some(number >> 1 ^ -(number & 1))
            };
            entry = match byte {
                0 => break,
                255 => (entry.0 + signed()?, entry.1 + signed()?),
                _ => (entry.0 + (byte >> 3), entry.1 + (byte & 7)),
            };
            best = best.max(Some(entry).filter(|(start, _)| *start <= index.cast_signed()));
        }
        best?.1.try_into().ok()
    }
}
