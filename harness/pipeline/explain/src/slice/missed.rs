//! A read that misses a change: it follows the read back to the copy that served it, and asks why the change was not there.

use wrack_history::slice::Finding;
use wrack_history::{Fact, FactRecord, NodeIndex, Operation};

use super::behind::{healthy, is_usual};
use super::conclusion::{Conclude, Conclusion};
use super::content::{has_instructions, has_value, names_key};
use super::flow::{Flow, MessageId, StepId};
use super::frontier::Missing;
use super::patterns::{Situation, first_match};
use super::spread::{Spread, has_value_of};
use super::tracer::Tracer;
use super::unfinished::SOON_NS;
use super::visit::Visit;

/// How many copies the wrong value is followed through.
pub(super) const COPIES_MAX: usize = 6;
/// How many changes are examined to find the one that a counter lacks.
const INCREMENTS_MAX: usize = 200;

/// A change, and the answer that misses it.
pub(super) struct Miss<'a> {
    pub change: &'a Operation,
    pub spread: Spread<'a>,
    /// The way of the change's acknowledgement, from the outermost node to the deciding one.
    pub writes: Vec<Visit>,
    /// The operation that misses the change, unless a node reported the loss itself.
    pub read: Option<&'a Operation>,
    pub reads: Vec<Visit>,
    /// The source of an earlier read that showed the change.
    pub shown_by: Option<Visit>,
}

/// Explains why `read` does not reflect `other`, which is a change or an earlier read that showed one.
pub(super) fn follow<'a>(
    tracer: &mut Tracer<'a>,
    read: &'a Operation,
    other: Option<&'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let reads = flow.visits(read);
    let source = reads.last()?.clone();
    tracer.show_answer(read, &source);
    tracer.include_operation(read, source.answered);
    tracer.show_failed_call(read, ..source.asked);

    let mut shown_by = None;
    let mut change = other;
    if let Some(other) = other.filter(|other| tracer.only_reads(other)) {
        shown_by = flow.visits(other).pop();
        if let Some(earlier) = &shown_by {
            tracer.show_answer(other, earlier);
        }
        change = shown_change(tracer, other, read);
    }
    let change = change.or_else(|| missing_increment(tracer, read, &source))?;
    let miss =
        Miss { read: Some(read), reads, shown_by, ..Miss::new(tracer, change, source.answered) };
    if miss.spread.is_obscured() {
        return None;
    }
    let step = Some(looked_up(tracer, read, &source));
    tracer.missing = Some(Missing { change, step, older: miss.older_change(tracer) });
    if !flow.follows(change, read.complete.ns) {
        return None;
    }
    if let Some(conclusion) = first_match(tracer, Situation::Missed(&miss)) {
        return Some(conclusion);
    }
    let conclusion = if miss.has_no_copy(tracer, &source) {
        None
    } else {
        miss.why_absent(tracer, source.node, source.answered, 0)
    };
    if conclusion.as_ref().is_some_and(|conclusion| conclusion.is_cause) {
        return conclusion;
    }
    first_match(tracer, Situation::LostElsewhere(&miss)).or(conclusion)
}

/// The step in which a read's key was looked up: at its source, or at a store that the source asked for that key.
fn looked_up(tracer: &Tracer<'_>, read: &Operation, source: &Visit) -> StepId {
    let flow = tracer.flow;
    let is_lookup = |reply: &&MessageId| {
        let reply = &flow[**reply];
        !flow.are_alike(reply.from, source.node)
            && has_value(reply.term(), &read.result)
            && reply.call.is_some_and(|call| names_key(flow[call].term(), &read.key))
    };
    source.replies.iter().rfind(is_lookup).map_or(source.answered, |reply| flow[*reply].sent)
}

/// Explains why a node reported that it lacks a change.
pub(super) fn follow_loss<'a>(
    tracer: &mut Tracer<'a>,
    report: &FactRecord,
    change: &'a Operation,
) -> Option<Conclusion> {
    let step = tracer.flow.step_of(report)?;
    let miss = Miss::new(tracer, change, step);
    tracer.missing = Some(Missing { change, step: Some(step), older: None });
    if !tracer.flow.follows(change, report.ns) {
        return None;
    }
    if let Some(conclusion) = first_match(tracer, Situation::Missed(&miss)) {
        return Some(conclusion);
    }
    miss.why_absent(tracer, report.node, step, 0)
}

/// The change that an earlier read showed, and that the later one lacks.
pub(super) fn shown_change<'a>(
    tracer: &Tracer<'a>,
    earlier: &Operation,
    later: &Operation,
) -> Option<&'a Operation> {
    let mut changes = tracer.flow.timeline.run.history.operations.iter();
    changes.rfind(|change| {
        change.key == earlier.key
            && !tracer.only_reads(change)
            && change.invoke < earlier.complete
            && has_value_of(earlier, change)
            && !has_value_of(later, change)
    })
}

