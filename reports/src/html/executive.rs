//! The Executive view of a run: what users would have experienced, for how long, and what it cost.
//!
//! It names no node, guarantee or command.

use std::collections::BTreeMap;

use askama::Template;
use wrack_guarantees::Code;
use wrack_history::extent::Extent;
use wrack_history::gate::Unit;
use wrack_history::mechanism::Mechanism;
use wrack_history::objective_chart::Blame;
use wrack_history::run::Slo;
use wrack_history::served::{
    Demand, Pacing, availability, due, longest_recovery, time_without_service,
};
use wrack_history::setting::percent;
use wrack_history::{FaultKind, Run, Verdict};
use wrack_plain_text::{extent, objective};
use wrack_scenario::slo::{Alerting, PERIOD_DAYS};

use super::context::RunContext;
use super::impact::{self, Tile};
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::error_budget::Traffic;
use crate::headline::Headline;
use crate::text;

/// The number of intervals in the status strip.
const INTERVALS: u64 = 40;

#[derive(Template)]
#[template(path = "executive.html")]
struct Executive {
    title: String,
    /// Whether the title is the title of the page.
    is_alone: bool,
    result: Mark,
    statement: String,
    scope: String,
    tiles: Vec<Tile>,
    is_valid: bool,
    /// The CSS class of each interval; empty if nothing went wrong.
    strip: Vec<&'static str>,
    is_strip_complete: bool,
    length: String,
    slos: Vec<SloRow>,
}

struct SloRow {
    name: String,
    result: Mark,
    value: String,
    target: String,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    let run = context.run;
    let mut damage = extent::all(run);
    damage.retain(|extent| !extent::is_outage(extent));
    let tiles = [
        Some(correctness(run, &damage)),
        impact::unsuccessful_requests(run),
        impact::downtime(run).filter(|_| context.timed),
        impact::recovery(run)
            .filter(|_| longest_recovery(run).is_some_and(|recovery| recovery.was_needed()))
            // Going back to a level of service that misses the SLO is no recovery.
            .filter(|_| !misses_without_faults(run))
            .map(|tile| Tile { words: "measured from the end of the disruption".into(), ..tile }),
        budget(run),
        impact::first_page(run),
    ];
    let title = [&run.title, &run.scenario].into_iter().find(|title| !title.is_empty());
    let body = Executive {
        title: title.map_or("Recorded history".into(), |title| text::clip(title, 200)),
        is_alone: context.prefix.is_empty(),
        result: match Headline::of(run) {
            Headline::Valid => Mark::good("VALID"),
            Headline::Unknown => Mark::doubt("UNKNOWN"),
            Headline::Missed => Mark::bad("MISSED"),
            Headline::Invalid => Mark::bad("INVALID"),
        },
        statement: statement(run),
        scope: scope(context),
        tiles: tiles.into_iter().flatten().collect(),
        is_valid: Headline::of(run) == Headline::Valid,
        strip: if context.timed { strip(run, &damage) } else { Vec::new() },
        is_strip_complete: damage.iter().all(|extent| extent.is_complete),
        length: text::short_duration(length_ns(run)),
        slos: objective::worst_first(run).into_iter().map(|(_, slo)| slo_row(slo)).collect(),
    };
    context.panel("summary", "", Audience::ExecutiveOnly, body)
}

fn statement(run: &Run) -> String {
    let mut sentences = Vec::<String>::new();
    for harm in extent::all(run).iter().map(|extent| harm(run, extent)) {
        if !sentences.iter().any(|sentence| sentence == harm) {
            sentences.push(harm.into());
        }
    }
    let down_ns: u64 =
        time_without_service(run).iter().map(|outage| outage.to_ns - outage.from_ns).sum();
    if Headline::of(run) == Headline::Missed && down_ns > 0 {
        sentences.push(format!(
            "Users were without service for {} of this test.",
            text::short_duration(down_ns)
        ));
    }
    let count = |met| run.slos.iter().filter(|slo| slo.met == met).count();
    sentences.extend(match (count(Some(false)), run.slos.len()) {
        (_, 0) => None,
        (0, _) if count(None) > 0 => {
            Some("Not every service level objective (SLO) could be measured.".into())
        }
        (0, _) => Some("The service met every service level objective (SLO).".into()),
        (_, 1) => Some("The service missed its service level objective (SLO).".into()),
        (missed, all) => Some(format!(
            "The service missed {missed} of its {all} service level objectives (SLOs)."
        )),
    });
    let mut mechanisms = run.picture.objectives.iter().flat_map(|chart| &chart.mechanisms);
    if mechanisms.any(|mechanism| matches!(mechanism, Mechanism::Overloaded { .. })) {
        sentences.push("The service was short of capacity.".into());
    }
    if misses_without_faults(run) {
        sentences.push("It would have missed an SLO even without the disruptions.".into());
    }
    if run.verdict == Verdict::Unknown && are_all_checked(run) {
        sentences.push(
            "The correctness checks found no problem, but the test was inconclusive because it did not cover everything that was planned.".into(),
        );
    } else if run.verdict == Verdict::Unknown {
        sentences.insert(
            0,
            "The test was inconclusive: it could not confirm that the data stayed correct.".into(),
        );
    } else if Headline::of(run) == Headline::Valid && !run.judgements.is_empty() {
        sentences.push("The correctness checks found no problem.".into());
    }
    sentences.join(" ")
}

