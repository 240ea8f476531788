//! An anomaly in its record, and the phrases that the rules share.

use std::collections::BTreeSet;

use wrack_history::duration::SECOND;
use wrack_history::fact::is_exclusive;
use wrack_history::value::short;
use wrack_history::{Anomaly, Fact, NodeIndex, Operation, TraceKind};
use wrack_plain_text::operation::{request, result};
use wrack_plain_text::text::{self, moment};

use crate::why::record::{Answer, Record};

/// An anomaly in its record.
pub(super) struct Scene<'a> {
    pub record: &'a Record<'a>,
    pub anomaly: &'a Anomaly,
    pub at_ns: u64,
    /// Whether it needs a fault. If not, crashes and lost messages that happened anyway are not told.
    pub needs_faults: bool,
    pub named: Vec<&'a Operation>,
    /// Those of them that changed something, and the last of the others that has a result.
    pub changes: Vec<&'a Operation>,
    pub read: Option<&'a Operation>,
}

pub fn only_reads(operation: &Operation) -> bool {
    let is_read =
        |step: &wrack_history::Value| step.as_list().and_then(<[_]>::first) == Some(&"r".into());
    match operation.function.as_str() {
        "txn" => operation.argument.as_list().unwrap_or_default().iter().all(is_read),
        function => function.starts_with("read") || matches!(function, "contains" | "poll"),
    }
}

impl Scene<'_> {
    pub fn name(&self, node: NodeIndex) -> String {
        self.record.name(node)
    }

    pub fn names(&self, nodes: impl IntoIterator<Item = NodeIndex>) -> String {
        let nodes: BTreeSet<_> = nodes.into_iter().collect();
        text::list(&nodes.into_iter().map(|node| self.name(node)).collect::<Vec<_>>())
    }

    /// The changes that were acknowledged, the latest first: the one that others should have seen.
    pub fn acknowledged(&self) -> impl Iterator<Item = &Operation> {
        self.changes.iter().rev().copied().filter(|one| one.is_ok() && one.result != false.into())
    }

    /// `n1 crashed at 1.000 s`, for the first crash or pause of a node in this time.
    pub fn stop(&self, node: NodeIndex, from_ns: u64, to_ns: u64) -> Option<(u64, String)> {
        let first = |kind, verb| {
            let ns =
                self.record.first(kind, node, from_ns..=to_ns).filter(|_| self.needs_faults)?;
            Some((ns, self.record.stopped(verb, node, ns)))
        };
        first(TraceKind::Crash, "crashed").or_else(|| first(TraceKind::Pause, "was paused"))
    }

    /// The last crash of a node up to a time, as a sentence.
    pub fn last_restart(&self, node: NodeIndex, from_ns: u64, to_ns: u64) -> Option<String> {
        let mut events = self.record.events(from_ns..=to_ns).iter().filter(|_| self.needs_faults);
        let crash = events.rfind(|event| (event.kind, event.node) == (TraceKind::Crash, node))?;
        Some(format!("{} had {}", self.name(node), self.record.stopped("crashed", node, crash.ns)))
    }

    /// Who answered an operation, when, and on what basis.
    pub fn answered(&self, operation: &Operation) -> Option<(Answer, String)> {
        let answer = self.record.origin(operation)?;
        let cached = self
            .record
            .noted(operation)
            .find(|one| matches!(one.fact, Fact::CacheRead { hit: true, .. }));
        let consulted = self.record.consulted(&answer);
        let how = match (cached, consulted.len()) {
            (Some(hit), _) if hit.node == answer.node => " from its cache".into(),
            (Some(hit), _) => format!(" from the cache of {}", self.name(hit.node)),
            // A change at the only node of its kind need not involve another one.
            (None, 0)
                if !only_reads(operation)
                    && self.record.kin(answer.node) == self.name(answer.node) =>
            {
                String::new()
            }
            (None, 0) if self.record.questions(answer).next().is_none() => {
                " without asking another node".into()
            }
            (None, 0) => " without waiting for another node".into(),
            (None, 1..=3) => format!(" after hearing from {}", self.names(consulted)),
            (None, _) => String::new(),
        };
        let (name, what, at) = (self.name(answer.node), request(operation), moment(answer.sent_ns));
        let role = self.record.role(answer.node, answer.sent_ns).map(|(role, ..)| role);
        let role =
            role.filter(|role| !is_exclusive(role) && *role != self.record.group(answer.node));
        let name =
            role.map_or_else(|| name.clone(), |role| format!("{name} ({})", text::label(role)));
        let words =
            match (operation.is_ok(), only_reads(operation) || operation.result == false.into()) {
                (true, false) => format!("{name} acknowledged {what} at {at}{how}"),
                (true, true) => format!(
                    "{name} answered {what} with {} at {at}{how}",
                    text::clip(&short(&operation.result), 50)
                ),
                (false, _) => format!("{name} answered {what} at {at}{how}: {}", result(operation)),
            };
        Some((answer, words))
    }

    /// Until when a stop of a node that has had an operation since this time can be what went wrong with it.
    pub fn soon_after(&self, ns: u64) -> u64 {
        (ns + SECOND).min(self.read.map_or(u64::MAX, |read| read.complete.ns))
    }

    /// A node that had an operation, and stopped within a second.
    pub fn interrupted(&self, operation: &Operation) -> Option<String> {
        let mut hops = self.record.path(operation).filter(|hop| self.record.is_server(hop.to));
        hops.find_map(|hop| {
            let ns = *hop.arrived_ns.first().filter(|ns| **ns <= operation.complete.ns)?;
            let (_, stop) = self.stop(hop.to, ns, self.soon_after(ns))?;
            Some(format!(
                "{} had {} since {}, and {stop}",
                self.name(hop.to),
                request(operation),
                moment(ns)
            ))
        })
    }

    /// What a node did with an operation, and when: `committed add 7 at 1.000 s`.
    pub fn took(&self, operation: &Operation, node: NodeIndex) -> Option<(u64, String)> {
        let verb = |fact: &Fact| match fact {
            Fact::Effect { .. }
            | Fact::Queued { .. }
            | Fact::Posted { .. }
            | Fact::Acknowledged { .. } => Some("committed"),
            Fact::Prepared { .. } => Some("prepared"),
            _ => None,
        };
        let mut own = self.record.noted(operation).filter(|one| one.node == node);
        let done = own.find_map(|one| Some((one.ns, verb(&one.fact)?)));
        let (ns, verb) =
            done.or_else(|| Some((self.record.reached(operation, node)?, "received")))?;
        Some((ns, format!("{} {verb} {} at {}", self.name(node), request(operation), moment(ns))))
    }
}
