//! The panels of a comparison: its answer, its curves or heat maps, and each point with its runs.

mod curve;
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
/// Up to this number, the points of two keys also stand side by side.
const SIDE_BY_SIDE_MAX: usize = 8;

#[derive(Template)]
#[template(path = "comparison-story.html")]
struct Story<'a> {
    story: &'a str,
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
    fn table(point: &'a Point) -> figures::Table<'a> {
        figures::Table {
            name: words::label(point),
            metrics: &point.metrics,
            caveats: &point.caveats,
            seeds: point.seeds,
        }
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
    let notes = words::notes(comparison).into_iter().map(|note| format!("Note: {note}"));
    let remarks = words::breaks(comparison).into_iter().chain(notes);
    Head {
        mark: match comparison.standing {
            Standing::AsExpected => Mark::good("ANSWERED"),
            Standing::NotAsExpected => Mark::bad("NOT AS EXPECTED"),
            Standing::Open | Standing::Unknown => Mark::doubt("UNKNOWN"),
        },
        subject: text::clip(&comparison.title, 200),
        seeds: format!("{} points with {} each", comparison.points.len(), words::seeds(comparison)),
        statement: text::full_sentence(&words::answer(comparison)),
        remarks: remarks.map(|remark| text::full_sentence(&remark)).collect(),
    }
}

pub(super) fn panels(sweep: &Sweep, comparison: &Comparison) -> Vec<Panel> {
    let charts = Panel::new("metrics", "Metrics", Audience::Executive, charts(comparison));
    let table = || {
        Panel::new("results", "Side by side", Audience::Executive, grid::side_by_side(comparison))
            .counted("median, and p5 to p95 of the seeds")
    };
    let mut panels = match &comparison.axes[..] {
        [axis] if axis.magnitudes.is_some() => vec![charts, table()],
        axes if axes.len() == 1 || comparison.points.len() <= SIDE_BY_SIDE_MAX => {
            vec![table(), charts]
        }
        _ => vec![
            Panel::new("results", "Results", Audience::Executive, grid::results(comparison)),
            charts,
        ],
    };
    panels.insert(
        0,
        Panel::new("story", "", Audience::Executive, Story { story: &comparison.story }),
    );
    panels.push(Panel::new(
        "points",
        "Each point and its runs",
        Audience::OnCall,
        Points { sweep, comparison },
    ));
    panels.extend(findings::changes(sweep));
    panels.extend(findings::panel(sweep).map(Panel::folded));
    panels
}

fn charts(comparison: &Comparison) -> Charts {
    let (class, legend) = match &comparison.axes[..] {
        [axis] => ("curves", curve::legend(axis)),
        [_, across] if across.values.len() <= NARROW_COLUMNS_MAX => ("maps", grid::LEGEND.into()),
        _ => ("wide-maps", grid::LEGEND.into()),
    };
    let mut all = Charts { charts: Vec::new(), class, legend, constant: Vec::new() };
    for metric in words::metrics(comparison) {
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
        1 => curve::draw(comparison, name)
            .map_or("<p>No seed has a figure.</p>".into(), |it| it.to_string()),
        _ => grid::heat_map(comparison, name).to_string(),
    };
    // The shades of a heat map tell its differences.
    let ranking = words::ranking(comparison, name)
        .filter(|it| comparison.axes.len() == 1 || it.worse.is_empty());
    let difference = ranking.map(|it| words::difference(comparison, it));
    Chart { name: heading(name), bound: bound(comparison, name), drawing, difference }
}

/// The limit of a metric in words, if any point has one.
fn bound(comparison: &Comparison, name: &str) -> Option<String> {
    let of = |point: &Point| Some(point.metric(name)?.objective.as_ref()?.bound.clone());
    let mut bounds = Vec::from_iter(comparison.points.iter().map(of));
    bounds.dedup();
    if bounds.len() > 1 { Some("the limit depends on the point".into()) } else { bounds.pop()? }
}

fn mark(point: &Point) -> Mark {
    let word = words::outcome(point);
    match point.meets_everything {
        Some(true) => Mark::good(word),
        Some(false) if words::is_broken(point) => Mark::bad(word),
        Some(false) => Mark::doubt(word),
        None => Mark { kind: "none", word },
    }
}
