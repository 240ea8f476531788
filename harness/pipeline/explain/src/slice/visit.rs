//! Follows an answer backwards, from its client to the node that produced it.

use std::collections::BTreeSet;

use wrack_history::{Fact, NodeIndex, Operation};

use super::content::has_value;
use super::flow::{Flow, MessageId, StepId};
use super::spread::stored_value;

/// No system is expected to pass an answer through more nodes.
const DEPTH_MAX: usize = 12;

/// One node's part in an operation, from the request to the answer.
#[derive(Clone)]
pub(super) struct Visit {
    pub node: NodeIndex,
    /// The message that brought the operation to the node.
    pub request: MessageId,
    pub asked: StepId,
    pub reply: MessageId,
    pub answered: StepId,
    /// What the node sent to other nodes for the operation in between.
    pub calls: Vec<MessageId>,
    /// The replies to those calls that came before the answer, in order of arrival.
    pub replies: Vec<MessageId>,
}

impl Visit {
    /// The nodes that it heard from before it answered.
    pub fn consulted(&self, flow: &Flow<'_>) -> Vec<NodeIndex> {
        Vec::from_iter(self.replies.iter().map(|reply| flow[*reply].from).collect::<BTreeSet<_>>())
    }

    /// Whether it combined the replies of several nodes, as a quorum read does.
    pub(crate) fn is_quorum(&self, flow: &Flow<'_>) -> bool {
        self.calls.iter().any(|call| self.has_fanned_out(flow, *call))
    }

    /// Whether it asked several nodes the same thing at once, and so decided the result itself.
    pub(crate) fn has_fanned_out(&self, flow: &Flow<'_>, call: MessageId) -> bool {
        let is_twin = |other: &MessageId| {
            *other != call
                && flow[*other].sent == flow[call].sent
                && flow[*other].kind == flow[call].kind
                // Parallel calls to different parts of an architecture ask different things.
                && flow.timeline.part_of(flow[*other].to) == flow.timeline.part_of(flow[call].to)
        };
        self.calls.iter().any(is_twin)
    }
}

