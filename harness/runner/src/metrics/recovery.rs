//! The time until the service works again: from the heal of each fault, and from its start.

use wrack_history::Run;
use wrack_history::served::{longest_recovery, recoveries};
use wrack_plain_text::text::counted;

use super::{Observed, Wait, at_quantile, is_write};

/// The time from each heal until clients are served, at a quantile.
pub(super) fn recovery(run: &Run, quantile_per_million: u32) -> Observed {
    let all = recoveries(&run.history).into_iter();
    let waits = all.map(|one| Wait { ns: one.took_ns, is_over: one.is_over, count: 1 }).collect();
    of_faults(waits, quantile_per_million).unwrap_or(Observed::Nothing("no fault was healed"))
}

/// The longest of these times; `None` if no fault was healed.
pub fn recovery_ns(run: &Run) -> Option<u64> {
    longest_recovery(&run.history).map(|recovery| recovery.took_ns)
}

/// The time from each injection until a later write ends ok, at a quantile.
pub(super) fn failover(run: &Run, quantile_per_million: u32) -> Observed {
    let changes = run.history.operations.iter().filter(|one| is_write(one) && one.is_ok());
    let changes = changes.map(|one| (one.invoke.ns, one.complete.ns)).collect();
    let injected = run.faults.iter().filter_map(|fault| fault.injected_ns);
    let waits = times(changes, injected, run.phases.end_ns);
    of_faults(waits, quantile_per_million).unwrap_or(Observed::Nothing("no fault was injected"))
}

/// The exact quantile of one wait for each fault; `None` without faults.
fn of_faults(mut waits: Vec<Wait>, quantile_per_million: u32) -> Option<Observed> {
    waits.sort_by_key(|wait| (!wait.is_over, wait.ns));
    let Wait { ns, is_over, .. } = at_quantile(&waits, quantile_per_million)?;
    let events = waits.len() as u64;
    let beside = counted(events, "faults");
    Some(if is_over {
        Observed::Span { ns, beside }
    } else {
        Observed::Unfinished { ns, beside, events }
    })
}

/// For each fault, the time until a change that was invoked after it is acknowledged. A fault
/// without such a change counts until the end of the run.
///
/// A change is its invocation and acknowledgement time, in nanoseconds; changes are in any order.
fn times(
    mut changes: Vec<(u64, u64)>,
    injected: impl Iterator<Item = u64>,
    end_ns: u64,
) -> Vec<Wait> {
    changes.sort_unstable();
    // Replaces each acknowledgement by the earliest one among this change and all later ones.
    let mut earliest_ns = end_ns;
    for (_, acknowledged_ns) in changes.iter_mut().rev() {
        earliest_ns = earliest_ns.min(*acknowledged_ns);
        *acknowledged_ns = earliest_ns;
    }
    let recovered = |injected_ns: u64| {
        let later = changes.partition_point(|(asked_ns, _)| *asked_ns < injected_ns);
        Wait::between(injected_ns, changes.get(later).map(|(_, earliest_ns)| *earliest_ns), end_ns)
    };
    injected.map(recovered).collect()
}

#[cfg(test)]
mod tests {
    use super::times;

    #[test]
    fn a_failover_is_over_when_a_later_operation_is_acknowledged() {
        // The operation from 9 to 30 does not count for the fault at 10.
        let changes = vec![(1, 2), (9, 30), (12, 40), (20, 25), (50, 55)];
        let injected = [0, 10, 21, 60].into_iter();
        let waits = times(changes, injected, 100).into_iter().map(|wait| (wait.ns, wait.is_over));
        assert_eq!(Vec::from_iter(waits), [(2, true), (15, true), (34, true), (40, false)]);
    }
}
