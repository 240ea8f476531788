//! The disk of a host: what syncs make durable, and what a power failure takes back.
//!
//! Programs change a real file system, which stands for the page cache. The disk keeps what each
//! change replaces until the change is durable: the [`contents`] of each file by pages, and the
//! [`names`] in a journal. `docs/concepts/disk-model.md` has the rules and their sources.

mod contents;
mod elsewhere;
mod failure;
mod names;
mod pages;
mod reserved;
mod syncs;
#[cfg(test)]
mod tests;
mod tree;
mod watches;
mod write_survival;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, OwnedFd};
use std::path::PathBuf;

use rustc_hash::FxHashMap;
use rustix::fs::Stat;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::chance::Stream;

use super::calls::PendingPowerFailure;
use super::snapshot::{FileId, Renumbered};
use crate::DiskModel;
use contents::Contents;
pub use contents::Edit;
use elsewhere::Elsewhere;
use names::Journal;
pub use names::{Entry, NameChange, Verb};
pub use pages::{PAGE, WHOLE};
use pages::{Pieces, Shadow};
use reserved::Reserved;
use syncs::Syncs;
pub use syncs::{Descriptor, Scope, Sync};
pub use tree::Remains;
use watches::Watches;
pub use watches::{Access, nearest_folder};

/// The defaults of `vm.dirty_expire_centisecs` and `vm.dirty_writeback_centisecs`.
const EXPIRES_AFTER_NS: u64 = 30 * SECOND;
const WRITES_BACK_EVERY_NS: u64 = 5 * SECOND;
/// The times of files advance in these steps, with the lowest `CONFIG_HZ`.
const JIFFY_NS: u64 = 10 * MILLISECOND;

type Inode = u64;

pub fn id_of(stat: &Stat) -> FileId {
    (stat.st_dev, stat.st_ino)
}

fn renumber_keys<M, K, T>(map: &mut M, new: impl Fn(K) -> K)
where
    M: Default + IntoIterator<Item = (K, T)> + FromIterator<(K, T)>,
{
    *map = std::mem::take(map).into_iter().map(|(key, value)| (new(key), value)).collect();
}

/// When something happened on a disk.
#[derive(Clone, Copy, Default)]
struct Moment {
    /// It counts the changes.
    tick: u64,
    /// The time of the run.
    ns: u64,
}

impl Moment {
    fn next(&mut self) -> Self {
        self.tick += 1;
        *self
    }
}

pub struct Disk {
    mount: Option<Mount>,
    /// The true time at which the run began. All before it is durable.
    began_ns: Option<u64>,
    now: Moment,
    state: Volatile,
    /// The moments of the last rounds of writeback, and the time of the next one.
    rounds: VecDeque<Moment>,
    next_round_ns: u64,
    syncs: Syncs,
    elsewhere: Elsewhere,
    pub watches: Watches,
    pub reserved: Reserved,
    /// Why the disk has lost track of a change.
    tracking_error: Option<io::Error>,
    /// The true time of its last power failure.
    pub cut_ns: Option<u64>,
    pub pending_failure: Option<PendingPowerFailure>,
    pub chance: Stream,
}

struct Mount {
    folder: PathBuf,
    device: u64,
    model: DiskModel,
}

/// What a power failure ends.
#[derive(Default)]
struct Volatile {
    files: BTreeMap<Inode, Contents>,
    journal: Journal,
    /// The files that programs can change through `mmap`.
    mapped: BTreeMap<Inode, Shadow>,
    /// All files that were mapped for writing, also removed ones.
    ever_mapped: BTreeSet<Inode>,
    /// When the pages that a failed sync has dropped leave the cache.
    evictions: BTreeMap<Inode, u64>,
    /// How far a sync of a file or folder commits the journal.
    commits: FxHashMap<Inode, Commits>,
}

/// The ticks of the last changes of an inode.
#[derive(Clone, Copy, Default)]
struct Commits {
    /// Of those without which its data cannot be read.
    for_data: u64,
    for_all: u64,
    /// Until this time of the run, a write leaves the times of the file as they are.
    stamped_until_ns: u64,
}

/// An edit that is about to happen, with what it replaces.
pub struct Prepared {
    inode: Inode,
    size: u64,
    pub edit: Edit,
    replaced: Pieces,
}

impl Disk {
    pub fn new(chance: Stream) -> Self {
        let (mount, began_ns, now, state, rounds, next_round_ns) = Default::default();
        let (syncs, tracking_error, cut_ns, pending_failure) = Default::default();
        Self {
            mount,
            began_ns,
            now,
            state,
            rounds,
            next_round_ns,
            syncs,
            elsewhere: Elsewhere::default(),
            watches: Watches::default(),
            reserved: Reserved::default(),
            tracking_error,
            cut_ns,
            pending_failure,
            chance,
        }
    }

    /// The file system at this folder can lose power. What it contains now is durable.
    pub fn mount(&mut self, folder: PathBuf, model: DiskModel) -> rustix::io::Result<()> {
        self.mount = Some(Mount { device: rustix::fs::stat(&folder)?.st_dev, folder, model });
        self.observe_all();
        let Volatile { mapped, ever_mapped, .. } = std::mem::take(&mut self.state);
        self.state = Volatile { mapped, ever_mapped, ..Volatile::default() };
        Ok(())
    }

