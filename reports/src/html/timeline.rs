//! The timeline of a run: everything that happened, on one axis, with a lane for each node.
//!
//! The page has the [events] as rows of a table, and the operations as packed [columns]. Its script
//! draws both. Without the script, the table and a chart of the nodes' states remain.

mod columns;
pub(crate) mod events;
mod logs;

use askama::Template;
use wrack_history::Run;
use wrack_history::sort::OrderBy;

use super::charts::Charts;
use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::plot::band::FAULTS_MAX;
use crate::plot::nodes;
use crate::{summary, text};
use events::Event;

/// Maximum number of events of one kind. Those nearest to the first anomaly remain.
const OF_KIND_MAX: usize = 1_500;
/// Maximum number of named time ranges.
const WINDOWS_MAX: usize = 4;

#[derive(Template)]
#[template(path = "timeline.html")]
struct Timeline<'a> {
    nodes: Vec<String>,
    /// The index of the first client among the nodes.
    servers: usize,
    timed: bool,
    states: Charts<'a>,
    events: Vec<Event>,
    columns: String,
    omissions: Vec<String>,
}

impl Timeline<'_> {
    /// `n1`, or `n1 → n2` for a message.
    fn place(&self, event: &Event) -> String {
        let name = |node: u16| match self.nodes.get(usize::from(node)) {
            Some(name) => name.clone(),
            None => format!("node {node}"),
        };
        Vec::from_iter(event.node.into_iter().chain(event.receiver).map(name)).join(" → ")
    }
}

/// The panel; `None` if nothing happened.
pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let run = context.run;
    let first = summary::first_anomaly(run);
    let (events, dropped) = nearest(events::of(context), first.and_then(|one| one.at_ns));
    if events.is_empty() && run.history.operations.is_empty() {
        return None;
    }
    let body = Timeline {
        nodes: run.nodes.iter().map(|name| text::label(name)).collect(),
        servers: run.nodes.len().saturating_sub(run.clients as usize),
        timed: context.timed,
        states: Charts { lead: "", charts: Vec::from_iter(nodes::chart(run, &context.canvas())) },
        events,
        columns: columns::packed(run),
        omissions: not_stored(run).into_iter().chain(not_shown(run, dropped)).collect(),
    };
    Some(context.panel("timeline", "Timeline", Audience::OnCall, body))
}

/// The events that the page has, in order of time, and how many of each kind it lacks.
fn nearest(mut events: Vec<Event>, at_ns: Option<u64>) -> (Vec<Event>, Vec<(&'static str, usize)>) {
    events.order_by(|event| (event.kind, !event.is_cause, event.distance_ns(at_ns.unwrap_or(0))));
    let (mut kept, mut dropped) = (Vec::new(), Vec::new());
    for of_kind in events.chunk_by(|one, next| one.kind == next.kind) {
        kept.extend(of_kind.iter().take(OF_KIND_MAX).cloned());
        dropped.push((of_kind[0].kind.plural(), of_kind.len().saturating_sub(OF_KIND_MAX)));
    }
    kept.order_by(|event| event.ns);
    (kept, dropped)
}

/// What the result has and the page lacks.
fn not_shown(run: &Run, mut dropped: Vec<(&str, usize)>) -> Option<String> {
    let operations = run.history.operations.len().saturating_sub(columns::OPERATIONS_MAX);
    dropped.push(("operations", operations));
    let counts = beyond_bounds(run, dropped);
    (!counts.is_empty()).then(|| format!("Omitted from this page: {counts}."))
}

/// These counts, and those of what is too much to be among the [events]; empty if all are 0.
pub(crate) fn beyond_bounds(run: &Run, mut dropped: Vec<(&str, usize)>) -> String {
    dropped.extend([
        ("faults", run.faults.len().saturating_sub(FAULTS_MAX)),
        ("anomalies", run.anomalies().skip(events::ANOMALIES_MAX).count()),
        ("stacks", logs::stacks(run).skip(logs::STACKS_MAX).count()),
    ]);
    dropped.retain(|(_, count)| *count > 0);
    let counts = dropped.iter().map(|(noun, count)| text::counted(*count as u64, noun));
    text::list(&Vec::from_iter(counts))
}

/// What the result itself lacks. An imported history has no engine, and never had more.
fn not_stored(run: &Run) -> Vec<String> {
    if run.engine.is_empty() {
        return Vec::new();
    }
    if run.anomalies().next().is_none() {
        if run.picture.logs.is_empty() {
            return vec![
                "Wrack stores messages, disk syncs and log lines only around an anomaly.".into(),
            ];
        }
        return vec!["Wrack stores messages and disk syncs only around an anomaly. Long logs are trimmed to their last lines.".into()];
    }
    let mut sentences = vec![stored_messages(run)];
    if !run.picture.logs.is_empty() {
        sentences.push("Long logs are trimmed to the lines nearest to the anomaly.".into());
    }
    sentences
}

fn stored_messages(run: &Run) -> String {
    let Some(stored) = run.picture.space_time.as_ref().filter(|one| !one.windows.is_empty()) else {
        return "This result has no stored messages or disk syncs.".into();
    };
    let windows = stored.windows.iter().map(|(from, to)| text::span(*from, *to));
    let windows = text::list(&text::first_few(windows, WINDOWS_MAX));
    let without = match stored.left_out {
        0 => String::new(),
        count => format!(" ({} omitted)", text::counted(count, "messages")),
    };
    format!(
        "Messages, disk syncs and node events are stored only around the first anomaly: {windows}{without}."
    )
}
