//! Repeats a run with the trace that its slices need.

use wrack_history::conflict::Exhibit;
use wrack_history::duration::SECOND;
use wrack_history::{Run, TraceKind};
use wrack_plain_text::summary;
use wrack_runner::{Case, excerpt};

use crate::narrator::time_of;
use crate::rerun::{Traced, stop_after};

/// The memory for the trace. A run that would need more is traced only around its anomalies.
const BYTES_MAX: u64 = 300 << 20;
/// What an event takes beside its message, in the trace and in the flow.
const EVENT_BYTES: u64 = 350;
/// A run with fewer messages is traced whole, without an estimate.
const SMALL_MESSAGES: u64 = 20_000;
/// The size of the trace is estimated from this many windows, which cover one part in `SAMPLED_ONE_IN` of the run.
const WINDOWS: u64 = 50;
const SAMPLED_ONE_IN: u64 = 20;
/// How long before its first event the trace of an anomaly begins, if there is room.
const BEFORE_NS: u64 = 10 * SECOND;

/// `None` if the rerun differs from the run.
pub(super) fn again(case: Case<'_>, run: &Run) -> Option<Traced> {
    let bytes = if run.messages < SMALL_MESSAGES { 0 } else { estimated_bytes(case, run)? };
    let mut windows = Vec::new();
    if bytes > BYTES_MAX {
        let room_ns = u128::from(run.phases.end_ns) * u128::from(BYTES_MAX) / u128::from(bytes);
        windows = around_anomalies(run, room_ns as u64);
    }
    Traced::record(case, run, windows)
}

fn estimated_bytes(case: Case<'_>, run: &Run) -> Option<u64> {
    // The sample of a long run ends at its first anomaly, around which the trace is most likely to be.
    let first_ns =
        summary::first_anomaly(run).and_then(|first| stop_after(run, time_of(run, first)));
    let sampled_ns = first_ns.unwrap_or(run.phases.end_ns);
    let parts = run.phases.end_ns.div_ceil(sampled_ns.max(1)).max(1);
    let every_ns = sampled_ns / WINDOWS;
    // A long run gets a smaller sample, so that the sample itself fits.
    let one_in = SAMPLED_ONE_IN.max(run.messages / parts / SMALL_MESSAGES);
    let ends = (1..=WINDOWS).map(|number| number * every_ns);
    let windows = ends.map(|ns| (ns - every_ns / one_in, ns)).collect();
    let sample = Traced::record(case, run, windows)?.recording.trace;
    // All events of a message share its content.
    let sent = sample.with_contents().filter(|(event, _)| event.kind == TraceKind::Send);
    let of_messages: usize = sent.filter_map(|(_, content)| Some(content.message()?.bytes())).sum();
    Some((of_messages as u64 + sample.events.len() as u64 * EVENT_BYTES) * one_in * parts)
}

/// Windows around the anomalies, in the order in which they are reported, that together last about `room_ns` at most.
pub(super) fn around_anomalies(run: &Run, room_ns: u64) -> Vec<(u64, u64)> {
    let margin_ns = BEFORE_NS.min(room_ns / 4);
    let mut windows = Vec::new();
    let mut add = |own: Vec<(u64, u64)>| {
        let wider = excerpt::joined([windows.clone(), own].concat());
        if windows.is_empty() || wider.iter().map(|(from, to)| to - from).sum::<u64>() <= room_ns {
            windows = wider;
        }
    };
    let turns = run.facts.iter().filter(|record| record.fact.changes_status());
    let turns_ns = Vec::from_iter(turns.map(|record| record.ns));
    for anomaly in summary::anomalies(run) {
        let at_ns = time_of(run, anomaly);
        let conflict = anomaly.conflict.as_deref();
        let exhibits = conflict.into_iter().flat_map(|conflict| conflict.exhibits());
        let times = exhibits.filter_map(|exhibit| match exhibit {
            Exhibit::Operation(id) => Some(run.history.operation(*id)?.invoke.ns),
            Exhibit::Fact(record) => Some(record.ns),
        });
        let first_ns = times.min().unwrap_or(at_ns).min(at_ns);
        let after = |ns: u64| ns + margin_ns / 2;
        // If the events are too far apart for one window, each end gets its own.
        let mut own = if at_ns - first_ns <= room_ns / 2 {
            vec![(first_ns.saturating_sub(margin_ns), after(at_ns))]
        } else {
            Vec::from([first_ns, at_ns].map(|ns| (ns.saturating_sub(margin_ns), after(ns))))
        };
        // Only a rerun that reaches the end shows that something never happened.
        let is_absence = conflict.is_some_and(|conflict| conflict.offending.is_none())
            && !wrack_checkers::profile(&anomaly.code).is_liveness;
        let last_ns = if is_absence { run.phases.end_ns } else { at_ns };
        own.push((last_ns, last_ns));
        add(own);
        let between = turns_ns.iter().filter(|ns| (first_ns..=last_ns).contains(ns));
        add(between.map(|ns| (ns.saturating_sub(margin_ns / 16), ns + margin_ns / 4)).collect());
    }
    windows
}
