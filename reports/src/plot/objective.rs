//! The chart of an objective: its curve with the limit and the faults, or a bar if it is only one number.
//!
//! Positions are percentages, so the chart takes any width while its labels keep their size.

pub(crate) mod scale;

use std::fmt;

use askama::Template;
use wrack_history::gate::{Measured, Unit};
use wrack_history::objective_chart::{Curve, Shape};
use wrack_history::run::Slo;
use wrack_scenario::metric_of;
use wrack_scenario::slo::THROUGHPUT;

use super::lines::written;
use super::table::Table;
use super::time::tick_label;
use super::{Canvas, band, round_step};
use crate::{margin, text};
use scale::Scale;

const ROWS_MAX: usize = 130;
/// The least distance between the labels of two faults, in percent of the width.
const LABEL_WIDTH: f64 = 9.0;

/// A position from the left or from the top.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Percent(f64);

impl fmt::Display for Percent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", (self.0 * 100.0).round() / 100.0)
    }
}

/// A curve over time.
#[derive(Template)]
#[template(path = "objective-curve.html")]
pub(crate) struct Plot<'a> {
    slo: &'a Slo,
    meaning: String,
    limit: (Percent, String),
    values: Vec<(Percent, String)>,
    times: Vec<(Percent, String)>,
    faults: Vec<Fault>,
    /// The path of the values.
    line: String,
    /// The path of the areas between the limit and the values beyond it.
    excess: String,
    /// Values without a duration, and whether each is beyond the limit.
    dots: Vec<(Percent, Percent, bool)>,
}

struct Fault {
    x: Percent,
    width: Percent,
    /// Empty if there is no room.
    label: String,
    words: String,
    is_blamed: bool,
}

impl<'a> Plot<'a> {
    /// `blamed` is the place of the fault that cost most. `None` if the objective has no figure.
    pub(crate) fn of(
        canvas: &Canvas<'_>,
        slo: &'a Slo,
        curve: &Curve,
        blamed: Option<usize>,
    ) -> Option<Self> {
        let (Measured { unit, higher_is_better, .. }, limit) =
            (slo.measured?, margin::limit_of(slo)?);
        let end_ns = canvas.axis.end_ns;
        let scale = Scale::over(steps(curve, end_ns).map(|(.., value)| value), limit, unit);
        let (x, y) = (|ns| share(ns, end_ns), |value| Percent(scale.depth(value) * 100.0));
        let (mut line, mut excess, mut dots) = (String::new(), String::new(), Vec::new());
        let mut drawn_ns = None;
        for (from_ns, to_ns, value) in steps(curve, end_ns) {
            let is_beyond = if higher_is_better { value < limit } else { value > limit };
            let (left, right, level) = (x(from_ns), x(to_ns), y(value));
            if curve.shape == Shape::Faults {
                dots.push((left, level, is_beyond));
                continue;
            }
            let pen = if drawn_ns.replace(to_ns) == Some(from_ns) { 'L' } else { 'M' };
            line += &format!("{pen}{left} {level}H{right}");
            excess.extend(is_beyond.then(|| format!("M{left} {}V{level}H{right}V{0}z", y(limit))));
        }
        let times = (0..=end_ns).step_by(round_step(end_ns, 5) as usize);
        let unit_words = if metric_of(&slo.name) == THROUGHPUT { "requests/s " } else { "" };
        Some(Self {
            slo,
            meaning: format!("{unit_words}{}", meaning(curve))
                + if scale.is_logarithmic { ", log scale" } else { "" },
            limit: (y(limit), figure(limit, unit)),
            values: scale.ticks.iter().map(|tick| (y(*tick), figure(*tick, unit))).collect(),
            times: times.map(|ns| (x(ns), tick_label(ns))).collect(),
            faults: faults(canvas, blamed),
            line,
            excess,
            dots,
        })
    }
}

/// Each value with the times from and until which it holds. A negative one counts as 0, as in its metric.
fn steps(curve: &Curve, end_ns: u64) -> impl Iterator<Item = (u64, u64, u64)> {
    let ends = curve.points.iter().skip(1).map(|(ns, _)| *ns).chain([end_ns]);
    let points = curve.points.iter().zip(ends);
    points.filter_map(|((ns, value), to_ns)| Some((*ns, to_ns, (*value)?.max(0) as u64)))
}

fn meaning(curve: &Curve) -> String {
    let drawn = curve.points.windows(2).filter(|pair| pair[0].1.is_some());
    let width_ns = drawn.map(|pair| pair[1].0 - pair[0].0).min();
    let interval = width_ns.map_or("interval".into(), tick_label);
    match curve.shape {
        Shape::Intervals => format!("in each {interval}"),
        Shape::Peaks | Shape::Ages => format!("highest in each {interval}"),
        Shape::Total => "so far".into(),
        Shape::Faults => "of each fault".into(),
    }
}

/// The blamed fault is the first to get a label.
fn faults(canvas: &Canvas<'_>, blamed: Option<usize>) -> Vec<Fault> {
    let (blamed, end_ns) = (blamed.map(band::label), canvas.axis.end_ns);
    let mut faults = Vec::from_iter(canvas.bands.iter().map(|band| {
        let (from_ns, to_ns) = canvas.axis.visible(band.from_ns, band.to_ns);
        Fault {
            x: share(from_ns, end_ns),
            width: share(to_ns - from_ns, end_ns),
            label: band.label.clone(),
            words: band.words.clone(),
            is_blamed: blamed.as_ref() == Some(&band.label),
        }
    }));
    faults.sort_by_key(|fault| !fault.is_blamed);
    let mut taken: Vec<f64> = Vec::new();
    for fault in &mut faults {
        match taken.iter().all(|x| (x - fault.x.0).abs() >= LABEL_WIDTH) {
            true => taken.push(fault.x.0),
            false => fault.label.clear(),
        }
    }
    faults
}

pub(crate) fn table(curve: &Curve, unit: Unit) -> Table {
    let row = |(ns, value): &(u64, Option<i64>)| {
        let value = value.map_or("no sample".into(), |value| figure(value.max(0) as u64, unit));
        vec![text::moment(*ns), value]
    };
    Table::new(vec!["from", "value"], curve.points.iter().map(row), ROWS_MAX)
}

/// One number against its limit.
#[derive(Template)]
#[template(path = "objective-bar.html")]
pub(crate) struct Bar<'a> {
    slo: &'a Slo,
    length: Percent,
    limit: (Percent, String),
}

impl<'a> Bar<'a> {
    /// `None` if the objective has no figure.
    pub(crate) fn of(slo: &'a Slo) -> Option<Self> {
        let (Measured { number, unit, .. }, limit) = (slo.measured?, margin::limit_of(slo)?);
        let whole = number.max(limit).max(1);
        Some(Self {
            slo,
            length: share(number, whole),
            limit: (share(limit, whole), figure(limit, unit)),
        })
    }
}

fn share(part: u64, whole: u64) -> Percent {
    Percent(part.min(whole) as f64 * 100.0 / whole as f64)
}

/// A share keeps its decimals: 99.9% is not 99%.
fn figure(value: u64, unit: Unit) -> String {
    match unit {
        Unit::PerMillion => {
            let decimals = format!(".{:04}", value % 10_000);
            format!("{}{}%", text::count(value / 10_000), decimals.trim_end_matches(['0', '.']))
        }
        _ => written(i64::try_from(value).unwrap_or(i64::MAX), unit),
    }
}
