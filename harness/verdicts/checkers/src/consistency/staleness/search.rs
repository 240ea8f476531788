//! Searches for an order of versions in which no read is more than a bound behind.
//!
//! Each read begins earlier by the bound. The search appends changes to an order. A read that has
//! begun and does not return the current value is *owed* until a version has its value. The
//! *horizon* is the first completion of an owed read or of a change that is not in the order yet.
//! Only a change that began before the horizon can come next. The current version serves all reads
//! of its value that begin before its *end*:
//!
//! * for DELTA the horizon, because the next version must take effect by then;
//! * for STALE the first acknowledgement of a change that is not in the order yet.
//!
//! Only the first deadline of each owed value is kept. So thousands of overlapping reads, which a
//! large bound causes, cost no more than one; the search of LIN keeps each of them.
//!
//! # Why few orders are enough
//! * Of equal changes, the one that completes first goes first; those with unknown outcome go last.
//! * A write that no operation observes stands directly before another write. So each write marks
//!   the other open ones as *hidden*. When a hidden write sets the end, it may be dropped.
//! * Any other write is appended only if it sets the end, or if a read or a cas waits for it.
//!   One with unknown outcome must also change the value, or hide another write.
//! * A refused cas changes nothing, so it stands at the first place where it is legal.
//! * A state is skipped if one with the same horizon can do all that it can.
//!
//! The first pass keeps few states at each horizon, and each further pass keeps more. Only a pass
//! that kept all of them proves that there is no order.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::key::{END, INITIAL, Key, Point, Step, least_from};
use super::unordered::{Age, Answer};

/// States per horizon in the first pass, and the factor for each further pass.
const WIDTH_FIRST: usize = 4;
const WIDER: usize = 8;
/// This many reads, entries of a state or comparisons cost as much of the budget as one state.
const SMALL_STEPS: usize = 16;

/// The end of a prefix of an order.
#[derive(Clone, Default)]
struct State {
    value: usize,
    horizon: Point,
    end: Point,
    /// The first change and the first entry of [`Search::reads`] that have not begun.
    next_change: usize,
    next_read: usize,
    /// Ok changes that have begun and are not in the order, the first to complete first; each with
    /// whether it is hidden.
    open: SmallVec<(usize, bool), 6>,
    /// The same of changes with unknown outcome, with their numbers.
    spare: Vec<(Step, u32)>,
    /// The number of changes with unknown outcome in the order.
    spent: u32,
    /// For each owed value, the read that completes first.
    owed: SmallVec<usize, 4>,
}

pub(super) struct Search<'k, 'a> {
    key: &'k Key<'a>,
    age: Age,
    /// The first completion, and the first one that acknowledges a version, from each change on.
    completes_from: Vec<Point>,
    acknowledged_from: Vec<Point>,
    /// For each value, the last completion of an operation that may need a version with it.
    wanted_until: Vec<Point>,
    /// For each read, the last invocation of a change with its value that completed before it did.
    served_from: Vec<Point>,
    /// The beginnings and positions of the reads that constrain the order at this bound, sorted.
    reads: Vec<(Point, usize)>,
    /// The positions in `reads`, sorted by value.
    by_value: Vec<(usize, usize)>,
    states_left: u64,
    /// The reads that no order could serve at the last horizon.
    blamed: BTreeSet<usize>,
}

impl<'k, 'a> Search<'k, 'a> {
    /// Shape: each read has a source.
    pub fn new(key: &'k Key<'a>, age: Age) -> Self {
        let changes = || key.changes.iter();
        let acknowledged = changes().map(|one| one.step.left().map_or(END, |_| one.complete));
        Self {
            key,
            age,
            completes_from: least_from(changes().map(|change| change.complete), END),
            acknowledged_from: least_from(acknowledged, END),
            wanted_until: wanted_until(key),
            served_from: served_from(key),
            reads: Vec::new(),
            by_value: Vec::new(),
            states_left: 0,
            blamed: BTreeSet::new(),
        }
    }

