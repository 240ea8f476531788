//! Follows a change forwards, to every node that learned of it.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::{Fact, NodeIndex, Operation, Value};

use super::content::{has_entry, has_value};
use super::flow::{Flow, MessageId, StepId, Trigger};

/// How many syncs or timers a node may wait for before it announces a change.
const DELAYS_MAX: usize = 2;

/// Where a change went.
pub(super) struct Spread<'a> {
    flow: &'a Flow<'a>,
    pub change: &'a Operation,
    /// The value that it stores, if no other change to its key stores the same.
    value: Option<&'a Value>,
    /// The messages with its tag, and those that name its key and follow from them.
    pub messages: BTreeSet<MessageId>,
    /// The requests that their receivers only passed on.
    relayed: Vec<MessageId>,
    /// Its position in the order of each node that reported its effect.
    positions: BTreeMap<NodeIndex, u64>,
}

/// The value that a change stores or adds.
pub(super) fn stored_value(change: &Operation) -> &Value {
    change.argument.as_pair().map_or(&change.argument, |(_, new)| new)
}

/// Whether the result of a read is the value of a change, or has that value as an element.
pub(super) fn has_value_of(read: &Operation, change: &Operation) -> bool {
    let value = stored_value(change);
    read.result == *value || read.result.as_list().is_some_and(|all| all.contains(value))
}

impl<'a> Spread<'a> {
    pub fn new(flow: &'a Flow<'a>, change: &'a Operation) -> Self {
        let run = flow.timeline.run;
        let value = stored_value(change);
        let is_rival = |other: &Operation| {
            other.id != change.id && other.key == change.key && stored_value(other) == value
        };
        let is_unique = !value.is_nil() && !run.history.operations.iter().any(is_rival);
        let effects = flow.noting(change.id).filter_map(|(step, fact)| {
            let Fact::Effect { position, .. } = fact else { return None };
            Some((flow[step].node, *position))
        });
        let mut way = flow.visits(change);
        let requests = Vec::from_iter(way.iter().map(|visit| visit.request));
        let decider = way.pop().map(|visit| visit.node);
        let is_relay = |node: NodeIndex| {
            let is_decider = decider.is_some_and(|decider| flow.are_alike(decider, node));
            !is_decider && way.iter().any(|visit| flow.are_alike(visit.node, node))
        };
        // Earlier attempts may have gone to other relays, and a node may forward a request without ever answering it.
        let is_relayed = |it: &MessageId| {
            let message = &flow[*it];
            let is_forwarded =
                !flow.is_server(message.from) && decider.is_some_and(|node| node != message.to);
            is_forwarded
                || message.call.is_none() && is_relay(message.to) && !message.replies.is_empty()
        };
        let forwarded = flow.carrying(change.id).filter(is_relayed);
        let mut spread = Self {
            relayed: way.iter().map(|visit| visit.request).chain(forwarded).collect(),
            flow,
            change,
            value: is_unique.then_some(value),
            messages: flow.carrying(change.id).chain(requests).collect(),
            positions: effects.collect(),
        };
        // A node may tag a question that it asks before it sends the change.
        let is_question = |it: &MessageId| {
            let has_answer = flow[*it].replies.iter().any(|reply| flow[*reply].term().has_labels());
            has_answer
                && flow.are_alike(flow[*it].from, flow[*it].to)
                && !has_value(flow[*it].term(), value)
        };
        spread.messages.retain(|it| !(is_unique && is_question(it)));
        spread.add_untagged();
        spread.add_announcements();
        spread
    }

    /// If the nodes pass the change on without its tag, adds the calls that have its key and its value while it is in flight.
    fn add_untagged(&mut self) {
        let flow = self.flow;
        let is_tagged = flow.carrying(self.change.id).any(|it| flow.is_server(flow[it].from));
        if is_tagged || !self.is_recognisable() {
            return;
        }
        let in_flight = flow.between(self.change.invoke.ns, self.change.complete.ns);
        let sent =
            (0..flow.timeline.servers()).flat_map(|node| flow.outbox(node, in_flight.clone()));
        let is_call = |it: &MessageId| flow[*it].call.is_none() && flow.is_server(flow[*it].to);
        let calls = Vec::from_iter(sent.filter(is_call).filter(|it| self.has_value_in(*it)));
        self.messages.extend(calls);
    }

