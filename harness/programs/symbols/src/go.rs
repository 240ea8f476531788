//! The table with which Go's runtime names its own stacks, `.gopclntab`. It survives `strip`.
//!
//! Source: Cox 2013, "Go 1.2 Runtime Symbol Information"; for later layouts, the structures
//! `pcHeader`, `moduledata`, `_func` and `inlinedCall` of the package `runtime`.

mod inlined;
mod modules;
mod record;

use std::cell::OnceCell;

use memchr::memmem;
use object::Object;

use crate::elf::{Elf, Section, u32_at, u64_at};
pub use modules::modules;
pub use record::{GoFrame, Record};

/// The first version of Go with this layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Layout {
    Go2,
    Go16,
    Go18,
    Go20,
}

pub struct Table {
    layout: Layout,
    /// For each function its entry and the position of its record; then the end of the code.
    index: Vec<(u64, usize)>,
    records: Section,
    /// Also those of functions that were inlined everywhere. Each ends with a zero.
    pub names: &'static [u8],
    /// For each file of each unit, the position of its path in `paths`.
    units: &'static [u8],
    paths: &'static [u8],
    /// Tables from the instructions of a function to numbers.
    values: &'static [u8],
    /// The address of the runtime's `moduledata`. Only layouts from Go 1.18 need it.
    module: Option<u64>,
    /// See [`inlined`].
    trees: OnceCell<Option<u64>>,
}

/// What follows the first byte of a table for x86-64.
const MAGIC: &[u8] = b"\xff\xff\xff\0\0\x01\x08";
/// The position of the field `text` in `moduledata`, in words.
const TEXT: u64 = 22;

impl Table {
    pub fn of(elf: &Elf) -> Option<Self> {
        let named = [".gopclntab", ".data.rel.ro.gopclntab"].map(|name| elf.section(name));
        if let Some(section) = named.into_iter().flatten().next() {
            return Self::parse(elf, section);
        }
        // Another linker has merged the section into one of its own, or a tool has removed all.
        let is_go =
            [".go.buildinfo", ".note.go.buildid"].iter().any(|it| elf.section(it).is_some());
        if !is_go && elf.file.sections().next().is_some() {
            return None;
        }
        elf.segments.iter().rev().find_map(|segment| {
            let Section { address, bytes } = segment.contents;
            let mut starts = memmem::find_iter(bytes, MAGIC).filter_map(|at| at.checked_sub(1));
            starts.find_map(|at| {
                Self::parse(elf, Section { address: address + at as u64, bytes: &bytes[at..] })
            })
        })
    }

    fn parse(elf: &Elf, all: Section) -> Option<Self> {
        let layout = match all.bytes.split_first().filter(|(_, rest)| rest.starts_with(MAGIC))?.0 {
            0xfb => Layout::Go2,
            0xfa => Layout::Go16,
            0xf0 => Layout::Go18,
            0xf1 => Layout::Go20,
            _ => return None,
        };
        let count = usize::try_from(u32::try_from(u64_at(all.bytes, 8)?).ok()?).ok()?;
        let [names, units, paths, values, records] = parts(all, layout, count)?;
        let module = (layout >= Layout::Go18).then(|| find_module(elf, all, names)).flatten();
        let index = match layout {
            Layout::Go2 => wide_index(elf, tail(all, 16)?, count)?,
            Layout::Go16 => wide_index(elf, records, count)?,
            _ => narrow_index(elf.pointer_at(module?.checked_add(8 * TEXT)?)?, records, count)?,
        };
        let is_plausible = count > 0 && index.is_sorted_by_key(|(entry, _)| *entry);
        let [names, units, paths, values] = [names, units, paths, values].map(|part| part.bytes);
        let trees = OnceCell::new();
        let table = Self { layout, index, records, names, units, paths, values, module, trees };
        is_plausible.then_some(table)
    }

    /// In the order of their entries.
    pub fn records(&self) -> impl Iterator<Item = Record<'_>> {
        (0..self.index.len()).filter_map(|number| Record::nth(self, number))
    }

    pub(crate) fn record_at(&self, address: u64) -> Option<Record<'_>> {
        let before = self.index.partition_point(|(entry, _)| *entry <= address);
        Record::nth(self, before.checked_sub(1)?)
    }
}

fn tail(all: Section, position: u64) -> Option<Section> {
    let bytes = all.bytes.get(usize::try_from(position).ok()?..)?;
    Some(Section { address: all.address.checked_add(position)?, bytes })
}

/// The names, units, paths, values and records. The first layout counts all positions from its start.
fn parts(all: Section, layout: Layout, count: usize) -> Option<[Section; 5]> {
    if layout == Layout::Go2 {
        let files = u32_at(all.bytes, 16 + 16 * count + 8)?;
        return Some([all, tail(all, files.into())?, all, all, all]);
    }
    let first_word = if layout == Layout::Go16 { 3 } else { 4 };
    let part = |number: usize| tail(all, u64_at(all.bytes, 8 * (first_word + number))?);
    Some([part(0)?, part(1)?, part(2)?, part(3)?, part(4)?])
}

/// Pairs of an address and a position, each of 8 bytes.
fn wide_index(elf: &Elf, index: Section, count: usize) -> Option<Vec<(u64, usize)>> {
    let pair = |number: usize| {
        let entry = match u64_at(index.bytes, 16 * number)? {
            0 => elf.pointer_at(index.address.checked_add(16 * number as u64)?)?,
            stored => stored,
        };
        Some((entry, u32_at(index.bytes, 16 * number + 8).unwrap_or(0) as usize))
    };
    (0..=count).map(pair).collect()
}

/// Pairs of a distance from `text` and a position, each of 4 bytes.
fn narrow_index(text: u64, index: Section, count: usize) -> Option<Vec<(u64, usize)>> {
    let pair = |number: usize| {
        let entry = text.checked_add(u32_at(index.bytes, 8 * number)?.into())?;
        Some((entry, u32_at(index.bytes, 8 * number + 4).unwrap_or(0) as usize))
    };
    (0..=count).map(pair).collect()
}

/// `moduledata` begins with the addresses of the table and of its names.
fn find_module(elf: &Elf, table: Section, names: Section) -> Option<u64> {
    let start = [table.address, names.address].map(u64::to_le_bytes);
    let sections = [".go.module", ".noptrdata"].into_iter().filter_map(|name| elf.section(name));
    let segments = elf.segments.iter().filter(|it| it.is_writable).map(|it| it.contents);
    let stored = sections.chain(segments).find_map(|data| {
        data.address.checked_add(memmem::find(data.bytes, start.as_flattened())? as u64)
    });
    stored.or_else(|| {
        let mut pairs = elf.relocations().windows(2);
        let found = pairs.find(|pair| [pair[0].1, pair[1].1] == [table.address, names.address]);
        found.map(|pair| pair[0].0)
    })
}
