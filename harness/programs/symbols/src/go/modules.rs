//! The modules of which a program in Go was built, as `go version -m` prints them.
//!
//! Source: the documentation of the packages `debug/buildinfo` and `runtime/debug`.

use super::record::take_number;
use crate::elf::{Elf, u64_at};
use crate::names;

/// Its lines, each as its fields: `mod PATH VERSION`, `dep …`, `=> …`. None before Go 1.13.
pub fn modules(elf: &Elf) -> Vec<Vec<String>> {
    /// The text stands between two marks of this length.
    const MARK: usize = 16;
    let text = text(elf).and_then(|text| text.get(MARK..text.len().checked_sub(MARK)?));
    let fields = |line: &[u8]| line.split(|byte| *byte == b'\t').map(names::printable).collect();
    text.unwrap_or_default().split(|byte| *byte == b'\n').map(fields).collect()
}

fn text(elf: &Elf) -> Option<&'static [u8]> {
    let section = elf.section(".go.buildinfo")?;
    let has_pointers = section.bytes.get(15)? & 2 == 0;
    if has_pointers {
        let string = elf.pointer_at(section.address.checked_add(24)?)?;
        let length = usize::try_from(u64_at(elf.bytes_at(string)?, 8)?).ok()?;
        return elf.bytes_at(elf.pointer_at(string)?)?.get(..length);
    }
    let mut rest = section.bytes.get(32..)?;
    let mut next = || {
        let length = take_number(&mut rest)? as usize;
        rest.split_off(..length)
    };
    let _version = next()?;
    next()
}
