//! Replicas that merge updates: it finds the merge after which a value was wrong.

use std::collections::{BTreeMap, BTreeSet};

use wrack_checkers::Code;
use wrack_history::fact::UpdateName;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, NodeIndex, Operation, SmolStr, Value};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{Flow, StepId};
use super::tracer::Tracer;
use crate::narrator::{Timeline, named, time_of};
use wrack_history::slice::Finding;

/// The number of a replica's latest updates that are searched for two concurrent ones.
const RECENT_MAX: usize = 50;
/// An update that arrives this long after it was made has probably been sent again, from a state that may have changed.
const RESENT_NS: u64 = 200 * wrack_history::duration::MILLISECOND;

/// A replica's value is not what its updates add up to, or depends on their order. `None` if the key has no merges.
pub(super) fn follow(tracer: &Tracer<'_>) -> Option<Conclusion> {
    let (flow, anomaly) = (tracer.flow, tracer.anomaly);
    if !matches!(Code::of(&anomaly.code), Code::Sec | Code::Crdt | Code::Conv) {
        return None;
    }
    let run = flow.timeline.run;
    let mut object = Object::new(flow.timeline, anomaly.key.as_ref()?, time_of(run, anomaly));
    let mut nodes = anomaly.nodes.clone();
    if nodes.is_empty() {
        let sources = named(run, anomaly).filter_map(|read| flow.visits(read).pop());
        nodes.extend(sources.map(|source| source.node).take(2));
    }
    if let [first, second] = nodes[..] {
        object.shared = object.shared_elements(first, second).unwrap_or_default();
    }
    // A replica may have got a wrong sum from another one.
    let replicas = BTreeSet::from_iter(object.merges.iter().map(|merge| merge.node));
    let is_relevant = |(merge, flaw): &(&FactRecord, Flaw)| {
        nodes.contains(&merge.node) || matches!(flaw, Flaw::Sum { .. })
    };
    let flaws = replicas.into_iter().filter_map(|node| object.first_flaw(node)).filter(is_relevant);
    let Some((merge, flaw)) = flaws.min_by_key(|(merge, _)| merge.ns) else {
        return object.reordered(tracer, &nodes);
    };
    let node = merge.node;
    // A replica's own update only reveals that an earlier merge has damaged its state.
    let is_own = updates(merge)
        .iter()
        .all(|update| update.origin == node && object.arrival_ns(node, *update) == Some(merge.ns));
    let is_in_doubt =
        is_own || object.has_lost_updates() || object.may_be_senders_fault(flow, merge, &flaw);
    let mut steps = tracer.blank();
    let finding = match flaw {
        Flaw::Revived(remove) => {
            object.show_update(&mut steps, remove.origin, remove);
            let element = object.operation(remove)?.argument.clone();
            Finding::Revived { node, element, remove: remove.operation }
        }
        Flaw::Sum { found, expected } => {
            let repeated = object.counted_twice(merge, found.saturating_sub(expected));
            if let Some(update) = repeated {
                object.show_update(&mut steps, node, update);
            }
            Finding::Miscounted { node, found, expected, repeated: repeated.map(|it| it.operation) }
        }
    };
    let step = show_merge(&mut steps, merge)?;
    // The value may include updates that the replica has not reported, and then the merge was right.
    let is_surplus = matches!(finding, Finding::Miscounted { found, expected, repeated: None, .. } if found > expected);
    let conclusion =
        if is_surplus || is_in_doubt { finding.unverified() } else { finding.blaming(step) };
    Some(conclusion.showing(steps))
}

/// Shows a merge with the message that brought its updates, and returns the step in which the replica made it.
fn show_merge(tracer: &mut Tracer<'_>, merge: &FactRecord) -> Option<StepId> {
    let step = tracer.show_record(merge)?;
    let begun = tracer.flow.begun_by(step);
    tracer.show_arrival(begun, None);
    Some(step)
}

/// The merges of one key up to the anomaly.
struct Object<'a> {
    timeline: &'a Timeline<'a>,
    until_ns: u64,
    key: &'a SmolStr,
    merges: Vec<&'a FactRecord>,
    /// When each replica first had each update, and the rank of that event among all.
    arrivals: BTreeMap<(NodeIndex, UpdateName), (u64, usize)>,
    /// The elements that two diverged replicas both have. They may be wrong too, but do not explain the difference.
    shared: Vec<Value>,
}

enum Flaw {
    /// The value has the element that this update removed.
    Revived(UpdateName),
    Sum {
        found: i64,
        expected: i64,
    },
}

fn updates(merge: &FactRecord) -> &[UpdateName] {
    if let Fact::Delivered { updates, .. } = &merge.fact { updates } else { &[] }
}

/// The parts of a counter, a set, or a cart that has both.
fn sum_and_elements(value: &Value) -> (Option<i64>, Option<&[Value]>) {
    match value.as_list() {
        Some([sum, elements @ Value::List(_)]) => (sum.as_integer(), elements.as_list()),
        elements => (value.as_integer(), elements),
    }
}

