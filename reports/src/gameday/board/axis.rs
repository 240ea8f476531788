//! The time axis of a dashboard. Positions are percentages, so charts fit any width and their texts keep their size.

use askama::Template;
use wrack_history::duration::MILLISECOND;

use crate::plot::{merged, rate_label, round_step};

/// The width that a label of a shade needs, as a part of the axis.
const LABELS_MAX: u64 = 12;

/// A span of time that is marked on each chart.
pub struct Shade {
    pub label: String,
    pub from_ns: u64,
    pub to_ns: u64,
}

#[derive(Clone, Template)]
#[template(path = "gameday-axis.html")]
pub struct Axis {
    pub(super) end_ns: u64,
    ticks: Vec<(String, String)>,
    /// The position and the width of each.
    shades: Vec<(String, String)>,
    labels: Vec<(String, String)>,
}

impl Axis {
    pub fn new(end_ns: u64, shades: &[Shade]) -> Self {
        let x = |ns| percent(ns, end_ns);
        let ticks = (0..=end_ns).step_by(round_step(end_ns, 4) as usize);
        let mut shades = Vec::from_iter(shades.iter().filter(|shade| shade.from_ns < end_ns));
        shades.sort_by_key(|shade| shade.from_ns);
        let mut spans = Vec::from_iter(shades.iter().map(|shade| {
            (shade.from_ns, shade.to_ns.max(shade.from_ns + end_ns / 400).min(end_ns))
        }));
        if spans.len() as u64 > LABELS_MAX {
            spans = merged(spans, 0);
        }
        shades.dedup_by(|next, one| next.from_ns < one.from_ns + end_ns / LABELS_MAX);
        Self {
            end_ns,
            ticks: ticks.map(|ns| (x(ns), time(ns))).collect(),
            shades: spans.into_iter().map(|(from, to)| (x(from), x(to - from))).collect(),
            labels: shades.iter().map(|shade| (x(shade.from_ns), shade.label.clone())).collect(),
        }
    }
}

pub(super) fn percent(part: u64, whole: u64) -> String {
    format!("{:.2}%", part as f64 * 100.0 / whole as f64)
}

/// A time to the millisecond, without trailing zeros: `12.5 s`.
pub fn time(ns: u64) -> String {
    format!("{} s", rate_label(ns / MILLISECOND))
}