fn misses_without_faults(run: &Run) -> bool {
    let mut blames = run.picture.objectives.iter().filter_map(|chart| chart.blame);
    blames.any(|blame| matches!(blame, Blame::NoFault | Blame::Worsened(_)))
}

fn are_all_checked(run: &Run) -> bool {
    let mut judgements = run.judgements.iter();
    !run.judgements.is_empty() && judgements.all(|judgement| judgement.verdict != Verdict::Unknown)
}

/// What a violation means for users.
fn harm(run: &Run, extent: &Extent) -> &'static str {
    match Code::of(&extent.code) {
        _ if extent::is_outage(extent) => "The service stalled and did not recover in time.",
        _ if 2 * extent.stale_reads > extent.count => "Users were shown outdated data.",
        Code::Delta | Code::Kst | Code::Mr | Code::Ryw | Code::Stale => {
            "Data was more out of date than promised."
        }
        Code::Lost | Code::Lupd => "Changes were lost after the system had confirmed them.",
        Code::Miss => "Requests were confirmed, but never carried out in full.",
        Code::Dup => "Requests were carried out more often than they should have been.",
        Code::Agree | Code::Conv | Code::Drift | Code::Sec => "Copies of the same data disagreed.",
        Code::Atom | Code::Saga => "Transactions were not completed correctly.",
        Code::Aud => "The audit trail did not match what happened.",
        Code::Authz => "Users kept their access after it had been revoked.",
        Code::Cons | Code::Sum => "Totals did not add up.",
        Code::Exit => "A server stopped unexpectedly.",
        Code::Ord => "Changes were applied in the wrong order.",
        Code::Orph if run.service_map.is_some() => {
            "Requests had effects, but the system has no record of them."
        }
        Code::Orph => "Unused resources were left behind.",
        Code::Over => "More was sold than was in stock.",
        Code::Caus | Code::Lin | Code::Phantom | Code::Seq | Code::Tier => {
            "Users got inconsistent answers."
        }
        _ => "The system broke a rule that protects its data.",
    }
}

/// `This test covered 3,012 requests over 1 min, with 3 network partitions.`
fn scope(context: &RunContext<'_>) -> String {
    let run = context.run;
    let mut kinds = BTreeMap::<&str, u64>::new();
    for fault in run.faults.iter().filter(|fault| fault.injected_ns.is_some()) {
        *kinds.entry(disruptions(&fault.kind)).or_default() += 1;
    }
    let kinds = Vec::from_iter(kinds.into_iter().map(|(kind, count)| text::counted(count, kind)));
    let (_, requests) = availability(due(run));
    let mut scope = format!("This test covered {}", text::counted(requests, "requests"));
    if context.timed {
        scope += &format!(" over {}", text::short_duration(length_ns(run)));
    }
    if !kinds.is_empty() {
        scope += &format!(", with {}", text::list(&kinds));
    }
    scope += ".";
    if run.found() && run.as_expected {
        scope += " It ran a version with a known flaw, so this result was expected.";
    }
    if !run.left_out.is_empty() {
        scope += " Parts of the scenario could not be tested.";
    }
    if Headline::of(run) == Headline::Valid {
        scope += " A single run cannot rule out rare failures.";
    }
    scope
}

