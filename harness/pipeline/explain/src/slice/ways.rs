//! The way that the operations of an anomaly took, hop by hop.
//!
//! A finding shows only the steps that prove it. If no step is blamed, the reader has to find the mistake, and needs the steps in
//! between as well. This module knows no pattern of bugs, so it does as well on a new design as on a known one.

use std::collections::BTreeSet;

use wrack_history::duration::SECOND;
use wrack_history::trace::MessageContent;
use wrack_history::{NodeIndex, Operation};

use super::content::plain_fields;
use super::flow::{Flow, Hop, MessageId, StepId, Trigger};
use super::frontier::Missing;
use super::spread::Spread;
use super::tracer::Tracer;

/// Hops are added until a slice has this many events.
const EVENTS_MAX: usize = 10;
/// The number of operations whose ways are shown.
const OPERATIONS_MAX: usize = 3;
/// A crash this soon after the last step may have ended the way.
const CRASH_WITHIN_NS: u64 = SECOND;

/// A request that waited in vain.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    /// The message that took it furthest.
    pub request: MessageId,
    /// The first step after the wait.
    pub end: StepId,
}

/// Adds the hops of the followed operations up to a time. The last hops come first, because a way is often longer than the
/// room for it.
pub(super) fn show(tracer: &mut Tracer<'_>, until_ns: u64) {
    let flow = tracer.flow;
    let until = flow.first_step_from(until_ns.saturating_add(1));
    let nodes = tracer.shown_nodes();
    let shown = Vec::from_iter(tracer.shown_steps().filter(|step| *step < until));
    let mut prompts = shown.iter().rev();
    if let Some(last) = prompts.next() {
        show_prompt(tracer, *last);
    }

    if let Some(missing) = tracer.missing {
        show_obstacles(tracer, missing, until);
    }
    let has_ways = show_operations(tracer, &nodes, until);
    if let Some(wait) = tracer.wait {
        show_consequences(tracer, wait);
        return tracer.meanwhile(|tracer| show_round(tracer, wait));
    }
    show_calls_of_replies(tracer, &shown);
    prompts.for_each(|step| show_prompt(tracer, *step));
    if let [first, .., last] = shown[..] {
        show_restart(tracer, first, last, until);
    }
    if !has_ways {
        shown.iter().rev().for_each(|step| show_senders_prompt(tracer, *step));
    }
}

/// Shows what can have kept a change out: a call for it that failed, and the message with the old value, whose version may be higher.
fn show_obstacles(tracer: &mut Tracer<'_>, missing: Missing<'_>, until: StepId) {
    let flow = tracer.flow;
    if let Missing { older: Some(older), step: Some(step), .. } = missing {
        let arrival = Spread::new(flow, older).arrival(flow[step].node, step);
        let carrier = arrival.and_then(|arrival| flow[arrival].message());
        if let Some(carrier) = carrier {
            show_hop(tracer, carrier, Some(older.id));
        }
    }
    tracer.show_failed_call(missing.change, ..until);
}

/// Shows the hops of the operations in turn, and returns whether the anomaly has any operations.
fn show_operations(tracer: &mut Tracer<'_>, nodes: &BTreeSet<NodeIndex>, until: StepId) -> bool {
    let flow = tracer.flow;
    let named = tracer.anomaly.operations.iter().filter_map(|id| tracer.operation(*id));
    let mut operations =
        Vec::from_iter(tracer.followed().iter().filter_map(|id| tracer.operation(*id)));
    // The anomaly of an outage names many requests that waited alike.
    if tracer.wait.is_none() && operations.len() < 2 {
        operations.extend(named.filter(|it| !tracer.followed().contains(&it.id)));
    }
    let mut ways = Vec::from_iter(operations.into_iter().take(OPERATIONS_MAX).map(|operation| {
        (operation, one_for_each_hop(flow, messages_of(tracer, operation, until), nodes))
    }));
    while ways.iter().any(|(_, hops)| !hops.is_empty()) {
        for (operation, hops) in &mut ways {
            if let Some(message) = hops.pop() {
                show_hop(tracer, message, Some(operation.id));
            }
        }
    }
    !ways.is_empty()
}

