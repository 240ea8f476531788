//! Chooses the moment that the cluster view shows first, and in print.

use wrack_history::Run;
use wrack_history::capacity::QUEUE_LENGTH;
use wrack_plain_text::objective;

use crate::summary;

/// The moment of the first anomaly. Without one, the worst moment of the fault that mattered most.
pub(super) fn most_telling(run: &Run) -> u64 {
    if let Some(anomaly) = summary::first_anomaly(run) {
        let completed = || {
            let operations = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
            operations.map(|operation| operation.complete.ns).max()
        };
        return anomaly.at_ns.or_else(completed).unwrap_or(run.phases.end_ns);
    }
    let blame = objective::leading_miss(run).and_then(|slo| run.picture.blame(slo));
    let fault = match blame {
        Some(blame) => blame.fault().and_then(|fault| run.faults.get(fault)),
        None => {
            let injected = run.faults.iter().filter(|fault| fault.injected_ns.is_some());
            injected.min_by_key(|fault| (fault.effect == 0, fault.injected_ns))
        }
    };
    let from_ns = fault.and_then(|fault| fault.injected_ns).unwrap_or(0);
    let to_ns = fault.and_then(|fault| fault.healed_ns).unwrap_or(run.phases.quiet_end_ns);
    let is_within = |ns: &u64| (from_ns..to_ns).contains(ns);
    if run.usage.nodes.iter().any(|node| !node.overloads.is_empty()) {
        let queues = run.picture.series.iter().filter(|series| series.name == QUEUE_LENGTH);
        let points = queues
            .flat_map(|series| &series.points)
            .filter(|(ns, length)| is_within(ns) && *length > 0);
        if let Some((ns, _)) = points.max_by_key(|(_, length)| length) {
            return *ns;
        }
    }
    let failed = run.history.operations.iter().filter(|operation| !operation.is_ok());
    let failed_ns = Vec::from_iter(failed.map(|operation| operation.invoke.ns).filter(is_within));
    failed_ns.get(failed_ns.len() / 2).copied().unwrap_or(from_ns.midpoint(to_ns))
}
