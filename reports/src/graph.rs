//! The chart component that reports, comparisons and game-day dashboards share.
//!
//! A [`Graph`] has one horizontal [`Axis`], and either a value [`Scale`] with series and dots, or
//! lanes. Positions are fractions of the plot, so a chart fits any width while its text keeps its size.
//! The markup includes every value as text, which `scripts/readout.js` shows under the pointer.

pub(crate) mod axis;
#[cfg(feature = "chart-files")]
mod file;
pub(crate) mod lanes;
pub(crate) mod ranges;
pub(crate) mod scale;
pub(crate) mod series;

use std::fmt;

use askama::Template;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use axis::{Axis, Percent};
use lanes::DrawnLane;
use scale::{Quantity, Scale};
use series::Readings;

const IN_LINKS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');
/// The width and the usual height of the coordinate system of paths.
const SIZE: u32 = 1_000;
/// A growing scale magnifies the bottom of the plot at first, so it needs finer coordinates.
const GROWING_HEIGHT: u32 = 100_000;

#[derive(Template)]
#[template(path = "graph.html")]
pub(crate) struct Graph {
    /// What a screen reader calls the chart.
    name: String,
    axis: Axis,
    scale: Scale,
    /// On a dashboard that is played, the scale in each interval. Empty otherwise.
    growth: Vec<Scale>,
    /// Values near this threshold keep enough digits to show which side they are on.
    limit: Option<i64>,
    paths: Vec<Path>,
    dots: Vec<Dot>,
    columns: Vec<Column>,
    lanes: Vec<DrawnLane>,
    legend: Vec<Key>,
    /// The lines again, for [a file](ChartFile).
    strokes: Vec<Stroke>,
}

/// A line through positions on the axis and values.
#[cfg_attr(
    not(feature = "chart-files"),
    expect(dead_code, reason = "only files are drawn from it")
)]
struct Stroke {
    /// Its entry in the legend; empty if it has none.
    name: String,
    /// The number of its colour; `None` for a target.
    pen: Option<usize>,
    /// The parts between its gaps.
    pieces: Vec<Vec<(u64, i64)>>,
}

/// A chart that a Markdown page includes.
pub struct ChartFile {
    /// The name of its files, without an extension.
    pub name: String,
    pub(crate) title: String,
    #[cfg_attr(
        not(feature = "chart-files"),
        expect(dead_code, reason = "only files are drawn from it")
    )]
    pub(crate) graph: Graph,
}

impl ChartFile {
    /// The line that includes its PNG file, which every Markdown viewer can show.
    pub(crate) fn markdown(&self) -> String {
        let link = utf8_percent_encode(&self.name, IN_LINKS);
        format!("![{}]({link}.png)", crate::plain::markdown(&self.title))
    }
}

struct Path {
    class: String,
    commands: String,
}

struct Dot {
    x: Percent,
    y: Percent,
    class: String,
    tooltip: String,
}

/// A vertical strip of the plot that is a link.
struct Column {
    x: Percent,
    width: Percent,
    link: String,
    tooltip: String,
    is_bad: bool,
}

struct Key {
    swatch: Swatch,
    class: String,
    name: String,
    readings: Option<Readings>,
}

#[derive(Clone, Copy)]
pub(crate) enum Swatch {
    Line,
    Area,
    Dot,
}

/// One text for each interval. It is written as an attribute value, which the scripts split.
pub(crate) struct Frames(pub(crate) Vec<String>);

impl Graph {
    pub(crate) fn new(name: impl Into<String>, axis: Axis, scale: Scale) -> Self {
        Self {
            name: name.into(),
            axis,
            scale,
            growth: Vec::new(),
            limit: None,
            paths: Vec::new(),
            dots: Vec::new(),
            columns: Vec::new(),
            lanes: Vec::new(),
            legend: Vec::new(),
            strokes: Vec::new(),
        }
    }

