//! Lanes of labelled spans, such as phases, faults, violations and node states.

use super::axis::{Label, NARROW_CHARS, Percent, WIDE_CHARS, text_width};
use super::{Frames, Graph};

/// About how many characters fit across a dashboard's lane.
const DASHBOARD_CHARS: f64 = 50.0;

#[derive(Default)]
pub(crate) struct Lane {
    pub(crate) name: String,
    /// In ascending order.
    pub(crate) segments: Vec<Segment>,
    /// On a dashboard, the state in each interval.
    pub(crate) states: Option<Frames>,
}

#[derive(Default)]
pub(crate) struct Segment {
    pub(crate) from: u64,
    pub(crate) to: u64,
    pub(crate) class: &'static str,
    /// Candidates for the label, the longest first. If none fits inside, the label may extend to the next segment.
    pub(crate) labels: Vec<String>,
    pub(crate) tooltip: String,
}

pub(super) struct DrawnLane {
    pub(super) name: String,
    pub(super) segments: Vec<DrawnSegment>,
    pub(super) states: Option<Frames>,
}

pub(super) struct DrawnSegment {
    pub(super) x: Percent,
    pub(super) width: Percent,
    pub(super) class: &'static str,
    pub(super) tooltip: String,
    pub(super) labels: Vec<Label>,
    /// A dashboard hides the label before this interval, because a label shows that a state will last.
    pub(super) labelled_from: Option<usize>,
}

impl Graph {
    pub(crate) fn lane(&mut self, lane: Lane) {
        let mut segments = Vec::new();
        let mut remaining = lane.segments.into_iter().peekable();
        while let Some(segment) = remaining.next() {
            let (x, width) = self.axis.extent(segment.from, segment.to);
            let room = remaining.peek().map_or(100.0, |next| self.axis.percent(next.from).0) - x.0;
            let mut labels = Vec::new();
            let mut labelled_from = None;
            if let Some(Frames(states)) = &lane.states {
                if let Some(text) = longest(&segment.labels, DASHBOARD_CHARS, width.0) {
                    let end = x.0 + text_width(text, DASHBOARD_CHARS);
                    let intervals = (end * states.len() as f64 / 100.0).ceil() as usize;
                    labelled_from = Some(intervals.saturating_sub(1));
                    labels.push(Label { x, text: text.clone(), class: "" });
                }
            } else {
                labels = fitting(&segment.labels, x, width, room);
            }
            let Segment { class, tooltip, .. } = segment;
            segments.push(DrawnSegment { x, width, class, tooltip, labels, labelled_from });
        }
        self.lanes.push(DrawnLane { name: lane.name, segments, states: lane.states });
    }
}

/// The longest candidate that fits a narrow chart, and the longest that fits a wide chart.
fn fitting(candidates: &[String], x: Percent, width: Percent, room: f64) -> Vec<Label> {
    let best = |chars| {
        longest(candidates, chars, width.0.min(room)).or_else(|| longest(candidates, chars, room))
    };
    let label = |text: Option<&String>, class| Some(Label { x, text: text?.clone(), class });
    let narrow = best(NARROW_CHARS);
    let wide = best(WIDE_CHARS);
    if narrow == wide {
        return Vec::from_iter(label(wide, ""));
    }
    label(narrow, "if-narrow").into_iter().chain(label(wide, "if-wide")).collect()
}

fn longest(candidates: &[String], chars: f64, room: f64) -> Option<&String> {
    candidates.iter().find(|text| text_width(text, chars) <= room)
}
