//! A node that asked its peers, and missed a change that they had agreed on.
//!
//! Any two majorities share a node. So either one side had no majority, or the shared node did not mention the change, or the
//! node that asked did not listen.

use std::collections::BTreeSet;

use wrack_history::slice::Finding;
use wrack_history::{NodeIndex, Operation};

use super::content::names_key;
use super::flow::{Flow, MessageId, StepId, Trigger};
use super::missed::Miss;
use super::spread::Spread;
use super::tracer::{Conclude, Conclusion, Tracer};
use super::visit::Visit;

/// Two operations were both chosen for one position.
pub(super) fn follow_disagreement(
    tracer: &mut Tracer<'_>,
    earlier: &Operation,
    later: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if let Some(conclusion) = [later, earlier].into_iter().find_map(|it| no_quorum(tracer, it)) {
        return Some(conclusion);
    }
    let decided = flow.first_effect(later.id)?;
    let node = flow[decided].node;
    let is_proposal = |it: &MessageId| {
        flow[*it].from == node && flow[*it].sent <= decided && is_to_peer(flow, *it)
    };
    let proposal = flow.first_attempt(flow.carrying(later.id).rfind(is_proposal)?);
    follow_inquiry(tracer, &Spread::new(flow, earlier), later, flow[proposal].sent)
}

pub(super) fn is_to_peer(flow: &Flow<'_>, message: MessageId) -> bool {
    flow[message].call.is_none() && flow.are_alike(flow[message].from, flow[message].to)
}

/// The first node that decided on an operation had heard from too few of its peers in the last round.
fn no_quorum(tracer: &mut Tracer<'_>, operation: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let decided = flow.first_effect(operation.id)?;
    let node = flow[decided].node;
    let is_about_it = |message: MessageId| {
        let mut messages = flow[message].call.into_iter().chain([message]);
        flow.are_alike(flow[message].from, node)
            && messages.any(|it| flow[it].operations.contains(&operation.id))
    };
    let range = flow.first_step_from(operation.invoke.ns)..=flow.begun_by(decided);
    let heard = flow.inbox(node, range).map(|(_, it)| it).filter(|it| is_about_it(*it));
    let last = flow[flow.begun_by(decided)].message().filter(|it| is_about_it(*it))?;
    let votes = Vec::from_iter(heard.filter(|it| flow[*it].kind == flow[last].kind));
    let supporters = BTreeSet::from_iter(votes.iter().map(|it| flow[*it].from).chain([node])).len();
    let members = flow.peers(node).count();
    (2 * supporters <= members && flow.covers(operation.invoke.ns, flow[decided].ns))
        .then_some(())?;
    tracer.show_arrival(flow.begun_by(decided), Some(operation.id));
    let effect = flow[decided].facts.iter().find(|it| it.operation() == Some(operation.id))?;
    tracer.show_fact(decided, effect);
    let finding = Finding::NoQuorum {
        node,
        operation: operation.id,
        supporters: supporters as u32,
        members: members as u32,
    };
    Some(finding.blaming(decided))
}

/// A node acted for an operation in a step, after a round of questions about the key that should have revealed a change.
fn follow_inquiry(
    tracer: &mut Tracer<'_>,
    spread: &Spread<'_>,
    operation: &Operation,
    acted: StepId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let change = spread.change;
    let node = flow[acted].node;
    let question = |reply: MessageId| {
        let call = flow[reply].call.filter(|_| flow[reply].call_number().is_some())?;
        (is_to_peer(flow, call) && names_key(flow[call].term(), &change.key)).then_some(call)
    };
    // A reply that says no more than yes or no cannot reveal anything.
    let tells_state = |reply: MessageId| !flow[reply].term().fields().is_empty();
    let since = flow.first_step_from(operation.invoke.ns);
    let replies = flow.inbox(node, since..=acted).filter(|(_, it)| tells_state(*it));
    let replies = Vec::from_iter(replies.filter_map(|(step, it)| Some((step, it, question(it)?))));
    let (_, _, last_question) = *replies.last()?;
    let round = replies.iter().filter(|(.., it)| flow[*it].term() == flow[last_question].term());

    if let Some((arrival, reply, _)) = round.clone().find(|(_, it, _)| spread.is_in(*it)) {
        tracer.show_arrival(*arrival, Some(change.id));
        let informant = flow[*reply].from;
        let finding =
            Finding::Disregarded { node, informant, change: change.id, operation: operation.id };
        // The node acts on the reply that completes its majority, although it may send the result later.
        let (heard, ..) = *replies.last()?;
        return Some(finding.blaming(if flow[heard].has_written { heard } else { acted }));
    }
    round.clone().find_map(|(_, reply, _)| forgot(tracer, change, node, *reply))
}