/// The increments that were acknowledged before a read of their counter began.
pub(super) fn increments<'a>(
    tracer: &Tracer<'a>,
    read: &Operation,
) -> impl DoubleEndedIterator<Item = &'a Operation> {
    let operations = tracer.flow.timeline.run.history.operations.iter();
    operations.filter(|other| {
        other.function == "increment"
            && other.key == read.key
            && other.is_ok()
            && other.precedes(read)
    })
}

/// The value of a counter does not say which increment it lacks. This is the first one that the source did not have.
fn missing_increment<'a>(
    tracer: &Tracer<'a>,
    read: &Operation,
    source: &Visit,
) -> Option<&'a Operation> {
    let flow = tracer.flow;
    let latest = Vec::from_iter(increments(tracer, read).rev().take(INCREMENTS_MAX));
    let is_missing = |increment: &&Operation| {
        let spread = Spread::new(flow, increment);
        flow.covers(increment.invoke.ns, read.complete.ns)
            && !spread.is_obscured()
            && spread.arrival(source.node, source.answered).is_none()
    };
    // An increment that never took effect is missing everywhere.
    let has_effect = |it: &Operation| flow.first_effect(it.id).is_some();
    let reports_effects = latest.iter().any(|it| has_effect(it));
    let is_void =
        |it: &&Operation| reports_effects && !has_effect(it) && flow.follows(it, u64::MAX);
    let oldest_first = latest.iter().copied().rev();
    // If no increment can be seen to arrive, they travel in a form that Wrack does not recognise.
    let are_recognised = latest.len() == 1 || !latest.iter().all(is_missing);
    let void = oldest_first.clone().find(is_void);
    if void.is_some() || !are_recognised {
        return void;
    }
    oldest_first.clone().find(is_missing)
}

impl<'a> Miss<'a> {
    /// Shows how the change was acknowledged.
    pub fn new(tracer: &mut Tracer<'a>, change: &'a Operation, until: StepId) -> Self {
        let flow = tracer.flow;
        let writes = if change.is_ok() { flow.visits(change) } else { Vec::new() };
        if let Some(decider) = writes.last() {
            tracer.show_answer(change, decider);
        }
        tracer.include_operation(change, until);
        let spread = Spread::new(flow, change);
        for message in spread.messages.iter().filter(|message| flow[**message].sent <= until) {
            tracer.include_message(*message);
        }
        Self { change, spread, writes, read: None, reads: Vec::new(), shown_by: None }
    }

    /// A node that had been replaced in its exclusive role answered the read or acknowledged the change.
    pub fn deposed(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let read = self.read.zip(self.reads.last());
        // A former leader may pass a read on, as long as the answer comes from elsewhere.
        let reads = read.into_iter().filter(|(read, _)| tracer.only_reads(read));
        let updates = self
            .read
            .filter(|read| !tracer.only_reads(read))
            .into_iter()
            .flat_map(|update| self.reads.iter().map(move |visit| (update, visit)));
        let writes = self.writes.iter().map(|visit| (self.change, visit));
        let answers = Vec::from_iter(reads.chain(updates).chain(writes));
        answers
            .into_iter()
            .find_map(|(operation, visit)| super::leaders::deposed(tracer, operation, visit))
    }

    /// Whether the source of the read only passes changes on to a store, and made its answer from a reply without the change.
    fn has_no_copy(&self, tracer: &Tracer<'a>, source: &Visit) -> bool {
        let flow = tracer.flow;
        let Some((decider, relays)) = self.writes.split_last() else { return false };
        let is_from_store = |reply: &MessageId| {
            flow[*reply].from == decider.node && !self.spread.has_value_in(*reply)
        };
        let is_feed = |it: MessageId| {
            flow[it].to == source.node
                && flow[it].call.is_some_and(|call| flow[call].operations.is_empty())
        };
        relays.iter().any(|relay| flow.are_alike(relay.node, source.node))
            && !flow.are_alike(decider.node, source.node)
            && source.replies.last().is_some_and(is_from_store)
            && !flow.carrying(self.change.id).any(is_feed)
    }

