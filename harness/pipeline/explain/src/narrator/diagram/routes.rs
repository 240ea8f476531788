//! The way of an anomaly's operations through the nodes.

use std::collections::BTreeSet;

use wrack_history::diagram::{Lane, Row, Shape};
use wrack_history::typed_trace::MessageContent;
use wrack_history::{NodeIndex, Operation, TraceEvent, TraceKind};
use wrack_plain_text::diagram::operations::{self, Exchange, Leg};
use wrack_plain_text::diagram::{Priority, Stage};
use wrack_plain_text::{text, trail};

use super::Builder;
use super::arrows::{self, Arrow};
use crate::narrator::Timeline;
use crate::narrator::paths::Hop;

/// How many messages are followed for one operation.
const HOPS_MAX: usize = 5;

/// The request and the response of an operation, as precisely as the record has them.
pub(super) fn exchange(timeline: &Timeline<'_>, operation: &Operation) -> Exchange {
    let Some(first) = timeline.path(operation).next() else {
        let served = timeline.served(operation).map(|answer| answer.node);
        let responder = timeline.responder(operation).map(|responder| responder.node);
        let server = responder.or(served).or((timeline.servers() == 1).then_some(0));
        return Exchange::with_server(operation, server.map_or(Lane::System, Lane::Node));
    };
    let answer = timeline.answer(operation).filter(|_| !operation.is_info());
    let is_answered = |hop: &&Hop<'_>| {
        hop.from == first.from
            && !hop.arrived_ns.is_empty()
            && answer.is_some_and(|answer| hop.sent_ns <= answer.asked_ns)
    };
    let hop = timeline.path(operation).rfind(is_answered).unwrap_or(first);
    let request = Leg { server: Lane::Node(hop.to), ns: hop.sent_ns, stage: Stage::Send };
    let response = match answer {
        Some(answer) => {
            Some(Leg { server: Lane::Node(answer.node), ns: answer.sent_ns, stage: Stage::Send })
        }
        None => {
            let responder = timeline.responder(operation);
            let server = responder.map_or(Lane::System, |responder| Lane::Node(responder.node));
            Exchange::with_server(operation, server).response
        }
    };
    Exchange { request, response }
}

fn arrow(hop: &Hop<'_>, arrived_ns: Option<u64>) -> Arrow {
    Arrow { from: hop.from, to: hop.to, sent_ns: hop.sent_ns, arrived_ns }
}

impl Builder<'_> {
    pub(super) fn add_routes(&mut self) {
        let timeline = self.timeline;
        let wrong = operations::violating(timeline.run, self.anomaly);
        if wrong.is_some() {
            for operation in self.followed.clone().into_iter().rev().take(2) {
                self.add_calls(operation);
            }
        } else if let Some(first) =
            self.followed.first().copied().filter(|_| !self.draft.has_violation())
        {
            self.add_onward(first);
        }
        self.add_trail();
    }

    /// Adds the calls behind a gateway, up to the node that decided the answer.
    fn add_calls(&mut self, operation: &Operation) {
        let timeline = self.timeline;
        let Some(origin) = timeline.origin(operation) else { return };
        let calls = timeline.inner_path(operation).filter(|hop| {
            hop.to == origin.node
                && timeline.is_server(origin.caller)
                && hop.sent_ns <= origin.asked_ns
        });
        let mut kinds = BTreeSet::new();
        for hop in calls.rev().filter(|hop| kinds.insert(hop.kind)).take(2) {
            self.add_arrow(Priority::Medium, arrow(hop, hop.arrived_ns.first().copied()));
        }
    }

    /// Adds how far an operation got: its request, and the first message of each kind that carried it.
    fn add_onward(&mut self, operation: &Operation) {
        let timeline = self.timeline;
        let asked_ns = exchange(timeline, operation).request.ns;
        if let Some(hop) = timeline
            .path(operation)
            .find(|hop| hop.sent_ns == asked_ns && !hop.arrived_ns.is_empty())
        {
            self.add_arrow(Priority::Medium, arrow(hop, Some(hop.sent_ns)));
        }
        let mut kinds = BTreeSet::new();
        let ended = timeline
            .inner_path(operation)
            .filter(|hop| hop.dropped.is_some() || !hop.arrived_ns.is_empty());
        let hops = ended.filter(|hop| kinds.insert((timeline.group(hop.to), hop.kind)));
        for hop in hops.take(HOPS_MAX) {
            self.add_arrow(Priority::Medium, arrow(hop, hop.arrived_ns.first().copied()));
        }
    }

    /// Follows the messages that brought an operation to a node by some time, back to its client.
    pub(super) fn add_way_to(&mut self, operation: &Operation, mut node: NodeIndex, mut ns: u64) {
        let timeline = self.timeline;
        for _ in 0..HOPS_MAX {
            let incoming = timeline.path(operation).filter(|hop| hop.to == node);
            let arrivals =
                incoming.flat_map(|hop| hop.arrived_ns.iter().map(move |at_ns| (hop, *at_ns)));
            let last = arrivals.filter(|(_, at_ns)| *at_ns <= ns).max_by_key(|(_, at_ns)| *at_ns);
            let Some((hop, arrived_ns)) = last else { return };
            self.add_arrow(Priority::Medium, arrow(hop, Some(arrived_ns)));
            if !timeline.is_server(hop.from) {
                return self.add_lost_response(operation, hop);
            }
            node = hop.from;
            ns = hop.sent_ns;
        }
    }

    /// Adds the response to a request if it was lost, which explains the client's retry.
    fn add_lost_response(&mut self, operation: &Operation, request: &Hop<'_>) {
        let timeline = self.timeline;
        let mut sent = arrows::between(timeline, request.from, request.to, request.sent_ns);
        let sent = sent.find(|event| timeline.carried(event).any(|other| other.id == operation.id));
        let Some(MessageContent::Request { number: asked, .. }) =
            sent.and_then(|event| arrows::content(timeline, event))
        else {
            return;
        };
        let is_response = |event: &&TraceEvent| {
            event.kind == TraceKind::Drop
                && event.peer == request.from
                && matches!(arrows::content(timeline, event), Some(MessageContent::Response { number, .. }) if number == asked)
        };
        let Some(lost) = timeline.events(request.sent_ns..=self.at_ns).iter().find(is_response)
        else {
            return;
        };
        let arrow = Arrow {
            from: lost.node,
            to: lost.peer,
            sent_ns: timeline.sent_ns(lost),
            arrived_ns: None,
        };
        self.add_labelled_arrow(Priority::High, arrow, "response".into());
    }

    /// Adds the messages of real programs that contain the affected value, the latest first.
    fn add_trail(&mut self) {
        let timeline = self.timeline;
        for (event, mention) in trail::of(timeline.run, self.anomaly).into_iter().rev() {
            let words = text::label(&mention.text);
            let Some(to) = mention.to else {
                let priority = if mention.is_error { Priority::Medium } else { Priority::Low };
                let row = Row::note(event.ns, event.node, format!("logs: {words}"));
                self.draft.add(priority, Stage::State, row);
                continue;
            };
            let has_client = !timeline.is_server(event.node) || !timeline.is_server(to);
            if to == event.node || has_client && !self.followed.is_empty() {
                continue;
            }
            let shape = Shape::arrow(Lane::Node(event.node), Lane::Node(to));
            if mention.is_repeated {
                let row = Row::new(event.ns, shape, format!("again: {words}"));
                self.draft.add(Priority::High, Stage::Send, row);
            } else {
                self.draft.add(Priority::Medium, Stage::Send, Row::new(event.ns, shape, words));
            }
        }
    }
}
