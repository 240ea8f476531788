//! The paths of operations through the messages of a run.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use wrack_history::{FactRecord, NodeIndex, Operation, SmolStr, TraceEvent, TraceKind, TypedTrace};

use super::Timeline;

/// The number of operations from which the usual way of a function is learned.
const SAMPLES: usize = 200;

#[derive(Default)]
pub(super) struct Paths<'a> {
    /// When each message was sent, by its number.
    sent_ns: BTreeMap<u64, u64>,
    /// The messages that carry operations, by their numbers.
    hops: BTreeMap<u64, Hop<'a>>,
    /// The numbers of the messages of each operation.
    carrying: BTreeMap<u64, Vec<u64>>,
    /// The places of the facts about each operation. Only causes need them.
    noted: OnceCell<BTreeMap<u64, Vec<usize>>>,
}

/// A message that carries an operation.
pub(super) struct Hop<'a> {
    pub from: NodeIndex,
    pub to: NodeIndex,
    pub kind: &'a SmolStr,
    pub sent_ns: u64,
    /// Empty if it was lost; several times if the network duplicated it.
    pub arrived_ns: Vec<u64>,
    pub dropped: Option<&'a TraceEvent>,
}

/// A node's part in an answer.
#[derive(Clone, Copy)]
pub(super) struct Answer {
    pub node: NodeIndex,
    pub caller: NodeIndex,
    pub asked_ns: u64,
    pub sent_ns: u64,
}

impl<'a> Paths<'a> {
    pub fn from_trace(trace: &'a TypedTrace) -> Self {
        let mut this = Self::default();
        for event @ &TraceEvent { ns, detail, kind, node, peer } in &trace.events {
            if kind == TraceKind::Send {
                this.sent_ns.insert(detail, ns);
            }
            let Some(message) = trace.message(event).filter(|one| !one.operations.is_empty())
            else {
                continue;
            };
            if kind == TraceKind::Send {
                let hop = Hop {
                    from: node,
                    to: peer,
                    kind: &message.kind,
                    sent_ns: ns,
                    arrived_ns: Vec::new(),
                    dropped: None,
                };
                this.hops.insert(detail, hop);
                for operation in message.operations.iter().collect::<BTreeSet<_>>() {
                    this.carrying.entry(*operation).or_default().push(detail);
                }
            } else if let Some(hop) = this.hops.get_mut(&detail) {
                match kind {
                    TraceKind::Deliver => hop.arrived_ns.push(ns),
                    _ => hop.dropped = Some(event),
                }
            }
        }
        this
    }
}

