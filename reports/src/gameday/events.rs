//! The events of a post-mortem, with the signals that monitoring would have shown.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::{Fact, Run};
use wrack_plain_text::members;
use wrack_plain_text::order::{self, Entry};

use crate::html::context::RunContext;
use crate::html::signals::{self, Signal};
use crate::{fact, summary, text};

/// Maximum number of listed events; the others are counted.
const EVENTS_MAX: usize = 400;
/// Maximum number of listed anomalies.
const ANOMALIES_MAX: usize = 40;

/// An event of the run, or a signal of its monitoring.
pub(super) struct Event {
    pub(super) ns: u64,
    /// When, in words.
    pub(super) at: String,
    /// `fault`, `node`, `anomaly` or `seen`.
    pub(super) kind: &'static str,
    /// A word for the kind.
    pub(super) word: &'static str,
    /// The event; empty for a signal.
    pub(super) happened: String,
    /// What an operator would have seen; empty if the event was not visible.
    pub(super) seen: String,
}

/// Events and signals in order of time, and how many are omitted. Events of nodes are omitted first.
pub(super) fn events(context: &RunContext<'_>) -> (Vec<Event>, usize) {
    let mut rows = Vec::new();
    faults(context, &mut rows);
    anomalies(context.run, &mut rows);
    healed(context.run, &mut rows);
    // Alerts resolve after the run only if the service is assumed to work again.
    let has_recovered = never_restarted(context.run).is_empty();
    let is_shown = |signal: &Signal| has_recovered || signal.ns <= context.run.phases.end_ns;
    rows.extend(signals::seen(context).into_iter().filter(is_shown).map(saw));
    nodes(context.run, &mut rows);
    let left_out = rows.len().saturating_sub(EVENTS_MAX);
    rows.truncate(EVENTS_MAX);
    rows.order_by(|row| row.ns);
    (rows, left_out)
}

fn healed(run: &Run, rows: &mut Vec<Event>) {
    let heal_ns = run.phases.heal_ns;
    if heal_ns > 0 {
        let words = match &never_restarted(run)[..] {
            [] => "all faults have ended; the load continues".into(),
            down => format!("the fault phase ends; still down at the end: {}", text::list(down)),
        };
        rows.push(happened(heal_ns, "node", "phase", words));
    }
}

fn never_restarted(run: &Run) -> Vec<String> {
    let changes =
        run.facts.iter().filter(|one| matches!(one.fact, Fact::Booted { .. } | Fact::Crashed));
    let mut last = BTreeMap::from_iter(changes.map(|one| (one.node, &one.fact)));
    last.retain(|_, fact| matches!(fact, Fact::Crashed));
    last.into_keys().map(|node| text::node(run, node)).collect()
}

fn happened(ns: u64, kind: &'static str, word: &'static str, text: String) -> Event {
    Event { ns, at: text::moment(ns), kind, word, happened: text, seen: String::new() }
}

/// A signal without an event.
fn saw(Signal { ns, words }: Signal) -> Event {
    let (happened, at) = (String::new(), text::moment(ns));
    Event { ns, at, kind: "seen", word: "signal", happened, seen: words }
}

fn faults(context: &RunContext<'_>, rows: &mut Vec<Event>) {
    for band in &context.bands {
        let words = format!("{} {} begins: {}", band.label, band.kind, band.detail);
        rows.push(happened(band.from_ns, "fault", "fault", words));
        if band.to_ns > band.from_ns {
            let words = format!("{} {} ends: {}", band.label, band.kind, band.effect);
            rows.push(happened(band.to_ns, "fault", "heal", words));
        }
    }
}

fn nodes(run: &Run, rows: &mut Vec<Event>) {
    let changes = run.facts.iter().filter(|one| fact::is_change(&one.fact));
    // Wrack itself pauses the clients that make the final reads.
    let servers = run.nodes.len().saturating_sub(run.clients as usize);
    let changes =
        changes.filter(|one| usize::from(one.node) < servers || one.ns < run.phases.quiet_end_ns);
    for entry in order::merge(changes, &run.events) {
        match entry {
            Entry::Event(event) => {
                let Some(predicate) = members::predicate(event) else { continue };
                let words = format!("{} {predicate}", text::node(run, event.node));
                rows.push(happened(event.ns, "node", "node", words));
            }
            Entry::Fact(record) => {
                let is_silent = matches!(record.fact, Fact::Crashed | Fact::Paused);
                let seen =
                    is_silent.then(|| format!("{} does not respond", text::node(run, record.node)));
                let event = happened(record.ns, "node", "node", fact::clause(record, run));
                rows.push(Event { seen: seen.unwrap_or_default(), ..event });
            }
        }
    }
}

fn anomalies(run: &Run, rows: &mut Vec<Event>) {
    for anomaly in summary::anomalies(run).into_iter().take(ANOMALIES_MAX) {
        if let Some(ns) = anomaly.at_ns {
            let words = text::clip(&summary::finding(anomaly), 220);
            rows.push(happened(ns, "anomaly", "anomaly", words));
        }
    }
}
