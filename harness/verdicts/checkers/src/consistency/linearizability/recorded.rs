//! Tries the order in which nodes recorded their effects.
//!
//! Under an open load, an outage leaves hundreds of operations open at once, which is too much for a search. But a legal
//! order proves a history linearizable, wherever it comes from. A wrong record only costs time: the order is checked
//! against the model and the intervals, and if it is not legal, the other procedures decide.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::bank::Bank;
use wrack_guarantees::sequential::cas_register::CasRegister;
use wrack_guarantees::sequential::counter::Counter;
use wrack_guarantees::sequential::stock::Stock;
use wrack_guarantees::sequential::{Effect, Model};
use wrack_history::{Fact, FactRecord};

use super::call::{Call, Event, Task, events};

/// For each operation with an effect, the time of its first record, and the place of that among the facts.
pub(super) struct Recorded(FxHashMap<u64, (u64, usize)>);

impl Recorded {
    pub fn of(facts: &[FactRecord]) -> Self {
        let effect = |(place, record): (usize, &FactRecord)| match record.fact {
            Fact::Effect { operation, .. } | Fact::Settled { operation, committed: true, .. } => {
                Some((operation, (record.ns, place)))
            }
            _ => None,
        };
        Self(facts.iter().enumerate().rev().filter_map(effect).collect())
    }

    /// Whether the records lead to a legal order. Only models that can need a search are tried.
    pub fn proves(&self, task: Task<'_>) -> bool {
        match task.specification.model {
            "bank" => self.proves_with::<Bank>(task),
            "cas-register" => self.proves_with::<CasRegister>(task),
            "counter" => self.proves_with::<Counter>(task),
            "stock" => self.proves_with::<Stock>(task),
            _ => false,
        }
    }

    fn proves_with<M: Model + Default>(&self, task: Task<'_>) -> bool {
        let Ok((model, calls)) = task.compile::<M>() else { return false };
        let changes = calls.iter().enumerate().filter(|(_, call)| call.effect != Effect::None);
        let timed = changes.filter_map(|(index, call)| {
            let operation = task.operations[call.operation as usize];
            // A change can be acknowledged before it is recorded.
            let completed = call.required.then_some((operation.complete.ns, usize::MAX));
            Some((self.0.get(&operation.id).copied().into_iter().chain(completed).min()?, index))
        });
        let mut timed: Vec<_> = timed.collect();
        timed.sort_unstable();
        follow(&model, &calls, timed.into_iter().map(|(_, index)| index)).is_some()
    }
}

/// Applies the changes in this order, each as late as possible, and each read as soon as it is legal. `None` if a call
/// cannot take effect within its interval.
fn follow<M: Model>(
    model: &M,
    calls: &[Call<M::Step>],
    mut changes: impl Iterator<Item = usize>,
) -> Option<()> {
    let (mut state, mut open_reads) = (model.initial(), Vec::new());
    // For each call that was invoked, whether it has taken effect.
    let mut done = Vec::with_capacity(calls.len());
    for event in events(calls) {
        match event {
            Event::Invoke(call) => {
                let Call { step, effect, .. } = &calls[call as usize];
                let is_read = *effect == Effect::None;
                let is_done = is_read && model.step(&state, step).is_some();
                done.push(is_done);
                open_reads.extend((is_read && !is_done).then_some(call as usize));
            }
            Event::Complete(call) => {
                while !done[call as usize] {
                    let change = changes.next()?;
                    *done.get_mut(change)? = true;
                    state = model.step(&state, &calls[change].step)?;
                    let legal = open_reads
                        .extract_if(.., |read| model.step(&state, &calls[*read].step).is_some());
                    legal.for_each(|read| done[read] = true);
                }
            }
            Event::Expire(_) => {}
        }
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_guarantees::sequential::Specification;
    use wrack_history::Operation;

    use super::{Recorded, Task};
    use crate::exhaustive::objects;
    use crate::exhaustive::random::{Random, XorShift, every_order};
    use crate::support::story::history;

    /// `times` has the time of the effect of each operation, if it has one.
    fn proves(
        specification: Specification<'_>,
        operations: &[Operation],
        times: &[Option<u64>],
    ) -> bool {
        let recorded =
            operations.iter().zip(times).filter_map(|(one, ns)| Some((one.id, ((*ns)?, 0))));
        let operations = &Vec::from_iter(operations);
        Recorded(recorded.collect()).proves(Task { specification, operations, states_max: 0 })
    }

    #[test]
    fn only_the_right_records_prove_a_history() {
        let text =
            "p1 write k 1 10..?\np2 write k 2 11..50\np3 write k 3 12..?\np4 read k - 60..70 1";
        let proves = |times: &[_]| {
            proves(Specification::of("cas-register"), &history(text).operations, times)
        };
        assert!(proves(&[Some(2), Some(1), None]));
        assert!(!proves(&[Some(1), Some(2), None]) && !proves(&[None, Some(1), None]));
    }

    proptest! {
        #![proptest_config(crate::cases(10_000))]

        #[test]
        fn no_records_prove_a_history_without_a_legal_order(
            model in prop::sample::select(&["bank", "cas-register", "counter", "stock"][..]),
            count in 2..7u64,
            seed in any::<u64>(),
            times in prop::collection::vec(prop::option::of(0..14u64), 7),
        ) {
            let object = objects::ALL.iter().find(|object| object.model == model).unwrap();
            let random = Random::of(object, count, &mut XorShift::new(seed));
            let specification = Specification { initial: &random.initial, ..Specification::of(model) };
            let operations = &random.history.operations;
            prop_assert!(!proves(specification, operations, &times) || every_order(specification, operations));
        }
    }
}
