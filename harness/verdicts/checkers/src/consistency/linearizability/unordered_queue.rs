//! Queues without an order: each value by itself, and the gaps at which the queue can be empty.
//!
//! Pair each known removal with an insertion of its value that was invoked before the removal
//! completes. If there is none, there is no legal order. The value is certainly inside from the
//! completion of its insertion to the invocation of its removal, and at no other gap between two
//! events: if the two overlap, it is inserted and removed at once.
//!
//! Indeterminate insertions without a removal are left out. The other values without one can leave
//! only through *takes*, the indeterminate removals. Pair the first of them to be inserted with the
//! first take, and so on. Then all of them are gone at every gap at which any pairing achieves that.
//!
//! An order is legal iff each removal that found nothing has a gap without a value. If a value is
//! inserted several times, another pairing may free other gaps, so only success proves something.
//! Then takes remove the values that are in the way, and the rest is paired again. If that does not
//! succeed either, the search decides.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::ops::Range;

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::contents::Step;
use wrack_guarantees::sequential::unordered_queue::UnorderedQueue;
use wrack_guarantees::sequential::{Model, ModelError};
use wrack_history::sort::OrderBy;

use super::call::{Answer, Call, Core, Decision, Event, Task, events};
use super::search::by_search;

/// Pairing this many calls takes as long as visiting one configuration.
const CALLS_PER_STATE: u64 = 50;
/// The number of gaps at which another pairing tries to empty the queue for one removal.
const GAPS_MAX: usize = 64;

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<UnorderedQueue>()?;
    let answer = match by_value(&model, &calls, task.states_max) {
        Ok(_) => Answer::Linearizable,
        Err(Some(core)) => Answer::Contradiction(core),
        Err(None) => return Ok(by_search(&model, &calls, task.states_max)),
    };
    Ok((answer, "each value by itself"))
}

/// A legal order by the positions of operations; `None` if the pairing does not provide one.
pub(super) fn order(task: Task<'_>) -> Result<Option<Vec<u32>>, ModelError> {
    let (model, calls) = task.compile::<UnorderedQueue>()?;
    Ok(by_value(&model, &calls, task.states_max).ok().map(|mut places| {
        places.order_by(|(gap, turn, _)| (*gap, *turn));
        places.into_iter().map(|(.., operation)| operation).collect()
    }))
}

/// The insertion and the removal of a value; an initial value has no insertion.
type Stay<'a> = (Option<&'a Call<Step>>, Option<&'a Call<Step>>);

/// Where an operation takes effect: in the gap before the event of this index.
type Place = (u64, Turn, u32);

/// The order within a gap.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Removal,
    WhileEmpty,
    Insertion,
}

/// The places of a legal order. Errors: the contradiction, or `None` if the pairings prove nothing.
fn by_value(
    model: &UnorderedQueue,
    calls: &[Call<Step>],
    states_max: u64,
) -> Result<Vec<Place>, Option<Core>> {
    let initial = model.initial();
    let mut taken = BTreeSet::new();
    let mut paired = stays(initial.values(), calls, &taken).map_err(Some)?;
    let mut left = states_max.saturating_mul(CALLS_PER_STATE);
    loop {
        let empty = match places(&paired, calls) {
            Ok(places) => return Ok(places),
            Err(empty) => empty,
        };
        if taken.is_empty() && are_unique(initial.values(), calls) {
            return Err(Some(Core::Stuck(empty.complete)));
        }
        let pair_again = |blockers: Vec<u32>| {
            left = left.checked_sub(calls.len() as u64)?;
            let taken: BTreeSet<u32> = taken.iter().copied().chain(blockers).collect();
            Some((stays(initial.values(), calls, &taken).ok()?, taken))
        };
        (paired, taken) = blockers(&paired, empty).into_iter().find_map(pair_again).ok_or(None)?;
    }
}

/// The gaps at which a value is inside; there may be none.
fn presence((insertion, removal): &Stay<'_>) -> Range<u64> {
    let from = insertion.map_or(0, |call| call.complete.saturating_add(1));
    from..removal.map_or(u64::MAX, |call| call.invoke + 1)
}

