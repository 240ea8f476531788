//! Follows the steps of nodes: backwards from the step that ended a wait, or forwards to where a request got stuck.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::waterfall::{Wait, WaitKind};
use wrack_history::{NodeIndex, TraceEvent, TraceKind};

use super::{Frame, Walk};
use crate::picture::objectives::harm::Period;

/// An unanswered call is followed through this many nodes.
const HOPS_MAX: u8 = 3;

impl Walk<'_> {
    /// Accounts for the time before an event, by what each step waited for last. That can be work for other requests.
    pub(super) fn back_from(&mut self, mut event: usize, frame: Frame) {
        while self.tracer.event(event).ns > frame.period.from_ns {
            let Some(earlier) = self.step_back(event, frame) else { return };
            event = earlier;
        }
    }

    fn step_back(&mut self, event: usize, frame: Frame) -> Option<usize> {
        let tracer = self.tracer;
        let TraceEvent { node, ns, kind, .. } = tracer.event(event);
        let floor_ns = frame.period.from_ns;
        let since = |from_ns| Period { from_ns, to_ns: ns };
        let step = self.step_of(event).unwrap_or(event);
        let trigger = tracer.event(step);
        if trigger.kind == TraceKind::Deliver && tracer.reach.is_server(trigger.peer) {
            let send = tracer.same_message(step, TraceKind::Send);
            let period = since(send.map_or(floor_ns, |send| tracer.event(send).ns));
            self.push(tracer.hop(trigger.peer, node, period), frame, period);
            return send;
        }
        let work = tracer.work.get(&(node, ns)).filter(|_| trigger.kind == TraceKind::Timer);
        let (kind_of_wait, from_ns) = match (trigger.kind, work) {
            (TraceKind::Synced, _) => {
                // If the trace lacks its start, the sync began before the window, or else with the one before it.
                let earlier = || {
                    tracer
                        .events(node, since(floor_ns))
                        .rfind(|one| *one < step && tracer.syncs.contains_key(one))
                };
                let began = tracer.starts.get(&step).copied().or_else(earlier);
                (WaitKind::Disk, began.map_or(floor_ns, |began| tracer.event(began).ns))
            }
            (_, Some(from_ns)) => (WaitKind::Work, *from_ns),
            _ => {
                return self.back_to_anchor(
                    step,
                    (kind == TraceKind::Send).then_some(event),
                    frame,
                );
            }
        };
        let stop = tracer.stopped(node, since(from_ns));
        self.push(stop.map_or(kind_of_wait, WaitKind::Stopped).at(node), frame, since(from_ns));
        tracer.events(node, Period { from_ns, to_ns: from_ns }).rfind(|earlier| *earlier < step)
    }

    /// Accounts for the time that a node sat on a request, until a timer or anything else made it go on and perhaps `send`.
    fn back_to_anchor(&mut self, step: usize, send: Option<usize>, frame: Frame) -> Option<usize> {
        let tracer = self.tracer;
        let TraceEvent { node, ns, kind, .. } = tracer.event(step);
        let peer = send.map(|send| tracer.event(send).peer);
        let before = || {
            let period = Period { from_ns: frame.period.from_ns, to_ns: ns };
            tracer.events(node, period).rev().filter(move |earlier| *earlier < step)
        };
        let is_delivery = |event: usize| {
            let TraceEvent { kind, peer: from, .. } = tracer.event(event);
            kind == TraceKind::Deliver && peer.map_or(tracer.reach.is_server(from), |to| to == from)
        };
        let answered =
            send.and_then(|send| tracer.call_number(send)).filter(|(_, is_answer)| *is_answer);
        let call = answered.and_then(|(number, _)| {
            before()
                .find(|one| is_delivery(*one) && tracer.call_number(*one) == Some((number, false)))
        });
        let own =
            before().find(|one| tracer.event(*one).kind != TraceKind::Send && self.is_own(*one));
        let is_towards_server = peer.is_some_and(|peer| tracer.reach.is_server(peer));
        // A node that polls or sends heartbeats was last held up by its peer, if it has heard from that peer since.
        let anchor = match own {
            _ if answered.is_some() => call,
            Some(own) if !is_towards_server || is_delivery(own) => Some(own),
            _ => own.max(before().find(|one| is_delivery(*one))),
        };
        let from_ns = anchor.map_or(frame.period.from_ns, |anchor| tracer.event(anchor).ns);
        let is_processing = answered.is_some() || send.is_none() && own.is_some_and(is_delivery);
        let usual = match kind {
            TraceKind::Timer if is_processing => WaitKind::Work,
            TraceKind::Timer => WaitKind::Timer,
            _ => WaitKind::Held,
        };
        let next = send.filter(|_| is_towards_server && answered.is_none());
        if let Some((call, wait, expired_ns)) = self.expired_call(step, from_ns) {
            self.push(wait, frame, Period { from_ns: tracer.event(call).ns, to_ns: expired_ns });
            self.push(usual.at(node), frame, Period { from_ns: expired_ns, to_ns: ns });
            return Some(call);
        }
        self.idle(usual.at(node), next, frame, Period { from_ns, to_ns: ns });
        anchor
    }

    /// A call since this time whose timeout led to this step, directly or through further timers: its event, what it
    /// waited for, and when it timed out.
    fn expired_call(&self, mut step: usize, since_ns: u64) -> Option<(usize, Wait, u64)> {
        let tracer = self.tracer;
        while tracer.event(step).kind == TraceKind::Timer {
            let TraceEvent { node, ns, .. } = tracer.event(step);
            let armed =
                *tracer.starts.get(&step).filter(|armed| tracer.event(**armed).ns >= since_ns)?;
            let period = Period { from_ns: tracer.event(armed).ns, to_ns: ns };
            if tracer.stopped(node, period).is_some() {
                return None;
            }
            let sends = tracer.sends(node, period.clip(0, period.from_ns));
            for call in sends.filter(|send| matches!(tracer.call_number(*send), Some((_, false)))) {
                if let Some((wait, _)) = self.obstacle_on_link(&[call], Some(call), period)
                    && wait.kind != WaitKind::Resending
                {
                    return Some((call, wait, ns));
                }
            }
            step = self.step_of(armed).filter(|earlier| *earlier < step)?;
        }
        None
    }

    /// The event that made a node take the step to which this event belongs.
    fn step_of(&self, event: usize) -> Option<usize> {
        use TraceKind::{Boot, Control, Deliver, Resume, Synced, Timer};
        let TraceEvent { node, ns, .. } = self.tracer.event(event);
        self.tracer.events(node, Period { from_ns: ns, to_ns: ns }).rfind(|other| {
            let kind = self.tracer.event(*other).kind;
            *other <= event && matches!(kind, Boot | Control | Deliver | Resume | Synced | Timer)
        })
    }

    /// Accounts for a period at one node. It is the `usual` wait, until something kept the node from going on.
    pub(super) fn idle(
        &mut self,
        mut usual: Wait,
        next: Option<usize>,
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
        next: Option<usize>,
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
        let peer_of = |send: usize| tracer.event(send).peer;
        let mut sends = Vec::from_iter(tracer.sends(node, period).filter(|send| {
            tracer.event(*send).ns < period.to_ns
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
        sends: &[usize],
        next: Option<usize>,
        period: Period,
    ) -> Option<(Wait, u64)> {
        let tracer = self.tracer;
        let until_ns = period.to_ns;
        let trouble = |send: &usize| {
            let is_related = next.is_some() || self.is_own(*send);
            if tracer.delivered_ns(*send, until_ns).is_none() {
                let wait = tracer.undelivered(*send, until_ns);
                let is_on_its_way = matches!(wait.kind, WaitKind::Network | WaitKind::Work);
                return (!is_on_its_way || self.is_own(*send)).then_some(wait);
            }
            let (_, false) = tracer.call_number(*send)? else { return None };
            match tracer.answer(*send, until_ns) {
                None => is_related.then(|| WaitKind::Held.at(tracer.event(*send).peer)),
                Some(answer) => {
                    tracer.same_message(answer, TraceKind::Drop)?;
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
            return Some((wait.clone(), tracer.event(sends[first]).ns));
        }
        let mut own = sends.iter().copied().chain(next).filter(|send| self.is_own(*send));
        let TraceEvent { node, peer, ns, .. } = tracer.event(own.next()?);
        own.next().map(|_| (WaitKind::Resending.between(node, peer), ns))
    }

    /// Whether one sync took at least half of a period.
    fn has_long_sync(&self, node: NodeIndex, period: Period) -> bool {
        let tracer = self.tracer;
        let earliest_ns = period.from_ns.saturating_sub(period.length_ns());
        tracer.events(node, Period { from_ns: earliest_ns, ..period }).any(|event| {
            let Some(&to_ns) = tracer.syncs.get(&event) else { return false };
            2 * period.clip(tracer.event(event).ns, to_ns).length_ns() >= period.length_ns()
        })
    }

    /// Whether a message or a fact concerns the operation that is followed.
    pub(super) fn is_own(&self, event: usize) -> bool {
        self.operation.is_some_and(|operation| self.tracer.operations(event).contains(&operation))
    }
}
