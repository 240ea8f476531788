//! Decides levels that do not require real time for histories that contradict it in few places.
//!
//! Without the reads of the transactions that contradict real time, an order by real time is easy to
//! find. Each contradiction is in a short *run* of this order, and only the runs need another one.
//! All orders of a run are searched between the transactions before and after it, which stay in
//! place. If there is none, the transactions of the run may violate the level by themselves, and so
//! does the whole history. Otherwise the run is too short, and grows.

use std::ops::Range;

use super::decide::{Decision, Order, exact, graph_alone, related};
use super::graph::NONE;
use super::level::Level;
use super::part::{Part, sorted};
use super::relations::{Readers, View};
use super::rows::Rows;
use super::transactions::Transactions;
use super::zones::Zones;

/// Largest number of searches for contradictions.
const ATTEMPTS_MAX: usize = 20;
/// Largest number of transactions in a run.
const RUN_MAX: usize = 10_000;
/// Number of transactions in a piece of a longer run, and largest number of pieces that are searched
/// for a violation.
const PIECE: usize = 500;
const PIECES_MAX: usize = 20;

/// An order of all transactions by real time.
#[derive(Clone, Debug)]
pub struct ByTime {
    order: Vec<u32>,
    /// The runs with transactions whose reads the order does not explain.
    runs: Vec<Range<usize>>,
}

/// Decides a level that does not require real time. `None` if the runs become too long.
pub(crate) fn nearly_by_time(history: &Transactions<'_>, level: Level) -> Option<Decision> {
    let ByTime { order, runs } = history.by_time.get_or_init(|| by_time(history)).as_ref()?;
    let nearly = Nearly { history, readers: Readers::of(history), order, places: places(order) };
    let mut runs = runs.clone();
    loop {
        if runs.iter().any(|run| run.len() > RUN_MAX) {
            return nearly.violation(level, &runs);
        }
        let before = runs.clone();
        let decided = nearly.decide(level, &mut runs);
        if decided.is_some() || runs == before {
            return decided;
        }
    }
}

/// The position of each transaction in an order.
fn places(order: &[u32]) -> Vec<u32> {
    let mut places = vec![0; order.len()];
    order.iter().zip(0..).for_each(|(transaction, place)| places[*transaction as usize] = place);
    places
}

struct Nearly<'h, 'a> {
    history: &'h Transactions<'a>,
    readers: Readers,
    order: &'h [u32],
    places: Vec<u32>,
}

impl<'a> Nearly<'_, 'a> {
    fn place(&self, transaction: u32) -> usize {
        self.places[transaction as usize] as usize
    }

    /// Searches an order of each run. Runs without one become longer.
    fn decide(&self, level: Level, runs: &mut Vec<Range<usize>>) -> Option<Decision> {
        let view = View::of(level);
        let mut replay = Replay::new(self.history, view);
        let (mut next, mut is_explained) = (0, true);
        for run in runs.iter_mut() {
            replay.follow(&self.order[next..run.start]);
            next = run.end;
            let part = self.part(run, &replay.current);
            if let Decision::Holds(order) =
                exact(&part.history, level, View { real_time: true, ..view })
            {
                let is_inside = |one: u32| run.contains(&self.place(part.in_whole(one)));
                order.events.into_iter().for_each(|event| replay.event(&part, event, &is_inside));
                continue;
            }
            if let Decision::Broken(broken) = exact(&part.history, level, view) {
                return Some(Decision::Broken(part.broken_in_whole(broken)));
            }
            replay.follow(&self.order[run.clone()]);
            is_explained = false;
            let more = run.len() / 2 + 1;
            *run = run.start.saturating_sub(more)..(run.end + more).min(self.order.len());
        }
        if !is_explained {
            *runs = merged(std::mem::take(runs));
            return None;
        }
        replay.follow(&self.order[next..]);
        Some(Decision::Holds(Order { events: replay.events, split: view.split }))
    }

    /// Searches a violation in short pieces of the runs. If violations are frequent, one of the
    /// first pieces contains one.
    fn violation(&self, level: Level, runs: &[Range<usize>]) -> Option<Decision> {
        let pieces = runs.iter().flat_map(|run| {
            let piece = move |start: usize| start..(start + PIECE).min(run.end);
            run.clone().step_by(PIECE).map(piece)
        });
        let current = vec![NONE; self.history.keys.len()];
        pieces.take(PIECES_MAX).find_map(|piece| {
            let part = self.part(&piece, &current);
            match exact(&part.history, level, View::of(level)) {
                Decision::Broken(broken) => Some(Decision::Broken(part.broken_in_whole(broken))),
                _ => None,
            }
        })
    }

    /// The transactions of a run, which are concurrent, and those around it that restrict their
    /// order: the writers of the `current` versions and of all versions that the run reads, and a
    /// later reader of each version.
    fn part(&self, run: &Range<usize>, current: &[u32]) -> Part<'a> {
        let history = self.history;
        let inside = &self.order[run.clone()];
        let accesses = inside
            .iter()
            .flat_map(|one| history.reads.row(*one).iter().chain(history.writes.row(*one)));
        let versions = accesses.flat_map(|access| [access.version, current[access.key as usize]]);
        let versions = sorted(versions.filter(|version| *version != NONE));
        let writers = versions.iter().map(|version| history.writer(*version));
        let later = versions.iter().filter_map(|version| {
            let readers = self.readers.of_version(*version).iter().rev();
            readers.copied().find(|reader| self.place(*reader) >= run.end)
        });
        let transactions = sorted(inside.iter().copied().chain(writers).chain(later));
        let span = |transaction: u32| {
            let place = self.place(transaction);
            let whole = if run.contains(&place) { run.clone() } else { place..place + 1 };
            (transaction, (2 * whole.start as u64, 2 * whole.end as u64 - 1))
        };
        Part::of(history, transactions.into_iter().map(span).collect(), &versions)
    }
}

