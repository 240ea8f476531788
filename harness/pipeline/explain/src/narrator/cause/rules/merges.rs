//! The rule for replicas that merge updates: it finds the merge that made a value wrong.

use std::collections::BTreeMap;

use wrack_history::fact::UpdateName;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, NodeIndex, Operation, SmolStr, Value};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::Explanation;
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// The number of a replica's latest updates that are searched for two concurrent ones.
const RECENT_MAX: usize = 50;

/// A replica's value is not what its updates add up to, or depends on their order.
pub fn wrong_merge(context: &AnomalyContext<'_>) -> Option<Explanation> {
    if !matches!(context.anomaly.code.as_str(), "SEC" | "CRDT" | "CONV") {
        return None;
    }
    let mut object = Object::new(context, context.anomaly.key.as_ref()?);
    let readers = context.named.iter().filter_map(|read| context.timeline.origin(read));
    let mut nodes = context.anomaly.nodes.clone();
    if nodes.is_empty() {
        nodes.extend(readers.map(|answer| answer.node).take(2));
    }
    if let [first, second] = nodes[..] {
        object.shared = object.shared_elements(first, second).unwrap_or_default();
    }
    let flaws = nodes.iter().filter_map(|node| object.first_flaw(*node));
    match flaws.min_by_key(|(merge, _)| merge.ns) {
        Some((merge, Flaw::Revived(remove))) => object.revived(merge, remove),
        Some((merge, Flaw::Sum { found, expected })) => {
            Some(object.miscounted(merge, found, expected))
        }
        None => object.reordered(),
    }
}

/// The merges of one key up to the anomaly.
struct Object<'a> {
    context: &'a AnomalyContext<'a>,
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
    fn new(context: &'a AnomalyContext<'a>, key: &'a SmolStr) -> Self {
        let facts = context.facts(0..=context.at_ns).iter();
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
        Self { context, key, merges, arrivals, shared: Vec::new() }
    }

    fn value(&self, node: NodeIndex, ns: u64) -> Option<Value> {
        let timeline = self.context.timeline;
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
        self.context.timeline.run.history.operation(update.operation)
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

    /// The step of a merge with the message that led to it, and its clause: `n2 merged an update from n1`.
    fn merged(&self, merge: &FactRecord) -> (Sentence, String) {
        let context = self.context;
        let operations = updates(merge).iter().filter_map(|update| self.operation(*update));
        let hops = operations.flat_map(|operation| context.timeline.inner_path(operation));
        let arrived = hops.filter(|hop| {
            hop.to == merge.node && hop.arrived_ns.first().is_some_and(|ns| *ns <= merge.ns)
        });
        let hop = arrived.max_by_key(|hop| hop.arrived_ns[0]);
        let from = hop.map(|hop| format!(" from {}", context.name(hop.from))).unwrap_or_default();
        let clause = format!(
            "{} merged changes to {}{from}",
            context.name(merge.node),
            text::label(self.key)
        );
        (Sentence::at(merge.ns, format!("{clause} at {}", moment(merge.ns))).hops(hop), clause)
    }

    fn applied(&self, node: NodeIndex, update: UpdateName) -> Option<Sentence> {
        let ns = self.arrival_ns(node, update)?;
        let operation = self.operation(update)?;
        let what = request(operation);
        let words = format!("{} applied {what} at {}", self.context.name(node), moment(ns));
        let hop = self.context.arrival(operation, node).filter(|_| node != update.origin);
        Some(Sentence::at(ns, words).hops(hop).state(node, format!("applies {what}")))
    }

    fn revived(&self, merge: &FactRecord, remove: UpdateName) -> Option<Explanation> {
        let item = text::label(&self.operation(remove)?.argument.to_string());
        let (merged, clause) = self.merged(merge);
        let was_gone = self.arrival_ns(merge.node, remove)? < merge.ns;
        let (verb, label) =
            if was_gone { ("came back", "comes back") } else { ("survived", "survives") };
        let removed = self.applied(remove.origin, remove)?;
        let summary = format!(
            "A removed item {verb} when {clause}, {} after {} had removed item {item}",
            text::short_duration(merge.ns.saturating_sub(removed.ns?)),
            self.context.name(remove.origin)
        );
        Some(Explanation::new(
            summary,
            [removed, merged.mistake(merge.node, format!("removed item {item} {label}"))],
        ))
    }

    fn miscounted(&self, merge: &FactRecord, found: i64, expected: i64) -> Explanation {
        let (merged, clause) = self.merged(merge);
        let repeated = updates(merge)
            .iter()
            .filter(|update| self.arrival_ns(merge.node, **update) < Some(merge.ns));
        let repeated = repeated.filter_map(|update| Some((*update, self.operation(*update)?)));
        let mut repeated = repeated.filter(|(_, call)| call.function == "increment");
        let surplus = repeated
            .clone()
            .filter_map(|(_, call)| call.argument.as_integer())
            .fold(0, i64::saturating_add);
        if let Some((update, call)) = repeated.next()
            && expected.saturating_add(surplus) == found
        {
            let what = request(call);
            let summary = format!(
                "{} received {what} twice, and counted it both times",
                self.context.name(merge.node)
            );
            let again = merged.mistake(merge.node, format!("counts {what} again"));
            return Explanation::new(
                summary,
                self.applied(merge.node, update).into_iter().chain([again]),
            );
        }
        let summary = format!(
            "A merge miscounted: when {clause}, its counter became {found}, although its increments add up to {expected}"
        );
        Explanation::new(
            summary,
            [merged.mistake(merge.node, format!("merge gives {found}, not {expected}"))],
        )
    }

    /// Two replicas with different values applied concurrent updates in opposite orders.
    fn reordered(&self) -> Option<Explanation> {
        let &[one, other] = &self.context.anomaly.nodes[..] else { return None };
        let known = self.known(other, self.context.at_ns);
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
        let ((early, first), (late, second)) = conflicting.or_else(|| swapped.next())?;
        let summary = format!(
            "{} applied {} and {} in opposite orders, and the result depends on the order",
            self.context.names([one, other]),
            request(first),
            request(second)
        );
        let steps = [(other, early), (other, late), (one, late), (one, early)];
        Some(Explanation::new(
            summary,
            steps.into_iter().filter_map(|(node, update)| self.applied(node, update)),
        ))
    }
}
