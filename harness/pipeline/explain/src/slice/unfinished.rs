//! Something never happened: it follows the change forwards, beside healthy ones, to where its way ends.

use std::collections::BTreeSet;

use wrack_history::duration::SECOND;
use wrack_history::slice::Finding;
use wrack_history::{Fact, FactRecord, Operation, Outcome};

use super::behind::healthy;
use super::conclusion::{Conclude, Conclusion};
use super::content::{has_value, number, numbers};
use super::flow::{Flow, Hop, MessageId, StepId, Trigger};
use super::frontier::Missing;
use super::missed::Miss;
use super::patterns::{Situation, first_match};
use super::queues::{discarded, has_expired, is_fetch, may_have_confirmed, not_resumed};
use super::tracer::Tracer;

/// A crash within this time of a step may have cut its work short.
pub(super) const SOON_NS: u64 = SECOND / 10;

/// Words in the names of fields with which a fetch says where to go on.
const CURSORS: [&str; 4] = ["after", "cursor", "offset", "position"];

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
    let Some(change) = change else {
        let (_, request) = flow.prompted_by(due_step?)?;
        show_request(tracer, request);
        return None;
    };
    let end = flow.end();
    // What is missing here is the change's undoing or its decision, and no pattern follows those.
    if is_refused(change) || due.is_some_and(|due| matches!(due.fact, Fact::Prepared { .. })) {
        if let Some(visit) = flow.visits(change).first() {
            tracer.show_answer(change, visit);
        }
        tracer.include_operation(change, end);
        return None;
    }
    let miss = Miss::new(tracer, change, end);
    tracer.missing = Some(Missing { change, step: None, older: None });
    if !flow.follows(change, u64::MAX) {
        return None;
    }
    if let Some(conclusion) = first_match(tracer, Situation::NeverFinished(&miss)) {
        return Some(conclusion);
    }
    let healthy = healthy(tracer, change);
    let own =
        BTreeSet::from_iter(arrived(flow, change).into_iter().map(|message| flow.hop(message)));
    let usual = healthy.iter().take(3).flat_map(|other| arrived(flow, other));
    let mut missing = usual.filter(|message| !own.contains(&flow.hop(*message)));
    let takes = |example: MessageId, other: &Operation| {
        arrived(flow, other).iter().any(|it| flow.hop(*it) == flow.hop(example))
    };
    let Some(example) = missing.find(|it| is_common(&healthy, |other| takes(*it, other))) else {
        return follow_last_holder(tracer, &miss, &healthy);
    };
    follow_missing_hop(tracer, &miss, example)
}

/// Whether at least a third of the healthy changes have a property. Where a bug loses most changes, a few healthy ones must do.
fn is_common(healthy: &[&Operation], holds: impl Fn(&Operation) -> bool) -> bool {
    let count = healthy.iter().filter(|operation| holds(operation)).count();
    count > 0 && 3 * count >= healthy.len()
}

/// Shows the request behind a fact without an operation, such as a leaked resource, and whether its sender then crashed.
fn show_request(tracer: &mut Tracer<'_>, request: MessageId) {
    let flow = tracer.flow;
    tracer.show_sending(request, None);
    let (node, sent) = (flow[request].from, flow[request].sent);
    let soon = flow.first_step_from(flow[sent].ns + SOON_NS);
    tracer.include_silence(node, sent, soon);
    tracer.show_crash(node, sent..soon);
}

