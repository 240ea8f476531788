//! An operation failed or was refused, and yet a part of it stayed in effect: it follows the message that should have undone it.

use wrack_history::slice::Finding;
use wrack_history::{Operation, Outcome};

use super::flow::{MessageId, StepId, Trigger};
use super::tracer::{Conclude, Conclusion, Tracer};

/// A node acted on the `refused` operation in the step `effect`.
pub(super) fn follow(
    tracer: &mut Tracer<'_>,
    effect: StepId,
    refused: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let decider = flow.visits(refused).into_iter().next()?;
    tracer.show_answer(refused, &decider);
    tracer.include_operation(refused, effect);
    let node = flow[effect].node;
    let inbox =
        flow.inbox(node, ..=effect).filter(|(_, it)| flow[*it].operations.contains(&refused.id));
    let (_, first) = inbox.clone().min_by_key(|(_, it)| *it)?;
    let is_undo = |it: MessageId| it > first && flow[it].name() != flow[first].name();
    let (arrival, request) = inbox.clone().rfind(|(_, it)| !is_undo(*it))?;
    tracer.show_arrival(arrival, Some(refused.id));
    let Some((undone, undo)) = inbox.clone().rfind(|(_, it)| is_undo(*it)) else {
        return never_told(tracer, refused, request, decider.answered);
    };
    tracer.show_arrival(undone, Some(refused.id));
    if flow.shows_disks && !flow[undone].has_written && !flow[undone].sent.is_empty() {
        let kind = flow[undo].name().clone();
        return Some(Finding::Unrecorded { node, operation: refused.id, kind }.blaming(undone));
    }
    (undone < arrival).then_some(())?;
    let fact = flow[effect].facts.iter().find(|fact| fact.operation() == Some(refused.id))?;
    let finding = Finding::Contradicted {
        node,
        fact: (*fact).clone(),
        earlier: None,
        has_restarted: false,
        stale: Some(tracer.transfer(request, Some(arrival), Some(refused.id))),
    };
    Some(finding.blaming(arrival))
}

/// The sender of a request refused the operation in a step, and no further message about it reached the receiver.
fn never_told(
    tracer: &mut Tracer<'_>,
    refused: &Operation,
    request: MessageId,
    refusal: StepId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (node, done) = (flow[request].from, flow[request].to);
    let is_its_call = flow[refusal].node == node && flow[request].call.is_none();
    (is_its_call && flow.follows(refused, u64::MAX)).then_some(())?;
    let later = flow.carrying(refused.id).filter(|it| {
        flow[*it].from == node
            && flow[*it].call.is_none()
            && flow[*it].name() != flow[request].name()
    });
    if later.clone().any(|it| flow[it].to == done && flow[it].arrival().is_some()) {
        return None;
    }
    // A node that never undoes anything has not left anything out.
    let is_undo = |it: MessageId| {
        flow[it].call.is_none()
            && !flow[it].operations.is_empty()
            && flow[it].name() != flow[request].name()
    };
    flow.outbox(node, ..).any(is_undo).then_some(())?;
    let last = later.clone().next_back();
    last.iter().for_each(|last| tracer.show_sending(*last, Some(refused.id)));
    let stopped = last.map_or(refusal, |last| flow[last].sent.max(refusal));
    let soon = flow.first_step_from(flow[stopped].ns + super::unfinished::SOON_NS);
    let boot = flow
        .first(Trigger::Crash, node, stopped..soon)
        .and_then(|crash| flow.first(Trigger::Boot, node, crash..));
    if let Some(boot) = boot {
        tracer.show_restart(node, stopped, boot);
        tracer.show_life(boot);
    }
    let finding =
        Finding::NotUndone { node, operation: refused.id, done, has_restarted: boot.is_some() };
    Some(match boot {
        Some(boot) => finding.blaming(boot),
        None => finding.without_step(),
    })
}

/// A node told the client that an operation had failed, and the operation took effect in a later step.
pub(super) fn failed_too_soon(
    tracer: &mut Tracer<'_>,
    effect: StepId,
    failed: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    // A node may also give up on its own when some other message arrives, such as one from a new leader.
    let refusals = flow.visits(failed).into_iter().take_while(|it| flow[it.reply].is_error());
    let decider = refusals.last().filter(|_| failed.outcome == Outcome::Fail)?;
    (decider.answered < effect).then_some(())?;
    tracer.show_answer(failed, &decider);
    let finding = Finding::FailedTooSoon {
        node: decider.node,
        operation: failed.id,
        applier: flow[effect].node,
    };
    // Either the node could not know the outcome yet, or another node ignored its decision.
    Some(finding.without_step())
}
