//! Tables whose cells lead to points: the overview, and heat maps for two keys.

use askama::Template;
use wrack_history::comparison::{Comparison, Point};
use wrack_scenario::ALTERNATIVE;

use super::{bound, mark};
use crate::html::mark::Mark;
use crate::sweep::{comparison as words, figures};
use crate::text;

pub(super) const LEGEND: &str = "Each cell shows the median, and p5 to p95 over the seeds. Green cells meet the SLO, and red \
                                 cells miss it. Without an SLO, darker cells are significantly worse than the best one.";
/// The classes of cells that are worse than the best one, from slightly to most.
const SHADES: [&str; 5] = ["heat-1", "heat-2", "heat-3", "heat-4", "heat-5"];

#[derive(Template)]
#[template(path = "comparison-grid.html")]
pub(super) struct Grid {
    name: String,
    /// What the rows are, and what the columns are.
    down: Vec<String>,
    across: Option<String>,
    columns: Vec<Heading>,
    rows: Vec<(Vec<Heading>, Vec<Cell>)>,
}

/// A name, and a line below it.
type Heading = (String, Option<String>);

#[derive(Default)]
struct Cell {
    /// The index of its point.
    point: usize,
    class: &'static str,
    mark: Option<Mark>,
    text: String,
    details: Vec<String>,
}

/// A row for each configuration, with its result and its key metrics.
pub(super) fn overview(comparison: &Comparison) -> Grid {
    let metrics = words::key_metrics(comparison);
    let mut columns = vec![("result".into(), None)];
    columns.extend(metrics.iter().map(|metric| metric_heading(comparison, &metric.name)));
    columns.push(("guarantees".into(), None));
    let mut rows = Vec::new();
    for (index, point) in comparison.points.iter().enumerate() {
        let mut cells = vec![Cell { details: Vec::new(), ..result(point) }];
        cells.extend(metrics.iter().map(|metric| median(point, &metric.name)));
        cells.push(all_guarantees(point));
        let cells = cells.into_iter().map(|cell| Cell { point: index, ..cell });
        rows.push((value_headings(comparison, point), cells.collect()));
    }
    let down = (0..comparison.axes.len()).map(|axis| words::axis_name(comparison, axis));
    Grid {
        name: "Results by configuration".into(),
        down: down.collect(),
        across: None,
        columns,
        rows,
    }
}

/// Which combinations of two keys pass, and why the others fail.
pub(super) fn results(comparison: &Comparison) -> Grid {
    of_two_keys(comparison, "Results by configuration", cells(comparison, result))
}

pub(super) fn heat_map(comparison: &Comparison, metric: &str) -> Grid {
    of_two_keys(comparison, metric, shaded(comparison, metric))
}

fn of_two_keys(comparison: &Comparison, name: &str, cells: Vec<Cell>) -> Grid {
    let width = comparison.axes[1].values.len();
    let mut cells = cells.into_iter();
    let heading = |point: &Point, axis| value_headings(comparison, point).swap_remove(axis);
    let row = |first: &Point| (vec![heading(first, 0)], cells.by_ref().take(width).collect());
    Grid {
        name: name.into(),
        down: vec![words::axis_name(comparison, 0)],
        across: Some(words::axis_name(comparison, 1)),
        columns: comparison.points[..width].iter().map(|point| heading(point, 1)).collect(),
        rows: comparison.points.iter().step_by(width).map(row).collect(),
    }
}

fn metric_heading(comparison: &Comparison, name: &str) -> Heading {
    (figures::heading(name), bound(comparison, name))
}

/// A heading for each axis. An alternative's title goes below its name, unless it is the name.
fn value_headings(comparison: &Comparison, point: &Point) -> Vec<Heading> {
    let mut headings = Vec::new();
    for (axis, name) in comparison.axes.iter().zip(words::value_names(comparison, point)) {
        let title =
            point.title.as_deref().filter(|title| axis.key == ALTERNATIVE && *title != name);
        headings.push((name, title.map(text::paragraph)));
    }
    headings
}

fn cells(comparison: &Comparison, cell: impl Fn(&Point) -> Cell) -> Vec<Cell> {
    comparison.points.iter().enumerate().map(|(point, it)| Cell { point, ..cell(it) }).collect()
}

fn result(point: &Point) -> Cell {
    let mark = mark(point);
    Cell { class: mark.kind, mark: Some(mark), details: words::failures(point), ..Cell::default() }
}

fn all_guarantees(point: &Point) -> Cell {
    if words::is_broken(point) {
        return Cell { class: "bad", text: words::violations(point).join(", "), ..Cell::default() };
    }
    let Some(unknown) = point.guarantees.values().map(|counts| counts.unknown).max() else {
        return Cell { text: "not checked".into(), ..Cell::default() };
    };
    if unknown > 0 {
        let text = format!("unknown{}", words::in_some_seeds(unknown, point));
        return Cell { class: "doubt", text, ..Cell::default() };
    }
    Cell { class: "good", text: format!("{} passed", point.guarantees.len()), ..Cell::default() }
}

/// The median of a metric, in the colour of its SLO's result.
fn median(point: &Point, name: &str) -> Cell {
    let mut cell = Cell { details: vec!["not measured".into()], ..Cell::default() };
    let Some(metric) = point.metric(name) else { return cell };
    if let Some(all) = metric.distribution {
        cell.text = figures::amount_of(metric, all.median, all.unit);
        cell.details = Vec::from_iter(figures::partial(metric, point.seeds));
    }
    let Some(slo) = &metric.objective else { return cell };
    cell.class = "good";
    if slo.unknown > 0 {
        cell.class = "doubt";
        cell.details.push(format!("unknown{}", words::in_some_seeds(slo.unknown, point)));
    }
    if slo.missed > 0 {
        cell.class = "bad";
        cell.details.push(format!("missed{}", words::in_some_seeds(slo.missed, point)));
    }
    if let Some(share) = slo.over_seeds {
        cell.class = match share.met {
            Some(true) => "good",
            Some(false) => "bad",
            None => "doubt",
        };
    }
    cell
}

fn median_with_band(point: &Point, name: &str) -> Cell {
    let mut cell = median(point, name);
    let distribution = point.metric(name).and_then(|metric| metric.distribution);
    if let Some(all) = distribution.filter(|all| figures::band(all) != figures::median(all)) {
        cell.details.insert(0, figures::band(&all));
    }
    cell
}

/// The cells of a metric, shaded by the distance of their median from the best one.
fn shaded(comparison: &Comparison, name: &str) -> Vec<Cell> {
    let mut cells = cells(comparison, |point| median_with_band(point, name));
    let Some(ranking) = words::ranking(comparison, name) else { return cells };
    let median = |index: usize| {
        let all = comparison.points[index].metric(name).and_then(|metric| metric.distribution);
        all.map_or(0, |all| all.cost(all.median).number)
    };
    let distance = |index: &usize| median(*index).abs_diff(median(ranking.best));
    let farthest = ranking.worse.iter().map(distance).max().unwrap_or(0);
    // Shades follow the factor over the best cost. The strongest needs about 2, so that small differences look small.
    let base = Some(median(ranking.best)).filter(|cost| *cost > 0).unwrap_or(farthest.max(1));
    let logarithm = |distance: u64| libm::log1p(distance as f64 / base as f64);
    for index in &ranking.worse {
        let strength = logarithm(distance(index)) / logarithm(farthest.max(base));
        if cells[*index].class.is_empty() {
            cells[*index].class = SHADES[(strength * (SHADES.len() - 1) as f64).round() as usize];
        }
    }
    cells
}
