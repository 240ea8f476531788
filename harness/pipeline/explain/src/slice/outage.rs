//! Clients waited in vain: it follows one of their requests as far as it got.

use wrack_history::duration::SECOND;
use wrack_history::slice::Finding;
use wrack_history::{Fact, NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{MessageId, StepId};
use super::patterns::{Situation, first_match};
use super::tracer::Tracer;
use super::ways::Wait;

/// So many takeovers during an outage leave no leader the time to work.
const CHURN_MIN: usize = 3;
/// What happens so many times in a row is no accident.
const REPEATS_MIN: usize = 3;

/// A request that got no result, and the time in which clients waited.
pub(super) struct Outage<'a> {
    operation: &'a Operation,
    /// The message that took the request furthest.
    deepest: MessageId,
    from_ns: u64,
    to_ns: u64,
}

pub(super) fn follow<'a>(
    tracer: &mut Tracer<'a>,
    due: Option<&'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let run = flow.timeline.run;
    // A failed recovery is dated by the start of the time in which too few requests succeeded.
    let dated_ns = crate::narrator::time_of(run, tracer.anomaly);
    let to_ns = due.filter(|it| it.invoke.ns >= dated_ns).map_or(dated_ns, |it| it.complete.ns);
    let has_failed = |operation: &&Operation| {
        !operation.is_ok()
            && operation.invoke.ns <= to_ns
            && flow.carrying(operation.id).next().is_some()
    };
    // An outage may affect only one key.
    let mut named = crate::narrator::named(run, tracer.anomaly);
    let key = due.map(|due| &due.key).filter(|key| named.all(|other| other.key == **key));
    // The last request shows the outage as it stayed, after the faults that began it.
    let is_alike = |it: &&Operation| {
        it.complete.ns <= to_ns
            && key.is_none_or(|key| *key == it.key)
            && due.is_none_or(|due| due.function == it.function && due.invoke <= it.invoke)
    };
    let operation = run
        .history
        .operations
        .iter()
        .filter(is_alike)
        .rfind(has_failed)
        .or(due.filter(has_failed))?;
    let end = flow.first_step_from(to_ns.saturating_add(1));
    tracer.include_operation(operation, end);

    // The deepest hop is the first message of the last new kind.
    let is_onward = |it: &MessageId| flow.is_server(flow[*it].to) && flow[*it].call.is_none();
    let mut kinds = Vec::new();
    let mut deepest = None;
    for message in flow.carrying(operation.id).filter(is_onward) {
        let kind = (flow.timeline.group(flow[message].to), flow[message].kind);
        if !kinds.contains(&kind) {
            kinds.push(kind);
            deepest = Some(message);
        }
    }
    let deepest = deepest?;
    let node = flow[deepest].to;
    tracer.wait = Some(Wait { request: deepest, end });
    // The outage may have outlasted the faults that began it, so everything that reached this node belongs to it.
    tracer.include_silence(node, flow.first_step_from(0), end);

    let from_ns = due.unwrap_or(operation).invoke.ns.min(to_ns.saturating_sub(SECOND));
    let outage = Outage { operation, deepest, from_ns, to_ns };
    let mut conclusion = first_match(tracer, Situation::Outage(&outage));
    if let Some(conclusion) = &mut conclusion {
        tracer.adopt(conclusion);
    }
    if !tracer.shows(deepest) {
        tracer.show_message(deepest, Some(operation.id));
    }
    conclusion
}