fn disruptions(kind: &str) -> &'static str {
    use FaultKind as Kind;
    match Kind::from_name(kind) {
        Some(Kind::Partition) => "network partitions",
        Some(Kind::Crash | Kind::Failpoint | Kind::Pause | Kind::PowerFailure) => "server failures",
        Some(
            Kind::Bandwidth
            | Kind::Duplicate
            | Kind::GreyLink
            | Kind::Latency
            | Kind::Loss
            | Kind::Reorder,
        ) => "network problems",
        Some(
            Kind::BitRot
            | Kind::DiskError
            | Kind::DiskFull
            | Kind::DiskLoss
            | Kind::LyingDisk
            | Kind::SlowDisk,
        ) => "disk problems",
        Some(Kind::ClockStep | Kind::ClockUncertainty | Kind::Drift) => "clock errors",
        Some(Kind::Deploy | Kind::GracefulStop) => "planned restarts",
        Some(Kind::LoadSurge) => "traffic surges",
        _ => "service disruptions",
    }
}

/// How long the load lasted. A recorded history has only an end.
fn length_ns(run: &Run) -> u64 {
    if run.phases.quiet_end_ns > 0 { run.phases.quiet_end_ns } else { run.phases.end_ns }
}

fn correctness(run: &Run, damage: &[Extent]) -> Tile {
    let name = "Correctness";
    let Some(first) = damage.first() else {
        if !are_all_checked(run) || run.verdict == Verdict::Unknown {
            return Tile {
                name,
                value: "unknown".into(),
                words: "not everything could be checked".into(),
                status: "unknown",
            };
        }
        let words = "within what the system promises".into();
        return Tile { name, value: "no errors found".into(), words, status: "calm" };
    };
    // One error can violate several guarantees, so their counts cannot be added.
    let largest = damage.iter().max_by_key(|extent| extent.count).unwrap_or(first);
    let bound = if damage.len() == 1 && first.is_complete { "" } else { "at least " };
    let value = format!("{bound}{}", text::counted(largest.count, "errors"));
    Tile { name, value, words: harm(run, largest).into(), status: "bad" }
}

/// The share of the error budget of this run, and of a month at the same request rate; `None` without an availability target.
fn budget(run: &Run) -> Option<Tile> {
    let of_slo = || run.slos.iter().find(|slo| slo.name == "availability")?.limit?.try_into().ok();
    let target: u32 =
        run.picture.budget.as_ref().map(|budget| budget.objective_per_million).or_else(of_slo)?;
    let traffic = Traffic::of(run);
    let allows_failures = traffic.requests > 0 && target < 1_000_000;
    if Demand::pacing_of(run) != Some(Pacing::Open) || !allows_failures {
        return None;
    }
    let of_period = traffic.percent_of_period(Alerting::new(target));
    let of_run = traffic.share_of_run(Alerting::new(target));
    Some(Tile {
        name: "Error budget spent",
        value: text::share_used(of_run),
        words: format!(
            "of the failures that {} availability allows in this test; {of_period} of a {PERIOD_DAYS}-day budget",
            percent(target)
        ),
        status: if of_run > 1_000_000 { "bad" } else { "calm" },
    })
}

fn strip(run: &Run, damage: &[Extent]) -> Vec<&'static str> {
    let width_ns = length_ns(run).div_ceil(INTERVALS).max(1);
    let interval = |ns: u64| (ns / width_ns).min(INTERVALS - 1) as usize;
    let mut strip = vec!["fine"; INTERVALS as usize];
    for request in due(run).filter(|request| request.is_counted && !request.is_served) {
        strip[interval(request.at_ns)] = "failing";
    }
    for outage in time_without_service(run) {
        strip[interval(outage.from_ns)..=interval(outage.to_ns)].fill("failing");
    }
    for mark in damage.iter().flat_map(|extent| &extent.marks) {
        strip[interval(mark.ns)] = "wrong";
    }
    if strip.iter().all(|state| *state == "fine") { Vec::new() } else { strip }
}

fn slo_row(slo: &Slo) -> SloRow {
    let value = match slo.measured.filter(|_| slo.met.is_some()) {
        None => "not measured".into(),
        Some(measured) if measured.unit == Unit::PerMillion => {
            text::quantity(measured.number, measured.unit, slo.limit)
        }
        // Only the text says whether a duration or a count is a lower bound.
        Some(_) => slo.observed.clone(),
    };
    let result = match slo.met {
        Some(true) => Mark::good("met"),
        Some(false) => Mark::bad("missed"),
        None => Mark::doubt("unknown"),
    };
    SloRow { name: text::paragraph(&slo.name), result, value, target: objective::target(slo) }
}
