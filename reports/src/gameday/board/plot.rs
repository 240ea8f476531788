//! Draws a chart of a dashboard as step lines. Its scale grows with the values, so it does not announce a later peak.

use askama::Template;
use wrack_history::duration::MILLISECOND;
use wrack_history::gate::Unit;
use wrack_history::setting::percent;

use super::Frames;
use super::axis::Axis;
use crate::gameday::dashboard::{Chart, Intervals, Line, Quantity};
use crate::plot::lines::written;
use crate::plot::{rate_label, round_step};
use crate::text;

/// The size of the drawing. It is high, so that small values keep their shape while the scale is small.
const WIDTH: u64 = 1_000;
const HEIGHT: u64 = 100_000;

#[derive(Template)]
#[template(path = "gameday-plot.html")]
pub struct Plot {
    title: &'static str,
    caption: &'static str,
    axis: Axis,
    /// The top of the scale, its middle, and the visible part of the drawing.
    tops: Frames,
    middles: Frames,
    views: Frames,
    /// Its path and its value.
    limit: Option<(String, String)>,
    /// Each with the index of its line, which selects colour and dashes.
    curves: Vec<(usize, Curve)>,
}

struct Curve {
    name: String,
    /// One word for each interval.
    path: String,
    /// The index of the first interval with a value.
    first: usize,
    values: Frames,
    /// The lowest and the highest value.
    range: String,
}

impl Plot {
    pub(super) fn of(chart: &Chart, intervals: Intervals, axis: &Axis) -> Self {
        let lines = Vec::from_iter(chart.lines.iter().map(|line| (line, intervals)));
        Self::with_lines(chart, &lines, axis)
    }

    /// A chart with other lines, which may be of different runs.
    pub fn with_lines(chart: &Chart, lines: &[(&Line, Intervals)], axis: &Axis) -> Self {
        let (quantity, tops) = (chart.quantity, tops(chart, lines));
        let scale = Scale { top: tops.last().copied().unwrap_or(1), end_ns: axis.end_ns, quantity };
        let frames =
            |text: &dyn Fn(u64) -> String| Frames(tops.iter().copied().map(text).collect());
        Self {
            title: chart.title,
            caption: chart.caption,
            axis: axis.clone(),
            tops: frames(&|top| quantity.text(top)),
            middles: frames(&|top| quantity.text(top / 2)),
            views: frames(&|top| format!("0 -{0} {WIDTH} {0}", scale.height(top).max(1))),
            limit: chart
                .limit
                .map(|it| (format!("M0-{}H{WIDTH}", scale.height(it)), quantity.text(it))),
            curves: (0..)
                .zip(lines)
                .filter_map(|(index, (line, it))| Some((index, scale.curve(line, *it)?)))
                .collect(),
        }
    }
}

/// The top of the scale in each interval: a round number that covers the limit and all values so far.
fn tops(chart: &Chart, lines: &[(&Line, Intervals)]) -> Vec<u64> {
    let count = lines.iter().map(|(line, _)| line.values.len()).max().unwrap_or(0);
    let mut highest = chart.limit.unwrap_or(0).max(chart.quantity.top_min());
    let top = |index| {
        let values = lines.iter().filter_map(|(line, _)| line.values.get(index).copied().flatten());
        highest = values.fold(highest, u64::max);
        highest.next_multiple_of(2 * round_step(highest, 10))
    };
    (0..count).map(top).collect()
}

struct Scale {
    top: u64,
    end_ns: u64,
    quantity: Quantity,
}

impl Scale {
    fn height(&self, value: u64) -> u128 {
        u128::from(value) * u128::from(HEIGHT) / u128::from(self.top)
    }

    /// `None` if the line has no value.
    fn curve(&self, Line { name, values }: &Line, intervals: Intervals) -> Option<Curve> {
        let text = |value: &u64| self.quantity.text(*value);
        let (lowest, highest) = (values.iter().flatten().min()?, values.iter().flatten().max()?);
        Some(Curve {
            name: name.clone(),
            path: self.path(values, intervals),
            first: values.iter().position(Option::is_some)?,
            values: Frames(values.iter().map(|it| it.as_ref().map_or("–".into(), text)).collect()),
            range: match lowest == highest {
                true => text(lowest),
                false => format!("{} to {}", text(lowest), text(highest)),
            },
        })
    }

    fn path(&self, values: &[Option<u64>], intervals: Intervals) -> String {
        let x = |ns: u64| u128::from(ns) * u128::from(WIDTH) / u128::from(self.end_ns);
        let before = [&None].into_iter().chain(values);
        let words =
            before.zip(values).zip(intervals.spans()).map(|(pair, (from, to))| match pair {
                (_, None) => "M0,0".into(),
                (None, Some(value)) => format!("M{}-{}H{}", x(from), self.height(*value), x(to)),
                (Some(_), Some(value)) => format!("V-{}H{}", self.height(*value), x(to)),
            });
        Vec::from_iter(words).join(" ")
    }
}

impl Quantity {
    /// A value with its unit.
    pub fn text(self, value: u64) -> String {
        match self {
            _ if value == 0 => "0".into(),
            Self::Rate => format!("{}/s", rate_label(value)),
            Self::Ns => written(i64::try_from(value).unwrap_or(i64::MAX), Unit::Ns),
            Self::Count => text::count(value),
            Self::PerMillion => percent((value - value % 1_000) as u32),
        }
    }

    fn top_min(self) -> u64 {
        match self {
            Self::Rate => 1_000,
            Self::Ns => MILLISECOND,
            Self::Count => 10,
            Self::PerMillion => 1_000_000,
        }
    }
}
