//! The time that consumers need to catch up after a fault, while new events keep arriving.

use wrack_history::action::is_action_id;
use wrack_history::duration::SECOND;
use wrack_history::quantile::at_quantile;
use wrack_history::sort::OrderBy;
use wrack_history::{MetricId, Run};
use wrack_plain_text::text::counted;
use wrack_scenario::Objective;
use wrack_scenario::slo::selection::{Faults, TimeSpan};

use super::{Delay, MetricSources, Observed, Wait, spans};

/// The normal delay of an event, if too few were processed before the first fault to measure it.
const NORMAL_NS: u64 = SECOND;
const NORMAL_EVENTS_MIN: usize = 10;

/// The longest drain time of the selected faults.
pub(super) fn observe(objective: &Objective, sources: &MetricSources<'_>) -> Observed {
    if events(sources).is_empty() {
        return Observed::Nothing("nothing was queued");
    }
    let all = after_faults(objective, sources);
    let Some(ns) = all.iter().map(|(_, wait)| wait.ns).max() else {
        return Observed::Nothing("no selected fault ended during the load");
    };
    let events = all.len() as u64;
    if all.iter().all(|(_, wait)| wait.is_over) {
        return Observed::Span { ns, beside: counted_faults(sources.run, events) };
    }
    Observed::Unfinished { ns, beside: "a backlog remained when the load ended".into(), events }
}

/// `2 faults`, or `2 actions` if only an operator has disturbed the run.
fn counted_faults(run: &Run, count: u64) -> String {
    let has_faults = run.history.nemesis.iter().any(|event| !is_action_id(event.fault));
    counted(count, if has_faults || run.actions.is_empty() { "faults" } else { "actions" })
}

/// When each selected fault ended, and its drain time.
pub(super) fn after_faults(objective: &Objective, sources: &MetricSources<'_>) -> Vec<(u64, Wait)> {
    let run = sources.run;
    let mut events = events(sources);
    events.order_by(|event| event.from_ns);
    let first_ns = run.faults.iter().filter_map(|fault| fault.injected_ns).min().unwrap_or(0);
    let normal_ns = normal_ns(&events, first_ns);
    let end_ns = run.phases.quiet_end_ns;
    let faults =
        objective.selection.span.as_ref().and_then(TimeSpan::faults).unwrap_or(&Faults::All);
    let ends = spans::injected(run, faults).filter_map(|fault| fault.healed_ns);
    let wait = |healed_ns| {
        // Any backlog drains once the load has stopped, which proves nothing.
        let drained_ns = drained_ns(&events, healed_ns, normal_ns).filter(|ns| *ns <= end_ns);
        (healed_ns, Wait::between(healed_ns, drained_ns, end_ns))
    };
    ends.map(wait).collect()
}

/// The changes for copies or the events of queues, or else the writes for replicas.
fn events(sources: &MetricSources<'_>) -> Vec<Delay> {
    let metrics =
        [MetricId::Reconciliation, MetricId::ReplicaLag, MetricId::Convergence].into_iter();
    metrics.map(|metric| sources.delays(metric)).find(|all| !all.is_empty()).unwrap_or_default()
}

/// The p99 delay before the first fault.
fn normal_ns(events: &[Delay], first_fault_ns: u64) -> u64 {
    let delay =
        |event: &Delay| Some(event.to_ns.filter(|ns| *ns <= first_fault_ns)? - event.from_ns);
    let mut delays = Vec::from_iter(events.iter().filter_map(delay));
    delays.sort_unstable();
    at_quantile(&delays, 990_000).filter(|_| delays.len() >= NORMAL_EVENTS_MIN).unwrap_or(NORMAL_NS)
}

/// The first time at which the events that the fault delayed are processed, and no other event is overdue.
fn drained_ns(events: &[Delay], healed_ns: u64, normal_ns: u64) -> Option<u64> {
    let mut now_ns = healed_ns;
    for late in events.iter().filter(|event| !event.is_within(normal_ns)) {
        if late.from_ns > healed_ns && late.from_ns + normal_ns >= now_ns {
            break;
        }
        now_ns = now_ns.max(late.to_ns?);
    }
    Some(now_ns)
}

#[cfg(test)]
mod tests {
    use super::{Delay, drained_ns};

    /// An event arrives every 10 ns, and the consumer starts at 1,000 ns.
    fn drained(service_ns: u64) -> Option<u64> {
        let mut free_ns = 1_000;
        let event = |index: u64| {
            free_ns = u64::max(free_ns, index * 10) + service_ns;
            Delay::new(index * 10, Some(free_ns).filter(|ns| *ns < 10_000))
        };
        drained_ns(&Vec::from_iter((0..990).map(event)), 1_000, service_ns)
    }

    #[test]
    fn a_backlog_drains_at_the_spare_rate_of_its_consumer() {
        // A continuous flow would be drained at 2,000 ns and at 5,000 ns.
        assert_eq!([5, 8, 10].map(drained), [Some(1_995), Some(4_968), None]);
    }
}
