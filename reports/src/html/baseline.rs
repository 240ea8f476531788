//! Compares a run with a baseline run: settings, guarantees and measurements.
//!
//! A run is a function of scenario, variant, seed and version. If all four are equal, the runs are equal.
//! If only the seed differs, differences may be chance, and the panel says so.

use std::collections::BTreeSet;

use askama::Template;
use wrack_history::gate::{Measured, Unit};
use wrack_history::{Run, shell};
use wrack_plain_text::extent;

use super::about;
use super::charts::Charts;
use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::blast::Blast;
use crate::headline::Headline;
use crate::plot::Chart;
use crate::plot::bins::{Bin, Bins, Quantiles};
use crate::plot::lines::{Line, Lines};
use crate::plot::time::{TimeAxis, tick_label};
use crate::text;

/// Numbers that differ by at most this many thousandths of the larger one count as equal.
const SAME_PER_MILLE: u128 = 10;
const HASH: &str = "Scenario hash";
const CHANGES_CHARS_MAX: usize = 400;

#[derive(Template)]
#[template(path = "baseline.html")]
struct Body<'a> {
    lead: String,
    identity: Vec<[String; 3]>,
    promises: Vec<Row>,
    measured: Vec<Row>,
    charts: Charts<'a>,
}

/// One value of both runs.
struct Row {
    what: String,
    before: String,
    now: String,
    change: String,
    mark: Mark,
}

/// The panel, if there is a baseline.
pub(crate) fn panel(context: &RunContext<'_>, baseline: Option<&Run>) -> Option<Panel> {
    let baseline = baseline?;
    let axis = TimeAxis::of(baseline);
    let bins = Bins::gather(&axis, baseline);
    let identity = identity(baseline, context.run);
    let promises = promises(baseline, context.run);
    let measured = measured(context, baseline, &bins);
    let of_kind = |kind: &str| {
        let rows = promises.iter().chain(&measured);
        rows.filter(|row| row.mark.kind == kind).count()
    };
    let count = format!("{} worse, {} better", of_kind("bad"), of_kind("good"));
    let body = Body {
        lead: lead(baseline, context.run),
        identity,
        promises,
        measured,
        charts: Charts { lead: "", charts: charts(context, baseline) },
    };
    let panel = context.panel("baseline", "Comparison with a baseline", Audience::OnCall, body);
    Some(panel.counted(count))
}

fn lead(baseline: &Run, run: &Run) -> String {
    let name = super::name(baseline);
    if baseline.trace_hash == run.trace_hash && !run.trace_hash.is_empty() {
        return format!("The baseline, {name}, is identical to this run, event for event.");
    }
    let chance = shell::named(match baseline.whole_seed() == run.whole_seed() {
        true => {
            "Both runs have the same seed, so the different settings below cause all other differences."
        }
        false => {
            "The seeds differ, so differences may be chance. `wrack gate` compares many seeds."
        }
    });
    format!("The baseline is {name}. {chance}")
}

/// The settings that differ.
fn identity(baseline: &Run, run: &Run) -> Vec<[String; 3]> {
    type Field = (&'static str, fn(&Run) -> String);
    let fields: [Field; 7] = [
        ("Wrack", |run| text::label(&run.wrack_version)),
        ("Scenario", |run| text::label(&run.scenario)),
        (HASH, |run| text::label(&run.scenario_hash)),
        ("Design", |run| text::label(&run.design)),
        ("Variant", |run| text::label(&run.variant)),
        ("Seed", |run| run.whole_seed().to_string()),
        ("Engine", |run| text::label(&run.engine)),
    ];
    let differ = fields.into_iter().filter(|(_, of)| of(baseline) != of(run));
    let mut rows = Vec::from_iter(differ.map(|(what, of)| [what.into(), of(baseline), of(run)]));
    let changed = [only_in(baseline, run), only_in(run, baseline)];
    if changed.iter().any(|lines| !lines.is_empty()) {
        rows.retain(|[what, ..]| what != HASH);
        let [before, now] = changed.map(|lines| text::clip(&lines.join("; "), CHANGES_CHARS_MAX));
        rows.push(["Lines that differ".into(), before, now]);
    }
    rows
}

/// The lines of a run's scenario that the other's lacks, each with its section.
fn only_in(run: &Run, other: &Run) -> Vec<String> {
    let known = BTreeSet::from_iter(lines(&other.scenario_source));
    lines(&run.scenario_source).filter(|line| !known.contains(line)).collect()
}

fn lines(source: &str) -> impl Iterator<Item = String> {
    let mut section = "";
    let lines = source.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#')).filter_map(move |line| {
        if line.starts_with('[') {
            section = line;
            return None;
        }
        Some(format!("{section} {line}").trim_start().to_owned())
    })
}