    /// Adds messages such as invalidations, which name only the key.
    fn add_announcements(&mut self) {
        let flow = self.flow;
        let arrivals =
            self.messages.iter().flat_map(|message| flow[*message].received.iter().copied());
        let reports = flow.noting(self.change.id).map(|(step, _)| step);
        let mut pending = Vec::from_iter(arrivals.chain(reports).map(|step| (step, 0)));
        let mut seen = BTreeSet::new();
        while let Some((step, delays)) = pending.pop() {
            if !seen.insert(step) {
                continue;
            }
            if delays < DELAYS_MAX {
                pending.extend(flow[step].continued_by.iter().map(|later| (*later, delays + 1)));
            }
            for id in &flow[step].sent {
                let message = &flow[*id];
                let is_announcement = message.operations.is_empty()
                    && message.call.is_none()
                    && message.term().contains_text(&self.change.key);
                // A node that forwards a request may first look the key up.
                let is_lookup =
                    message.replies.iter().any(|reply| !flow[*reply].term().fields().is_empty());
                let is_own = is_announcement && !is_lookup && !self.is_about_rival(*id);
                if is_own && self.messages.insert(*id) {
                    pending.extend(message.received.iter().map(|step| (*step, 0)));
                }
            }
        }
    }

    /// Whether a message has the value of another change to the key, and not the value of this one. The two may share a sync.
    fn is_about_rival(&self, message: MessageId) -> bool {
        let flow = self.flow;
        let term = flow[message].term();
        let operations = &flow.timeline.run.history.operations;
        let is_concurrent = |other: &&Operation| {
            other.invoke.ns <= flow.sent_ns(message) && !other.precedes(self.change)
        };
        let mut rivals =
            operations.iter().filter(is_concurrent).filter(|it| it.key == self.change.key);
        !has_value(term, stored_value(self.change))
            && rivals
                .any(|rival| !stored_value(rival).is_nil() && has_value(term, stored_value(rival)))
    }

    /// Whether a message asks for the change, as one of those on its way to the deciding node did. It is then another attempt.
    pub fn is_request(&self, message: MessageId) -> bool {
        let flow = self.flow;
        let message = &flow[message];
        self.relayed.iter().any(|request| {
            flow[*request].name() == message.name()
                && flow.are_alike(flow[*request].from, message.from)
                && flow.are_alike(flow[*request].to, message.to)
        })
    }

    /// Whether the change's value identifies it in a message without its tag. An increment's value does not.
    pub(crate) fn is_recognisable(&self) -> bool {
        self.value.is_some() && matches!(self.change.function.as_str(), "write" | "cas" | "add")
    }

    /// Whether the nodes sent calls about the change's key that may carry it in a form which Wrack cannot recognise, as a new total
    /// carries an increment. Nothing can then be said about where the change did not get.
    pub(crate) fn is_obscured(&self) -> bool {
        let flow = self.flow;
        let is_tagged = flow.carrying(self.change.id).any(|it| flow.is_server(flow[it].from));
        let in_flight = flow.between(self.change.invoke.ns, self.change.complete.ns);
        let servers = 0..flow.timeline.servers();
        let mut sent = servers.flat_map(|node| flow.outbox(node, in_flight.clone()));
        let may_carry = |it: MessageId| {
            let message = &flow[it];
            message.operations.is_empty()
                && message.call.is_none()
                && message.term().contains_text(&self.change.key)
        };
        !is_tagged && self.change.function == "increment" && sent.any(may_carry)
    }

    /// Whether a message has the change's tag, announces it, or contains its value.
    pub fn is_in(&self, message: MessageId) -> bool {
        self.messages.contains(&message) || self.has_value_in(message)
    }

