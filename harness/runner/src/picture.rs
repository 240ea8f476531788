//! Creates the charts and stories of a run by running it again with more measurements.
//!
//! The first run does not measure anything for reports, so it stays fast. The second one is
//! identical, because a run is a function of scenario, variant, seed and version. Memory is
//! bounded: the trace is only kept around anomalies, and the number of samples is fixed.

mod counts;
mod series;
mod space_time;
mod staleness;
pub(crate) mod story;

use std::collections::BTreeSet;

use wrack_engines::engines::SIM;
use wrack_history::picture::Picture;
use wrack_history::{Anomaly, Operation, Run, Trace};
use wrack_plain_text::summary;
use wrack_scenario::{Alerting, Bound, Objective, Scenario};

use crate::case::Case;
use crate::execute::{Frame, Order, TraceLevel};
use crate::{judge, memory, metrics, swarm, why};

/// The number of samples over the length of a run.
const SAMPLES: u64 = 240;
const STORIES_MAX: usize = 3;
/// For longer operations, the trace is only kept around their start and end.
const OPERATION_NS_MAX: u64 = 120_000_000;
/// The time before and after an operation that is included.
const MARGIN_NS: u64 = 6_000_000;
/// Two time windows with a smaller gap between them are joined.
const GAP_NS: u64 = 200_000_000;
/// For an anomaly that only concerns nodes, the time before it that is included.
const BEFORE_NS: u64 = 60_000_000;

/// The charts and stories of a run, from a second run. Empty if the second run differs, because the
/// scenario or the program has changed, or if there is no memory for it.
pub(crate) fn of(run: &Run, case: Case<'_>) -> Picture {
    let Case { scenario, design: entry, variant } = case;
    if run.engine == crate::VIRTUAL {
        // The repetition of a run has usually left its picture.
        if run.picture.space_time.is_some() || explained(run).is_empty() {
            return run.picture.clone();
        }
        let again = run.trace.is_none().then(|| case.traced(run.seed, TraceLevel::Texts));
        let traced = again.as_ref().unwrap_or(run);
        let trace = traced.trace.as_ref().filter(|_| traced.trace_hash == run.trace_hash);
        return trace.map(|trace| of_hosts(run, trace)).unwrap_or_default();
    }
    if run.engine != SIM.name || entry.engine.name != SIM.name || memory::was_too_large(&run.doubts)
    {
        return Picture::default();
    }
    let drawn = swarm::draw(scenario, entry, run.seed);
    let scenario = drawn.as_ref();
    let explained = explained(run);
    let step_ns = (run.phases.end_ns / SAMPLES).max(1);
    let windows = match explained.first() {
        Some((_, first)) => windows(run, first),
        None => Vec::new(),
    };
    let frame = Frame { windows: all_windows(run, &explained), step_ns };
    let codes: Vec<_> =
        judge::promises(scenario, entry).into_iter().map(|(code, _)| code).collect();
    let trace = if frame.windows.is_empty() { TraceLevel::Hash } else { TraceLevel::Texts };
    let frame = Some(&frame);
    let order = Order { trace, frame, ..Order::of(scenario, entry, variant, run.seed, &codes) };
    let execution = (entry.execute)(&order);
    if format!("{:016x}", execution.recording.trace_hash) != run.trace_hash {
        return Picture::default();
    }
    let facts = &execution.recording.facts;
    let mut series = series::of(facts, run, step_ns);
    series.extend(staleness::of(&order, entry, &execution, step_ns));
    series.extend(series::of_samples(execution.samples));
    let trace = &execution.recording.trace;
    Picture {
        series,
        metrics: metrics::others(run, facts),
        budget: alerting(scenario).and_then(|(alerting, declared)| {
            metrics::alerts::budget(&alerting, declared, run, step_ns)
        }),
        space_time: (!windows.is_empty()).then(|| space_time::of(trace, facts, run, windows)),
        stories: explained
            .iter()
            .map(|(place, anomaly)| story::of(*place, anomaly, run, facts, trace))
            .collect(),
        logs: Vec::new(),
        causes: None,
        why: why::of(run, Case { scenario, ..case }),
    }
}

