//! The time until the service works again: from the heal of each fault, and from when the fault stopped it.

use std::ops::Range;

use wrack_history::Run;
use wrack_history::served::{longest_recovery, recoveries};
use wrack_plain_text::text::counted;

use super::{Observed, Wait, at_quantile};

/// The time from each heal until clients are served, at a quantile.
pub(super) fn recovery(run: &Run, quantile_per_million: u32) -> Observed {
    of_faults(from_heals(run), quantile_per_million)
        .unwrap_or(Observed::Nothing("no fault was healed"))
}

/// Each heal with that time.
pub(super) fn from_heals(run: &Run) -> Vec<(u64, Wait)> {
    let all = recoveries(&run.history, run.clients).into_iter();
    all.map(|one| (one.healed_ns, Wait { ns: one.took_ns, is_over: one.is_over, count: 1 }))
        .collect()
}

/// The longest of these times; `None` if no fault was healed.
pub fn recovery_ns(run: &Run) -> Option<u64> {
    longest_recovery(&run.history, run.clients).map(|recovery| recovery.took_ns)
}

/// The longest gap in the service of writes for each fault, at a quantile.
pub(super) fn failover(run: &Run, quantile_per_million: u32) -> Observed {
    of_faults(gaps(run), quantile_per_million).unwrap_or(Observed::Nothing("no fault was injected"))
}

/// The start of each fault with that gap.
pub(super) fn gaps(run: &Run) -> Vec<(u64, Wait)> {
    let writes = run.history.operations.iter().filter(|one| !run.functions.only_reads(one));
    let writes =
        Writes::new(writes.map(|one| (one.invoke.ns, one.is_ok().then_some(one.complete.ns))));
    let starts = || run.faults.iter().filter_map(|fault| fault.injected_ns);
    let waits = run.faults.iter().filter_map(|fault| {
        // Harm can come late, as when a lease ends, or a node returns. It is that of the last fault.
        let injected_ns = fault.injected_ns?;
        let later = starts().filter(|ns| *ns > injected_ns && Some(*ns) >= fault.healed_ns);
        Some(
            writes
                .longest_gap(injected_ns..later.min().unwrap_or(u64::MAX), run.phases.quiet_end_ns),
        )
    });
    starts().zip(waits).collect()
}

/// The exact quantile of one wait for each fault; `None` without faults.
fn of_faults(waits: Vec<(u64, Wait)>, quantile_per_million: u32) -> Option<Observed> {
    let mut waits = Vec::from_iter(waits.into_iter().map(|(_, wait)| wait));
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

/// When each write was invoked, and the first time at which it or a later one was acknowledged.
struct Writes(Vec<(u64, Option<u64>)>);

impl Writes {
    /// From the invocation and the acknowledgement of each write, in order of invocation.
    fn new(writes: impl Iterator<Item = (u64, Option<u64>)>) -> Self {
        let (mut writes, mut earliest_ns) = (Vec::from_iter(writes), None);
        for (_, acknowledged_ns) in writes.iter_mut().rev() {
            earliest_ns = acknowledged_ns.iter().copied().chain(earliest_ns).min();
            *acknowledged_ns = earliest_ns;
        }
        Self(writes)
    }

    /// The longest wait for an acknowledgement: from the start of a period, or from a write in it. One that never ends
    /// counts until the end of the load.
    fn longest_gap(&self, period: Range<u64>, end_ns: u64) -> Wait {
        let later = &self.0[self.0.partition_point(|(ns, _)| *ns < period.start)..];
        let first = Wait::between(period.start, later.first().and_then(|(_, ns)| *ns), end_ns);
        let inside = later.iter().take_while(|(ns, _)| period.contains(ns));
        let waits = inside.map(|(from_ns, to_ns)| Wait::between(*from_ns, *to_ns, end_ns));
        waits.fold(first, |longest, wait| if wait.ns > longest.ns { wait } else { longest })
    }
}

#[cfg(test)]
mod tests {
    use super::Writes;

    #[test]
    fn a_failover_is_the_longest_time_in_which_writes_are_not_acknowledged() {
        let writes =
            [(9, Some(30)), (12, Some(40)), (20, Some(25)), (30, None), (50, Some(55)), (70, None)];
        let writes = Writes::new(writes.into_iter());
        let gaps = [10..29, 10..60, 10..100, 80..100].map(|period| writes.longest_gap(period, 100));
        assert_eq!(
            gaps.map(|gap| (gap.ns, gap.is_over)),
            [(15, true), (25, true), (30, false), (20, false)]
        );
    }
}
