//! The impact on clients in a few numbers.

use std::collections::BTreeMap;

use askama::Template;
use wrack_history::served::{
    Demand, Ending, Pacing, availability, due, longest_recovery, time_without_service,
};
use wrack_history::{Outcome, Run, Verdict};
use wrack_plain_text::{extent, objective, traffic};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use super::signals;
use crate::headline::Headline;
use crate::plot::time::tick_label;
use crate::text;

#[derive(Template)]
#[template(path = "impact.html")]
struct Impact {
    tiles: Vec<Tile>,
    /// Only a run that is valid in every respect has green tiles.
    is_valid: bool,
    monitoring: &'static str,
}

/// A number with its explanation.
pub(super) struct Tile {
    pub name: &'static str,
    pub value: String,
    pub words: String,
    /// `bad`, `unknown`, `doubt` or `calm`.
    pub status: &'static str,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    let tiles = [
        objectives(context.run),
        Some(violations(context.run)),
        unsuccessful_requests(context.run),
        pace(context.run),
        downtime(context.run).filter(|tile| context.timed && tile.status != "calm"),
        worst(context),
        first_page(context.run),
        recovery(context.run),
    ];
    let body = Impact {
        tiles: tiles.into_iter().flatten().collect(),
        is_valid: Headline::of(context.run) == Headline::Valid,
        monitoring: monitoring(context),
    };
    context.panel("impact", "Impact", Audience::OnCall, body)
}

