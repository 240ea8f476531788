//! Values over time as lines: lag, backlog, clock offsets, the remaining error budget.

use std::borrow::Cow;

use plotters::prelude::PathElement;
use plotters::style::Color;
use wrack_history::gate::Unit;

use super::table::Table;
use super::time::tick_label;
use super::{
    Canvas, Chart, FINE, Key, NEVER_FAILS, Name, ValueAxis, color, draw, draw_curve, round_step,
};
use crate::text;

/// Maximum number of lines, which differ in colour and dashes; the others are counted.
const LINES_MAX: usize = 6;
/// Maximum number of rows in the table of values.
const ROWS_MAX: usize = 300;
const CLASSES: [&str; LINES_MAX] = ["l1", "l2", "l3", "l4", "l5", "l6"];

pub(crate) struct Line<'a> {
    /// The name in the legend.
    pub(crate) name: String,
    /// Ascending times, each with the value from then on.
    pub(crate) points: Cow<'a, [(u64, i64)]>,
    /// Ascending times after which the value is unknown until the next point.
    pub(crate) ends: Vec<u64>,
}

impl<'a> Line<'a> {
    /// A line whose values are known until the end.
    pub(crate) fn new(name: impl Into<String>, points: impl Into<Cow<'a, [(u64, i64)]>>) -> Self {
        Self { name: name.into(), points: points.into(), ends: Vec::new() }
    }
}

pub(crate) struct Lines<'a> {
    /// Unique among the charts of a run; the prefix is added later.
    pub(crate) id: &'a str,
    /// What it shows.
    pub(crate) title: &'a str,
    /// How to read it.
    pub(crate) caption: &'a str,
    pub(crate) unit: Unit,
    /// A horizontal line with its name, such as a threshold.
    pub(crate) limit: Option<(i64, String)>,
    /// The lines; without one there is no chart.
    pub(crate) lines: Vec<Line<'a>>,
}

/// The chart; `None` if no line has a point.
pub(crate) fn chart(canvas: &Canvas<'_>, lines: Lines<'_>) -> Option<Chart> {
    let drawn: Vec<&Line<'_>> =
        lines.lines.iter().filter(|line| !line.points.is_empty()).take(LINES_MAX).collect();
    let left_out = lines.lines.len().saturating_sub(LINES_MAX);
    if drawn.is_empty() {
        return None;
    }
    let limit = lines.limit.as_ref().map(|(limit, _)| *limit);
    let values =
        drawn.iter().flat_map(|line| line.points.iter().map(|(_, value)| *value)).chain(limit);
    let (low, high) = values.fold((0, 0), |(low, high), value| (value.min(low), value.max(high)));
    // plotters draws non-negative integers, so all values are shifted by the lowest one.
    let scale = Scale::over(low, high, lines.unit);
    let id = canvas.id(lines.id);
    let name = Name { id: &id, title: lines.title, description: lines.caption };
    let end_ns = canvas.axis.end_ns;
    let svg = draw(&name, canvas, &scale.value_axis(), |plane| {
        if let Some(limit) = limit {
            let ends = vec![(0, scale.up(limit)), (end_ns, scale.up(limit))];
            let style = color("limit").stroke_width(FINE);
            plane.draw_series([PathElement::new(ends, style)]).expect(NEVER_FAILS);
        }
        for (line, class) in drawn.iter().zip(CLASSES).rev() {
            draw_curve(plane, class, steps(line, &scale, end_ns));
        }
    });
    let key = |(line, class): (&&Line<'_>, _)| {
        Key::line(class, line.name.clone() + &most(line, lines.unit))
    };
    let mut legend: Vec<Key> = drawn.iter().zip(CLASSES).map(key).collect();
    legend.extend(lines.limit.as_ref().map(|(_, name)| Key::line("limit", name.clone())));
    let more = match left_out {
        0 => String::new(),
        1 => " 1 more line is not drawn; the stored result contains it.".into(),
        more => format!(" {more} more lines are not drawn; the stored result contains them."),
    };
    Some(Chart {
        id,
        title: lines.title.into(),
        caption: format!("{}{more}", lines.caption),
        legend,
        svg,
        table: table(&drawn, lines.unit),
    })
}

fn most(line: &Line<'_>, unit: Unit) -> String {
    let most = line.points.iter().map(|(_, value)| *value).max_by_key(|value| value.unsigned_abs());
    most.map(|most| format!(", at most {}", written(most, unit))).unwrap_or_default()
}

/// Maps values, which may be negative, to non-negative coordinates.
struct Scale {
    below: u64,
    to: u64,
    step: u64,
    unit: Unit,
}

