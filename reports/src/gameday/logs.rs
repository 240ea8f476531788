//! The logs that a team reads: what a node wrote or reported, what its host noticed, and the requests of the clients.
//!
//! No line names a fault. A node that is down or paused only fails its health check.

use std::collections::BTreeMap;

use wrack_history::answer::is_served;
use wrack_history::duration::SECOND;
use wrack_history::event::LogLine;
use wrack_history::extent::Mark;
use wrack_history::monitoring::Observation;
use wrack_history::run::{EXTERNAL, VIRTUAL};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, NodeIndex, Operation};
use wrack_plain_text::operation;

use crate::{fact, text};

const LINE_CHARS_MAX: usize = 240;
/// The words at the start of a line that the manual describes for `log`: two levels, and the mark of a retry.
const WARNING_MARKS: [&str; 3] = ["WARN", "ERROR", RETRY_MARK];
const RETRY_MARK: &str = "RETRY";

/// How much attention a line deserves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// A routine step that the node reports.
    Debug,
    /// A line of the application, or a request.
    #[default]
    Info,
    /// A restart, a change of roles, or a failure.
    Warning,
}

/// A line whose text is made only when it is shown.
pub(super) struct Entry<'a> {
    pub ns: u64,
    /// The clients share the index that follows the servers.
    pub node: NodeIndex,
    pub level: Level,
    source: Source<'a>,
}

enum Source<'a> {
    Output(&'a LogLine),
    Fact(&'a FactRecord),
    Request(&'a Operation),
    Undelivered { to: NodeIndex, count: u32 },
    FailedSync,
}

impl Level {
    pub(super) fn class(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warning => "warning",
        }
    }
}

impl Entry<'_> {
    pub fn text(&self, observation: &Observation) -> String {
        let run = &observation.run;
        let line = match &self.source {
            Source::Output(line) => line.output().map(ToString::to_string).unwrap_or_default(),
            Source::Fact(record) => match record.fact {
                Fact::Booted { .. } => "process started".into(),
                Fact::Crashed | Fact::Paused => "health check: no answer".into(),
                Fact::Resumed => "health check: answers again".into(),
                // The answer can come from another process than the one that serves, such as a Sentinel.
                Fact::Role { ref role, .. }
                    if [EXTERNAL, VIRTUAL].contains(&run.engine.as_str()) =>
                {
                    format!("leader check: reported as {role}")
                }
                _ => fact::predicate(record, run),
            },
            Source::Request(request) => request_line(request, observation),
            Source::Undelivered { to, count } => {
                let messages = text::counted((*count).into(), "messages");
                format!(
                    "{messages} to {} did not arrive in the last second",
                    name(observation, *to)
                )
            }
            Source::FailedSync => "fsync failed".into(),
        };
        text::clip(&line, LINE_CHARS_MAX)
    }
}

/// `client-2: read of k3 returned 7 (app-1, 3 ms)`.
pub(super) fn request_line(request: &Operation, observation: &Observation) -> String {
    let run = &observation.run;
    let responder = observation.monitoring.responders.get(&request.id);
    let responder = responder.map(|node| format!("answered by {} ", text::node(run, *node)));
    format!(
        "{}: {} ({}after {})",
        operation::full_invocation(request, run),
        operation::result(request),
        responder.unwrap_or_default(),
        text::short_duration(request.complete.ns - request.invoke.ns),
    )
}

/// What somebody complains about: `about the request that ended at 12.1 s: …`.
pub(super) fn complaint(mark: &Mark, observation: &Observation) -> String {
    let request = mark.operation.and_then(|id| observation.run.history.operation(id));
    let Some(request) = request.filter(|request| request.complete.ns <= mark.ns) else {
        return "from an audit, which found a discrepancy but names no request".into();
    };
    let problem = if request.complete.ns < mark.ns {
        "that nothing came of"
    } else {
        "about a wrong answer to"
    };
    format!(
        "{problem} the request that ended at {}: {}",
        text::moment(request.complete.ns),
        request_line(request, observation)
    )
}

/// The index that stands for all clients.
pub(super) fn clients(observation: &Observation) -> NodeIndex {
    (observation.run.nodes.len() - observation.run.clients as usize) as NodeIndex
}

/// The name of a server, or `clients`.
pub(super) fn name(observation: &Observation, node: NodeIndex) -> String {
    if node >= clients(observation) { "clients".into() } else { text::node(&observation.run, node) }
}

