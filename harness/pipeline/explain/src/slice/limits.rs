//! Operations used up more than there was, such as the stock of an item: it finds the node that let one too many through.

use wrack_history::slice::Finding;
use wrack_history::{Fact, Operation};

use super::content::has_value;
use super::flow::{Flow, MessageId, StepId, Trigger};
use super::tracer::{Conclude, Conclusion, Tracer};
use super::unfinished::is_refused;

/// The effect of `operation` in this step exceeded the limit, and `other` had taken effect before.
pub(super) fn follow(
    tracer: &mut Tracer<'_>,
    effect: StepId,
    operation: &Operation,
    other: Option<&Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let store = flow[effect].node;
    let mut applied = flow.facts_of(store, ..=effect).filter_map(|(step, fact)| {
        let Fact::Effect { operation: id, key, .. } = fact else { return None };
        Some((step, fact, tracer.operation(*id).filter(|_| *key == operation.key)?))
    });
    // What a refused operation has used up, its sender still counts as available.
    let refused =
        applied.find_map(|(step, fact, it)| Some((step, fact, it, refusal(flow, it, step)?)));
    if let Some((step, fact, refused, _)) = refused {
        tracer.show_fact(step, fact);
        return refused_too_late(tracer, refused, step);
    }
    let request = first_request(flow, operation, effect)?;
    let node = flow[request].from;
    let earlier = other.and_then(|other| first_request(flow, other, effect));
    // The node cannot have known of an operation that it sent later.
    earlier.is_none_or(|earlier| earlier < request).then_some(())?;
    let rival = earlier.map(|it| flow[it].from).filter(|rival| *rival != node);
    tracer.show_sending(request, Some(operation.id));
    let finding = Finding::Admitted { node, operation: operation.id, rival };
    // The node may count as available what it has released for an operation that its client did not see succeed. The mistake
    // would then be that release.
    let mut operations = flow.timeline.run.history.operations.iter();
    let may_have_released = operations.any(|it| {
        it.key == operation.key
            && it.id != operation.id
            && (!it.is_ok() || is_refused(it))
            && first_request(flow, it, effect).is_some()
    });
    if may_have_released {
        return Some(finding.unverified());
    }
    // If several nodes admit operations on one key, the last one may be the only one that is allowed to.
    let is_from_rival = |it: &Operation| {
        it.key == operation.key
            && first_request(flow, it, effect).is_some_and(|other| flow[other].from != node)
    };
    let has_rival = flow.timeline.run.history.operations.iter().any(is_from_rival);
    Some(if has_rival { finding.without_step() } else { finding.blaming(flow[request].sent) })
}

/// The first message with which another node asked the node of a step to execute an operation.
fn first_request(flow: &Flow<'_>, operation: &Operation, effect: StepId) -> Option<MessageId> {
    flow.carrying(operation.id).find(|it| {
        flow[*it].to == flow[effect].node
            && flow.is_server(flow[*it].from)
            && flow[*it].sent < effect
    })
}

/// The reply with which a node refused an operation after it had asked the node of the step `effect` to execute it.
fn refusal(flow: &Flow<'_>, operation: &Operation, effect: StepId) -> Option<MessageId> {
    let request = first_request(flow, operation, effect)?;
    let calls = flow.carrying(operation.id).filter(|it| flow[*it].to == flow[request].from);
    let refusals = calls.flat_map(|call| flow[call].replies.iter().copied()).filter(|reply| {
        flow[*reply].sent > flow[request].sent && has_value(flow[*reply].term(), &false.into())
    });
    refusals.min()
}

/// An operation took effect in this step, although the node that had asked for that refused the operation afterwards.
pub(super) fn refused_too_late(
    tracer: &mut Tracer<'_>,
    refused: &Operation,
    effect: StepId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let request = first_request(flow, refused, effect)?;
    let refusal = refusal(flow, refused, effect)?;
    // A node that had been told that the operation was cancelled was right to refuse it.
    let is_cancellation = |it: MessageId| {
        let is_confirmed = flow[it].replies.iter().any(|reply| flow[*reply].sent < effect);
        flow[it].to == flow[effect].node && flow[it].name() != flow[request].name() && is_confirmed
    };
    (!flow.carrying(refused.id).any(is_cancellation)).then_some(())?;
    tracer.include_operation(refused, effect.max(flow[refusal].sent));
    tracer.show_sending(request, Some(refused.id));
    tracer.show_sending(refusal, Some(refused.id));
    let finding = Finding::RefusedTooLate {
        node: flow[request].from,
        receiver: flow[effect].node,
        operation: refused.id,
    };
    // A node that waited for the result may have passed on a refusal that was right.
    let mut replies = flow[request].replies.iter().filter_map(|reply| flow[*reply].arrival());
    if replies.any(|arrival| arrival <= flow[refusal].sent) {
        return Some(finding.unverified());
    }
    // A node may repeat a refusal that it has decided on earlier, without a reply.
    let refusal = flow[refusal].sent;
    let is_decision = matches!(flow[refusal].trigger, Trigger::Synced(_) | Trigger::Timer(_));
    Some(if is_decision { finding.blaming(refusal) } else { finding.without_step() })
}
