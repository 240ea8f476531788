//! A node reported a fact that contradicts an earlier one.

use wrack_checkers::Code;
use wrack_history::fact::Reported;
use wrack_history::slice::{Finding, Transfer};
use wrack_history::{Fact, FactRecord, Operation, Outcome};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{MessageId, StepId};
use super::patterns::{Situation, first_match};
use super::tracer::Tracer;
use super::{
    consensus, leaders, ordering, overwritten, queues, repeated, storage, unexpected, unfinished,
};

/// `other` is the operation that the fact contradicts, or that the earlier fact is about.
pub(super) fn follow<'a>(
    tracer: &mut Tracer<'a>,
    record: &FactRecord,
    earlier: Option<&FactRecord>,
    other: Option<&'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let earlier_step = earlier.and_then(|earlier| tracer.show_record(earlier));
    let step = tracer.show_record(record)?;
    let operation = record.fact.operation().and_then(|id| tracer.operation(id));
    for operation in operation.iter().chain(&other) {
        tracer.include_operation(operation, step);
    }
    let node = record.node;
    let pair = earlier.zip(earlier_step);
    let specific = match (&record.fact, pair) {
        (_, Some((earlier, first))) if is_repeat(&record.fact, &earlier.fact) => {
            repeated::follow(tracer, [first, step], operation)
        }
        (Fact::Effect { .. }, Some((_, first))) if tracer.anomaly.code == Code::Ord => {
            return ordering::follow(tracer, [first, step], [other?, operation?]);
        }
        (
            Fact::Accepted { epoch, writer, .. },
            Some((
                FactRecord { fact: Fact::Accepted { epoch: newest, writer: rival, .. }, .. },
                first,
            )),
        ) => {
            let mut takeovers = flow.timeline.takeovers(0..=record.ns);
            let taken =
                takeovers.rfind(|role| epoch == newest && [*writer, *rival].contains(&role.node));
            match taken {
                Some(role) => leaders::shared_epoch(
                    tracer,
                    role,
                    if role.node == *writer { *rival } else { *writer },
                ),
                // Two writers were given one token, which the store cannot know.
                None if epoch == newest && writer != rival && *writer != node => None,
                None => Some(leaders::not_fenced(tracer, [first, step], [*writer, *rival])),
            }
        }
        (Fact::Compared { .. }, _) => lost_update(tracer, step, operation?, earlier_step, other),
        (Fact::Booted { .. }, _) => return None,
        (Fact::Reported(Reported::DeadLettered(_)), _) => {
            other.and_then(|change| queues::dead_letter(tracer, change))
        }
        (Fact::AssertionFailed { .. }, _) => {
            tracer.show_arrival(flow.begun_by(step), None);
            return None;
        }
        (Fact::Effect { .. }, None) if operation.is_some() && operation == other => {
            follow_unwanted_effect(tracer, step, operation?)
        }
        // Effects that together exceed a limit do not contradict each other.
        (Fact::Effect { .. }, _) if tracer.anomaly.code == Code::Over => return None,
        (Fact::Effect { .. }, Some(_)) => {
            other.and_then(|other| storage::broken_promise(tracer, other, step))
        }
        (
            Fact::Custom { .. } | Fact::Reported(_),
            Some((FactRecord { fact: Fact::Role { .. }, .. }, _)),
        ) => answered_in_role(tracer, step),
        _ => consensus::follow(tracer, record, step, pair),
    };
    if specific.is_some() {
        return specific;
    }
    let begun = flow.begun_by(step);
    tracer.show_arrival(begun, None);
    let own = earlier_step.filter(|first| flow[*first].node == node);
    let has_restarted = own.is_some_and(|first| tracer.show_restart(node, first, step).is_some());
    let stale = overtaken(tracer, begun);
    let finding = Finding::Contradicted {
        node,
        fact: record.fact.clone(),
        earlier: earlier.cloned(),
        has_restarted,
        stale,
    };
    Some(match &record.fact {
        Fact::Voted { .. } => finding.blaming(step),
        Fact::Delivered { .. } if own.is_some() && !has_restarted => finding.blaming(step),
        // Two nodes may differ because of an earlier mistake by either.
        fact if earlier.is_some_and(|it| it.node != node && are_rivals(&it.fact, fact)) => {
            finding.unverified()
        }
        // A node answers for what it does to its own state. An effect or a role may be the result of what others told it.
        Fact::Truncated { .. }
        | Fact::Installed { .. }
        | Fact::Compacted { .. }
        | Fact::Durable { .. }
        | Fact::Custom { .. }
        | Fact::Reported(_) => {
            // The message is to blame only if it led directly to this step, and arrived after the contradicted event.
            let is_prompted = flow[begun].message().is_some()
                && flow[step].continues() == Some(begun)
                && earlier.is_none_or(|it| it.ns <= flow[begun].ns);
            finding.blaming(if is_prompted { begun } else { step })
        }
        Fact::Derived { key, .. } if tracer.anomaly.key.as_ref() == Some(key) || own.is_some() => {
            finding.blaming(begun)
        }
        _ => finding.unverified(),
    })
}

