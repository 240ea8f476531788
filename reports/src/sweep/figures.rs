//! The distributions of a sweep's figures: in words, as a table for a terminal, and as CSV.

use std::collections::BTreeMap;

use wrack_history::MetricId;
use wrack_history::figure::{Amount, Attainment, MetricSummary, Quantiles};
use wrack_history::gate::Unit;
use wrack_plain_text::document::{Document, Line};

use super::{Sweep, SweepGroup};
use crate::{plain, text};

/// The headings of [`row`].
pub(crate) const HEADINGS: [&str; 8] =
    ["metric", "min", "p5", "median", "p95", "max", "SLO met", "worst seed"];

/// The columns of the CSV, after one for each compared key.
const COLUMNS: [&str; 19] = [
    "scenario",
    "variant",
    "metric",
    "seeds",
    "unit",
    "seeds_measured",
    "min",
    "p5",
    "median",
    "p95",
    "max",
    "lower_bounds",
    "limit",
    "met",
    "missed",
    "unknown",
    "share_met",
    "worst_seed",
    "command",
];

/// `12 ms`, `≥ 1.5 s`, `99.95%`. Rounding gives neither 0% nor 100%.
pub(crate) fn amount(amount: Amount, unit: Unit) -> String {
    amount_beside(amount, unit, None)
}

/// The same on its side of the limit of its metric, if that has one.
pub(crate) fn amount_of(metric: &MetricSummary, amount: Amount, unit: Unit) -> String {
    amount_beside(amount, unit, metric.objective.as_ref().and_then(|objective| objective.limit))
}

fn amount_beside(Amount { number, at_least }: Amount, unit: Unit, limit: Option<u64>) -> String {
    let words = text::quantity(number, unit, limit);
    if at_least { format!("≥ {words}") } else { words }
}

/// The name of a metric, with its unit if the number does not show it.
pub(crate) fn heading(metric: &str) -> String {
    let name = text::metric_name(metric);
    match MetricId::from_name(wrack_scenario::metric_of(metric)) {
        Some(MetricId::DbReads | MetricId::RetryAmplification | MetricId::WriteAmplification) => {
            format!("{name} (%)")
        }
        Some(MetricId::Throughput) => format!("{name} (requests/s)"),
        _ => name,
    }
}

/// The median in words.
pub(crate) fn median(all: &Quantiles) -> String {
    amount(all.median, all.unit)
}

/// The 5th to the 95th percentile in words.
pub(crate) fn band(all: &Quantiles) -> String {
    let [low, high] = [all.p5, all.p95].map(|one| amount(one, all.unit));
    if low == high { low } else { format!("{low} to {high}") }
}

/// `only 3 seeds`, unless all have the figure.
pub(crate) fn partial(metric: &MetricSummary, seeds: u64) -> Option<String> {
    let measured = metric.distribution?.seeds;
    (measured < seeds).then(|| format!("only {}", text::counted(measured, "seeds")))
}

/// The cells of a metric, in a group with this number of seeds.
pub(crate) fn row(metric: &MetricSummary, seeds: u64) -> Vec<String> {
    let remark = partial(metric, seeds).map(|words| format!(" ({words})")).unwrap_or_default();
    let amounts =
        metric.distribution.map(|all| all.amounts().map(|one| amount_of(metric, one, all.unit)));
    let met = metric
        .objective
        .as_ref()
        .map(|it| format!("{} of {seeds} ({}%)", it.met, it.met * 100 / seeds.max(1)));
    let mut cells = vec![format!("{}{remark}", heading(&metric.name))];
    cells.extend(amounts.unwrap_or_else(|| ["–"; 5].map(Into::into)));
    cells.extend([met.unwrap_or_default(), metric.worst_seed.to_string()]);
    cells
}

/// The table of these metrics, with the command of each objective's worst seed, or else that of the first metric.
pub fn human(metrics: &[&MetricSummary], seeds: u64) -> Document {
    let mut document = Document::default();
    if metrics.is_empty() {
        return document;
    }
    let rows =
        metrics.iter().map(|metric| row(metric, seeds).into_iter().map(Line::from).collect());
    document.table(HEADINGS.map(Line::from).into(), rows.collect());
    let mut commands = BTreeMap::<&String, Vec<String>>::new();
    for (index, metric) in metrics.iter().enumerate() {
        if let Some(command) =
            metric.command.as_ref().filter(|_| index == 0 || metric.objective.is_some())
        {
            commands.entry(command).or_default().push(text::metric_name(&metric.name));
        }
    }
    for (command, names) in commands {
        document.push(Line::from(format!("worst {}: ", names.join(", "))).verbatim(command));
    }
    document
}

/// A line for each metric of each group, below a header. Numbers are seconds, ratios or counts.
pub fn csv(sweep: &Sweep) -> Vec<u8> {
    const TO_MEMORY: &str = "writing to memory succeeds";
    let mut to = csv::Writer::from_writer(Vec::new());
    let keys =
        sweep.comparison.iter().flat_map(|it| &it.axes).map(|axis| format!("set {}", axis.key));
    to.write_record(keys.chain(COLUMNS.map(String::from))).expect(TO_MEMORY);
    for (index, group) in sweep.groups.iter().enumerate() {
        for metric in &group.metrics {
            let values = sweep.comparison.iter().flat_map(|it| it.points[index].values.clone());
            let cells = values.chain(csv_row(group, metric));
            to.write_record(cells.map(|cell| plain::cell(&cell))).expect(TO_MEMORY);
        }
    }
    to.into_inner().expect(TO_MEMORY)
}

fn csv_row(group: &SweepGroup, metric: &MetricSummary) -> Vec<String> {
    let limit = metric.objective.as_ref().and_then(|objective| objective.limit);
    let judged =
        metric.objective.as_ref().map(|Attainment { met, missed, unknown, share, .. }| {
            [met.to_string(), missed.to_string(), unknown.to_string(), share.to_string()]
        });
    let mut cells = vec![
        group.scenario.clone(),
        group.variant.clone(),
        metric.name.to_string(),
        group.seeds.to_string(),
    ];
    cells.extend(metric.distribution.map(|all| csv_numbers(&all, limit)).unwrap_or_default());
    cells.extend(judged.unwrap_or_default());
    cells.extend([metric.worst_seed.to_string(), metric.command.clone().unwrap_or_default()]);
    cells
}

/// The columns from `unit` to `limit`.
fn csv_numbers(all: &Quantiles, limit: Option<u64>) -> [String; 9] {
    let (unit, scale) = match all.unit {
        Unit::Ns => ("seconds", 1e9),
        Unit::PerMillion => ("ratio", 1e6),
        Unit::Count => ("count", 1.0),
    };
    let number = |number: u64| (number as f64 / scale).to_string();
    let [min, p5, median, p95, max] = all.amounts().map(|amount| number(amount.number));
    let bounds =
        all.amounts().into_iter().zip(&HEADINGS[1..]).filter(|(amount, _)| amount.at_least);
    let bounds = Vec::from_iter(bounds.map(|(_, name)| *name)).join(" ");
    [
        unit.into(),
        all.seeds.to_string(),
        min,
        p5,
        median,
        p95,
        max,
        bounds,
        limit.map(number).unwrap_or_default(),
    ]
}
