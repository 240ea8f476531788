//! What the table says about one function.

use super::{Layout, Table};
use crate::elf::{text_at, u32_at};
use crate::{Function, Source, names};

/// What it takes to find the caller of a function of Go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GoFrame {
    /// The distance from the stack pointer to the return address, in bytes.
    pub size: u64,
    /// Whether the stack of a goroutine or thread begins here. Known from Go 1.17.
    pub is_outermost: bool,
    /// Whether the function moves to another stack, so that `size` may be wrong. Known from Go 1.17.
    pub switches_stacks: bool,
}

#[derive(Clone, Copy)]
pub struct Record<'a> {
    pub(super) table: &'a Table,
    pub(super) entry: u64,
    pub(super) end: u64,
    /// Of its first field after the entry, in the records of the table.
    pub(super) position: usize,
}

/// The fields of a record after its entry, each of 4 bytes.
#[derive(Clone, Copy)]
pub(super) enum Field {
    Name = 0,
    FrameSizes = 3,
    Files = 4,
    Lines = 5,
    TableCount = 6,
    /// From Go 1.16.
    Unit = 7,
}

impl<'a> Record<'a> {
    /// `None` for code of another compiler, which has an entry in the index and no tables.
    pub(super) fn nth(table: &'a Table, number: usize) -> Option<Self> {
        let [(entry, position), (end, _)] = *table.index.get(number..)?.first_chunk()?;
        let position = position + if table.layout < Layout::Go18 { 8 } else { 4 };
        let record = Self { table, entry, end, position };
        (entry < end && record.field(Field::FrameSizes)? != 0).then_some(record)
    }

    pub fn function(&self) -> Function {
        let symbol = self.field(Field::Name).and_then(|name| self.name(name)).unwrap_or(b"?");
        Function { entry: self.entry, size: self.end - self.entry, symbol, is_go: true }
    }

    pub fn frame(&self, address: u64) -> Option<GoFrame> {
        let size = self.value(self.field(Field::FrameSizes)?, address)?.into();
        let flags = if self.table.layout == Layout::Go2 { 0 } else { self.last_field()?[1] };
        Some(GoFrame { size, is_outermost: flags & 1 != 0, switches_stacks: flags & 2 != 0 })
    }

    /// The first instruction with a frame. The check of the stack's size is before it, and runs again
    /// after the stack has grown. A function without a frame has no such check.
    pub(crate) fn after_stack_check(&self) -> Option<u64> {
        let mut steps = self.steps(self.field(Field::FrameSizes)?);
        let (end, _) = steps.next()?;
        steps.next().map(|_| end).filter(|end| *end < self.end)
    }

    /// The line of an instruction. It belongs to the innermost inlined function.
    pub(super) fn source(&self, address: u64) -> Option<Source> {
        let line = self.value(self.field(Field::Lines)?, address)?;
        Some(Source { file: names::printable(self.file(address)?), line })
    }

    /// The path of the file of that line.
    pub fn file(&self, address: u64) -> Option<&'static [u8]> {
        let unit = if self.table.layout == Layout::Go2 { 0 } else { self.field(Field::Unit)? };
        let file = unit as usize + self.value(self.field(Field::Files)?, address)? as usize;
        text_at(self.table.paths, u32_at(self.table.units, 4 * file)? as usize)
    }

    pub(super) fn name(&self, position: u32) -> Option<&'static [u8]> {
        text_at(self.table.names, position as usize)
    }

    pub(super) fn field(&self, field: Field) -> Option<u32> {
        self.word(field as usize)
    }

    pub(super) fn word(&self, number: usize) -> Option<u32> {
        u32_at(self.table.records.bytes, self.position + 4 * number)
    }

    /// The positions of further tables follow the fields, and then those of data.
    pub(super) fn field_count(&self) -> usize {
        match self.table.layout {
            Layout::Go2 => 8,
            Layout::Go16 | Layout::Go18 => 9,
            Layout::Go20 => 10,
        }
    }

    /// Its kind, its flags, a spare byte, and the number of its data.
    pub(super) fn last_field(&self) -> Option<[u8; 4]> {
        self.word(self.field_count() - 1).map(u32::to_le_bytes)
    }

    /// The number that a table has for an instruction, unless that is negative.
    pub(super) fn value(&self, table: u32, address: u64) -> Option<u32> {
        let (_, value) = self.steps(table).find(|(end, _)| address < *end)?;
        value.try_into().ok()
    }

    /// A table consists of changes of the number, each with the length of the code that has it.
    /// Yields the end of that code, and the number.
    fn steps(&self, table: u32) -> impl Iterator<Item = (u64, i32)> + use<> {
        let bytes = self.table.values.get(table as usize..).filter(|_| table != 0);
        let (mut bytes, mut end, mut value) = (bytes.unwrap_or_default(), self.entry, -1_i32);
        let mut is_first = true;
        std::iter::from_fn(move || {
            let change = take_number(&mut bytes).filter(|change| *change != 0 || is_first)?;
            is_first = false;
            value = value.wrapping_add((change >> 1).cast_signed() ^ -(change & 1).cast_signed());
            end = end.checked_add(take_number(&mut bytes)?.into())?;
            Some((end, value))
        })
    }
}

/// Seven bits in each byte, the lowest first.
pub(super) fn take_number(bytes: &mut &[u8]) -> Option<u32> {
    let mut number = 0;
    for shift in (0..32).step_by(7) {
        let byte = *bytes.split_off_first()?;
        number |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}
