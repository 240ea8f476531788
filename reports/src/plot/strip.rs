//! The lanes of "The whole run": phases, faults, violations and alerts.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use wrack_history::Run;
use wrack_history::extent::Extent;
use wrack_history::sort::OrderBy;

use super::Canvas;
use crate::graph::Graph;
use crate::graph::axis::Axis;
use crate::graph::lanes::{Lane, Segment};
use crate::{alerts, text};

/// The run is cut into this many slices, and the violations in one slice share a mark.
const MARKS_MAX: u64 = 100;
/// Maximum number of lanes for overlapping faults.
const FAULT_LANES_MAX: usize = 5;

/// The chart; `None` if it would have no lanes.
pub(crate) fn graph(canvas: &Canvas<'_>, run: &Run, extents: &[Extent]) -> Option<Graph> {
    let mut lanes = vec![("phase", phases(canvas))];
    lanes.extend(["faults"].into_iter().chain(std::iter::repeat("")).zip(faults(canvas)));
    lanes.push(("violations", violations(extents, canvas.axis.end_ns)));
    lanes.push(("alerts", fired_alerts(canvas, run)));
    lanes.retain(|(_, segments)| !segments.is_empty());
    if lanes.is_empty() {
        return None;
    }
    let mut axis = Axis::time(canvas.axis.end_ns);
    if !run.history.operations.is_empty() {
        // The throughput chart below has the labels.
        axis = axis.without_ticks();
    }
    let mut graph = Graph::of_lanes("Phases, faults, violations and alerts over time", axis);
    for (name, segments) in lanes {
        graph.lane(Lane { name: name.into(), segments, states: None });
    }
    Some(graph)
}

fn violations(extents: &[Extent], end_ns: u64) -> Vec<Segment> {
    let mut slices = BTreeMap::<u64, Segment>::new();
    let slice = |ns: u64| ns / end_ns.div_ceil(MARKS_MAX);
    for extent in extents {
        let guarantee = text::name_of(&extent.code);
        for marks in extent.marks.chunk_by(|mark, next| slice(mark.ns) == slice(next.ns)) {
            let from = marks[0].ns;
            let empty = Segment { from, class: "is-anomaly", ..Segment::default() };
            let segment = slices.entry(slice(from)).or_insert(empty);
            segment.from = segment.from.min(from);
            segment.to = segment.to.max(marks[marks.len() - 1].ns);
            let count = text::counted(marks.iter().map(|mark| mark.count).sum(), "violations");
            let separator = if segment.tooltip.is_empty() { "" } else { ", " };
            segment.tooltip +=
                &format!("{separator}{count} ({guarantee}) from {}", text::moment(from));
        }
    }
    slices.into_values().collect()
}

fn fired_alerts(canvas: &Canvas<'_>, run: &Run) -> Vec<Segment> {
    let segment = |alert: alerts::Fired| Segment {
        from: alert.at_ns,
        to: alert.over_ns.unwrap_or(canvas.axis.end_ns),
        class: "is-alert",
        labels: Vec::new(),
        tooltip: format!(
            "the {} alert {} at {}",
            alert.windows,
            alert.verb,
            text::moment(alert.at_ns)
        ),
    };
    alerts::fired(run).into_iter().map(segment).collect()
}

fn phases(canvas: &Canvas<'_>) -> Vec<Segment> {
    let segment = |(name, from, to): (&str, u64, u64)| Segment {
        from,
        to,
        class: if name == "quiet" { "is-quiet" } else { "is-phase" },
        labels: vec![name.into()],
        tooltip: format!("phase: {name}"),
    };
    canvas.axis.phases().into_iter().map(segment).collect()
}

/// Puts each fault into the first lane in which it overlaps no other fault or label, or else into the last. Long faults choose
/// first, so the faults that end up without a label are short.
fn faults(canvas: &Canvas<'_>) -> [Vec<Segment>; FAULT_LANES_MAX] {
    // A label such as `F12` takes this much of a wide chart.
    let label_ns = canvas.axis.end_ns / 23;
    let mut lanes = [const { Vec::new() }; FAULT_LANES_MAX];
    let mut taken = [const { Vec::<Range<u64>>::new() }; FAULT_LANES_MAX];
    let mut bands = Vec::from_iter(canvas.bands);
    bands.order_by(|band| (Reverse(band.to_ns - band.from_ns), band.from_ns));
    for band in bands {
        let holds_label = band.to_ns - band.from_ns >= label_ns;
        let needed =
            band.from_ns..band.to_ns.saturating_add(if holds_label { 0 } else { label_ns });
        let is_apart = |other: &Range<u64>| other.end <= needed.start || needed.end <= other.start;
        let free = taken.iter().position(|spans| spans.iter().all(is_apart));
        let index = free.unwrap_or(FAULT_LANES_MAX - 1);
        taken[index].push(needed);
        lanes[index].push(Segment {
            from: band.from_ns,
            to: band.to_ns,
            class: if band.had_effect { "is-fault" } else { "is-ineffective" },
            labels: vec![band.name(), band.label.clone()],
            tooltip: band.words.clone(),
        });
    }
    for lane in &mut lanes {
        lane.order_by(|segment| segment.from);
    }
    lanes
}