impl<'a> Timeline<'a> {
    /// The messages that carry an operation, in order of sending.
    pub(super) fn path(
        &self,
        operation: &Operation,
    ) -> impl DoubleEndedIterator<Item = &Hop<'a>> + Clone {
        let numbers = self.paths.carrying.get(&operation.id).into_iter().flatten();
        numbers.map(|number| &self.paths.hops[number])
    }

    /// The hops between two nodes of the design.
    pub(super) fn inner_path(
        &self,
        operation: &Operation,
    ) -> impl DoubleEndedIterator<Item = &Hop<'a>> + Clone {
        self.path(operation).filter(|hop| self.is_server(hop.from) && self.is_server(hop.to))
    }

    /// When an operation first reached a node.
    pub(super) fn reached(&self, operation: &Operation, node: NodeIndex) -> Option<u64> {
        self.path(operation)
            .filter(|hop| hop.to == node)
            .filter_map(|hop| hop.arrived_ns.first().copied())
            .min()
    }

    /// The facts about an operation.
    pub(super) fn noted(
        &self,
        operation: &Operation,
    ) -> impl Iterator<Item = &'a FactRecord> + Clone {
        let all = self.paths.noted.get_or_init(|| {
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for (place, record) in self.facts.iter().enumerate() {
                if let Some(id) = record.fact.operation() {
                    all.entry(id).or_default().push(place);
                }
            }
            all
        });
        all.get(&operation.id).into_iter().flatten().map(|place| &self.facts[*place])
    }

    pub(super) fn events(&self, time: RangeInclusive<u64>) -> &'a [TraceEvent] {
        let events = &self.trace.events;
        let end = events.partition_point(|event| event.ns <= *time.end());
        &events[events[..end].partition_point(|event| event.ns < *time.start())..end]
    }

    /// The first event of this kind at a node.
    pub(super) fn first(
        &self,
        kind: TraceKind,
        node: NodeIndex,
        time: RangeInclusive<u64>,
    ) -> Option<u64> {
        self.events(time)
            .iter()
            .find(|event| (event.kind, event.node) == (kind, node))
            .map(|event| event.ns)
    }

    /// When the message of a delivery was sent.
    pub(super) fn sent_ns(&self, delivery: &TraceEvent) -> u64 {
        self.paths.sent_ns.get(&delivery.detail).copied().unwrap_or(delivery.ns)
    }

    /// Whether the trace records messages. Without them, as on madsim, silence proves nothing.
    pub(super) fn has_messages(&self) -> bool {
        self.trace.events.iter().any(|one| matches!(one.kind, TraceKind::Send | TraceKind::Deliver))
    }

    /// The messages that a node received from other nodes of the design.
    pub(super) fn heard(
        &self,
        node: NodeIndex,
        time: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a TraceEvent> + Clone {
        self.events(time).iter().filter(move |one| {
            (one.kind, one.node) == (TraceKind::Deliver, node) && self.is_server(one.peer)
        })
    }

    /// The last answer that a caller received in this time, from a node to which it had sent the operation.
    fn answer_to(
        &self,
        operation: &Operation,
        caller: NodeIndex,
        time: RangeInclusive<u64>,
    ) -> Option<Answer> {
        let from_ns = *time.start();
        self.heard(caller, time).rev().find_map(|response| {
            let (node, sent_ns) = (response.peer, self.sent_ns(response));
            // A client may be answered by another node than the one that it asked.
            let is_call = |hop: &&Hop<'_>| {
                hop.to == node
                    && hop.sent_ns >= from_ns
                    && (hop.from == caller || !self.is_server(caller))
            };
            let arrivals = self.path(operation).filter(is_call).flat_map(|hop| {
                hop.arrived_ns.iter().map(|ns| (hop.from == caller, *ns, hop.from))
            });
            let (_, asked_ns, caller) = arrivals.filter(|(_, ns, _)| *ns <= sent_ns).max()?;
            Some(Answer { node, caller, asked_ns, sent_ns })
        })
    }

    /// The node that answered the client.
    pub(super) fn answer(&self, operation: &Operation) -> Option<Answer> {
        let (client, ns) = (self.path(operation).next()?.from, operation.complete.ns);
        self.heard(client, ns..=ns).next()?;
        self.answer_to(operation, client, operation.invoke.ns..=ns)
    }

    /// The node whose answer that one passed on, through any number of gateways.
    pub(super) fn origin(&self, operation: &Operation) -> Option<Answer> {
        let passed_on = |outer: &Answer| {
            let during = outer.asked_ns..=outer.sent_ns;
            let calls = self
                .inner_path(operation)
                .filter(|hop| hop.from == outer.node && during.contains(&hop.sent_ns));
            let calls: Vec<_> = calls.collect();
            // A node that calls several at once, or several kinds of nodes, decides itself.
            calls
                .is_sorted_by(|one, next| {
                    one.sent_ns < next.sent_ns && self.group(one.to) == self.group(next.to)
                })
                .then_some(())?;
            let inner = self.answer_to(operation, outer.node, during.clone())?;
            let is_at_once = self
                .heard(outer.node, outer.sent_ns..=outer.sent_ns)
                .any(|one| one.peer == inner.node);
            let is_peer =
                inner.node == outer.caller || self.group(inner.node) == self.group(outer.node);
            // A leader that calls one peer replicates to it.
            let leads = self.role(outer.node, outer.sent_ns).is_some_and(|one| one.is_exclusive());
            (is_at_once && (!is_peer || calls.len() == 1 && !leads)).then_some(inner)
        };
        std::iter::successors(self.answer(operation), passed_on).take(8).last()
    }

    /// The messages that a node sent to others than its caller, between a request and its answer.
    pub(super) fn questions(&self, answer: Answer) -> impl Iterator<Item = &'a TraceEvent> {
        let sent = self
            .events(answer.asked_ns..=answer.sent_ns)
            .iter()
            .filter(move |one| (one.kind, one.node) == (TraceKind::Send, answer.node));
        sent.filter(move |one| one.peer != answer.caller && self.is_server(one.peer))
    }

    /// The nodes from which it heard after that, and before its answer.
    pub(super) fn consulted(&self, answer: &Answer) -> BTreeSet<NodeIndex> {
        let answers = |asked: &&TraceEvent| {
            self.heard(answer.node, asked.ns + 1..=answer.sent_ns).any(|one| one.peer == asked.peer)
        };
        self.questions(*answer).filter(answers).map(|asked| asked.peer).collect()
    }

    /// The first step that most operations of this function take and this one did not, as a message of another one.
    pub(super) fn missing_hop(&self, operation: &Operation) -> Option<&Hop<'a>> {
        let step = |hop: &Hop<'a>| (self.group(hop.to), hop.kind);
        let arrived = |one| self.inner_path(one).filter(|hop| !hop.arrived_ns.is_empty());
        let others = self
            .run
            .history
            .operations
            .iter()
            .filter(|one| one.is_ok() && one.function == operation.function);
        let others: Vec<_> = others.take(SAMPLES).collect();
        let takes = |one, wanted: &Hop<'a>| arrived(one).any(|hop| step(hop) == step(wanted));
        let is_usual =
            |hop: &&Hop<'a>| others.iter().filter(|one| takes(one, hop)).count() * 2 > others.len();
        others
            .iter()
            .take(10)
            .flat_map(|one| arrived(one))
            .filter(|hop| !takes(operation, hop))
            .find(is_usual)
    }
}
