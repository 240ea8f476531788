//! The time windows in which faults are active.

use wrack_history::{ScheduledFault, When};

/// The times at which a fault is active, as `(start, end)` in nanoseconds, in order; empty for a
/// fault that waits for a fact. Jitter is ignored.
pub(crate) fn windows(fault: &ScheduledFault, faults_ns: u64) -> Vec<(u64, u64)> {
    let When::At(at_ns) = fault.when else {
        return Vec::new();
    };
    let start = |occurrence: u32| {
        let later = u64::from(occurrence).saturating_mul(fault.every_ns.unwrap_or(0));
        at_ns.saturating_add(later)
    };
    let end = |start: u64| fault.lasts_ns.map_or(faults_ns, |ns| start.saturating_add(ns));
    let starts = (0..fault.times).map(start).take_while(|start| *start < faults_ns);
    starts.map(|start| (start, end(start).min(faults_ns))).collect()
}
