//! A copy that a change had not reached: was the change acknowledged too early, or the read served too soon?

use wrack_checkers::Code;
use wrack_history::slice::Finding;
use wrack_history::{Fact, NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{MessageId, StepId, Trigger};
use super::missed::Miss;
use super::patterns::{Situation, first_match};
use super::tracer::Tracer;

/// The number of healthy operations from which the usual way is learned.
pub(super) const SAMPLES: usize = 40;

impl<'a> Miss<'a> {
    /// Explains why a node had not received the change by the step `until`.
    pub(crate) fn why_behind(
        &self,
        tracer: &mut Tracer<'a>,
        node: NodeIndex,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let change = self.change.id;
        // A copy that has already returned the change is not behind, although no message shows how the change got there.
        if self.shown_by.as_ref().is_some_and(|it| it.node == node && it.replies.is_empty()) {
            return Some(Finding::Lacked { node, change }.unverified());
        }
        tracer.include_silence(node, flow.first_step_from(self.change.invoke.ns), until);
        let lost = self.spread.messages.iter().copied().find(|id| {
            let message = &flow[*id];
            message.to == node
                && message.sent <= until
                && message.arrival().is_none()
                && flow.is_server(message.from)
                && !self.spread.is_request(*id)
        });
        let late = self.spread.arrival(node, flow.end());
        if let Some(lost) = lost {
            tracer.show_sending(lost, Some(change));
        }

        let situation = Situation::NotArrived { miss: self, node, until, lost };
        if let Some(conclusion) = first_match(tracer, situation) {
            return Some(conclusion);
        }
        if let Some(late) = late {
            tracer.show_arrival(late, Some(change));
        }
        // A node that received the change in time, and failed to store it, was not behind.
        if late.is_some_and(|step| step <= until) {
            return None;
        }
        let read = self.read?;
        let source = self.reads.last()?;
        let is_cached = source.node == node && tracer.is_cached(read, source);
        let arrived_ns = late.map(|step| flow[step].ns);
        let receipt = self.receipt(tracer, node, until);
        if let Some(receipt) = receipt {
            tracer.show_arrival(receipt, Some(change));
        }
        let had_received = receipt.is_some();
        let was_lost = lost.is_some() && !had_received;
        let behind =
            Finding::Behind { node, change, is_cached, was_lost, had_received, arrived_ns };
        // A node that asked others, or that another node failed to update, may have done all it could.
        let was_updater_on_way =
            lost.is_some_and(|lost| self.reads.iter().any(|visit| visit.node == flow[lost].from));
        let has_asked = source.replies.iter().any(|reply| !flow.are_alike(flow[*reply].from, node));
        if has_asked && source.answered == until {
            return None;
        }
        // The node at which the change first takes effect is the right one to ask.
        let is_authority = self.spread.effect().is_some_and(|step| flow[step].node == node);
        if source.answered != until
            || is_authority
            || !source.replies.is_empty()
            || was_updater_on_way
            || self.has_two_owners(tracer, node)
        {
            return Some(behind.unverified());
        }
        // Whose mistake this is depends on whether the change arrives later, which a trace with gaps may not show.
        if late.is_none()
            && !flow.follows(self.change, u64::MAX)
            && !is_cached
            && self.reads.len() > 1
        {
            return Some(behind.unverified());
        }
        if let Some(conclusion) = self.misrouted(tracer, read) {
            return Some(conclusion);
        }
        // A copy that may lag does no wrong by answering. Unless the change was lost or on its way, its updates may be too rare.
        let was_sent = |it: &MessageId| {
            let is_push = flow[*it].to == node && flow[*it].call.is_none();
            is_push
                && flow[*it].sent <= until
                && flow[*it].arrival().is_none_or(|step| step > until)
        };
        if allows_lag(tracer) && !is_cached && !self.spread.messages.iter().any(was_sent) {
            return Some(behind.without_step());
        }
        // After such a long time, the mistake is that nothing sent the change again, which may have been the job of any node.
        let is_final_read = read.invoke.ns >= flow.timeline.run.phases.quiet_end_ns;
        if late.is_none() && !is_cached && (is_final_read || allows_lag_or_repair(tracer)) {
            let finding = match lost {
                Some(lost) if was_lost => Finding::NotRepaired {
                    node,
                    change,
                    wait_ns: flow[until].ns - flow.sent_ns(lost),
                },
                _ => behind,
            };
            return Some(finding.without_step());
        }
        Some(behind.blaming(until))
    }

    /// A call with which the change was to reach a copy was lost, and the change never got there.
    pub(crate) fn call_not_retried(
        &self,
        tracer: &Tracer<'a>,
        lost: MessageId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let node = flow[lost].from;
        let receiver = flow[lost].to;
        let is_call = flow[lost].call_number().is_some()
            && self.writes.iter().any(|visit| visit.calls.contains(&lost));
        if !is_call || self.spread.arrival(receiver, flow.end()).is_some() {
            return None;
        }
        let finding =
            Finding::NotRetried { node, receiver, change: self.change.id, has_arrived: false };
        Some(finding.blaming(flow[lost].sent))
    }

    /// The last step in which a node was sent the change for its copy, and not only as a request to pass on.
    fn receipt(&self, tracer: &Tracer<'a>, node: NodeIndex, until: StepId) -> Option<StepId> {
        let flow = tracer.flow;
        let is_for_copy = |it: &MessageId| {
            flow[*it].to == node && flow.is_server(flow[*it].from) && !self.spread.is_request(*it)
        };
        let messages = flow.carrying(self.change.id).filter(is_for_copy);
        messages.filter_map(|it| flow[it].arrival()).filter(|step| *step < until).max()
    }

    /// The change reached the copy late, through a node that was stopped for most of the time until the read.
    pub(crate) fn held_up(
        &self,
        tracer: &Tracer<'a>,
        copy: NodeIndex,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let acknowledged = self.writes.last()?.answered;
        let mut deliveries = flow.carrying(self.change.id).filter(|it| flow[*it].to == copy);
        let (node, arrival) =
            deliveries.find_map(|it| Some((flow[it].from, flow[it].arrival()?)))?;
        if !flow.is_server(node) || self.writes.iter().any(|visit| visit.node == node) {
            return None;
        }
        let middle = flow.first_step_from(flow[acknowledged].ns.midpoint(flow[until].ns));
        let stop = flow.steps_of(node, ..until).next_back().filter(|step| *step < middle)?;
        let is_paused = flow[stop].trigger == Trigger::Pause;
        if !is_paused && flow[stop].trigger != Trigger::Crash {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_life(stop);
        steps.show_arrival(arrival, Some(self.change.id));
        let finding = Finding::HeldUp { node, change: self.change.id, copy, is_paused };
        Some(finding.without_step().showing(steps))
    }

    /// Whether this node and the one that decided the change both act as the key's owner. The trace does not say which may.
    pub fn has_two_owners(&self, tracer: &Tracer<'a>, node: NodeIndex) -> bool {
        let flow = tracer.flow;
        let Some(decider) = self.writes.last() else { return false };
        let is_own_change = |(step, fact): (StepId, &Fact)| {
            let Fact::Effect { key, operation, .. } = fact else { return false };
            let decides =
                |change| flow.visits(change).last().is_some_and(|visit| visit.node == node);
            *key == self.change.key
                && flow[step].node == node
                && tracer.operation(*operation).is_some_and(decides)
        };
        decider.node != node
            && flow.are_alike(decider.node, node)
            && decider.replies.is_empty()
            && self.spread.has_effect_at(decider.node)
            && flow.facts_of(node, ..).any(is_own_change)
    }

    /// The node that acknowledged the change should have waited for the copy, or lost the change.
    pub(crate) fn acknowledged_early(
        &self,
        tracer: &Tracer<'a>,
        copy: NodeIndex,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let decider = self.writes.last()?;

        let early =
            |node| Finding::AcknowledgedEarly { node, change: self.change.id, copy, role: None };
        let healthy = healthy(tracer, self.change);
        let takes_effect = |operation: &Operation| {
            flow.noting(operation.id)
                .any(|(step, fact)| matches!(fact, Fact::Effect { .. }) && flow[step].node == copy)
        };
        let has_no_effect = self.spread.effect().is_none_or(|effect| effect > decider.answered);

        if has_no_effect && !allows_lag(tracer) && is_usual(&healthy, takes_effect) {
            return Some(early(decider.node).blaming(decider.answered));
        }
        let waits = |operation: &Operation| {
            flow.all_visits(operation).iter().any(|visit| visit.node == copy)
        };
        // Requests may usually pass through the copy, while this one passed through one of its peers.
        let is_bypassed = !flow.are_alike(copy, decider.node)
            && self
                .writes
                .iter()
                .any(|visit| visit.node != copy && flow.are_alike(visit.node, copy));
        let is_gateway = self.reads.first().is_some_and(|visit| visit.node == copy)
            || is_bypassed
            || flow.are_alike(copy, decider.node) && decider.calls.is_empty();
        if !is_gateway && is_usual(&healthy, waits) {
            let outermost = self
                .writes
                .iter()
                .find(|visit| visit.calls.iter().any(|call| flow[*call].to == copy));
            let visit = outermost.unwrap_or(decider);
            let mut steps = tracer.blank();
            steps.show_answer(self.change, visit);
            return Some(early(visit.node).blaming(visit.answered).showing(steps));
        }
        // The change is gone for good if the only node that had it lost it.

        let has_left = self
            .spread
            .messages
            .iter()
            .any(|it| flow[*it].from == decider.node && flow[*it].arrival().is_some());
        if has_left || self.spread.arrival(copy, flow.end()).is_some() {
            return None;
        }
        let lost = flow.first(Trigger::Crash, decider.node, decider.answered..until)?;
        let written = flow
            .steps_of(decider.node, decider.asked..=decider.answered)
            .find(|step| flow[*step].has_written);
        if written.and_then(|step| flow[step].synced_by).is_some_and(|step| step <= lost) {
            return None;
        }
        self.lost_in_crash(tracer, decider.node, until)
    }

    /// Another node took over the exclusive role of the one that had acknowledged the change, and did not have it.
    pub(crate) fn lost_in_takeover(
        &self,
        tracer: &Tracer<'a>,
        until_ns: u64,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let until = flow.first_step_from(until_ns.saturating_add(1));
        let timeline = flow.timeline;
        let decider = self.writes.last()?;
        let role = timeline.exclusive_role(decider.node, flow[decider.answered].ns)?;
        // A store that confirmed the change has it for the successor too.
        let is_stored = |reply: &MessageId| {
            let store = flow[*reply].from;
            !flow.are_alike(store, decider.node)
                && self.spread.arrival(store, flow[*reply].sent).is_some()
        };
        if decider.replies.iter().any(is_stored) {
            return None;
        }
        let later = timeline.takeovers(role.since_ns..=until_ns);
        let mut successors =
            later.filter(|other| other.name == role.name && other.epoch > role.epoch);
        let lacks = |other: &crate::narrator::Role<'_>| {
            let taken = flow.first_step_from(other.since_ns + 1);
            other.node != decider.node && self.spread.surviving_arrival(other.node, taken).is_none()
        };
        let successor = successors.find(lacks)?;
        // A successor may load the change later, for example from a store that all holders of the role share.
        let is_loaded = |step: StepId| {
            flow[step].ns >= successor.since_ns
                && flow[step].message().is_none_or(|it| flow[it].from != decider.node)
        };
        if self.spread.arrivals(successor.node, until).any(is_loaded) {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_takeover(successor, decider.node);

        let peers = Vec::from_iter(flow.peers(decider.node));
        let holders =
            peers.iter().filter(|node| self.spread.arrival(**node, decider.answered).is_some());
        if 2 * holders.count() > peers.len() && !decider.replies.is_empty() {
            let elected = flow.step_of(&timeline.role_record(successor))?;
            let has_it = |step: StepId| self.spread.arrival(flow[step].node, step).is_some();
            return Some(
                super::consensus::elected_behind(tracer, elected, successor, has_it).showing(steps),
            );
        }
        let finding = Finding::AcknowledgedEarly {
            node: decider.node,
            change: self.change.id,
            copy: successor.node,
            role: Some(role.name.clone()),
        };
        Some(finding.blaming(decider.answered).showing(steps))
    }

    /// A message with the change was lost or overtaken, and its receiver went on with later ones as if nothing were missing.
    pub(crate) fn skipped_gap(
        &self,
        tracer: &Tracer<'a>,
        missing: MessageId,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let message = &flow[missing];
        let is_later = |(_, other): &(StepId, MessageId)| {
            flow[*other].from == message.from
                && flow[*other].name() == message.name()
                && *other > missing
        };
        let (step, _) = flow.inbox(message.to, message.sent..until).find(is_later)?;
        // A node that asks its source has noticed the gap, and so has one that reports no progress where it usually does.
        let asks = flow[step].sent.iter().any(|it| flow[*it].call.is_none());
        let is_progress =
            |fact: &Fact| matches!(fact, Fact::Replicated { .. } | Fact::Derived { .. });
        let waits = flow.facts_of(message.to, ..).any(|(_, fact)| is_progress(fact))
            && !flow[step].facts.iter().any(|fact| is_progress(fact));
        let is_resent = self
            .spread
            .messages
            .iter()
            .filter(|it| flow[**it].to == message.to && flow[**it].from == message.from)
            .count()
            > 1;
        // A call stands on its own, so its receiver cannot tell that one is missing.
        if asks
            || waits
            || is_resent
            || message.call.is_some()
            || message.call_number().is_some()
            || !flow.is_server(message.from)
        {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_arrival(step, None);
        let finding = Finding::SkippedGap {
            node: message.to,
            sender: message.from,
            change: self.change.id,
            has_restarted: false,
        };
        // Unless the receiver reports its progress, it may be the sender's job to send the message again.
        let stored = flow[step].synced_by.into_iter().chain([step]);
        let has_progressed = stored
            .flat_map(|it| &flow[it].facts)
            .any(|fact| is_progress(fact) || matches!(fact, Fact::Delivered { .. }));
        let conclusion =
            if has_progressed { finding.blaming(step) } else { finding.without_step() };
        Some(conclusion.showing(steps))
    }

    /// In this step, the node reported a position beyond the change, on a message about a single other one.
    pub(crate) fn jumped_over(&self, tracer: &Tracer<'a>, step: StepId) -> Option<Conclusion> {
        let flow = tracer.flow;
        let node = flow[step].node;
        let message = flow[step].message().filter(|it| flow[*it].operations.len() == 1)?;
        let since = flow.first_step_from(self.change.invoke.ns);
        let boot = flow.steps_of(node, since..step).rfind(|it| flow[*it].trigger == Trigger::Boot);
        let since = boot.unwrap_or(since);
        let is_from_sender = |it: MessageId| flow[it].from == flow[message].from;
        let has_received = flow
            .inbox(node, since..=step)
            .any(|(_, it)| is_from_sender(it) && self.spread.is_in(it));
        let has_progressed =
            flow[step].facts.iter().any(|fact| matches!(fact, Fact::Replicated { .. }));
        if !has_progressed || has_received {
            return None;
        }
        let mut steps = tracer.blank();
        steps.include_silence(node, since, step);
        steps.show_arrival(step, flow[message].operations.first().copied());
        let finding = Finding::SkippedGap {
            node,
            sender: flow[message].from,
            change: self.change.id,
            has_restarted: false,
        };
        Some(finding.blaming(step).showing(steps))
    }
}

/// Whether the broken guarantee is a bound on staleness, which allows a change to arrive after its acknowledgement.
fn allows_lag(tracer: &Tracer<'_>) -> bool {
    matches!(Code::of(&tracer.anomaly.code), Code::Stale | Code::Delta | Code::Kst | Code::Tier)
}

/// Whether the broken guarantee allows a change to arrive late, as long as it arrives.
fn allows_lag_or_repair(tracer: &Tracer<'_>) -> bool {
    allows_lag(tracer) || matches!(Code::of(&tracer.anomaly.code), Code::Conv | Code::Crdt)
}

/// Successful operations like this one, from the traced part of the run.
pub(super) fn healthy<'a>(tracer: &Tracer<'a>, operation: &Operation) -> Vec<&'a Operation> {
    let flow = tracer.flow;
    let is_alike = |other: &&Operation| {
        other.function == operation.function
            && other.is_ok()
            && other.result != false.into()
            && !tracer.anomaly.operations.contains(&other.id)
            && other.id != operation.id
            && flow.covers(other.invoke.ns, other.complete.ns)
    };
    flow.timeline.run.history.operations.iter().filter(is_alike).take(SAMPLES).collect()
}

/// Whether at least four in five healthy operations have a property.
pub(super) fn is_usual(healthy: &[&Operation], holds: impl Fn(&Operation) -> bool) -> bool {
    let count = healthy.iter().filter(|operation| holds(operation)).count();
    count > 0 && 5 * count >= 4 * healthy.len()
}
