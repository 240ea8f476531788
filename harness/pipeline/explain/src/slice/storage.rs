//! A node had a change, and lost it in a crash, a disk error or a rebuild.

use wrack_history::slice::Finding;
use wrack_history::{Fact, NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{MessageId, StepId, Trigger};
use super::missed::Miss;
use super::tracer::Tracer;

/// Finds a node that wrote a change, lost that write to a disk error or a crash, and never received the change again.
pub(super) fn follow(tracer: &Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    flow.carrying(change.id).rev().find_map(|message| {
        let arrival = *flow[message].received.last()?;
        let node = flow[arrival].node;
        let written = flow.stored_in(arrival).filter(|step| flow[*step].synced_by.is_none())?;
        let lost =
            flow[written].failed_in.or_else(|| flow.first(Trigger::Crash, node, written..))?;
        let comes_back = |it: MessageId| {
            let sender_has_it = flow[it].from == node && flow[it].sent > lost;
            sender_has_it
                || flow[it].to == node && flow[it].arrival().is_some_and(|step| step > arrival)
        };
        let is_kept = |(step, fact): (StepId, &Fact)| {
            flow[step].node == node && step > lost && matches!(fact, Fact::Effect { .. })
        };
        if flow.carrying(change.id).any(comes_back) || flow.noting(change.id).any(is_kept) {
            return None;
        }
        let confirmation = flow[message]
            .replies
            .first()
            .copied()
            .filter(|it| !flow[*it].is_error() && flow[*it].arrival().is_some());
        let mut steps = tracer.blank();
        let conclusion = if flow[written].failed_in.is_some() {
            // Unless the node confirmed the change or had fetched it, its sender should have tried again.
            if confirmation.is_none() && flow[message].call.is_none() {
                return None;
            }
            let has_confirmed = confirmation.is_some();
            Finding::IgnoredDiskError { node, change: change.id, has_confirmed }
                .blaming(confirmation.map_or(lost, |it| flow[it].sent.min(lost)))
        } else {
            // A node that waited for its peers may have relied on their disks.
            let confirmed = flow[confirmation?].sent;
            let visit = flow.visit(change, confirmation?)?;
            if confirmed >= lost || !visit.replies.is_empty() {
                return None;
            }
            steps.show_life(lost);
            Finding::NotDurable { node, change: change.id, was_written: true }.blaming(confirmed)
        };
        steps.show_arrival(arrival, Some(change.id));
        if let Some(reply) = confirmation {
            steps.show_sending(reply, Some(change.id));
        }
        Some(conclusion.showing(steps))
    })
}

/// The crash of a node that had confirmed a change.
pub(super) struct Crash {
    /// The step in which the node first had the change.
    first: StepId,
    confirmation: StepId,
    pub step: StepId,
}

impl<'a> Miss<'a> {
    /// The first crash of a node after it had last received the change, if it had confirmed the change before.
    pub(crate) fn crash_after_confirming(
        &self,
        tracer: &Tracer<'a>,
        node: NodeIndex,
        until: StepId,
    ) -> Option<Crash> {
        let flow = tracer.flow;
        if !flow.shows_disks {
            return None;
        }
        let first = self.spread.arrival(node, until)?;
        let last = self.spread.arrivals(node, until).next_back()?;
        let step = flow.first(Trigger::Crash, node, last..=until)?;
        Some(Crash { first, confirmation: self.confirmation(tracer, node, first, step)?, step })
    }

    /// The node had the change, crashed, and did not get it again.
    pub(crate) fn lost_in_crash(
        &self,
        tracer: &Tracer<'a>,
        node: NodeIndex,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let Crash { first, confirmation, step: crash } =
            self.crash_after_confirming(tracer, node, until)?;
        // A node that reports a change at the end of a sync has written it before, if it had received it by then.
        let was_received = |step: &StepId| {
            let mut arrivals = flow.carrying(self.change.id).filter_map(|it| flow[it].arrival());
            arrivals.any(|arrival| flow[arrival].node == node && arrival <= *step)
        };
        let since = match flow[first].trigger {
            Trigger::Synced(begun) => begun.filter(was_received).unwrap_or(first),
            _ => first,
        };
        let written = flow.steps_of(node, since..crash).find(|step| flow[*step].has_written);
        let synced = written.and_then(|step| flow[step].synced_by).filter(|step| *step < crash);
        let mut steps = tracer.blank();
        steps.show_life(crash);
        let change = self.change.id;
        if synced.is_none_or(|step| step > confirmation) {
            // A node that waited for its peers may have relied on their disks.
            if written.is_none()
                && let Some(conclusion) = broken_promise(tracer, self.change, until)
            {
                return Some(conclusion.showing(steps));
            }
            let finding = Finding::NotDurable { node, change, was_written: written.is_some() };
            if self.writes.iter().all(|visit| visit.answered != confirmation) {
                steps.show_arrival(first, Some(change));
                steps.show_sending(*flow[confirmation].sent.first()?, Some(change));
            }
            return Some(finding.blaming(confirmation).showing(steps));
        }
        // A node that waited for a store need not have the change on its own disk.
        let mut replies =
            self.writes.iter().filter(|it| it.node == node).flat_map(|it| &it.replies);
        if !replies.all(|reply| flow.are_alike(flow[*reply].from, node)) {
            return None;
        }
        let boot = flow.first(Trigger::Boot, node, crash..=until)?;
        steps.show_life(boot);
        let finding = Finding::NotRecovered { node, change };
        if self.read.is_none() {
            return Some(finding.blaming(boot).showing(steps));
        }
        // A node may have the change in its log, and apply it only some time after its restart.
        let mut later = flow.facts_of(node, until..);
        if let Some((applied, fact)) = later.find(|(_, fact)| self.spread.is_shown_by(node, fact)) {
            steps.show_fact(applied, fact);
            return Some(Finding::NotReplayed { node, change }.blaming(until).showing(steps));
        }
        let has_log =
            flow.facts_of(node, ..).any(|(_, fact)| matches!(fact, Fact::Committed { .. }));
        (!has_log).then(|| finding.blaming(boot).showing(steps))
    }

    /// The step in which a node told another that it had the change.
    fn confirmation(
        &self,
        tracer: &Tracer<'a>,
        node: NodeIndex,
        from: StepId,
        to: StepId,
    ) -> Option<StepId> {
        let flow = tracer.flow;
        if let Some(visit) = self.writes.last().filter(|visit| visit.node == node) {
            return Some(visit.answered).filter(|step| *step < to);
        }
        // A node that only passed the acknowledgement on has promised nothing itself.
        if self.writes.iter().any(|visit| visit.node == node) || !self.change.is_ok() {
            return None;
        }
        let reply = flow[flow[from].message()?].replies.first()?;
        let awaited =
            flow.all_visits(self.change).into_iter().find(|visit| visit.reply == *reply)?;
        Some(awaited.answered).filter(|step| *step < to)
    }

    /// The node had begun again from an older state, after a restart or on an operator's command, and was still catching up.
    pub fn reloading(
        &self,
        tracer: &Tracer<'a>,
        node: NodeIndex,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        if self.quorum_read(flow, until).is_some() {
            return None;
        }
        let first = self.spread.arrival(node, until)?;
        let last = self.spread.arrivals(node, until).next_back()?;
        let is_reset = |step: &StepId| match flow[*step].trigger {
            Trigger::Boot => true,
            Trigger::Control(_) => flow[*step].has_written,
            _ => false,
        };
        let reset = flow.steps_of(node, first..until).rfind(is_reset)?;
        let has_restarted = flow[reset].trigger == Trigger::Boot;
        let change = self.change.id;
        let mut steps = tracer.blank();
        if last > reset {
            // The node had the change again, so it went wrong when it processed the change for the second time.
            let stored = flow.stored_in(last).filter(|step| *step < until && !has_restarted)?;
            steps.show_arrival(last, Some(change));
            return Some(Finding::Ignored { node, change }.blaming(stored).showing(steps));
        }
        // A copy may answer at any time if the read says which position is enough.
        if self.token_covers_change(tracer) == Some(false) {
            return None;
        }
        let end = flow.end();
        let again = self.spread.arrivals(node, end).find(|step| *step > until)?;
        steps.show_arrival(last, Some(change));
        steps.show_restart(node, last, until);
        steps.show_arrival(again, Some(change));
        Some(Finding::Reloading { node, change, has_restarted }.blaming(until).showing(steps))
    }
}

/// A peer that the change waited for had confirmed it before it was on its disk, and lost it in a crash before `until`.
pub(super) fn broken_promise(
    tracer: &Tracer<'_>,
    change: &Operation,
    until: StepId,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if !flow.shows_disks {
        return None;
    }
    let to_peer =
        |it: &MessageId| flow[*it].call.is_none() && flow.are_alike(flow[*it].from, flow[*it].to);
    let mut calls = flow.carrying(change.id).filter(to_peer);
    calls.find_map(|call| {
        let visit = flow.visit(change, *flow[call].replies.first()?)?;
        let is_awaited = flow.all_visits(change).iter().any(|awaited| awaited.reply == visit.reply);
        if !is_awaited {
            return None;
        }
        let crash = flow.first(Trigger::Crash, visit.node, visit.answered..until)?;
        let written = flow
            .steps_of(visit.node, visit.asked..=visit.answered)
            .find(|step| flow[*step].has_written);
        // A peer that wrote nothing may have had the change before, unless it never writes at all.
        let is_lost = match written {
            Some(step) => flow[step].synced_by.is_none_or(|synced| synced > crash),
            None => !flow.steps_of(visit.node, ..crash).any(|step| flow[step].has_written),
        };
        if !is_lost || !visit.calls.is_empty() {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_arrival(visit.asked, Some(change.id));
        steps.show_sending(visit.reply, Some(change.id));
        steps.show_life(crash);
        let finding = Finding::NotDurable {
            node: visit.node,
            change: change.id,
            was_written: written.is_some(),
        };
        Some(finding.blaming(visit.answered).showing(steps))
    })
}
