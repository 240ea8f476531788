//! Guards against vacuous verdicts: did enough happen for a verdict?
//!
//! A run without overlapping operations or without reads keeps every guarantee. The runner compares
//! these counts with the minimums that the scenario declares.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::{is_ok_observation, may_change};
use wrack_history::{History, Operation};

/// Counts of the operations in a history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Guards {
    /// Operations that completed with ok.
    pub ok: u64,
    /// Ok reads, and ok operations that remove an element and return it.
    pub reads_ok: u64,
    /// Pairs of an ok observation and another operation on the same key that were open at the same
    /// time, where the other operation is `ok` or `info` and may have changed the key.
    pub overlapping_pairs: u64,
}

/// Counts the operations of a history.
///
/// Shape: a read overlaps all changes of its key that were invoked before it completed, except
/// those that completed before it was invoked. A change with unknown outcome counts as open until
/// the end. The time is O(n log n) in the operations, independent of the number of pairs.
pub fn guards(history: &History) -> Guards {
    let mut guards = Guards::default();
    let mut keys = FxHashMap::<&str, Key>::default();
    for operation in &history.operations {
        guards.ok += u64::from(operation.is_ok());
        let (observed, changed) = (is_ok_observation(operation), may_have_changed(operation));
        // Whether an order or a transfer is accepted depends on the data, as the result of a read does.
        let decides =
            operation.is_ok() && matches!(operation.function.as_str(), "buy" | "transfer");
        if !observed && !changed {
            continue;
        }
        let key = keys.entry(operation.key.as_str()).or_default();
        guards.reads_ok += u64::from(observed);
        if observed || decides {
            let (from, to) = (operation.invoke.index, operation.complete.index);
            key.reads.push(Observation { from, to, changed });
        }
        if changed {
            key.begins.push(operation.invoke.index);
            key.ends.push(operation.complete.index);
        }
    }
    // Sums do not depend on the order of the keys.
    guards.overlapping_pairs = keys.into_values().map(Key::overlapping_pairs).sum();
    guards
}

/// The interval in which an observation was open, as indices of the history.
struct Observation {
    from: u64,
    to: u64,
    /// Whether it is also a change, as a dequeue is. Such an operation does not overlap itself.
    changed: bool,
}

/// The intervals of the observations and changes of a key, as indices of the history.
#[derive(Default)]
struct Key {
    reads: Vec<Observation>,
    begins: Vec<u64>,
    ends: Vec<u64>,
}

impl Key {
    fn overlapping_pairs(mut self) -> u64 {
        self.begins.sort_unstable();
        self.ends.sort_unstable();
        let before = |indices: &[u64], index| indices.partition_point(|one| *one < index) as u64;
        let overlapped = |one: &Observation| {
            let open = before(&self.begins, one.to) - before(&self.ends, one.from);
            open - u64::from(one.changed)
        };
        self.reads.iter().map(overlapped).sum()
    }
}

fn may_have_changed(operation: &Operation) -> bool {
    may_change(operation) && operation.outcome != wrack_history::Outcome::Fail
}

/// The times at which the operations of a history were open.
pub struct Open {
    /// Sorted.
    invoked_ns: Vec<u64>,
    /// Sorted.
    completed_ns: Vec<u64>,
}

impl Open {
    /// Collects the times of a history.
    pub fn of(history: &History) -> Self {
        let times = |of: fn(&Operation) -> u64| {
            let mut times: Vec<u64> = history.operations.iter().map(of).collect();
            times.sort_unstable();
            times
        };
        Self { invoked_ns: times(|one| one.invoke.ns), completed_ns: times(|one| one.complete.ns) }
    }

    /// The number of operations that were open between two virtual times, both included.
    pub fn between(&self, from_ns: u64, to_ns: u64) -> u64 {
        let invoked = self.invoked_ns.partition_point(|ns| *ns <= to_ns);
        let completed = self.completed_ns.partition_point(|ns| *ns < from_ns);
        (invoked - completed) as u64
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Moment, Operation, Outcome};

    use super::{Guards, Open, guards, is_ok_observation, may_have_changed};
    use crate::support::story::history;

    #[test]
    fn pairs_of_one_key_that_overlap_are_counted() {
        let history = history(
            "p1 write a 1 10..20
             p2 read  a - 15..30
             p3 read  b - 12..30
             p4 write a 2 25..?
             p5 write a 3 26..28 fail
             p6 read  a - 40..?
             p7 read  a - 41..50",
        );
        let expected = Guards { ok: 4, reads_ok: 3, overlapping_pairs: 3 };
        assert_eq!(guards(&history), expected);
        let open = Open::of(&history);
        assert_eq!(open.between(31_000_000, 39_000_000), 1);
        assert_eq!(open.between(20_000_000, 26_000_000), 5);
        assert_eq!(open.between(0, 9_000_000), 0);
    }

    #[test]
    fn orders_that_compete_are_pairs_without_a_read() {
        let history = history("p1 buy a 1 10..20 true\n p2 buy a 1 15..30 true");
        assert_eq!(guards(&history), Guards { ok: 2, reads_ok: 0, overlapping_pairs: 2 });
    }

    #[test]
    fn an_operation_that_removes_an_element_is_an_observation_and_does_not_overlap_itself() {
        let history = history(
            "p1 enqueue q 1 10..20
             p2 dequeue q - 15..30
             p3 dequeue q - 25..40
             p4 poll    l - 10..50
             p5 append  l 1 20..30",
        );
        // Overlapping pairs: the dequeues with each other (two), the first dequeue with the
        // enqueue, and the poll with the append.
        let expected = Guards { ok: 5, reads_ok: 3, overlapping_pairs: 4 };
        assert_eq!(guards(&history), expected);
    }

    /// Compares every observation with every change.
    fn pairs(operations: &[Operation]) -> u64 {
        let reads = operations.iter().filter(|one| is_ok_observation(one));
        let pairs = reads.map(|read| {
            let overlap = |change: &&Operation| {
                !std::ptr::eq(*change, read)
                    && may_have_changed(change)
                    && change.key == read.key
                    && change.invoke.index < read.complete.index
                    && read.invoke.index < change.complete.index
            };
            operations.iter().filter(overlap).count() as u64
        });
        pairs.sum()
    }

    proptest! {
        #![proptest_config(crate::cases(2_000))]

        #[test]
        fn the_sweep_counts_what_comparing_all_pairs_counts(
            raws in prop::collection::vec((0..3usize, 0..2u8, 0..30u64, 0..30u64, 0..3u8), 0..20),
        ) {
            let mut history = history("p1 read k - 1..2");
            let template = history.operations.remove(0);
            for (position, (function, key, begin, length, outcome)) in raws.into_iter().enumerate() {
                let at = |ms: u64| Moment { index: ms * 100 + position as u64, ns: ms };
                let outcome = [Outcome::Ok, Outcome::Fail, Outcome::Info][usize::from(outcome)];
                history.operations.push(Operation {
                    key: if key == 0 { "a" } else { "b" }.into(),
                    function: ["read", "write", "dequeue"][function].into(),
                    outcome,
                    invoke: at(begin),
                    complete: match outcome {
                        Outcome::Info => Moment::NEVER,
                        _ => at(begin + length + 1),
                    },
                    ..template.clone()
                });
            }
            prop_assert_eq!(guards(&history).overlapping_pairs, pairs(&history.operations));
        }
    }
}