impl<'a> Object<'a> {
    fn new(timeline: &'a Timeline<'a>, key: &'a SmolStr, until_ns: u64) -> Self {
        let facts = timeline.facts.iter().take_while(|record| record.ns <= until_ns);
        let merges =
            Vec::from_iter(facts.filter(
                |record| matches!(&record.fact, Fact::Delivered { key: of, .. } if of == key),
            ));
        let mut arrivals = BTreeMap::new();
        for merge in &merges {
            for update in updates(merge) {
                let rank = arrivals.len();
                arrivals.entry((merge.node, *update)).or_insert((merge.ns, rank));
            }
        }
        Self { timeline, until_ns, key, merges, arrivals, shared: Vec::new() }
    }

    fn value(&self, node: NodeIndex, ns: u64) -> Option<Value> {
        let timeline = self.timeline;
        wrack_checkers::replica_value(&timeline.run.history, timeline.facts, node, self.key, ns)
    }

    /// Compares the replicas when both had the same updates, which need not be at the same time.
    fn shared_elements(&self, first: NodeIndex, second: NodeIndex) -> Option<Vec<Value>> {
        let last = self.merges.iter().rfind(|merge| [first, second].contains(&merge.node))?;
        let other = if last.node == first { second } else { first };
        let further = self.known(other, last.ns).into_iter().map(|(update, _)| update);
        let mut further = further.filter(|update| self.arrival_ns(last.node, *update).is_none());
        let ahead_ns = further.next().and_then(|update| self.arrival_ns(other, update));
        let own = self.value(last.node, last.ns)?;
        let theirs = self.value(other, ahead_ns.map_or(last.ns, |ns| ns.saturating_sub(1)))?;
        let theirs = sum_and_elements(&theirs).1?;
        let elements = sum_and_elements(&own).1?;
        Some(elements.iter().filter(|element| theirs.contains(element)).cloned().collect())
    }