/// The places of all calls. Errors: a removal that found nothing, but has no gap without a value.
fn places<'a>(stays: &[Stay<'_>], calls: &'a [Call<Step>]) -> Result<Vec<Place>, &'a Call<Step>> {
    let (mut places, mut presences) = (Vec::with_capacity(calls.len()), Vec::new());
    for stay @ (insertion, removal) in stays {
        let Range { start: from, end: until } = presence(stay);
        let mut place = |call: &Option<&Call<Step>>, gap: u64, turn: Turn| {
            places.extend(call.map(|call| (gap, turn, call.operation)));
        };
        if from < until {
            place(insertion, from.saturating_sub(1), Turn::Insertion);
            place(removal, until, Turn::Removal);
            presences.push((from, until));
        } else {
            let gap = until.max(insertion.map_or(0, |call| call.invoke + 1));
            place(insertion, gap, Turn::WhileEmpty);
            place(removal, gap, Turn::WhileEmpty);
        }
    }
    presences.sort_unstable();
    let (mut presences, mut gap) = (presences.into_iter().peekable(), 0);
    for empty in calls.iter().filter(|call| call.step == Step::Empty) {
        gap = gap.max(empty.invoke + 1);
        while let Some((_, until)) = presences.next_if(|(from, _)| *from <= gap) {
            gap = gap.max(until);
        }
        if gap > empty.complete {
            return Err(empty);
        }
        places.push((gap, Turn::WhileEmpty, empty.operation));
    }
    Ok(places)
}

/// For gaps of a removal that found nothing, the insertions that takes would have to undo instead of
/// known removals. The shortest lists come first.
fn blockers(stays: &[Stay<'_>], empty: &Call<Step>) -> Vec<Vec<u32>> {
    let (first, last) = (empty.invoke + 1, empty.complete);
    let overlaps = |stay: &&Stay<'_>| presence(stay).start <= last && presence(stay).end > first;
    let near: Vec<&Stay<'_>> = stays.iter().filter(overlaps).collect();
    let gaps = near.iter().map(|stay| presence(stay).end).filter(|gap| *gap <= last);
    let at = |gap: u64| -> Option<Vec<u32>> {
        let inside = near.iter().filter(|stay| presence(stay).contains(&gap));
        let known = |(insertion, removal): &Stay<'_>| {
            removal.filter(|call| call.required).and(*insertion).map(|call| call.operation)
        };
        inside.map(|stay| known(stay)).collect()
    };
    let gaps = [first].into_iter().chain(gaps).take(GAPS_MAX);
    let mut all: Vec<Vec<u32>> = gaps.filter_map(at).collect();
    all.order_by(Vec::len);
    all
}

/// Pairs insertions with removals; those at the positions `taken` only with takes.
///
/// Errors: a removal for which no insertion is left.
fn stays<'a>(
    initial: &[u32],
    calls: &'a [Call<Step>],
    taken: &BTreeSet<u32>,
) -> Result<Vec<Stay<'a>>, Core> {
    // By value: the insertions without a removal, the first to complete first.
    let mut inside = FxHashMap::<u32, BinaryHeap<Reverse<(u64, Option<u32>)>>>::default();
    initial.iter().for_each(|value| inside.entry(*value).or_default().push(Reverse((0, None))));
    let call = |index: u32| &calls[index as usize];
    let (mut stays, mut rest) = (Vec::new(), Vec::new());
    for event in events(calls) {
        let (Event::Invoke(index) | Event::Complete(index) | Event::Expire(index)) = event;
        match (event, call(index)) {
            (Event::Invoke(_), insertion) if taken.contains(&insertion.operation) => {
                rest.push((insertion.complete, Some(index)));
            }
            (Event::Invoke(_), Call { step: Step::Insert(value), complete, .. }) => {
                inside.entry(*value).or_default().push(Reverse((*complete, Some(index))));
            }
            (Event::Complete(_), removal @ Call { step: Step::Remove(value), .. }) => {
                let insertion = inside.get_mut(value).and_then(BinaryHeap::pop);
                let Reverse((_, insertion)) = insertion.ok_or_else(|| all_on(*value, calls))?;
                stays.push((insertion.map(call), Some(removal)));
            }
            _ => (),
        }
    }
    rest.extend(inside.into_values().flatten().map(|Reverse(insertion)| insertion));
    rest.retain(|(complete, _)| *complete < u64::MAX);
    rest.sort_unstable();
    let mut takes = calls.iter().filter(|call| call.step == Step::Take);
    stays.extend(rest.into_iter().map(|(_, insertion)| (insertion.map(call), takes.next())));
    Ok(stays)
}

/// The insertions and removals of a value.
fn all_on(value: u32, calls: &[Call<Step>]) -> Core {
    let is_on =
        |call: &&Call<Step>| [Step::Insert(value), Step::Remove(value)].contains(&call.step);
    Core::Among(calls.iter().filter(is_on).map(|call| call.operation).collect())
}

fn are_unique(initial: &[u32], calls: &[Call<Step>]) -> bool {
    let inserted = calls.iter().filter_map(|call| match call.step {
        Step::Insert(value) => Some(value),
        _ => None,
    });
    let mut values: Vec<u32> = inserted.chain(initial.iter().copied()).collect();
    values.sort_unstable();
    values.windows(2).all(|pair| pair[0] != pair[1])
}
