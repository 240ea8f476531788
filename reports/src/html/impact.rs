//! The impact on clients in a few numbers.

use askama::Template;
use wrack_history::{Run, Verdict};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::plot::time::tick_label;
use crate::{summary, text};

#[derive(Template)]
#[template(path = "impact.html")]
struct Impact {
    tiles: Vec<Tile>,
}

/// A number with its explanation.
struct Tile {
    name: &'static str,
    value: String,
    words: String,
    /// `bad`, `doubt` or `calm`.
    status: &'static str,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    let tiles = [
        Some(wrong(context.run)),
        Some(served(context)),
        silent(context),
        worst(context),
        Some(faults(context.run)),
        detected(context.run),
        served_again(context.run).or_else(|| recovered(context)),
    ];
    let body = Impact { tiles: tiles.into_iter().flatten().collect() };
    context.panel("impact", "Impact", Audience::Executive, body)
}

fn wrong(run: &Run) -> Tile {
    let promises = run.judgements.iter();
    let broken = promises.clone().filter(|one| one.verdict == Verdict::Invalid).count();
    let of =
        format!("{broken} of {} violated", text::counted(promises.count() as u64, "guarantees"));
    Tile {
        name: "Anomalies",
        value: summary::anomalies_found(&run.judgements),
        words: of,
        status: if broken > 0 { "bad" } else { "calm" },
    }
}

fn served(context: &RunContext<'_>) -> Tile {
    let whole = &context.blast.whole;
    let share = whole.failed * 10_000 / whole.operations.max(1);
    Tile {
        name: "Unsuccessful operations",
        value: format!("{}.{:02}%", share / 100, share % 100),
        words: format!(
            "{} of {} did not end ok",
            text::count(whole.failed),
            text::counted(whole.operations, "operations")
        ),
        status: if whole.failed > 0 { "doubt" } else { "calm" },
    }
}

/// The longest outage, if there is one.
fn silent(context: &RunContext<'_>) -> Option<Tile> {
    let outages = context.blast.outages.iter().rev();
    let longest = outages.max_by_key(|outage| outage.to_ns - outage.from_ns)?;
    Some(Tile {
        name: "No responses",
        value: format!("for {}", text::short_duration(longest.to_ns - longest.from_ns)),
        words: format!(
            "from {} to {}; {} waited",
            text::moment(longest.from_ns),
            text::moment(longest.to_ns),
            text::counted(longest.operations, "operations"),
        ),
        status: "bad",
    })
}

fn worst(context: &RunContext<'_>) -> Option<Tile> {
    let (place, worst) = context.blast.worst()?;
    let from = place as u64 * context.bins.width_ns;
    Some(Tile {
        name: "Largest blast radius",
        value: format!("{}%", worst.share_per_mille() / 10),
        words: format!(
            "of operations affected in the {} after {}, at {} of {} and {} of {}",
            tick_label(context.bins.width_ns),
            text::moment(from),
            worst.clients,
            text::counted(worst.clients_all, "clients"),
            worst.keys,
            text::counted(worst.keys_all, "keys"),
        ),
        status: "doubt",
    })
}

fn faults(run: &Run) -> Tile {
    let effective = run.faults.iter().filter(|fault| fault.effect > 0).count();
    let all = run.faults.len();
    Tile {
        name: "Faults with an effect",
        value: format!("{effective} of {all}"),
        words: match run.faults.first() {
            Some(first) => format!("first: {}", text::label(&first.kind)),
            None => "no fault was injected".into(),
        },
        status: if effective < all { "doubt" } else { "calm" },
    }
}

/// The first alert that would have paged the on-call engineer.
fn detected(run: &Run) -> Option<Tile> {
    let burns = &run.picture.budget.as_ref()?.burns;
    let pages = burns.iter().filter(|burn| burn.severity == "page");
    let fired = pages.filter(|burn| burn.fired_ns.is_some());
    Some(match fired.min_by_key(|burn| burn.fired_ns) {
        Some(alert) => Tile {
            name: "First page alert",
            value: alert
                .detected_after_ns
                .map_or("immediately".into(), |ns| format!("after {}", text::short_duration(ns))),
            words: format!("the burn rate over {} exceeded its threshold", alert.windows),
            status: "doubt",
        },
        None => Tile {
            name: "First page alert",
            value: "none".into(),
            words: "no burn rate exceeded its threshold".into(),
            status: if run.verdict == Verdict::Invalid { "bad" } else { "calm" },
        },
    })
}

/// The time that LIVE measured from the last heal until all clients were served again.
fn served_again(run: &Run) -> Option<Tile> {
    let live = run.judgements.iter().find(|one| one.code == "LIVE")?.margin?;
    let (value, words) = (
        format!("after {}", text::short_duration(live.observed)),
        "from the last heal until clients were served again".into(),
    );
    Some(Tile {
        name: "Recovery",
        value,
        words,
        status: if live.observed > live.bound { "bad" } else { "calm" },
    })
}

/// When the last affected operation ended, relative to the last heal.
fn recovered(context: &RunContext<'_>) -> Option<Tile> {
    let healed = context.bands.iter().map(|band| band.to_ns).max()?;
    let bins = context.blast.bins.iter().enumerate();
    let last = bins.rev().find(|(_, affected)| affected.affected() > 0).map(|(place, _)| place);
    let until = last.map(|place| (place as u64 + 1) * context.bins.width_ns);
    let (value, words, status) = match until {
        None => ("not needed".into(), "no operation was affected".into(), "calm"),
        Some(ns) if ns > healed + context.bins.width_ns => {
            let words = format!(
                "from the last heal at {} until the last operation that failed or was slow",
                text::moment(healed)
            );
            (format!("after {}", text::short_duration(ns - healed)), words, "doubt")
        }
        Some(ns) => {
            let words = format!("the last heal was at {}", text::moment(healed));
            (format!("by {}", tick_label(ns)), words, "calm")
        }
    };
    Some(Tile { name: "Back to normal", value, words, status })
}
