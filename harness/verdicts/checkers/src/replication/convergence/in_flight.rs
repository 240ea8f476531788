//! The changes with an unknown outcome that may have taken effect between two final reads.
//!
//! A change that is known to have taken effect earlier is not among them. It has had as much time to reach all replicas as an
//! acknowledged one.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::may_change;
use wrack_history::{Fact, Operation, Value};

use super::state;
use crate::Evidence;
use crate::support::final_reads::changes_over;
use crate::support::register::is_ok_read;

pub(super) struct InFlight<'a, 'e> {
    evidence: &'a Evidence<'e>,
    changes: Vec<&'a Operation>,
}

impl<'a, 'e> InFlight<'a, 'e> {
    /// All `operations` must have the same key, and `applied` comes from [`first_applied`].
    pub fn new(
        evidence: &'a Evidence<'e>,
        operations: &[&'a Operation],
        applied: &FxHashMap<u64, u64>,
    ) -> Self {
        let end_ns = match evidence.phases.quiet_end_ns {
            0 => changes_over(operations).map_or(0, |over| over.ns),
            ns => ns,
        };
        let mut changes = Vec::from_iter(operations.iter().copied().filter(|one| may_change(one)));
        let mut writers = FxHashMap::<&Value, usize>::default();
        for change in &changes {
            *writers.entry(stored(change).unwrap_or(&change.argument)).or_default() += 1;
        }
        changes.retain(|change| change.is_info());
        if !applied.is_empty() {
            changes.retain(|change| applied.get(&change.id).is_some_and(|ns| *ns >= end_ns));
        }
        if !changes.is_empty() && (is_register(evidence) || has_elements(evidence)) {
            let reads =
                operations.iter().filter(|read| is_ok_read(read) && read.complete.ns < end_ns);
            let seen = FxHashSet::from_iter(reads.flat_map(|read| state(evidence, &read.result)));
            let initial = state(evidence, evidence.initial);
            let proves_effect = |value: &Value| {
                seen.contains(value) && writers[value] == 1 && !initial.contains(&value)
            };
            changes.retain(|change| !stored(change).is_some_and(proves_effect));
        }
        Self { evidence, changes }
    }

    /// Whether these changes may account for the whole difference between two reads.
    pub(crate) fn may_explain(&self, reads: [&Operation; 2]) -> bool {
        let Self { evidence, changes } = self;
        let mut states = reads.map(|read| state(evidence, &read.result));
        let mut values = FxHashSet::default();
        for change in changes {
            let removed =
                (change.function == "remove" && evidence.is_set()).then_some(&change.argument);
            let Some(value) = stored(change).or(removed) else { return true };
            values.insert(value);
        }
        // Siblings and entries with offsets do not compare equal to the value that was stored.
        let is_plain =
            evidence.is_set() || states.iter().flatten().all(|value| value.as_list().is_none());
        if is_plain && is_register(evidence) {
            return reads.iter().any(|read| values.contains(&read.result));
        }
        if is_plain && has_elements(evidence) {
            for state in &mut states {
                state.retain(|element| !values.contains(element));
            }
            return states[0] == states[1];
        }
        !changes.is_empty()
    }
}

/// When a node first applied each operation. Empty unless the nodes of a design report that.
pub(super) fn first_applied(evidence: &Evidence<'_>) -> FxHashMap<u64, u64> {
    let mut applied = FxHashMap::default();
    for record in evidence.facts {
        let mut note = |operation| _ = applied.entry(operation).or_insert(record.ns);
        match &record.fact {
            Fact::Effect { operation, .. } => note(*operation),
            Fact::Delivered { updates, .. } => {
                updates.iter().for_each(|update| note(update.operation))
            }
            _ => {}
        }
    }
    applied
}

/// The value that a change puts into a register or a collection.
fn stored(change: &Operation) -> Option<&Value> {
    match change.function.as_str() {
        "add" | "append" | "write" => Some(&change.argument),
        "cas" => Some(change.argument.as_pair()?.1),
        _ => None,
    }
}

fn is_register(evidence: &Evidence<'_>) -> bool {
    matches!(evidence.model, "register" | "cas-register")
}

fn has_elements(evidence: &Evidence<'_>) -> bool {
    evidence.is_set() || matches!(evidence.model, "list" | "log")
}
