//! What a sync makes durable, and what a power failure takes back.
//!
//! The sync of a file covers its content. The sync of a folder covers the changes of its names, and the creation of the
//! folder itself. Both cover only what came before they began.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wrack_history::SmolStr;
use wrack_history::event::{DiskChange, FileLength, LossReason, LostChange, SyncOutcome};

use super::tree::{Change, Edit, Inode, Loss, Naming, Node, Tree};

/// The losses of one power failure that are kept for explanations.
const LOSSES_MAX: usize = 10;

/// The unsynced changes that survive a power failure.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tail {
    /// This many of the oldest changes survive.
    pub changes: usize,
    /// If the next change is a write, at most this many of its bytes survive, and never all.
    pub torn_bytes: usize,
    /// Whether all changes of names survive if contents are lost, as when a file system's journal is ahead of its data.
    pub keeps_names: bool,
}

impl Node {
    /// A copy of what is durable below this node.
    pub fn durable_copy(&self) -> Self {
        let inode = self.lock();
        let names =
            inode.durable_names.iter().map(|(name, node)| (name.clone(), node.durable_copy()));
        let names = names.collect();
        Self::new(Inode {
            is_file: inode.is_file,
            modified_ns: inode.modified_ns,
            bytes: inode.durable_bytes.clone(),
            durable_bytes: inode.durable_bytes.clone(),
            edits: Vec::new(),
            durable_names: Clone::clone(&names),
            names,
        })
    }

    /// Every file below this folder, with its path.
    fn files(&self, path: &Path) -> Vec<(PathBuf, Node)> {
        if self.is_file() {
            return vec![(path.into(), self.clone())];
        }
        let names = self.lock().names.clone();
        names.iter().flat_map(|(name, node)| node.files(&path.join(name))).collect()
    }
}

impl Naming {
    fn make_durable(&self) {
        for entry in &self.entries {
            entry.apply(&mut entry.folder.lock().durable_names);
        }
    }
}

impl Tree {
    pub fn unsynced(&self) -> usize {
        self.namings.len() + self.dirty.iter().map(|file| file.lock().edits.len()).sum::<usize>()
    }

    /// Returns the number of the first change that the sync does not cover.
    pub fn begin_sync(&mut self, node: &Node) -> u64 {
        self.blame(node, self.next_number, SyncOutcome::Honest);
        self.next_number
    }

    pub fn finish_sync(&mut self, node: &Node, before: u64, outcome: SyncOutcome) {
        if outcome != SyncOutcome::Honest {
            return self.blame(node, before, outcome);
        }
        let mut is_covered = self.covered_namings(node, before).into_iter();
        for naming in self.namings.extract_if(.., |_| is_covered.next() == Some(true)) {
            naming.what.make_durable();
        }
        keep_edits(node, before);
        if node.lock().edits.is_empty() {
            self.dirty.retain(|file| file != node);
        }
    }

    /// Records why the changes that a sync covers would be lost.
    fn blame(&mut self, node: &Node, before: u64, outcome: SyncOutcome) {
        let reason = LossReason::Sync(outcome);
        for edit in node.lock().edits.iter_mut().filter(|edit| edit.number < before) {
            edit.reason = reason;
        }
        let covered = self.covered_namings(node, before);
        for (naming, _) in
            self.namings.iter_mut().zip(covered).filter(|(_, is_covered)| *is_covered)
        {
            naming.reason = reason;
        }
    }

    /// For each change of names, whether the sync of this node covers it. A rename between two folders also takes the earlier
    /// changes of the other folder with it, so that no folder keeps a later change and loses an earlier one.
    fn covered_namings(&self, node: &Node, before: u64) -> Vec<bool> {
        let mut covered = vec![false; self.namings.len()];
        if node.is_file() {
            return covered;
        }
        let mut folders = vec![node.clone()];
        for (index, naming) in
            self.namings.iter().enumerate().rev().filter(|(_, naming)| naming.number < before)
        {
            let Naming { kind, entries } = &naming.what;
            let is_created = |node: &Node| *kind == DiskChange::Creation && folders.contains(node);
            covered[index] = entries.iter().any(|entry| {
                folders.contains(&entry.folder) || entry.node.as_ref().is_some_and(is_created)
            });
            for entry in entries.iter().filter(|_| covered[index]) {
                if !folders.contains(&entry.folder) {
                    folders.push(entry.folder.clone());
                }
            }
        }
        covered
    }

