//! The paths of operations through the messages of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use wrack_history::{NodeIndex, Operation, TraceEvent, TraceKind, TypedTrace};

use super::Timeline;

#[derive(Default)]
pub(super) struct Paths<'a> {
    /// When each message was sent, by its number.
    sent_ns: BTreeMap<u64, u64>,
    /// The messages that carry operations, by their numbers.
    hops: BTreeMap<u64, Hop<'a>>,
    /// The numbers of the messages of each operation.
    carrying: BTreeMap<u64, Vec<u64>>,
}

/// A message that carries an operation.
pub(super) struct Hop<'a> {
    pub from: NodeIndex,
    pub to: NodeIndex,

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

    pub(super) fn events(&self, time: RangeInclusive<u64>) -> &'a [TraceEvent] {
        let events = &self.trace.events;
        let end = events.partition_point(|event| event.ns <= *time.end());
        &events[events[..end].partition_point(|event| event.ns < *time.start())..end]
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
}
