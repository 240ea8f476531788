//! A trace as the steps of its nodes: what reached a node, and what the node then sent and reported.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::fact::UpdateName;
use wrack_history::{Anomaly, Fact, FactRecord, NodeIndex, SmolStr, TraceEvent, TraceKind};
use wrack_sim::chance::Digest;

use crate::narrator::Timeline;

/// The kind of a merge with updates that the node had before. Its operations are only those.
pub(super) const MERGED_AGAIN: &str = "merged again";

/// An event of a node.
pub(super) struct Act<'a> {
    pub event: &'a TraceEvent,
    /// The `Debug` text of its message or fact.
    pub content: &'a str,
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

impl Act<'_> {
    pub fn is_same(&self, other: &Act<'_>) -> bool {
        (self.event.peer, self.content) == (other.event.peer, other.content)
    }

    /// Whether both do the same with the same operations, or are equal if they have none.
    pub fn is_like(&self, other: &Act<'_>) -> bool {
        match self.operations.is_empty() {
            true => self.is_same(other),
            false => self.kind == other.kind && self.shares(&other.operations),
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
        anomaly.key.as_ref().is_some_and(|key| self.content.contains(&format!("{key:?}")))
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

/// The steps in order of time. The timeline has all facts. Empty unless its trace has texts and messages.
pub(super) fn from_timeline<'a>(timeline: &Timeline<'a>) -> Vec<Step<'a>> {
    let Timeline { run, facts, trace, .. } = *timeline;
    if trace.messages.is_empty() {
        return Vec::new();
    }
    let situation = |name: &'a SmolStr| (Digest::of(&Fact::Sometimes { name: name.clone() }), name);
    let mut reader = Reader {
        timeline,
        facts: facts.iter(),
        situations: run.sometimes.keys().map(situation).collect(),
        requests: BTreeMap::new(),
        merged: BTreeSet::new(),
    };
    let (mut steps, mut roles) = (Vec::<Step<'a>>::new(), vec![""; timeline.servers().into()]);
    for (event, text) in trace.events.iter().zip(&trace.texts) {
        let Some(act) = reader.act(event, text).filter(|_| timeline.is_server(event.node)) else {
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
    /// The name of each situation, by the digest that its events have.
    situations: BTreeMap<u64, &'a SmolStr>,
    /// The operation of each request, by its client and its number, which the response repeats.
    requests: BTreeMap<(NodeIndex, &'a str), u64>,
    /// The updates that each node has merged since it booted.
    merged: BTreeSet<(NodeIndex, UpdateName)>,
}

impl<'a> Reader<'_, 'a> {
    /// `None` for events that are not a node's own.
    fn act(&mut self, event: &'a TraceEvent, text: &'a str) -> Option<Act<'a>> {
        let plain = |content, kind: &str| {
            Some(Act { event, content, kind: kind.into(), operations: Vec::new(), fact: None })
        };
        match event.kind {
            TraceKind::Send | TraceKind::Deliver => self.message(event, text.split_once(": ")?.1),
            TraceKind::Note => self.note(event, text.split_once(" notes ")?.1),
            TraceKind::Timer => plain("", "timer"),
            TraceKind::Synced if text.contains("Err(") => plain("failed", "failed sync"),
            TraceKind::Synced => plain("", "sync"),
            TraceKind::Boot => {
                self.merged.retain(|(node, _)| *node != event.node);
                plain("", "boot")
            }
            TraceKind::Resume => plain("", "resume"),
            TraceKind::Control => plain(text.split_once(' ')?.1, "control"),
            _ => None,
        }
    }

    fn message(&mut self, event: &'a TraceEvent, content: &'a str) -> Option<Act<'a>> {
        let message = self.timeline.trace.message(event)?;
        let (mut kind, mut operations) = (message.kind.clone(), message.operations.clone());
        let after = |label| content.split_once(label)?.1.split([',', '(']).next();
        if content.starts_with("Request(") {
            let operation = *operations.first()?;
            if event.kind == TraceKind::Send {
                self.requests.entry((event.node, after("number: ")?)).or_insert(operation);
            }
            kind = self
                .timeline
                .run
                .history
                .operation(operation)
                .map_or(kind, |one| one.function.clone());
        } else if content.starts_with("Response(") {
            operations.extend(self.requests.get(&(event.peer, after("number: ")?)));
            kind = after("reply: ")?.into();
        }
        Some(Act { event, content, kind, operations, fact: None })
    }

    fn note(&mut self, event: &'a TraceEvent, content: &'a str) -> Option<Act<'a>> {
        if let Some(name) = self.situations.get(&event.detail) {
            let kind = format!("{name:?}").into();
            return Some(Act { event, content, kind, operations: Vec::new(), fact: None });
        }
        let record = self.facts.next()?;
        let (kind, operations) = match &record.fact {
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
        Some(Act { event, content, kind, operations, fact: Some(record) })
    }
}