/// The verdict and all guarantees of both runs.
fn promises(baseline: &Run, run: &Run) -> Vec<Row> {
    let judgements = baseline.judgements.iter().chain(&run.judgements);
    let codes: BTreeSet<&str> = judgements.map(|one| one.code.as_str()).collect();
    let found = |run: &Run, code: &str| {
        let one = run.judgements.iter().find(|one| one.code == code)?;
        Some((one.verdict.into(), text::paragraph(&extent::observed(run, one).unwrap_or_default())))
    };
    let whole = |run: &Run| Some((Headline::of(run), String::new()));
    let promise = |code| row(&text::name_of(code), found(baseline, code), found(run, code));
    let verdict = row("Verdict", whole(baseline), whole(run));
    [verdict].into_iter().chain(codes.into_iter().map(promise)).collect()
}

/// Compares one guarantee: valid is better than unknown, and unknown is better than invalid.
fn row(what: &str, before: Option<(Headline, String)>, now: Option<(Headline, String)>) -> Row {
    let described = |side: &Option<(Headline, String)>| match side {
        None => "not checked".into(),
        Some((verdict, observed)) if observed.is_empty() => verdict.word().into(),
        Some((verdict, observed)) => format!("{}; {observed}", verdict.word()),
    };
    let mark = match (&before, &now) {
        (Some((before, _)), Some((now, _))) => by_order(now.cmp(before)),
        _ => Mark { kind: "none", word: "different" },
    };
    let (before, now) = (described(&before), described(&now));
    Row { what: what.into(), before, now, change: String::new(), mark }
}

/// Rates an order of the new value against the old one, if lower is better.
fn by_order(order: std::cmp::Ordering) -> Mark {
    match order {
        std::cmp::Ordering::Less => Mark::good("better"),
        std::cmp::Ordering::Equal => Mark { kind: "none", word: "unchanged" },
        std::cmp::Ordering::Greater => Mark::bad("worse"),
    }
}

fn measured(context: &RunContext<'_>, baseline: &Run, bins: &Bins) -> Vec<Row> {
    let run = context.run;
    let blast = Blast::measure(baseline, bins);
    let whole = [&blast.whole, &context.blast.whole];
    let latency = [bins.overall, context.bins.overall];
    let took = |of: fn(&Quantiles) -> u64| latency.map(|one| one.as_ref().map(of));
    let share = |failed: u64, all: u64| (all > 0).then(|| failed * 1_000_000 / all.max(1));
    let both = |of: fn(&Run) -> u64| [baseline, run].map(|run| Some(of(run)));
    let mut rows = vec![
        numbers("Operations", Unit::Count, None, both(|run| run.counts.total())),
        numbers(
            "Unsuccessful requests",
            Unit::PerMillion,
            Some(false),
            whole.map(|whole| share(whole.failed, whole.operations)),
        ),
        numbers("Median latency", Unit::Ns, Some(false), took(|took| took.p50)),
        numbers("p99 latency", Unit::Ns, Some(false), took(|took| took.p99)),
        numbers("Maximum latency", Unit::Ns, Some(false), took(|took| took.max)),
        violations(baseline, run),
        numbers(
            "Faults with an effect",
            Unit::Count,
            None,
            both(|run| run.faults.iter().filter(|fault| fault.effect > 0).count() as u64),
        ),
        numbers(about::messages(run), Unit::Count, None, both(|run| run.messages)),
        numbers("Disk writes", Unit::Count, None, both(|run| run.writes)),
    ];
    rows.extend(objectives(baseline, run));
    rows
}

/// A count that is only a lower bound cannot show that its run is the better one.
fn violations(baseline: &Run, run: &Run) -> Row {
    let extents = [baseline, run].map(extent::all);
    let counts = extents.each_ref().map(|all| all.iter().map(|extent| extent.count).sum::<u64>());
    let mut row = numbers("Violations", Unit::Count, Some(false), counts.map(Some));
    for (side, cell) in [&mut row.before, &mut row.now].into_iter().enumerate() {
        if extents[side].iter().all(|extent| extent.is_complete) {
            continue;
        }
        cell.insert_str(0, "at least ");
        row.change.clear();
        if counts[side] <= counts[1 - side] {
            row.mark = Mark { kind: "none", word: "unknown" };
        }
    }
    row
}