    /// A chart without a value axis, for [lanes](Self::lane).
    pub(crate) fn of_lanes(name: impl Into<String>, axis: Axis) -> Self {
        Self::new(name, axis, Scale::halves(1, Quantity::Count))
    }

    /// A chart whose scale grows while it is played, so that it does not give away a later peak.
    /// `peaks` has the highest value up to each interval.
    pub(crate) fn growing(name: String, axis: Axis, peaks: &[i64], quantity: Quantity) -> Self {
        let growth = peaks.iter().map(|peak| Scale::halves(*peak, quantity)).collect();
        let scale = Scale::halves(peaks.last().copied().unwrap_or(1), quantity);
        Self { growth, ..Self::new(name, axis, scale) }
    }

    /// Adds a dashed line at a threshold. Call it before adding series.
    pub(crate) fn limit(&mut self, value: i64, name: String) {
        self.limit = Some(value);
        self.path("by-limit", format!("M0-{}H{SIZE}", self.y(value)));
        self.stroke(&name, None, vec![vec![(0, value), (self.axis.end, value)]]);
        self.key(Swatch::Line, "by-limit", name);
    }

    /// Adds a dashed line at a threshold on the horizontal axis.
    pub(crate) fn vertical_limit(&mut self, at: u64, name: String) {
        self.path("by-limit", format!("M{} 0V-{}", self.x(at), self.height()));
        self.key(Swatch::Line, "by-limit", name);
    }

    pub(crate) fn dot(&mut self, at: u64, value: i64, class: &str, tooltip: String) {
        let y = Percent(100.0 * (1.0 - self.scale.fraction(value)));
        self.dots.push(Dot { x: self.axis.percent(at), y, class: class.into(), tooltip });
    }

    /// Adds an entry to the legend. Series and limits add their own.
    pub(crate) fn key(&mut self, swatch: Swatch, class: &str, name: impl Into<String>) {
        self.legend.push(Key { swatch, class: class.into(), name: name.into(), readings: None });
    }

    /// The end of the horizontal axis.
    pub(crate) fn end(&self) -> u64 {
        self.axis.end
    }

    fn path(&mut self, class: impl Into<String>, commands: String) {
        if !commands.is_empty() {
            self.paths.push(Path { class: class.into(), commands });
        }
    }

    fn stroke(&mut self, name: &str, pen: Option<usize>, pieces: Vec<Vec<(u64, i64)>>) {
        self.strokes.push(Stroke { name: name.into(), pen, pieces });
    }

    fn is_played(&self) -> bool {
        !self.growth.is_empty()
    }

    fn height(&self) -> u32 {
        if self.is_played() { GROWING_HEIGHT } else { SIZE }
    }

    fn x(&self, at: u64) -> f64 {
        (self.axis.percent(at).0 * f64::from(SIZE) / 10.0).round() / 10.0
    }

    /// The distance from the bottom. Paths negate it, because SVG counts downwards.
    fn y(&self, value: i64) -> u32 {
        (self.scale.fraction(value) * f64::from(self.height())).round() as u32
    }

    fn scales(&self) -> &[Scale] {
        if self.is_played() { &self.growth } else { std::slice::from_ref(&self.scale) }
    }

    /// The labels of the value axis, from top to bottom.
    fn value_labels(&self) -> Vec<Frames> {
        let label = |tick| Frames(self.scales().iter().map(|scale| scale.label(tick)).collect());
        (0..self.scale.ticks.len()).rev().map(label).collect()
    }

    fn view_boxes(&self) -> Frames {
        let view_box = |scale: &Scale| format!("0 -{0} {SIZE} {0}", self.y(scale.top()).max(1));
        Frames(self.scales().iter().map(view_box).collect())
    }
}

impl Frames {
    fn last(&self) -> &str {
        self.0.last().map_or("", String::as_str)
    }

    fn varies(&self) -> bool {
        self.0.iter().any(|text| text != self.last())
    }
}

impl fmt::Display for Frames {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(&Vec::from_iter(self.0.iter().map(|text| text.replace('|', "¦"))).join("|"))
    }
}
