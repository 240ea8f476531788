//! A trace as the steps of its nodes: what reached a node, and what the node then sent and reported.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::fact::UpdateName;
use wrack_history::term::{Serialised, Term};
use wrack_history::typed_trace::{EventContent, MessageContent};
use wrack_history::{
    Anomaly, Fact, FactRecord, NodeIndex, Operation, SmolStr, TraceEvent, TraceKind, TracedMessage,
};
use wrack_plain_text::operation::request;
use wrack_plain_text::text;

use super::context::AnomalyContext;
use crate::narrator::Timeline;

/// The kind of a merge with updates that the node had before. Its operations are only those.
pub(super) const MERGED_AGAIN: &str = "merged again";

/// An event of a node.
pub(super) struct Act<'a> {
    pub event: &'a TraceEvent,
    pub content: &'a EventContent,
    /// What it has in common with like events: the kind of a message or a fact, the function of a request.
    pub kind: SmolStr,
    /// The operations that it carries, answers or is about.
    pub operations: Vec<u64>,
    /// Its fact, unless that is a situation.
    pub fact: Option<&'a FactRecord>,
}

/// One callback of a node of the design.
pub(super) struct Step<'a> {
    /// A message, a timer, a completed sync, a boot, the end of a pause, or a control.
    pub trigger: Act<'a>,
    /// The role that the node had last reported, or nothing.
    pub role: &'a str,
    /// The messages that the node sent, and the facts that it reported.
    pub actions: Vec<Act<'a>>,
}

impl<'a> Act<'a> {
    fn new(event: &'a TraceEvent, content: &'a EventContent, kind: impl Into<SmolStr>) -> Self {
        let kind = kind.into();
        Self { event, content, kind, operations: Vec::new(), fact: None }
    }

    /// Whether both have the same peer and content. The names of timers do not count: variants may name them differently.
    pub fn is_same(&self, other: &Act<'_>) -> bool {
        let are_timers = [self, other].iter().all(|act| act.event.kind == TraceKind::Timer);
        self.event.peer == other.event.peer && (are_timers || self.content == other.content)
    }

    /// Its message or its fact as a tree.
    pub fn term(&self) -> Term {
        match self.content {
            EventContent::Message(message) => message.term(),
            EventContent::Fact(fact) => Serialised::from_value(fact).term,
            _ => Term::NIL,
        }
    }

    /// Whether it is a fact for which this holds.
    pub fn is_fact(&self, holds: impl Fn(&Fact) -> bool) -> bool {
        self.fact.is_some_and(|record| holds(&record.fact))
    }

    /// Whether both do the same with the same operations, or are equal if they have none.
    pub fn is_like(&self, other: &Act<'_>) -> bool {
        match self.operations.is_empty() {
            true => self.is_same(other),
            false => self.kind == other.kind && self.shares(&other.operations),
        }
    }

    /// Its operation, preferably one that concerns the anomaly.
    pub fn operation<'c>(&self, context: &AnomalyContext<'c>) -> Option<&'c Operation> {
        let anomaly = context.anomaly;
        let history = &context.timeline.run.history;
        self.operations.iter().filter_map(|id| history.operation(*id)).min_by_key(|operation| {
            (
                !anomaly.operations.contains(&operation.id),
                anomaly.key.as_ref() != Some(&operation.key),
            )
        })
    }

    /// Its message without the content: `Publish for add(7) on k0`.
    pub fn title(&self, context: &AnomalyContext<'_>) -> String {
        let kind = text::label(&self.kind);
        match self.operation(context) {
            Some(operation) if operation.function == self.kind => request(operation),
            Some(operation) if self.shares(&context.anomaly.operations) => {
                format!("{kind} for {}", request(operation))
            }
            _ => kind,
        }
    }

    pub fn is_situation(&self) -> bool {
        self.event.kind == TraceKind::Note && self.fact.is_none()
    }

    /// The key and the updates, if it is a merge.
    pub fn merged(&self) -> Option<(&str, &[UpdateName])> {
        match &self.fact?.fact {
            Fact::Delivered { key, updates, .. } => Some((key, updates)),
            _ => None,
        }
    }

    pub fn has_key_of(&self, anomaly: &Anomaly) -> bool {
        anomaly.key.as_ref().is_some_and(|key| self.term().contains_text(key))
    }

    pub fn shares(&self, operations: &[u64]) -> bool {
        self.operations.iter().any(|one| operations.contains(one))
    }
}

impl Step<'_> {
    pub fn ns(&self) -> u64 {
        self.trigger.event.ns
    }

    pub fn node(&self) -> NodeIndex {
        self.trigger.event.node
    }
}

