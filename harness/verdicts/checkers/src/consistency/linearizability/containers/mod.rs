//! Queues, stacks and priority queues: decided by intervals if no value is inserted twice.
//!
//! # Stays
//! Let every value be inserted at most once. Then each removal identifies the insertion of its
//! value, and only the instants at which both take effect are open. The *stay* of a value is the
//! time between them. Its insertion takes effect somewhere in `[i1, i2]` and its removal in
//! `[r1, r2]`. A removal follows its insertion, so `i2` is at most `r2` and `r1` is at least `i1`.
//! If `i2 < r1`, the value is certainly inside in between, and `(i2, r1)` is its *presence*. The
//! places where an operation may take effect are the *gaps* between two events. A presence *covers*
//! the gaps in it.
//!
//! A value that no operation removes counts as removed after all events, in the order of the
//! container. Every legal order can be extended in this way, so every value has a stay. Initial
//! values count as inserted before all events, in the order of the list.
//!
//! # Empty removals
//! For each of the three containers: *the history is linearizable iff it is linearizable without
//! the empty removals, and the interval of each empty removal contains an uncovered gap.* If no gap
//! is uncovered, some value is inside the whole time. For the other direction, a linearizable
//! history has, for any choice of uncovered gaps, a legal order in which the container is empty at
//! these gaps. The file of each container contains the proof. So each empty removal is checked by
//! itself, in linear time ([`stay`]).
//!
//! # Indeterminate operations
//! A *take* is an indeterminate removal. It is unknown which value it removed, if any.
//!
//! 1. *An indeterminate insertion whose value no known removal returned* is left out. Take a legal
//!    order with it, and delete the insertion and the take that removed its value, if there is one.
//!    All three containers stay legal without a value: the other values keep their order, and an
//!    empty container stays empty.
//! 2. *An indeterminate insertion whose value a known removal returned* took effect if it is the
//!    only one of this value. So it is required, and completes when that removal does. This
//!    excludes no legal order.
//! 3. *Takes* can remove only values that were inserted and that no known removal returned. If
//!    there are `n` such values, the `n` takes that were invoked first suffice. A take has no
//!    deadline, so in a legal order the first take with an effect can be the one that was invoked
//!    first, and so on. The others found an empty container or never happened.
//! 4. It is unknown which values the remaining takes removed, so the theorems above do not apply.
//!    [`takes`] tries an optimistic and a pessimistic assumption. If these do not decide, the
//!    general search does, as it does if a value was inserted twice.
//!
//! # An order
//! The proofs state where each operation can take effect. So an order that proves a history
//! linearizable needs no search ([`Order::places`]).
//!
//! # Counting
//! In every container, a value that was removed more often than it was inserted is a contradiction.
//!
//! Source: unambiguous histories of containers and their bad patterns are those of Bouajjani, Emmi,
//! Enea and Hamza, "On reducing linearizability to state reachability", 2015. Lee and Mathur had
//! the idea to delete one value after the other so that a history stays linearizable or not,
//! "Efficient decrease-and-conquer linearizability monitoring", arXiv 2410.04581. See also Abdulla
//! et al., "Efficient linearizability monitoring", arXiv 2509.17795. The proofs here are our own.

mod part;
mod priority_queue;
mod queue;
mod stack;
mod stay;
mod takes;
#[cfg(test)]
mod tests;

pub(super) use part::{functions, is_insertion, is_removal, without_values};
use stay::{Conflict, NONE, Place, Stays};
use takes::Taken;
use wrack_guarantees::sequential::ModelError;
use wrack_guarantees::sequential::contents::{Container, Step};
use wrack_history::sort::OrderBy;

use super::call::{Answer, Call, Decision, Task};
use super::search::by_search;

/// A container for which stays decide whether a legal order exists.
pub(super) trait Order: Container {
    /// The name of the algorithm in the verdict.
    const ALGORITHM: &'static str;

    /// Whether the stays have a legal order, without the empty removals.
    fn check(&self, stays: &Stays) -> Result<(), Conflict>;

    /// The places where all calls can take effect, in any order. The stays must have a legal order;
    /// each empty removal stands at an uncovered gap.
    fn places(&self, stays: &Stays) -> Vec<Place>;

    /// The time before which each stay without a known removal must end, as far as known operations
    /// imply one; `u32::MAX` otherwise.
    fn deadlines(&self, stays: &Stays) -> Vec<u32> {
        vec![u32::MAX; stays.list.len()]
    }
}

pub(super) fn decide<O: Order + Default>(task: Task<'_>) -> Result<Decision, ModelError> {
    let (container, mut calls) = task.compile::<O>()?;
    Ok(match by_stays(&container, &mut calls, task.states_max) {
        Judged::Legal(_) => (Answer::Linearizable, O::ALGORITHM),
        Judged::Contradiction(among) => (Answer::among(among), O::ALGORITHM),
        Judged::Open => by_search(&container, &calls, task.states_max),
    })
}