/// Whether two facts are reports of the same kind of state, so that neither one is the standard for the other.
fn are_rivals(one: &Fact, other: &Fact) -> bool {
    let is_snapshot = |fact| matches!(fact, &Fact::Installed { .. } | &Fact::Compacted { .. });
    let is_report = |fact| matches!(fact, &Fact::Custom { .. } | &Fact::Reported(_));
    is_snapshot(one) && is_snapshot(other) || is_report(one) && is_report(other)
}

/// An operation had an effect in this step, although the rest of it failed or was lost.
fn follow_unwanted_effect<'a>(
    tracer: &mut Tracer<'a>,
    effect: StepId,
    operation: &'a Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if operation.is_ok() && unfinished::is_refused(operation) {
        if let Some(refusal) = flow.visits(operation).first() {
            tracer.show_answer(operation, refusal);
        }
        let mut inbox = flow.inbox(flow[effect].node, ..=effect);
        let (arrival, message) =
            inbox.rfind(|(_, it)| flow[*it].operations.contains(&operation.id))?;
        tracer.show_arrival(arrival, Some(operation.id));
        // A change that a node fetched from a feed was published before it was decided.
        flow[message].call?;
        return unexpected::published_early(tracer, arrival, operation);
    }
    if operation.is_ok() {
        return unfinished::follow(tracer, Some(operation), None);
    }
    first_match(tracer, Situation::UnwantedEffect { operation, effect })
}

/// One call of an operation had an effect in this step, and another one failed.
pub(super) fn half_done(
    tracer: &Tracer<'_>,
    effect: StepId,
    operation: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let done = flow[effect].node;
    let is_request = |it: &MessageId| {
        flow[*it].operations.contains(&operation.id) && flow.is_server(flow[*it].from)
    };
    let since = flow.first_step_from(operation.invoke.ns);
    let request = flow.inbox(done, since..=effect).map(|(_, it)| it).find(is_request)?;
    let node = flow[request].from;
    let is_next = |it: &MessageId| {
        flow[*it].from == node
            && flow[*it].sent > effect
            && !flow.are_alike(flow[*it].to, done)
            && flow[*it].call.is_none()
    };
    // A call that runs in parallel may also fail first, and in another service.
    let is_refused = |it: &MessageId| {
        let call = &flow[*it];
        let is_leaf = !flow
            .carrying_anywhere(operation.id)
            .any(|other| flow[other].from == call.to && flow[other].call.is_none());
        flow.is_server(call.from)
            && !flow.are_alike(call.to, done)
            && is_leaf
            && call.replies.iter().any(|reply| flow[*reply].is_error())
    };
    let is_fatal =
        |it: &MessageId| flow[*it].replies.iter().any(|reply| flow[*reply].arrival().is_some());
    let later = flow.carrying(operation.id).rfind(is_next);
    let next = later
        .or_else(|| flow.carrying_anywhere(operation.id).filter(is_refused).rfind(is_fatal))?;
    let (node, failed) = (flow[next].from, flow[next].to);
    let has_succeeded =
        flow.noting(operation.id).any(|(step, _)| flow.are_alike(flow[step].node, failed));
    if has_succeeded {
        return None;
    }
    let mut steps = tracer.blank();
    steps.show_sending(next, Some(operation.id));
    let error = flow[next].replies.iter().find(|reply| later.is_none() && flow[**reply].is_error());
    if let Some(error) = error {
        steps.show_sending(*error, Some(operation.id));
    }
    let given_up = flow.first_step_from(operation.complete.ns);
    steps.include_silence(failed, flow[next].sent, given_up);
    steps.show_stop(failed, given_up);
    let finding = Finding::HalfDone {
        node,
        operation: operation.id,
        done,
        failed,
        was_first: later.is_some(),
    };
    Some(finding.without_step().showing(steps))
}

