//! Sets: two cases need no search, sets that are never read as a whole and sets that only grow.
//!
//! # Element by element
//! Without reads of the whole set, every operation accesses one element. Then a set is one
//! independent object per element, and linearizability is local. [`elements`] decides each element.
//!
//! # Phases
//! Let no operation remove an element, and let only reads of the whole set return a result. Then a
//! later read finds at least as much, so the reads stand in the order of their sizes. The elements
//! that a read found show which adds stand before it. Let `S1 ⊂ S2 ⊂ … ⊂ Sn` be the different sets
//! that were read. A legal order consists of phases: the adds of `S1`, the reads of `S1`, the adds
//! of `S2 \ S1`, the reads of `S2`, …, and last the ok adds of elements that no read found. Within
//! a phase any order is legal. An indeterminate add of an element that no read found is left out.
//!
//! So there is a legal order iff three conditions hold. The sets that were read form such a chain.
//! Some operation added each of their elements. And no call of a later phase completed before the
//! invocation of a call of an earlier phase. One pass over the phases with the last invocation so
//! far decides.
//!
//! *Several adds of one element* count as one. It is invoked when the first of them is, and
//! completes when the first ok one does. Proof: the add that is invoked first stands in the phase
//! of the element, and any other add is legal from there on. If each call takes effect as early as
//! its phase allows, the first add stands no later than the last invocation `m` before or within
//! its phase. No other add completed before `m`, because the counted one would have done so as
//! well. So each can stand directly after the first.
//!
//! Initial elements were added before all events. Otherwise the general search decides.
//!
//! Source: the set tests of Jepsen (`set-full`); the phases are ours.

mod elements;
mod part;

pub(super) use part::{Cut, expects, leaves, without_elements};
use wrack_guarantees::sequential::g_set::GrowingSet;
use wrack_guarantees::sequential::set::{Elements, Set, Step};
use wrack_guarantees::sequential::{Model, ModelError};
use wrack_history::sort::OrderBy;

use super::call::{Answer, Call, Decision, Task};
use super::search::by_search;

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<Set>()?;
    if !calls.iter().any(|call| matches!(call.step, Step::Read(_) | Step::Twice)) {
        return elements::decide(&model, &calls, task);
    }
    Ok(decide_calls(&model, &calls, task.states_max))
}

pub(super) fn decide_growing(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<GrowingSet>()?;
    Ok(decide_calls(&model.0, &calls, task.states_max))
}

fn decide_calls(model: &Set, calls: &[Call<Step>], states_max: u64) -> Decision {
    if let Some(call) = calls.iter().find(|call| call.step == Step::Twice) {
        return (Answer::among(vec![call.operation]), "phases");
    }
    if !calls.iter().all(|call| matches!(call.step, Step::Add(_) | Step::Read(_))) {
        return by_search(model, calls, states_max);
    }
    let answer = match Phases::new(calls, model).check() {
        Ok(()) => Answer::Linearizable,
        Err(mut among) => {
            among.retain(|operation| *operation != NO_OPERATION);
            Answer::among(among)
        }
    };
    (answer, "phases")
}

/// Operations that contradict each other, by their positions within the key.
type Contradiction = Vec<u32>;

/// All adds of one element, as one.
#[derive(Clone, Copy)]
struct Add {
    /// The first invocation, and its operation.
    invoke: (u64, u32),
    /// The first ok completion, and its operation.
    complete: (u64, u32),
    /// Whether some read found the element.
    read: bool,
}

struct Read<'a> {
    found: &'a Elements,
    invoke: (u64, u32),
    complete: (u64, u32),
}

struct Phases<'a> {
    adds: Vec<Add>,
    /// In order of their sizes.
    reads: Vec<Read<'a>>,
    /// The last invocation of the phases so far, and the operation that proves its phase.
    last: Option<Last>,
}

#[derive(Clone, Copy)]
struct Last {
    invoke: (u64, u32),
    witness: u32,
}

const NO_OPERATION: u32 = u32::MAX;
/// The time of an add that does not exist.
const NEVER: (u64, u32) = (u64::MAX, NO_OPERATION);
/// The time of an add for an initial element: before all events, which count from 1.
const FIRST: (u64, u32) = (0, NO_OPERATION);