/// The last node that was sent the change never confirmed it and did nothing with it, so its sender should have tried again.
pub(super) fn unconfirmed<'a>(tracer: &Tracer<'a>, miss: &Miss<'a>) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = miss.change.id;
    let last = flow
        .carrying(change)
        .next_back()
        .filter(|it| flow.is_server(flow[*it].from) && flow[*it].call.is_none())?;
    let (node, receiver, sent) = (flow[last].from, flow[last].to, flow[last].sent);
    let is_confirmed =
        flow.carrying(change).any(|it| flow[it].to == receiver && !flow[it].replies.is_empty());
    let has_answered = miss.writes.iter().any(|visit| visit.node == receiver);
    if is_confirmed
        || has_answered
        || flow.noting(change).any(|(step, _)| flow[step].node == receiver)
    {
        return None;
    }
    let arrival = flow[last].arrival();
    let mut steps = tracer.blank();
    if let Some(arrival) = arrival {
        let soon = flow.first_step_from(flow[arrival].ns + SOON_NS);
        let is_hit =
            |step: &StepId| flow[*step].trigger == Trigger::Crash || !flow[*step].faults.is_empty();
        let hit = flow.steps_of(receiver, arrival..soon).find(is_hit);
        steps.include_silence(receiver, arrival, soon);
        // Without a fault, a receiver that need not reply may have dropped the change itself.
        if hit.is_none() && flow[last].faults.is_empty() && flow[last].call_number().is_none() {
            return None;
        }
        steps.show_crash(receiver, arrival..soon);
    }
    steps.show_sending(last, Some(change));
    let gave_up = gave_up(flow, last);
    let not_retried =
        Finding::NotRetried { node, receiver, change, has_arrived: arrival.is_some() };
    if let Some(mut conclusion) = discarded(tracer, miss.change) {
        // Unless the sender crashed, ran out of time or fetched its work again, it had moved on and let the queue remove the change.
        let soon = flow.first_step_from(flow[gave_up].ns + SOON_NS);
        let has_moved_on = flow.first(Trigger::Crash, node, sent..soon).is_none()
            && !has_expired(flow, miss.change)
            && may_have_confirmed(flow, miss.change, sent)
            && !flow[gave_up].sent.iter().any(|it| is_fetch(flow, miss.change, *it));
        if conclusion.mistake.is_some() || !has_moved_on {
            return Some(conclusion.showing(steps));
        }
        steps.adopt(&mut conclusion);
        return Some(not_retried.blaming(gave_up).showing(steps));
    }
    // A node that fetches its work, and restarts before it is done, should fetch the same work again.
    let (_, source) =
        flow.inbox(node, ..=sent).rfind(|(_, it)| flow[*it].operations.contains(&change)).unzip();
    let boot = flow.first(
        Trigger::Boot,
        node,
        sent..flow.first_step_from(flow[sent].ns + 10 * SOON_NS + SECOND),
    );
    // A call that timed out without another attempt had been given up before the crash.
    if gave_up == sent
        && let Some((source, boot)) = source.filter(|it| flow[*it].call.is_some()).zip(boot)
    {
        steps.show_restart(node, sent, boot);
        steps.show_life(boot);
        let finding = Finding::Unresumed { node, source: flow[source].from, change };
        return Some(finding.blaming(boot).showing(steps));
    }
    // A sender that had stored the change should have sent it again after its restart.
    let mistake = not_resumed(&mut steps, miss.change, node).unwrap_or(gave_up);
    Some(not_retried.blaming(mistake).showing(steps))
}

