//! A comparison in words, for the page and for a terminal.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;
use wrack_history::comparison::{Boundary, Comparison, Point, Ranking};
use wrack_history::figure::MetricSummary;
use wrack_plain_text::human::document;

use super::figures;
use crate::{text, text_table};

/// A sentence names this many points, and counts the others.
const NAMED_MAX: usize = 8;
/// A terminal shows all objectives, and other metrics up to this number of columns.
const COLUMNS_MIN: usize = 4;

/// The answer, a table of medians, the differences, and the commands of the first point with each result.
pub fn human(comparison: &Comparison) -> String {
    let mut lines = vec![format!("{}: {}", comparison.standing, answer(comparison))];
    lines.extend(breaks(comparison).iter().map(|line| format!("  {line}")));
    lines.extend([String::new(), format!("medians of {}:", seeds(comparison))]);
    lines.extend(text_table::plain(&table(comparison)).lines().map(|line| format!("  {line}")));
    lines.push(String::new());
    let (real, others): (Vec<_>, Vec<_>) =
        comparison.rankings.iter().partition(|one| !one.worse.is_empty());
    lines.extend(real.iter().map(|one| format!("{}: {}", one.metric, difference(comparison, one))));
    if !others.is_empty() {
        let names = Vec::from_iter(others.iter().map(|one| one.metric.as_str()));
        lines.push(format!("no difference that the seeds support: {}", names.join(", ")));
    }
    lines.extend(notes(comparison).iter().map(|note| format!("note: {note}")));
    lines.push(String::new());
    let mut seen = BTreeSet::new();
    for point in comparison.points.iter().filter(|point| seen.insert(outcome(point))) {
        let what = if point.meets_everything.is_none() { "is unknown" } else { outcome(point) };
        lines.extend(point.command.iter().map(|command| format!("a run that {what}: {command}")));
    }
    document(lines)
}

fn table(comparison: &Comparison) -> Vec<Vec<String>> {
    let mut shown = metrics(comparison);
    let is_uniform = |name: &str| ranking(comparison, name).is_none_or(|it| it.worse.is_empty());
    shown.sort_by_key(|metric| metric.objective.is_none() && is_uniform(&metric.name));
    shown.truncate(
        shown.iter().filter(|metric| metric.objective.is_some()).count().max(COLUMNS_MIN),
    );
    let keys = comparison.axes.iter().map(|axis| axis.key.clone());
    let head =
        keys.chain(shown.iter().map(|metric| metric.name.to_string())).chain(["result".into()]);
    let row = |point: &Point| {
        let median = |name: &str| {
            let metric = point.metric(name)?;
            let remark = figures::partial(metric, point.seeds).map(|words| format!(" ({words})"));
            Some(figures::median(&metric.distribution?) + &remark.unwrap_or_default())
        };
        let medians = shown.iter().map(|metric| median(&metric.name).unwrap_or("–".into()));
        point
            .values
            .iter()
            .map(|value| text::label(value))
            .chain(medians)
            .chain([result(point)])
            .collect()
    };
    [head.collect()].into_iter().chain(comparison.points.iter().map(row)).collect()
}

