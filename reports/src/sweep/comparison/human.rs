//! A comparison for a terminal.

use std::collections::BTreeSet;

use wrack_history::comparison::{Comparison, Point};
use wrack_history::figure::MetricSummary;
use wrack_plain_text::document::{Document, Line, Tone};

use super::{
    answer, axis_name, bound, difference, is_broken, key_metrics, missed_seeds, notes, outcome,
    ranking, reasons, seeds, value_name, value_names,
};
use crate::sweep::figures;
use crate::text;

/// A larger grid shows only PASS or FAIL for each configuration.
const ROWS_MAX: usize = 24;
/// With more axes and metrics than this, a table would not fit 100 columns, so it is split.
const COLUMNS_MAX: usize = 5;

/// The answer, a table, the significant differences, and a command for each kind of result.
pub fn human(comparison: &Comparison) -> Document {
    let headline = Line::from(comparison.standing).text(" ").hang();
    let mut document = Document::from(headline.toned(Tone::Strong, answer(comparison)));
    document.extend(reasons(comparison).into_iter().map(|reason| Line::from(reason).indented()));
    document.blank();
    let size = format!("{} configurations, {} each", comparison.points.len(), seeds(comparison));
    if comparison.axes.len() == 2 && comparison.points.len() > ROWS_MAX {
        document.append(matrix(comparison, &size));
    } else {
        document.push(format!("{size} (medians):"));
        document.append(tables(comparison).indented());
    }
    document.blank();
    for metric in key_metrics(comparison) {
        let ranking = ranking(comparison, &metric.name).filter(|ranking| !ranking.worse.is_empty());
        if let Some(ranking) = ranking {
            let name = Line::from(format!("{}: ", text::metric_name(&metric.name)));
            document.push(name.hang().text(difference(comparison, ranking)));
        }
    }
    document
        .extend(notes(comparison).into_iter().map(|note| Line::from("note: ").hang().text(note)));
    let mut seen = BTreeSet::new();
    for point in &comparison.points {
        let label = match point.meets_everything {
            Some(true) => "a passing run: ",
            Some(false) if is_broken(point) => "a violation:   ",
            Some(false) => "a missed SLO:  ",
            None => "inconclusive:  ",
        };
        if let Some(command) = point.command.as_ref().filter(|_| seen.insert(label)) {
            document.push(Line::from(label).verbatim(command).hang_at(2));
        }
    }
    document
}

fn tables(comparison: &Comparison) -> Document {
    let metrics = key_metrics(comparison);
    let mut parts = metrics.chunks(COLUMNS_MAX - comparison.axes.len());
    let mut document = table(comparison, parts.next().unwrap_or_default());
    for part in parts {
        document.blank();
        document.append(table(comparison, part));
    }
    let sometimes_misses = |point: &Point| {
        point.metrics.iter().any(|metric| (1..point.seeds).contains(&missed_seeds(metric)))
    };
    if comparison.points.iter().any(sometimes_misses) {
        document.push(Line::styled(
            Tone::Faint,
            "* in some seeds, so the median may be within the SLO",
        ));
    }
    document
}

/// A row for each configuration, below the SLO targets.
fn table(comparison: &Comparison, metrics: &[&MetricSummary]) -> Document {
    let axes = 0..comparison.axes.len();
    let mut heading =
        Vec::from_iter(axes.clone().map(|axis| Line::from(axis_name(comparison, axis))));
    heading.extend(metrics.iter().map(|metric| Line::from(figures::heading(&metric.name))));
    heading.push("result".into());
    let mut rows = Vec::new();
    if metrics.iter().any(|metric| metric.objective.is_some()) {
        let labels = axes.map(|axis| String::from(if axis == 0 { "(SLO)" } else { "" }));
        let targets =
            metrics.iter().map(|metric| bound(comparison, &metric.name).unwrap_or_default());
        let cells = labels.chain(targets).chain([String::new()]);
        rows.push(cells.map(|cell| Line::styled(Tone::Faint, cell)).collect());
    }
    for point in &comparison.points {
        let mut row = Vec::from_iter(value_names(comparison, point).into_iter().map(Line::from));
        row.extend(metrics.iter().map(|metric| median(point, &metric.name)));
        row.push(result(point).text(violated(point)));
        rows.push(row);
    }
    let mut document = Document::default();
    document.table(heading, rows);
    document
}

/// `77.2% MISSED`, or `99.5% MISSED*` if only some seeds missed the SLO.
pub(crate) fn median(point: &Point, name: &str) -> Line {
    let Some(metric) = point.metric(name) else { return "–".into() };
    let mut value = metric
        .distribution
        .map_or("–".into(), |all| figures::amount_of(metric, all.median, all.unit));
    if let Some(partial) = figures::partial(metric, point.seeds) {
        value += &format!(" ({partial})");
    }
    match missed_seeds(metric) {
        0 => value.into(),
        missed if missed == point.seeds => Line::styled(Tone::Bad, format!("{value} MISSED")),
        _ => Line::styled(Tone::Bad, format!("{value} MISSED*")),
    }
}

/// ` (linearizable)`, or the number of violated guarantees if there are several.
fn violated(point: &Point) -> String {
    match Vec::from_iter(point.guarantees.iter().filter(|(_, counts)| counts.broken > 0))[..] {
        [] => String::new(),
        [(code, _)] => format!(" ({})", text::name_of(code)),
        ref several => format!(" ({} guarantees)", several.len()),
    }
}

fn result(point: &Point) -> Line {
    Line::styled(Tone::from(point.meets_everything), outcome(point))
}

/// The results of two axes, with the shorter axis across.
fn matrix(comparison: &Comparison, size: &str) -> Document {
    let lengths = [0, 1].map(|axis| comparison.axes[axis].values.len());
    let across = usize::from(lengths[1] <= lengths[0]);
    let down = 1 - across;
    let strides = [lengths[1], 1];
    let mut heading = vec![Line::from(axis_name(comparison, down))];
    heading.extend(
        (0..lengths[across]).map(|column| Line::from(value_name(comparison, across, column))),
    );
    let mut rows = Vec::new();
    for row in 0..lengths[down] {
        let mut cells = vec![Line::from(value_name(comparison, down, row))];
        for column in 0..lengths[across] {
            cells.push(result(&comparison.points[row * strides[down] + column * strides[across]]));
        }
        rows.push(cells);
    }
    let mut table = Document::default();
    table.table(heading, rows);
    let mut document =
        Document::from(format!("{size} (columns: {}):", axis_name(comparison, across)));
    document.append(table.indented());
    document
}