impl Scale {
    fn over(low: i64, high: i64, unit: Unit) -> Self {
        let span = high.abs_diff(low).max(1);
        let step = round_step(span, 5);
        let below = low.unsigned_abs().div_ceil(step) * step;
        let high = high.max(0) as u64;
        Self { below, to: below + (high + span / 20).max(step), step, unit }
    }

    fn up(&self, value: i64) -> u64 {
        let up = i128::from(self.below) + i128::from(value);
        u64::try_from(up.clamp(0, i128::from(self.to))).expect("it is within the scale")
    }

    fn value_axis(&self) -> ValueAxis<'_> {
        ValueAxis {
            from: 0,
            to: self.to,
            ticks: (0..=self.to / self.step).map(|tick| tick * self.step).collect(),
            label: Box::new(|up| written(up as i64 - self.below as i64, self.unit)),
        }
    }
}

/// Formats a value with its unit.
pub(crate) fn written(value: i64, unit: Unit) -> String {
    let sign = if value < 0 { "−" } else { "" };
    let size = value.unsigned_abs();
    match unit {
        Unit::Ns if size == 0 => "0".into(),
        Unit::Ns => format!("{sign}{}", trimmed(size)),
        Unit::Count => format!("{sign}{}", text::count(size)),
        Unit::PerMillion => format!("{sign}{}%", text::count(size / 10_000)),
    }
}

/// Formats a duration for an axis, without decimals if it is round.
fn trimmed(ns: u64) -> String {
    let short = tick_label(ns);
    if short.len() <= 8 { short } else { text::short_duration(ns) }
}

/// Step lines: each value lasts until the next point or the end. Unknown values interrupt the line.
fn steps(line: &Line<'_>, scale: &Scale, end_ns: u64) -> Vec<Vec<(u64, u64)>> {
    let mut paths: Vec<Vec<(u64, u64)>> = Vec::new();
    let mut ends = line.ends.iter().copied().chain([end_ns]).peekable();
    for (place, (ns, value)) in line.points.iter().enumerate() {
        let (ns, up) = ((*ns).min(end_ns), scale.up(*value));
        let next_ns = line.points.get(place + 1).map_or(end_ns, |(next, _)| (*next).min(end_ns));
        while ends.next_if(|end| *end < ns).is_some() {}
        let known_ns = ends.peek().map_or(next_ns, |end| next_ns.min(*end));
        match paths.last_mut() {
            Some(path) if path.last() == Some(&(ns, up)) => {}
            Some(path) if path.last().is_some_and(|(last, _)| *last == ns) => path.push((ns, up)),
            _ => paths.push(vec![(ns, up)]),
        }
        paths.last_mut().expect("there is one").push((known_ns, up));
    }
    paths
}

fn table(lines: &[&Line<'_>], unit: Unit) -> Table {
    let rows = lines.iter().flat_map(|line| {
        line.points.iter().map(move |(ns, value)| {
            vec![text::moment(*ns), line.name.clone(), written(*value, unit)]
        })
    });
    Table::new(vec!["from", "of", "value"], rows, ROWS_MAX)
}

#[cfg(test)]
mod tests {
    use super::{Line, Scale, steps, written};
    use wrack_history::gate::Unit;

    #[test]
    fn negative_values_are_below_zero() {
        let scale = Scale::over(-250, 900, Unit::Count);
        assert!(scale.up(-250) < scale.up(0) && scale.up(0) < scale.up(900));
        assert_eq!((scale.up(-10_000), scale.up(10_000)), (0, scale.to));
        assert_eq!((scale.value_axis().label)(scale.up(0)), "0");
    }

    #[test]
    fn unknown_values_interrupt_a_line() {
        let scale = Scale::over(0, 9, Unit::Count);
        let check = |ends: &[u64], expected: &[&[(u64, u64)]]| {
            let line = Line { ends: ends.into(), ..Line::new("", vec![(10, 1), (20, 2), (60, 5)]) };
            assert_eq!(steps(&line, &scale, 90), expected);
        };
        let whole = [(10, 1), (20, 1), (20, 2), (60, 2), (60, 5), (90, 5)];
        check(&[], &[&whole]);
        check(&[30, 70], &[&[(10, 1), (20, 1), (20, 2), (30, 2)], &[(60, 5), (70, 5)]]);
        check(&[5, 95], &[&whole]);
    }

    #[test]
    fn numbers_are_written_with_their_unit() {
        let all = [
            (-250_000_000, Unit::Ns),
            (0, Unit::Ns),
            (1_200, Unit::Count),
            (-500_000, Unit::PerMillion),
        ];
        let texts = all.map(|(value, unit)| written(value, unit));
        assert_eq!(texts, ["−250 ms", "0", "1,200", "−50%"]);
    }
}
