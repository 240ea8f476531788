//! The chart of phases, faults, anomalies and alerts over time.

use wrack_history::Run;

use super::band::Band;
use super::rows::{Row, Segment, draw, reach};
use super::{Canvas, Name};
use crate::{alerts, summary, text};

/// Maximum number of marked anomalies.
const ANOMALIES_MAX: usize = 100;
/// Maximum number of rows for overlapping faults.
const FAULT_ROWS_MAX: usize = 3;
/// With more faults, a short one is labelled only by its number.
const NAMED_MAX: usize = 12;

/// The drawing, of at most six rows; `None` if it would have none.
pub(crate) fn drawing(canvas: &Canvas<'_>, run: &Run) -> Option<String> {
    let mut rows = Vec::from_iter(phases(canvas));
    rows.extend(faults(canvas));
    rows.extend(anomalies(run));
    rows.extend(called(canvas, run));
    let description = "Phases, faults, anomalies, and alerts that would have fired, over time.";
    let name = Name { id: &canvas.id("phases"), title: "Phases and faults", description };
    (!rows.is_empty()).then(|| draw(&name, canvas.axis, &[], rows).to_string())
}

/// The times at which anomalies became visible.
fn anomalies(run: &Run) -> Option<Row> {
    let seen = summary::anomalies(run).into_iter().take(ANOMALIES_MAX);
    let mut seen: Vec<_> = seen.filter_map(|anomaly| Some((anomaly.at_ns?, anomaly))).collect();
    seen.sort_by_key(|(ns, _)| *ns);
    let segment = |(ns, anomaly): (u64, &wrack_history::Anomaly)| Segment {
        from_ns: ns,
        to_ns: ns,
        class: "is-anomaly",
        labels: Vec::new(),
        beside: false,
        words: format!("{} at {}", text::shown(&anomaly.code), text::moment(ns)),
    };
    let segments: Vec<Segment> = seen.into_iter().map(segment).collect();
    (!segments.is_empty()).then(|| Row { name: "anomalies".into(), segments })
}

/// The alerts that would have fired.
fn called(canvas: &Canvas<'_>, run: &Run) -> Option<Row> {
    let segment = |alert: alerts::Fired| {
        let to_ns = alert.over_ns.unwrap_or(canvas.axis.end_ns);
        let span = text::span(alert.at_ns, to_ns);
        Segment {
            from_ns: alert.at_ns,
            to_ns,
            class: "is-alert",
            labels: Vec::new(),
            beside: false,
            words: format!("the alert for {} {}, {span}", alert.windows, alert.verb),
        }
    };
    let segments = Vec::from_iter(alerts::fired(run).into_iter().map(segment));
    (!segments.is_empty()).then(|| Row { name: "alerts".into(), segments })
}

fn phases(canvas: &Canvas<'_>) -> Option<Row> {
    let segments: Vec<Segment> = canvas
        .axis
        .phases()
        .into_iter()
        .map(|(name, from_ns, to_ns)| Segment {
            from_ns,
            to_ns,
            class: if name == "quiet" { "is-quiet" } else { "is-phase" },
            labels: vec![name.into()],
            beside: false,
            words: format!("{name}: {}", text::span(from_ns, to_ns)),
        })
        .collect();
    (!segments.is_empty()).then(|| Row { name: "phase".into(), segments })
}

/// Puts each fault into the first row in which it overlaps no other, or else unlabelled into the last.
fn faults(canvas: &Canvas<'_>) -> Vec<Row> {
    let mut rows: Vec<(f64, Row)> = Vec::new();
    let mut bands: Vec<&Band> = canvas.bands.iter().collect();
    bands.sort_by_key(|band| band.from_ns);
    for band in bands {
        let mut segment = segment(band);
        if canvas.bands.len() > NAMED_MAX {
            segment.labels.push(band.label.clone());
        }
        let (from, to) = reach(canvas.axis, &segment);
        let free = rows.iter().position(|(taken, _)| *taken <= from);
        let index = free.unwrap_or_else(|| rows.len().min(FAULT_ROWS_MAX - 1));
        if index == rows.len() {
            let name = if index == 0 { "faults" } else { "" };
            let row = Row { name: name.into(), segments: Vec::new() };
            rows.push((0.0, row));
        }
        let (taken, row) = &mut rows[index];
        if *taken > from {
            segment.labels.clear();
        }
        *taken = taken.max(to);
        row.segments.push(segment);
    }
    rows.into_iter().map(|(_, row)| row).collect()
}

fn segment(band: &Band) -> Segment {
    Segment {
        from_ns: band.from_ns,
        to_ns: band.to_ns,
        class: if band.had_effect { "is-fault" } else { "is-ineffective" },
        labels: vec![format!("{} {}", band.label, band.kind)],
        beside: true,
        words: band.words.clone(),
    }
}