    /// Whether a message contains the change's value. A reply need not repeat the key of its call.
    pub(crate) fn has_value_in(&self, message: MessageId) -> bool {
        let Some(value) = self.value else { return false };
        let message = &self.flow[message];
        if self.flow[message.sent].ns < self.change.invoke.ns {
            return false;
        }
        let key = &self.change.key;
        let is_about_key = |call: MessageId| self.flow[call].term().contains_text(key);
        has_entry(message.term(), key, value)
            || message.call.is_some_and(is_about_key) && has_value(message.term(), value)
    }

    /// The steps of a node up to `until` in which it got the change into its copy.
    ///
    /// A node that reports what it applies has the change when it says so. For any other node, a message is all there is to
    /// go by, unless the node only passed that message on to the one that decided the change.
    pub fn arrivals(
        &self,
        node: NodeIndex,
        until: StepId,
    ) -> impl DoubleEndedIterator<Item = StepId> {
        let flow = self.flow;
        let reports_copy = flow.facts_of(node, ..).any(|(_, fact)| match fact {
            Fact::Derived { .. } => self.value.is_some(),
            Fact::Replicated { .. } => self.is_one_order(),
            Fact::Delivered { .. } => true,
            _ => false,
        });
        let steps = flow.steps_of(node, flow.first_step_from(self.change.invoke.ns)..=until);
        steps.filter(move |step| {
            let step = &flow[*step];
            let brings_it = |message: MessageId| {
                !reports_copy && !self.relayed.contains(&message) && self.is_in(message)
            };
            step.facts.iter().any(|fact| self.is_shown_by(node, fact))
                || step.message().is_some_and(brings_it)
        })
    }

    /// Whether a position means the same at all nodes. After a failover, it can belong to another change.
    fn is_one_order(&self) -> bool {
        self.positions.len() == 1 && !self.flow.timeline.has_takeover_after(self.change.invoke.ns)
    }

    /// The first of those steps.
    pub fn arrival(&self, node: NodeIndex, until: StepId) -> Option<StepId> {
        self.arrivals(node, until).next()
    }

    /// The first of those steps whose copy has survived all crashes up to `until`, because the node had synced it.
    pub(crate) fn surviving_arrival(&self, node: NodeIndex, until: StepId) -> Option<StepId> {
        let flow = self.flow;
        self.arrivals(node, until).find(|arrival| {
            if flow[*arrival].failed_in.is_some() {
                return false;
            }
            let crash = flow.first(Trigger::Crash, node, *arrival..=until);
            if !flow.shows_disks {
                return true;
            }
            let Some(crash) = crash else { return true };
            let mut steps = flow.steps_of(node, flow.begun_by(*arrival)..crash);
            steps.any(|step| flow[step].synced_by.is_some_and(|synced| synced < crash))
        })
    }

    /// The step in which the change first took effect, at any node.
    pub fn effect(&self) -> Option<StepId> {
        self.flow.first_effect(self.change.id)
    }

    /// Whether a node reported the effect of the change.
    pub(crate) fn has_effect_at(&self, node: NodeIndex) -> bool {
        self.positions.contains_key(&node)
    }

    /// Whether a fact of a node says that it has the change.
    pub(crate) fn is_shown_by(&self, node: NodeIndex, fact: &Fact) -> bool {
        let timeline = self.flow.timeline;
        let mut positions = self.positions.iter();
        let own_part =
            positions.find(|(other, _)| timeline.part_of(**other) == timeline.part_of(node));
        match fact {
            Fact::Derived { key, value, .. } => {
                *key == self.change.key && Some(value) == self.value
            }
            Fact::Delivered { updates, .. } => {
                updates.iter().any(|it| it.operation == self.change.id)
            }
            Fact::Replicated { position } | Fact::Installed { index: position, .. } => {
                self.is_one_order() && own_part.is_some_and(|(_, own)| own <= position)
            }
            _ => fact.operation() == Some(self.change.id),
        }
    }
}