/// One summary of each metric that any point has; objectives come first.
pub(crate) fn metrics(comparison: &Comparison) -> Vec<&MetricSummary> {
    let mut all = Vec::from_iter(comparison.points.iter().flat_map(|point| &point.metrics));
    all.sort_by_key(|metric| metric.objective.is_none());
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

/// `5s`, or `(5s, 3)`.
pub(crate) fn label(point: &Point) -> String {
    tuple(point.values.iter().map(|value| text::label(value)).collect())
}

/// `design.lease = 5s, client.attempts = 3`.
pub(crate) fn settings(comparison: &Comparison, point: &Point) -> String {
    let pairs = comparison.axes.iter().zip(&point.values);
    Vec::from_iter(pairs.map(|(axis, value)| format!("{} = {}", axis.key, text::label(value))))
        .join(", ")
}

fn tuple(parts: Vec<String>) -> String {
    if parts.len() == 1 { parts.concat() } else { format!("({})", parts.join(", ")) }
}

fn labels<'a>(points: impl IntoIterator<Item = &'a Point>) -> String {
    text::list(&text::first_few(points.into_iter().map(label), NAMED_MAX))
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

/// Which points meet everything.
pub(crate) fn answer(comparison: &Comparison) -> String {
    let Comparison { points, axes, .. } = comparison;
    let with = |result| Vec::from_iter(points.iter().filter(|it| it.meets_everything == result));
    let (good, all) = (with(Some(true)), points.len());
    let keys = tuple(axes.iter().map(|axis| axis.key.clone()).collect());
    let answer = match good.len() {
        0 if with(None).is_empty() => format!("none of {all} points meets everything"),
        0 => format!("none of {all} points is known to meet everything"),
        count if count == all => format!("all {all} points meet everything"),
        1 => format!("1 of {all} points meets everything: {keys} = {}", labels(good)),
        count => format!("{count} of {all} points meet everything: {keys} = {}", labels(good)),
    };
    match with(None).len() {
        0 => answer,
        count => format!("{answer}; {count} unknown"),
    }
}

/// For each guarantee that breaks, a line about where it does.
pub(crate) fn breaks(comparison: &Comparison) -> Vec<String> {
    let line = |code: &SmolStr| {
        let is_broken = |point: &&Point| point.guarantees.get(code).is_some_and(|it| it.broken > 0);
        let broken = Vec::from_iter(comparison.points.iter().filter(is_broken));
        let boundaries = comparison.boundaries.iter().filter(|it| it.guarantee == *code);
        let boundaries = text::first_few(boundaries.map(|it| boundary(comparison, it)), NAMED_MAX);
        let (name, all) = (text::name_of(code), comparison.points.len());
        Some(match broken.len() {
            0 => return None,
            count if count == all => format!("{name} breaks at every point"),
            _ if boundaries.is_empty() => format!("{name} breaks with {}", labels(broken)),
            count => format!(
                "{name} breaks at {count} of {all} points, beginning {}",
                boundaries.join("; ")
            ),
        })
    };
    guarantees(comparison).into_iter().filter_map(line).collect()
}

/// `at design.lease = 2s (3 of 30 seeds, none at 3s)`.
fn boundary(comparison: &Comparison, boundary: &Boundary) -> String {
    let (kept, broken) = (&comparison.points[boundary.kept], &comparison.points[boundary.broken]);
    let (count, seeds) =
        (broken.guarantees[&boundary.guarantee].broken, text::counted(broken.seeds, "seeds"));
    format!(
        "at {} ({count} of {seeds}, none at {})",
        settings(comparison, broken),
        kept.values[boundary.axis]
    )
}

/// What the seeds show about a metric.
pub(crate) fn difference(
    comparison: &Comparison,
    Ranking { best, worse, undecided, .. }: &Ranking,
) -> String {
    let named = |indexes: &[usize]| labels(indexes.iter().map(|index| &comparison.points[*index]));
    let best = named(&[*best]);
    match worse.len() {
        0 => "no difference that the seeds support".into(),
        count if count > 1 && count + 1 == comparison.points.len() => {
            format!("{best} is better than all others")
        }
        _ if undecided.is_empty() => format!("{best} is better than {}", named(worse)),
        count if count <= undecided.len() => {
            format!("{best} is shown to be better only than {}", named(worse))
        }
        count => format!(
            "{best} is better than {count} others, but not shown to be better than {}",
            named(undecided)
        ),
    }
}

pub(crate) fn is_broken(point: &Point) -> bool {
    point.guarantees.values().any(|counts| counts.broken > 0)
}

/// The kind of a point's result.
pub(crate) fn outcome(point: &Point) -> &'static str {
    match point.meets_everything {
        Some(true) => "meets everything",
        Some(false) if is_broken(point) => "breaks a guarantee",
        Some(false) => "misses an objective",
        None => "unknown",
    }
}

/// What a point breaks and misses: `misses availability in 3 seeds`.
pub(crate) fn failures(point: &Point) -> Vec<String> {
    let broken =
        point.guarantees.iter().map(|(code, it)| ("breaks", text::name_of(code), it.broken));
    let missed = point
        .metrics
        .iter()
        .filter_map(|it| Some(("misses", it.name.to_string(), it.objective.as_ref()?.missed)));
    let all = broken.chain(missed).filter(|(.., seeds)| *seeds > 0);
    all.map(|(verb, name, seeds)| format!("{verb} {name} in {}", text::counted(seeds, "seeds")))
        .collect()
}

fn result(point: &Point) -> String {
    match &failures(point)[..] {
        [] => outcome(point).into(),
        all => all.join("; "),
    }
}

/// What limits the answer, one line each.
pub(crate) fn notes(comparison: &Comparison) -> Vec<String> {
    let Comparison { points, seeds_needed, .. } = comparison;
    let mut notes = comparison.notes.clone();
    if seeds_min(comparison) < *seeds_needed {
        notes.push(format!(
            "this comparison needs at least {seeds_needed} seeds to show a difference"
        ));
    }
    if metrics(comparison).iter().all(|metric| metric.objective.is_none()) {
        notes.push("there is no objective, so only guarantees count: add an `[[slo]]`".into());
    }
    let unchecked = guarantees(comparison).into_iter().filter(|code| {
        points.iter().any(|point| point.seeds > 0 && !point.guarantees.contains_key(*code))
    });
    if let codes @ [_, ..] = &Vec::from_iter(unchecked)[..] {
        notes.push(format!(
            "each point is judged by its own guarantees; only some have {}",
            text::names_of(codes)
        ));
    }
    let mut alike = BTreeMap::<usize, Vec<&Point>>::new();
    for (earlier, point) in points.iter().filter_map(|it| Some((it.same_runs_as?, it))) {
        alike.entry(earlier).or_insert_with(|| vec![&points[earlier]]).push(point);
    }
    if !alike.is_empty() {
        let sets = text::first_few(alike.into_values().map(labels), NAMED_MAX);
        notes.push(format!("these points had the very same runs: {}", sets.join("; ")));
    }
    let unknown = points.iter().filter(|point| point.meets_everything.is_none());
    notes.extend(text::first_few(
        unknown.map(|it| format!("{} is unknown: {}", label(it), it.doubts.join("; "))),
        3,
    ));
    notes
}