    /// Explains why a node's copy lacked the change in the step `until`.
    pub(crate) fn why_absent(
        &self,
        tracer: &mut Tracer<'a>,
        node: NodeIndex,
        until: StepId,
        depth: usize,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        if let Some(conclusion) = first_match(tracer, Situation::Absent(self)) {
            return Some(conclusion);
        }
        let quorum = self.quorum_read(flow, until);
        let conclusion = match quorum {
            Some(source) => self.written_to_too_few(tracer, source),
            None => self.follow_old_value(tracer, node, until, depth),
        };
        if conclusion.is_some() {
            return conclusion;
        }
        // A write that the disk refused has left nothing behind.
        let is_stored = |step: &StepId| flow[*step].failed_in.is_none();
        let Some(first) = self.spread.arrivals(node, until).find(is_stored) else {
            if self.spread.arrival(node, until).is_some()
                && let Some(conclusion) = super::storage::follow(tracer, self.change)
                && conclusion.is_broken_promise()
            {
                return Some(conclusion);
            }
            return self.why_behind(tracer, node, until);
        };
        if let Some(crash) = self.crash_after_confirming(tracer, node, until) {
            tracer.show_life(crash.step);
        }
        if let Some(conclusion) =
            first_match(tracer, Situation::Arrived { miss: self, node, until })
        {
            return Some(conclusion);
        }
        // A copy that promised nothing may start again from an older state. It is then as far behind as one that never had the change.
        let last = self.spread.arrivals(node, until).next_back()?;
        if quorum.is_none()
            && self.writes.iter().all(|visit| visit.node != node)
            && let Some(boot) = tracer.show_restart(node, last, until)
        {
            tracer.show_arrival(last, Some(self.change.id));
            tracer.show_life(boot);
            if let Some(conclusion) = self.read.and_then(|read| self.misrouted(tracer, read)) {
                return Some(conclusion);
            }
        }
        let first = self.spread.surviving_arrival(node, until).unwrap_or(first);
        if let Some(conclusion) =
            first_match(tracer, Situation::Undone { miss: self, node, first, until })
        {
            return Some(conclusion);
        }
        self.why_ignored(tracer, first, last, until)
    }

    /// The source of the read, if it answered in this step with the combined replies of its peers.
    pub(crate) fn quorum_read(&self, flow: &Flow<'_>, until: StepId) -> Option<&Visit> {
        self.reads.last().filter(|source| {
            source.answered == until && source.is_quorum(flow) && !source.replies.is_empty()
        })
    }

    /// Explains why a node lacked the change in the step `until`, although it had received it in the steps `first` and `last`.
    fn why_ignored(
        &self,
        tracer: &mut Tracer<'a>,
        first: StepId,
        last: StepId,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let node = flow[first].node;
        let carrier = flow[first].message();
        tracer.show_arrival(
            first,
            carrier.filter(|it| self.spread.is_in(*it)).map(|_| self.change.id),
        );
        if let Some(conclusion) = first_match(tracer, Situation::Ignored { miss: self, first }) {
            return Some(conclusion);
        }
        let source = self.reads.last().filter(|source| source.answered == until)?;
        let finding = Finding::Ignored { node, change: self.change.id };
        if self.read.is_some_and(|read| tracer.is_cached(read, source)) {
            let cause = first_match(tracer, Situation::StillCached { miss: self, first, last });
            return Some(cause.unwrap_or(finding.unverified()));
        }
        // A node that was asked to decide the change may have refused, or answered too late.
        let was_asked = self.writes.last().is_some_and(|decider| {
            carrier
                .is_some_and(|it| decider.calls.contains(&it) && flow[it].call_number().is_some())
                && !decider.consulted(flow).contains(&node)
        });
        if has_instructions(flow[source.request].term())
            || self.has_two_owners(tracer, node)
            || was_asked
        {
            return Some(finding.unverified());
        }
        let is_leader = flow.timeline.exclusive_role(node, flow[until].ns).is_some();
        // The answer may rest on what other nodes said, unless they said what the answer lacks.
        let is_quorum = self.quorum_read(flow, until).is_some();
        let was_told = !is_quorum && source.replies.iter().any(|it| self.spread.has_value_in(*it));
        let has_decided_itself = source.replies.is_empty() || is_leader && is_quorum;
        if !has_decided_itself && !was_told {
            return None;
        }
        // If the node had applied the change, something that the trace does not show may have replaced it since.
        let is_applied = |(_, fact): (_, &Fact)| match fact {
            Fact::Effect { operation, .. } => *operation == self.change.id,
            Fact::Delivered { .. } => self.spread.is_shown_by(node, fact),
            Fact::Derived { .. } => {
                self.spread.is_shown_by(node, fact) && self.older_change(tracer).is_some()
            }
            _ => false,
        };
        let was_applied = flow.facts_of(node, first..=until).any(is_applied);
        // A store that reports its effects may have had a reason to refuse a change that another node has acknowledged.
        let may_have_refused =
            flow.facts_of(node, ..).any(|(_, fact)| matches!(fact, Fact::Effect { .. }))
                && self.writes.last().is_some_and(|visit| !flow.are_alike(visit.node, node));
        Some(if was_applied || may_have_refused {
            finding.unverified()
        } else {
            finding.blaming(until)
        })
    }

