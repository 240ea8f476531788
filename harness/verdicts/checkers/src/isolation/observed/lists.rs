//! Reads of lists: the version of each read, and the order of versions that they imply.

use wrack_history::Value;

use super::Observer;
use crate::isolation::finding::Breaks;
use crate::isolation::graph::NONE;
use crate::isolation::transactions::Version;
use crate::isolation::words;

impl<'a> Observer<'a> {
    /// The version that a list read returned, if the read constrains the order.
    pub(super) fn read_list(&mut self, reader: u32, key: u32, value: &'a Value) -> Option<u32> {
        let list = value.as_list().unwrap_or(&[]);
        self.compare_with_longest(reader, key, list);
        let last = list.last();
        let found = last.and_then(|last| self.number(key, last));
        let (writer, own) = self.own[key as usize];
        if writer == reader {
            if last == Some(self.versions[own as usize].value) {
                return self.read_before_own(reader, key, own, list);
            }
            if !self.looks_past_its_own(reader, found) {
                self.not_its_own(reader, key, own, found, value);
                return None;
            }
        }
        let Some(last) = last else {
            return Some(NONE);
        };
        self.read_version(reader, key, last, found)
    }

    /// The version before the reader's own appends at the end of the list.
    fn read_before_own(
        &mut self,
        reader: u32,
        key: u32,
        mut own: u32,
        mut list: &'a [Value],
    ) -> Option<u32> {
        while let Some((last, before)) = list.split_last()
            && own != NONE
            && last == self.versions[own as usize].value
        {
            (list, own) = (before, self.versions[own as usize].before);
        }
        let Some(last) = list.last() else {
            return Some(NONE);
        };
        // The chain of the key reports elements that were never written or whose writer failed.
        let found = self.number(key, last).filter(|_| self.counts(key, last))?;
        self.read_version(reader, key, last, Some(found))
    }

    /// Keeps the longest list of each key. All other lists must be prefixes of it.
    fn compare_with_longest(&mut self, reader: u32, key: u32, list: &'a [Value]) {
        let (longest_reader, longest) = self.longest[key as usize];
        let common = list.len().min(longest.len());
        if list.as_ptr() == longest.as_ptr() || list[..common] == longest[..common] {
            if list.len() > longest.len() {
                self.longest[key as usize] = (reader, list);
            }
            return;
        }
        if !agree(list, longest, |element| self.counts(key, element)) {
            let is_twice = |element: &&Value| {
                let number = self.number(key, element);
                number.is_some_and(|number| self.versions[number as usize].twice)
            };
            let twice = list.iter().chain(longest).find(is_twice);
            // An element that was written twice may belong to a failed transaction. An
            // indeterminate transaction may have been rolled back. At levels that allow such reads,
            // lists can shrink.
            let explained =
                twice.is_some() || agree(list, longest, |element| self.is_committed(key, element));
            let breaks = if explained { Breaks::Committed } else { Breaks::Everything };
            twice.into_iter().for_each(|element| self.doubt(key, element, "was written twice"));
            let words = format!(
                "read {}, but {} read {}: neither list is a prefix of the other",
                self.named(key, &Value::list(list.iter().cloned())),
                words::name(&self.operations[longest_reader as usize]),
                Value::list(longest.iter().cloned())
            );
            let operations = [longest_reader, reader];
            self.find("incompatible-order", breaks, &operations, key, words);
        }
        for (reader, list) in [(reader, list), (longest_reader, longest)] {
            if let Some((element, writer)) = self.failed_in(key, list) {
                let words = self.of_a_failure(key, element, writer);
                self.find("G1a", Breaks::Committed, &[writer, reader], key, words);
            }
        }
        let counting =
            |list: &[Value]| list.iter().filter(|one| self.is_committed(key, one)).count();
        if counting(list) > counting(longest) {
            self.longest[key as usize] = (reader, list);
        }
    }

