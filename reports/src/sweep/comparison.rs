//! A comparison in words, for the page and for a terminal.

mod answer;
pub(crate) mod human;
mod names;
mod notes;
mod selection;

use std::collections::BTreeSet;

use wrack_history::comparison::{Comparison, Point, Ranking};
use wrack_history::figure::MetricSummary;
use wrack_history::sort::OrderBy;
use wrack_history::{MetricId, SmolStr};
use wrack_scenario::metric_of;

use super::figures;
use crate::text;
pub(crate) use answer::{answer, difference, reasons};
pub(crate) use names::{axis_name, configuration_name, value_name, value_names};
pub(crate) use notes::notes;

/// The first table has all SLOs, and other metrics up to this number of columns, including the axes.
const COLUMNS_MIN: usize = 4;

/// The metrics of the first table: the SLOs, the least available endpoint, the metrics whose medians differ most, and
/// the prices that differ.
pub(crate) fn key_metrics(comparison: &Comparison) -> Vec<&MetricSummary> {
    let mut all = metrics(comparison);
    let slos = all.iter().filter(|metric| metric.objective.is_some()).count();
    all[slos..].sort_by_cached_key(|metric| similarity_percent(comparison, &metric.name));
    let mut columns = slos.max(COLUMNS_MIN - comparison.axes.len());
    if let Some(worst) = worst_endpoint(comparison, &all[slos..]) {
        all[slos..=slos + worst].rotate_right(1);
        columns = columns.max(slos + 1);
    }
    let is_price = |metric: &&MetricSummary| {
        ["degraded-answers", "replicas"].contains(&metric.name.as_str())
            && similarity_percent(comparison, &metric.name) < 100
    };
    let rest = all.split_off(columns.min(all.len()));
    all.extend(rest.into_iter().filter(is_price));
    all
}

/// The position of the availability of the endpoint that pays most for some configuration. An average would hide that price.
fn worst_endpoint(comparison: &Comparison, metrics: &[&MetricSummary]) -> Option<usize> {
    const NEARLY_ALL_PER_MILLION: u64 = 990_000;
    let lowest = |(position, metric): (usize, &&MetricSummary)| {
        (metric_of(&metric.name) == MetricId::Availability.name()).then_some(())?;
        let all =
            comparison.points.iter().filter_map(|point| point.metric(&metric.name)?.distribution);
        Some((all.map(|all| all.median.number).min()?, position))
    };
    let (share, position) = metrics.iter().enumerate().filter_map(lowest).min()?;
    (share < NEARLY_ALL_PER_MILLION).then_some(position)
}

/// Whether no difference can be significant.
pub(crate) fn has_too_few_seeds(comparison: &Comparison) -> bool {
    seeds_min(comparison) < comparison.seeds_needed
}

/// The best median's cost as a percentage of the worst. Beyond a factor of two, the usual order of metrics decides.
fn similarity_percent(comparison: &Comparison, name: &str) -> u64 {
    let measured = comparison.points.iter().filter_map(|point| point.metric(name)?.distribution);
    let costs = Vec::from_iter(measured.map(|all| all.cost(all.median).number));
    let lowest = costs.iter().copied().min().unwrap_or(0);
    let highest = costs.iter().copied().max().unwrap_or(0);
    lowest.saturating_mul(100).checked_div(highest).unwrap_or(100).max(50)
}

/// One summary of each metric that any point has; objectives come first.
pub(crate) fn metrics(comparison: &Comparison) -> Vec<&MetricSummary> {
    let mut all = Vec::from_iter(comparison.points.iter().flat_map(|point| &point.metrics));
    all.order_by(|metric| metric.objective.is_none());
    let mut seen = BTreeSet::new();
    all.retain(|metric| seen.insert(&metric.name));
    all
}

/// The codes of the guarantees that any point has.
pub(crate) fn guarantees(comparison: &Comparison) -> BTreeSet<&SmolStr> {
    comparison.points.iter().flat_map(|point| point.guarantees.keys()).collect()
}

pub(crate) fn ranking<'a>(comparison: &'a Comparison, metric: &str) -> Option<&'a Ranking> {
    comparison.rankings.iter().find(|ranking| ranking.metric == metric)
}

/// The SLO target of a metric, if any configuration has one.
pub(crate) fn bound(comparison: &Comparison, name: &str) -> Option<String> {
    let target = |point: &Point| Some(point.metric(name)?.objective.as_ref()?.bound.clone());
    let tested = comparison.points.iter().filter(|point| point.seeds > 0);
    let mut targets = Vec::from_iter(tested.map(target));
    targets.dedup();
    if targets.len() > 1 { Some("varies".into()) } else { targets.pop()? }
}

fn seeds_min(comparison: &Comparison) -> u64 {
    comparison.points.iter().map(|point| point.seeds).min().unwrap_or(0)
}

/// `30 seeds`, or `29 to 30 seeds`.
pub(crate) fn seeds(comparison: &Comparison) -> String {
    let most = comparison.points.iter().map(|point| point.seeds).max().unwrap_or(0);
    match seeds_min(comparison) {
        fewest if fewest == most => text::counted(most, "seeds"),
        fewest => format!("{fewest} to {}", text::counted(most, "seeds")),
    }
}

pub(crate) fn is_broken(point: &Point) -> bool {
    point.guarantees.values().any(|counts| counts.broken > 0)
}

/// The number of seeds that missed the metric's SLO, or 0 if the SLO allows that many.
pub(crate) fn missed_seeds(metric: &MetricSummary) -> u64 {
    metric.objective.as_ref().filter(|slo| slo.is_missed()).map_or(0, |slo| slo.missed)
}

/// The result word of a configuration.
pub(crate) fn outcome(point: &Point) -> &'static str {
    match point.meets_everything {
        Some(true) => "PASS",
        Some(false) => "FAIL",
        None => "UNKNOWN",
    }
}

/// ` in 3 of 30 seeds`; empty if the count is all of the configuration's seeds.
pub(crate) fn in_some_seeds(count: u64, point: &Point) -> String {
    if count == point.seeds {
        return String::new();
    }
    format!(" in {count} of {}", text::counted(point.seeds, "seeds"))
}

/// The guarantees that a configuration violates: `linearizable violated in 3 of 30 seeds`.
pub(crate) fn violations(point: &Point) -> Vec<String> {
    let violated = point.guarantees.iter().filter(|(_, counts)| counts.broken > 0);
    violated
        .map(|(code, counts)| text::shown(code) + &in_some_seeds(counts.broken, point))
        .collect()
}

/// Why a configuration fails: its violations, and its missed SLOs.
pub(crate) fn failures(point: &Point) -> Vec<String> {
    let mut failures = violations(point);
    for metric in point.metrics.iter().filter(|metric| missed_seeds(metric) > 0) {
        let name = figures::heading(&metric.name);
        let missed = missed_seeds(metric);
        // The median can be within the SLO unless every seed misses it.
        failures.push(match metric.distribution.filter(|_| missed == point.seeds) {
            Some(all) => format!("{name}: {}", figures::amount_of(metric, all.median, all.unit)),
            None => format!("{name} missed{}", in_some_seeds(missed, point)),
        });
    }
    failures
}
