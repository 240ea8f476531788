//! Syncs: their time, their faults, and what they make durable.
//!
//! After half of all failed syncs, the unwritten pages are evicted within about 2 s.
//! `POSIX_FADV_DONTNEED`, or a failed sync on an `O_DIRECT` descriptor, evicts them immediately.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use rustix::io::{Errno, Result};
use wrack_history::duration::MILLISECOND;
use wrack_history::event::SyncOutcome;
use wrack_history::setting::Delay;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{DiskFault, DiskTrouble};

use super::pages::whole_pages;
use super::{Disk, Inode, Moment, renumber_keys};
use crate::DiskModel;
use crate::linux::net::Touched;
use crate::linux::snapshot::FileId;

/// What a program asks a sync to make durable.
#[derive(Clone, Debug)]
pub enum Scope {
    Disk,
    /// A file or folder that is not on the disk, or all of them.
    Elsewhere(Option<FileId>),
    /// `is_data_only` for `fdatasync`, `O_DSYNC` and `msync`.
    File {
        inode: Inode,
        bytes: Range<u64>,
        is_data_only: bool,
    },
}

/// A sync that has begun. It covers the changes up to its tick.
#[derive(Clone)]
pub struct Sync {
    pub ns: u64,
    outcome: SyncOutcome,
    tick: u64,
    /// Each with the tick up to which it commits the journal.
    scopes: Vec<(Scope, u64)>,
}

/// A descriptor of a process, and its file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Descriptor {
    pub process: i32,
    pub number: i32,
    pub inode: Inode,
}

#[derive(Default)]
pub(super) struct Syncs {
    troubles: BTreeMap<FaultHandle, DiskFault>,
    /// The last sync of each file, unless it has done its work.
    pub(super) attempts: BTreeMap<Inode, (u64, SyncOutcome)>,
    /// When the last sync of each file failed that dropped pages.
    pub(super) failures: BTreeMap<Inode, Moment>,
    /// The descriptors whose next sync reports such a failure.
    unreported: BTreeSet<Descriptor>,
}

impl Syncs {
    pub fn renumber(&mut self, new: impl Fn(Inode) -> Inode) {
        renumber_keys(&mut self.attempts, &new);
        renumber_keys(&mut self.failures, &new);
        let renumbered = |old: &Descriptor| Descriptor { inode: new(old.inode), ..*old };
        self.unreported = self.unreported.iter().map(renumbered).collect();
    }
}

impl Sync {
    pub fn is_failing(&self) -> bool {
        self.outcome == SyncOutcome::Failing
    }

    pub(crate) fn inodes(&self) -> impl Iterator<Item = Inode> {
        self.scopes.iter().filter_map(|(scope, _)| match scope {
            Scope::File { inode, .. } => Some(*inode),
            Scope::Disk | Scope::Elsewhere(_) => None,
        })
    }

    /// For `sync`, which has no way to report an error.
    pub(crate) fn without_failure(self) -> Self {
        Self { outcome: if self.is_failing() { SyncOutcome::Honest } else { self.outcome }, ..self }
    }
}

impl Disk {
    pub(crate) fn set_trouble(&mut self, fault: FaultHandle, trouble: Option<DiskFault>) {
        self.syncs.troubles.remove(&fault);
        self.syncs.troubles.extend(trouble.map(|trouble| (fault, trouble)));
        if let Some(mount) = self.mount.as_ref().filter(|_| self.limits().next().is_some()) {
            self.reserved.allocate_below(&mount.folder);
        }
    }

    /// The faults that limit its space.
    pub fn limits(&self) -> impl Iterator<Item = FaultHandle> {
        let all = self.syncs.troubles.iter();
        all.filter(|(_, it)| matches!(it.trouble, DiskTrouble::Full { .. }))
            .map(|(fault, _)| *fault)
    }

    /// Draws how long a sync takes and what it does, and counts the faults that affect it.
    pub fn begin_sync(
        &mut self,
        scopes: Vec<Scope>,
        latency: &Delay,
        touched: &mut Touched,
    ) -> Sync {
        let (mut ns, mut outcome) = (self.chance.delay(latency), SyncOutcome::Honest);
        for (fault, DiskFault { per_million, trouble, .. }) in &self.syncs.troubles {
            if !matches!(trouble, DiskTrouble::Full { .. }) && self.chance.chance(*per_million) {
                *touched.entry(*fault).or_default() += 1;
                match trouble {
                    DiskTrouble::Slow(delay) => ns += self.chance.delay(delay),
                    DiskTrouble::Lying => outcome = SyncOutcome::Lying,
                    DiskTrouble::Error => outcome = SyncOutcome::Failing,
                    DiskTrouble::Full { .. } => {}
                }
            }
        }
        let scopes = scopes.into_iter().map(|scope| self.cover(scope)).collect();
        let sync = Sync { ns, outcome, tick: self.now.next().tick, scopes };
        self.syncs.attempts.extend(sync.inodes().map(|inode| (inode, (sync.tick, outcome))));
        sync
    }

