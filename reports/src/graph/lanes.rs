//! Lanes of labelled spans, such as phases, faults, violations and node states.

use std::ops::Range;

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
    /// Candidates for the label, the longest first. If none fits inside, the label may stand in the gap after the segment.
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
        let mut covered_until = 0.0;
        while let Some(segment) = remaining.next() {
            let (x, width) = self.axis.extent(segment.from, segment.to);
            let next = remaining.peek().map_or(100.0, |next| self.axis.percent(next.from).0);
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
                labels =
                    fitting(&segment.labels, &free_places(x.0..x.0 + width.0, covered_until..next));
            }
            covered_until = f64::max(covered_until, x.0 + width.0);
            let Segment { class, tooltip, .. } = segment;
            segments.push(DrawnSegment { x, width, class, tooltip, labels, labelled_from });
        }
        self.lanes.push(DrawnLane { name: lane.name, segments, states: lane.states });
    }
}

/// A part of a lane that can hold a label, in percent.
struct Place {
    span: Range<f64>,
    is_beside: bool,
}

/// Where a segment's label touches no other segment: inside it, or else after it. `free` lies between the other segments.
fn free_places(segment: Range<f64>, free: Range<f64>) -> Vec<Place> {
    /// A segment that is drawn wider than it is can reach this far into the next one, and stay clear of its label.
    const OVERLAP_MAX: f64 = 0.3;
    let mut places = Vec::new();
    if free.start <= segment.start + OVERLAP_MAX {
        places.push(Place { span: segment.start..segment.end.min(free.end), is_beside: false });
    }
    if free.start <= segment.end {
        places.push(Place { span: segment.end..free.end, is_beside: true });
    }
    places
}

/// The longest candidate that fits a narrow chart, and the longest that fits a wide chart.
fn fitting(candidates: &[String], places: &[Place]) -> Vec<Label> {
    let best = |chars| {
        places.iter().find_map(|place| {
            let text = longest(candidates, chars, place.span.end - place.span.start)?;
            Some((text, place))
        })
    };
    let label = |(text, place): (&String, &Place), [inside, beside]: [&'static str; 2]| Label {
        x: Percent(place.span.start),
        text: text.clone(),
        class: if place.is_beside { beside } else { inside },
    };
    let narrow = best(NARROW_CHARS);
    let wide = best(WIDE_CHARS);
    let [of_narrow, of_wide] =
        [narrow, wide].map(|best| best.map(|(text, place)| (text, place.is_beside)));
    if of_narrow == of_wide {
        return Vec::from_iter(wide.map(|wide| label(wide, ["", "beside"])));
    }
    let narrow = narrow.map(|narrow| label(narrow, ["if-narrow", "if-narrow beside"]));
    narrow.into_iter().chain(wide.map(|wide| label(wide, ["if-wide", "if-wide beside"]))).collect()
}

fn longest(candidates: &[String], chars: f64, room: f64) -> Option<&String> {
    // Capitals and digits, as in `F26`, are wider than the average character.
    let half_character = 50.0 / chars;
    candidates.iter().find(|text| text_width(text, chars) + half_character <= room)
}
