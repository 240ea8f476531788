//! Something never happened: it follows the change forwards, beside healthy ones, to where its way ends.

use std::collections::BTreeSet;

use wrack_history::duration::SECOND;
use wrack_history::fact::Reported;
use wrack_history::slice::Finding;
use wrack_history::{Fact, FactRecord, Operation, Outcome};

use super::behind::{healthy, is_usual};
use super::flow::{Flow, MessageId, StepId, Trigger};
use super::missed::Miss;
use super::tracer::{Conclude, Conclusion, Tracer};

/// A crash within this time of a step may have cut its work short.
pub(super) const SOON_NS: u64 = SECOND / 10;

/// A kind of message between two kinds of nodes.
type Hop<'a> = (&'a str, &'a str, &'a str);

fn hop<'a>(flow: &Flow<'a>, message: MessageId) -> Hop<'a> {
    let message = &flow[message];
    (flow.timeline.group(message.from), flow.timeline.group(message.to), message.kind)
}

/// The messages between nodes that carried an operation and arrived.
fn arrived(flow: &Flow<'_>, operation: &Operation) -> Vec<MessageId> {
    let has_arrived =
        |it: &MessageId| flow.is_server(flow[*it].from) && flow[*it].arrival().is_some();
    flow.carrying(operation.id).filter(has_arrived).collect()
}

/// `due` is the fact that required what never happened.
pub(super) fn follow<'a>(
    tracer: &mut Tracer<'a>,
    change: Option<&'a Operation>,
    due: Option<&FactRecord>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let due_step = due.and_then(|due| tracer.show_record(due));
    let Some(change) = change else { return follow_fact(tracer, due_step?) };
    if let Some(prepared) =
        due_step.filter(|_| due.is_some_and(|due| matches!(due.fact, Fact::Prepared { .. })))
    {
        return super::commit::blocked(tracer, prepared, change);
    }
    if is_refused(change) {
        return follow_refused(tracer, due_step?, change);
    }
    let end = flow.first_step_from(u64::MAX);
    let miss = Miss::new(tracer, change, end);
    flow.follows(change, u64::MAX).then_some(())?;

    if let Some(conclusion) = dead_letter(tracer, change) {
        return Some(conclusion);
    }
    if let Some(conclusion) =
        miss.deposed(tracer).or_else(|| miss.lost_in_takeover(tracer, u64::MAX))
    {
        return Some(conclusion);
    }
    let conclusion =
        super::commit::lost_promise(tracer, Some(change)).or_else(|| still_queued(tracer, change));
    if let Some(conclusion) = conclusion.or_else(|| unconfirmed(tracer, &miss)) {
        return Some(conclusion);
    }
    let healthy = healthy(tracer, change);
    let own =
        BTreeSet::from_iter(arrived(flow, change).into_iter().map(|message| hop(flow, message)));
    let usual = healthy.iter().take(3).flat_map(|other| arrived(flow, other));
    let mut missing = usual.filter(|message| !own.contains(&hop(flow, *message)));
    let takes = |example: MessageId, other: &Operation| {
        arrived(flow, other).iter().any(|it| hop(flow, *it) == hop(flow, example))
    };
    // Where a bug loses most changes, a few healthy ones must do.
    let is_common = |example: &MessageId| {
        3 * healthy.iter().filter(|other| takes(*example, other)).count() >= healthy.len()
    };
    let Some(example) = missing.find(is_common) else {
        return follow_last_holder(tracer, &miss, &healthy);
    };
    follow_missing_hop(tracer, &miss, example)
}

/// A queue gave up on the change. Shows the last attempt to process it, and the call at which that attempt ended.
pub(super) fn dead_letter(tracer: &mut Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let is_dead =
        |(_, fact): &(_, &Fact)| matches!(Reported::of(fact), Some(Reported::DeadLettered(_)));
    let (step, fact) = flow.noting(change.id).find(is_dead)?;
    let node = flow[step].node;
    let earlier = flow.carrying(change.id).filter(|it| flow[*it].sent < step);
    if let Some(delivery) =
        earlier.clone().rfind(|it| flow[*it].from == node && flow[*it].replies.is_empty())
    {
        tracer.show_sending(delivery, Some(change.id));
        let consumer = flow[delivery].to;
        let is_call =
            |it: &MessageId| *it > delivery && flow[*it].from == consumer && flow[*it].to != node;
        if let Some(call) = earlier.clone().rfind(is_call) {
            tracer.show_sending(call, Some(change.id));
            tracer.show_stop(flow[call].to, flow[call].sent);
        }
        tracer.include_silence(consumer, flow[delivery].sent, step);
    }
    tracer.show_fact(step, fact);
    Some(Finding::Discarded { node, fact: fact.clone() }.blaming(step))
}

