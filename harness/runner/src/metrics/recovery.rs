//! The time until the service works again after each fault.

use wrack_history::Run;
use wrack_sequential::is_acknowledged_change;

use super::{Observed, at_quantile, is_write};

/// The quantile of [`times`] over all faults of a run.
pub(super) fn recovery(run: &Run, quantile_per_million: u32) -> Observed {
    let mut times = of_run(run);
    times.sort_unstable();
    let Some(ns) = at_quantile(&times, quantile_per_million) else {
        return Observed::Nothing("no fault was injected");
    };
    let noun = if times.len() == 1 { "fault" } else { "faults" };
    Observed::Span { ns, beside: format!("{} {noun}", times.len()) }
}

/// The longest of these times; `None` if no fault was injected.
pub fn recovery_ns(run: &Run) -> Option<u64> {
    of_run(run).into_iter().max()
}

fn of_run(run: &Run) -> Vec<u64> {
    let changes =
        run.history.operations.iter().filter(|one| is_write(one) && is_acknowledged_change(one));
    let changes = changes.map(|one| (one.invoke.ns, one.complete.ns)).collect();
    let injected = run.faults.iter().filter_map(|fault| fault.injected_ns);
    times(changes, injected, run.phases.end_ns)
}

/// For each fault, the time until a change that was invoked after it is acknowledged. A fault
/// without such a change counts until the end of the run.
///
/// A change is its invocation and acknowledgement time, in nanoseconds; changes are in any order.
fn times(
    mut changes: Vec<(u64, u64)>,
    injected: impl Iterator<Item = u64>,
    end_ns: u64,
) -> Vec<u64> {
    changes.sort_unstable();
    // Replaces each acknowledgement by the earliest one among this change and all later ones.
    let mut earliest_ns = end_ns;
    for (_, acknowledged_ns) in changes.iter_mut().rev() {
        earliest_ns = earliest_ns.min(*acknowledged_ns);
        *acknowledged_ns = earliest_ns;
    }
    let recovered = |injected_ns: u64| {
        let later = changes.partition_point(|(asked_ns, _)| *asked_ns < injected_ns);
        let until_ns = changes.get(later).map_or(end_ns, |(_, earliest_ns)| *earliest_ns);
        until_ns.saturating_sub(injected_ns)
    };
    injected.map(recovered).collect()
}

#[cfg(test)]
mod tests {
    use super::times;

    #[test]
    fn a_service_has_recovered_when_a_later_operation_is_acknowledged() {
        // The operation from 9 to 30 does not count for the fault at 10.
        let changes = vec![(1, 2), (9, 30), (12, 40), (20, 25), (50, 55)];
        let injected = [0, 10, 21, 60].into_iter();
        assert_eq!(times(changes, injected, 100), [2, 15, 34, 40]);
    }
}
