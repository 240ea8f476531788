//! The chart of phases, faults, anomalies and alerts over time.

use wrack_history::Run;

use super::band::Band;
use super::rows::{Row, Segment, draw, reach};
use super::table::Table;
use super::{Canvas, Chart, Key, Name};
use crate::{alerts, summary, text};

/// Maximum number of marked anomalies.
const ANOMALIES_MAX: usize = 100;
/// Maximum number of rows for overlapping faults.
const FAULT_ROWS_MAX: usize = 8;

/// The chart; `None` if there are neither phases nor faults.
pub(crate) fn chart(canvas: &Canvas<'_>, run: &Run) -> Option<Chart> {
    let mut rows = Vec::from_iter(phases(canvas));
    rows.extend(faults(canvas));
    rows.extend(anomalies(run));
    rows.extend(called(canvas, run));
    if rows.is_empty() {
        return None;
    }
    let caption = "Phases and faults of the run, times at which anomalies became visible, and alerts that would \
                   have fired. The other charts show the same faults as shaded areas.";
    let id = canvas.id("phases");
    let name = Name { id: &id, title: "Phases and faults", description: caption };
    let svg = draw(&name, canvas.axis, &[], rows);
    Some(Chart {
        id,
        title: "Phases and faults".into(),
        caption: caption.into(),
        legend: legend(run),
        svg,
        table: table(canvas),
    })
}

fn legend(run: &Run) -> Vec<Key> {
    let mut legend = vec![
        Key::surface("fault", "fault"),
        Key::surface("ineffective", "fault without effect"),
        Key::surface("quiet", "quiet period: faults are healed"),
    ];
    if run.anomalies().any(|anomaly| anomaly.at_ns.is_some()) {
        legend.push(Key::surface("anomaly", "anomaly"));
    }
    if !alerts::fired(run).is_empty() {
        legend.push(Key::surface("alert", "alert that would have fired"));
    }
    legend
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
        words: format!(
            "{} at {}: {}",
            text::name_of(&anomaly.code),
            text::moment(ns),
            text::clip(&anomaly.explanation, 160)
        ),
    };
    let segments: Vec<Segment> = seen.into_iter().map(segment).collect();
    (!segments.is_empty()).then(|| Row { name: "anomalies".into(), key: String::new(), segments })
}

/// One row for each alert that would have fired.
fn called(canvas: &Canvas<'_>, run: &Run) -> Vec<Row> {
    let row = |alert: alerts::Fired| {
        let to_ns = alert.over_ns.unwrap_or(canvas.axis.end_ns);
        let words = format!("the alert for {} {}", alert.windows, alert.verb);
        let segment = Segment {
            from_ns: alert.at_ns,
            to_ns,
            class: "is-alert",
            labels: vec![format!("{} {}", alert.windows, alert.verb), alert.windows],
            beside: true,
            words: format!(
                "{words} at {}, until {}",
                text::moment(alert.at_ns),
                text::moment(to_ns)
            ),
        };
        Row { name: "alerts".into(), key: String::new(), segments: vec![segment] }
    };
    alerts::fired(run).into_iter().map(row).collect()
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
    (!segments.is_empty()).then(|| Row { name: "phase".into(), key: String::new(), segments })
}

/// Puts each fault into the first row in which it overlaps no other.
fn faults(canvas: &Canvas<'_>) -> Vec<Row> {
    let mut rows: Vec<(f64, Row)> = Vec::new();
    let mut bands: Vec<&Band> = canvas.bands.iter().collect();
    bands.sort_by_key(|band| band.from_ns);
    for band in bands {
        let segment = segment(band);
        let (from, to) = reach(canvas.axis, &segment);
        let free = rows.iter().position(|(taken, _)| *taken <= from);
        let index = free.unwrap_or_else(|| rows.len().min(FAULT_ROWS_MAX - 1));
        if index == rows.len() {
            let name = if index == 0 { "faults" } else { "" };
            let row = Row { name: name.into(), key: String::new(), segments: Vec::new() };
            rows.push((0.0, row));
        }
        let (taken, row) = &mut rows[index];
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
        labels: vec![format!("{} {}", band.label, band.kind), band.label.clone()],
        beside: true,
        words: band.words.clone(),
    }
}

fn table(canvas: &Canvas<'_>) -> Table {
    let row = |what: String, from, to| vec![what, text::moment(from), text::moment(to)];
    let phases = canvas.axis.phases().into_iter();
    let phases = phases.map(|(name, from, to)| row(format!("phase: {name}"), from, to));
    let bands = canvas.bands.iter();
    let faults = bands.map(|band| row(band.words.clone(), band.from_ns, band.to_ns));
    Table::new(vec!["what", "from", "to"], phases.chain(faults), 300)
}
