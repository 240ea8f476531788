//! The way of an anomaly's operations through the nodes.

use wrack_history::Operation;
use wrack_history::diagram::{Lane, Row, Shape};
use wrack_plain_text::diagram::operations::{Exchange, Leg};
use wrack_plain_text::diagram::{Priority, Stage};
use wrack_plain_text::{text, trail};

use super::Builder;
use crate::narrator::Timeline;
use crate::narrator::paths::Hop;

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