impl Outage<'_> {
    /// A node refused the request in the step in which it arrived.
    pub fn refused(&self, tracer: &Tracer<'_>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let visit = flow.visits(self.operation).pop()?;
        if visit.asked != visit.answered
            || flow[visit.answered].ns > self.to_ns
            || !visit.calls.is_empty()
        {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_answer(self.operation, &visit);
        let finding = Finding::Refused { node: visit.node, operation: self.operation.id };
        // A node that refuses what it would otherwise pass on has decided so itself. The last node may just be full.
        let passes_on = flow.outbox(visit.node, ..).any(|it| {
            flow.is_server(flow[it].to)
                && !flow[it].operations.is_empty()
                && flow[it].call.is_none()
        });
        let conclusion =
            if passes_on { finding.blaming(visit.answered) } else { finding.unverified() };
        Some(conclusion.showing(steps))
    }

    /// The request reached its last node, which may even have replied to the node before it.
    pub fn unanswered(&self, tracer: &Tracer<'_>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let call = &flow[self.deepest];
        let operation = self.operation.id;
        call.arrival()?;
        if flow.is_server(call.from)
            && let Some(reply) = call.replies.iter().find_map(|reply| flow[*reply].arrival())
        {
            let mut steps = tracer.blank();
            steps.show_arrival(reply, Some(operation));
            let finding = Finding::Unanswered { node: call.from, callee: call.to, operation };
            return Some(finding.unverified().showing(steps));
        }
        Some(Finding::Stuck { node: call.to, operation }.unverified())
    }

    /// The last node accepted the request when the last operations that it had completed were all too old for their clients.
    pub(crate) fn backlogged(&self, tracer: &Tracer<'_>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let arrival = flow[self.deepest].arrival()?;
        let node = flow[arrival].node;
        let recent = flow.first_step_from(flow[arrival].ns.saturating_sub(SECOND))..arrival;
        let done = Vec::from_iter(flow.facts_of(node, recent).filter_map(|(step, fact)| {
            let Fact::Effect { operation, .. } = fact else { return None };
            Some((step, fact, tracer.operation(*operation)?))
        }));
        let is_too_late = |(step, _, operation): &(StepId, &Fact, &Operation)| {
            !operation.is_ok() && operation.complete.ns < flow[*step].ns
        };
        if done.len() < REPEATS_MIN || !done.iter().all(is_too_late) {
            return None;
        }
        let (step, fact, operation) = *done.last()?;
        let queued = flow
            .carrying(operation.id)
            .filter(|it| flow[*it].to == node)
            .find_map(|it| flow[it].arrival())?;
        let mut steps = tracer.blank();
        steps.show_arrival(queued, Some(operation.id));
        steps.show_fact(step, fact);
        let finding = Finding::Backlogged { node, wait_ns: flow[step].ns - flow[queued].ns };
        Some(finding.blaming(arrival).showing(steps))
    }

    /// No node had the exclusive role that one had before, or that role moved again and again.
    pub(crate) fn no_leader(&self, tracer: &Tracer<'_>) -> Option<Conclusion> {
        let Self { from_ns, to_ns, .. } = *self;
        let timeline = tracer.flow.timeline;
        let last = timeline.takeovers(0..=to_ns).next_back()?;
        let during = Vec::from_iter(
            timeline.takeovers(from_ns..=to_ns).filter(|role| role.name == last.name),
        );
        let leads = |node: NodeIndex| {
            timeline.exclusive_role(node, to_ns).is_some_and(|role| role.name == last.name)
        };
        let is_vacant = during.is_empty() && !(0..timeline.servers()).any(leads);
        if !is_vacant && during.len() < CHURN_MIN {
            return None;
        }
        let mut steps = tracer.blank();
        for role in during.iter().take(CHURN_MIN).chain(is_vacant.then_some(&last)) {
            steps.show_record(&timeline.role_record(*role));
        }
        let finding = Finding::NoLeader { role: last.name.clone(), takeovers: during.len() as u32 };
        // An overloaded leader loses its role, so the overload is the deeper cause.
        Some(self.overloaded(tracer).unwrap_or(finding.without_step()).showing(steps))
    }

    /// A node sent the request again and again, although its receiver got every copy and was only slow to answer.
    pub fn retried(&self, tracer: &Tracer<'_>) -> Option<Conclusion> {
        let Self { operation, deepest: first, .. } = *self;
        let flow = tracer.flow;
        let node = flow[first].from;
        let receiver = flow[first].to;
        if !flow.is_server(node) {
            return None;
        }
        let is_attempt = |it: &MessageId| {
            (flow[*it].from, flow[*it].to, flow[*it].kind) == (node, receiver, flow[first].kind)
        };
        let attempts = Vec::from_iter(flow.carrying(operation.id).filter(is_attempt));
        let [_, second, ..] = attempts[..] else { return None };
        let asked = flow.carrying(operation.id).filter(|it| flow[*it].to == node).count();
        let (done, fact) =
            flow.noting(operation.id).find(|(step, _)| flow[*step].node == receiver).unzip();
        // The receiver is behind if it still gets to other requests.
        let is_working = flow.outbox(receiver, flow[second].sent..).any(|it| flow[it].to == node);
        let is_in_time = |reply: &MessageId| {
            flow[*reply].arrival().is_some_and(|step| step <= flow[second].sent)
        };
        let is_slow =
            flow[first].arrival().is_some() && !flow[first].replies.iter().any(is_in_time);
        if attempts.len() <= asked || !is_working || !is_slow {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_sending(first, Some(operation.id));
        steps.show_sending(second, Some(operation.id));
        if let Some((done, fact)) = done.zip(fact) {
            steps.show_fact(done, fact);
        }
        let finding = Finding::Retried {
            node,
            receiver,
            operation: operation.id,
            attempts: attempts.len() as u32,
        };
        let timed_out =
            flow[flow[second].sent].continues().filter(|step| *step != flow[first].sent);
        Some(finding.blaming(timed_out.unwrap_or(flow[second].sent)).showing(steps))
    }

    /// A node on the request's way had more work than its workers could do, for most of the time in which clients waited.
    pub fn overloaded(&self, tracer: &Tracer<'_>) -> Option<Conclusion> {
        let Self { operation, from_ns, to_ns, .. } = *self;
        let flow = tracer.flow;
        let run = flow.timeline.run;
        let to_ns = to_ns.min(run.phases.quiet_end_ns);
        let way = flow.carrying(operation.id).map(|message| flow[message].to).rev();
        let (node, overload) = way.into_iter().find_map(|node| {
            let usage = run.usage.nodes.iter().find(|usage| usage.node == node)?;
            let overload = usage.overloads.iter().find(|overload| {
                let common_ns =
                    overload.to_ns().min(to_ns).saturating_sub(overload.from_ns.max(from_ns));
                2 * common_ns > to_ns.saturating_sub(from_ns)
            })?;
            Some((node, overload))
        })?;
        let waiting =
            run.history.operations.iter().filter(|it| (from_ns..to_ns).contains(&it.invoke.ns));
        let attempts =
            |it: &Operation| u64::from(it.details.as_ref().and_then(|it| it.attempts).unwrap_or(1));
        let attempts_tenths =
            10 * waiting.clone().map(attempts).sum::<u64>() / (waiting.count() as u64).max(1);
        let finding =
            Finding::Overloaded { node, queue_max: overload.total.queue_max, attempts_tenths };
        Some(finding.without_step())
    }
}