impl Flow<'_> {
    /// The visits through which an operation got its result, from the outermost one to its source.
    pub(super) fn visits(&self, operation: &Operation) -> Vec<Visit> {
        let first = self.response(operation).and_then(|reply| self.visit(operation, reply));
        let inner = |outer: &Visit| self.visit(operation, self.passed_on(operation, outer)?);
        std::iter::successors(first, inner).take(DEPTH_MAX).collect()
    }

    /// Every visit that an operation waited for, in no particular order.
    pub(super) fn all_visits(&self, operation: &Operation) -> Vec<Visit> {
        let mut replies = Vec::from_iter(self.response(operation));
        let mut visits = Vec::new();
        while let Some(reply) = replies.pop() {
            let Some(visit) = self.visit(operation, reply) else { continue };
            replies.extend(visit.replies.iter().filter(|inner| **inner < reply));
            visits.push(visit);
            if visits.len() > DEPTH_MAX * DEPTH_MAX {
                break;
            }
        }
        visits
    }

    /// The response with which the client completed an operation.
    fn response(&self, operation: &Operation) -> Option<MessageId> {
        let requests = self.carrying(operation.id).filter(|it| !self.is_server(self[*it].from));
        let mut responses = requests.flat_map(|request| self[request].replies.iter().copied());
        let completes = |step: &StepId| self[*step].ns == operation.complete.ns;
        responses.find(|response| self[*response].received.iter().any(completes))
    }

    /// The visit that ended with this reply.
    pub(super) fn visit(&self, operation: &Operation, reply: MessageId) -> Option<Visit> {
        let node = self[reply].from;
        let answered = self[reply].sent;
        let arrival = |request: MessageId| {
            let mut steps = self[request].received.iter().copied();
            Some((request, steps.rfind(|step| *step <= answered && self[*step].node == node)?))
        };
        let forwarded = || self.carrying(operation.id).rev().find_map(arrival);
        let (request, asked) = self[reply].call.and_then(arrival).or_else(forwarded)?;

        let mut visit =
            Visit { node, request, asked, reply, answered, calls: Vec::new(), replies: Vec::new() };
        let mut own_steps = BTreeSet::from([asked]);
        for id in self.steps_of(node, asked..=answered) {
            let step = &self[id];
            let is_own_reply = |message: &MessageId| {
                let sender = self[*message].from;
                let awaited = id == answered
                    && id != asked
                    && self.is_server(sender)
                    && self.is_related(sender);
                self[*message].call.is_some_and(|call| awaited || visit.calls.contains(&call))
            };
            let own_reply = step.message().filter(is_own_reply);
            visit.replies.extend(own_reply);
            if own_reply.is_some()
                || step.continues().is_some_and(|earlier| own_steps.contains(&earlier))
            {
                own_steps.insert(id);
            }
            let is_call = |message: &&MessageId| {
                let message = &self[**message];
                let is_untagged = message.operations.is_empty() && own_steps.contains(&id);
                let is_for_it = is_untagged || message.operations.contains(&operation.id);
                is_for_it
                    && message.call.is_none()
                    && self.is_server(message.to)
                    && self.is_related(message.to)
            };
            visit.calls.extend(step.sent.iter().filter(is_call));
        }
        Some(visit)
    }

    /// The reply whose result a node only passed on.
    fn passed_on(&self, operation: &Operation, visit: &Visit) -> Option<MessageId> {
        let has_decided = self.noting(operation.id).any(|(step, fact)| {
            let is_decision = matches!(fact, Fact::Effect { .. } | Fact::Acknowledged { .. });
            is_decision && self[step].node == visit.node && step <= visit.answered
        });
        if has_decided {
            return None;
        }
        let mut single = visit.replies.iter().copied().filter(|reply| {
            self[*reply].call.is_some_and(|call| !visit.has_fanned_out(self, call))
        });
        let is_tagged = |reply: &MessageId| {
            self[*reply].call.is_some_and(|call| self[call].operations.contains(&operation.id))
        };
        if self.timeline.run.functions.only_reads(operation) {
            let has_result = |reply: &MessageId| has_value(self[*reply].term(), &operation.result);
            // A cache that misses also returns nothing, so the last such reply counts.
            let is_empty = operation.result.is_nil();
            let mut sources = single.clone().filter(has_result);
            let source = if is_empty { sources.rfind(is_tagged) } else { sources.next() };
            if source.is_some() {
                return source;
            }
        } else {
            let has_effect = |reply: &MessageId| {
                let mut facts = self.noting(operation.id);
                facts.any(|(step, fact)| {
                    matches!(fact, Fact::Effect { .. }) && self[step].node == self[*reply].from
                })
            };
            if let Some(store) = single.clone().rfind(has_effect) {
                return Some(store);
            }
            if !single.clone().any(|reply| is_tagged(&reply)) {
                return self.untagged_source(operation, visit, single);
            }
        }
        // The service of an architecture only passes data on, whatever else it does before it answers.
        let is_service = self.timeline.part_of(visit.node).is_some()
            && single.clone().any(|reply| {
                self.timeline.part_of(self[reply].from) != self.timeline.part_of(visit.node)
            });
        if is_service && !self.timeline.run.functions.only_reads(operation) {
            let last = single.rfind(|reply| !self.timeline.is_cache(self[*reply].from));
            // It has not passed on an error that it has ignored.
            return last.filter(|reply| self[*reply].is_error() == self[visit.reply].is_error());
        }
        let last =
            single.next_back().filter(|reply| self[visit.answered].message() == Some(*reply))?;
        let is_leader = [visit.asked, visit.answered]
            .into_iter()
            .any(|step| self.timeline.exclusive_role(visit.node, self[step].ns).is_some());
        let is_replication = is_leader && self.are_alike(visit.node, self[last].from);
        let is_read = self.timeline.run.functions.only_reads(operation);
        (!is_replication && (is_tagged(&last) || !is_read)).then_some(last)
    }

    /// The reply that decided a change, if no call has its tag. A node also calls others to lock a key or to fill a cache, so
    /// a reply counts only if it has the result, or if its sender wrote the value to its disk.
    fn untagged_source(
        &self,
        change: &Operation,
        visit: &Visit,
        replies: impl DoubleEndedIterator<Item = MessageId>,
    ) -> Option<MessageId> {
        let mut replies = replies.filter(|reply| !self.are_alike(self[*reply].from, visit.node));
        if change.result.as_integer().is_some() {
            return replies.rfind(|reply| has_value(self[*reply].term(), &change.result));
        }
        replies.find(|reply| {
            let Some(call) = self[*reply].call else { return false };
            let Some(asked) = self[call].arrival() else { return false };
            // With group commit, the write begins only when the previous sync has ended.
            let mut steps = self.steps_of(self[call].to, asked..=self[*reply].sent);
            let is_stored = steps.any(|step| self[step].has_written);
            is_stored && has_value(self[call].term(), stored_value(change))
        })
    }
}