/// The lines of all servers before this time, the latest first.
pub(super) fn of_servers(
    observation: &Observation,
    until_ns: u64,
) -> impl Iterator<Item = Entry<'_>> {
    let Observation { run, monitoring, .. } = observation;
    let output = &monitoring.logs[..monitoring.logs.partition_point(|line| line.ns < until_ns)];
    let output = output.iter().rev().map(|line| {
        let is_marked = |mark: &&str| line.output().is_some_and(|text| text.starts_with(mark));
        let is_warning = WARNING_MARKS.iter().any(is_marked);
        let level = if is_warning { Level::Warning } else { Level::Info };
        Entry { ns: line.ns, node: line.node, level, source: Source::Output(line) }
    });
    let servers = clients(observation);
    let facts = &run.facts[..run.facts.partition_point(|record| record.ns < until_ns)];
    let facts = facts.iter().rev().filter(move |record| record.node < servers).map(|record| {
        let level = match record.fact {
            _ if fact::is_change(&record.fact) => Level::Warning,
            Fact::Booted { .. } | Fact::Role { .. } | Fact::Recovered { .. } => Level::Info,
            _ => Level::Debug,
        };
        Entry { ns: record.ns, node: record.node, level, source: Source::Fact(record) }
    });
    latest_first(latest_first(output, facts), of_hosts(observation, until_ns).into_iter().rev())
}

/// The node and the text of each server's log line before this time, without debug lines, the latest first.
pub fn server_lines(
    observation: &Observation,
    until_ns: u64,
) -> impl Iterator<Item = (NodeIndex, String)> {
    let entries = of_servers(observation, until_ns).filter(|entry| entry.level >= Level::Info);
    entries.map(|entry| (entry.node, entry.text(observation)))
}

/// When nodes logged a retry.
pub(super) fn retries_ns(observation: &Observation) -> impl Iterator<Item = u64> {
    let is_retry = |line: &&LogLine| line.output().is_some_and(|text| text.starts_with(RETRY_MARK));
    observation.monitoring.logs.iter().filter(is_retry).map(|line| line.ns)
}

/// The requests that ended before this time, the latest first.
pub(super) fn of_clients(
    observation: &Observation,
    until_ns: u64,
) -> impl Iterator<Item = Entry<'_>> {
    let operations = observation.run.history.operations.iter();
    let mut ended = Vec::from_iter(operations.filter(|request| request.complete.ns < until_ns));
    ended.order_by(|request| request.complete.index);
    let node = clients(observation);
    ended.into_iter().rev().map(move |request| {
        let level = if is_served(request) { Level::Info } else { Level::Warning };
        Entry { ns: request.complete.ns, node, level, source: Source::Request(request) }
    })
}

/// Failed syncs, and for each second the messages that did not arrive, in order of time.
fn of_hosts(observation: &Observation, until_ns: u64) -> Vec<Entry<'static>> {
    let mut lost = BTreeMap::<(u64, NodeIndex, NodeIndex), u32>::new();
    for traffic in observation.monitoring.traffic.iter().filter(|traffic| traffic.lost > 0) {
        let ns = traffic.ns.next_multiple_of(SECOND);
        if ns <= until_ns && traffic.from < clients(observation) {
            *lost.entry((ns, traffic.from, traffic.to)).or_default() += traffic.lost;
        }
    }
    let warning = |ns, node, source| Entry { ns, node, level: Level::Warning, source };
    let lost = lost
        .into_iter()
        .map(|((ns, from, to), count)| warning(ns - 1, from, Source::Undelivered { to, count }));
    let failed =
        observation.monitoring.syncs.iter().filter(|sync| sync.has_failed && sync.ns < until_ns);
    let mut all = Vec::from_iter(
        lost.chain(failed.map(|sync| warning(sync.ns, sync.node, Source::FailedSync))),
    );
    all.order_by(|entry| entry.ns);
    all
}

/// Merges two sequences that each begin with their latest entry.
fn latest_first<'a>(
    one: impl Iterator<Item = Entry<'a>>,
    other: impl Iterator<Item = Entry<'a>>,
) -> impl Iterator<Item = Entry<'a>> {
    let mut one = one.peekable();
    let mut other = other.peekable();
    std::iter::from_fn(move || {
        let other_ns = other.peek().map(|entry| entry.ns);
        one.next_if(|entry| Some(entry.ns) >= other_ns).or_else(|| other.next())
    })
}
