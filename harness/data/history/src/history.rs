//! The history: events that clients and the nemesis observed, ordered by time.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::operation::{Moment, Operation, Outcome};

/// The nemesis injected or healed a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NemesisEvent {
    /// Its position in the recorded order.
    pub at: Moment,
    /// The id of the fault's entry in the schedule.
    pub fault: u32,
    /// Which occurrence of a repeated fault, from 0.
    pub occurrence: u32,
    /// The fault's name in the catalogue.
    pub name: SmolStr,
    /// `true` when injected, `false` when healed.
    pub injected: bool,
    /// The resolved target in a few words: `n3 from the others`.
    pub detail: SmolStr,
}

/// All operations of a run in the order of their invocation, and the faults.
///
/// Shape: `operations` is sorted by `invoke.index`; each event has its own index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    /// Every operation that was invoked.
    pub operations: Vec<Operation>,
    /// The events of the nemesis.
    pub nemesis: Vec<NemesisEvent>,
}

/// Numbers of operations by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Ended `ok`.
    pub ok: u64,
    /// Ended `fail`.
    pub fail: u64,
    /// Ended `info`, or never completed.
    pub info: u64,
}

impl Counts {
    /// Number of all operations.
    pub fn total(&self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// Counts one more operation.
    pub fn add(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
    }
}

impl History {
    /// Counts the outcomes.
    pub fn counts(&self) -> Counts {
        let mut counts = Counts::default();
        self.operations.iter().for_each(|operation| counts.add(operation.outcome));
        counts
    }

    /// The operations of each key, sorted by key.
    pub fn by_key(&self) -> Vec<(SmolStr, Vec<&Operation>)> {
        let mut keys = std::collections::BTreeMap::<&SmolStr, Vec<&Operation>>::new();
        for operation in &self.operations {
            keys.entry(&operation.key).or_default().push(operation);
        }
        keys.into_iter().map(|(key, operations)| (key.clone(), operations)).collect()
    }

    /// The operation with this id.
    pub fn operation(&self, id: u64) -> Option<&Operation> {
        // Ids rise roughly with time, so the search begins at that position, and goes further both ways with each round.
        let middle = self.operations.len().min(id.try_into().unwrap_or(usize::MAX));
        let (mut before, mut after) = self.operations.split_at(middle);
        let mut count = 16;
        while !before.is_empty() || !after.is_empty() {
            let (earlier, near_before) = before.split_at(before.len().saturating_sub(count));
            let (near_after, later) = after.split_at(after.len().min(count));
            let mut near = near_after.iter().chain(near_before);
            if let Some(operation) = near.find(|operation| operation.id == id) {
                return Some(operation);
            }
            (before, after) = (earlier, later);
            count *= 2;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn operation(id: u64) -> Operation {
        Operation { id, function: "read".into(), ..Operation::default() }
    }

    proptest! {
        #[test]
        fn an_operation_is_found_by_its_id_wherever_it_is(
            ids in prop::collection::vec(0..300_u64, 0..200),
            wanted in prop_oneof![9 => 0..300_u64, 1 => Just(u64::MAX)],
        ) {
            let operations = ids.iter().copied().map(operation).collect();
            let history = History { operations, nemesis: Vec::new() };
            let found = history.operation(wanted).map(|operation| operation.id);
            prop_assert_eq!(found, ids.contains(&wanted).then_some(wanted));
        }
    }
}