    /// Returns the number of changes that were taken back.
    pub fn lose_power(&mut self, tail: Tail) -> usize {
        let mut numbers = Vec::from_iter(self.namings.iter().map(|naming| naming.number));
        for file in &self.dirty {
            numbers.extend(file.lock().edits.iter().map(|edit| edit.number));
        }
        numbers.sort_unstable();
        let first_lost = numbers.get(tail.changes).copied().unwrap_or(u64::MAX);
        let is_lost = |file: &Node| file.lock().edits.iter().any(|edit| edit.number >= first_lost);
        let keeps_names = tail.keeps_names && self.dirty.iter().any(is_lost);
        let files = self.root.files(Path::new("/"));
        let mut losses = Vec::new();
        for file in std::mem::take(&mut self.dirty) {
            keep_edits(&file, first_lost);
            let path = files.iter().find(|(_, node)| *node == file).map(|(path, _)| text(path));
            let change = take_back_edits(&file, first_lost, tail.torn_bytes);
            losses.extend(change.zip(path).map(|(change, path)| Loss {
                change: LostChange { files: vec![path], ..change },
                file: Some(file),
            }));
        }
        let namings = std::mem::take(&mut self.namings);
        let in_time = namings.partition_point(|naming| naming.number < first_lost);
        let (kept, lost) = namings.split_at(if keeps_names { namings.len() } else { in_time });
        kept.iter().for_each(|naming| naming.what.make_durable());
        for entry in lost.iter().flat_map(|naming| &naming.what.entries) {
            let mut folder = entry.folder.lock();
            folder.names = folder.durable_names.clone();
        }
        let mut described = BTreeSet::new();
        for Change { ns, reason, what, .. } in lost {
            let files = Vec::from_iter(what.entries.iter().map(|entry| text(&entry.path)));
            // Of a change that was repeated, such as the rename of each new version, the first one dates the loss.
            if !described.insert((files.clone(), what.kind == DiskChange::Removal)) {
                continue;
            }
            // A name that is back refers to an older file, and reading that one shows the loss.
            let file = what.entries.last().and_then(|entry| self.find(&entry.path).ok());
            losses.push(Loss {
                change: LostChange {
                    ns: *ns,
                    change: what.kind,
                    files,
                    reason: *reason,
                    read: None,
                },
                file,
            });
        }
        losses.sort_by_key(|loss| std::cmp::Reverse(loss.change.ns));
        self.losses.extend(losses.into_iter().take(LOSSES_MAX));
        numbers.len().saturating_sub(tail.changes) - (kept.len() - in_time)
    }

    /// Replaces all files, and returns how many there were.
    pub fn replace(&mut self, root: Node) -> usize {
        self.namings.clear();
        self.dirty.clear();
        std::mem::replace(&mut self.root, root).files(Path::new("/")).len()
    }
}

/// Makes the edits with lower numbers durable.
fn keep_edits(file: &Node, before: u64) {
    let Inode { edits, durable_bytes, .. } = &mut *file.lock();
    let count = edits.partition_point(|edit| edit.number < before);
    edits.drain(..count).for_each(|edit| edit.what.apply(durable_bytes));
}

/// Takes back all edits of a file, except for a part of the one with the number `torn`. Describes them, without the path.
fn take_back_edits(file: &Node, torn: u64, torn_bytes: usize) -> Option<LostChange> {
    let mut inode = file.lock();
    let edits = std::mem::take(&mut inode.edits);
    let first = edits.first()?;
    let lengths = edits
        .iter()
        .map(|edit| if let Edit::Write { bytes, .. } = &edit.what { bytes.len() } else { 0 });
    let mut lost_bytes: usize = lengths.sum();
    if let Edit::Write { offset, bytes } = &first.what
        && first.number == torn
        && let kept @ 1.. = torn_bytes.min(bytes.len() - 1)
    {
        Edit::Write { offset: *offset, bytes: bytes[..kept].into() }
            .apply(&mut inode.durable_bytes);
        lost_bytes -= kept;
    }
    let length =
        FileLength { before: inode.bytes.len() as u64, after: inode.durable_bytes.len() as u64 };
    inode.bytes = inode.durable_bytes.clone();
    let change = match lost_bytes {
        0 => DiskChange::Resize(length),
        bytes => DiskChange::Write { bytes: bytes as u64, length },
    };
    Some(LostChange { ns: first.ns, change, files: Vec::new(), reason: first.reason, read: None })
}

fn text(path: &Path) -> SmolStr {
    path.to_string_lossy().as_ref().into()
}
