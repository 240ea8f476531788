//! Two nodes that both acted in an exclusive role, such as leader or owner.

use wrack_history::slice::Finding;
use wrack_history::{NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::content::has_epoch;
use super::flow::StepId;
use super::tracer::Tracer;
use super::visit::Visit;
use crate::narrator::Role;

/// Checks whether the node of a visit had been replaced in its role when it answered.
pub(super) fn deposed(
    tracer: &Tracer<'_>,
    operation: &Operation,
    visit: &Visit,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (node, ns) = (visit.node, flow[visit.answered].ns);
    let role = flow.timeline.exclusive_role(node, ns)?;
    let successor = flow.timeline.successor(role, ns)?;
    let mut steps = tracer.blank();
    steps.show_answer(operation, visit);
    if successor.epoch == role.epoch {
        return Some(shared_epoch(tracer, successor, node)?.showing(steps));
    }
    steps.show_takeover(successor, node);
    let finding = Finding::Deposed {
        node,
        role: role.name.clone(),
        successor: successor.node,
        operation: operation.id,
        is_alone: visit.replies.is_empty(),
        has_wrong_clock: flow.timeline.has_wrong_clock(node, ns),
    };
    let Some(reply) = visit.replies.last().map(|reply| &flow[*reply]) else {
        return Some(finding.blaming(visit.answered).showing(steps));
    };
    let call = reply.call?;
    let taken = flow.first_step_from(successor.since_ns);
    let asked = flow[call].arrival()?;
    // What a store or a majority accepted before the takeover was still legal.
    if asked < taken || flow.are_alike(node, reply.from) {
        return Some(finding.unverified().showing(steps));
    }
    steps.show_sending(call, Some(operation.id));
    if !has_epoch(flow[call].term(), role.epoch) {
        return Some(finding.blaming(flow[call].sent).showing(steps));
    }
    let has_restarted = steps.show_restart(reply.from, taken, asked).is_some();
    steps.show_arrival(asked, Some(operation.id));
    let finding = Finding::NotFenced {
        node: reply.from,
        former: node,
        successor: successor.node,
        has_restarted,
    };
    Some(finding.blaming(asked).showing(steps))
}

/// A node took an exclusive role in the epoch in which the `rival` had it.
pub(super) fn shared_epoch(
    tracer: &Tracer<'_>,
    role: Role<'_>,
    rival: NodeIndex,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let mut steps = tracer.blank();
    steps.show_takeover(role, rival);
    let taken = flow.step_of(&flow.timeline.role_record(role))?;
    let finding = Finding::SharedEpoch { node: role.node, role: role.name.clone(), rival };
    // If the node used its epoch before it took the role, it had got that epoch from a service.
    let uses =
        flow.outbox(role.node, ..=taken).filter(|it| has_epoch(flow[*it].term(), role.epoch));
    let grant = uses.clone().next_back().and_then(|last| {
        let first = uses
            .clone()
            .find(|it| (flow[*it].to, flow[*it].kind) == (flow[last].to, flow[last].kind))?;
        let mut earlier = flow.inbox(role.node, ..=flow[first].sent).map(|(_, it)| it);
        earlier.rfind(|it| flow.is_server(flow[*it].from) && flow[*it].from != flow[last].to)
    });
    let Some(grant) = grant.filter(|it| !flow.are_alike(flow[*it].from, role.node)) else {
        return Some(finding.blaming(taken).showing(steps));
    };
    // A grant from before the rival took the role cannot have been the mistake.
    let rival_ns = flow
        .timeline
        .takeovers(0..=role.since_ns)
        .rfind(|it| it.node == rival)
        .map(|it| it.since_ns);
    if Some(flow.sent_ns(grant)) <= rival_ns {
        return Some(finding.without_step().showing(steps));
    }
    steps.show_sending(grant, None);
    Some(finding.blaming(flow[grant].sent).showing(steps))
}

/// A store accepted a write from the `former` holder of a role, after one from its successor.
pub(super) fn not_fenced(
    tracer: &Tracer<'_>,
    [first, step]: [StepId; 2],
    [former, successor]: [NodeIndex; 2],
) -> Conclusion {
    let flow = tracer.flow;
    let node = flow[step].node;
    let mut steps = tracer.blank();
    let mut takeovers = flow.timeline.takeovers(0..=flow[first].ns);
    if let Some(role) = takeovers.rfind(|role| role.node == successor) {
        steps.show_takeover(role, former);
    }
    let has_restarted = steps.show_restart(node, first, step).is_some();
    let write = flow.inbox(node, ..=step).rfind(|(_, message)| flow[*message].from == former);
    let arrival = match write {
        Some((arrival, _)) if node != former => arrival,
        _ => step,
    };
    steps.show_arrival(arrival, None);
    // A write that had to wait for the successor's write was still legal when it arrived.
    let decided = if arrival < first { step } else { arrival };
    Finding::NotFenced { node, former, successor, has_restarted }.blaming(decided).showing(steps)
}