/// What the hosts of a system in virtual time sent to each other around its first anomaly.
pub(crate) fn of_hosts(run: &Run, trace: &Trace) -> Picture {
    let first = explained(run).into_iter().next();
    let space_time =
        first.map(|(_, first)| space_time::of(trace, &run.facts, run, windows(run, first)));
    Picture { space_time, ..Picture::default() }
}

/// The anomalies that get a story, with their positions, in order of time. The first anomaly of each code comes before
/// the second of any other.
fn explained(run: &Run) -> Vec<(u32, &Anomaly)> {
    let (mut all, mut codes) = (summary::anomalies(run), BTreeSet::new());
    let firsts: Vec<_> = all.extract_if(.., |anomaly| codes.insert(&anomaly.code)).collect();
    let placed =
        |one: &Anomaly| (0..).zip(run.anomalies()).find(|(_, other)| std::ptr::eq(*other, one));
    firsts.into_iter().chain(all).take(STORIES_MAX).filter_map(placed).collect()
}

/// The objective of the error budget: the declared one, or else that of the availability.
fn alerting(scenario: &Scenario) -> Option<(Alerting, bool)> {
    if let Some(alerting) = scenario.alert {
        return Some((alerting, true));
    }
    let is_of_operations = |slo: &&Objective| slo.metric == "availability" && slo.slices.is_none();
    let availability = scenario.slos.iter().find(is_of_operations)?;
    let Bound::AtLeast(objective_per_million) = availability.bound else { return None };
    let below_all = objective_per_million < 1_000_000;
    let alerting =
        Alerting { objective_per_million, baseline_errors_per_million: 0, events_min: 100 };
    below_all.then_some((alerting, false))
}

fn named<'a>(run: &'a Run, anomaly: &Anomaly) -> Vec<&'a Operation> {
    const NAMED_MAX: usize = 24;
    let known = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    known.take(NAMED_MAX).collect()
}

fn all_windows(run: &Run, explained: &[(u32, &Anomaly)]) -> Vec<(u64, u64)> {
    joined(explained.iter().flat_map(|(_, anomaly)| windows(run, anomaly)).collect())
}

/// The time windows in which an anomaly develops.
fn windows(run: &Run, anomaly: &Anomaly) -> Vec<(u64, u64)> {
    let end_ns = run.phases.end_ns;
    let mut windows = Vec::new();
    for operation in named(run, anomaly) {
        let (from, to) = (operation.invoke.ns, operation.complete.ns.min(end_ns));
        if to.saturating_sub(from) <= OPERATION_NS_MAX {
            windows.push((from, to));
        } else {
            windows.push((from, from + OPERATION_NS_MAX / 2));
            windows.push((to - OPERATION_NS_MAX / 2, to));
        }
    }
    if let Some(at_ns) = anomaly.at_ns {
        // If its operations ended long before, only nodes can have caused it.
        let is_over = |(_, to): &(u64, u64)| to.saturating_add(GAP_NS) < at_ns;
        let before = if windows.iter().all(is_over) { BEFORE_NS } else { 0 };
        windows.push((at_ns.saturating_sub(before), at_ns));
    }
    let wider = |(from, to): (u64, u64)| (from.saturating_sub(MARGIN_NS), to + MARGIN_NS);
    joined(windows.into_iter().map(wider).collect())
}

/// Joins time windows that overlap or almost touch.
fn joined(mut windows: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    windows.sort_unstable();
    let mut joined: Vec<(u64, u64)> = Vec::new();
    for (from, to) in windows {
        match joined.last_mut() {
            Some(last) if from <= last.1.saturating_add(GAP_NS) => last.1 = last.1.max(to),
            _ => joined.push((from, to)),
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::joined;

    #[test]
    fn windows_that_almost_touch_are_joined() {
        let far = 2 * super::GAP_NS;
        assert_eq!(joined(vec![(5, 9), (0, 5), (far, far + 9)]), [(0, 9), (far, far + 9)]);
    }
}