    /// Whether some order keeps the bound. Bounds: visits at most `states_max` states.
    pub fn decide(&mut self, bound: u64, states_max: u64) -> Answer {
        self.move_reads(bound);
        self.states_left = states_max;
        let widths = std::iter::successors(Some(WIDTH_FIRST), |width| width.checked_mul(WIDER));
        { widths }.find_map(|width| self.pass(width)).unwrap_or(Answer::GaveUp)
    }

    /// A read that contains a whole change with its value is always served. Any other one waits
    /// only from the first change with its value on, which keeps the list of owed reads short.
    fn move_reads(&mut self, bound: u64) {
        let key = self.key;
        let moved = key.reads.iter().enumerate().filter_map(|(position, read)| {
            let first = key.sources[read.value].first().filter(|_| read.value != INITIAL);
            let first = first.map_or((0, 0), |source| key.changes[*source].invoke);
            let begin = read.moved(bound);
            (self.served_from[position] <= begin).then_some((begin.max(first), position))
        });
        self.reads = moved.collect();
        self.reads.sort();
        self.by_value =
            self.reads.iter().map(|(_, read)| key.reads[*read].value).zip(0..).collect();
        self.by_value.sort_unstable();
    }

    /// One pass through the horizons; `None` if it skipped states and found no order.
    fn pass(&mut self, width: usize) -> Option<Answer> {
        let start = self.advanced(State { value: INITIAL, ..State::default() });
        let mut queue = BTreeMap::from([((start.horizon, 0, 0, 0), start)]);
        let mut visited = FxHashMap::<_, Vec<State>>::default();
        let (mut horizon, mut count, mut has_skipped) = ((0, 0), 0, false);
        while let Some((_, state)) = queue.pop_first() {
            if state.horizon == END {
                return Some(Answer::Holds);
            }
            if state.horizon > horizon {
                (horizon, count) = (state.horizon, 0);
                visited.clear();
                self.blamed.clear();
            }
            let open: SmallVec<usize, 6> = state.open.iter().map(|(change, _)| *change).collect();
            let alike = visited.entry((state.value, state.next_read, open)).or_default();
            self.spend(alike.len() / SMALL_STEPS);
            if alike.iter().any(|other| self.dominates(other, &state)) {
                continue;
            }
            let goes_on = queue.last_key_value().is_some_and(|(_, last)| last.horizon > horizon);
            if count >= width && goes_on {
                has_skipped = true;
                continue;
            }
            count += 1;
            for next in self.successors(&state) {
                if self.states_left == 0 {
                    return Some(Answer::GaveUp);
                }
                self.spend(1 + (next.open.len() + next.spare.len()) / SMALL_STEPS);
                // The remaining budget differs for each state, so it completes the key.
                queue.insert((next.horizon, next.spent, next.owed.len(), !self.states_left), next);
            }
            alike.push(state);
        }
        (!has_skipped).then(|| Answer::Broken(self.blamed.iter().copied().collect()))
    }

    fn spend(&mut self, states: usize) {
        self.states_left = self.states_left.saturating_sub(states as u64);
    }

    /// Whether `one` can do all that `other` can. Shape: they have the same open changes.
    fn dominates(&self, one: &State, other: &State) -> bool {
        let is_owed_too = |read: &usize| {
            let read = &self.key.reads[*read];
            let theirs = self.owed(other, read.value);
            theirs.is_some_and(|theirs| self.key.reads[theirs].complete <= read.complete)
        };
        let is_spare_too = |(step, count): &(Step, u32)| {
            one.spare.iter().any(|(same, more)| same == step && more >= count)
        };
        one.open.iter().zip(&other.open).all(|((_, hidden), (_, too))| hidden >= too)
            && one.owed.iter().all(is_owed_too)
            && (one.spare == other.spare || other.spare.iter().all(is_spare_too))
    }

    fn owed(&self, state: &State, value: usize) -> Option<usize> {
        state.owed.iter().copied().find(|read| self.key.reads[*read].value == value)
    }

