//! Charts over a common time axis, drawn with plotters.
//!
//! [`svg`] writes them with the classes of the style sheet. No text of a run goes through plotters.

pub(crate) mod band;
pub(crate) mod bins;
pub(crate) mod blast;
pub(crate) mod cumulative;
pub(crate) mod latency;
pub(crate) mod lines;
pub(crate) mod nodes;
pub(crate) mod objective;
pub(crate) mod rows;
pub(crate) mod strip;
mod svg;
pub(crate) mod table;
pub(crate) mod throughput;
pub(crate) mod time;

use askama::Template;
use plotters::chart::ChartContext;
use plotters::coord::Shift;
use plotters::coord::cartesian::Cartesian2d;
use plotters::coord::combinators::WithKeyPoints;
use plotters::coord::types::RangedCoordu64;
use plotters::prelude::{
    BindKeyPoints, ChartBuilder, DrawingArea, IntoDrawingArea, IntoFont, LabelAreaPosition,
    PathElement, Rectangle,
};
use plotters::style::{Color, TextStyle};

use crate::text;
use band::{Band, covered};
use svg::{Drawing, Name, Svg, color};
use table::Table;
use time::{LEFT, RIGHT, TimeAxis};

/// plotters draws on integer coordinates, so drawings have twice the resolution.
const FINE: u32 = 2;
/// Height of the labels below a plot.
const FOOT: u32 = 26;
/// The usual height of a plot.
pub(crate) const HEIGHT: u32 = 240;
/// The least distance between two labels of values.
const LABEL_HEIGHT: usize = 16;
/// Space above the highest value.
const HEAD: u32 = 10;

pub(crate) struct Chart {
    /// Unique in the page.
    pub(crate) id: String,
    /// What it shows.
    pub(crate) title: String,
    /// How to read it, one sentence.
    pub(crate) caption: String,
    /// Explains colours and line styles.
    pub(crate) legend: Vec<Key>,
    pub(crate) svg: String,
    /// The values behind the drawing.
    pub(crate) table: Table,
}

/// One entry of a legend.
pub(crate) struct Key {
    /// The CSS class of the mark, without its prefix.
    pub(crate) class: &'static str,
    /// Whether the mark is a line; else it is a filled area.
    pub(crate) line: bool,
    /// What it means.
    pub(crate) text: String,
}

impl Key {
    fn line(class: &'static str, text: impl Into<String>) -> Self {
        Self { class, line: true, text: text.into() }
    }

    fn surface(class: &'static str, text: impl Into<String>) -> Self {
        Self { class, line: false, text: text.into() }
    }
}

/// The drawing area of a plot: time to the right, integers upwards.
type Plane<'a, 'b> = ChartContext<
    'a,
    Svg<'b>,
    Cartesian2d<WithKeyPoints<RangedCoordu64>, WithKeyPoints<RangedCoordu64>>,
>;

struct ValueAxis<'a> {
    from: u64,
    to: u64,
    ticks: Vec<u64>,
    label: Box<dyn Fn(u64) -> String + 'a>,
}

impl ValueAxis<'_> {
    /// Shares from 0% to 100%, in thousandths.
    fn of_shares() -> Self {
        let label = Box::new(|mille| format!("{}%", mille / 10));
        Self { from: 0, to: 1_040, ticks: vec![0, 250, 500, 750, 1_000], label }
    }
}

/// What all plots of a run share: time axis, shaded faults, and the prefix of ids.
pub(crate) struct Canvas<'a> {
    pub(crate) axis: &'a TimeAxis,
    pub(crate) bands: &'a [Band],
    /// Before every id.
    pub(crate) prefix: &'a str,
    /// Of a plot with its labels.
    pub(crate) height: u32,
}

impl Canvas<'_> {
    pub(crate) fn id(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }
}

const NEVER_FAILS: &str = "drawing into memory does not fail";

/// Draws one plot in two layers. Axes and grid stay fixed when the page zooms; faults and the curves that
/// `paint` adds are scaled.
fn draw(
    name: &Name<'_>,
    canvas: &Canvas<'_>,
    value_axis: &ValueAxis<'_>,
    paint: impl FnOnce(&mut Plane<'_, '_>),
) -> String {
    let (end, height) = (canvas.axis.end_ns, canvas.height);
    let still = layer((end, height), value_axis, |plane| draw_axes(plane, value_axis));
    let moving = layer((end, height), value_axis, |plane| {
        draw_bands(plane, canvas, value_axis);
        paint(plane);
    });
    let ticks = rows::ticks(canvas.axis);
    let drawing = Drawing { name, still, moving, ticks, height, over_time: true };
    drawing.render().expect(NEVER_FAILS)
}

/// One drawing of plotters.
fn layer(
    (end, height): (u64, u32),
    value_axis: &ValueAxis<'_>,
    paint: impl FnOnce(&mut Plane<'_, '_>),
) -> String {
    let mut svg = String::new();
    {
        let area = Svg { text: &mut svg, height }.into_drawing_area();
        paint(&mut plane(&area, end, value_axis));
    }
    svg
}

