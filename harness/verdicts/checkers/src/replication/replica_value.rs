//! Recovers a replica's value from the digest in a `delivered` fact, so that reports can show it.
//!
//! Candidates are the correct merge of the replica's updates, what clients read at about that time,
//! and small variations of both. A candidate counts only if its digest matches. The search finds
//! nothing if the value is far from all candidates, or if the design does not use [`Digest::of`].

use rustc_hash::FxHashSet;
use wrack_history::digest::Digest;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, History, NodeIndex, Operation, Value};

use super::deliveries::Deliveries;
use super::replicated_value::merged_values;
use crate::phrase::is_read;

/// The number of reads whose results are candidates.
const READS_MAX: usize = 12;
/// The number of recent updates whose arguments are used to vary a candidate.
const ARGUMENTS_MAX: usize = 32;
/// The search stops after this many candidates.
const CANDIDATES_MAX: usize = 2_000;

/// The value of `key` at `node` after its last delivery up to `ns`, if it can be recovered.
pub fn replica_value(
    history: &History,
    facts: &[FactRecord],
    node: NodeIndex,
    key: &str,
    ns: u64,
) -> Option<Value> {
    let last = facts
        .iter()
        .rfind(|record| record.node == node && record.ns <= ns && concerns(record, key))?;
    value_behind(history, facts, last)
}

fn concerns(record: &FactRecord, wanted: &str) -> bool {
    match &record.fact {
        Fact::Delivered { key, .. } => key == wanted,
        Fact::Booted { .. } => true,
        _ => false,
    }
}

/// The value that has the digest of `delivery`, which is an element of `facts`.
pub(super) fn value_behind(
    history: &History,
    facts: &[FactRecord],
    delivery: &FactRecord,
) -> Option<Value> {
    let Fact::Delivered { key, digest, .. } = &delivery.fact else { return None };
    let mut deliveries = Deliveries::default();
    let earlier = facts.iter().take_while(|record| !std::ptr::eq(*record, delivery));
    for record in earlier.filter(|record| concerns(record, key)) {
        deliveries.observe(record);
    }
    let delivered = deliveries.observe(delivery)?.clone();
    let object = &deliveries.0[key];
    let updates: Vec<(usize, &Operation)> = (0..object.updates.len())
        .filter(|number| delivered.has(*number as u32))
        .filter_map(|number| {
            Some((number, history.operation(object.updates[number].name.operation)?))
        })
        .collect();
    let mut candidates = merged_values(object, &updates).to_vec();
    if let Some(merged) = candidates.iter().find(|value| Digest::of(value) == *digest) {
        return Some(merged.clone());
    }

    let reads =
        history.operations.iter().filter(|one| one.key == *key && one.is_ok() && is_read(one));
    let mut reads: Vec<&Operation> = reads.collect();
    reads.order_by(|read| read.complete.ns.abs_diff(delivery.ns));
    candidates.extend(reads.iter().take(READS_MAX).map(|read| read.result.clone()));
    let mut seen = FxHashSet::default();
    let arguments = updates.iter().rev().map(|(_, update)| &update.argument);
    let arguments: Vec<&Value> =
        arguments.filter(|argument| seen.insert(*argument)).take(ARGUMENTS_MAX).collect();
    // A register holds the argument of one of its writes.
    let writes = updates.iter().filter(|(_, update)| update.function == "write");
    candidates.extend(writes.rev().take(ARGUMENTS_MAX).map(|(_, write)| write.argument.clone()));
    search(candidates, &arguments, *digest)
}

/// Searches breadth first, so the candidates with the fewest variations come first.
fn search(mut fresh: Vec<Value>, arguments: &[&Value], digest: u64) -> Option<Value> {
    let mut tried = FxHashSet::default();
    let mut queue = std::collections::VecDeque::new();
    let mut count = 0;
    while count < CANDIDATES_MAX {
        count += fresh.len();
        for candidate in fresh {
            let found = Digest::of(&candidate);
            if found == digest {
                return Some(candidate);
            }
            if tried.insert(found) {
                queue.push_back(candidate);
            }
        }
        fresh = variations(&queue.pop_front()?, arguments);
    }
    None
}

/// The values that differ from `value` by one missed, repeated or reordered update.
fn variations(value: &Value, arguments: &[&Value]) -> Vec<Value> {
    if let Some(sum) = value.as_integer() {
        let amounts = arguments.iter().filter_map(|argument| argument.as_integer());
        let sums = amounts.flat_map(|amount| [sum.wrapping_add(amount), sum.wrapping_sub(amount)]);
        return sums.map(Value::Integer).collect();
    }
    if let Some((sum @ Value::Integer(_), set @ Value::List(_))) = value.as_pair() {
        let sums = variations(sum, arguments).into_iter().map(|sum| Value::pair(sum, set.clone()));
        let sets = variations(set, arguments).into_iter().map(|set| Value::pair(sum.clone(), set));
        return sums.chain(sets).collect();
    }
    let Some(elements) = value.as_list() else { return Vec::new() };
    let mut all = Vec::new();
    for (age, &argument) in arguments.iter().enumerate() {
        let others: Vec<Value> =
            elements.iter().filter(|element| *element != argument).cloned().collect();
        let inserted = |index: usize| {
            let (before, after) = others.split_at(index);
            Value::list(before.iter().chain([argument]).chain(after).cloned())
        };
        // In a sequence, the two latest elements may be anywhere.
        if age < 2 && others.len() <= 2 * ARGUMENTS_MAX {
            all.extend((0..=others.len()).map(inserted));
        }
        if others.len() == elements.len() {
            all.push(inserted(others.partition_point(|element| element < argument)));
        } else {
            all.push(Value::list(others));
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::deliveries::testing::delivered;
    use crate::support::story::history;

    #[test]
    fn a_value_is_reported_only_if_it_has_the_digest() {
        let history = history("p1 add k 4 1..2\n p1 add k 6 3..4\n p1 remove k 6 5..6");
        let recovered = |digest| {
            let facts = delivered(&[(0, 6, &[(0, 0), (1, 0), (2, 0)], digest)]);
            replica_value(&history, &facts, 0, "k", u64::MAX)
        };
        for elements in [&[4][..], &[4, 6], &[6, 4], &[]] {
            let value = Value::list(elements.iter().copied().map(Value::Integer));
            assert_eq!(recovered(Digest::of(&value)), Some(value));
        }
        assert_eq!(recovered(1), None);
    }
}
