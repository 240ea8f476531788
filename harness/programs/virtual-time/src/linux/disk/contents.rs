//! The changes of a file's bytes and length that are not durable.
//!
//! Each page has a list of changes, and so has the length. A power failure keeps the first ones of
//! each list. A write counts as one write for each of its pages.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::pages::{PAGE, Pieces, split, start_of_page};
use super::write_survival::WriteSurvival;
use super::{Moment, Prepared};

/// A disk writes each sector whole or not at all.
const SECTOR: u64 = 512;

#[derive(Clone, Debug)]
pub enum Edit {
    Write(Range<u64>),
    Resize(u64),
    /// Makes a hole.
    Punch(Range<u64>),
    /// `fallocate` up to an offset within the file.
    Reserve(u64),
}

impl Edit {
    /// The bytes that it replaces or adds in a file of this size.
    pub(super) fn bytes(&self, size: u64) -> Range<u64> {
        match self {
            Self::Write(bytes) => bytes.clone(),
            Self::Resize(length) => size.min(*length)..size,
            Self::Punch(bytes) => bytes.start.min(size)..bytes.end.min(size),
            Self::Reserve(_) => 0..0,
        }
    }
}

#[derive(Default)]
pub struct Contents {
    /// By their offsets.
    pages: BTreeMap<u64, Page>,
    steps: Vec<Step>,
}

#[derive(Default)]
struct Page {
    changes: Vec<Change>,
    /// Whether a failed sync has marked it clean, so that nothing writes it.
    is_dropped: bool,
}

struct Change {
    at: Moment,
    bytes: Range<u64>,
    /// Zeros follow, if it is shorter than `bytes`.
    replaced: Vec<u8>,
    source: Source,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Overwrite,
    /// A write into a hole. It needs a new block, which only the journal makes a part of the file.
    Fill,
    Append,
    Store,
    Cut,
}

/// A change of the length, or a hole.
struct Step {
    at: Moment,
    before: u64,
    after: u64,
    cause: Cause,
}

enum Cause {
    /// `continues` if the same write goes on in the next page.
    Append { continues: bool },
    /// A call that persists in order with the changes of names, and has removed these bytes.
    Cut(Range<u64>),
}

/// What a power failure has left of a journal that persists in order.
#[derive(Clone, Copy)]
pub struct JournalState {
    /// The tick up to which syncs have committed it.
    pub committed: u64,
    /// The tick of the first change that it has lost.
    pub end: u64,
}

/// What a power failure took back in a file: the earliest change of each kind.
#[derive(Default)]
pub struct Lost {
    pub write: Option<Moment>,
    pub store: Option<Moment>,
    pub cut: Option<Moment>,
    /// The number of bytes in the lost writes.
    pub bytes: u64,
    /// The length before the failure, and after it.
    pub lengths: [u64; 2],
}

impl Change {
    fn part(&self, bytes: Range<u64>) -> Option<Self> {
        let bytes = bytes.start.max(self.bytes.start)..bytes.end.min(self.bytes.end);
        let place = |offset: u64| ((offset - self.bytes.start) as usize).min(self.replaced.len());
        (!bytes.is_empty()).then(|| {
            let replaced = self.replaced[place(bytes.start)..place(bytes.end)].to_vec();
            Self { bytes, replaced, ..*self }
        })
    }

    fn undo(&self, page: &mut [u8]) {
        let length = (self.bytes.end - self.bytes.start) as usize;
        let bytes = &mut page[(self.bytes.start % PAGE) as usize..][..length];
        bytes.fill(0);
        bytes[..self.replaced.len()].copy_from_slice(&self.replaced);
    }
}

impl Page {
    /// Makes these bytes durable as they were at a tick.
    fn settle(&mut self, bytes: &Range<u64>, tick: u64) {
        let old = self.changes.partition_point(|change| change.at.tick <= tick);
        let rest = |change: &Change| [0..bytes.start, bytes.end..u64::MAX].map(|r| change.part(r));
        let rests = Vec::from_iter(self.changes[..old].iter().flat_map(rest).flatten());
        self.changes.splice(..old, rests);
    }