    /// A path without the folder of the disk.
    pub fn relative(&self, path: &std::path::Path) -> wrack_history::SmolStr {
        let inner = self.mount.as_ref().and_then(|mount| path.strip_prefix(&mount.folder).ok());
        inner.unwrap_or(path).to_string_lossy().into()
    }

    pub(crate) fn set_model(&mut self, model: DiskModel) {
        self.mount.iter_mut().for_each(|mount| mount.model = model);
    }

    /// Files are treated in the order of their inodes, and a restore keeps that only among those with a name.
    pub(crate) fn can_be_renumbered(&self) -> bool {
        self.state.journal.removed.is_empty()
    }

    /// The descriptors of mapped files, for snapshots.
    pub(crate) fn descriptors_mut(&mut self) -> impl Iterator<Item = &mut OwnedFd> {
        self.state.mapped.values_mut().map(Shadow::descriptor_mut)
    }

    pub fn renumber(&mut self, renumbered: &Renumbered) {
        let Some(Mount { device, .. }) = self.mount else { return };
        let new = |inode| renumbered.of((device, inode)).1;
        let Volatile { files, journal, mapped, ever_mapped, evictions, commits } = &mut self.state;
        renumber_keys(files, new);
        renumber_keys(mapped, new);
        renumber_keys(evictions, new);
        renumber_keys(commits, new);
        *ever_mapped = ever_mapped.iter().copied().map(new).collect();
        journal.renumber(new);
        self.syncs.renumber(new);
        self.reserved.renumber(new);
        self.elsewhere.renumber(renumbered);
        self.watches.renumber(renumbered);
    }

    /// A new file system has this device, such as the `/tmp` of a member that starts.
    pub fn forget(&mut self, device: u64) {
        self.elsewhere.forget(device);
        self.watches.forget(device);
    }

    pub fn begin(&mut self, now: u64) {
        self.observe_all();
        self.make_durable(self.now.tick);
        self.began_ns = Some(now);
    }

    pub fn is_on(&self, device: u64) -> bool {
        self.mount.as_ref().is_some_and(|mount| mount.device == device)
    }

    /// Whether a power failure can take back changes of this file or folder.
    pub fn holds(&self, stat: &Stat) -> bool {
        self.is_on(stat.st_dev)
            && self.began_ns.is_some()
            && !self.state.journal.has_removed(stat.st_ino)
    }

    pub fn is_mapped(&self, inode: Inode) -> bool {
        self.state.mapped.contains_key(&inode)
    }

    /// Whether stores into this file would not be seen.
    pub fn misses(&self, device: u64, inode: Inode) -> bool {
        self.is_on(device) && !self.state.ever_mapped.contains(&inode)
    }

    /// Whether no call has made a change that is not durable.
    pub(crate) fn is_clean(&self) -> bool {
        self.state.files.values().all(Contents::is_empty) && self.state.journal.is_empty()
    }

    fn model(&self) -> DiskModel {
        self.mount.as_ref().map(|mount| mount.model).unwrap_or_default()
    }

    fn set_time(&mut self, now: u64) {
        self.now.ns = now - self.began_ns.unwrap_or(now);
    }

    fn or_note_error<T>(&mut self, result: io::Result<T>) -> Option<T> {
        result.map_err(|error| self.tracking_error = Some(error)).ok()
    }

    /// To be called before an edit, and [`Self::record`] after it.
    pub fn prepare(&mut self, file: impl AsFd, stat: &Stat, edit: Edit) -> Option<Prepared> {
        if !self.holds(stat) {
            return None;
        }
        let (inode, size) = (stat.st_ino, stat.st_size as u64);
        let bytes = edit.bytes(size);
        self.observe(inode, bytes.clone());
        let read = if let Edit::Write(_) = edit { pages::read_allocated } else { pages::read };
        let replaced = self.or_note_error(read(file, bytes.start..bytes.end.min(size)))?;
        Some(Prepared { inode, size, edit, replaced })
    }

    pub fn record(&mut self, prepared: Prepared, now: u64) {
        let (inode, bytes) = (prepared.inode, prepared.edit.bytes(prepared.size));
        self.set_time(now);
        let contents = self.state.files.entry(inode).or_default();
        match contents.record(prepared, &mut self.now) {
            true => self.note_inode(inode, true),
            false => self.note_overwrite(inode, self.now.tick),
        }
        if let Some(refreshed) = self.state.mapped.get_mut(&inode).map(|one| one.refresh(bytes)) {
            self.or_note_error(refreshed);
        }
    }

    fn note_inode(&mut self, inode: Inode, is_for_data: bool) {
        let commits = self.state.commits.entry(inode).or_default();
        commits.for_all = self.now.tick;
        commits.stamped_until_ns = (self.now.ns + 1).next_multiple_of(JIFFY_NS);
        if is_for_data {
            commits.for_data = self.now.tick;
        }
    }

