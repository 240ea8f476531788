//! Finds the violations that follow the first one of a key.
//!
//! One pass finds the stale reads. Among the remaining operations, the first one whose result contradicts all earlier results
//! is a violation. Its result is then ignored, and the search repeats.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::Specification;
use wrack_history::extent::Census;
use wrack_history::{Anomaly, Judgement, Operation, Outcome, Value, Verdict};

use super::call::{Answer, Core};
use super::shrink::{in_doubt, prefix};
use super::{decide, earliest};
use crate::Evidence;
use crate::consistency::staleness::overwritten_reads;
use crate::support::register::{is_ok_read, left};

/// Limits the rounds of the search: their number times the operations of all invalid keys.
const EFFORT_MAX: usize = 60_000;
const ROUNDS_MAX: usize = 100;
/// The states of one decision, per operation. The search gives up on a key that is hard to decide.
const STATES_PER_OPERATION: u64 = 20;

/// The violations of all invalid keys. There may be more.
pub(crate) fn census(evidence: &Evidence<'_>, judgement: &Judgement) -> Census {
    let mut census = Census::default();
    let initial = evidence.specification().settled(&evidence.history.operations);
    let specification = Specification { initial: &initial, ..evidence.specification() };
    let mut keys = Vec::from_iter(evidence.by_key());
    keys.retain(|(key, _)| judgement.keys.get(**key) == Some(&Verdict::Invalid));
    let size: usize = keys.iter().map(|(_, operations)| operations.len()).sum();
    let rounds = (EFFORT_MAX / size.max(1)).min(ROUNDS_MAX);
    for (_, operations) in keys {
        let mut stale = stale_reads_of_key(operations, evidence, &initial);
        for anomaly in &judgement.anomalies {
            let read = proven_later(anomaly, operations);
            stale.extend(read.filter(|read| stale.iter().all(|known| known.id != read.id)));
        }
        stale.iter().for_each(|read| census.note_stale_read(read));
        if rounds > 0 {
            let stale = FxHashSet::from_iter(stale.iter().map(|read| read.id));
            let others = operations.iter().filter(|operation| !stale.contains(&operation.id));
            note_contradictions(
                &mut census,
                specification,
                others.copied().cloned().collect(),
                rounds,
            );
        }
    }
    census
}

/// The read that dates an anomaly whose proof has a later result. That read is known to be the stale one,
/// so the later result must not be counted in its place. A read that missed no acknowledged change is left to the search.
fn proven_later<'a>(anomaly: &Anomaly, operations: &[&'a Operation]) -> Option<&'a Operation> {
    let at_ns = anomaly.at_ns?;
    let mut named = operations
        .iter()
        .copied()
        .filter(|one| one.is_ok() && anomaly.operations.contains(&one.id));
    named.clone().find(|later| later.complete.ns > at_ns)?;
    let read = named.clone().find(|read| is_ok_read(read) && read.complete.ns == at_ns)?;
    let is_missed = |change: &Operation| {
        !is_ok_read(change) && change.precedes(read) && left(change) != Some(&read.result)
    };
    named.any(is_missed).then_some(read)
}

/// The stale reads of all keys. Whether a read is stale does not depend on operations that begin after it has ended.
pub(crate) fn stale_reads<'a>(evidence: &'a Evidence<'_>) -> Vec<&'a Operation> {
    let initial = evidence.specification().settled(&evidence.history.operations);
    let keys = evidence.by_key().iter();
    keys.flat_map(|(_, operations)| stale_reads_of_key(operations, evidence, &initial)).collect()
}

fn stale_reads_of_key<'a>(
    operations: &[&'a Operation],
    evidence: &Evidence<'a>,
    initial: &Value,
) -> Vec<&'a Operation> {
    match evidence.model {
        "register" | "cas-register" | "kv" => overwritten_reads(operations, evidence),
        "set" | "g-set" => incomplete_reads(operations),
        "counter" => low_reads(operations, initial).unwrap_or_default(),
        _ => Vec::new(),
    }
}

fn note_contradictions(
    census: &mut Census,
    specification: Specification<'_>,
    mut operations: Vec<Operation>,
    rounds: usize,
) {
    let states_max = STATES_PER_OPERATION * operations.len() as u64;
    for _ in 0..rounds {
        let all = Vec::from_iter(&operations);
        let Ok((Answer::Contradiction(core), _)) = decide(specification, &all, states_max) else {
            return;
        };
        let (mut index, _) = earliest::earliest(specification, &all, &core);
        // A contradiction among operations in doubt can end before the result that proves it. That would blame a correct result.
        if earliest::contradiction(specification, &prefix(&all, index)).is_none() {
            let answered = all.iter().filter(|operation| !operation.is_info());
            let last = answered.map(|operation| operation.complete.index).max().unwrap_or(index);
            (index, _) = earliest::earliest(specification, &all, &Core::Stuck(last));
        }
        let mut answered = operations.iter_mut().filter(|operation| !operation.is_info());
        let Some(culprit) = answered.find(|operation| operation.complete.index == index) else {
            return;
        };
        census.note_operation(culprit.id);
        *culprit = in_doubt(culprit);
    }
}

/// The reads of a set that lack an element which was added before they began, and which no other operation names.
fn incomplete_reads<'a>(operations: &[&'a Operation]) -> Vec<&'a Operation> {
    let mut added = FxHashMap::<&Value, u64>::default();
    for add in operations.iter().filter(|add| add.function == "add" && add.is_ok()) {
        let index = added.entry(&add.argument).or_insert(u64::MAX);
        *index = add.complete.index.min(*index);
    }
    for other in operations.iter().filter(|other| other.function != "add") {
        added.remove(&other.argument);
    }
    let mut indices = Vec::from_iter(added.values().copied());
    indices.sort_unstable();
    let is_incomplete = |read: &&Operation| {
        let Some(elements) = read.result.as_list() else { return false };
        let is_owed = |index: &u64| *index < read.invoke.index;
        let found = elements.iter().filter(|element| added.get(element).is_some_and(is_owed));
        found.count() < indices.partition_point(is_owed)
    };
    let reads = operations.iter().copied().filter(|read| is_ok_read(read));
    reads.filter(|read| read.argument.is_nil()).filter(is_incomplete).collect()
}

/// The reads of a counter that are below the sum of the adds that completed before they began; `None` if it can decrease.
fn low_reads<'a>(operations: &[&'a Operation], initial: &Value) -> Option<Vec<&'a Operation>> {
    let mut sums = Vec::new();
    for add in operations.iter().filter(|add| add.function != "read") {
        let is_add = matches!(add.function.as_str(), "add" | "increment");
        let amount = add.argument.as_integer().filter(|amount| is_add && *amount >= 0)?;
        if add.outcome == Outcome::Ok {
            sums.push((add.complete.index, i128::from(amount)));
        }
    }
    sums.sort_unstable();
    let mut total = i128::from(initial.as_integer().unwrap_or(0));
    for (_, sum) in &mut sums {
        total += *sum;
        *sum = total;
    }
    let is_low = |read: &&Operation| {
        let before = &sums[..sums.partition_point(|(index, _)| *index < read.invoke.index)];
        let found = read.result.as_integer().map(i128::from);
        before.last().zip(found).is_some_and(|((_, least), found)| found < *least)
    };
    Some(operations.iter().copied().filter(|read| is_ok_read(read)).filter(is_low).collect())
}