    /// Lets some sectors of the change at this position survive, and others not.
    fn tear(&mut self, place: usize, survival: &mut WriteSurvival<'_>) {
        let sectors = Vec::from_iter(split(self.changes[place].bytes.clone(), SECTOR));
        if sectors.len() > 1 {
            let survivors = survival.chance.between(1, (1 << sectors.len()) - 2);
            let lost = (0..).zip(sectors).filter(|(bit, _)| survivors >> bit & 1 == 0);
            let lost = Vec::from_iter(lost.filter_map(|(_, lost)| self.changes[place].part(lost)));
            self.changes.splice(place..=place, lost);
        }
    }
}

impl Step {
    fn cut(&self) -> Option<&Range<u64>> {
        if let Cause::Cut(bytes) = &self.cause { Some(bytes) } else { None }
    }
}

/// Undoes changes of a page in a file that will have this length. Returns whether it differs then.
fn undo(file: &File, start: u64, changes: &[Change], length: u64) -> io::Result<bool> {
    let mut page = [0; PAGE as usize];
    file.read_at(&mut page, start)?;
    let (present, end) = (page, length.saturating_sub(start).min(PAGE) as usize);
    changes.iter().rev().for_each(|change| change.undo(&mut page));
    let differs = page[..end] != present[..end];
    if differs {
        file.write_all_at(&page[..end], start)?;
    }
    Ok(differs)
}

impl Contents {
    pub fn is_empty(&self) -> bool {
        self.pages.is_empty() && self.steps.is_empty()
    }

    pub(crate) fn has_dropped_pages(&self) -> bool {
        self.pages.values().any(|page| page.is_dropped)
    }

    pub fn ticks(&self) -> impl Iterator<Item = u64> {
        let changes = self.pages.values().flat_map(|page| &page.changes);
        changes.map(|change| change.at.tick).chain(self.steps.iter().map(|step| step.at.tick))
    }

    /// The ticks of the changes that persist in order with those of names.
    pub fn cuts(&self) -> impl Iterator<Item = u64> {
        self.steps.iter().filter(|step| step.cut().is_some()).map(|step| step.at.tick)
    }

    /// Returns whether the edit cannot be durable without the journal.
    pub fn record(&mut self, prepared: Prepared, now: &mut Moment) -> bool {
        let Prepared { size, edit, replaced, .. } = prepared;
        self.correct_length(size);
        let bytes = edit.bytes(size);
        let (cut, after) = match edit {
            Edit::Write(_) => return self.record_write(bytes, size, replaced, now),
            Edit::Reserve(end) => {
                self.split_append(end);
                return false;
            }
            Edit::Resize(length) => (bytes, length),
            // Parts of pages are only overwritten with zeros.
            Edit::Punch(hole) => {
                self.split_append(hole.end);
                (bytes.start.next_multiple_of(PAGE)..start_of_page(hole.end).min(size), size)
            }
        };
        let is_journaled = after != size || replaced.keys().any(|start| cut.contains(start));
        let at = now.next();
        for (start, replaced) in replaced {
            let bytes = start..start + replaced.len() as u64;
            self.push(Change { at, bytes, replaced, source: Source::Cut });
        }
        if is_journaled {
            self.steps.push(Step { at, before: size, after, cause: Cause::Cut(cut) });
        }
        is_journaled
    }

    fn record_write(
        &mut self,
        written: Range<u64>,
        mut size: u64,
        mut replaced: Pieces,
        now: &mut Moment,
    ) -> bool {
        let mut is_journaled = false;
        for bytes in split(written.clone(), PAGE) {
            let (at, replaced) = (now.next(), replaced.remove(&bytes.start));
            let mut source = if replaced.is_some() { Source::Overwrite } else { Source::Fill };
            if bytes.end > size {
                let cause = Cause::Append { continues: bytes.end < written.end };
                self.steps.push(Step { at, before: size, after: bytes.end, cause });
                (size, source) = (bytes.end, Source::Append);
            }
            let mut replaced = replaced.unwrap_or_default();
            replaced.truncate((bytes.end - bytes.start) as usize);
            is_journaled |= source != Source::Overwrite;
            self.push(Change { at, bytes, replaced, source });
        }
        is_journaled
    }