    /// An overwrite reaches the journal only if it changes the times of its file.
    fn note_overwrite(&mut self, inode: Inode, tick: u64) {
        let commits = self.state.commits.entry(inode).or_default();
        if self.now.ns >= commits.stamped_until_ns {
            commits.for_all = commits.for_all.max(tick);
            commits.stamped_until_ns = (self.now.ns + 1).next_multiple_of(JIFFY_NS);
        }
    }

    /// Notes a change of names that has happened.
    pub fn change_names(&mut self, change: NameChange, now: u64) {
        self.set_time(now);
        let at = self.now.next();
        for Entry { folder, before, after, .. } in &change.entries {
            self.note_inode(*folder, true);
            for inode in before.iter().chain(after) {
                self.note_inode(*inode, change.verb == Verb::Creation);
            }
        }
        self.state.journal.push(at, change);
    }

    /// To be called before the last name of a file goes, and [`Self::note_removal`] after that.
    pub(crate) fn prepare_removal(&mut self, file: impl AsFd, stat: &Stat) -> Option<Remains> {
        self.observe(stat.st_ino, WHOLE);
        self.or_note_error(Remains::of(file, stat))
    }

    pub fn note_removal(&mut self, remains: Remains) {
        self.state.mapped.remove(&remains.inode);
        self.state.journal.keep(remains);
    }

    /// From now on, programs can store into this file without a call.
    pub fn map(&mut self, file: impl AsFd, stat: &Stat) {
        if self.is_on(stat.st_dev)
            && self.state.ever_mapped.insert(stat.st_ino)
            && !self.state.journal.has_removed(stat.st_ino)
            && let Some(shadow) = self.or_note_error(Shadow::of(file, self.now.tick))
        {
            self.state.mapped.insert(stat.st_ino, shadow);
        }
    }

    /// Records the stores into these bytes of a mapped file.
    fn observe(&mut self, inode: Inode, bytes: Range<u64>) {
        let Some(shadow) = self.state.mapped.get_mut(&inode) else { return };
        let earliest = shadow.compared;
        if bytes == WHOLE {
            shadow.compared = self.now.tick;
        }
        let replaced = shadow.refresh(bytes);
        for (start, page) in self.or_note_error(replaced).unwrap_or_default() {
            let allocates = page.is_empty() && self.state.mapped[&inode].was_hole(start);
            let at = self.now.next();
            self.state.files.entry(inode).or_default().record_store(at, start, page);
            match allocates {
                true => self.note_inode(inode, true),
                false => self.note_overwrite(inode, earliest),
            }
        }
    }

    fn observe_all(&mut self) {
        for inode in Vec::from_iter(self.state.mapped.keys().copied()) {
            self.observe(inode, WHOLE);
        }
    }

    /// Does what Linux does by itself as time passes.
    pub(crate) fn pass_time(&mut self, now: u64) {
        if self.mount.is_none() || self.began_ns.is_none() {
            return;
        }
        self.set_time(now);
        let now_ns = self.now.ns;
        while let Some((&inode, _)) = self.state.evictions.iter().find(|(_, ns)| **ns <= now_ns) {
            self.evict(inode, WHOLE);
            self.state.evictions.remove(&inode);
        }
        if now_ns >= self.next_round_ns && self.model() == DiskModel::Linux {
            self.observe_all();
            // No thread has run since the round was due.
            self.rounds.push_back(Moment { tick: self.now.tick, ns: self.next_round_ns });
            self.next_round_ns = now_ns + WRITES_BACK_EVERY_NS;
        }
        while let Some(old) = self.rounds.pop_front_if(|old| old.ns + EXPIRES_AFTER_NS <= now_ns) {
            self.make_durable(old.tick);
            self.elsewhere.sync_all(old.tick);
        }
    }

    /// Makes all changes up to a tick durable, except those that a failed sync has dropped.
    fn make_durable(&mut self, tick: u64) {
        self.state.files.retain(|_, contents| {
            contents.sync(WHOLE, tick);
            !contents.is_empty()
        });
        self.state
            .commits
            .retain(|_, commits| commits.for_all > tick || commits.stamped_until_ns > self.now.ns);
        self.commit(|at, _| at <= tick);
    }

    /// Makes changes of names durable, and forgets the files that are then gone for good.
    fn commit(&mut self, is_wanted: impl FnMut(u64, &NameChange) -> bool) {
        for inode in self.state.journal.commit(is_wanted) {
            self.state.files.remove(&inode);
        }
    }

    /// Lets reads of these bytes see the disk again, where a failed sync has dropped pages.
    pub fn evict(&mut self, inode: Inode, bytes: Range<u64>) {
        let (Some(contents), Some(mount)) = (self.state.files.get_mut(&inode), &self.mount) else {
            return;
        };
        if contents.has_dropped_pages() {
            let evicted = tree::walk(&mount.folder).and_then(|paths| match paths.get(&inode) {
                Some(path) => contents.evict(&tree::open(path)?, bytes),
                None => Ok(()),
            });
            self.or_note_error(evicted);
        }
    }
}
