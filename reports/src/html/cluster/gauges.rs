//! The lines of a node's box about its queues and its clock.

use std::collections::BTreeSet;

use wrack_history::capacity::QUEUE_LENGTH;
use wrack_history::duration::{self, MILLISECOND};
use wrack_history::fault_detail::{FaultDetail, NodeEffect};
use wrack_history::picture::{Series, series};
use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, Run};
use wrack_plain_text::objective::gaps;

use super::ActiveFault;
use super::track::Track;
use crate::text;

fn find<'a>(run: &'a Run, name: &str, node: NodeIndex) -> Option<&'a Series> {
    run.picture.series.iter().find(|series| series.name == name && series.node == Some(node))
}

/// The messages that wait for a worker, and the entries of durable queues.
pub(super) fn queues(run: &Run, node: NodeIndex) -> Track {
    let words = |name: &str, length| format!("{}: {}", text::clip(name, 14), text::count(length));
    let mut tracks = Vec::new();
    if let Some(series) = find(run, QUEUE_LENGTH, node) {
        let lengths =
            series.points.iter().map(|(ns, length)| (*ns, words("queue", length.unsigned_abs())));
        let mut changes = Vec::from_iter(lengths);
        changes.extend(gaps(&run.picture, series).map(|ns| (ns, String::new())));
        changes.order_by(|(ns, _)| *ns);
        tracks.push(Track::from_iter(changes));
    }
    let durable = run.picture.cluster.iter().flat_map(|cluster| &cluster.queues);
    for queue in durable.filter(|queue| queue.node == node) {
        tracks.push(
            queue.lengths.iter().map(|(ns, length)| (*ns, words(&queue.name, *length))).collect(),
        );
    }
    Track::joined(&tracks, ", ")
}

/// The offset of the wall clock. The node's faults give the exact time of each step, and samples add the drift.
pub(super) fn clock(run: &Run, node: NodeIndex, faults: &[&ActiveFault<'_>]) -> Track {
    let mut steps = Vec::new();
    let mut strobes = Vec::new();
    for ActiveFault { fault, time, .. } in faults {
        let FaultDetail::Nodes { effect: NodeEffect::ClockStep { offset_ns }, .. } = fault.detail
        else {
            continue;
        };
        steps.push((time, offset_ns));
        strobes.extend(fault.settings.duration("strobe").map(|_| time));
    }
    let is_strobing = |ns: u64| strobes.iter().any(|time| time.contains(&ns));
    let stepped_ns = |ns: u64| {
        let active = steps.iter().filter(|(time, _)| time.contains(&ns));
        active.map(|(_, offset_ns)| *offset_ns).fold(0, i64::saturating_add)
    };
    let mut times = BTreeSet::from_iter(steps.iter().flat_map(|(time, _)| [time.start, time.end]));
    let samples =
        find(run, series::CLOCK_OFFSET, node).into_iter().flat_map(|series| &series.points);
    // A sample at the very moment of a step could be from before it or after it.
    let samples =
        Vec::from_iter(samples.filter(|(ns, _)| !times.contains(ns) && !is_strobing(*ns)));
    times.extend(samples.iter().map(|(ns, _)| *ns));
    let words = |ns: u64| {
        if is_strobing(ns) {
            return "clock jumping".into();
        }
        let sample = samples[..samples.partition_point(|(sample_ns, _)| *sample_ns <= ns)].last();
        let drift_ns = sample
            .map_or(0, |(sample_ns, offset_ns)| offset_ns.saturating_sub(stepped_ns(*sample_ns)));
        offset(drift_ns.saturating_add(stepped_ns(ns)))
    };
    times.into_iter().map(|ns| (ns, words(ns))).collect()
}

fn offset(ns: i64) -> String {
    if ns.unsigned_abs() < MILLISECOND {
        return String::new();
    }
    format!("clock {}{}", if ns < 0 { '−' } else { '+' }, duration::short(ns.unsigned_abs()))
}
