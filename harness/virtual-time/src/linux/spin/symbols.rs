//! Names the function at an address of a process, by the symbols of its file.

use std::fs;

use object::read::elf::ElfFile64;
use object::{Endianness, Object, ObjectSegment, ObjectSymbol};
use wrack_tracee::Tid;

/// `step (libstore.so+0x1139)`, or as much of that as is known.
pub fn describe(tid: Tid, address: u64) -> String {
    let maps = fs::read_to_string(format!("/proc/{}/maps", tid.0)).unwrap_or_default();
    let Some((path, offset)) = maps.lines().find_map(|line| place_in(line, address)) else {
        return format!("code without a file at {address:#x}");
    };
    let place = format!("{}+{offset:#x}", path.rsplit('/').next().unwrap_or(path));
    let bytes = fs::read(format!("/proc/{}/root{path}", tid.0)).unwrap_or_default();
    let function = function_at(&bytes, offset).unwrap_or("a function without a symbol".into());
    format!("{function} ({place})")
}

/// The file and the position in it, if this line of `maps` has the address.
fn place_in(line: &str, address: u64) -> Option<(&str, u64)> {
    let mut numbers = line.split(' ').step_by(2).flat_map(|field| field.split('-'));
    let mut next = || u64::from_str_radix(numbers.next()?, 16).ok();
    let (start, end, offset) = (next()?, next()?, next()?);
    let path = &line[line.find('/')?..];
    (start..end).contains(&address).then(|| (path, address - start + offset))
}

fn function_at(bytes: &[u8], offset: u64) -> Option<String> {
    let file = ElfFile64::<Endianness>::parse(bytes).ok()?;
    let address = file.segments().find_map(|segment| {
        let (start, length) = segment.file_range();
        (start..start + length).contains(&offset).then(|| segment.address() + offset - start)
    })?;
    let mut symbols = file.symbols().chain(file.dynamic_symbols());
    let symbol = symbols.find(|it| (it.address()..it.address() + it.size()).contains(&address))?;
    let name = symbol.name().ok()?;
    let readable = cpp_demangle::Symbol::new(name).ok().and_then(|name| name.demangle().ok());
    Some(readable.filter(|_| name.starts_with("_Z")).unwrap_or(name.into()))
}