/// The step in which the sender of a call stopped waiting for the reply. For any other message, that is when it was sent.
fn gave_up(flow: &Flow<'_>, message: MessageId) -> StepId {
    let sent = flow[message].sent;
    if flow[message].call_number().is_none() {
        return sent;
    }
    let is_timeout = |step: &StepId| matches!(flow[*step].trigger, Trigger::Timer(_));
    flow[sent].continued_by.iter().copied().rfind(is_timeout).unwrap_or(sent)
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
    let wanted = flow.hop(example);
    let attempt = flow.carrying(change.id).rfind(|message| flow.hop(*message) == wanted);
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
    let end = flow.end();
    let got = miss.spread.arrivals(sender, attempt.map_or(end, |it| flow[it].sent)).next_back()?;
    if let Some(mut conclusion) = discarded(tracer, change) {
        tracer.adopt(&mut conclusion);
        // A queue is right to remove a change that it has passed on.
        return conclusion.is_cause.then_some(conclusion);
    }
    if let Some(attempt) = attempt.filter(|attempt| flow[*attempt].call.is_none()) {
        tracer.show_sending(attempt, Some(change.id));
        let receiver = flow[attempt].to;
        let finding =
            Finding::NotRetried { node: sender, receiver, change: change.id, has_arrived: false };
        return Some(finding.blaming(gave_up(flow, attempt)));
    }
    tracer.show_arrival(miss.spread.arrival(sender, got)?, Some(change.id));
    if flow[example].call.is_some() || flow[example].operations.len() > 1 {
        return passed_over(tracer, miss, wanted, got);
    }
    // A retry finds the change stored, so it is the first attempt that was cut short.
    let is_cut_short = |arrival: &StepId| {
        let soon = flow.first_step_from(flow[*arrival].ns + SOON_NS);
        let crash = flow.first(Trigger::Crash, sender, *arrival..soon);
        flow[*arrival].synced_by.zip(crash).is_some_and(|(synced, crash)| synced < crash)
    };
    let got = miss.spread.arrivals(sender, got).find(is_cut_short).unwrap_or(got);
    let next = flow.steps_of(sender, got..).find(|step| flow[*step].ns > flow[got].ns + SOON_NS);
    // A node with a disk that neither stored the change nor reported it was not working on it when it crashed.
    let has_begun = miss.spread.arrivals(sender, got).any(|step| flow.stored_in(step).is_some())
        || flow.noting(change.id).any(|(step, _)| flow[step].node == sender)
        || flow.steps_of(sender, ..).all(|step| !flow[step].has_written);
    if has_begun && let Some(crash) = flow.first(Trigger::Crash, sender, got..next.unwrap_or(end)) {
        tracer.show_life(crash);
        let last = flow.steps_of(sender, got..crash).next_back()?;
        let is_own = last == got || flow[last].ns == flow[crash].ns;
        let finding = Finding::StoppedMidway { node: sender, change: change.id, kind };
        return Some(finding.blaming(if is_own { last } else { got }));
    }
    if let Some(boot) = not_resumed(tracer, change, sender) {
        return Some(Finding::NotResumed { node: sender, change: change.id, kind }.blaming(boot));
    }
    // Which peer passes a request on depends on the roles at the time.
    if flow.are_alike(sender, flow[example].to) {
        return None;
    }
    if let Some(visit) =
        flow.all_visits(change).iter().find(|visit| visit.node == sender && visit.calls.is_empty())
    {
        tracer.show_answer(change, visit);
        let finding = Finding::NotPassedOn { node: sender, change: change.id, kind };
        return Some(finding.blaming(visit.answered));
    }
    Some(Finding::NotPassedOn { node: sender, change: change.id, kind }.unverified())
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
        flow.hop(*it) == wanted
            && flow[*it].arrival().is_some()
            && flow[*it].operations.iter().any(came_later)
    })?;
    let is_queued = |operation: &u64| {
        let mut facts = flow.noting(*operation);
        facts.any(|(step, fact)| flow[step].node == sender && matches!(fact, Fact::Queued { .. }))
    };
    // A feed cannot pass over a change that never entered its queue.
    if !is_queued(&change) && flow[skipping].operations.iter().any(is_queued) {
        let kind = flow[skipping].name().clone();
        return Some(Finding::NotPassedOn { node: sender, change, kind }.unverified());
    }
    let receiver = flow[skipping].to;
    let arrival = flow[skipping].arrival()?;
    tracer.show_sending(skipping, None);
    tracer.include_silence(receiver, since, arrival);
    let last_contact = flow.inbox(receiver, ..since).rfind(|(_, it)| flow[*it].from == sender);
    // A receiver that does not say where to go on cannot have lost its place.
    let names_position =
        flow[skipping].call.is_none_or(|fetch| number(flow[fetch].term(), &CURSORS).is_some());
    if names_position
        && let Some(boot) =
            tracer.show_restart(receiver, last_contact.map_or(since, |it| it.0), arrival)
    {
        tracer.show_life(boot);
        let finding = Finding::SkippedGap { node: receiver, sender, change, has_restarted: true };
        return Some(finding.blaming(boot));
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
        let finding = Finding::SkippedGap { node: receiver, sender, change, has_restarted: false };
        return Some(finding.blaming(arrival));
    }
    if let Some(fetch) = flow[skipping].call.filter(|fetch| asks_too_far(flow, *fetch)) {
        tracer.show_sending(fetch, None);
        let finding = Finding::SkippedGap { node: receiver, sender, change, has_restarted: false };
        return Some(finding.blaming(flow[flow.first_attempt(fetch)].sent));
    }
    // A sender that restarted in between has lost its place then.
    let boot = tracer.show_restart(sender, since, flow[skipping].sent);
    if boot.is_some() {
        miss.spread.surviving_arrival(sender, flow[skipping].sent)?;
    }
    if let Some(boot) = boot {
        tracer.show_life(boot);
    }
    let finding = Finding::PassedOver { node: sender, receiver, change };
    Some(finding.blaming(boot.unwrap_or(flow[skipping].sent)))
}

