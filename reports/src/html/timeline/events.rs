//! Everything on a timeline that is not an operation, in one shape.

use std::collections::BTreeSet;

use wrack_history::picture::{DiskSync, Message};
use wrack_history::{Anomaly, Fact, Moment, NodeIndex, Run};
use wrack_plain_text::order::{self, Entry};
use wrack_plain_text::{diagram, disk, members};

use super::logs;
use crate::html::context::RunContext;
use crate::html::signals;
use crate::plot::band::Band;
use crate::plot::nodes;
use crate::{bars, fact, summary, text};

pub(crate) const ANOMALIES_MAX: usize = 100;
const TEXT_CHARS_MAX: usize = 400;

/// At one time, events are listed in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Fault,
    Stack,
    Sync,
    State,
    #[default]
    Fact,
    Log,
    Stall,
    Message,
    Signal,
    Anomaly,
}

impl Kind {
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Fault => ("fault", "faults"),
            Self::Stack => ("stack", "stacks"),
            Self::Sync => ("sync", "syncs"),
            Self::State => ("state", "states"),
            Self::Fact => ("fact", "facts"),
            Self::Log => ("log", "log lines"),
            Self::Stall => ("stall", "stalls"),
            Self::Message => ("message", "messages"),
            Self::Signal => ("signal", "signals"),
            Self::Anomaly => ("anomaly", "anomalies"),
        }
    }

    /// The name by which the script knows it.
    pub(crate) fn name(self) -> &'static str {
        self.words().0
    }

    pub(crate) fn plural(self) -> &'static str {
        self.words().1
    }
}

#[derive(Clone, Default)]
pub(crate) struct Event {
    pub(crate) kind: Kind,
    pub(crate) ns: u64,
    pub(crate) end_ns: Option<u64>,
    /// Absent for events of the whole run.
    pub(crate) node: Option<NodeIndex>,
    pub(crate) receiver: Option<NodeIndex>,
    /// A CSS class that tells it from others of its kind; may be empty.
    pub(crate) class: &'static str,
    /// A few words for the drawing; may be empty.
    pub(crate) label: String,
    pub(crate) text: String,
    /// Further lines, such as the frames of a stack.
    pub(crate) lines: Vec<String>,
    /// The ids of an anomaly's operations.
    pub(crate) operations: Vec<u64>,
    /// Whether it is a message that the cause names.
    pub(crate) is_cause: bool,
}

impl Event {
    pub(crate) fn new(kind: Kind, ns: u64, text: &str) -> Self {
        Self { kind, ns, text: text::clip(text, TEXT_CHARS_MAX), ..Self::default() }
    }

    pub(crate) fn of_node(kind: Kind, ns: u64, node: NodeIndex, text: &str) -> Self {
        Self { node: Some(node), ..Self::new(kind, ns, text) }
    }

    pub(crate) fn distance_ns(&self, ns: u64) -> u64 {
        self.ns.saturating_sub(ns).max(ns.saturating_sub(self.end_ns.unwrap_or(self.ns)))
    }

    pub(crate) fn time(&self) -> String {
        self.end_ns.map_or_else(|| text::moment(self.ns), |end_ns| text::span(self.ns, end_ns))
    }
}

pub(crate) fn of(context: &RunContext<'_>) -> Vec<Event> {
    let run = context.run;
    let mut events = Vec::from_iter(context.bands.iter().map(fault));
    let anomalies = summary::anomalies(run).into_iter().take(ANOMALIES_MAX);
    events.extend(anomalies.map(|one| anomaly(context, one)));
    events.extend(states(context));
    events.extend(facts(run));
    events.extend(run.picture.syncs.iter().map(sync));
    for sent in run.picture.space_time.iter().flat_map(|stored| &stored.messages) {
        events.push(Event { is_cause: diagram::is_cause_message(run, sent), ..message(sent) });
    }
    events.extend(logs::of(run));
    if context.timed {
        let signals = signals::seen(context);
        events.extend(signals.iter().map(|one| Event::new(Kind::Signal, one.ns, &one.words)));
    }
    events
}

