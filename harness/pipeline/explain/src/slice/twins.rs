//! A wrong sum in a design whose calls have no tags. It looks for two calls with the same key and numbers: a retry that was
//! counted twice, or two increments that computed the same total.

use wrack_checkers::explanation::is_excess;
use wrack_history::Operation;
use wrack_history::slice::Finding;

use super::conclusion::{Conclude, Conclusion};
use super::content::{changed_field, names_key, plain_fields};
use super::flow::{Flow, MessageId, StepId, Trigger};
use super::tracer::Tracer;

/// Equal calls stand out only if at most one in so many has a twin. Otherwise their numbers are amounts, and not totals.
const RARE_ONE_IN: usize = 4;
/// The number of calls before the answer that are compared.
const CALLS_MAX: usize = 200;

/// A call that made its receiver write to its disk.
#[derive(Clone, Copy)]
struct Write {
    arrival: StepId,
    call: MessageId,
}

pub(super) fn follow(tracer: &Tracer<'_>, answer: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let source = flow.visits(answer).pop()?;
    let is_write = |Write { arrival, call }: &Write| {
        let call = &flow[*call];
        call.operations.is_empty()
            && call.call_number().is_some_and(|(_, is_answer)| !is_answer)
            && flow.stored_in(*arrival).is_some()
            && names_key(call.term(), &answer.key)
    };
    let calls = flow.inbox(source.node, ..=source.answered).rev();
    let writes = calls.map(|(arrival, call)| Write { arrival, call }).filter(is_write);
    let latest_first = Vec::from_iter(writes.take(CALLS_MAX));
    let twins = Vec::from_iter(latest_first.iter().enumerate().filter_map(|(index, first)| {
        let second = latest_first[..index].iter().rfind(|it| are_equal(flow, *first, **it))?;
        Some((*first, *second))
    }));
    let has_reply = |write: Write| {
        flow[write.call].replies.iter().any(|reply| flow[*reply].arrival().is_some())
    };
    let are_rare = RARE_ONE_IN * twins.len() <= latest_first.len();
    // A retry can only make a sum too high, and a lost update can only make it too low.
    let mut unanswered = latest_first.iter().enumerate().filter(|(_, write)| !has_reply(**write));
    let retry = unanswered
        .find_map(|(index, first)| Some((*first, retry_of(flow, *first, &latest_first[..index])?)));
    let lost_update = twins.iter().copied().find(|(first, _)| are_rare && has_reply(*first));
    let (first, second) = if is_excess(tracer.anomaly) { retry } else { lost_update.or(retry) }?;

    let mut steps = tracer.blank();
    steps.show_answer(answer, &source);
    steps.show_arrival(first.arrival, None);
    if !has_reply(first) {
        flow[first.call].replies.iter().for_each(|lost| steps.show_sending(*lost, None));
    }
    steps.show_restart(source.node, first.arrival, second.arrival);
    steps.show_arrival(second.arrival, None);
    let finding = Finding::CalledTwice {
        node: source.node,
        kind: flow[first.call].name().clone(),
        has_replied: has_reply(first),
        changed: changed_field(flow[first.call].term(), flow[second.call].term()),
    };
    Some(finding.unverified().showing(steps))
}

/// The write that repeats a call, among the `later` ones: an identical call, or else a similar one that its sender made on a timer.
fn retry_of(flow: &Flow<'_>, first: Write, later: &[Write]) -> Option<Write> {
    let call = &flow[first.call];
    let is_identical = |write: &&Write| flow[write.call].term() == call.term();
    let is_after_timeout = |write: &&Write| {
        let other = &flow[write.call];
        other.from == call.from
            && matches!(flow[other.sent].trigger, Trigger::Timer(_))
            && are_equal(flow, first, **write)
    };
    later.iter().rfind(is_identical).or_else(|| later.iter().rfind(is_after_timeout)).copied()
}

fn are_equal(flow: &Flow<'_>, one: Write, other: Write) -> bool {
    let [one, other] = [&flow[one.call], &flow[other.call]];
    let fields = plain_fields(one.term());
    one.kind == other.kind && !fields.is_empty() && fields == plain_fields(other.term())
}
