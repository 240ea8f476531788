//! Tables whose cells lead to points: all figures side by side, and heat maps for two keys.

use askama::Template;
use wrack_history::comparison::{Comparison, GuaranteeCounts, Point};
use wrack_scenario::ALTERNATIVE;

use super::{bound, mark};
use crate::html::mark::Mark;
use crate::sweep::{comparison as words, figures};
use crate::text;

pub(super) const LEGEND: &str = "Each cell has the median, and p5 to p95 of the seeds. Only cells that the seeds show to be \
                                 worse than the best one are shaded: the stronger, the worse.";
/// The classes of cells that are worse than the best one, from slightly to most.
const SHADES: [&str; 5] = ["heat-1", "heat-2", "heat-3", "heat-4", "heat-5"];

#[derive(Template)]
#[template(path = "comparison-grid.html")]
pub(super) struct Grid {
    name: String,
    /// What the rows are, and what the columns are.
    down: String,
    across: String,
    columns: Vec<Heading>,
    rows: Vec<(Heading, Vec<Cell>)>,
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
    /// In how many seeds the objective is missed.
    miss: Option<String>,
}

/// A column for each point.
pub(super) fn side_by_side(comparison: &Comparison) -> Grid {
    let results = cells(comparison, |point| Cell { details: Vec::new(), ..result(point) });
    let mut rows = vec![(("result".into(), None), results)];
    for metric in words::metrics(comparison) {
        let heading = (figures::heading(&metric.name), bound(comparison, &metric.name));
        rows.push((heading, shaded(comparison, &metric.name)));
    }
    for code in words::guarantees(comparison) {
        let verdicts = cells(comparison, |point| guarantee(point.guarantees.get(code)));
        rows.push(((text::name_of(code), None), verdicts));
    }
    let heading =
        |point: &Point| (words::label(point), point.title.as_deref().map(text::paragraph));
    Grid {
        name: "All points".into(),
        down: "metric or guarantee".into(),
        across: words::keys(comparison),
        columns: comparison.points.iter().map(heading).collect(),
        rows,
    }
}

/// Which combinations of two keys meet everything.
pub(super) fn results(comparison: &Comparison) -> Grid {
    let mut grid = of_two_keys(comparison, "All points", cells(comparison, result));
    if grid.down == ALTERNATIVE {
        for ((_, below), cells) in &mut grid.rows {
            *below = comparison.points[cells[0].point].title.as_deref().map(text::paragraph);
        }
    }
    grid
}

pub(super) fn heat_map(comparison: &Comparison, metric: &str) -> Grid {
    of_two_keys(comparison, metric, shaded(comparison, metric))
}

fn of_two_keys(comparison: &Comparison, name: &str, cells: Vec<Cell>) -> Grid {
    let (down, across, mut cells) = (&comparison.axes[0], &comparison.axes[1], cells.into_iter());
    let heading = |value: &String| (text::label(value), None);
    let row = |value| (heading(value), cells.by_ref().take(across.values.len()).collect());
    Grid {
        name: name.into(),
        down: down.key.clone(),
        across: across.key.clone(),
        columns: across.values.iter().map(heading).collect(),
        rows: down.values.iter().map(row).collect(),
    }
}

fn cells(comparison: &Comparison, cell: impl Fn(&Point) -> Cell) -> Vec<Cell> {
    comparison.points.iter().enumerate().map(|(point, it)| Cell { point, ..cell(it) }).collect()
}

fn result(point: &Point) -> Cell {
    let mark = mark(point);
    Cell { class: mark.kind, mark: Some(mark), details: words::failures(point), ..Cell::default() }
}

fn guarantee(counts: Option<&GuaranteeCounts>) -> Cell {
    let (mark, seeds) = match counts {
        None => return Cell { details: vec!["not checked".into()], ..Cell::default() },
        Some(counts) if counts.broken > 0 => (Mark::bad("broken"), counts.broken),
        Some(counts) if counts.unknown > 0 => (Mark::doubt("unknown"), counts.unknown),
        Some(_) => return Cell { mark: Some(Mark::good("kept")), ..Cell::default() },
    };
    Cell {
        mark: Some(mark),
        details: vec![format!("in {}", text::counted(seeds, "seeds"))],
        ..Cell::default()
    }
}

fn figure(point: &Point, name: &str) -> Cell {
    let Some((metric, all)) = point.metric(name).and_then(|it| Some((it, it.distribution?))) else {
        return Cell { details: vec!["no figure".into()], ..Cell::default() };
    };
    let (missed, unknown) = metric.objective.as_ref().map_or((0, 0), |it| (it.missed, it.unknown));
    let counted = |word, seeds| (seeds > 0).then(|| format!("{word} {seeds}/{}", point.seeds));
    let details = [
        Some(figures::band(&all)).filter(|band| *band != figures::median(&all)),
        figures::partial(metric, point.seeds),
        counted("unknown", unknown),
    ];
    Cell {
        text: figures::median(&all),
        details: details.into_iter().flatten().collect(),
        miss: counted("missed", missed),
        ..Cell::default()
    }
}

/// The cells of a metric, shaded by the distance of their median from the best one.
fn shaded(comparison: &Comparison, name: &str) -> Vec<Cell> {
    let mut cells = cells(comparison, |point| figure(point, name));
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
        cells[*index].class = SHADES[(strength * (SHADES.len() - 1) as f64).round() as usize];
    }
    cells
}
