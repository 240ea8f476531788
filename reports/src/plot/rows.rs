//! Rows of labelled segments over the common time axis: phases, faults, states of nodes.

use askama::Template;

use super::band::{Band, covered};
use super::svg::Name;
use super::time::{LEFT, RIGHT, TimeAxis, WIDTH, tick_label};
use crate::text;

const ROW_HEIGHT: u32 = 15;
const ROW_GAP: u32 = 3;
const TOP: u32 = 2;
const FOOT: u32 = 26;
/// Approximate width of a character in a label, slightly more than the average.
const CHAR_WIDTH: f64 = 6.9;
const PADDING: f64 = 5.0;
const NAME_CHARS_MAX: usize = 11;

pub(crate) struct Row {
    /// The label at the left.
    pub(crate) name: String,
    pub(crate) segments: Vec<Segment>,
}

/// A labelled span of time.
#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub(crate) from_ns: u64,
    pub(crate) to_ns: u64,
    pub(crate) class: &'static str,
    /// Candidates for the label, the longest first. The first one that fits is drawn.
    pub(crate) labels: Vec<String>,
    /// Whether the last label is drawn beside the segment if none fits inside.
    pub(crate) beside: bool,
    /// The tooltip.
    pub(crate) words: String,
}

#[derive(Template)]
#[template(path = "rows.html")]
pub(super) struct Drawing<'a> {
    name: &'a Name<'a>,
    width: u32,
    height: u32,
    left: u32,
    right: u32,
    floor: u32,
    behind: Vec<Surface>,
    ticks: Vec<Tick>,
    rows: Vec<DrawnRow>,
}

impl Drawing<'_> {
    /// Adds the labels of the axis, for rows that have no other chart below them.
    pub(super) fn with_ticks(self, axis: &TimeAxis) -> Self {
        Self { height: self.floor + FOOT, ticks: ticks(axis), ..self }
    }
}

struct Surface {
    class: &'static str,
    x: String,
    width: String,
}

/// A label of the horizontal axis.
pub(crate) struct Tick {
    pub(crate) x: String,
    pub(crate) text: String,
}

struct DrawnRow {
    name: String,
    y: u32,
    middle: u32,
    height: u32,
    segments: Vec<DrawnSegment>,
}

struct DrawnSegment {
    class: &'static str,
    x: String,
    width: String,
    words: String,
    label: Option<DrawnLabel>,
}

struct DrawnLabel {
    x: String,
    /// `start` or `end`.
    anchor: &'static str,
    /// Whether it is beside its segment, on the background of the page.
    beside: bool,
    text: String,
}

/// Draws the rows, with these faults shaded behind them.
pub(super) fn draw<'a>(
    name: &'a Name<'a>,
    axis: &TimeAxis,
    bands: &[Band],
    rows: Vec<Row>,
) -> Drawing<'a> {
    let floor = TOP + rows.len() as u32 * (ROW_HEIGHT + ROW_GAP);
    Drawing {
        name,
        width: WIDTH,
        height: floor,
        left: LEFT,
        right: WIDTH - RIGHT,
        floor,
        behind: behind(axis, bands),
        ticks: Vec::new(),
        rows: (0..).zip(rows).map(|(index, row)| drawn_row(axis, index, row)).collect(),
    }
}

/// Formats a coordinate with one decimal, which is finer than a screen.
pub(crate) fn px(value: f64) -> String {
    let text = format!("{value:.1}");
    text.strip_suffix(".0").map_or(text.clone(), str::to_owned)
}

/// The approximate width of a text.
pub(crate) fn text_width(text: &str) -> f64 {
    text.chars().count() as f64 * CHAR_WIDTH
}

fn behind(axis: &TimeAxis, bands: &[Band]) -> Vec<Surface> {
    let quiet = axis.quiet().map(|(from, to)| ("in-quiet", from, to));
    let faults = covered(bands, axis).into_iter().map(|(from, to)| ("in-fault", from, to));
    quiet
        .into_iter()
        .chain(faults)
        .map(|(class, from, to)| Surface {
            class,
            x: px(axis.x(from)),
            width: px(axis.x(to) - axis.x(from)),
        })
        .collect()
}

/// The labels of an axis.
pub(crate) fn ticks(axis: &TimeAxis) -> Vec<Tick> {
    let tick = |ns| Tick { x: px(axis.x(ns)), text: tick_label(ns) };
    axis.ticks().into_iter().map(tick).collect()
}

fn drawn_row(axis: &TimeAxis, index: u32, row: Row) -> DrawnRow {
    let y = TOP + index * (ROW_HEIGHT + ROW_GAP) + ROW_GAP / 2;
    DrawnRow {
        name: text::clip(&row.name, NAME_CHARS_MAX),
        y,
        middle: y + ROW_HEIGHT / 2,
        height: ROW_HEIGHT,
        segments: row.segments.into_iter().map(|segment| drawn_segment(axis, segment)).collect(),
    }
}

fn drawn_segment(axis: &TimeAxis, segment: Segment) -> DrawnSegment {
    let (from, to) = axis.visible(segment.from_ns, segment.to_ns);
    let (x, end) = (axis.x(from), axis.x(to));
    let label = inside(&segment, x, end).or_else(|| beside(&segment, x, end));
    DrawnSegment {
        class: segment.class,
        x: px(x),
        width: px((end - x).max(1.0)),
        words: segment.words,
        label,
    }
}

fn inside(segment: &Segment, x: f64, end: f64) -> Option<DrawnLabel> {
    let fits = |label: &&String| text_width(label) + 2.0 * PADDING <= end - x;
    let label = segment.labels.iter().find(fits)?;
    Some(DrawnLabel { x: px(x + PADDING), anchor: "start", beside: false, text: label.clone() })
}

fn beside(segment: &Segment, x: f64, end: f64) -> Option<DrawnLabel> {
    let label = segment.labels.last().filter(|_| segment.beside)?;
    let fits_right = end + PADDING + text_width(label) <= f64::from(WIDTH - RIGHT);
    Some(DrawnLabel {
        x: px(if fits_right { end + PADDING } else { x - PADDING }),
        anchor: if fits_right { "start" } else { "end" },
        beside: true,
        text: label.clone(),
    })
}

/// The horizontal extent of a segment, including a label beside it.
pub(crate) fn reach(axis: &TimeAxis, segment: &Segment) -> (f64, f64) {
    let (from, to) = axis.visible(segment.from_ns, segment.to_ns);
    let (x, end) = (axis.x(from), axis.x(to));
    if inside(segment, x, end).is_some() {
        return (x, end);
    }
    let label = segment.labels.last().map_or(0.0, |label| text_width(label)) + 2.0 * PADDING;
    if end + label <= f64::from(WIDTH - RIGHT) { (x, end + label) } else { (x - label, end) }
}
