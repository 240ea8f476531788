//! A power failure: takes back changes that are not durable, and says which.

use std::io;
use std::path::Path;

use wrack_history::SmolStr;
use wrack_history::event::{DiskChange, FileLength, LossReason, LostChange};
use wrack_history::sort::OrderBy;
use wrack_sim::world::TailChance;

use super::contents::{JournalState, Lost};
use super::names::{Entry, NameChange, Verb};
use super::syncs::Syncs;
use super::tree::{Paths, Remains, Tree};
use super::write_survival::WriteSurvival;
use super::{Disk, Inode, Moment, Mount, Volatile};
use crate::DiskModel;

/// A change that was taken back, with the tick at which it was made.
type TimedLoss = (u64, LostChange);

impl Disk {
    /// Returns the changes that it has taken back, the latest first.
    ///
    /// Errors: why the files are not as a power failure leaves them.
    pub fn cut_power(&mut self, tail: TailChance, now: u64) -> io::Result<Vec<LostChange>> {
        self.cut_ns = Some(now);
        self.set_time(now);
        self.observe_all();
        let mut state = std::mem::take(&mut self.state);
        let mut losses = Vec::new();
        if let Some(mount) = &self.mount {
            let files = state.files.values().flat_map(|contents| contents.ticks());
            let ticks = files.chain(state.journal.changes.iter().map(|(at, _)| at.tick));
            let mut survival = WriteSurvival::draw(&mut self.chance, tail, ticks.collect());
            let journal = state.draw_names(mount, &mut survival)?;
            let tree = Tree::new(&mount.folder, state.journal.removed.values())?;
            let describer =
                LossDescriber { root: &mount.folder, paths: &tree.paths, syncs: &self.syncs };
            let names = &state.journal.changes;
            losses.extend(names.iter().map(|(at, change)| describer.of_names(*at, change)));
            for (inode, contents) in state.files {
                let Some(path) = tree.paths.get(&inode) else { continue };
                let was_dropped = contents.has_dropped_pages();
                let lost = contents.take_back(&super::tree::open(path)?, journal, &mut survival)?;
                if let Some(name) = describer.name_of(inode, names) {
                    losses.extend(describer.of_contents(inode, &name, &lost, was_dropped));
                }
            }
            tree.restore(&state.journal.first_entries())?;
        }
        self.syncs.attempts.clear();
        self.syncs.failures.clear();
        losses.order_by(|(tick, _)| std::cmp::Reverse(*tick));
        let losses = losses.into_iter().map(|(_, lost)| lost);
        self.tracking_error.take().map_or(Ok(losses.collect()), Err)
    }
}

impl Volatile {
    /// Leaves the changes of names in the journal that do not survive. If they persist in order,
    /// returns where it ends. The first change that is lost can also be the cut of a file.
    fn draw_names(
        &mut self,
        mount: &Mount,
        survival: &mut WriteSurvival<'_>,
    ) -> io::Result<Option<JournalState>> {
        // A file system commits its journal when it needs the blocks of removed files.
        let space = rustix::fs::statvfs(&mount.folder)?;
        let needed: u64 = self.journal.removed.values().map(Remains::bytes).sum();
        let is_full = needed > space.f_bavail * space.f_frsize;
        if mount.model == DiskModel::Posix {
            self.journal.commit(|tick, _| is_full || survival.kept([tick]) == 1);
            return Ok(None);
        }
        let cuts = self.files.values().flat_map(|contents| contents.cuts());
        let names = self.journal.changes.iter().map(|(at, _)| at.tick);
        let mut ticks = Vec::from_iter(cuts.chain(names).filter(|at| *at > self.journal.committed));
        ticks.sort_unstable();
        let first_lost = ticks.get(survival.kept(ticks.iter().copied())).filter(|_| !is_full);
        let end = first_lost.copied().unwrap_or(u64::MAX);
        self.journal.commit(|tick, _| tick < end);
        Ok(Some(JournalState { committed: self.journal.committed, end }))
    }
}

struct LossDescriber<'a> {
    root: &'a Path,
    paths: &'a Paths,
    syncs: &'a Syncs,
}

impl LossDescriber<'_> {
    fn path(&self, inode: Inode) -> Option<&Path> {
        self.paths.get(&inode)?.strip_prefix(self.root).ok().filter(|path| !Tree::is_aside(path))
    }

    fn entry(&self, entry: &Entry) -> SmolStr {
        self.path(entry.folder).unwrap_or(Path::new("")).join(&entry.name).to_string_lossy().into()
    }

    /// The name of a file, unless its creation is among these lost changes.
    fn name_of(&self, inode: Inode, lost: &[(Moment, NameChange)]) -> Option<SmolStr> {
        let mut entries =
            lost.iter().flat_map(|(_, one)| one.entries.iter().map(|e| (one.verb, e)));
        match entries.find(|(_, entry)| [entry.before, entry.after].contains(&Some(inode))) {
            Some((Verb::Creation, _)) => None,
            Some((_, entry)) if entry.before == Some(inode) => Some(self.entry(entry)),
            _ => Some(self.path(inode)?.to_string_lossy().into()),
        }
    }

    /// What became of a sync of a file or folder that began after a change.
    fn attempt(&self, inode: Inode, at: Moment) -> Option<LossReason> {
        let (_, outcome) = self.syncs.attempts.get(&inode).filter(|(tick, _)| *tick > at.tick)?;
        Some(LossReason::Sync(*outcome))
    }

    fn of_names(&self, at: Moment, NameChange { verb, entries, .. }: &NameChange) -> TimedLoss {
        let change = match verb {
            Verb::Creation => DiskChange::Creation,
            Verb::Link => DiskChange::Link,
            Verb::Removal => DiskChange::Removal,
            Verb::Rename => DiskChange::Rename,
        };
        let files = entries.iter().map(|entry| self.entry(entry)).collect();
        let attempt = entries.iter().find_map(|entry| self.attempt(entry.folder, at));
        let reason = attempt.unwrap_or(LossReason::NoSync);
        (at.tick, LostChange { ns: at.ns, change, files, reason, read: None })
    }

    fn of_contents(
        &self,
        inode: Inode,
        name: &str,
        lost: &Lost,
        was_dropped: bool,
    ) -> Vec<TimedLoss> {
        let loss = |at: Option<Moment>, change| {
            let at = at?;
            let reason = match self.syncs.failures.get(&inode) {
                Some(failure) if was_dropped && failure.tick > at.tick => {
                    LossReason::DroppedPages { ns: failure.ns }
                }
                _ => self.attempt(inode, at).unwrap_or(LossReason::NoSync),
            };
            Some((
                at.tick,
                LostChange { ns: at.ns, change, files: vec![name.into()], reason, read: None },
            ))
        };
        let [before, after] = lost.lengths;
        let length = FileLength { before, after };
        let losses = [
            loss(lost.write, DiskChange::Write { bytes: lost.bytes, length }),
            loss(lost.cut, DiskChange::Resize(length)),
            loss(lost.store, DiskChange::Store),
        ];
        losses.into_iter().flatten().collect()
    }
}