    /// The change was acknowledged and never took effect, although other changes do so at a node behind the one that answers.
    pub(crate) fn never_applied(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let flow = tracer.flow;
        if self.spread.effect().is_some() || !flow.follows(self.change, u64::MAX) {
            return None;
        }
        let decider = self.writes.last()?;
        let healthy = healthy(tracer, self.change);
        let store = |change: &Operation| flow.first_effect(change.id).map(|step| flow[step].node);
        let copy = healthy
            .iter()
            .find_map(|change| store(change))
            .filter(|copy| !flow.are_alike(*copy, decider.node))?;
        let has_reached = self.spread.arrival(copy, decider.answered).is_some();
        if has_reached || !is_usual(&healthy, |change| store(change).is_some()) {
            return None;
        }
        let end = flow.end();
        let mut sent = flow
            .carrying(self.change.id)
            .filter(|it| flow[*it].from == decider.node && flow[*it].call.is_none());
        let mut steps = tracer.blank();
        if let Some(last) = sent.next_back() {
            steps.show_sending(last, Some(self.change.id));
        }
        // The change was on its way until the copy applied a later one.
        let is_later = |(_, fact): &(StepId, &Fact)| {
            let Fact::Effect { operation, .. } = fact else { return false };
            tracer.operation(*operation).is_some_and(|other| self.change.precedes(other))
        };
        let overtaken =
            flow.facts_of(copy, decider.answered..).find(is_later).map_or(end, |(step, _)| step);
        let soon = flow.first_step_from(flow[decider.answered].ns + SOON_NS).max(overtaken);
        for node in [decider.node, copy] {
            steps.include_silence(node, decider.asked, soon);
            steps.show_crash(node, decider.answered..soon);
        }
        let finding = Finding::AcknowledgedEarly {
            node: decider.node,
            change: self.change.id,
            copy,
            role: None,
        };
        Some(finding.blaming(decider.answered).showing(steps))
    }

    /// The change never took effect, although the node that acknowledges other changes has applied them by then.
    pub(crate) fn acknowledged_in_vain(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let flow = tracer.flow;
        if self.spread.effect().is_some() {
            return None;
        }
        let decider = self.writes.last()?;
        // Another kind of node may have told it that the change was done.
        if !decider.replies.iter().all(|it| flow.are_alike(flow[*it].from, decider.node)) {
            return None;
        }
        // Peers that confirmed the change have stored it, even if an older value won afterwards.
        let is_confirmation = |reply: &MessageId| {
            flow[*reply].call.is_some_and(|call| {
                flow[call].call_number().is_some() && self.spread.has_value_in(call)
            })
        };
        if decider.replies.iter().any(is_confirmation) {
            return None;
        }
        let is_applied_first = |change: &Operation| {
            let visit =
                flow.visits(change).pop().filter(|it| flow.are_alike(it.node, decider.node));
            visit.is_some_and(|visit| {
                flow.noting(change.id).any(|(step, fact)| {
                    matches!(fact, Fact::Effect { .. })
                        && flow[step].node == visit.node
                        && step <= visit.answered
                })
            })
        };
        let healthy = healthy(tracer, self.change);
        if super::unfinished::is_refused(self.change)
            || !flow.follows(self.change, u64::MAX)
            || !is_usual(&healthy, is_applied_first)
        {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_answer(self.change, decider);
        let finding = Finding::AcknowledgedInVain { node: decider.node, change: self.change.id };
        Some(finding.blaming(decider.answered).showing(steps))
    }

    /// Two nodes accepted the change and the older one that won, and the clock of one of them was wrong.
    pub(crate) fn wrong_clock(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let older = self.older_change(tracer)?;
        let newer = self.writes.last()?;
        let reads_wrong_clock = |step: &StepId| {
            flow[*step].faults.iter().any(|fault| flow.timeline.is_clock_fault(*fault))
        };
        let earlier = flow.visits(older).pop();
        // One node orders its own changes without a clock.
        if earlier.as_ref().is_some_and(|earlier| earlier.node == newer.node) {
            return None;
        }
        let visits = [Some(newer.clone()), earlier].into_iter().flatten();
        let mut steps =
            visits.flat_map(|visit| flow.steps_of(visit.node, visit.asked..=visit.answered));
        let skewed = steps.find(reads_wrong_clock)?;
        // Only a node that decides a change alone gives it a timestamp of its own.
        let is_exclusive = flow.timeline.exclusive_role(newer.node, flow[newer.asked].ns).is_some();
        if !newer.replies.is_empty() || is_exclusive {
            return None;
        }
        let mut steps = tracer.blank();
        steps.include_operation(older, newer.asked);
        if let Some(visit) = flow.visits(older).last() {
            steps.show_answer(older, visit);
        }
        let finding = Finding::WrongClock {
            node: newer.node,
            change: self.change.id,
            skewed: flow[skewed].node,
        };
        Some(finding.blaming(newer.answered).showing(steps))
    }
}