fn monitoring(context: &RunContext<'_>) -> &'static str {
    if context.run.counts.total() == 0 {
        return "Wrack's clients sent no requests, so it measured neither error rates nor latency.";
    }
    match (signals::seen(context).is_empty(), context.blast.slow_ns) {
        (false, _) => "The timeline shows the signals that monitoring would have picked up.",
        (true, _) if context.run.slos.iter().any(|slo| slo.met == Some(false)) => {
            "No error or latency spike stands out from the rest of the run, but it missed an SLO."
        }
        (true, Some(_)) => "Error and latency dashboards would have looked normal.",
        (true, None) => {
            "An error dashboard would have looked normal. There were too few requests to assess latency."
        }
    }
}

/// The objectives with the worst result.
fn objectives(run: &Run) -> Option<Tile> {
    let met = objective::worst_first(run).first()?.1.met;
    let (word, status) = match met {
        Some(true) => ("met", "calm"),
        Some(false) => ("missed", "bad"),
        None => ("unknown", "unknown"),
    };
    let alike = run.slos.iter().filter(|slo| slo.met == met);
    Some(Tile {
        name: "SLOs",
        value: format!("{} of {} {word}", alike.clone().count(), run.slos.len()),
        words: text::list(&text::first_few(alike.map(|slo| text::label(&slo.name)), 2)),
        status,
    })
}

/// One operation can violate several guarantees, so the tile shows the largest count and not the sum.
fn violations(run: &Run) -> Tile {
    let broken = run.judgements.iter().filter(|one| one.verdict == Verdict::Invalid).count();
    let guarantees = text::counted(run.judgements.len() as u64, "guarantees");
    let value = match extent::all(run).iter().max_by_key(|extent| extent.count) {
        None => "none found".into(),
        Some(extent) if extent.is_complete && broken == 1 => text::count(extent.count),
        Some(extent) => format!("at least {}", text::count(extent.count)),
    };
    Tile {
        name: "Violations",
        value,
        words: format!("{broken} of {guarantees} violated"),
        status: if broken > 0 { "bad" } else { "calm" },
    }
}

/// The requests that count against availability, in the words that the outcomes of operations have everywhere else. `None` if
/// no operation counts, or if it would measure the clients.
pub(super) fn unsuccessful_requests(run: &Run) -> Option<Tile> {
    if Demand::pacing_of(run) == Some(Pacing::TooFast) {
        return None;
    }
    let (served, all) = availability(due(run));
    let unserved = all - served;
    let per_million = (unserved * 1_000_000).checked_div(all)?;
    let mut by_outcome = BTreeMap::<_, u64>::new();
    for bad in due(run).filter(|one| one.is_counted && !one.is_served) {
        *by_outcome.entry(bad.operation.map(|operation| operation.outcome)).or_default() +=
            bad.count;
    }
    let ending_as = |outcome| by_outcome.get(&outcome).copied().unwrap_or(0);
    let failed = ending_as(Some(Outcome::Fail));
    let unknown = ending_as(Some(Outcome::Info));
    let endings = [
        (failed, "failed"),
        (unknown, "with unknown outcome"),
        (ending_as(Some(Outcome::Ok)), "ok but too late"),
        (ending_as(None), "never sent"),
    ];
    let endings = endings.iter().filter(|(count, _)| *count > 0);
    let endings =
        Vec::from_iter(endings.map(|(count, word)| format!("{} {word}", text::count(*count))));
    let mut words = format!("{} of {}", text::count(unserved), text::counted(all, "requests"));
    if !endings.is_empty() {
        words += &format!(" ({})", endings.join(", "));
    }
    let excused = (run.counts.fail + run.counts.info).saturating_sub(failed + unknown);
    if excused > 0 {
        words += &format!(
            ", not counting {} that got a valid refusal or fell outside the load",
            text::count(excused)
        );
    }
    Some(Tile {
        name: "Unsuccessful requests",
        value: text::percent(per_million),
        words,
        status: if unserved > 0 { "doubt" } else { "calm" },
    })
}

/// What the pace of the workload keeps the other figures from showing.
fn pace(run: &Run) -> Option<Tile> {
    let (value, words) = traffic::pace(run)?;
    Some(Tile { name: "Load generator", value: value.into(), words, status: "doubt" })
}

/// `None` if the run has no requests.
pub(super) fn downtime(run: &Run) -> Option<Tile> {
    run.history.operations.first()?;
    let name = "Downtime";
    let outages = time_without_service(run);
    let Some(last) = outages.last() else {
        let words = "no complete outage of more than a second".into();
        return Some(Tile { name, value: "none".into(), words, status: "calm" });
    };
    let total = text::short_duration(outages.iter().map(|one| one.to_ns - one.from_ns).sum());
    let end_ns =
        if run.phases.quiet_end_ns > 0 { run.phases.quiet_end_ns } else { run.phases.end_ns };
    let mut successes = run.history.operations.iter().filter(|one| one.is_ok());
    if last.to_ns >= end_ns && successes.all(|one| one.complete.ns != last.to_ns) {
        let words = "the service was still down when the test ended".into();
        return Some(Tile { name, value: format!("at least {total}"), words, status: "bad" });
    }
    let words =
        format!("{} in which no request succeeded", text::counted(outages.len() as u64, "outages"));
    Some(Tile { name, value: total, words, status: "bad" })
}

fn worst(context: &RunContext<'_>) -> Option<Tile> {
    let (place, worst) = context.blast.worst()?;
    let from = place as u64 * context.bins.width_ns;
    Some(Tile {
        name: "Peak blast radius",
        value: format!("{}%", worst.share_per_mille() / 10),
        words: format!(
            "of requests were affected in the {} after {}, across {} of {} and {} of {}",
            tick_label(context.bins.width_ns),
            text::short_duration(from),
            worst.clients,
            text::counted(worst.clients_all, "clients"),
            worst.keys,
            text::counted(worst.keys_all, "keys"),
        ),
        status: "doubt",
    })
}

/// The first alert that would have paged the on-call engineer.
pub(super) fn first_page(run: &Run) -> Option<Tile> {
    let burns = &run.picture.budget.as_ref()?.burns;
    let pages = burns.iter().filter(|burn| burn.severity == "page");
    let fired = pages.filter(|burn| burn.fired_ns.is_some());
    Some(match fired.min_by_key(|burn| burn.fired_ns) {
        Some(alert) => Tile {
            name: "On-call paged",
            value: alert
                .detected_after_ns
                .map_or("immediately".into(), |ns| format!("after {}", text::short_duration(ns))),
            words: "an error budget alert would have fired".into(),
            status: "doubt",
        },
        None => Tile {
            name: "On-call paged",
            value: "never".into(),
            words: "no error budget alert would have paged anyone".into(),
            status: if run.verdict == Verdict::Invalid { "bad" } else { "calm" },
        },
    })
}

/// The longest recovery from a fault.
pub(super) fn recovery(run: &Run) -> Option<Tile> {
    let recovery = longest_recovery(run)?;
    let (value, status) = match recovery.ending {
        Ending::NotNeeded => ("not needed".into(), "calm"),
        Ending::Interrupted => ("interrupted".into(), "doubt"),
        Ending::NotRecovered => ("did not recover".into(), "bad"),
        Ending::Recovered => (format!("after {}", text::short_duration(recovery.took_ns)), "doubt"),
    };
    Some(Tile { name: "Recovery", value, words: recovery.to_string(), status })
}