    /// What a sync that begins now covers, and how far it commits the journal.
    fn cover(&mut self, scope: Scope) -> (Scope, u64) {
        let Scope::File { inode, mut bytes, is_data_only } = scope else {
            if let Scope::Disk = scope {
                self.observe_all();
            }
            return (scope, self.now.tick);
        };
        if self.model() == DiskModel::Linux {
            bytes = whole_pages(bytes);
        }
        self.observe(inode, bytes.clone());
        let commits = self.state.commits.get(&inode).copied().unwrap_or_default();
        let tick = if is_data_only { commits.for_data } else { commits.for_all };
        (Scope::File { inode, bytes, is_data_only }, tick)
    }

    /// Errors: it has failed, or its descriptor has to report that another sync of the file has.
    pub fn finish_sync(&mut self, sync: &Sync, through: Option<Descriptor>) -> Result<()> {
        let is_told = through.is_some_and(|through| self.syncs.unreported.remove(&through));
        let failed = |inode| self.syncs.failures.get(&inode).is_some_and(|at| at.tick > sync.tick);
        let has_failed = is_told || sync.is_failing() || sync.inodes().any(failed);
        for (scope, committed) in sync.scopes.iter().cloned() {
            match (scope, sync.outcome) {
                (Scope::Disk, SyncOutcome::Honest) => self.make_durable(sync.tick),
                (Scope::File { inode, bytes, .. }, SyncOutcome::Honest) => {
                    self.sync_file(inode, bytes, sync.tick);
                    self.commit_for(inode, committed);
                }
                (Scope::File { inode, bytes, .. }, SyncOutcome::Failing) => {
                    self.drop_pages(inode, bytes, sync.tick);
                }
                (Scope::Elsewhere(None), SyncOutcome::Honest) => self.elsewhere.sync_all(sync.tick),
                (Scope::Elsewhere(Some(file)), SyncOutcome::Honest) => {
                    self.elsewhere.sync(file, sync.tick, self.model());
                }
                (Scope::Disk | Scope::Elsewhere(_), SyncOutcome::Failing)
                | (_, SyncOutcome::Lying) => {}
            }
        }
        if has_failed { Err(Errno::IO) } else { Ok(()) }
    }

    /// Linux reports a failure once through each description that was open.
    pub(crate) fn owe_error(&mut self, descriptors: impl IntoIterator<Item = Descriptor>) {
        self.syncs.unreported.extend(descriptors);
    }

    fn sync_file(&mut self, inode: Inode, bytes: Range<u64>, tick: u64) {
        if let Some(contents) = self.state.files.get_mut(&inode) {
            contents.sync(bytes, tick);
            if contents.is_empty() {
                self.state.files.remove(&inode);
            }
        }
        if self.syncs.attempts.get(&inode).is_some_and(|(last, _)| *last == tick) {
            self.syncs.attempts.remove(&inode);
        }
    }

    /// Makes the names durable that a sync of this file or folder promises.
    fn commit_for(&mut self, inode: Inode, tick: u64) {
        match self.model() {
            DiskModel::Linux if tick <= self.state.journal.committed => {}
            DiskModel::Linux => {
                self.state.journal.committed = tick;
                self.commit(|at, _| at <= tick);
            }
            DiskModel::Posix => self.commit(|at, change| {
                at <= tick && change.entries.iter().any(|entry| entry.folder == inode)
            }),
        }
    }

    /// A store of the same bytes would make a mapped page dirty again, and cannot be seen. So the
    /// pages of a mapped file stay dirty.
    fn drop_pages(&mut self, inode: Inode, bytes: Range<u64>, tick: u64) {
        let is_mapped = self.is_mapped(inode);
        let Some(contents) = self.state.files.get_mut(&inode).filter(|_| !is_mapped) else {
            return;
        };
        let last_cut = contents.cuts().filter(|cut| *cut <= tick).last().unwrap_or(0);
        contents.commit(last_cut);
        contents.drop_pages(bytes, tick);
        self.commit_for(inode, last_cut);
        self.syncs.failures.insert(inode, self.now.next());
        if self.chance.below(2) == 0 {
            let longest_ns = MILLISECOND << self.chance.below(12);
            let ns = self.now.ns + self.chance.below(longest_ns);
            self.state.evictions.entry(inode).and_modify(|due| *due = ns.min(*due)).or_insert(ns);
        }
    }
}
