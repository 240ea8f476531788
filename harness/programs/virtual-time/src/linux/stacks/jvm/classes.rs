//! The methods that a JVM has loaded, and their code.

use super::Jvm;
use crate::linux::stacks::origin::{self, Origin};
use crate::linux::stacks::reader::Reader;

/// No list of loaders, classes or methods is followed further.
const LIST_MAX: usize = 1 << 16;
/// No more of a compiled method is read. Its rare paths come last.
const COMPILED_BYTES_MAX: u64 = 8 << 10;

pub struct Method {
    pub address: u64,
    pub origin: Origin,
    /// It changes when the interpreter enters the method, or repeats one of its loops.
    pub count: u64,
    pub is_compiled: bool,
}

/// Machine code if the method is compiled, and bytecode otherwise.
pub struct MethodCode {
    pub start: u64,
    pub bytes: Vec<u8>,
    pub is_compiled: bool,
}

impl Jvm {
    /// Those outside of the JDK. `None` if this version does not describe its classes.
    pub fn methods(&self, reader: &mut Reader) -> Option<Vec<Method>> {
        let loaders = ["ClassLoaderDataGraph::_head", "ClassLoaderData::_next"];
        let classes = ["ClassLoaderData::_klasses", "Klass::_next_link"];
        let mut methods = Vec::new();
        // The last one is the boot loader.
        for loader in self.list(reader, 0, loaders)?.into_iter().rev().skip(1) {
            for class in self.list(reader, loader, classes)? {
                methods.extend(self.methods_of(reader, class).unwrap_or_default());
            }
        }
        Some(methods)
    }

    fn list(&self, reader: &mut Reader, owner: u64, [first, next]: [&str; 2]) -> Option<Vec<u64>> {
        let (first, next) = (reader.pointer(owner, self.get(first)?), self.get(next)?);
        Some(std::iter::successors(first, |it| reader.pointer(*it, next)).take(LIST_MAX).collect())
    }

    fn methods_of(&self, reader: &mut Reader, class: u64) -> Option<Vec<Method>> {
        let name = self.pointer(reader, class, "Klass::_name")?;
        let name = self.symbol(reader, name)?.replace('/', ".");
        let origin = origin::of_java(&name);
        (origin > Origin::Runtime && !name.starts_with('[') && !name.contains("$$Lambda"))
            .then_some(())?;
        let array = self.pointer(reader, class, "InstanceKlass::_methods")?;
        let length = reader.number(array, 0, 4)?;
        let method = |position: u64| {
            let address = reader.pointer(array, 8 + 8 * position)?;
            let is_compiled = self.pointer(reader, address, "Method::_code").is_some();
            Some(Method {
                address,
                origin,
                count: self.count(reader, address).unwrap_or(0),
                is_compiled,
            })
        };
        (0..length).take(LIST_MAX).map(method).collect()
    }

    fn count(&self, reader: &mut Reader, method: u64) -> Option<u64> {
        let counters = self.pointer(reader, method, "Method::_method_counters")?;
        let fields = ["MethodCounters::_invocation_counter", "MethodCounters::_backedge_counter"];
        fields.iter().map(|field| self.int(reader, counters, field)).sum()
    }

    pub fn code_of(&self, reader: &mut Reader, method: u64) -> Option<MethodCode> {
        let blob = self.pointer(reader, method, "Method::_code");
        let (start, length) = match blob {
            Some(blob) => {
                let start = self.pointer(reader, method, "Method::_from_compiled_entry")?;
                let end = blob.checked_add(self.int(reader, blob, "nmethod::_stub_offset")?)?;
                (start, end.checked_sub(start)?.min(COMPILED_BYTES_MAX))
            }
            None => {
                let fixed = self.pointer(reader, method, "Method::_constMethod")?;
                (
                    self.bytecodes(reader, method)?,
                    self.short(reader, fixed, "ConstMethod::_code_size")?,
                )
            }
        };
        let bytes = reader.bytes(start, length as usize)?;
        Some(MethodCode { start, bytes, is_compiled: blob.is_some() })
    }
}
