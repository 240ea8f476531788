//! Something happened twice: it follows both occurrences backwards, to where their ways part.

use wrack_checkers::explanation::is_excess;
use wrack_history::fact::Reported;
use wrack_history::slice::{Finding, Repeat};
use wrack_history::term::{Shape, Term};
use wrack_history::{Fact, NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::content::{differ_in_key, part_about};
use super::flow::{MessageId, StepId, Trigger};
use super::tracer::Tracer;

/// How many messages back the two ways are compared.
const HOPS_MAX: usize = 8;

/// Explains an answer that shows too much by a change that took effect twice.
pub(super) fn follow_excess<'a>(
    tracer: &Tracer<'a>,
    answer: &'a Operation,
    other: Option<&'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let is_shown = other.is_some_and(|other| super::unexpected::shows(tracer, answer, other));
    if has_fallen_behind(tracer, answer, other) {
        return None;
    }
    let operations = flow.timeline.run.history.operations.iter();
    let on_key =
        operations.filter(|change| change.key == answer.key && change.invoke < answer.complete);
    // A write that is applied again brings its old value back.
    let is_suspect = |change: &&Operation| {
        is_excess(tracer.anomaly) || is_shown || super::unexpected::shows(tracer, answer, change)
    };
    let until = flow.first_step_from(answer.complete.ns);
    let twice = |change| {
        Some((change, two_effects(tracer, change).filter(|[_, second]| second.0 < until)?))
    };
    let Some((change, [first, second])) = on_key.clone().filter(is_suspect).find_map(twice) else {
        return executed_twice(tracer, answer, on_key);
    };
    let mut steps = tracer.blank();
    if let Some(source) = flow.visits(answer).last() {
        steps.show_answer(answer, source);
    }
    steps.show_fact(first.0, first.1);
    steps.show_fact(second.0, second.1);
    Some(follow(&mut steps, [first.0, second.0], Some(change))?.showing(steps))
}

/// Whether a counter that only grows is lower than in an earlier answer. No repeated increment can explain that.
fn has_fallen_behind(tracer: &Tracer<'_>, answer: &Operation, other: Option<&Operation>) -> bool {
    let Some(earlier) = other.filter(|other| other.precedes(answer)) else { return false };
    let Some((before, after)) = earlier.result.as_integer().zip(answer.result.as_integer()) else {
        return false;
    };
    let operations = tracer.flow.timeline.run.history.operations.iter();
    let mut changes = operations.filter(|it| it.key == answer.key && !tracer.only_reads(it));
    let adds = |it: &Operation| it.function == "increment" && it.argument.as_integer() > Some(0);
    after < before && !is_excess(tracer.anomaly) && changes.all(adds)
}

/// A node that reports no effects gave two different results for one increment, so it executed the increment twice.
fn executed_twice<'a>(
    tracer: &Tracer<'a>,
    answer: &'a Operation,
    changes: impl Iterator<Item = &'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if !is_excess(tracer.anomaly) {
        return None;
    }
    let source = flow.visits(answer).pop()?;
    let mut increments = changes.filter(|change| change.function == "increment");
    let (change, replies) = increments.find_map(|change| {
        let calls = flow.carrying(change.id).filter(|it| flow[*it].to == source.node);
        let mut replies = calls.flat_map(|call| flow[call].replies.iter().copied()).filter(|it| {
            flow[*it].sent < source.answered
                && !flow[*it].is_error()
                && flow[*it].operations.is_empty()
        });
        let first = replies.next()?;
        let second = replies.find(|it| {
            flow[*it].kind == flow[first].kind && flow[*it].term() != flow[first].term()
        })?;
        Some((change, [first, second]))
    })?;
    let mut steps = tracer.blank();
    steps.show_answer(answer, &source);
    replies.iter().for_each(|reply| steps.show_sending(*reply, Some(change.id)));
    Some(follow(&mut steps, replies.map(|reply| flow[reply].sent), Some(change))?.showing(steps))
}