/// A fact without an operation, such as a resource that nobody deletes: shows who asked for it and what became of that node.
fn follow_fact(tracer: &mut Tracer<'_>, due: StepId) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (_, request) = flow.prompted_by(due)?;
    tracer.show_sending(request, None);
    let (node, sent) = (flow[request].from, flow[request].sent);
    let soon = flow.first_step_from(flow[due].ns + SOON_NS);
    tracer.include_silence(node, sent, soon);
    let crash = flow.first(Trigger::Crash, node, sent..soon)?;
    tracer.show_life(crash);
    Some(
        Finding::Abandoned { node, receiver: flow[request].to, kind: flow[request].name().clone() }
            .blaming(sent),
    )
}

/// A queue that removes what has been confirmed still holds the change, and hands out only other ones.
fn still_queued(tracer: &mut Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (queued, fact) =
        flow.noting(change.id).rfind(|(_, fact)| matches!(fact, Fact::Queued { .. }))?;
    let node = flow[queued].node;
    let is_taken = |fact: &Fact| matches!(fact, Fact::Taken { .. });
    let has_left = flow.noting(change.id).any(|(step, fact)| step > queued && is_taken(fact));
    (!has_left && flow.facts_of(node, queued..).any(|(_, fact)| is_taken(fact))).then_some(())?;
    let handed =
        flow.carrying(change.id).rfind(|it| flow[*it].from == node && flow[*it].sent >= queued)?;
    let is_next = |it: &MessageId| {
        *it > handed && flow[*it].kind == flow[handed].kind && !flow[*it].operations.is_empty()
    };
    let last = flow.outbox(node, queued..).rfind(is_next)?;
    let receiver = flow[handed].to;
    tracer.show_fact(queued, fact);
    tracer.show_sending(handed, Some(change.id));
    tracer.include_silence(
        receiver,
        flow[handed].sent,
        flow.first_step_from(flow[flow[handed].sent].ns + SECOND),
    );
    let crash = flow.first(Trigger::Crash, receiver, flow[handed].sent..flow[last].sent);
    crash.iter().for_each(|crash| tracer.show_life(*crash));
    tracer.show_sending(last, None);
    let finding = Finding::PassedOver { node, receiver: flow[last].to, change: change.id };
    // Unless the queue was asked for work, it could have sent the change again at any time, so no single step is at fault.
    let was_asked = flow[last].call.is_some();
    Some(if was_asked { finding.blaming(flow[last].sent) } else { finding.without_step() })
}

/// The last node that was sent the change never confirmed it and did nothing with it, so its sender should have tried again.
fn unconfirmed<'a>(tracer: &mut Tracer<'a>, miss: &Miss<'a>) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = miss.change.id;
    let last = flow
        .carrying(change)
        .next_back()
        .filter(|it| flow.is_server(flow[*it].from) && flow[*it].call.is_none())?;
    let (node, receiver, sent) = (flow[last].from, flow[last].to, flow[last].sent);
    let is_confirmed =
        flow.carrying(change).any(|it| flow[it].to == receiver && !flow[it].replies.is_empty());
    if is_confirmed || flow.noting(change).any(|(step, _)| flow[step].node == receiver) {
        return None;
    }
    let arrival = flow[last].arrival();
    if let Some(arrival) = arrival {
        let soon = flow.first_step_from(flow[arrival].ns + SOON_NS);
        let is_hit =
            |step: &StepId| flow[*step].trigger == Trigger::Crash || !flow[*step].faults.is_empty();
        let hit = flow.steps_of(receiver, arrival..soon).find(is_hit);
        tracer.include_silence(receiver, arrival, soon);
        hit.or(flow[last].faults.first().map(|_| arrival))?;
        flow.first(Trigger::Crash, receiver, arrival..soon)
            .iter()
            .for_each(|crash| tracer.show_life(*crash));
    }
    tracer.show_sending(last, Some(change));
    if let Some(conclusion) = discarded(tracer, miss.change) {
        return Some(conclusion);
    }
    // A node that fetches its work, and restarts before it is done, should fetch the same work again.
    let (_, source) =
        flow.inbox(node, ..=sent).rfind(|(_, it)| flow[*it].operations.contains(&change)).unzip();
    let boot = flow.first(
        Trigger::Boot,
        node,
        sent..flow.first_step_from(flow[sent].ns + 10 * SOON_NS + SECOND),
    );
    if let Some((source, boot)) = source.filter(|it| flow[*it].call.is_some()).zip(boot) {
        tracer.show_restart(node, sent, boot);
        tracer.show_life(boot);
        return Some(Finding::Unresumed { node, source: flow[source].from, change }.blaming(boot));
    }
    Some(
        Finding::NotRetried { node, receiver, change, has_arrived: arrival.is_some() }
            .blaming(sent),
    )
}