/// Objectives that both runs measured.
fn objectives(baseline: &Run, run: &Run) -> Vec<Row> {
    let of = |run: &Run, name: &str| -> Option<Measured> {
        run.slos.iter().find(|slo| slo.name == name)?.measured
    };
    let common = run.slos.iter().filter_map(|slo| {
        let (before, now) = (of(baseline, &slo.name)?, slo.measured?);
        (before.unit == now.unit).then(|| {
            let both = [before, now].map(|one| Some(one.number));
            numbers(&text::label(&slo.name), now.unit, Some(now.higher_is_better), both)
        })
    });
    common.collect()
}

/// Compares a number. `higher_is_better` is absent if neither direction is better.
fn numbers(
    what: &str,
    unit: Unit,
    higher_is_better: Option<bool>,
    [before, now]: [Option<u64>; 2],
) -> Row {
    let described = |side: Option<u64>| side.map_or("–".into(), |number| number_of(number, unit));
    let (change, mark) = match (before, now) {
        (Some(before), Some(now)) => {
            let (distance, larger) = (before.abs_diff(now), before.max(now));
            let differs = u128::from(distance) * 1_000 > u128::from(larger) * SAME_PER_MILLE;
            let order = if differs { now.cmp(&before) } else { std::cmp::Ordering::Equal };
            let mark = match higher_is_better {
                Some(true) => by_order(order.reverse()),
                Some(false) => by_order(order),
                None if differs => Mark { kind: "none", word: "different" },
                None => by_order(std::cmp::Ordering::Equal),
            };
            (changed(before, now, unit), mark)
        }
        _ => (String::new(), Mark { kind: "none", word: "unknown" }),
    };
    Row { what: what.into(), before: described(before), now: described(now), change, mark }
}

fn number_of(number: u64, unit: Unit) -> String {
    match unit {
        Unit::Ns => text::short_duration(number),
        Unit::Count => text::count(number),
        Unit::PerMillion => text::percent(number),
    }
}

/// `+12 (+40%)`; shares in points.
fn changed(before: u64, now: u64, unit: Unit) -> String {
    let sign = match now.cmp(&before) {
        std::cmp::Ordering::Less => "−",
        std::cmp::Ordering::Equal => return "–".into(),
        std::cmp::Ordering::Greater => "+",
    };
    let distance = before.abs_diff(now);
    if unit == Unit::PerMillion {
        return format!("{sign}{}.{:02} points", distance / 10_000, distance % 10_000 / 100);
    }
    let share = u128::from(distance) * 100 / u128::from(before.max(1));
    let share = (before > 0 && (1..10_000).contains(&share)).then(|| format!(" ({sign}{share}%)"));
    format!("{sign}{}{}", number_of(distance, unit), share.unwrap_or_default())
}

/// Charts of both runs over the time axis of the new one.
fn charts(context: &RunContext<'_>, baseline: &Run) -> Vec<Chart> {
    let width_ns = context.bins.width_ns;
    let before = Bins::within(&context.axis, width_ns, baseline);
    let line = |name: &str, bins: &Bins, of: fn(&Bin) -> u64| {
        Line::new(name, Vec::from_iter(bins.iter().map(|(ns, bin)| (ns, of(bin) as i64))))
    };
    let both = |of: fn(&Bin) -> u64| {
        vec![line("this run", &context.bins, of), line("baseline", &before, of)]
    };
    let served = context.lines(Lines {
        id: "baseline-served",
        title: &format!("Successful requests per {}", tick_label(width_ns)),
        caption: "A request counts when it completes. The shaded faults belong to this run.",
        unit: Unit::Count,
        limit: None,
        lines: both(|bin| bin.ok),
    });
    let slow = context.lines(Lines {
            id: "baseline-latency",
            title: "p99 latency",
            caption: "A request is plotted at its scheduled start, and an interval without requests shows 0. \
                      The shaded faults belong to this run.",
            unit: Unit::Ns,
            limit: None,
            lines: both(|bin| bin.latency.map_or(0, |latency| latency.p99)),
        },
    );
    [served, slow].into_iter().flatten().collect()
}
