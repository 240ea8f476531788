//! Lanes of labelled spans, such as phases, faults, violations and node states.

use super::axis::{Label, NARROW_CHARS, Percent, WIDE_CHARS, text_width};
use super::{Frames, Graph};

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
    /// Candidates for the label, the longest first. The first that ends before the next segment is drawn.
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
            let mut labels = fitting(&segment.labels, x, room);
            let mut labelled_from = None;
            if let Some(Frames(states)) = &lane.states {
                labels.retain(|label| label.class.is_empty());
                labelled_from = labels.first().map(|label| {
                    let end = x.0 + text_width(&label.text, NARROW_CHARS);
                    ((end * states.len() as f64 / 100.0).ceil() as usize).saturating_sub(1)
                });
            }
            let Segment { class, tooltip, .. } = segment;
            segments.push(DrawnSegment { x, width, class, tooltip, labels, labelled_from });
        }
        self.lanes.push(DrawnLane { name: lane.name, segments, states: lane.states });
    }
}

/// The longest candidate that fits a narrow chart, and the longest that fits a wide chart.
fn fitting(candidates: &[String], x: Percent, room: f64) -> Vec<Label> {
    let longest = |chars| candidates.iter().find(|text| text_width(text, chars) <= room);
    let label = |text: Option<&String>, class| Some(Label { x, text: text?.clone(), class });
    let narrow = longest(NARROW_CHARS);
    let wide = longest(WIDE_CHARS);
    if narrow == wide {
        return Vec::from_iter(label(wide, ""));
    }
    label(narrow, "if-narrow").into_iter().chain(label(wide, "if-wide")).collect()
}