/// The first effect of an operation, and another one at a different position in the same part.
fn two_effects<'a>(tracer: &Tracer<'a>, change: &Operation) -> Option<[(StepId, &'a Fact); 2]> {
    let flow = tracer.flow;
    let effects = flow.noting(change.id).filter_map(|(step, fact)| {
        let Fact::Effect { key, position, .. } = fact else { return None };
        Some(((step, fact), (key, flow.timeline.group(flow[step].node)), *position))
    });
    let mut pairs =
        effects.clone().flat_map(|first| effects.clone().map(move |second| (first, second)));
    let (first, second) = pairs.find(|(first, second)| {
        first.0.0 <= second.0.0 && first.1 == second.1 && first.2 != second.2
    })?;
    Some([first.0, second.0])
}

/// Explains the second of two steps that did the same.
pub(super) fn follow(
    tracer: &mut Tracer<'_>,
    [first, second]: [StepId; 2],
    operation: Option<&Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let id = operation.map(|operation| operation.id);
    if let Some(operation) = operation {
        tracer.include_operation(operation, second);
        tracer.show_failed_call(operation, first..second);
    }
    let node = flow[second].node;
    let mut steps = [first, second];
    let mut repeat = None;
    let mut repeated = None;
    let mut has_relay_restarted = false;
    let mut is_reloaded = false;
    let mut is_key_passed_on = false;
    // Two entries for one operation in one message may have different ids, so their receiver cannot tell.
    let mut is_sent_twice = false;

    for hop in 0..HOPS_MAX {
        let Some([(one, earlier), (other, later)]) = inputs(tracer, steps, id) else { break };

        if one == other {
            is_sent_twice = flow[later].operations.iter().filter(|it| Some(**it) == id).count() > 1;
            let sender = flow[flow[later].sent].node;
            if repeat.is_none() && hop > 0 && sender != node {
                repeat = Some(Repeat::Resent(flow[steps[1]].node));
            }
            break;
        }
        tracer.include_message(earlier);
        repeated = Some(later);
        has_relay_restarted |= flow.first(Trigger::Boot, flow[later].to, first..other).is_some();
        if earlier == later {
            tracer.show_arrival(one, id);
            tracer.show_arrival(other, id);
            repeat = Some(Repeat::Network(flow[later].to));
            break;
        }
        let senders = [earlier, later].map(|message| flow[message].from);
        // A node that passes a request on has not made up its key.
        let has_key_changed =
            has_new_token(tracer, [earlier, later], id) && (hop == 0 || is_key_passed_on);
        let upstream = inputs(tracer, [earlier, later].map(|message| flow[message].sent), id);
        is_key_passed_on = has_key_changed
            && upstream.is_some_and(|[one, other]| has_new_token(tracer, [one.1, other.1], id));
        if has_key_changed && !is_key_passed_on {
            tracer.show_sending(earlier, id);
            tracer.show_sending(later, id);
            let has_restarted =
                tracer.show_restart(senders[0], flow[earlier].sent, flow[later].sent).is_some();
            let finding = Finding::NewToken {
                node: senders[1],
                first: senders[0],
                receiver: node,
                has_restarted,
            };
            // If a client's retry led to the second request, the sender went wrong when it took that retry for a new one.
            // Either request may have needed several attempts, and the one with the new token may have arrived first.
            let attempts = id.into_iter().flat_map(|id| flow.carrying(id));
            let mut attempts = attempts
                .filter(|it| flow[*it].kind == flow[later].kind && flow[*it].to == flow[later].to);
            let original = attempts.next().unwrap_or(earlier);
            let attempt =
                attempts.find(|it| has_new_token(tracer, [original, *it], id)).unwrap_or(later);
            let is_on_its_own = matches!(flow[flow[attempt].sent].trigger, Trigger::Timer(_));
            let prompts = inputs(tracer, [original, attempt].map(|it| flow[it].sent), id);
            let retry = prompts.map(|[_, retry]| retry).filter(|(arrival, message)| {
                !flow.is_server(flow[*message].from)
                    && *arrival > flow[original].sent
                    && !is_on_its_own
            });
            retry.iter().for_each(|(arrival, _)| tracer.show_arrival(*arrival, id));
            return Some(finding.blaming(retry.map_or(flow[attempt].sent, |(arrival, _)| arrival)));
        }
        // A node that loads an old change from another one has not been asked to repeat it.
        if flow[earlier].call.is_some() != flow[later].call.is_some() {
            is_reloaded = true;
            break;
        }
        repeat = Some(if senders[0] == senders[1] {
            Repeat::Resent(senders[1])
        } else {
            Repeat::TwoSenders(senders[0], senders[1])
        });
        let is_origin = upstream.is_none_or(|[one, other]| {
            one.0 == other.0 || are_separate_steps(tracer, [one.1, other.1])
        });
        if !flow.is_server(senders[1]) || is_origin {
            tracer.show_sending(earlier, id);
            let lost = flow[earlier].replies.iter().find(|reply| flow[**reply].arrival().is_none());
            if let Some(reply) = lost {
                tracer.show_sending(*reply, id);
            }
            tracer.show_restart(senders[0], flow[earlier].sent, flow[later].sent);
            tracer.show_restart(flow[earlier].to, flow[earlier].sent, flow[later].sent);
            tracer.show_sending(later, id);
            break;
        }
        steps = [earlier, later].map(|message| flow[message].sent);
    }
    let has_restarted = tracer.show_restart(node, first, second).is_some();
    let installed = flow.facts_of(node, first..second).rfind(|(_, fact)| {
        matches!(fact, Fact::Installed { .. } | Fact::Reported(Reported::Reset))
    });
    installed.iter().for_each(|(step, fact)| tracer.show_fact(*step, fact));
    let sender = inputs(tracer, [first, second], id).map(|[_, (_, again)]| flow[again].from);
    let finding = Finding::Duplicated {
        node,
        first: flow[first].node,
        sender: sender.filter(|sender| flow.is_server(*sender)),
        operation: id,
        repeat,
        has_restarted,
    };
    // A node that recognises other duplicates has lost its record of this one: in a snapshot, a restart or a handover. The
    // trace does not show which step left the record out.
    let own_effects = id
        .into_iter()
        .flat_map(|id| flow.noting(id))
        .filter(|(step, _)| flow[*step].node == node && *step < second);
    let is_handed_over = flow[first].node != node && own_effects.count() == 0;
    // A restart may only report again what the node had applied before.
    if is_sent_twice && repeat.is_none() || flow[second].trigger == Trigger::Boot {
        return Some(finding.unverified());
    }
    if let Some(operation) = operation
        && flow.covers(flow[first].ns, flow[second].ns)
        && !is_handed_over
        && has_relay_restarted
        && let Some(conclusion) = unrecognised(tracer, operation, [first, second])
    {
        return Some(conclusion);
    }
    // Replicas apply every change, so an effect at a second one is no mistake unless that node was asked to repeat it.
    if is_handed_over && repeat.is_none() {
        return Some(finding.unverified());
    }
    // A client retried at another node, and the two nodes never discussed the operation. The trace does not show which of
    // them was responsible for it.
    let is_between_both = |it: MessageId| {
        let ends = [flow[it].from, flow[it].to];
        ends.contains(&node) && ends.contains(&flow[first].node)
    };
    let is_shared_job = flow[first].node != node
        && repeated.is_some_and(|it| !flow.is_server(flow[it].from))
        && id.is_some_and(|id| !flow.carrying(id).any(is_between_both));
    let may_have_forgotten = has_restarted || has_relay_restarted;
    let has_gaps = !flow.covers(0, u64::MAX);
    if installed.is_some()
        || is_handed_over
        || is_reloaded
        || is_shared_job
        || has_gaps && (may_have_forgotten || repeated.is_none())
        || repeated.is_some_and(|it| recognises_duplicates(tracer, it))
    {
        return Some(finding.without_step());
    }
    Some(finding.blaming(second))
}

/// The node that asked for the second effect had restarted, and had loaded the first one before the retry came.
fn unrecognised(
    tracer: &Tracer<'_>,
    operation: &Operation,
    [first, second]: [StepId; 2],
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let source = flow[second].node;
    let again = flow
        .carrying(operation.id)
        .rfind(|it| flow[*it].to == source && flow[*it].sent < second)?;
    let node = flow[again].from;
    // A peer applies the change like any other node, so its replay is not at fault.
    if flow.are_alike(node, source) {
        return None;
    }
    let boot = flow
        .steps_of(node, first..flow[again].sent)
        .rfind(|it| flow[*it].trigger == Trigger::Boot)?;
    let (loaded, _) = flow.inbox(node, boot..flow[again].sent).find(|(step, it)| {
        flow[*it].from == source
            && flow[*it].operations.contains(&operation.id)
            && flow[*step].has_written
    })?;
    let is_retry = |(_, it): (StepId, MessageId)| {
        !flow.is_server(flow[it].from) && flow[it].operations.contains(&operation.id)
    };
    if !flow.inbox(node, loaded..=flow[again].sent).any(is_retry) {
        return None;
    }
    let mut steps = tracer.blank();
    steps.show_arrival(loaded, Some(operation.id));
    let finding = Finding::Unrecognised { node, source, operation: operation.id };
    Some(finding.blaming(loaded).showing(steps))
}

/// Whether some other change took effect only once, although a message like this one brought it again afterwards.
fn recognises_duplicates(tracer: &Tracer<'_>, repeated: MessageId) -> bool {
    let flow = tracer.flow;
    let example = &flow[repeated];
    flow.timeline.run.history.operations.iter().any(|change| {
        let effects = flow.noting(change.id).filter_map(|(step, fact)| {
            let Fact::Effect { position, .. } = fact else { return None };
            Some((step, (flow.timeline.group(flow[step].node), *position)))
        });
        let Some((effect, place)) = effects.clone().next() else { return false };
        // The receiver must have got to the end of its work, which a reply shows.
        let is_handled_again = |it: MessageId| {
            let message = &flow[it];
            let is_alike = message.kind == example.kind && flow.are_alike(message.to, example.to);
            is_alike && message.sent > effect && !message.replies.is_empty()
        };
        change.is_ok()
            && flow.carrying(change.id).any(is_handled_again)
            && effects.clone().all(|(_, other)| other == place)
    })
}

/// For each step, the last message with the operation that its node had received by then.
fn inputs(
    tracer: &Tracer<'_>,
    steps: [StepId; 2],
    operation: Option<u64>,
) -> Option<[(StepId, MessageId); 2]> {
    let flow = tracer.flow;
    let input = |step: StepId, before: Option<StepId>| {
        let node: NodeIndex = flow[step].node;
        let Some(operation) = operation else { return flow.prompted_by(step) };
        let arrivals = flow
            .carrying(operation)
            .flat_map(|message| flow[message].received.iter().map(move |step| (*step, message)));
        let own = arrivals.filter(|(arrival, _)| flow[*arrival].node == node && *arrival <= step);
        let earlier =
            own.clone().filter(|(arrival, _)| before.is_none_or(|before| *arrival < before));
        earlier.max().or(own.max())
    };
    let later = input(steps[1], None)?;
    Some([input(steps[0], Some(later.0))?, later])
}

/// Whether a service of an architecture made the second call as the next step of its request, such as a publish to another
/// topic, and not as a retry.
fn are_separate_steps(tracer: &Tracer<'_>, [earlier, later]: [MessageId; 2]) -> bool {
    let flow = tracer.flow;
    let sender = flow[later].from;
    let is_success =
        |reply: MessageId| flow[reply].call == Some(earlier) && !flow[reply].is_error();
    flow.timeline.part_of(sender).is_some()
        && flow.is_server(sender)
        && flow[flow[later].sent].message().is_some_and(is_success)
}

/// Whether two requests for the same thing differ in what their receiver could recognise them by.
fn has_new_token(
    tracer: &Tracer<'_>,
    [earlier, later]: [MessageId; 2],
    operation: Option<u64>,
) -> bool {
    let flow = tracer.flow;
    let [earlier, later] = [&flow[earlier], &flow[later]];
    let is_call =
        later.call.is_none() && flow.is_server(later.from) && !flow.are_alike(later.from, later.to);
    let parts =
        operation.and_then(|id| part_about(earlier.term(), id).zip(part_about(later.term(), id)));
    let whole = (earlier.operations == later.operations).then(|| (earlier.term(), later.term()));
    let is_in_batch = |part: &Term| matches!(part, Term::Compound(it) if it.shape == Shape::List);
    let compared = parts.filter(|(part, _)| !is_in_batch(part)).or(whole);
    is_call
        && earlier.name() == later.name()
        && compared.is_some_and(|(old, new)| differ_in_key(old, new))
}