/// The steps in order of time. The timeline has all facts. Empty unless its trace has contents and messages.
pub(super) fn from_timeline<'a>(timeline: &Timeline<'a>) -> Vec<Step<'a>> {
    let Timeline { facts, trace, .. } = *timeline;
    if trace.messages.is_empty() {
        return Vec::new();
    }
    let mut reader = Reader {
        timeline,
        facts: facts.iter(),
        requests: BTreeMap::new(),
        merged: BTreeSet::new(),
    };
    let (mut steps, mut roles) = (Vec::<Step<'a>>::new(), vec![""; timeline.servers().into()]);
    for (event, content) in trace.with_contents() {
        let Some(act) = reader.act(event, content).filter(|_| timeline.is_server(event.node))
        else {
            continue;
        };
        let role = &mut roles[usize::from(event.node)];
        match act.fact.map(|record| &record.fact) {
            Some(Fact::Role { role: taken, .. }) => *role = taken.as_str(),
            _ if event.kind == TraceKind::Boot => *role = "",
            _ => {}
        }
        match (event.kind, steps.last_mut()) {
            (TraceKind::Send | TraceKind::Note, Some(step)) if step.node() == event.node => {
                step.actions.push(act);
            }
            (TraceKind::Send | TraceKind::Note, _) => {}
            _ => steps.push(Step { trigger: act, role, actions: Vec::new() }),
        }
    }
    steps
}

/// The steps of one node from a time on.
pub(super) fn since<'s, 'a>(
    steps: &'s [Step<'a>],
    node: NodeIndex,
    from_ns: u64,
) -> impl Iterator<Item = &'s Step<'a>> {
    let later = &steps[steps.partition_point(|step| step.ns() < from_ns)..];
    later.iter().filter(move |step| step.node() == node)
}

/// The steps of one node before a time, the latest first.
pub(super) fn before<'s, 'a>(
    steps: &'s [Step<'a>],
    node: NodeIndex,
    to_ns: u64,
) -> impl Iterator<Item = &'s Step<'a>> + Clone {
    let earlier = &steps[..steps.partition_point(|step| step.ns() < to_ns)];
    earlier.iter().rev().filter(move |step| step.node() == node)
}

struct Reader<'r, 'a> {
    timeline: &'r Timeline<'a>,
    facts: std::slice::Iter<'a, FactRecord>,
    /// The operation of each request, by its client and its number, which the response repeats.
    requests: BTreeMap<(NodeIndex, u64), u64>,
    /// The updates that each node has merged since it booted.
    merged: BTreeSet<(NodeIndex, UpdateName)>,
}

impl<'a> Reader<'_, 'a> {
    /// `None` for events that are not a node's own.
    fn act(&mut self, event: &'a TraceEvent, content: &'a EventContent) -> Option<Act<'a>> {
        let plain = |kind: &'static str| Some(Act::new(event, content, kind));
        match (event.kind, content) {
            (TraceKind::Send | TraceKind::Deliver, _) => self.message(event, content),
            (_, EventContent::Fact(fact)) if let Fact::Sometimes { name } = &**fact => {
                Some(Act::new(event, content, format!("{name:?}")))
            }
            (TraceKind::Note, _) => self.note(event, content),
            (TraceKind::Timer, _) => plain("timer"),
            (_, EventContent::Sync(Err(_))) => plain("failed sync"),
            (_, EventContent::Sync(Ok(()))) => plain("sync"),
            (TraceKind::Boot, _) => {
                self.merged.retain(|(node, _)| *node != event.node);
                plain("boot")
            }
            (TraceKind::Resume, _) => plain("resume"),
            (TraceKind::Control, _) => plain("control"),
            _ => None,
        }
    }

    fn message(&mut self, event: &'a TraceEvent, content: &'a EventContent) -> Option<Act<'a>> {
        let TracedMessage { kind, operations } = self.timeline.trace.message(event)?;
        let mut act =
            Act { operations: operations.clone(), ..Act::new(event, content, kind.clone()) };
        match content.message()? {
            MessageContent::Request { number, .. } => {
                let id = *operations.first()?;
                if event.kind == TraceKind::Send {
                    self.requests.entry((event.node, *number)).or_insert(id);
                }
                if let Some(operation) = self.timeline.run.history.operation(id) {
                    act.kind = operation.function.clone();
                }
            }
            MessageContent::Response { number, kind, .. } => {
                act.operations.extend(self.requests.get(&(event.peer, *number)));
                act.kind = kind.clone();
            }
            _ => {}
        }
        Some(act)
    }

    fn note(&mut self, event: &'a TraceEvent, content: &'a EventContent) -> Option<Act<'a>> {
        let record = self.facts.next()?;
        let (kind, operations): (SmolStr, _) = match &record.fact {
            Fact::Booted { .. } | Fact::Crashed | Fact::Paused | Fact::Resumed => return None,
            Fact::Delivered { updates, .. } => {
                let known = updates.iter().filter(|one| !self.merged.insert((event.node, **one)));
                match Vec::from_iter(known.map(|one| one.operation)) {
                    known if known.is_empty() => {
                        ("merged".into(), updates.iter().map(|one| one.operation).collect())
                    }
                    known => (MERGED_AGAIN.into(), known),
                }
            }
            Fact::Settled { operation, committed: false, .. } => {
                ("aborted".into(), vec![*operation])
            }
            Fact::CacheRead { operation, hit: false } => ("cache_miss".into(), vec![*operation]),
            fact @ Fact::Custom { name, .. } => (name.clone(), Vec::from_iter(fact.operation())),
            fact => (fact.kind().into(), Vec::from_iter(fact.operation())),
        };
        Some(Act { operations, fact: Some(record), ..Act::new(event, content, kind) })
    }
}