/// A node told the client that an operation had failed, and the operation took effect in a later step.
pub(super) fn failed_too_soon(
    tracer: &Tracer<'_>,
    effect: StepId,
    failed: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if failed.outcome != Outcome::Fail {
        return None;
    }
    // A node may also give up on its own when some other message arrives, such as one from a new leader.
    let refusals = flow.visits(failed).into_iter().take_while(|it| flow[it.reply].is_error());
    let decider = refusals.last()?;
    if effect <= decider.answered {
        return None;
    }
    let mut steps = tracer.blank();
    steps.show_answer(failed, &decider);
    let finding = Finding::FailedTooSoon {
        node: decider.node,
        operation: failed.id,
        applier: flow[effect].node,
    };
    // Either the node could not know the outcome yet, or another node ignored its decision.
    Some(finding.without_step().showing(steps))
}

/// A node reported in this step that it relies on its role, which another node had taken.
fn answered_in_role(tracer: &Tracer<'_>, step: StepId) -> Option<Conclusion> {
    let flow = tracer.flow;
    flow[step].sent.iter().find_map(|reply| {
        let operation = tracer.operation(*flow[flow[*reply].call?].operations.first()?)?;
        leaders::deposed(tracer, operation, &flow.visit(operation, *reply)?)
    })
}

/// Whether both facts report the same thing being done.
fn is_repeat(fact: &Fact, earlier: &Fact) -> bool {
    let is_done = match (fact, earlier) {
        (Fact::Reported(Reported::Created { .. }), Fact::Reported(Reported::Created { .. })) => {
            return true;
        }
        (Fact::Posted { book, .. }, Fact::Posted { book: other, .. }) => book == other,
        _ => !matches!(fact, Fact::Settled { .. } | Fact::Compared { .. }),
    };
    is_done
        && fact.kind() == earlier.kind()
        && fact.operation().is_some()
        && fact.operation() == earlier.operation()
}

/// The message of a step, if the node had already received a later one from the same sender.
fn overtaken(tracer: &mut Tracer<'_>, step: StepId) -> Option<Transfer> {
    let flow = tracer.flow;
    let message = flow[step].message()?;
    let mut meanwhile = flow.inbox(flow[step].node, flow[message].sent..step);
    let (newer, _) = meanwhile
        .rfind(|(_, other)| flow[*other].from == flow[message].from && *other > message)?;
    tracer.show_arrival(newer, None);
    Some(tracer.transfer(message, Some(step), None))
}

/// A store accepted a write that was based on an outdated version.
fn lost_update(
    tracer: &Tracer<'_>,
    step: StepId,
    update: &Operation,
    changed: Option<StepId>,
    change: Option<&Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let write = flow.delivery(update.id, flow[step].node, step)?;
    overwritten::blind_write(tracer, write, changed.unwrap_or(step), change.map(|change| change.id))
}
