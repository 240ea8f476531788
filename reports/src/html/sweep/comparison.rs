//! The panels of a comparison: its answer, its curves or heat maps, and each point with its runs.

pub(crate) mod curve;
mod grid;

use askama::Template;
use wrack_history::comparison::{Comparison, Point};
use wrack_history::figure::MetricSummary;
use wrack_history::gameday::Standing;

use super::{Head, figures, findings};
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::sweep::figures::{heading, median};
use crate::sweep::{Sweep, SweepFinding, comparison as words};
use crate::text;

/// With more columns, a heat map takes the whole width.
const NARROW_COLUMNS_MAX: usize = 5;
/// Up to this number, each configuration has a row in the first table. A larger grid is a matrix.
const ROWS_MAX: usize = 12;

#[derive(Template)]
#[template(path = "comparison-story.html")]
struct Story<'a> {
    story: &'a str,
    notes: Vec<String>,
}

#[derive(Template)]
#[template(path = "comparison-charts.html")]
struct Charts {
    charts: Vec<Chart>,
    class: &'static str,
    legend: String,
    /// The metrics that have one figure in all runs, with that figure.
    constant: Vec<String>,
}

struct Chart {
    name: String,
    bound: Option<String>,
    /// HTML.
    drawing: String,
    difference: Option<String>,
}

#[derive(Template)]
#[template(path = "comparison-points.html")]
struct Points<'a> {
    sweep: &'a Sweep,
    comparison: &'a Comparison,
}

impl<'a> Points<'a> {
    fn table(&self, point: &'a Point) -> figures::Table<'a> {
        figures::Table {
            name: words::configuration_name(self.comparison, point),
            metrics: &point.metrics,
            caveats: &point.caveats,
            seeds: point.seeds,
        }
    }

    fn name_at(&self, index: &usize) -> String {
        words::configuration_name(self.comparison, &self.comparison.points[*index])
    }

    /// The guarantees that held in all its seeds.
    fn kept(point: &Point) -> Option<String> {
        let kept = point.guarantees.iter().filter(|(_, it)| it.broken + it.unknown == 0);
        let codes = Vec::from_iter(kept.map(|(code, _)| code));
        (!codes.is_empty()).then(|| text::names_of(&codes))
    }

    fn findings(&self, point: &Point) -> Vec<&SweepFinding> {
        self.sweep.findings.iter().filter(|finding| finding.scenario == point.scenario).collect()
    }
}

pub(super) fn head(comparison: &Comparison) -> Head {
    let count = comparison.points.len();
    Head {
        mark: match comparison.standing {
            Standing::AsExpected => Mark::good("PASS"),
            Standing::NotAsExpected => Mark::bad("FAIL"),
            Standing::Open | Standing::Unknown => Mark::doubt("UNKNOWN"),
        },
        subject: text::clip(&comparison.title, 200),
        seeds: format!("{count} configurations, {} each", words::seeds(comparison)),
        statement: words::answer(comparison),
        remarks: words::reasons(comparison),
    }
}

pub(super) fn panels(sweep: &Sweep, comparison: &Comparison) -> Vec<Panel> {
    let mut panels = Vec::new();
    let mut metrics = words::metrics(comparison);
    let has_one_axis = comparison.axes.len() == 1;
    if has_one_axis && comparison.axes[0].magnitudes.is_some() && !metrics.is_empty() {
        let leading = words::key_metrics(comparison);
        metrics.retain(|metric| !leading.contains(metric));
        let title = format!("Effect of {}", words::axis_name(comparison, 0));
        panels.push(Panel::new("curves", title, Audience::Executive, charts(comparison, &leading)));
    }
    let is_small = has_one_axis || comparison.points.len() <= ROWS_MAX;
    let results = if is_small { grid::overview(comparison) } else { grid::results(comparison) };
    let medians = format!("medians of {}", words::seeds(comparison));
    panels.push(Panel::new("results", "Results", Audience::Executive, results).counted(medians));
    let story = Story { story: &comparison.story, notes: words::notes(comparison) };
    panels.push(Panel::new("story", "What was tested", Audience::Executive, story));
    panels.extend(findings::changes(sweep));
    if !metrics.is_empty() {
        let charts = charts(comparison, &metrics);
        panels.push(Panel::new("metrics", "Metrics in detail", Audience::OnCall, charts).folded());
    }
    let points = Points { sweep, comparison };
    panels.push(
        Panel::new("points", "Configurations and their runs", Audience::OnCall, points).folded(),
    );
    let is_folded = sweep.findings.iter().all(|finding| finding.expected);
    panels.extend(findings::panel(sweep).map(|panel| Panel { is_folded, ..panel }));
    panels
}

fn charts(comparison: &Comparison, metrics: &[&MetricSummary]) -> Charts {
    let (class, legend) = match &comparison.axes[..] {
        [axis] => ("curves", curve::legend(axis)),
        [_, across] if across.values.len() <= NARROW_COLUMNS_MAX => ("maps", grid::LEGEND.into()),
        _ => ("wide-maps", grid::LEGEND.into()),
    };
    let mut all = Charts { charts: Vec::new(), class, legend, constant: Vec::new() };
    for metric in metrics {
        match constant(comparison, metric).filter(|_| metric.objective.is_none()) {
            Some(figure) => all.constant.push(format!("{} is {figure}", heading(&metric.name))),
            None => all.charts.push(chart(comparison, &metric.name)),
        }
    }
    all
}

/// The figure in words, if all runs have the same.
fn constant(comparison: &Comparison, metric: &MetricSummary) -> Option<String> {
    let all = metric.distribution.filter(|all| all.min == all.max)?;
    let is_same = |point: &Point| {
        point.seeds == all.seeds
            && point.metric(&metric.name).is_some_and(|it| it.distribution == Some(all))
    };
    comparison.points.iter().all(is_same).then(|| median(&all))
}

fn chart(comparison: &Comparison, name: &str) -> Chart {
    let drawing = match comparison.axes.len() {
        1 => {
            curve::draw(comparison, name).map_or("<p>Not measured.</p>".into(), |it| it.to_string())
        }
        _ => grid::heat_map(comparison, name).to_string(),
    };
    // The shades of a heat map tell its differences.
    let ranking = words::ranking(comparison, name)
        .filter(|it| comparison.axes.len() == 1 || it.worse.is_empty())
        // A note says once that there are too few seeds.
        .filter(|it| !it.worse.is_empty() || !words::has_too_few_seeds(comparison));
    let difference = ranking.map(|it| words::difference(comparison, it));
    Chart { name: heading(name), bound: bound(comparison, name), drawing, difference }
}

/// `SLO at least 99%`.
fn bound(comparison: &Comparison, name: &str) -> Option<String> {
    words::bound(comparison, name).map(|target| format!("SLO {target}"))
}

fn mark(point: &Point) -> Mark {
    let word = words::outcome(point);
    match point.meets_everything {
        Some(true) => Mark::good(word),
        Some(false) => Mark::bad(word),
        None => Mark::doubt(word),
    }
}