    fn successors(&mut self, state: &State) -> Vec<State> {
        let key = self.key;
        let mut successors = Vec::new();
        let mut tried = SmallVec::<Step, 8>::new();
        for (place, (change, is_hidden)) in state.open.iter().enumerate() {
            let (step, is_due) =
                (key.changes[*change].step, key.changes[*change].complete == state.end);
            let without = || {
                let mut next = state.clone();
                next.open.remove(place);
                next
            };
            if is_due && *is_hidden {
                successors.extend(self.viable(without(), step.left()));
            }
            let is_wanted = is_due || matches!(step, Step::Cas { .. }) || self.helps(state, step);
            if is_wanted && is_legal(state, step) && !tried.contains(&step) {
                tried.push(step);
                successors.extend(self.appended(without(), step));
            }
        }
        for (place, (step, _)) in state.spare.iter().enumerate() {
            let has_effect = step.left() != Some(state.value) || self.hides(state, *step);
            let is_wanted = has_effect && self.helps(state, *step);
            if is_wanted && is_legal(state, *step) && !tried.contains(step) {
                let mut next = state.clone();
                next.spare[place].1 -= 1;
                next.spent += 1;
                successors.extend(self.appended(next, *step));
            }
        }
        let is_due = |read: &&usize| key.reads[**read].complete == state.horizon;
        self.blamed.extend(state.owed.iter().filter(is_due));
        successors
    }

    /// Whether a step would hide an open write that is not hidden yet.
    fn hides(&self, state: &State, step: Step) -> bool {
        let is_write = |step| matches!(step, Step::Write(_));
        let mut shown = state.open.iter().filter(|(_, is_hidden)| !is_hidden);
        is_write(step) && shown.any(|(change, _)| is_write(self.key.changes[*change].step))
    }

    /// Whether a read or a cas waits for the value that a step leaves.
    fn helps(&self, state: &State, step: Step) -> bool {
        let Some(value) = step.left() else { return false };
        self.owed(state, value).is_some()
            || self.waiting(state).any(|other| match other {
                Step::Write(_) => false,
                Step::Cas { expected, .. } => expected == value,
                Step::Differs(_) => true,
            })
    }

    /// The steps that have begun and are not in the order.
    fn waiting(&self, state: &State) -> impl Iterator<Item = Step> {
        let open = state.open.iter().map(|(change, _)| self.key.changes[*change].step);
        open.chain(state.spare.iter().filter(|(_, count)| *count > 0).map(|(step, _)| *step))
    }

    fn appended(&mut self, mut state: State, step: Step) -> Option<State> {
        let value = step.left().expect("a legal step leaves a value");
        let before = std::mem::replace(&mut state.value, value);
        state.owed.retain(|read| self.key.reads[*read].value != value);
        if matches!(step, Step::Write(_)) {
            for (change, is_hidden) in &mut state.open {
                *is_hidden = matches!(self.key.changes[*change].step, Step::Write(_));
            }
        }
        self.viable(state, Some(before))
    }

    /// The advanced state, unless the next read of the value that it `lost` has no source left.
    fn viable(&mut self, state: State, lost: Option<usize>) -> Option<State> {
        let key = self.key;
        let starved = lost.filter(|value| *value != state.value).and_then(|value| {
            let later = self.by_value.partition_point(|read| *read < (value, state.next_read));
            let later = self.by_value.get(later).filter(|(same, _)| *same == value);
            let read = self.owed(&state, value).or(later.map(|(_, read)| self.reads[*read].1))?;
            let sources = &key.sources[value][..key.sources_before(&key.reads[read])];
            let has_source = sources.last().is_some_and(|last| *last >= state.next_change)
                || self.waiting(&state).any(|step| step.left() == Some(value));
            (!has_source).then_some(read)
        });
        self.blamed.extend(starved);
        starved.is_none().then(|| self.advanced(state))
    }