/// A legal order of one key of a container, by the positions of operations; `None` if there is
/// none, or if stays do not provide it.
pub(super) fn order<O: Order + Default>(task: Task<'_>) -> Result<Option<Vec<u32>>, ModelError> {
    let (container, mut calls) = task.compile::<O>()?;
    let Judged::Legal(stays) = by_stays(&container, &mut calls, task.states_max) else {
        return Ok(None);
    };
    let mut places = container.places(&stays);
    places.retain(|place| place.call != NONE);
    places.order_by(|place| (place.gap, place.turn));
    let operation = |place: &Place| calls[place.call as usize].operation;
    Ok(Some(places.iter().map(operation).collect()))
}

enum Judged {
    Legal(Stays),
    /// These operations, by their positions, contradict each other.
    Contradiction(Vec<u32>),
    /// The stays do not decide.
    Open,
}

/// Checks calls by their stays, and drops those that are not needed.
fn by_stays<O: Order>(container: &O, calls: &mut Vec<Call<Step>>, states_max: u64) -> Judged {
    let mut counts = Counts::new(container, calls);
    if let Some(among) = counts.contradiction(calls) {
        return Judged::Contradiction(among);
    }
    counts.drop_unneeded(calls);
    if !counts.are_unique() {
        return Judged::Open;
    }
    if let Err(among) = settle(calls, counts.values.len()) {
        return Judged::Contradiction(among);
    }
    match takes::decide(container, Stays::new(container.contents(), calls), states_max) {
        Taken::Legal(stays) => Judged::Legal(stays),
        Taken::Conflict(stays, conflict) => {
            Judged::Contradiction(stays.operations(&conflict, calls))
        }
        Taken::Open => Judged::Open,
    }
}

/// How often each value is inserted and removed.
struct Counts {
    values: Vec<Count>,
}

#[derive(Clone, Copy, Default)]
struct Count {
    inserted: u32,
    removed: u32,
}

impl Counts {
    fn new<C: Container>(container: &C, calls: &[Call<Step>]) -> Self {
        let contents = container.contents();
        let mut values = vec![Count::default(); contents.numbers_end() as usize];
        for value in contents.initial() {
            values[*value as usize].inserted += 1;
        }
        for call in calls {
            match call.step {
                Step::Insert(value) => values[value as usize].inserted += 1,
                Step::Remove(value) => values[value as usize].removed += 1,
                Step::Empty | Step::Take => (),
            }
        }
        Self { values }
    }

    /// All operations on a value that was removed more often than inserted.
    fn contradiction(&self, calls: &[Call<Step>]) -> Option<Vec<u32>> {
        let broken = self.values.iter().position(|value| value.removed > value.inserted)? as u32;
        let is_on = |call: &&Call<Step>| match call.step {
            Step::Insert(value) | Step::Remove(value) => value == broken,
            Step::Empty | Step::Take => false,
        };
        Some(calls.iter().filter(is_on).map(|call| call.operation).collect())
    }

    /// Drops indeterminate insertions of values that were not returned, and takes without a value.
    fn drop_unneeded(&mut self, calls: &mut Vec<Call<Step>>) {
        calls.retain(|call| match call.step {
            Step::Insert(value) if !call.required => {
                let count = &mut self.values[value as usize];
                let seen = count.removed > 0;
                count.inserted -= u32::from(!seen);
                seen
            }
            _ => true,
        });
        let mut left: u32 = self.values.iter().map(|value| value.inserted - value.removed).sum();
        calls.retain(|call| {
            let needed = call.step != Step::Take || left > 0;
            left -= u32::from(call.step == Step::Take && needed);
            needed
        });
    }

    fn are_unique(&self) -> bool {
        self.values.iter().all(|value| value.inserted <= 1)
    }
}

/// Makes indeterminate insertions required if a removal returned their value. If a removal
/// completed before the insertion was invoked, the two operations are a contradiction. The values
/// must be unique.
fn settle(calls: &mut [Call<Step>], values: usize) -> Result<(), Vec<u32>> {
    let mut removals = vec![NONE; values];
    for (index, call) in calls.iter().enumerate() {
        if let Step::Remove(value) = call.step {
            removals[value as usize] = index as u32;
        }
    }
    for index in 0..calls.len() {
        let Step::Insert(value) = calls[index].step else {
            continue;
        };
        let Some(removal) = calls.get(removals[value as usize] as usize) else {
            continue;
        };
        let (complete, remover) = (removal.complete, removal.operation);
        let call = &mut calls[index];
        if complete < call.invoke {
            return Err(vec![call.operation, remover]);
        }
        if !call.required {
            (call.required, call.complete) = (true, complete);
        }
    }
    Ok(())
}