/// Follows an order, and stores the current version of each key.
struct Replay<'h, 'a> {
    history: &'h Transactions<'a>,
    view: View,
    current: Vec<u32>,
    events: Vec<u32>,
}

impl<'h, 'a> Replay<'h, 'a> {
    fn new(history: &'h Transactions<'a>, view: View) -> Self {
        let current = vec![NONE; history.keys.len()];
        Self { history, view, current, events: Vec::with_capacity(history.len()) }
    }

    /// Adds whole transactions.
    fn follow(&mut self, transactions: &[u32]) {
        for transaction in transactions {
            if self.view.split {
                self.events.push(self.view.start(*transaction));
            }
            self.commit(*transaction);
        }
    }

    /// Adds an event of a part if its transaction is inside of the run.
    fn event(&mut self, part: &Part<'_>, event: u32, is_inside: &dyn Fn(u32) -> bool) {
        let transaction = if self.view.split { event / 2 } else { event };
        if !is_inside(transaction) {
            return;
        }
        match self.view.split && event.is_multiple_of(2) {
            true => self.events.push(self.view.start(part.in_whole(transaction))),
            false => self.commit(part.in_whole(transaction)),
        }
    }

    fn commit(&mut self, transaction: u32) {
        for write in self.history.writes.row(transaction) {
            self.current[write.key as usize] = write.version;
        }
        self.events.push(self.view.commit(transaction));
    }
}

/// Searches an order by real time. Transactions that contradict it lose their reads.
fn by_time(history: &Transactions<'_>) -> Option<ByTime> {
    let (level, view) = (Level::StrictSerializable, View::of(Level::StrictSerializable));
    let mut rest = history.clone();
    let mut has_reads = vec![true; history.len()];
    let mut groups = Vec::new();
    for _ in 0..ATTEMPTS_MAX {
        let readers = Readers::of(&rest);
        let zones = Zones::of(&rest, &readers);
        let (nodes, graph) = graph_alone(related(&rest, view, &readers, Some(&zones)));
        let components = graph.components();
        if components.is_empty() {
            drop((readers, zones, nodes, graph));
            let Decision::Holds(Order { events: order, .. }) = exact(&rest, level, view) else {
                return None;
            };
            let places = places(&order);
            let run = |group: &Vec<u32>| {
                let places = || group.iter().map(|one| places[*one as usize] as usize);
                places().min().unwrap_or(0)..places().max().map_or(0, |last| last + 1)
            };
            let runs = merged(groups.iter().map(run).collect());
            return Some(ByTime { order, runs });
        }
        for component in components {
            let owners = component.iter().map(|node| nodes.owners[*node as usize]);
            let group = sorted(owners.filter(|owner| *owner != NONE));
            if !group.iter().any(|one| has_reads[*one as usize]) {
                return None;
            }
            group.iter().for_each(|one| has_reads[*one as usize] = false);
            groups.push(group);
        }
        let kept = (0..history.len() as u32).filter(|one| has_reads[*one as usize]);
        let reads =
            kept.flat_map(|one| history.reads.row(one).iter().map(move |read| (one, *read)));
        rest.reads = Rows::new(history.len(), reads.collect());
    }
    None
}

/// Joins runs that overlap.
fn merged(mut runs: Vec<Range<usize>>) -> Vec<Range<usize>> {
    runs.sort_unstable_by_key(|run| run.start);
    let mut merged: Vec<Range<usize>> = Vec::with_capacity(runs.len());
    for run in runs {
        match merged.last_mut().filter(|last| run.start <= last.end) {
            Some(last) => last.end = last.end.max(run.end),
            None => merged.push(run),
        }
    }
    merged
}