/// The change did not take a hop that healthy changes take, such as `example`.
fn follow_missing_hop<'a>(
    tracer: &mut Tracer<'a>,
    miss: &Miss<'a>,
    example: MessageId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = miss.change;
    let kind = flow[example].name().clone();
    let wanted = hop(flow, example);
    let attempt = flow.carrying(change.id).rfind(|message| hop(flow, *message) == wanted);
    let sender = match attempt {
        Some(attempt) => flow[attempt].from,
        None => {
            let mut holders = flow
                .carrying(change.id)
                .filter(|it| flow[*it].arrival().is_some())
                .map(|it| flow[it].to);
            holders.rfind(|node| flow.are_alike(*node, flow[example].from))?
        }
    };
    let end = flow.first_step_from(u64::MAX);
    let got = miss.spread.arrivals(sender, attempt.map_or(end, |it| flow[it].sent)).next_back()?;
    if let Some(conclusion) = discarded(tracer, change) {
        return Some(conclusion);
    }
    if let Some(attempt) = attempt.filter(|attempt| flow[*attempt].call.is_none()) {
        tracer.show_sending(attempt, Some(change.id));
        let receiver = flow[attempt].to;
        let finding =
            Finding::NotRetried { node: sender, receiver, change: change.id, has_arrived: false };
        return Some(finding.blaming(flow[attempt].sent));
    }
    tracer.show_arrival(miss.spread.arrival(sender, got)?, Some(change.id));
    if flow[example].call.is_some() || flow[example].operations.len() > 1 {
        return passed_over(tracer, miss, wanted, got);
    }
    let next = flow.steps_of(sender, got..).find(|step| flow[*step].ns > flow[got].ns + SOON_NS);
    if let Some(crash) = flow.first(Trigger::Crash, sender, got..next.unwrap_or(end)) {
        tracer.show_life(crash);
        let last = flow.steps_of(sender, got..crash).next_back()?;
        let is_own = last == got || flow[last].ns == flow[crash].ns;
        let finding = Finding::StoppedMidway { node: sender, change: change.id, kind };
        return Some(finding.blaming(if is_own { last } else { got }));
    }
    if let Some(visit) =
        flow.all_visits(change).iter().find(|visit| visit.node == sender && visit.calls.is_empty())
    {
        tracer.show_answer(change, visit);
        return Some(
            Finding::NotPassedOn { node: sender, change: change.id, kind }.blaming(visit.answered),
        );
    }
    Some(Finding::NotPassedOn { node: sender, change: change.id, kind }.unverified())
}

/// A node took the change out of a queue, although it had not got to its end. Another node may have told it to.
fn discarded(tracer: &mut Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (step, fact) =
        flow.noting(change.id).rfind(|(_, fact)| matches!(fact, Fact::Taken { .. }))?;
    tracer.show_fact(step, fact);
    let finding = Finding::Discarded { node: flow[step].node, fact: fact.clone() };
    released_early(tracer, change, step).or(Some(finding.without_step()))
}

/// A node had fetched the change from a queue, and its confirmation made the queue remove the change in the step `removed`.
fn released_early(
    tracer: &mut Tracer<'_>,
    change: &Operation,
    removed: StepId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let source = flow[removed].node;
    let deliveries =
        flow.carrying(change.id).filter(|it| flow[*it].from == source && flow[*it].sent < removed);
    let fetched = deliveries
        .filter_map(|it| flow[it].arrival())
        .rfind(|step| flow.is_server(flow[*step].node))?;
    let node = flow[fetched].node;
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
    (has_arrived && !is_interrupted && !flow.carrying(change.id).any(is_attempt)).then_some(())?;
    tracer.show_arrival(fetched, Some(change.id));
    tracer.show_sending(confirmation, None);
    let soon = flow.first_step_from(flow[sent].ns + SECOND);
    tracer.include_silence(node, fetched, soon);
    if let Some(crash) = flow.first(Trigger::Crash, node, sent..soon) {
        tracer.show_life(crash);
    }
    Some(Finding::ReleasedEarly { node, source, change: change.id }.blaming(sent))
}

