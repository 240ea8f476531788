//! The changes of names that are not durable.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use super::tree::Remains;
use super::{Inode, Moment};

/// What one call has done. It persists whole or not at all.
pub struct NameChange {
    pub verb: Verb,
    /// One, or for a rename the old name and the new one.
    pub entries: Vec<Entry>,
    /// Whether it has moved a folder into another one.
    pub moves_folder: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Verb {
    Creation,
    Link,
    Removal,
    Rename,
}

/// A name in a folder, and what it has named.
pub struct Entry {
    pub folder: Inode,
    pub name: OsString,
    pub before: Option<Inode>,
    pub after: Option<Inode>,
}

#[derive(Default)]
pub struct Journal {
    pub(super) changes: Vec<(Moment, NameChange)>,
    /// The files without a name that can come back.
    pub(super) removed: BTreeMap<Inode, Remains>,
    /// The tick up to which the cuts of files are durable, too.
    pub(super) committed: u64,
}

impl Journal {
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    pub fn has_removed(&self, inode: Inode) -> bool {
        self.removed.contains_key(&inode)
    }

    pub fn keep(&mut self, remains: Remains) {
        self.removed.insert(remains.inode, remains);
    }

    pub(super) fn push(&mut self, at: Moment, change: NameChange) {
        self.changes.push((at, change));
    }

    /// Makes changes durable, by their ticks, and with them the earlier ones of the same names.
    /// Returns the files that can no longer come back.
    pub fn commit(&mut self, mut is_wanted: impl FnMut(u64, &NameChange) -> bool) -> Vec<Inode> {
        let (mut names, mut has_moved_folder) = (BTreeSet::new(), false);
        let name = |entry: &Entry| (entry.folder, entry.name.clone());
        self.changes.reverse();
        self.changes.retain(|(at, change)| {
            // Folders that moved in another order could come to contain each other.
            let is_durable = is_wanted(at.tick, change)
                || change.moves_folder && has_moved_folder
                || !names.is_empty() && change.entries.iter().any(|one| names.contains(&name(one)));
            if is_durable {
                names.extend(change.entries.iter().map(name));
                has_moved_folder |= change.moves_folder;
            }
            !is_durable
        });
        self.changes.reverse();
        if names.is_empty() {
            return Vec::new();
        }
        let named = BTreeSet::from_iter(self.entries().filter_map(|entry| entry.before));
        let gone = self.removed.extract_if(.., |inode, _| !named.contains(inode));
        gone.map(|(inode, _)| inode).collect()
    }

    pub(super) fn renumber(&mut self, new: impl Fn(Inode) -> Inode) {
        let entries = self.changes.iter_mut().flat_map(|(_, change)| &mut change.entries);
        for Entry { folder, before, after, .. } in entries {
            (*folder, *before, *after) = (new(*folder), before.map(&new), after.map(&new));
        }
    }

    fn entries(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.changes.iter().flat_map(|(_, change)| &change.entries)
    }

    /// The first change of each name. Its `before` is what the disk has.
    pub(crate) fn first_entries(&self) -> Vec<&Entry> {
        let mut names = BTreeSet::new();
        self.entries().filter(|entry| names.insert((entry.folder, &entry.name))).collect()
    }
}
