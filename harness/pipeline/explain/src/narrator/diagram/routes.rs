//! The way of an anomaly's operations through the nodes.

use wrack_history::diagram::{Lane, Row, Shape};
use wrack_history::{NodeIndex, Operation};
use wrack_plain_text::diagram::operations::{Exchange, Leg};
use wrack_plain_text::diagram::{Priority, Stage};
use wrack_plain_text::{text, trail};

use super::Builder;
use crate::slice::flow::{Flow, MessageId};

/// The request and the response of an operation, as precisely as the record has them.
pub(super) fn exchange(flow: &Flow<'_>, operation: &Operation) -> Exchange {
    let timeline = flow.timeline;
    let responder = timeline.responder(operation).map(|responder| responder.node);
    let with_server = |server: Option<NodeIndex>| {
        Exchange::with_server(operation, server.map_or(Lane::System, Lane::Node))
    };
    let Some(first) = flow.carrying(operation.id).next() else {
        let served = timeline.served(operation).map(|answer| answer.node);
        return with_server(responder.or(served).or((timeline.servers() == 1).then_some(0)));
    };
    let client = flow[first].from;
    let leg = |server, message| Leg {
        server: Lane::Node(server),
        ns: flow.sent_ns(message),
        stage: Stage::Send,
    };
    let Some((answer, asked_ns)) = answer(flow, operation, client) else {
        return Exchange { request: leg(flow[first].to, first), ..with_server(responder) };
    };
    let is_answered = |one: &MessageId| {
        flow[*one].from == client
            && flow[*one].arrival().is_some()
            && flow.sent_ns(*one) <= asked_ns
    };
    let request = flow.carrying(operation.id).rfind(is_answered).unwrap_or(first);
    Exchange {
        request: leg(flow[request].to, request),
        response: Some(leg(flow[answer].from, answer)),
    }
}

/// The message that completed an operation, and when the operation had reached its sender.
fn answer(flow: &Flow<'_>, operation: &Operation, client: NodeIndex) -> Option<(MessageId, u64)> {
    if operation.is_info() {
        return None;
    }
    let ns = operation.complete.ns;
    flow.inbox(client, flow.between(ns, ns)).rev().find_map(|(_, answer)| {
        // A client may be answered by another node than the one that it asked.
        let calls = flow.carrying(operation.id).filter(|call| flow[*call].to == flow[answer].from);
        let arrivals = calls.flat_map(|call| {
            flow[call].received.iter().map(move |step| (flow[call].from == client, flow[*step].ns))
        });
        let (_, asked_ns) = arrivals.filter(|(_, ns)| *ns <= flow.sent_ns(answer)).max()?;
        Some((answer, asked_ns))
    })
}

impl Builder<'_> {
    /// Adds the messages of real programs that contain the affected value, the latest first.
    pub(super) fn add_trail(&mut self) {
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
