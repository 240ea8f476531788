//! A queue gave up on a change, removed it too early, or never handed it out again.

use wrack_history::duration::SECOND;
use wrack_history::fact::Reported;
use wrack_history::slice::Finding;
use wrack_history::{Fact, NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{Flow, MessageId, StepId, Trigger};
use super::tracer::Tracer;

/// A queue gave up on the change. Shows the last attempt to process it, and the call at which that attempt ended.
pub(super) fn dead_letter(tracer: &Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let is_dead =
        |(_, fact): &(_, &Fact)| matches!(fact, Fact::Reported(Reported::DeadLettered(_)));
    let (step, fact) = flow.noting(change.id).find(is_dead)?;
    let node = flow[step].node;
    let earlier = flow.carrying(change.id).filter(|it| flow[*it].sent < step);
    let mut steps = tracer.blank();
    if let Some(delivery) =
        earlier.clone().rfind(|it| flow[*it].from == node && flow[*it].replies.is_empty())
    {
        steps.show_sending(delivery, Some(change.id));
        let consumer = flow[delivery].to;
        let is_call =
            |it: &MessageId| *it > delivery && flow[*it].from == consumer && flow[*it].to != node;
        if let Some(call) = earlier.clone().rfind(is_call) {
            steps.show_sending(call, Some(change.id));
            steps.show_stop(flow[call].to, flow[call].sent);
        }
        steps.include_silence(consumer, flow[delivery].sent, step);
    }
    steps.show_fact(step, fact);
    Some(Finding::Discarded { node, fact: fact.clone() }.blaming(step).showing(steps))
}

/// A queue that removes what has been confirmed still holds the change, and hands out only other ones.
pub(super) fn still_queued(tracer: &Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (queued, fact) =
        flow.noting(change.id).rfind(|(_, fact)| matches!(fact, Fact::Queued { .. }))?;
    let node = flow[queued].node;
    let is_taken = |fact: &Fact| matches!(fact, Fact::Taken { .. });
    let has_left = flow.noting(change.id).any(|(step, fact)| step > queued && is_taken(fact));
    if has_left || !flow.facts_of(node, queued..).any(|(_, fact)| is_taken(fact)) {
        return None;
    }
    let handed =
        flow.carrying(change.id).rfind(|it| flow[*it].from == node && flow[*it].sent >= queued)?;
    let is_next = |it: &MessageId| {
        *it > handed && flow[*it].kind == flow[handed].kind && !flow[*it].operations.is_empty()
    };
    let last = flow.outbox(node, queued..).rfind(is_next)?;
    let receiver = flow[handed].to;
    let mut steps = tracer.blank();
    steps.show_fact(queued, fact);
    steps.show_sending(handed, Some(change.id));
    steps.include_silence(
        receiver,
        flow[handed].sent,
        flow.first_step_from(flow[flow[handed].sent].ns + SECOND),
    );
    steps.show_crash(receiver, flow[handed].sent..flow[last].sent);
    steps.show_sending(last, None);
    let finding = Finding::PassedOver { node, receiver: flow[last].to, change: change.id };
    // Unless the queue was asked for work, it could have sent the change again at any time, so no single step is at fault.
    let was_asked = flow[last].call.is_some();
    let conclusion =
        if was_asked { finding.blaming(flow[last].sent) } else { finding.without_step() };
    Some(conclusion.showing(steps))
}

/// A node took the change out of a queue, although it had not got to its end. Another node may have told it to.
pub(super) fn discarded(tracer: &Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (_, fact) = flow.noting(change.id).rfind(|(_, fact)| matches!(fact, Fact::Taken { .. }))?;
    // A restart reports again what the node has recovered from its disk.
    let removals = flow.noting(change.id).filter(|(_, other)| *other == fact);
    let is_replayed = |step: StepId| flow[step].trigger == Trigger::Boot;
    let (step, _) = removals.max_by_key(|(step, _)| (!is_replayed(*step), *step))?;
    let mut steps = tracer.blank();
    steps.show_fact(step, fact);
    let finding = Finding::Discarded { node: flow[step].node, fact: fact.clone() };
    if let Some(conclusion) = released_early(tracer, change, step) {
        return Some(conclusion.showing(steps));
    }
    // A node that was never given the change cannot have asked for its removal.
    let begun = flow.begun_by(step);
    let is_stranger = |asker: NodeIndex| {
        flow.is_server(asker)
            && flow
                .carrying(change.id)
                .all(|it| flow[it].to != asker || flow[it].arrival().is_none())
    };
    let request = flow[begun].message().filter(|it| is_stranger(flow[*it].from));
    let was_handed_out = |request: MessageId| {
        flow.carrying(change.id).any(|it| flow.are_alike(flow[it].to, flow[request].from))
    };
    if request.is_some_and(was_handed_out) {
        steps.show_arrival(begun, None);
        return Some(finding.blaming(step).showing(steps));
    }
    // Unless the queue decided by itself, the mistake may be in the message that told it to.
    let conclusion =
        if has_expired(flow, change) { finding.without_step() } else { finding.unverified() };
    Some(conclusion.showing(steps))
}

/// Whether a queue removed the change on a timer, and not because another node had confirmed it.
pub(super) fn has_expired(flow: &Flow<'_>, change: &Operation) -> bool {
    flow.noting(change.id).any(|(step, fact)| {
        matches!(fact, Fact::Taken { .. })
            && matches!(flow[flow.begun_by(step)].trigger, Trigger::Timer(_))
    })
}

/// Whether the node of the step `since` sent a queue anything but a fetch, before that queue removed the change.
pub(super) fn may_have_confirmed(flow: &Flow<'_>, change: &Operation, since: StepId) -> bool {
    let node = flow[since].node;
    let may_confirm = |it: MessageId| flow[it].from == node && !is_fetch(flow, change, it);
    let mut removals =
        flow.noting(change.id).filter(|(_, fact)| matches!(fact, Fact::Taken { .. }));
    removals.any(|(removed, _)| {
        let queue = flow[removed].node;
        queue == node || flow.inbox(queue, since..=removed).any(|(_, it)| may_confirm(it))
    })
}

/// Whether a call is of the kind with which its sender has fetched the change.
pub(super) fn is_fetch(flow: &Flow<'_>, change: &Operation, call: MessageId) -> bool {
    flow.carrying(change.id).any(|it| {
        flow[it].to == flow[call].from
            && flow[it].call.is_some_and(|fetch| flow[fetch].kind == flow[call].kind)
    })
}

/// A node had fetched the change from a queue, and its confirmation made the queue remove the change in the step `removed`.
fn released_early(tracer: &Tracer<'_>, change: &Operation, removed: StepId) -> Option<Conclusion> {
    let flow = tracer.flow;
    let source = flow[removed].node;
    let deliveries =
        flow.carrying(change.id).filter(|it| flow[*it].from == source && flow[*it].sent < removed);
    let fetched = deliveries
        .filter_map(|it| flow[it].arrival())
        .rfind(|step| flow.is_server(flow[*step].node))?;
    let node = flow[fetched].node;
    // A node that has applied the change was right to confirm it.
    if flow.noting(change.id).any(|(step, _)| flow[step].node == node) {
        return None;
    }
    // The queue may report the removal later, but the confirmations that lead to removals are all of one kind.
    let removals = flow.facts_of(source, ..).filter(|(_, fact)| matches!(fact, Fact::Taken { .. }));
    // A removal can share its sync with the request of a client.
    let mut prompts = removals.filter_map(|(step, _)| flow[flow.begun_by(step)].message());
    let example = prompts.find(|it| flow.are_alike(flow[*it].from, node))?;
    let is_confirmation =
        |it: &MessageId| flow[*it].to == source && flow[*it].kind == flow[example].kind;
    let confirmation = flow.outbox(node, fetched..removed).find(is_confirmation)?;
    let sent = flow[confirmation].sent;
    // A node that first tried to pass the change on may have had a reason to give up.
    let is_attempt = |it: MessageId| {
        flow[it].from == node && flow[it].to != source && (fetched..sent).contains(&flow[it].sent)
    };
    let has_arrived = flow[confirmation].arrival().is_some_and(|step| step <= removed);
    // After another fetch, the confirmation may be about other changes.
    let is_next_fetch = |(step, it): (StepId, MessageId)| {
        step > fetched
            && flow[it].from == source
            && flow[it].call.is_some()
            && !flow[it].operations.is_empty()
    };
    let is_interrupted = flow.first(Trigger::Crash, node, fetched..sent).is_some()
        || flow.inbox(node, fetched..=sent).any(is_next_fetch);
    if !has_arrived || is_interrupted || flow.carrying(change.id).any(is_attempt) {
        return None;
    }
    let mut steps = tracer.blank();
    steps.show_arrival(fetched, Some(change.id));
    steps.show_sending(confirmation, None);
    let soon = flow.first_step_from(flow[sent].ns + SECOND);
    steps.include_silence(node, fetched, soon);
    steps.show_crash(node, sent..soon);
    Some(Finding::ReleasedEarly { node, source, change: change.id }.blaming(sent).showing(steps))
}

/// The restart after which a node did nothing more for a change, although it had queued the change and was still working on it.
pub(super) fn not_resumed(
    tracer: &mut Tracer<'_>,
    change: &Operation,
    node: NodeIndex,
) -> Option<StepId> {
    let flow = tracer.flow;
    let mut facts = flow.noting(change.id);
    let (queued, fact) = facts
        .find(|(step, fact)| flow[*step].node == node && matches!(fact, Fact::Queued { .. }))?;
    let last = flow.carrying(change.id).rfind(|it| flow[*it].from == node)?;
    let soon = flow.first_step_from(flow.sent_ns(last) + SECOND);
    let crash = flow.first(Trigger::Crash, node, flow[last].sent.max(queued)..soon)?;
    // A restart reports again what the node has recovered from its disk.
    let boot =
        flow.first(Trigger::Boot, node, crash..).filter(|it| flow[*it].facts.contains(&fact))?;
    tracer.show_fact(queued, fact);
    tracer.show_sending(last, Some(change.id));
    tracer.show_life(crash);
    tracer.show_life(boot);
    Some(boot)
}
