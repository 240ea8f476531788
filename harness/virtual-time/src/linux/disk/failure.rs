//! A power failure: takes back changes that are not durable, and says which.

use std::io;
use std::path::Path;

use wrack_history::duration::seconds;
use wrack_sim::world::TailChance;

use super::contents::Lost;
use super::names::{Entry, NameChange, Verb};
use super::syncs::{SyncOutcome, Syncs};
use super::tree::{Paths, Remains, Tree};
use super::write_survival::WriteSurvival;
use super::{Disk, Inode, Moment, Mount, Volatile};
use crate::DiskModel;

/// Words for a change that was taken back.
struct LostChange {
    at: Moment,
    text: String,
}

impl Disk {
    /// Returns the time of each change that it has taken back and words for it, the latest first.
    ///
    /// Errors: why the files are not as a power failure leaves them.
    pub fn cut_power(&mut self, tail: TailChance, now: u64) -> io::Result<Vec<(u64, String)>> {
        self.cut_ns = Some(now);
        self.set_time(now);
        self.observe_all();
        let mut state = std::mem::take(&mut self.state);
        let mut losses = Vec::new();
        if let Some(mount) = &self.mount {
            let files = state.files.values().flat_map(|contents| contents.ticks());
            let ticks = files.chain(state.journal.changes.iter().map(|(at, _)| at.tick));
            let mut survival = WriteSurvival::draw(&mut self.chance, tail, ticks.collect());
            let journal_end = state.draw_names(mount, &mut survival)?;
            let tree = Tree::new(&mount.folder, state.journal.removed.values())?;
            let describer =
                LossDescriber { root: &mount.folder, paths: &tree.paths, syncs: &self.syncs };
            let names = &state.journal.changes;
            losses.extend(names.iter().map(|(at, change)| describer.of_names(*at, change)));
            for (inode, contents) in state.files {
                let Some(path) = tree.paths.get(&inode) else { continue };
                let was_dropped = contents.has_dropped_pages();
                let lost =
                    contents.take_back(&super::tree::open(path)?, journal_end, &mut survival)?;
                if let Some(name) = describer.name_of(inode, names) {
                    losses.extend(describer.of_contents(inode, &name, &lost, was_dropped));
                }
            }
            tree.restore(&state.journal.first_entries())?;
        }
        self.syncs.attempts.clear();
        self.syncs.failures.clear();
        losses.sort_by_key(|one| std::cmp::Reverse(one.at.tick));
        let losses = losses.into_iter().map(|one| (one.at.ns, one.text));
        self.tracking_error.take().map_or(Ok(losses.collect()), Err)
    }
}

impl Volatile {
    /// Leaves the changes of names in the journal that do not survive. If they persist in order,
    /// returns the tick of the first change that is lost, which can also be the cut of a file.
    fn draw_names(
        &mut self,
        mount: &Mount,
        survival: &mut WriteSurvival<'_>,
    ) -> io::Result<Option<u64>> {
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
        Ok(Some(end))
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

    fn entry(&self, entry: &Entry) -> String {
        self.path(entry.folder).unwrap_or(Path::new("")).join(&entry.name).display().to_string()
    }

    /// The name of a file, unless its creation is among these lost changes.
    fn name_of(&self, inode: Inode, lost: &[(Moment, NameChange)]) -> Option<String> {
        let mut entries =
            lost.iter().flat_map(|(_, one)| one.entries.iter().map(|e| (one.verb, e)));
        match entries.find(|(_, entry)| [entry.before, entry.after].contains(&Some(inode))) {
            Some((Verb::Creation, _)) => None,
            Some((_, entry)) if entry.before == Some(inode) => Some(self.entry(entry)),
            _ => Some(self.path(inode)?.display().to_string()),
        }
    }

    /// What became of a sync of a file or folder that began after a change.
    fn attempt(&self, inode: Inode, at: Moment) -> Option<&'static str> {
        let (_, outcome) = self.syncs.attempts.get(&inode).filter(|(tick, _)| *tick > at.tick)?;
        Some(match outcome {
            SyncOutcome::Honest => "had not finished",
            SyncOutcome::Lying => "was falsely confirmed",
            SyncOutcome::Failing => "failed",
        })
    }

    fn of_names(&self, at: Moment, NameChange { verb, entries, .. }: &NameChange) -> LostChange {
        let names = Vec::from_iter(entries.iter().map(|entry| self.entry(entry))).join(" to ");
        let what = match verb {
            Verb::Creation => "creation of",
            Verb::Link => "link",
            Verb::Removal => "removal of",
            Verb::Rename => "rename of",
        };
        let why = match entries.iter().find_map(|entry| self.attempt(entry.folder, at)) {
            Some(attempt) => format!("the sync of its folder {attempt}"),
            None => "its folder was never synced".into(),
        };
        LostChange { at, text: format!("the {what} {names} at {}: {why}", seconds(at.ns)) }
    }

    fn of_contents(
        &self,
        inode: Inode,
        name: &str,
        lost: &Lost,
        was_dropped: bool,
    ) -> Vec<LostChange> {
        let tell = |at: Moment, what: String| {
            let why = match (self.syncs.failures.get(&inode), self.attempt(inode, at)) {
                (Some(failure), _) if was_dropped && failure.tick > at.tick => {
                    format!("a sync failed at {} and marked the pages clean", seconds(failure.ns))
                }
                (_, Some(attempt)) => format!("the sync of the file {attempt}"),
                _ => "no sync that began afterwards covered it".into(),
            };
            LostChange { at, text: format!("{what}: {why}") }
        };
        let length = match lost.lengths {
            [before, after] if before == after => String::new(),
            [before, after] => format!(" (its length is {after}, not {before})"),
        };
        let written = |at: Moment| {
            let (bytes, since) = (lost.bytes, seconds(at.ns));
            tell(at, format!("{bytes} bytes written to {name} since {since}{length}"))
        };
        let cut = |at: Moment| {
            tell(at, format!("the truncation or extension of {name} at {}{length}", seconds(at.ns)))
        };
        let stored = |at| tell(at, format!("a store into {name} through mmap"));
        [lost.write.map(written), lost.cut.map(cut), lost.store.map(stored)]
            .into_iter()
            .flatten()
            .collect()
    }
}