/// Whether a fetch asks for the changes after a position that no earlier reply had reached.
fn asks_too_far(flow: &Flow<'_>, fetch: MessageId) -> bool {
    let replies = flow
        .inbox(flow[fetch].from, ..=flow[fetch].sent)
        .filter(|(_, it)| flow[*it].call.is_some_and(|call| flow[call].kind == flow[fetch].kind));
    let highest = replies
        .flat_map(|(_, it)| numbers(flow[it].term(), &["version", "offset", "position"]))
        .max();
    let asked = number(flow[fetch].term(), &CURSORS);
    highest.zip(asked).is_some_and(|(highest, asked)| asked > highest)
}

/// The change took every usual hop, so it ended at the last node that received it.
fn follow_last_holder<'a>(
    tracer: &mut Tracer<'a>,
    miss: &Miss<'a>,
    healthy: &[&Operation],
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = miss.change;
    let end = flow.end();
    let last = flow.carrying(change.id).rfind(|it| flow[*it].arrival().is_some())?;
    let node = flow[last].to;
    let got = *flow[last].received.last()?;
    tracer.show_arrival(got, Some(change.id));
    let reports = |operation: &Operation| {
        flow.noting(operation.id).any(|(step, fact)| {
            let is_applied =
                !matches!(fact, Fact::Processed { .. } | Fact::Queued { .. } | Fact::Taken { .. });
            is_applied && flow.are_alike(flow[step].node, node)
        })
    };
    if let Some(conclusion) = miss.lost_in_crash(tracer, node, end) {
        return Some(conclusion);
    }
    if reports(change) || !is_common(healthy, reports) {
        return None;
    }
    // A node that was told about the change may have been right to refuse it.
    let finding = Finding::NeverApplied { node, change: change.id };
    // After a crash, the first node may have given two changes one number, so that the second looks like a duplicate.
    let has_restarted = miss.writes.iter().any(|visit| {
        flow.first(
            Trigger::Crash,
            visit.node,
            flow.first_step_from(change.invoke.ns.saturating_sub(2 * SECOND))..got,
        )
        .is_some()
    });
    let is_yes =
        |it: &MessageId| !flow[*it].is_error() && !has_value(flow[*it].term(), &false.into());
    let is_confirmed = flow[last].replies.iter().any(is_yes);
    // A node that applies nothing further for the key may be waiting for an earlier change.
    let has_moved_on = flow.facts_of(node, got..).any(|(_, fact)| {
        matches!(fact, Fact::Effect { key, .. } | Fact::Derived { key, .. } if *key == change.key)
    });
    Some(
        if miss.writes.last().is_some_and(|visit| visit.node == node)
            || is_confirmed && has_moved_on && !has_restarted
        {
            finding.blaming(got)
        } else {
            finding.unverified()
        },
    )
}