    /// The first element of a list that a failed transaction wrote, and the transaction.
    fn failed_in(&self, key: u32, list: &'a [Value]) -> Option<(&'a Value, u32)> {
        let failed = list.iter().find(|element| !self.counts(key, element))?;
        let number = self.number(key, failed).expect("the element was written");
        Some((failed, self.versions[number as usize].operation))
    }

    /// Whether an element is not known to belong to a failed transaction.
    fn counts(&self, key: u32, element: &Value) -> bool {
        self.number(key, element).is_none_or(|number| {
            let Version { operation, twice, .. } = self.versions[number as usize];
            twice || !self.has_failed(operation)
        })
    }

    /// Whether an element is not known to belong to a failed or indeterminate transaction.
    fn is_committed(&self, key: u32, element: &Value) -> bool {
        self.number(key, element).is_none_or(|number| {
            let Version { operation, twice, .. } = self.versions[number as usize];
            twice || self.operations[operation as usize].is_ok()
        })
    }

    /// The known order of versions of each key.
    pub(super) fn chains(&mut self) -> Vec<Vec<u32>> {
        (0..self.keys.len() as u32).map(|key| self.chain(key)).collect()
    }

    fn chain(&mut self, key: u32) -> Vec<u32> {
        let (reader, list) = self.longest[key as usize];
        let mut chain = Vec::with_capacity(list.len());
        let mut failed: Option<u32> = None;
        for element in list {
            let Some(number) = self.number(key, element) else {
                if list.last() != Some(element) {
                    let words =
                        format!("read {}, which was never written", self.named(key, element));
                    self.find("garbage-read", Breaks::Everything, &[reader], key, words);
                }
                continue;
            };
            let version = self.versions[number as usize];
            if version.twice {
                self.doubt(key, element, "was written twice");
                continue;
            }
            if version.place != NONE {
                let words = format!("read {} twice in one list", self.named(key, element));
                let operations = [version.operation, reader];
                let is_ok = self.operations[version.operation as usize].is_ok();
                let breaks = if is_ok { Breaks::Everything } else { Breaks::Committed };
                self.find("duplicate-elements", breaks, &operations, key, words);
                continue;
            }
            self.seen[version.operation as usize] = true;
            if self.has_failed(version.operation) {
                if list.last() != Some(element) {
                    let words = self.of_a_failure(key, element, version.operation);
                    self.find("G1a", Breaks::Committed, &[version.operation, reader], key, words);
                }
                failed = Some(version.operation);
                continue;
            }
            if let Some(failed) = failed.take().filter(|_| version.operation != reader) {
                let words = format!(
                    "appended {} after an element of {}, which failed",
                    self.named(key, element),
                    words::name(&self.operations[failed as usize])
                );
                self.find(
                    "dirty-update",
                    Breaks::Committed,
                    &[failed, version.operation],
                    key,
                    words,
                );
            }
            self.require_before(reader, version, element);
            self.versions[number as usize].place = chain.len() as u32;
            chain.push(number);
        }
        chain
    }

    /// Checks that the list contains the earlier appends of the same transaction before this
    /// element.
    fn require_before(&mut self, reader: u32, version: Version<'a>, element: &Value) {
        let Some(before) = self.versions.get(version.before as usize) else {
            return;
        };
        if before.place != NONE || before.twice {
            return;
        }
        let words = format!(
            "read {} without {} before it, which {} had appended earlier",
            self.named(version.key, element),
            before.value,
            words::name(&self.operations[version.operation as usize])
        );
        let operations = [version.operation, reader];
        // At the time of the read, an indeterminate transaction may have been rolled back in part.
        let is_ok = self.operations[version.operation as usize].is_ok();
        let breaks = if is_ok { Breaks::Everything } else { Breaks::Committed };
        self.find("incompatible-order", breaks, &operations, version.key, words);
    }
}

/// Whether one of two lists is a prefix of the other if only elements that pass `counts` are
/// considered.
fn agree(one: &[Value], other: &[Value], counts: impl Fn(&Value) -> bool) -> bool {
    let counts = |element: &&Value| counts(element);
    one.iter().filter(counts).zip(other.iter().filter(counts)).all(|(one, other)| one == other)
}
