//! The calls that were inlined into a function of Go, from version 1.13.
//!
//! A function has a *tree*, which lists these calls, and a table from each instruction to one of them.

use super::record::Field;
use super::{Layout, Record, Table};
use crate::elf::{Elf, u32_at};
use crate::{Frame, names};

/// The number of that table among those of a record.
const CALLS: usize = 2;
/// A damaged tree can have a cycle.
const DEPTH_MAX: usize = 100;

struct Call {
    /// The position of the name of the function.
    name: u32,
    /// An instruction that has the line of the call.
    site: u64,
}

impl Record<'_> {
    /// Innermost first.
    pub fn frames(&self, elf: &Elf, mut address: u64) -> Vec<Frame> {
        let base = *self.table.trees.get_or_init(|| base_of_trees(elf, self.table));
        let tree = base.and_then(|base| self.tree(elf, base));
        let mut frames = Vec::new();
        while frames.len() < DEPTH_MAX
            && let Some(call) = tree.and_then(|tree| self.call(tree, self.call_number(address)?))
            && let Some(name) = self.name(call.name)
        {
            frames.push(Frame {
                function: names::readable_in_go(name),
                source: self.source(address),
            });
            address = call.site;
        }
        frames.push(Frame { function: self.function().name(), source: self.source(address) });
        frames
    }

    fn call_number(&self, address: u64) -> Option<u32> {
        let has_table = self.field(Field::TableCount)? as usize > CALLS;
        self.value(self.word(self.field_count() + CALLS).filter(|_| has_table)?, address)
    }

    /// Its address, as a distance from the base of all trees.
    fn tree_offset(&self, elf: &Elf) -> Option<u64> {
        let number = if self.table.layout == Layout::Go2 { 4 } else { 3 };
        if usize::from(self.last_field()?[3]) <= number {
            return None;
        }
        let data = self.field_count() + self.field(Field::TableCount)? as usize;
        if self.table.layout >= Layout::Go18 {
            return self.word(data + number).filter(|it| *it != u32::MAX).map(u64::from);
        }
        let position = (self.position + 4 * data).next_multiple_of(8) + 8 * number;
        let pointer = self.table.records.address.checked_add(position as u64)?;
        elf.pointer_at(pointer).filter(|address| *address != 0)
    }

    fn tree(&self, elf: &Elf, base: u64) -> Option<&'static [u8]> {
        elf.bytes_at(base.checked_add(self.tree_offset(elf)?)?)
    }

    fn call(&self, tree: &[u8], number: u32) -> Option<Call> {
        let (size, name) = if self.table.layout == Layout::Go20 { (16, 4) } else { (20, 12) };
        let call = tree.get(size * number as usize..)?;
        let site = self.entry.checked_add(u32_at(call, name + 4)?.into())?;
        (site < self.end).then_some(Call { name: u32_at(call, name)?, site })
    }
}

/// The field `gofunc` of `moduledata` has that base, and versions of Go with one layout of the table
/// differ in its position. So this takes the first word with which the trees make sense.
fn base_of_trees(elf: &Elf, table: &Table) -> Option<u64> {
    match table.layout {
        // This section came with Go 1.13, which also gave the trees their number.
        Layout::Go2 => elf.section(".go.buildinfo").map(|_| 0),
        Layout::Go16 => Some(0),
        Layout::Go18 | Layout::Go20 => {
            let with_tree = table.records().filter(|record| record.tree_offset(elf).is_some());
            let samples: Vec<_> = with_tree.take(16).collect();
            let words =
                (38..48).filter_map(|it| elf.pointer_at(table.module?.checked_add(8 * it)?));
            words.into_iter().find(|base| samples.iter().all(|it| names_a_call(elf, it, *base)))
        }
    }
}

fn names_a_call(elf: &Elf, record: &Record<'_>, base: u64) -> bool {
    let call = record.tree(elf, base).and_then(|tree| record.call(tree, 0));
    let before_name = call.and_then(|call| (call.name as usize).checked_sub(1));
    before_name.is_some_and(|position| record.table.names.get(position) == Some(&0))
}
