//! The way that the operations of an anomaly took, hop by hop.
//!
//! A finding shows only the steps that prove it. If no step is blamed, the reader has to find the mistake, and needs the steps in
//! between as well. This module knows no pattern of bugs, so it does as well on a new design as on a known one.

use std::collections::BTreeSet;

use wrack_history::{NodeIndex, Operation};

use super::flow::{Flow, Hop, Message, MessageId, StepId, Trigger};
use super::spread::Spread;
use super::tracer::Tracer;

/// Hops are added until a slice has this many events.
const EVENTS_MAX: usize = 10;
/// The number of operations whose ways are shown.
const OPERATIONS_MAX: usize = 3;

/// The steps during which a request waited in vain, and the node that it had got to.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub node: NodeIndex,
    pub from: StepId,
    pub to: StepId,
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

    let named = tracer.anomaly.operations.iter().filter_map(|id| tracer.operation(*id));
    let mut operations = tracer.followed.clone();
    // The anomaly of an outage names many requests that waited alike.
    if tracer.wait.is_none() && operations.len() < 2 {
        operations.extend(named.filter(|it| tracer.followed.iter().all(|own| own.id != it.id)));
    }
    let mut ways = Vec::from_iter(operations.into_iter().take(OPERATIONS_MAX).map(|operation| {
        (operation, one_for_each_hop(flow, messages_of(tracer, operation, until), &nodes))
    }));
    while ways.iter().any(|(_, hops)| !hops.is_empty()) {
        for (operation, hops) in &mut ways {
            if let Some(message) = hops.pop() {
                show_hop(tracer, message, Some(operation.id));
            }
        }
    }

    if let Some(wait) = tracer.wait {
        return show_round(tracer, wait);
    }
    prompts.for_each(|step| show_prompt(tracer, *step));
    if let [first, .., last] = shown[..] {
        let node = flow[last].node;
        let boot = flow.steps_of(node, first..last).rfind(|it| flow[*it].trigger == Trigger::Boot);
        boot.iter().for_each(|boot| tracer.show_life(*boot));
    }
    if ways.is_empty() {
        shown.iter().rev().for_each(|step| show_senders_prompt(tracer, *step));
    }
}

/// Shows the message on which a step acts. A node decides when that arrives, but may report the result only after a sync.
fn show_prompt(tracer: &mut Tracer<'_>, step: StepId) {
    let flow = tracer.flow;
    let begun = flow.begun_by(step);
    let Some(message) = flow[begun].message() else { return };
    let carried = flow[message].operations;
    let own = tracer.followed.iter().map(|operation| operation.id).find(|id| carried.contains(id));
    // A sync may have begun for another request.
    let is_for_others = own.is_none() && !carried.is_empty() && !tracer.followed.is_empty();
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

/// Adds one message of each kind that the nodes exchanged during a wait. It shows what they did instead of serving requests.
fn show_round(tracer: &mut Tracer<'_>, Wait { node, from, to }: Wait) {
    let flow = tracer.flow;
    let servers = 0..flow.timeline.servers();
    let sent = servers.flat_map(|server| flow.outbox(server, from..to));
    let messages = sent.filter(|message| flow.is_server(flow[*message].to)).collect();
    let mut hops = one_for_each_hop(flow, messages, &BTreeSet::from([node]));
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
        let carriers = arrivals.filter_map(|step| flow[step].message());
        messages.extend(carriers.filter(|message| spread.is_in(*message)));
    }
    let replies = Vec::from_iter(messages.iter().flat_map(|message| &flow[*message].replies));
    messages.extend(replies);
    // A bare confirmation says nothing, unless it was lost.
    let is_bare = |message: &Message<'_>| {
        message.call.is_some() && message.arrival().is_some() && message.term().fields().is_empty()
    };
    messages.retain(|it| {
        flow[*it].sent < until && flow.is_server(flow[*it].to) && !is_bare(&flow[*it])
    });
    messages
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
    let mut best: Vec<(Hop<'_>, MessageId)> = Vec::new();
    for message in messages {
        let hop = flow.hop(message);
        match best.iter_mut().find(|(other, _)| *other == hop) {
            Some((_, chosen)) if rank(message) > rank(*chosen) => *chosen = message,
            Some(_) => {}
            None => best.push((hop, message)),
        }
    }
    let mut chosen = Vec::from_iter(best.into_iter().map(|(_, message)| message));
    chosen.sort_unstable();
    chosen
}

/// Shows the arrival of a message, or its sending if it was lost. A message that no event of the slice prompted gets both.
fn show_hop(tracer: &mut Tracer<'_>, message: MessageId, operation: Option<u64>) {
    let flow = tracer.flow;
    if tracer.event_count() >= EVENTS_MAX || tracer.shows(message) {
        return;
    }
    // A reply is worded by the call that it answers.
    let call = flow[message].call.filter(|_| flow[message].operations.is_empty());
    let is_about = |id: &u64| {
        let is_tagged = |it: MessageId| flow[it].operations.contains(id);
        is_tagged(message) || call.is_some_and(is_tagged)
    };
    let operation = operation.filter(is_about);
    match flow[message].arrival() {
        Some(arrival) => tracer.show_arrival(arrival, operation),
        None => tracer.show_sending(message, operation),
    }
}