/// The sender of a reply without a change had confirmed that change before.
fn forgot(
    tracer: &mut Tracer<'_>,
    change: &Operation,
    asker: NodeIndex,
    reply: MessageId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let node = flow[reply].from;
    let asked = flow[flow[reply].call?].arrival()?;
    let calls = flow.carrying(change.id).filter(|it| flow[*it].to == node && is_to_peer(flow, *it));
    let confirmations = calls.filter_map(|call| Some((call, *flow[call].replies.first()?)));
    let (call, confirmation) = confirmations.rev().find(|(_, it)| flow[*it].sent < asked)?;
    let confirmed = flow[confirmation].sent;
    // Without a crash, a later change may rightly have replaced this one.
    let crash = flow.first(Trigger::Crash, node, confirmed..asked)?;
    let mut steps = flow.steps_of(node, flow[call].arrival()?..=confirmed);
    let was_written = steps.any(|step| flow[step].has_written);
    tracer.show_sending(confirmation, Some(change.id));
    tracer.show_life(crash);
    tracer.show_sending(reply, None);
    if !was_written {
        return Some(
            Finding::NotDurable { node, change: change.id, was_written }.blaming(confirmed),
        );
    }
    Some(Finding::Forgot { node, asker, change: change.id }.unverified())
}

impl<'a> Miss<'a> {
    /// Explains a read whose `source` combined the replies of its peers.
    pub fn missed_by_quorum(&self, tracer: &mut Tracer<'a>, source: &Visit) -> Option<Conclusion> {
        let read = self.read.filter(|_| !self.is_unacknowledged());
        let broken_promise = tracer.attempt(|tracer| {
            follow_inquiry(tracer, &self.spread, read?, source.answered)
                .filter(Conclusion::is_broken_promise)
        });
        broken_promise
            .or_else(|| self.informant_went_back(tracer, source))
            .or_else(|| self.written_to_too_few(tracer, source))
    }

    /// A peer that the read consulted had confirmed the change, and replied with an older value that it received later.
    fn informant_went_back(&self, tracer: &mut Tracer<'a>, source: &Visit) -> Option<Conclusion> {
        let flow = tracer.flow;
        let old = Spread::new(flow, self.older_change(tracer)?);
        let waited_for = flow.all_visits(self.change);
        // If one reply had the change, the old value won by its version, and no peer has lost anything.
        source.replies.iter().all(|reply| !self.spread.has_value_in(*reply)).then_some(())?;
        source.replies.iter().find_map(|reply| {
            let (peer, replied) = (flow[*reply].from, flow[*reply].sent);
            let confirmed = waited_for.iter().filter(|it| it.node == peer && it.answered < replied);
            let confirmed = confirmed.filter(|visit| self.spread.is_in(visit.request));
            let had = confirmed.map(|visit| visit.asked).max()?;
            let brings_old =
                |(_, it): &(StepId, MessageId)| flow[*it].call.is_none() && old.is_in(*it);
            let (step, message) = flow.inbox(peer, had..replied).find(brings_old)?;
            (old.has_value_in(*reply) && flow[step].has_written).then_some(())?;
            tracer.show_arrival(had, Some(self.change.id));
            tracer.show_arrival(step, Some(old.change.id));
            tracer.show_sending(*reply, None);
            let finding = Finding::Overwritten {
                node: peer,
                sender: flow[message].from,
                older: Some(old.change.id),
                change: self.change.id,
            };
            Some(finding.blaming(step))
        })
    }

    /// The read heard from a majority, but the change had been acknowledged before a majority had it.
    fn written_to_too_few(&self, tracer: &mut Tracer<'a>, source: &Visit) -> Option<Conclusion> {
        let flow = tracer.flow;
        let decider = self.writes.last().filter(|it| flow.are_alike(it.node, source.node))?;
        let members = flow.peers(decider.node).count();
        let has_it = |peer: &NodeIndex| {
            *peer == decider.node || self.spread.arrival(*peer, decider.answered).is_some()
        };
        let supporters = flow.peers(decider.node).filter(has_it).count();
        let heard = source.consulted(flow).len() + 1;
        (2 * supporters <= members && 2 * heard > members && !self.spread.messages.is_empty())
            .then_some(())?;
        let is_replicated = |it: &MessageId| {
            flow[*it].from == decider.node && flow.are_alike(flow[*it].to, decider.node)
        };
        self.spread.messages.iter().any(is_replicated).then_some(())?;
        let finding = Finding::NoQuorum {
            node: decider.node,
            operation: self.change.id,
            supporters: supporters as u32,
            members: members as u32,
        };
        Some(finding.blaming(decider.answered))
    }
}
