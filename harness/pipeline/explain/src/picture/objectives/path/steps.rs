//! Follows the steps of nodes: backwards from the step that ended a wait, or forwards to where a request got stuck.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::waterfall::{Wait, WaitKind};
use wrack_history::{Fact, NodeIndex};

use super::{Frame, Walk};
use crate::picture::objectives::harm::Period;
use crate::slice::flow::{Message, MessageId, Step, StepId, Trigger, operations_of};

/// The message with which the queue of an architecture hands out events.
const EVENTS: &str = "Events";
/// An unanswered call is followed through this many nodes.
const HOPS_MAX: u8 = 3;
/// An event that was handed out after this many others has waited in a queue.
const AHEAD_MIN: usize = 3;

/// A step on a path, and the message by which the path leaves it.
type Point = (StepId, Option<MessageId>);

impl Walk<'_> {
    /// Accounts for the time before a point, by what each step waited for last. That can be work for other requests.
    pub(super) fn back_from(&mut self, mut point: Point, frame: Frame) {
        while self.tracer.flow[point.0].ns > frame.period.from_ns {
            let Some(earlier) = self.step_back(point, frame) else { return };
            point = earlier;
        }
    }

    fn step_back(&mut self, (step, send): Point, frame: Frame) -> Option<Point> {
        let tracer = self.tracer;
        let flow = &tracer.flow;
        let Step { node, ns, trigger, sender, .. } = flow[step];
        let floor_ns = frame.period.from_ns;
        let since = |from_ns| Period { from_ns, to_ns: ns };
        if let Some(earlier) = send.and_then(|send| self.wait_in_queue(send, frame)) {
            return Some(earlier);
        }
        let is_on_path = |sender: &NodeIndex| {
            flow.is_server(*sender)
                && self.store.as_ref().is_none_or(|nodes| nodes.contains(sender))
        };
        if let Some(sender) = sender.filter(is_on_path) {
            let message = flow[step].message();
            let period = since(message.map_or(floor_ns, |message| flow.sent_ns(message)));
            self.push(tracer.hop(sender, node, period), frame, period);
            return Some((flow[message?].sent, message));
        }
        let before = |from_ns| flow.steps_of(node, flow.first_step_from(from_ns)..step);
        let (kind, from_ns) = match (trigger, tracer.work.get(&(node, ns))) {
            (Trigger::Synced(began), _) => {
                // If the trace lacks its start, the sync began before the window, or else with the one before it.
                let earlier = || before(floor_ns).rfind(|one| flow[*one].syncs_until_ns.is_some());
                (WaitKind::Disk, began.or_else(earlier).map_or(floor_ns, |began| flow[began].ns))
            }
            (Trigger::Timer(_), Some(from_ns)) => (WaitKind::Work, *from_ns),
            _ => return self.back_to_anchor((step, send), frame),
        };
        let stop = tracer.stopped(node, since(from_ns));
        self.push(stop.map_or(kind, WaitKind::Stopped).at(node), frame, since(from_ns));
        let then = before(from_ns).take_while(|one| flow[*one].ns == from_ns);
        let earlier = then.filter(|one| flow[*one].trigger != Trigger::Pause).last()?;
        Some((earlier, flow[earlier].sent.last().copied()))
    }

    /// The last message with which an architecture's queue handed out the followed event before a step.
    pub(super) fn last_delivery(&self, before: StepId) -> Option<MessageId> {
        let flow = &self.tracer.flow;
        let carrying = flow.carrying(self.operation.filter(|_| self.store.is_none())?);
        let mut deliveries =
            carrying.filter(|it| flow[*it].kind == EVENTS && flow[*it].sent < before);
        deliveries.next_back().filter(|_| self.tracer.run.service_map.is_some())
    }

    /// Accounts for the time until an architecture's queue handed out the followed event with this message, if its consumer
    /// or other events explain that time. Returns the point at which that wait began.
    fn wait_in_queue(&mut self, send: MessageId, frame: Frame) -> Option<Point> {
        let tracer = self.tracer;
        let flow = &tracer.flow;
        let Message { from, to, sent, kind, .. } = flow[send];
        if tracer.run.service_map.is_none() || kind != EVENTS || !self.is_own(send) {
            return None;
        }
        let (queued, _) = flow
            .noting(self.operation?)
            .find(|(step, _)| flow[*step].node == from && *step < sent)?;
        let period = Period { from_ns: flow[queued].ns, to_ns: flow[sent].ns };

        // A standby asks for no events until it has the lease.
        let mut roles =
            flow.facts_of(to, queued..sent).filter(|(_, fact)| matches!(fact, Fact::Role { .. }));
        if let Some((promoted, _)) = roles.next_back() {
            self.push(WaitKind::Held.at(to), frame, period.clip(0, flow[promoted].ns));
            self.push(WaitKind::Queue.at(to), frame, period.clip(flow[promoted].ns, u64::MAX));
            return Some((queued, None));
        }
        let is_answer = |it: &MessageId| flow[*it].kind == kind && flow.are_alike(flow[*it].to, to);
        let answers = Vec::from_iter(flow.outbox(from, queued..sent).filter(is_answer));
        let attempt = answers.iter().copied().rfind(|it| self.is_own(*it));
        let answers = answers.iter().copied().filter(|it| Some(*it) > attempt);
        // The queue hands out the oldest event that is due. If it answers with none or a later one, it is holding this one back.
        let is_later = |event: &u64| {
            flow.noting(*event).any(|(step, fact)| {
                matches!(fact, Fact::Queued { .. }) && flow[step].node == from && step > queued
            })
        };
        let (passed_over, ahead): (Vec<_>, Vec<_>) =
            answers.partition(|it| flow[*it].operations.iter().all(is_later));
        if passed_over.len() < AHEAD_MIN {
            if tracer.stopped(to, period).is_some() {
                return None;
            }
            // The consumer's time for the events ahead is this event's wait.
            if ahead.len() >= AHEAD_MIN {
                self.push(WaitKind::Queue.at(to), frame, period);
                return Some((queued, None));
            }
            let attempt = attempt?;
            let wait = WaitKind::Redelivery.between(from, flow[attempt].to);
            self.push(wait, frame, period.clip(flow.sent_ns(attempt), u64::MAX));
            return Some((flow[attempt].sent, Some(attempt)));
        }
        let last = passed_over.last()?;
        let has_queued = ahead.iter().filter(|it| *it > last).count() >= AHEAD_MIN;
        let freed_ns = if has_queued { flow.sent_ns(*last) } else { period.to_ns };
        self.push(WaitKind::Queue.at(to), frame, period.clip(freed_ns, u64::MAX));
        let Some(attempt) = attempt else {
            self.push(WaitKind::Blocked.at(from), frame, period.clip(0, freed_ns));
            return Some((queued, None));
        };
        let wait = WaitKind::Redelivery.between(from, flow[attempt].to);
        self.push(wait, frame, period.clip(flow.sent_ns(attempt), freed_ns));
        Some((flow[attempt].sent, Some(attempt)))
    }

    /// Accounts for the time that a node sat on a request, until a timer or anything else made it go on and perhaps `send`.
    fn back_to_anchor(&mut self, (step, send): Point, frame: Frame) -> Option<Point> {
        let flow = &self.tracer.flow;
        let Step { node, ns, trigger, .. } = flow[step];
        let peer = send.map(|send| flow[send].to);
        let before = || flow.steps_of(node, flow.first_step_from(frame.period.from_ns)..step).rev();
        let is_delivery = |step: &StepId| {
            flow[*step]
                .sender
                .is_some_and(|from| peer.map_or(flow.is_server(from), |to| to == from))
        };
        let answered =
            send.and_then(|send| flow[send].call_number()).filter(|(_, is_answer)| *is_answer);
        let call = answered.and_then(|(number, _)| {
            let is_call = |message: MessageId| flow[message].call_number() == Some((number, false));
            before().find(|one| is_delivery(one) && flow[*one].message().is_some_and(is_call))
        });
        let has_received = |step: StepId| flow[step].message().is_some_and(|one| self.is_own(one));
        let own = before().find(|one| has_received(*one) || self.has_own_outcome(*one));
        let is_own_delivery =
            own.is_some_and(|own| is_delivery(&own) && !self.has_own_outcome(own));
        let is_towards_server = peer.is_some_and(|peer| flow.is_server(peer));
        // A node that polls or sends heartbeats was last held up by its peer, if it has heard from that peer since.
        let anchor = match own {
            _ if answered.is_some() => call,
            Some(own) if !is_towards_server || is_own_delivery => Some(own),
            _ => own.max(before().find(is_delivery)),
        };
        let from_ns = anchor.map_or(frame.period.from_ns, |anchor| flow[anchor].ns);
        let is_processing = answered.is_some() || send.is_none() && is_own_delivery;
        let usual = match trigger {
            Trigger::Timer(_) if is_processing => WaitKind::Work,
            Trigger::Timer(_) => WaitKind::Timer,
            _ => WaitKind::Held,
        };
        let next = if is_towards_server && answered.is_none() { send } else { None };
        if let Some((call, wait, expired_ns)) = self.expired_call(step, from_ns) {
            self.push(wait, frame, Period { from_ns: flow.sent_ns(call), to_ns: expired_ns });
            self.push(usual.at(node), frame, Period { from_ns: expired_ns, to_ns: ns });
            return Some((flow[call].sent, Some(call)));
        }
        self.idle(usual.at(node), next, frame, Period { from_ns, to_ns: ns });
        Some((anchor?, None))
    }

    /// A call since this time whose timeout led to this step, directly or through further timers: its message, what it
    /// waited for, and when it timed out.
    fn expired_call(&self, mut step: StepId, since_ns: u64) -> Option<(MessageId, Wait, u64)> {
        let tracer = self.tracer;
        let flow = &tracer.flow;
        while let Step { node, ns, trigger: Trigger::Timer(Some(armed)), .. } = flow[step] {
            let period = Period { from_ns: flow[armed].ns, to_ns: ns };
            if period.from_ns < since_ns || tracer.stopped(node, period).is_some() {
                return None;
            }
            let sends = tracer.sends(node, period.clip(0, period.from_ns));
            for call in sends.filter(|send| matches!(flow[*send].call_number(), Some((_, false)))) {
                if let Some((wait, _)) = self.obstacle_on_link(&[call], Some(call), period)
                    && wait.kind != WaitKind::Resending
                {
                    return Some((call, wait, ns));
                }
            }
            step = armed;
        }
        None
    }

    /// Accounts for a period at one node. It is the `usual` wait, until something kept the node from going on.
    pub(super) fn idle(
        &mut self,
        mut usual: Wait,
        next: Option<MessageId>,
        frame: Frame,
        period: Period,
    ) {
        if period.length_ns() == 0 {
            return;
        }
        if self.tracer.is_slowed(usual.node, period.from_ns.midpoint(period.to_ns)) {
            usual.kind = WaitKind::Work;
        }
        let is_explained = usual.kind != WaitKind::Held && next.is_none();
        let obstacle = self.obstacle(usual.node, next, period, is_explained, HOPS_MAX);
        let since_ns = obstacle.as_ref().map_or(period.to_ns, |(_, since_ns)| *since_ns);
        self.push(usual, frame, period.clip(0, since_ns));
        if let Some((wait, _)) = obstacle {
            self.push(wait, frame, period.clip(since_ns, u64::MAX));
        }
    }

    /// What held a node up, and since when. If the message that it sent `next` is known, only that peer counts.
    fn obstacle(
        &self,
        node: NodeIndex,
        next: Option<MessageId>,
        period: Period,
        needs_own: bool,
        hops_left: u8,
    ) -> Option<(Wait, u64)> {
        let tracer = self.tracer;
        if let Some(absence) = tracer.stopped(node, period) {
            return Some((WaitKind::Stopped(absence).at(node), period.from_ns));
        }
        if next.is_none() && !needs_own && self.has_long_sync(node, period) {
            return Some((WaitKind::Disk.at(node), period.from_ns));
        }
        let peer_of = |send: MessageId| tracer.flow[send].to;
        let mut sends = Vec::from_iter(tracer.sends(node, period).filter(|send| {
            tracer.flow.sent_ns(*send) < period.to_ns
                && tracer.reach.is_server(peer_of(*send))
                && next.is_none_or(|next| peer_of(next) == peer_of(*send))
        }));
        if next.is_none() && (needs_own || sends.iter().any(|send| self.is_own(*send))) {
            sends.retain(|send| self.is_own(*send));
        }
        let peers = BTreeSet::from_iter(sends.iter().copied().map(peer_of));
        let on_link = |peer| {
            let sends = Vec::from_iter(sends.iter().copied().filter(|send| peer_of(*send) == peer));
            let (wait, since_ns) = self.obstacle_on_link(&sends, next, period)?;
            let deeper = (wait.kind == WaitKind::Held && hops_left > 0).then(|| {
                self.obstacle(peer, None, period.clip(since_ns, u64::MAX), false, hops_left - 1)
            });
            Some((deeper.flatten().map_or(wait, |(wait, _)| wait), since_ns))
        };
        let found = peers.into_iter().filter_map(on_link);
        found.min_by_key(|(wait, since_ns)| (wait.kind == WaitKind::Resending, *since_ns))
    }

    /// What went wrong with at least half of the messages to one peer, from the first such message on.
    fn obstacle_on_link(
        &self,
        sends: &[MessageId],
        next: Option<MessageId>,
        period: Period,
    ) -> Option<(Wait, u64)> {
        let tracer = self.tracer;
        let until_ns = period.to_ns;
        let trouble = |send: &MessageId| {
            let is_related = next.is_some() || self.is_own(*send);
            if tracer.delivered_ns(*send, until_ns).is_none() {
                let wait = tracer.undelivered(*send, until_ns);
                let is_on_its_way = matches!(wait.kind, WaitKind::Network | WaitKind::Work);
                return (!is_on_its_way || self.is_own(*send)).then_some(wait);
            }
            let (_, false) = tracer.flow[*send].call_number()? else { return None };
            match tracer.answer(*send, until_ns) {
                None => is_related.then(|| WaitKind::Held.at(tracer.flow[*send].to)),
                Some(answer) => {
                    tracer.flow[answer].dropped_ns?;
                    Some(tracer.undelivered(answer, until_ns))
                }
            }
        };
        let troubles = Vec::from_iter(sends.iter().map(trouble));
        let mut counts = BTreeMap::<_, usize>::new();
        troubles.iter().flatten().for_each(|wait| *counts.entry(wait).or_default() += 1);
        if let Some(first) = troubles.iter().position(Option::is_some)
            && 2 * counts.values().sum::<usize>() >= sends.len() - first
            && let Some((wait, _)) = counts.into_iter().max_by_key(|(_, count)| *count)
        {
            return Some((wait.clone(), tracer.flow.sent_ns(sends[first])));
        }
        let mut own = sends.iter().copied().chain(next).filter(|send| self.is_own(*send));
        let first = own.next()?;
        let Message { from, to, .. } = tracer.flow[first];
        own.next().map(|_| (WaitKind::Resending.between(from, to), tracer.flow.sent_ns(first)))
    }

    /// Whether one sync took at least half of a period.
    fn has_long_sync(&self, node: NodeIndex, period: Period) -> bool {
        let tracer = self.tracer;
        let earliest_ns = period.from_ns.saturating_sub(period.length_ns());
        tracer.steps(node, Period { from_ns: earliest_ns, ..period }).any(|step| {
            let Step { ns, syncs_until_ns: Some(to_ns), .. } = tracer.flow[step] else {
                return false;
            };
            2 * period.clip(ns, to_ns).length_ns() >= period.length_ns()
        })
    }

    /// Whether a message carries the operation that is followed.
    pub(super) fn is_own(&self, message: MessageId) -> bool {
        self.operation.is_some_and(|own| self.tracer.flow[message].operations.contains(&own))
    }

    /// Whether a step reported a fact about the operation that is followed, or sent it in a message that was dropped.
    fn has_own_outcome(&self, step: StepId) -> bool {
        let flow = &self.tracer.flow;
        let mut noted = flow[step].facts.iter().copied().flat_map(operations_of);
        noted.any(|operation| self.operation == Some(operation))
            || flow[step]
                .sent
                .iter()
                .any(|one| self.is_own(*one) && flow[*one].dropped_ns.is_some())
    }
}