/// For each reply that these steps show, adds its call if that says where to go on, for example with an offset.
fn show_calls_of_replies(tracer: &mut Tracer<'_>, steps: &[StepId]) {
    let flow = tracer.flow;
    let received = steps.iter().filter_map(|step| flow[*step].message());
    let messages = received.chain(steps.iter().flat_map(|step| flow[*step].sent.iter().copied()));
    let calls = messages.filter(|it| tracer.shows(*it)).filter_map(|it| flow[it].call);
    for call in Vec::from_iter(calls.filter(|it| !plain_fields(flow[*it].term()).is_empty())) {
        show_hop(tracer, call, None);
    }
}

/// Shows that the node of the `last` step restarted on the way, or else that it crashed right afterwards.
fn show_restart(tracer: &mut Tracer<'_>, first: StepId, last: StepId, until: StepId) {
    let flow = tracer.flow;
    let node = flow[last].node;
    let soon = flow.first_step_from(flow[last].ns + CRASH_WITHIN_NS).min(until);
    let boot = tracer.show_restart(node, first, last);
    if let Some(step) = boot.or_else(|| flow.first(Trigger::Crash, node, last..soon)) {
        tracer.show_life(step);
    }
}

/// Shows the message on which a step acts. A node decides when that arrives, but may report the result only after a sync.
fn show_prompt(tracer: &mut Tracer<'_>, step: StepId) {
    let flow = tracer.flow;
    let begun = flow.begun_by(step);
    let Some(message) = flow[begun].message() else { return };
    let carried = flow[message].operations;
    let own = tracer.followed().iter().copied().find(|id| carried.contains(id));
    // A sync may have begun for another request.
    let is_for_others = own.is_none() && !carried.is_empty() && !tracer.followed().is_empty();
    if begun != step && !is_for_others && tracer.event_count() < EVENTS_MAX {
        tracer.show_arrival(begun, own);
    }
}

/// Goes back one more message, for facts that belong to no operation: from a vote to the request for it.
fn show_senders_prompt(tracer: &mut Tracer<'_>, step: StepId) {
    let flow = tracer.flow;
    let Some(message) = flow[flow.begun_by(step)].message() else { return };
    let earlier = flow[flow.begun_by(flow[message].sent)].message();
    for message in [message].into_iter().chain(earlier) {
        show_hop(tracer, message, None);
    }
}

/// Adds the calls that a node made when the request arrived, and their replies. Those calls may lack the request's tag.
fn show_consequences(tracer: &mut Tracer<'_>, wait: Wait) {
    let flow = tracer.flow;
    let Some(arrival) = flow[wait.request].arrival() else { return };
    let calls = flow[arrival].sent.iter().copied().filter(|it| flow.is_server(flow[*it].to));
    let replies = calls.clone().flat_map(|call| flow[call].replies.iter().copied());
    for message in one_for_each_hop(flow, calls.chain(replies).collect(), &BTreeSet::new()) {
        show_hop(tracer, message, None);
    }
}

/// Adds one message of each kind that the nodes exchanged during a wait. It shows what they did instead of serving requests.
fn show_round(tracer: &mut Tracer<'_>, wait: Wait) {
    let flow = tracer.flow;
    let node = flow[wait.request].to;
    let waiting = flow[wait.request].sent..wait.end;
    let servers = 0..flow.timeline.servers();
    let sent = servers.flat_map(|server| flow.outbox(server, waiting.clone()));
    let messages = sent.filter(|message| flow.is_server(flow[*message].to)).collect();
    let mut hops = one_for_each_hop(flow, messages, &BTreeSet::from([node]));
    let known = BTreeSet::from_iter(tracer.shown_messages().map(|message| flow.hop(message)));
    hops.retain(|message| !known.contains(&flow.hop(*message)));
    hops.sort_by_key(|message| flow[*message].from != node && flow[*message].to != node);
    for message in hops {
        show_hop(tracer, message, None);
    }
}