fn fault(band: &Band) -> Event {
    Event {
        end_ns: Some(band.to_ns),
        class: if band.had_effect { "is-fault" } else { "is-ineffective" },
        label: format!("{} {}", band.label, band.kind),
        lines: vec![band.effect.clone()],
        ..Event::new(Kind::Fault, band.from_ns, &band.detail)
    }
}

/// An anomaly without a time stands where its last operation ends, or else at the end of the run.
fn anomaly(context: &RunContext<'_>, anomaly: &Anomaly) -> Event {
    let operations = bars::operations(context.run, anomaly);
    let ends = operations.iter().map(|one| match one.complete {
        Moment::NEVER => one.invoke.ns,
        complete => complete.ns,
    });
    let ns = anomaly.at_ns.or(ends.max()).unwrap_or(u64::MAX).min(context.axis.end_ns);
    let first = summary::first_anomaly(context.run);
    let (class, words) = match first.is_some_and(|first| std::ptr::eq(first, anomaly)) {
        true => ("first", "(explained above)".to_owned()),
        false => ("", anomaly.to_string()),
    };
    Event {
        class,
        label: text::shown(&anomaly.code),
        operations: operations.iter().map(|one| one.id).collect(),
        ..Event::new(Kind::Anomaly, ns, &words)
    }
}

fn states(context: &RunContext<'_>) -> Vec<Event> {
    let run = context.run;
    let servers = run.nodes.len().saturating_sub(run.clients as usize);
    let mut events = Vec::new();
    for node in (0..=NodeIndex::MAX).take(servers) {
        let spans = nodes::spans(&run.facts, node, context.axis.end_ns);
        events.extend(spans.iter().map(|span| Event {
            end_ns: Some(span.to_ns),
            node: Some(node),
            class: nodes::class(&span.state),
            label: nodes::words(&span.state),
            ..Event::new(Kind::State, span.from_ns, "")
        }));
    }
    events
}

/// What nodes reported, apart from their states. The result and its picture can have the same fact.
fn facts(run: &Run) -> Vec<Event> {
    let mut events = Vec::new();
    let mut told = BTreeSet::new();
    let facts = run.facts.iter().filter(|one| is_state(&one.fact) || fact::is_change(&one.fact));
    for entry in order::merge(facts, &run.events) {
        let (ns, node, text) = match entry {
            Entry::Fact(record) => (record.ns, record.node, fact::predicate(record, run)),
            Entry::Event(event) => {
                let Some(text) = members::predicate(event) else { continue };
                (event.ns, event.node, text)
            }
        };
        if !matches!(entry, Entry::Fact(record) if is_state(&record.fact)) {
            events.push(Event::of_node(Kind::Fact, ns, node, &text));
        }
        told.insert((ns, node, text));
    }
    let marks = run.picture.space_time.iter().flat_map(|one| &one.marks);
    let marks = marks.filter(|mark| !told.contains(&(mark.ns, mark.node, mark.text.to_string())));
    events.extend(marks.map(|mark| Event::of_node(Kind::Fact, mark.ns, mark.node, &mark.text)));
    events
}

pub(crate) fn sync(&DiskSync { ns, node, has_failed }: &DiskSync) -> Event {
    let class = if has_failed { "failed" } else { "" };
    Event { class, ..Event::of_node(Kind::Sync, ns, node, disk::sync(has_failed)) }
}

fn is_state(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Booted { .. } | Fact::Crashed | Fact::Paused | Fact::Resumed | Fact::Role { .. }
    )
}

pub(crate) fn message(message: &Message) -> Event {
    let (class, fate) = match (message.lost, message.ended_ns) {
        (true, _) => ("failed", " (lost)"),
        (false, None) => ("in-flight", " (in flight)"),
        (false, Some(_)) => ("", ""),
    };
    Event {
        end_ns: message.ended_ns,
        node: Some(message.from),
        receiver: Some(message.to),
        class,
        label: text::label(&message.kind) + fate,
        ..Event::new(Kind::Message, message.sent_ns, content(message))
    }
}

/// The text without the kind, which the label shows: `{ term: 2 }` of `Append { term: 2 }`.
fn content(Message { text, kind, .. }: &Message) -> &str {
    match text.strip_prefix(kind.as_str()) {
        Some(rest) if rest.is_empty() || rest.starts_with(' ') => rest.trim_start(),
        _ => text,
    }
}