/// The operation failed or was refused, and yet a node acted on it in this step.
pub(super) fn follow_refused(
    tracer: &mut Tracer<'_>,
    effect: StepId,
    refused: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let decider = flow.visits(refused).into_iter().next()?;
    tracer.show_answer(refused, &decider);
    tracer.include_operation(refused, effect);
    let node = flow[effect].node;
    let mut inbox =
        flow.inbox(node, ..=effect).filter(|(_, it)| flow[*it].operations.contains(&refused.id));
    let (arrival, message) = inbox.next_back()?;
    tracer.show_arrival(arrival, Some(refused.id));
    // A later message about the operation, such as its cancellation, may have overtaken this one.
    let is_newer = |(_, other): &(StepId, MessageId)| {
        *other > message && flow[*other].name() != flow[message].name()
    };
    let (newer, _) = inbox.rfind(is_newer)?;
    tracer.show_arrival(newer, Some(refused.id));
    let fact = flow[effect].facts.iter().find(|fact| fact.operation() == Some(refused.id))?;
    let stale = Some(tracer.transfer(message, Some(arrival), Some(refused.id)));
    Some(
        Finding::Contradicted {
            node,
            fact: (*fact).clone(),
            earlier: None,
            has_restarted: false,
            stale,
        }
        .blaming(arrival),
    )
}

/// Whether an operation ended with the answer that it had no effect.
pub(super) fn is_refused(operation: &Operation) -> bool {
    operation.outcome == Outcome::Fail || operation.result == false.into()
}

/// The hop is a feed of many changes, and the feed went on without this one.
fn passed_over<'a>(
    tracer: &mut Tracer<'a>,
    miss: &Miss<'a>,
    wanted: Hop<'a>,
    got: StepId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = miss.change.id;
    let sender = flow[got].node;
    let since = miss.spread.arrival(sender, got)?;
    let came_later = |operation: &u64| {
        let mut arrivals = flow
            .carrying(*operation)
            .filter(|it| flow[*it].to == sender)
            .filter_map(|it| flow[it].arrival());
        arrivals.next().is_some_and(|step| step > since)
    };
    let skipping = flow.outbox(sender, since..).find(|it| {
        hop(flow, *it) == wanted
            && flow[*it].arrival().is_some()
            && flow[*it].operations.iter().any(came_later)
    })?;
    let receiver = flow[skipping].to;
    let arrival = flow[skipping].arrival()?;
    tracer.show_sending(skipping, None);
    tracer.include_silence(receiver, since, arrival);
    let last_contact = flow.inbox(receiver, ..since).rfind(|(_, it)| flow[*it].from == sender);
    if let Some(boot) =
        tracer.show_restart(receiver, last_contact.map_or(since, |it| it.0), arrival)
    {
        tracer.show_life(boot);
        return Some(
            Finding::SkippedGap { node: receiver, sender, change, has_restarted: true }
                .blaming(boot),
        );
    }
    let acknowledged = miss.writes.last().map(|visit| visit.answered);
    let ready = miss
        .spread
        .effect()
        .or(acknowledged)
        .filter(|step| flow[*step].node == sender)
        .unwrap_or(since);
    if ready > flow[skipping].sent {
        tracer.show_arrival(arrival, None);
        return Some(
            Finding::SkippedGap { node: receiver, sender, change, has_restarted: false }
                .blaming(arrival),
        );
    }
    Some(Finding::PassedOver { node: sender, receiver, change }.blaming(flow[skipping].sent))
}

/// The change took every usual hop, so it ended at the last node that received it.
fn follow_last_holder<'a>(
    tracer: &mut Tracer<'a>,
    miss: &Miss<'a>,
    healthy: &[&Operation],
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = miss.change;
    let end = flow.first_step_from(u64::MAX);
    let last = flow.carrying(change.id).rfind(|it| flow[*it].arrival().is_some())?;
    let node = flow[last].to;
    let got = *flow[last].received.last()?;
    tracer.show_arrival(got, Some(change.id));
    let reports = |operation: &Operation| {
        flow.noting(operation.id).any(|(step, _)| flow.are_alike(flow[step].node, node))
    };
    if let Some(conclusion) = miss.lost_in_crash(tracer, node, end) {
        return Some(conclusion);
    }
    if reports(change) || !is_usual(healthy, reports) {
        return None;
    }
    // A node that was told about the change may have been right to refuse it.
    let finding = Finding::NeverApplied { node, change: change.id };
    Some(if miss.writes.last().is_some_and(|visit| visit.node == node) {
        finding.blaming(got)
    } else {
        finding.unverified()
    })
}