    /// Lets the file end within an append: ext4 stores the end of an `fallocate` as its length.
    fn split_append(&mut self, length: u64) {
        let spans =
            |step: &Step| step.cut().is_none() && step.before < length && length < step.after;
        if let Some(place) = self.steps.iter().rposition(spans) {
            let (at, before) = (self.steps[place].at, self.steps[place].before);
            self.steps[place].before = length;
            let cause = Cause::Append { continues: false };
            self.steps.insert(place, Step { at, before, after: length, cause });
        }
    }

    pub(crate) fn record_store(&mut self, at: Moment, start: u64, replaced: Vec<u8>) {
        self.push(Change { at, bytes: start..start + PAGE, replaced, source: Source::Store });
    }

    fn push(&mut self, change: Change) {
        let page = self.pages.entry(start_of_page(change.bytes.start)).or_default();
        page.changes.push(change);
        page.is_dropped = false;
    }

    /// Most writes are recorded before the kernel executes them, and the last one may have failed.
    fn correct_length(&mut self, size: u64) {
        while self.steps.pop_if(|step| step.cut().is_none() && step.before >= size).is_some() {}
        if let Some(step) = self.steps.last_mut() {
            step.after = step.after.min(size);
        }
    }

    /// Visits the pages with these bytes, and forgets those that have no changes afterwards.
    fn visit(&mut self, bytes: &Range<u64>, mut visitor: impl FnMut(&mut Page)) {
        let is_settled = |_: &u64, page: &mut Page| {
            visitor(page);
            page.changes.is_empty()
        };
        if !bytes.is_empty() {
            self.pages.extract_if(start_of_page(bytes.start)..bytes.end, is_settled).for_each(drop);
        }
    }

    /// Makes the cuts up to a tick durable. The appended data before them are not.
    pub fn commit(&mut self, tick: u64) {
        let is_due = |step: &Step| step.cut().is_some() && step.at.tick <= tick;
        let resize = self.steps.iter().rfind(|step| is_due(step) && step.before != step.after);
        let resized = resize.map_or(0, |step| step.at.tick);
        let is_durable = |step: &mut Step| is_due(step) || step.at.tick <= resized;
        for step in Vec::from_iter(self.steps.extract_if(.., is_durable)) {
            if let Some(cut) = step.cut() {
                self.visit(cut, |page| page.settle(cut, step.at.tick));
            }
        }
    }

    /// Makes these bytes durable as they were at a tick, with the length that they need.
    pub fn sync(&mut self, bytes: Range<u64>, tick: u64) {
        self.commit(tick);
        let is_needed = |step: &&Step| step.at.tick <= tick && step.before < bytes.end;
        let is_whole = |step: &&Step| step.after <= bytes.end.next_multiple_of(PAGE);
        self.steps.drain(..self.steps.iter().take_while(is_needed).take_while(is_whole).count());
        // The bytes end in a hole that an append has left. ext4 then stores a length only with a new block.
        if let Some(step) = self.steps.first_mut()
            && step.at.tick <= tick
            && step.before.next_multiple_of(PAGE) < bytes.end
        {
            step.before = bytes.end;
        }
        self.visit(&bytes, |page| {
            if !page.is_dropped {
                page.settle(&bytes, tick);
            }
        });
    }

    /// Marks the pages clean that have not changed since a tick.
    pub(crate) fn drop_pages(&mut self, bytes: Range<u64>, tick: u64) {
        self.visit(&bytes, |page| {
            page.is_dropped |= page.changes.iter().all(|change| change.at.tick <= tick);
        });
    }

    /// Replaces the dropped pages among these bytes by what the disk has.
    pub fn evict(&mut self, file: &File, bytes: Range<u64>) -> io::Result<()> {
        let length = file.metadata()?.len();
        let mut dropped = self.pages.extract_if(bytes, |_, page| page.is_dropped);
        dropped.try_for_each(|(start, page)| undo(file, start, &page.changes, length).map(drop))
    }

