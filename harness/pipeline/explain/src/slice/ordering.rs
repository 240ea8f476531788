//! Two changes took effect in the wrong order: it follows both from their source, to where their ways part.

use wrack_history::slice::Finding;
use wrack_history::{NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::content::number;
use super::flow::{Flow, MessageId, StepId};
use super::tracer::Tracer;

/// Two changes took effect in the wrong order: `late` should have come before `early`.
pub(super) fn follow(
    tracer: &mut Tracer<'_>,
    [first, second]: [StepId; 2],
    [early, late]: [&Operation; 2],
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let arrival = |change: &Operation, step: StepId| {
        let mut arrivals = flow.carrying(change.id).filter_map(|message| flow[message].arrival());
        arrivals.rfind(|arrival| *arrival <= step && flow[*arrival].node == flow[step].node)
    };
    let arrivals = [arrival(early, first)?, arrival(late, second)?];
    tracer.show_arrival(arrivals[0], Some(early.id));
    tracer.show_arrival(arrivals[1], Some(late.id));
    let node = flow[first].node;
    let finding = Finding::Reordered { node, change: early.id, earlier: late.id };
    // The node can restore only the order in which one sender sent them. Otherwise a node before it may be at fault.
    let (ahead, behind) = (flow[arrivals[0]].message()?, flow[arrivals[1]].message()?);
    let is_one_link = (flow[ahead].from, flow[ahead].to) == (flow[behind].from, flow[behind].to);
    let first_sending = |change: &Operation| {
        let mut messages = flow.carrying(change.id);
        let message =
            messages.find(|it| flow[*it].from == flow[ahead].from && flow[*it].to == node)?;
        Some((message, flow[message].operations.iter().position(|it| *it == change.id)))
    };
    let first_partition = |change: &Operation| {
        way(flow, change).into_iter().find_map(|it| number(flow[it].term(), &["partition"]))
    };
    let is_one_stream = is_one_link && first_partition(early) == first_partition(late);
    Some(if is_one_stream && first_sending(late) < first_sending(early) {
        finding.blaming(first)
    } else {
        parted(tracer, node, [early, late]).unwrap_or(finding.unverified())
    })
}

/// The first message of each kind that carried a change from one node to another.
fn way(flow: &Flow<'_>, change: &Operation) -> Vec<MessageId> {
    let mut way = Vec::<MessageId>::new();
    for message in flow.carrying(change.id) {
        let is_new = way.iter().all(|other| flow[*other].kind != flow[message].kind);
        if is_new && flow.is_server(flow[message].from) && flow[message].arrival().is_some() {
            way.push(message);
        }
    }
    way
}

/// The changes were in order until they went to different partitions, or through different nodes.
fn parted(
    tracer: &Tracer<'_>,
    applier: NodeIndex,
    [early, late]: [&Operation; 2],
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let partition = |it: MessageId| number(flow[it].term(), &["partition"]);
    let hops = way(flow, early).into_iter().zip(way(flow, late));
    let mut in_order = hops
        .take_while(|(ahead, behind)| flow[*ahead].kind == flow[*behind].kind && behind < ahead);
    let (ahead, behind) = in_order.find(|(ahead, behind)| {
        flow[*ahead].to != flow[*behind].to || partition(*ahead) != partition(*behind)
    })?;
    let mut steps = tracer.blank();
    steps.show_sending(behind, Some(late.id));
    steps.show_sending(ahead, Some(early.id));
    let (change, earlier) = (early.id, late.id);
    if partition(ahead) != partition(behind) {
        // Nothing keeps two partitions in order, so the node that chose them may be at fault.
        let finding = Finding::Reordered { node: applier, change, earlier };
        return Some(finding.unverified().showing(steps));
    }
    // Either the source should have used one relay, or the last node should have restored the order.
    let relays = [flow[ahead].to, flow[behind].to];
    Some(Finding::Overtook { node: applier, change, earlier, relays }.without_step().showing(steps))
}
