//! A store that a background job changed: a repair, a migration, a restore or a clean-up that no client asked for.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use wrack_history::fact::Reported;
use wrack_history::slice::Finding;
use wrack_history::{Fact, NodeIndex, Operation};

use super::content::{assigns, names_key};
use super::flow::{Flow, Message, MessageId, StepId};
use super::spread::stored_value;
use super::tracer::{Conclude, Conclusion, Tracer};
use super::visit::Visit;

/// The messages within a range that made a store write to its disk, and that belong to no operation of a client.
fn background_writes(
    flow: &Flow<'_>,
    store: NodeIndex,
    range: Range<StepId>,
) -> impl DoubleEndedIterator<Item = (StepId, MessageId)> {
    let is_background = move |message: MessageId| {
        let message = &flow[message];
        message.operations.is_empty()
            && message.call.is_none()
            && flow.is_server(message.from)
            && !flow.are_alike(message.from, store)
    };
    // A write that has to wait for its turn happens in a later step, so another message of its kind must show that it writes.
    let writes = flow
        .inbox(store, ..)
        .filter(|(step, _)| flow[*step].has_written && flow[*step].sent.is_empty());
    let kinds = BTreeSet::from_iter(writes.map(|(_, it)| flow[it].kind));
    flow.inbox(store, range)
        .filter(move |(_, it)| is_background(*it) && kinds.contains(flow[*it].kind))
}

/// The store behind an answer, and the step in which it gave its part of the answer.
fn store_of(flow: &Flow<'_>, source: &Visit) -> (NodeIndex, StepId) {
    let reply = source.replies.last().filter(|it| !flow.are_alike(flow[**it].from, source.node));
    reply.map_or((source.node, source.answered), |reply| (flow[*reply].from, flow[*reply].sent))
}

/// The last write to the key of a wrong answer came from a background job. `change` is the operation that the answer lacks.
pub(super) fn follow_answer(
    tracer: &mut Tracer<'_>,
    read: &Operation,
    change: Option<&Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (store, asked) = store_of(flow, flow.visits(read).last()?);
    let is_about_key =
        |(_, fact): &(StepId, &Fact)| matches!(fact, Fact::Effect { key, .. } if *key == read.key);
    let effect = flow.facts_of(store, ..asked).rfind(is_about_key);
    // A store that never had the change cannot have lost it.
    if change.is_some() && effect.is_none() {
        return None;
    }
    let since = effect.map_or(flow.first_step_from(0), |(step, _)| step);
    // The store's usual feed copies what clients wrote, so it does not explain a value that nobody wrote.
    let mut counts = BTreeMap::<&str, usize>::new();
    for (_, write) in background_writes(flow, store, flow.between(0, u64::MAX)) {
        *counts.entry(flow[write].kind).or_default() += 1;
    }
    let feed = counts.iter().max_by_key(|(_, count)| **count).filter(|_| counts.len() > 1);
    let can_explain = |write: &Message<'_>| match change {
        Some(_) => assigns(write.term(), &read.key, &read.result),
        None => {
            names_key(write.term(), &read.key) && feed.is_none_or(|(kind, _)| kind != write.kind)
        }
    };
    let (arrival, write) =
        background_writes(flow, store, since..asked).rfind(|(_, it)| can_explain(&flow[*it]))?;
    flow.covers(flow[arrival].ns, flow[asked].ns).then_some(())?;
    // If repairs outnumber the feed's messages, the counts mistake one for the other. The feed passes on what a client sent.
    let is_passed_on = |other: &Operation| {
        other.key == read.key
            && !tracer.only_reads(other)
            && flow.visits(other).iter().any(|visit| visit.node == flow[write].from)
            && assigns(flow[write].term(), &read.key, stored_value(other))
    };
    if change.is_none() && flow.timeline.run.history.operations.iter().any(is_passed_on) {
        return None;
    }
    // If the store gave another answer after that write, the wrong value is from a later one.
    let has_other_answer = |other: &Operation| {
        other.key == read.key
            && other.is_ok()
            && tracer.only_reads(other)
            && other.result != read.result
            && other.invoke.ns > flow[arrival].ns
            && other.precedes(read)
            && flow.visits(other).last().is_some_and(|visit| store_of(flow, visit).0 == store)
    };
    if flow.timeline.run.history.operations.iter().any(has_other_answer) {
        return None;
    }
    Some(blame_sender(tracer, write, change))
}

/// A store that had applied a change reported that it began again from an older state, because a background job told it to.
pub(super) fn follow_loss(tracer: &mut Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let effect = flow.first_effect(change.id)?;
    let store = flow[effect].node;
    let (reset, fact) = flow
        .facts_of(store, effect..)
        .find(|(_, fact)| matches!(Reported::of(fact), Some(Reported::Reset)))?;
    let (_, write) = flow.prompted_by(reset)?;
    (flow[write].operations.is_empty() && !flow.are_alike(flow[write].from, store)).then_some(())?;
    tracer.show_fact(reset, fact);
    Some(blame_sender(tracer, write, Some(change)))
}

fn blame_sender(
    tracer: &mut Tracer<'_>,
    write: MessageId,
    change: Option<&Operation>,
) -> Conclusion {
    let flow = tracer.flow;
    let first = flow.first_attempt(write);
    tracer.show_sending(first, None);
    tracer.show_sending(write, None);
    let finding = Finding::Altered {
        node: flow[write].from,
        store: flow[write].to,
        kind: flow[write].name().clone(),
        change: change.map(|change| change.id),
    };
    finding.blaming(flow[first].sent)
}