fn plane<'a, 'b>(
    area: &'a DrawingArea<Svg<'b>, Shift>,
    end: u64,
    value_axis: &ValueAxis<'_>,
) -> Plane<'a, 'b> {
    let room = area.dim_in_pixel().1 / FINE - HEAD - FOOT;
    let step = (value_axis.ticks.len() * LABEL_HEIGHT).div_ceil(room as usize).max(1);
    let ticks = value_axis.ticks.iter().copied().step_by(step).collect();
    ChartBuilder::on(area)
        .margin_top(HEAD * FINE)
        .margin_right(RIGHT * FINE)
        .set_label_area_size(LabelAreaPosition::Left, LEFT * FINE)
        .set_label_area_size(LabelAreaPosition::Bottom, FOOT * FINE)
        .build_cartesian_2d(
            (0..end).with_key_points(Vec::new()),
            (value_axis.from..value_axis.to).with_key_points(ticks),
        )
        .expect(NEVER_FAILS)
}

/// Draws the parts of one curve.
fn draw_curve(plane: &mut Plane<'_, '_>, class: &str, paths: Vec<Vec<(u64, u64)>>) {
    let style = color(class).stroke_width(2 * FINE);
    let paths = paths.into_iter().map(|path| PathElement::new(path, style));
    plane.draw_series(paths).expect(NEVER_FAILS);
}

fn draw_bands(plane: &mut Plane<'_, '_>, canvas: &Canvas<'_>, value_axis: &ValueAxis<'_>) {
    let axis = canvas.axis;
    let wide = |from: u64, to: u64, class| {
        let corners = [(from, value_axis.from), (to, value_axis.to)];
        Rectangle::new(corners, color(class).filled())
    };
    let quiet = axis.quiet().map(|(from, to)| wide(from, to, "quiet"));
    let faults = covered(canvas.bands, axis).into_iter();
    let faults = faults.map(|(from, to)| wide(from, to, "fault"));
    plane.draw_series(quiet.into_iter().chain(faults)).expect(NEVER_FAILS);
}

fn draw_axes(plane: &mut Plane<'_, '_>, value_axis: &ValueAxis<'_>) {
    let text_color = color("text");
    let words = TextStyle::from(("sans-serif", 15 * FINE).into_font()).color(&text_color);
    let axis = color("axis").stroke_width(FINE);
    plane
        .configure_mesh()
        .disable_x_mesh()
        .x_labels(0)
        .disable_x_axis()
        .light_line_style(plotters::style::TRANSPARENT)
        .bold_line_style(color("grid").stroke_width(FINE))
        .axis_style(axis)
        .label_style(words)
        .set_all_tick_mark_size(4 * FINE)
        .y_label_formatter(&|value| (value_axis.label)(*value))
        .draw()
        .expect(NEVER_FAILS);
}

/// Sorts spans of time, and merges those that are at most `gap_ns` apart.
pub(crate) fn merged(mut spans: Vec<(u64, u64)>, gap_ns: u64) -> Vec<(u64, u64)> {
    spans.sort_unstable();
    let mut merged: Vec<(u64, u64)> = Vec::new();
    for (from, to) in spans {
        match merged.last_mut() {
            Some((_, end)) if from.saturating_sub(*end) <= gap_ns => *end = to.max(*end),
            _ => merged.push((from, to)),
        }
    }
    merged
}

/// The distance between ticks: 1, 2 or 5 times a power of ten, with at most `count_max` ticks up to `max`.
pub(crate) fn round_step(max: u64, count_max: u64) -> u64 {
    let mut power = 1u64;
    loop {
        for factor in [1, 2, 5] {
            let step = power.saturating_mul(factor);
            if max / step <= count_max {
                return step;
            }
        }
        power = power.saturating_mul(10);
    }
}

/// Formats a rate that is given in thousandths per second: `250`, `0.5`.
pub(crate) fn rate_label(milli: u64) -> String {
    match milli % 1_000 {
        0 => text::count(milli / 1_000),
        rest => format!("{}.{}", milli / 1_000, format!("{rest:03}").trim_end_matches('0')),
    }
}

#[cfg(test)]
mod tests {
    use super::{rate_label, round_step};

    #[test]
    fn a_step_is_round_and_gives_few_ticks() {
        let steps = [9, 60, 61, 700_000].map(|max| round_step(max, 6));
        assert_eq!(steps, [2, 10, 10, 200_000]);
        assert_eq!(round_step(u64::MAX, 1) % 10, 0);
    }

    #[test]
    fn a_rate_below_one_keeps_its_decimals() {
        assert_eq!(rate_label(500), "0.5");
        assert_eq!(rate_label(2_000_000), "2,000");
    }
}
