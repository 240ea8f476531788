//! How far a change got, if no pattern explains why it is missing.
//!
//! The change is followed forwards to every node that had it. The way ends at the last of those nodes that talks to a node
//! without the change. Either of the two may be at fault, so this is never a cause.

use wrack_history::slice::Finding;
use wrack_history::{NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{MessageId, StepId};
use super::spread::Spread;
use super::tracer::Tracer;

/// A change that is missing.
#[derive(Clone, Copy)]
pub(super) struct Missing<'a> {
    pub change: &'a Operation,
    /// The step that lacked the change. `None` if the change never took effect.
    pub step: Option<StepId>,
    /// The change whose value that step returned instead.
    pub older: Option<&'a Operation>,
}

pub(super) fn follow<'a>(tracer: &mut Tracer<'a>, missing: Missing<'a>) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = missing.change;
    if !flow.follows(change, missing.step.map_or(u64::MAX, |step| flow[step].ns)) {
        return None;
    }
    let until = missing.step.unwrap_or(flow.end());
    let spread = Spread::new(flow, change);
    // A gateway sees the change pass, and keeps no copy.
    let mut gateways = flow.visits(change);
    let decider = gateways.pop().map(|visit| visit.node);
    gateways.retain(|visit| decider.is_some_and(|decider| !flow.are_alike(decider, visit.node)));
    let keeps_copy = |node: &NodeIndex| {
        flow.is_related(*node) && gateways.iter().all(|visit| visit.node != *node)
    };
    let servers = (0..flow.timeline.servers()).filter(keeps_copy);
    let mut holders = Vec::from_iter(servers.filter_map(|node| spread.arrival(node, until)));
    holders.sort_unstable();
    let had_it = |node: NodeIndex| holders.iter().copied().find(|step| flow[*step].node == node);

    let reader = missing.step.map(|step| flow[step].node);
    if let Some(arrival) = reader.and_then(had_it) {
        tracer.show_arrival(arrival, None);
        let node = flow[arrival].node;
        if flow[until].sent.is_empty() {
            return Some(Finding::Lacked { node, change: change.id }.unverified());
        }
        return Some(Finding::Ignored { node, change: change.id }.unverified());
    }
    let is_next = |node: NodeIndex| match reader {
        Some(reader) => node == reader,
        None => {
            let is_reached = holders.iter().any(|step| flow.are_alike(flow[*step].node, node));
            let is_relay = flow.carrying(change.id).any(|it| flow.are_alike(flow[it].from, node));
            flow.is_server(node) && flow.is_related(node) && !is_reached && !is_relay
        }
    };
    let crossing = holders.iter().rev().find_map(|had| crossing(tracer, *had, until, is_next));
    let Some(message) = crossing else {
        let nodes = Vec::from_iter(holders.iter().map(|step| flow[*step].node));
        let has_holders = !nodes.is_empty();
        return has_holders.then(|| Finding::Reached { nodes, change: change.id }.unverified());
    };
    if let Some(asked) = flow[message].call.and_then(|call| flow[call].arrival()) {
        tracer.show_arrival(asked, None);
    }
    // The step names another change that did get through.
    let other = flow[message].operations.last().copied();
    tracer.show_message(message, other);
    let finding =
        Finding::Stopped { node: flow[message].from, change: change.id, next: flow[message].to };
    Some(finding.unverified())
}

/// The message that should have taken a change further, from the node that had it since the step `had`. That is the first
/// later one that brought other changes. Without such a message, the last contact shows where the exchange stopped.
fn crossing(
    tracer: &Tracer<'_>,
    had: StepId,
    until: StepId,
    is_next: impl Fn(NodeIndex) -> bool,
) -> Option<MessageId> {
    let flow = tracer.flow;
    let is_onward = |it: &MessageId| is_next(flow[*it].to);
    let later = flow.outbox(flow[had].node, had..until).filter(is_onward);
    let mut arrived = later.clone().filter(|it| flow[*it].arrival().is_some());
    let with_changes = arrived.clone().find(|it| !flow[*it].operations.is_empty());
    with_changes
        .or_else(|| arrived.next())
        .or_else(|| flow.outbox(flow[had].node, ..until).rfind(is_onward))
}
