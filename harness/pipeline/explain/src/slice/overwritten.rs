//! Follows the outdated value of a read backwards, to the message that brought it.

use wrack_history::slice::Finding;
use wrack_history::{Fact, FaultKind, NodeIndex, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::content::has_value;
use super::flow::{Flow, MessageId, StepId, Trigger};
use super::missed::{COPIES_MAX, Miss};
use super::patterns::{Situation, first_match};
use super::spread::{Spread, stored_value};
use super::tracer::Tracer;
use super::unexpected::stores_value;

impl<'a> Miss<'a> {
    /// The change whose value the read returned.
    pub(crate) fn older_change(&self, tracer: &Tracer<'a>) -> Option<&'a Operation> {
        let read = self.read?;
        // A compare-and-set that succeeds has read the value that it expects.
        let seen = match read.argument.as_pair() {
            Some((expected, _)) if read.result == true.into() => expected,
            _ => &read.result,
        };
        let mut operations = tracer.flow.timeline.run.history.operations.iter();
        operations.rfind(|other| {
            other.key == self.change.key
                && other.id != self.change.id
                && other.invoke < read.complete
                && stores_value(tracer, other)
                && stored_value(other) == seen
        })
    }

    /// Explains a copy that got the old value after the change had taken effect.
    pub(crate) fn follow_old_value(
        &self,
        tracer: &mut Tracer<'a>,
        node: NodeIndex,
        until: StepId,
        depth: usize,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let older = self.older_change(tracer);
        let old = older.map(|older| Spread::new(flow, older));
        let since = flow.first_step_from(self.change.invoke.ns);
        // A store ignores a message that brings a change again after its effect.
        let effect = self.spread.effect().filter(|step| flow[*step].node == node && *step <= until);
        let had = effect.or_else(|| self.spread.arrivals(node, until).next_back());
        let brings_old = |(_, message): &(StepId, MessageId)| {
            let has_old = match &old {
                Some(old) => old.is_in(*message),
                None => self.is_empty_fill(tracer, *message),
            };
            has_old
                && flow.is_server(flow[*message].from)
                && !self.spread.has_value_in(*message)
                && !is_dropped(flow, *message)
        };
        let (step, message) = flow.inbox(node, since..until).rfind(brings_old)?;
        if had.is_some_and(|had| had > step) && self.spread.has_effect_at(node) {
            return None;
        }
        let (sender, sent) = (flow[message].from, flow[message].sent);
        let older = older.map(|older| older.id);
        if had.is_none_or(|had| had < step)
            && let Some(conclusion) = self.refilled(tracer, message, step)
        {
            return Some(conclusion);
        }
        let was_acknowledged = self.writes.last().is_some_and(|visit| visit.answered < sent);
        let Some(had) = self.spread.arrival(node, step).filter(|had| *had < step) else {
            // The copy was filled from another one, which should have had the change by then.
            let is_fetched = flow[message].call.is_some();
            if !is_fetched || !was_acknowledged || had.is_some() || depth >= COPIES_MAX {
                return None;
            }
            tracer.show_arrival(step, None);
            return self.why_absent(tracer, sender, sent, depth + 1);
        };
        tracer.show_arrival(had, Some(self.change.id));
        tracer.show_arrival(step, older.filter(|id| flow[message].operations.contains(id)));

        if let Some(conclusion) =
            first_match(tracer, Situation::Overwritten { miss: self, had, message })
        {
            return Some(conclusion);
        }
        // A node may trust the reply to its own question, and the node that it asked should have had the change by then.
        if was_acknowledged
            && flow[message].call_number().is_some_and(|(_, is_answer)| is_answer)
            && depth < COPIES_MAX
        {
            return self.why_absent(tracer, sender, sent, depth + 1);
        }
        let finding = Finding::Overwritten { node, sender, older, change: self.change.id };
        if let Some(old) = &old {
            show_why_late(tracer, old.change, message, had);
        }
        // A request that is still in flight may take effect at any time, so its arrival is no mistake.
        let is_request = old
            .is_some_and(|old| old.is_request(message) && flow[step].ns <= old.change.complete.ns);
        // A node that confirms a message only after a sync applies it then.
        let confirmed = flow[message].replies.iter().map(|reply| flow[*reply].sent);
        let is_sync = |it: &StepId| {
            *it > step && *it <= until && matches!(flow[*it].trigger, Trigger::Synced(_))
        };
        let applied = confirmed.filter(is_sync).min().unwrap_or(step);
        // A sender that already had the change should not have sent the old value, and its receiver may have to obey.
        let sender_had_change = self.spread.arrival(sender, sent).is_some();
        Some(if is_request || sender_had_change {
            finding.unverified()
        } else {
            finding.blaming(applied)
        })
    }

    /// The sender of a `fill` had just read the old value from a copy that was behind the node which decided the change.
    fn refilled(&self, tracer: &Tracer<'a>, fill: MessageId, filled: StepId) -> Option<Conclusion> {
        let flow = tracer.flow;
        let (node, cache) = (flow[fill].from, flow[fill].to);
        if flow[fill].call.is_some() {
            return None;
        }
        let lookup = flow[flow[fill].sent].message()?;
        // A service may only have passed on what another cache returned.
        let passed_on = |reply: &MessageId| {
            flow[flow[*reply].sent].message().filter(|it| flow[*it].call.is_some())
        };
        let inner = std::iter::successors(Some(lookup), passed_on).take(COPIES_MAX).last();
        let inner =
            inner.filter(|it| flow.timeline.is_cache(flow[*it].from) && flow[*it].from != cache);
        let lookup = inner.unwrap_or(lookup);
        let (copy, answered) = (flow[lookup].from, flow[lookup].sent);
        let decider = self.writes.last()?;
        let is_replica = copy != decider.node
            && flow.are_alike(copy, decider.node)
            && !flow.are_alike(copy, node);
        let is_behind =
            decider.answered < answered && self.spread.arrival(copy, answered).is_none();
        if flow[lookup].call.is_none() || (!is_replica && inner.is_none()) || !is_behind {
            return None;
        }
        let mut steps = tracer.blank();
        if let Some(told) = self.spread.arrival(cache, filled) {
            steps.show_arrival(told, Some(self.change.id));
        }
        steps.show_sending(lookup, None);
        steps.show_sending(fill, None);
        if let Some(late) = self.spread.arrival(copy, flow.end()) {
            steps.show_arrival(late, Some(self.change.id));
        }
        steps.include_silence(copy, decider.asked, answered);
        let finding = Finding::Refilled { node, cache, copy, change: self.change.id };
        Some(finding.blaming(flow[fill].sent).showing(steps))
    }

    /// The message of this step announced the change before it took effect, when the old value was still the current one.
    pub(crate) fn announced_early(&self, tracer: &Tracer<'a>, told: StepId) -> Option<Conclusion> {
        let flow = tracer.flow;
        let announcement = flow[told].message()?;
        let (node, copy, sent) =
            (flow[announcement].from, flow[announcement].to, flow[announcement].sent);
        let effect = self.spread.effect().filter(|effect| flow[*effect].node != copy)?;
        if sent >= effect || !flow.is_server(node) || flow.are_alike(node, copy) {
            return None;
        }
        if self.spread.is_request(announcement) {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_sending(announcement, Some(self.change.id));
        Some(Finding::Premature { node, copy, change: self.change.id }.blaming(sent).showing(steps))
    }

    /// The message of this step was an invalidation, which a fault kept the cache from carrying out.
    pub(crate) fn invalidation_dropped(
        &self,
        tracer: &Tracer<'a>,
        told: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let invalidation = flow[told].message().filter(|it| is_dropped(flow, *it))?;
        let mut steps = tracer.blank();
        steps.show_sending(invalidation, Some(self.change.id));
        flow[invalidation].replies.iter().for_each(|reply| steps.include_message(*reply));
        let (node, cache) = (flow[invalidation].from, flow[invalidation].to);
        let finding = Finding::NotInvalidated { node, cache, change: self.change.id };
        Some(finding.without_step().showing(steps))
    }

    /// Whether a message says that the key has no value, as the read did: a reply to a lookup, or the fill of a cache.
    fn is_empty_fill(&self, tracer: &Tracer<'a>, message: MessageId) -> bool {
        let flow = tracer.flow;
        let Some(read) = self.read.filter(|read| read.result.is_nil() && tracer.only_reads(read))
        else {
            return false;
        };
        let message = &flow[message];
        if self.spread.has_effect_at(message.to) || !has_value(message.term(), &read.result) {
            return false;
        }
        let asked = message.call.map_or(message, |call| &flow[call]);
        let is_other_call =
            self.reads.last().is_some_and(|source| flow[source.request].name() != asked.name());
        let is_fill = message.call.is_some()
            || is_other_call
                && flow[message.sent].message().is_some_and(|it| flow[it].call.is_some());
        is_fill
            && asked.term().contains_text(&read.key)
            && !asked.operations.contains(&self.change.id)
    }

    /// Another change to the key had been computed before the store had this one, and was written after it.
    pub(crate) fn lost_to_rival(
        &self,
        tracer: &Tracer<'a>,
        store: NodeIndex,
        until: StepId,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let effect = self.spread.effect().filter(|step| flow[*step].node == store)?;
        flow.facts_of(store, effect..until).find_map(|(stored, fact)| {
            let Fact::Effect { operation, key, .. } = fact else { return None };
            if *key != self.change.key || *operation == self.change.id {
                return None;
            }
            let write = flow.delivery(*operation, store, stored)?;
            blind_write(tracer, write, effect, Some(self.change.id))
        })
    }

    /// The change was decided on a value that another change had already replaced.
    pub(crate) fn follow_lost_update(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let update = self.read.filter(|read| !tracer.only_reads(read))?;
        let stored = flow.first_effect(update.id)?;
        let store = flow[stored].node;
        let write = flow.delivery(update.id, store, stored)?;
        let had = self.spread.arrivals(store, stored).next_back()?;
        blind_write(tracer, write, had, Some(self.change.id))
    }
}

/// Whether a cache confirmed this message while a `lost-invalidation` fault kept it from acting on it.
fn is_dropped(flow: &Flow<'_>, message: MessageId) -> bool {
    let confirmations = flow[message].replies.iter().map(|reply| &flow[flow[*reply].sent]);
    let mut faults = confirmations.flat_map(|step| &step.faults);
    faults.any(|fault| flow.timeline.run.faults[*fault].kind == FaultKind::LostInvalidation)
}

/// Shows that an older change was held up by a failed call, and reached the sender of its `late` message only after the step `had`.
fn show_why_late(tracer: &mut Tracer<'_>, older: &Operation, late: MessageId, had: StepId) {
    let flow = tracer.flow;
    let (sender, sent) = (flow[late].from, flow[late].sent);
    tracer.include_operation(older, sent);
    tracer.show_failed_call(older, ..sent);
    let is_delivery =
        |it: &MessageId| flow[*it].to == sender && flow[*it].operations.contains(&older.id);
    let delivery = flow.inbox(sender, had..=sent).rfind(|(_, it)| is_delivery(it));
    delivery.iter().for_each(|(step, _)| tracer.show_arrival(*step, Some(older.id)));
}

/// Checks whether the sender of a write had read from its receiver before the step `changed`, and not since.
pub(super) fn blind_write(
    tracer: &Tracer<'_>,
    write: MessageId,
    changed: StepId,
    change: Option<u64>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (node, store, sent) = (flow[write].from, flow[write].to, flow[write].sent);
    if flow[write].call.is_some() || !flow.is_server(node) {
        return None;
    }
    // The reply that the writer worked with is the last one on the chain of steps that led to its write.
    let mut step = Some(sent);
    let mut replies = Vec::new();
    while let Some(current) = step
        && replies.len() < COPIES_MAX
    {
        let reply = flow[current].message().filter(|reply| flow[*reply].call.is_some());
        replies.extend(reply);
        let caller = reply.and_then(|reply| flow[reply].call).map(|call| flow[call].sent);
        step = caller.or(flow[current].continues()).filter(|earlier| flow[*earlier].node == node);
    }
    let is_read = |reply: &MessageId| {
        let is_other_call =
            flow[*reply].call.is_some_and(|call| flow[call].name() != flow[write].name());
        flow[*reply].from == store && is_other_call && flow[*reply].sent < changed
    };
    replies.iter().copied().find(is_read)?;
    // A cache is filled with what its source returned after the miss.
    let read = replies.into_iter().find(|reply| flow[*reply].sent < changed)?;
    // The writer may have needed several attempts, and it decided on the first one.
    let is_attempt =
        |it: &MessageId| flow[*it].to == store && flow[*it].term() == flow[write].term();
    let write = flow.outbox(node, flow[read].arrival()?..=sent).find(is_attempt).unwrap_or(write);
    let sent = flow[write].sent;
    let operation = flow[write].operations.first().copied();
    let mut steps = tracer.blank();
    steps.show_sending(read, operation);
    steps.show_sending(write, operation);
    steps.show_arrival(changed, change);
    let finding = Finding::BlindWrite { node, source: flow[read].from, store, operation, change };
    // A store that refuses other outdated writes should have refused this one, unless the writer left out its condition.
    let is_refusal = |fact: &Fact| matches!(fact, Fact::Compared { accepted: false, .. });
    if flow.facts_of(store, ..).any(|(_, fact)| is_refusal(fact)) {
        return Some(finding.without_step().showing(steps));
    }
    Some(finding.blaming(sent).showing(steps))
}