    fn operation(&self, update: UpdateName) -> Option<&'a Operation> {
        self.timeline.run.history.operation(update.operation)
    }

    fn arrival_ns(&self, node: NodeIndex, update: UpdateName) -> Option<u64> {
        self.arrivals.get(&(node, update)).map(|(ns, _)| *ns)
    }

    /// The updates that a replica had at a time, in order of arrival.
    fn known(&self, node: NodeIndex, ns: u64) -> Vec<(UpdateName, &'a Operation)> {
        let mut own = Vec::from_iter(
            self.arrivals.iter().filter(|((at, _), (since_ns, _))| *at == node && *since_ns <= ns),
        );
        own.order_by(|(_, arrival)| **arrival);
        own.into_iter()
            .filter_map(|((_, update), _)| Some((*update, self.operation(*update)?)))
            .collect()
    }

    fn is_before(&self, node: NodeIndex, first: UpdateName, second: UpdateName) -> bool {
        let first = self.arrivals.get(&(node, first));
        first.is_some() && first < self.arrivals.get(&(node, second))
    }

    /// Whether a replica restarted without an update that it had before. A restart reports again what the replica still has.
    fn has_lost_updates(&self) -> bool {
        let facts = self.timeline.facts.iter().take_while(|it| it.ns <= self.until_ns);
        facts.filter(|it| matches!(it.fact, Fact::Booted { .. })).any(|boot| {
            let again = self.merges.iter().filter(|it| (it.node, it.ns) == (boot.node, boot.ns));
            let again = BTreeSet::from_iter(again.flat_map(|it| updates(it)));
            self.known(boot.node, boot.ns).iter().any(|(update, _)| !again.contains(update))
        })
    }

    /// Whether the merge brought an old or relayed remove that had worked at a third replica. The message may then have lacked something.
    fn may_be_senders_fault(&self, flow: &Flow<'_>, merge: &FactRecord, flaw: &Flaw) -> bool {
        let Flaw::Revived(remove) = flaw else { return false };
        let has_worked = |other: &&FactRecord| {
            ![merge.node, remove.origin].contains(&other.node)
                && other.ns < merge.ns
                && updates(other).contains(remove)
                && self.flaw(other).is_none()
        };
        let origin = self.first_merge(remove.origin, *remove);
        let is_late = origin.is_some_and(|origin| merge.ns > origin.ns + RESENT_NS);
        let sender = flow.step_of(merge).and_then(|step| flow[flow.begun_by(step)].sender);
        let is_relayed = sender.is_some_and(|sender| sender != remove.origin);
        (is_late || is_relayed)
            && updates(merge).contains(remove)
            && self.merges.iter().any(has_worked)
    }

    /// The merge after which a replica's value was wrong, if it still was at one of its last two.
    fn first_flaw(&self, node: NodeIndex) -> Option<(&'a FactRecord, Flaw)> {
        let own = Vec::from_iter(self.merges.iter().copied().filter(|merge| merge.node == node));
        let mut wrong = (0..own.len()).rev().take(2).find(|at| self.flaw(own[*at]).is_some())?;
        // Values are costly to recover, so this bisects for a merge that follows a good one.
        let mut from = 0;
        while from < wrong {
            let middle = from.midpoint(wrong);
            if self.flaw(own[middle]).is_some() {
                wrong = middle;
            } else {
                from = middle + 1;
            }
        }
        Some((own[wrong], self.flaw(own[wrong])?))
    }

    fn flaw(&self, merge: &FactRecord) -> Option<Flaw> {
        let value = self.value(merge.node, merge.ns)?;
        let (sum, elements) = sum_and_elements(&value);
        let known = self.known(merge.node, merge.ns);
        let calls = |function: &'static str| {
            known.iter().filter(move |(_, call)| call.function == function)
        };
        let expected = calls("increment")
            .filter_map(|(_, call)| call.argument.as_integer())
            .reduce(i64::saturating_add);
        if let Some((found, expected)) = sum.zip(expected)
            && found != expected
        {
            return Some(Flaw::Sum { found, expected });
        }
        elements?.iter().filter(|element| !self.shared.contains(element)).find_map(|element| {
            let (remove, _) = calls("remove").rfind(|(_, call)| call.argument == *element)?;
            let mut adds = calls("add").filter(|(_, call)| call.argument == *element);
            adds.all(|(add, _)| self.is_before(remove.origin, *add, *remove))
                .then_some(Flaw::Revived(*remove))
        })
    }

    /// Shows the merge in which a replica first had an update.
    fn show_update(&self, tracer: &mut Tracer<'_>, node: NodeIndex, update: UpdateName) {
        if let Some(merge) = self.first_merge(node, update) {
            show_merge(tracer, merge);
        }
        if let Some(operation) = self.operation(update) {
            tracer.include_operation(operation, tracer.flow.first_step_from(self.until_ns));
        }
    }

    fn first_merge(&self, node: NodeIndex, update: UpdateName) -> Option<&'a FactRecord> {
        self.merges
            .iter()
            .copied()
            .find(|merge| merge.node == node && updates(merge).contains(&update))
    }

    /// An increment that the replica had before this merge, if such increments make up the whole surplus.
    fn counted_twice(&self, merge: &FactRecord, surplus: i64) -> Option<UpdateName> {
        let is_known =
            |update: &&UpdateName| self.arrival_ns(merge.node, **update) < Some(merge.ns);
        let known = updates(merge).iter().filter(is_known);
        let known = known.filter_map(|update| Some((*update, self.operation(*update)?)));
        let mut increments = known.filter(|(_, call)| call.function == "increment");
        let amounts = increments.clone().filter_map(|(_, call)| call.argument.as_integer());
        let (first, _) = increments.next()?;
        (amounts.fold(0, i64::saturating_add) == surplus).then_some(first)
    }

    /// Two replicas with different values applied concurrent updates in opposite orders.
    fn reordered(&self, tracer: &Tracer<'_>, nodes: &[NodeIndex]) -> Option<Conclusion> {
        let &[one, other] = nodes else { return None };
        // Only different states after the same updates show that the order mattered.
        let has_diverged = tracer.anomaly.code == Code::Sec || {
            let updates = |node| {
                BTreeSet::from_iter(self.known(node, self.until_ns).into_iter().map(|(it, _)| it))
            };
            updates(one) == updates(other)
                && self.value(one, self.until_ns) != self.value(other, self.until_ns)
        };
        if !has_diverged || self.has_lost_updates() {
            return None;
        }
        let known = self.known(other, self.until_ns);
        let recent = known.iter().rev().take(RECENT_MAX);
        let pairs =
            recent.clone().flat_map(|late| recent.clone().map(move |early| (*early, *late)));
        let mut swapped = pairs.filter(|((early, _), (late, _))| {
            self.is_before(other, *early, *late) && self.is_before(one, *late, *early)
        });
        // Updates of one kind, or of one element, are the most likely to conflict.
        let conflicting = swapped.clone().find(|((_, first), (_, second))| {
            first.function == second.function || first.argument == second.argument
        });
        let ((early, _), (late, _)) = conflicting.or_else(|| swapped.next())?;
        let mut steps = tracer.blank();
        for (node, update) in [(other, early), (other, late), (one, late), (one, early)] {
            self.show_update(&mut steps, node, update);
        }
        // The replicas had the same updates only after the last of these merges.
        let merges = [self.first_merge(other, late)?, self.first_merge(one, early)?];
        let last = merges.into_iter().max_by_key(|merge| merge.ns)?;
        let rival = if last.node == one { other } else { one };
        let updates = [early.operation, late.operation];
        let finding = Finding::OrderDependent { node: last.node, rival, updates };
        Some(finding.blaming(show_merge(&mut steps, last)?).showing(steps))
    }
}
