//! Repeats the operations of a run one at a time. A failure that remains is no race between requests.

use std::collections::BTreeMap;

use wrack_history::duration::MILLISECOND;
use wrack_history::load::Pace;
use wrack_history::{Operation, Run};
use wrack_scenario::Scenario;

use crate::resolve;

/// Each operation gets twice the time that it took in the run, and this much more.
const MARGIN_NS: u64 = 5 * MILLISECOND;
/// A rerun may be this many times as long as its run.
const SLOWDOWN_MAX: u64 = 30;

/// Whether the operations of a run are short enough to be repeated one at a time.
pub(crate) fn is_affordable(run: &Run) -> bool {
    let slots_ns = run.history.operations.iter().map(slot_ns);
    slots_ns.fold(0, u64::saturating_add) <= SLOWDOWN_MAX * run.phases.quiet_end_ns
}

fn slot_ns(operation: &Operation) -> u64 {
    let took_ns = operation.complete.ns.saturating_sub(operation.invoke.ns);
    took_ns.saturating_mul(2).saturating_add(MARGIN_NS)
}

/// Delays each operation of the run until the one before it should be over. Each keeps its client and its member, and the
/// quiet phase grows as far as they need.
pub(super) fn apply(scenario: &mut Scenario, run: &Run) {
    // The operations that began at the same time all get the slot of the slowest one.
    let mut slots_ns = BTreeMap::<u64, u64>::new();
    for operation in &run.history.operations {
        let longest_ns = slots_ns.entry(operation.invoke.ns).or_default();
        *longest_ns = slot_ns(operation).max(*longest_ns);
    }
    let mut operations = resolve::operations(scenario, run);
    let mut free_ns = 0;
    for operation in &mut operations {
        let slot_ns = slots_ns.get(&operation.at_ns).copied().unwrap_or(MARGIN_NS);
        operation.at_ns = operation.at_ns.max(free_ns);
        free_ns = operation.at_ns + slot_ns;
    }
    let phases = &mut scenario.phases;
    phases.quiet_ns = phases.quiet_ns.max(free_ns.saturating_sub(phases.faults_ns));
    scenario.workload.pace = Pace::Open;
    scenario.operations = Some(operations);
}

/// Whether a rerun has an anomaly, but was not serial after all: a change overlapped another operation on its key.
pub(crate) fn is_violated_with_overlaps(rerun: &Run) -> bool {
    if rerun.anomalies().next().is_none() {
        return false;
    }
    // For each key, when its operations and when its changes have ended.
    let mut ends_ns = BTreeMap::<&str, (u64, u64)>::new();
    rerun.history.operations.iter().any(|operation| {
        let (any_ns, change_ns) = ends_ns.entry(&operation.key).or_default();
        let is_change = !rerun.functions.only_reads(operation);
        let overlaps = operation.invoke.ns < if is_change { *any_ns } else { *change_ns };
        *any_ns = operation.complete.ns.max(*any_ns);
        if is_change {
            *change_ns = operation.complete.ns.max(*change_ns);
        }
        overlaps
    })
}
