//! The version of each read, and reads that contradict the history by themselves.

use wrack_history::{Operation, Outcome, Value};

use super::{Found, Observer, Resolved, hash};
use crate::isolation::finding::Breaks;
use crate::isolation::graph::NONE;
use crate::isolation::transactions::{Access, Style, Version};
use crate::isolation::words;

impl<'a> Observer<'a> {
    pub(super) fn resolve_reads(&mut self) -> Vec<Resolved> {
        let found = std::mem::take(&mut self.found);
        self.read_count = found.len() as u64;
        let mut reads = Vec::with_capacity(found.len());
        let mut written = 0;
        for read in found {
            for number in written..read.versions {
                let Version { key, operation, .. } = self.versions[number as usize];
                self.own[key as usize] = (operation, number);
            }
            written = read.versions;
            let Found { operation, key, .. } = read;
            let version = match self.style {
                Style::Register => self.read_register(read),
                Style::ListAppend => self.read_list(operation, key, read.value),
            };
            reads.extend(version.map(|version| (operation, Access { key, version })));
        }
        reads
    }

    pub(super) fn starts_keys(&self) -> bool {
        let reads = self.found.first().is_some_and(|read| read.operation == 0);
        let mut first = self.versions.iter().take_while(|version| version.operation == 0);
        // A transaction that overlaps it may have read the initial value instead.
        let is_before_all =
            |first: &Operation| self.operations.get(1).is_none_or(|next| first.precedes(next));
        self.operations.first().is_some_and(|first| first.is_ok() && is_before_all(first))
            && !reads
            && first.all(|version| self.is_initial(version.value))
    }

    /// The version of a key with this value.
    pub(super) fn number(&self, key: u32, value: &Value) -> Option<u32> {
        let is_it = |number: &u32| self.versions[*number as usize].value == value;
        self.numbers[key as usize].find(hash(value), is_it).copied()
    }

    /// The version of another transaction that a register read returned, if the read constrains the
    /// order.
    fn read_register(&mut self, read: Found<'a>) -> Option<u32> {
        let Found { operation: reader, key, value, .. } = read;
        let found = self.number(key, value);
        let (writer, own) = self.own[key as usize];
        if writer == reader {
            if self.versions[own as usize].value == value {
                return None;
            }
            if !self.looks_past_its_own(reader, found) {
                self.not_its_own(reader, key, own, found, value);
                return None;
            }
        }
        if self.is_initial(value) {
            let writer = found.map(|found| self.versions[found as usize].operation);
            match writer.filter(|writer| !self.has_failed(*writer)) {
                None => return Some(NONE),
                Some(0) if self.starts_keys => (),
                Some(_) => {
                    self.doubt(key, value, "is the initial value, but was also written");
                    return None;
                }
            }
        }
        self.read_version(reader, key, value, found)
    }

    pub(super) fn has_failed(&self, operation: u32) -> bool {
        self.operations[operation as usize].outcome == Outcome::Fail
    }

    pub(super) fn is_initial(&self, value: &Value) -> bool {
        value.is_nil() || value == self.initial
    }

    /// Finds the version of a read that is not the reader's own write.
    pub(super) fn read_version(
        &mut self,
        reader: u32,
        key: u32,
        value: &'a Value,
        found: Option<u32>,
    ) -> Option<u32> {
        let Some(number) = found else {
            let words = format!("read {}, which was never written", self.named(key, value));
            self.find("garbage-read", Breaks::Everything, &[reader], key, words);
            return None;
        };
        let version = self.versions[number as usize];
        if version.twice {
            self.doubt(key, value, "was written twice, so the version of a read is ambiguous");
            return None;
        }
        let writer = match self.failed.get(&number) {
            Some(failed) if version.operation == reader => *failed,
            _ => version.operation,
        };
        if writer == reader {
            let words = format!("read {}, which it wrote only later", self.named(key, value));
            self.find("future-read", Breaks::Everything, &[reader], key, words);
            return None;
        }
        self.seen[writer as usize] = true;
        if self.has_failed(writer) {
            let words = self.of_a_failure(key, value, writer);
            self.find("G1a", Breaks::Committed, &[writer, reader], key, words);
            return None;
        }
        if !version.last {
            let words = format!(
                "read {}, which {} overwrote before it committed",
                self.named(key, value),
                words::name(&self.operations[version.operation as usize])
            );
            self.find("G1b", Breaks::Committed, &[version.operation, reader], key, words);
        }
        Some(number)
    }

    /// Whether the reader can have ignored its own write and read a version of another transaction.
    pub(super) fn looks_past_its_own(&self, reader: u32, found: Option<u32>) -> bool {
        let of_others = |found: u32| self.versions[found as usize].operation != reader;
        !self.own_writes_count && found.is_none_or(of_others)
    }

    /// Reports a transaction that read another value than its own last write.
    pub(super) fn not_its_own(
        &mut self,
        reader: u32,
        key: u32,
        own: u32,
        found: Option<u32>,
        value: &'a Value,
    ) {
        let kind = match found {
            Some(found) if found > own && self.versions[found as usize].operation == reader => {
                "future-read"
            }
            _ => "internal",
        };
        if let Some(found) = found {
            self.seen[self.versions[found as usize].operation as usize] = true;
        }
        let wrote = self.versions[own as usize].value;
        let words = format!(
            "read {} after it had {} {wrote}",
            self.named(key, value),
            if self.style == Style::ListAppend { "appended" } else { "written" },
        );
        self.find(kind, Breaks::Everything, &[reader], key, words);
    }
}