    /// Undoes the changes that do not survive. `journal` is absent if changes have no order.
    pub fn take_back(
        mut self,
        file: &File,
        journal: Option<JournalState>,
        survival: &mut WriteSurvival<'_>,
    ) -> io::Result<Lost> {
        let size = file.metadata()?.len();
        self.correct_length(size);
        let journal_end = journal.map(|journal| journal.end);
        if let Some(end) = journal_end {
            self.commit(end - 1);
        }
        let (kept, length) = self.draw_length(journal_end, survival);
        let (length, lost_steps) = (length.unwrap_or(size), &self.steps[kept..]);
        let cuts = Vec::from_iter(lost_steps.iter().filter_map(|one| Some((one.at, one.cut()?))));
        let cut = cuts.first().map(|(at, _)| *at);
        let mut lost = Lost { cut, lengths: [size, length], ..Lost::default() };
        let appended_through = self.steps[..kept].last().map_or(0, |step| step.at.tick);
        let appended = |change: &Change| {
            let is_kept = |tick| self.steps[..kept].binary_search_by_key(tick, |step| step.at.tick);
            change.at.tick <= appended_through && is_kept(&change.at.tick).is_ok()
        };
        for (start, mut page) in std::mem::take(&mut self.pages) {
            let (mut least, mut most) = (0, if page.is_dropped { 0 } else { page.changes.len() });
            if let Some(JournalState { committed, end }) = journal.filter(|_| !page.is_dropped) {
                // What follows a lost cut went to another block, if the cut had freed this one.
                let cut = cuts.iter().find(|(_, cut)| cut.contains(&start));
                let is_out_of_reach = |change: &Change| {
                    cut.is_some_and(|(at, _)| change.at.tick >= at.tick)
                        || change.at.tick >= end && change.source == Source::Fill
                };
                most = page.changes.iter().position(is_out_of_reach).unwrap_or(most);
                // A length gets ahead of its data by a commit, or while pages are being written.
                let precedes_length = |change: &Change| {
                    !survival.tears && change.at.tick > committed && appended(change)
                };
                least = page.changes.iter().rposition(precedes_length).map_or(0, |last| last + 1);
            }
            let kept = survival
                .kept_of_page(page.changes.iter().map(|one| one.at.tick))
                .min(most)
                .max(least);
            if survival.tears && kept < most && survival.chance.below(2) == 0 {
                page.tear(kept, survival);
            }
            let undone = &page.changes[kept..];
            let differs = !undone.is_empty() && undo(file, start, undone, length)?;
            let is_cut_off = |change: &Change| change.bytes.end.min(size) > length;
            for (place, change) in page.changes.iter().enumerate() {
                if differs && place >= kept || is_cut_off(change) {
                    lost.note(change);
                }
            }
        }
        file.set_len(length).map(|()| lost)
    }

    /// The number of steps that survive, and the length unless all do.
    fn draw_length(
        &self,
        journal_end: Option<u64>,
        survival: &mut WriteSurvival<'_>,
    ) -> (usize, Option<u64>) {
        let end = journal_end.unwrap_or(u64::MAX);
        let possible = &self.steps[..self.steps.partition_point(|step| step.at.tick < end)];
        let mut kept = survival.kept(possible.iter().map(|step| step.at.tick));
        match possible.get(kept).filter(|_| survival.tears) {
            Some(Step { before, after, cause: Cause::Append { .. }, .. })
                if journal_end.is_none() =>
            {
                return (kept, Some(survival.chance.between(*before, *after)));
            }
            Some(Step { before, after, cause: Cause::Append { continues }, .. }) => {
                let last = (after - u64::from(!continues)) / PAGE;
                let page = survival.chance.between(before / PAGE, last);
                if page * PAGE < *after {
                    return (kept, Some(*before.max(&(page * PAGE))));
                }
                kept += 1;
            }
            _ => {}
        }
        (kept, self.steps.get(kept).map(|step| step.before))
    }
}

impl Lost {
    fn note(&mut self, change: &Change) {
        let first = match change.source {
            Source::Overwrite | Source::Fill | Source::Append => {
                self.bytes += change.bytes.end - change.bytes.start;
                &mut self.write
            }
            Source::Store => &mut self.store,
            Source::Cut => &mut self.cut,
        };
        *first = Some(first.filter(|at| at.tick < change.at.tick).unwrap_or(change.at));
    }
}