impl<'a> Phases<'a> {
    fn new(calls: &'a [Call<Step>], model: &Set) -> Self {
        let never = Add { invoke: NEVER, complete: NEVER, read: false };
        let mut adds = vec![never; model.elements()];
        for element in model.initial().difference(&Elements::default()) {
            (adds[element as usize].invoke, adds[element as usize].complete) = (FIRST, FIRST);
        }
        let mut reads = Vec::new();
        for call in calls {
            let invoke = (call.invoke + 1, call.operation);
            let complete = (call.complete.saturating_add(1), call.operation);
            match &call.step {
                Step::Add(element) => {
                    let add = &mut adds[*element as usize];
                    add.invoke = add.invoke.min(invoke);
                    add.complete = add.complete.min(complete);
                }
                Step::Read(Some(found)) => reads.push(Read { found, invoke, complete }),
                _ => (),
            }
        }
        reads.order_by(|read| (read.found.count(), read.invoke));
        Self { adds, reads, last: None }
    }

    fn check(mut self) -> Result<(), Contradiction> {
        let reads = std::mem::take(&mut self.reads);
        let nothing = Elements::default();
        let mut before: Option<&Read<'a>> = None;
        for phase in reads.chunk_by(|a, b| a.found == b.found) {
            let found = before.map_or(&nothing, |read| read.found);
            if let Some(before) = before {
                self.check_chain(before, &phase[0])?;
            }
            self.add(phase, found)?;
            self.read(phase)?;
            before = phase.last();
        }
        self.add_unread()
    }

    /// Of two reads, the larger one must contain all elements of the smaller one.
    fn check_chain(&self, less: &Read<'_>, more: &Read<'_>) -> Result<(), Contradiction> {
        let Some(missing) = less.found.difference(more.found).next() else {
            return Ok(());
        };
        let other = more.found.difference(less.found).next();
        let adds = other.into_iter().chain([missing]);
        let mut among: Vec<u32> = adds.map(|add| self.adds[add as usize].invoke.1).collect();
        among.extend([less.invoke.1, more.invoke.1]);
        Err(among)
    }

    /// The adds of the elements that this phase found and the previous one did not.
    fn add(&mut self, phase: &[Read<'_>], before: &Elements) -> Result<(), Contradiction> {
        let reader = phase[0].invoke.1;
        let mut latest = self.last;
        for element in phase[0].found.difference(before) {
            let add = &mut self.adds[element as usize];
            add.read = true;
            let Add { invoke, complete, .. } = *add;
            if invoke == NEVER {
                return Err(vec![reader]);
            }
            self.check_late_enough(complete, [invoke.1, reader])?;
            advance(&mut latest, invoke, reader);
        }
        self.last = latest;
        Ok(())
    }

    fn read(&mut self, phase: &[Read<'_>]) -> Result<(), Contradiction> {
        let mut latest = self.last;
        for read in phase {
            self.check_late_enough(read.complete, [read.invoke.1; 2])?;
            advance(&mut latest, read.invoke, read.invoke.1);
        }
        self.last = latest;
        Ok(())
    }

    /// The ok adds of elements that no read found.
    fn add_unread(&self) -> Result<(), Contradiction> {
        let mut unread = self.adds.iter().filter(|add| !add.read);
        unread.try_for_each(|add| self.check_late_enough(add.complete, [add.complete.1; 2]))
    }

    /// No call of an earlier phase was invoked after this one completed.
    fn check_late_enough(&self, complete: (u64, u32), with: [u32; 2]) -> Result<(), Contradiction> {
        match self.last {
            Some(last) if complete.0 < last.invoke.0 => {
                Err([complete.1, last.invoke.1, last.witness].into_iter().chain(with).collect())
            }
            _ => Ok(()),
        }
    }
}

fn advance(latest: &mut Option<Last>, invoke: (u64, u32), witness: u32) {
    if latest.is_none_or(|latest| latest.invoke < invoke) {
        *latest = Some(Last { invoke, witness });
    }
}