    /// Keeps the current version for as long as possible.
    fn advanced(&mut self, mut state: State) -> State {
        let key = self.key;
        loop {
            self.begin_reads(&mut state);
            self.begin_changes(&mut state);
            let (value, count) = (state.value, state.open.len());
            state.open.retain(|(change, _)| {
                !matches!(key.changes[*change].step, Step::Differs(other) if other != value)
            });
            if state.open.len() == count {
                break;
            }
        }
        let horizon = state.horizon;
        let is_wanted = |value: usize| self.wanted_until[value] >= horizon;
        state.spare.retain(|(step, count)| *count > 0 && step.left().is_some_and(is_wanted));
        state
    }

    /// Sets the horizon and the end, and passes the reads that begin before the end.
    fn begin_reads(&mut self, state: &mut State) {
        let key = self.key;
        let open = || state.open.iter().map(|(change, _)| &key.changes[*change]);
        let versions = open().filter(|change| change.step.left().is_some());
        let acknowledged = versions.map(|change| change.complete);
        let acknowledged = acknowledged.fold(self.acknowledged_from[state.next_change], Point::min);
        let owed = state.owed.iter().map(|read| key.reads[*read].complete);
        let deadlines = open().map(|change| change.complete).chain(owed);
        state.horizon = deadlines.fold(self.completes_from[state.next_change], Point::min);
        let first = state.next_read;
        loop {
            state.end = if self.age == Age::SinceReplaced { state.horizon } else { acknowledged };
            let next = self.reads.get(state.next_read).filter(|(begin, _)| *begin < state.end);
            let Some(&(_, position)) = next else { break };
            state.next_read += 1;
            let read = &key.reads[position];
            if read.value == state.value {
                continue;
            }
            state.horizon = state.horizon.min(read.complete);
            match state.owed.iter_mut().find(|owed| key.reads[**owed].value == read.value) {
                Some(owed) if read.complete < key.reads[*owed].complete => *owed = position,
                Some(_) => (),
                None => state.owed.push(position),
            }
        }
        self.spend((state.next_read - first) / SMALL_STEPS);
    }

    fn begin_changes(&self, state: &mut State) {
        let changes = &self.key.changes;
        while let Some(change) =
            changes.get(state.next_change).filter(|one| one.invoke < state.horizon)
        {
            if change.complete < END {
                let place =
                    state.open.partition_point(|(one, _)| changes[*one].complete < change.complete);
                state.open.insert(place, (state.next_change, false));
            } else if let Some((_, count)) =
                state.spare.iter_mut().find(|(step, _)| *step == change.step)
            {
                *count += 1;
            } else {
                state.spare.push((change.step, 1));
            }
            state.next_change += 1;
        }
    }
}

/// Whether a step can create the next version.
fn is_legal(state: &State, step: Step) -> bool {
    match step {
        Step::Write(_) => true,
        Step::Cas { expected, .. } => expected == state.value,
        Step::Differs(_) => false,
    }
}

fn wanted_until(key: &Key<'_>) -> Vec<Point> {
    let refused = key.changes.iter().filter(|change| change.step.left().is_none());
    let refused = refused.map(|change| change.complete).max().unwrap_or((0, 0));
    let mut until = vec![refused; key.sources.len()];
    let expected = key.changes.iter().filter_map(|change| match change.step {
        Step::Cas { expected, .. } => Some((expected, change.complete)),
        _ => None,
    });
    for (value, complete) in
        key.reads.iter().map(|read| (read.value, read.complete)).chain(expected)
    {
        until[value] = until[value].max(complete);
    }
    until
}

fn served_from(key: &Key<'_>) -> Vec<Point> {
    let versions =
        key.changes.iter().filter_map(|one| Some((one.step.left()?, one.complete, one.invoke)));
    let mut versions: Vec<(usize, Point, Point)> = versions.collect();
    versions.sort_unstable();
    let of_read = key.reads.iter().map(|read| {
        let before = versions.partition_point(|one| (one.0, one.1) < (read.value, read.complete));
        versions[..before].last().filter(|last| last.0 == read.value).map_or((0, 0), |last| last.2)
    });
    of_read.collect()
}