/// The messages that carried an operation or were sent for it, and their replies.
fn messages_of(tracer: &Tracer<'_>, operation: &Operation, until: StepId) -> BTreeSet<MessageId> {
    let flow = tracer.flow;
    let mut messages = BTreeSet::from_iter(flow.carrying(operation.id));
    for visit in flow.all_visits(operation) {
        messages.extend(visit.calls.iter().chain(&visit.replies));
    }
    if !tracer.only_reads(operation) {
        let spread = Spread::new(flow, operation);
        messages.extend(&spread.messages);
        // A copy of the data, such as a snapshot, has the value without the tag.
        let arrivals = (0..flow.timeline.servers()).filter_map(|node| spread.arrival(node, until));
        // A gateway also gets the value whenever it answers a read.
        let answers_client =
            |step: &StepId| flow[*step].sent.iter().any(|it| !flow.is_server(flow[*it].to));
        let carriers =
            arrivals.filter(|step| !answers_client(step)).filter_map(|step| flow[step].message());
        messages.extend(carriers.filter(|it| spread.is_in(*it) && !serves_read(tracer, *it)));
    }
    let replies = Vec::from_iter(messages.iter().flat_map(|message| &flow[*message].replies));
    messages.extend(replies);
    let is_on_way = |node: NodeIndex| flow.is_server(node) && flow.is_related(node);
    messages.retain(|id| {
        let message = &flow[*id];
        let is_between_related = is_on_way(message.to) && flow.is_related(message.from);
        message.sent < until && is_between_related && !is_bare_confirmation(tracer, *id)
    });
    messages
}

/// Whether a message is a call for a read, or the reply to one.
fn serves_read(tracer: &Tracer<'_>, message: MessageId) -> bool {
    let flow = tracer.flow;
    let call = flow[message].call.unwrap_or(message);
    let [id] = flow[call].operations else { return false };
    tracer.operation(*id).is_some_and(|operation| tracer.only_reads(operation))
}

/// Whether a message arrived, and said no more than that a call had succeeded.
fn is_bare_confirmation(tracer: &Tracer<'_>, id: MessageId) -> bool {
    let message = &tracer.flow[id];
    let is_ok = matches!(message.content, MessageContent::Response { is_ok: true, .. });
    let is_empty = message.term().fields().is_empty() || is_ok && !serves_read(tracer, id);
    message.call.is_some() && message.arrival().is_some() && is_empty
}

/// The first message of each hop, in order of time. It prefers messages that arrived, and those to and from the `nodes`.
fn one_for_each_hop(
    flow: &Flow<'_>,
    messages: BTreeSet<MessageId>,
    nodes: &BTreeSet<NodeIndex>,
) -> Vec<MessageId> {
    let rank = |id: MessageId| {
        let message = &flow[id];
        (message.arrival().is_some(), nodes.contains(&message.to), nodes.contains(&message.from))
    };
    // A node that repeats a question, such as whether a lock is free, acts on the last answer.
    let is_polled = |later: MessageId, earlier: MessageId| {
        let calls = [later, earlier].map(|it| flow[it].call.unwrap_or(it));
        let [later, earlier] = calls.map(|call| &flow[call]);
        calls[0] != calls[1]
            && later.operations.is_empty()
            && later.from == earlier.from
            && later.term() == earlier.term()
    };
    let mut best: Vec<(Hop<'_>, MessageId)> = Vec::new();
    for message in messages {
        let hop = flow.hop(message);
        match best.iter_mut().find(|(other, _)| *other == hop) {
            Some((_, chosen)) if rank(message) > rank(*chosen) => *chosen = message,
            Some((_, chosen)) if rank(message) == rank(*chosen) && is_polled(message, *chosen) => {
                *chosen = message;
            }
            Some(_) => {}
            None => best.push((hop, message)),
        }
    }
    let mut chosen = Vec::from_iter(best.into_iter().map(|(_, message)| message));
    chosen.sort_unstable();
    chosen
}

/// Shows the arrival of a message, or its sending if it was lost.
fn show_hop(tracer: &mut Tracer<'_>, message: MessageId, operation: Option<u64>) {
    let flow = tracer.flow;
    if tracer.event_count() >= EVENTS_MAX || tracer.shows(message) {
        return;
    }
    // A reply is worded by the call that it answers.
    let call = if flow[message].operations.is_empty() { flow[message].call } else { None };
    let is_about = |id: &u64| {
        let is_tagged = |it: MessageId| flow[it].operations.contains(id);
        is_tagged(message) || call.is_some_and(is_tagged)
    };
    tracer.show_message(message, operation.filter(is_about));
}
