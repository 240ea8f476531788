//! LIN: each operation takes effect at one instant between its invocation and its completion.
//!
//! # Definition
//! For each key there is a total order of all ok operations and some of the indeterminate ones
//! (`info`). The order is legal for the sequential model, and `a` stands before `b` if the history
//! records the completion of `a` before the invocation of `b`. A failed operation has no effect. An
//! indeterminate one may take effect at any later time, or never. A process with an indeterminate
//! operation invokes nothing more, so the definition implies the order of each process.
//!
//! Valid, because the read overlaps the write:
//! ```text
//! p1  |---- write 1 ----|
//! p2      |- read 1 -|      |- read 1 -|
//! ```
//! Invalid, because the second read returns a value that was overwritten before the read began:
//! ```text
//! p1  |- write 1 -|  |---- write 2 ----|
//! p2                   |- read 2 -|
//! p3                                 |- read 1 -|
//! ```
//! Linearizability is local (Herlihy and Wing 1990, theorem 1), so each key is checked by itself.
//!
//! # The simple search
//! Begin with the initial state and an empty order. An operation may come next if no ok operation
//! that is still missing from the order completed before its invocation. Append each such operation
//! that the model allows in the current state, and continue from the new state. If none fits,
//! remove the last one and try another. The history is linearizable iff some order contains all ok
//! operations. Each combination of a set of appended operations and a state needs only one visit.
//!
//! `counterexample.rs` contains this search as it stands here, for small histories. `search.rs`
//! contains the form for long histories, which works for every model: `search::search` decides each
//! key for which no faster way is known.
//!
//! # Faster ways
//! `decide` selects one by the name of the model. Each file begins with its proof.
//!
//! | model | what decides | file |
//! |---|---|---|
//! | any | the search, in depth and in breadth | `search.rs`, `depth.rs`, `walk.rs` |
//! | several, under an open load | the order in which nodes recorded their effects | `recorded.rs` |
//! | `register`, `cas-register` | each value written once: order of intervals | `register.rs`, `zones.rs` |
//! | | the same in one pass, for valid histories without cas | `unique.rs` |
//! | | refused cas, fitted into a given order | `plan.rs` |
//! | | values that no visible write explains | `sources.rs`, `visibility.rs` |
//! | | a part of the history that has no legal order | `windows.rs` |
//! | `kv` | reduction to a register | `kv.rs` |
//! | `set`, `g-set` | reads sorted by size; or each element by itself | `set.rs`, `set/elements.rs` |
//! | `log`, `list` | the order of entries that the reads show | `log.rs`, `succession.rs` |
//! | `counter` | bounds of the sum; counting of equal adds | `counter.rs`, `succession.rs` |
//! | `mutex` | acquire and release alternate | `mutex.rs`, `succession.rs` |
//! | `lock` | order of tokens; the search with few indeterminate calls | `lock.rs` |
//! | `queue`, `stack`, `priority-queue` | the time that each value is inside | `containers/` |
//! | `unordered-queue` | each value by itself | `unordered_queue.rs` |
//! | `bank` | totals and overdrafts; sums of transfers, then the search | `bank.rs`, `balances.rs` |
//! | `etcd` | watches against results, then the search | `etcd.rs` |
//! | `timestamps`, `unique-ids` | comparison of the results | `timestamps.rs`, `unique_ids.rs` |
//!
//! # Around the decision
//! * `call.rs` has the compact form of a key's operations; `configuration.rs` and `open.rs` have
//!   the state of the search.
//! * `keys.rs` checks keys in parallel.
//! * `earliest.rs` finds the first contradiction of a key that has several.
//! * `shrink.rs` reduces a contradiction to few operations, `explain/` describes it in words, and
//!   `counterexample.rs` shows how far a legal order gets.
//! * `witness.rs` finds an order that proves a valid verdict.

mod balances;
mod bank;
mod call;
mod configuration;
mod containers;
mod counter;
mod counterexample;
mod depth;
mod earliest;
mod etcd;
mod explain;
mod keys;
mod kv;
mod lock;
mod log;
mod mutex;
mod open;
mod plan;
mod recorded;
mod register;
mod search;
mod set;
mod shrink;
mod sources;
mod succession;
mod timestamps;
mod unique;
mod unique_ids;
mod unordered_queue;
#[cfg(feature = "all")]
pub(crate) mod violations;
mod visibility;
mod walk;
mod windows;
mod witness;
mod zones;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use call::{Answer, Decision, Task, calls};
use recorded::Recorded;
use search::by_search;
pub use witness::{Witness, witnesses};
use wrack_guarantees::sequential::priority_queue::PriorityQueue;
use wrack_guarantees::sequential::queue::Queue;
use wrack_guarantees::sequential::stack::Stack;
use wrack_guarantees::sequential::{Model, ModelError, Specification, is_ok_observation};
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::sort::OrderBy;
use wrack_history::{Judgement, Operation, Settings, SmolStr, Verdict};

use crate::{ANOMALIES_MAX, Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "LIN",
        name: "linearizability",
        doc: "Every operation appears to take effect at one instant between its invocation and its \
              completion, as if there were a single copy of the data.\n\n\
              For each key there must be an order of its operations that a single client could have \
              observed by sending them one at a time. An operation that completed before another one \
              was invoked stands before it in this order. Failed operations have no effect. \
              Indeterminate operations (the client received no answer) may take effect at any later \
              time, or never.\n\n\
              Common causes of a violation: a replica or a deposed leader serves a read without the \
              latest write; a crash or a failover loses an acknowledged write; a retried write is \
              applied twice. A report shows a smallest set of operations that has no legal order.\n\n\
              Sources: Herlihy and Wing, Linearizability: A Correctness Condition for Concurrent \
              Objects, 1990; Wing and Gong 1993; Gibbons and Korach 1997; Lowe 2017.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let operations = &evidence.history.operations;
    let reads = operations.iter().filter(|operation| is_ok_observation(operation));
    let (keys, decided) = decide_all(evidence);
    if !keys.is_empty() {
        judgement.examine("reads", reads.count() as u64);
        judgement.examine("keys", keys.len() as u64);
        judgement.examine("operations", operations.len() as u64);
    }
    let mut algorithms = BTreeMap::<&str, u64>::new();
    let mut broken = Vec::new();
    for ((key, operations), decided) in keys.iter().zip(&decided) {
        judgement.keys.insert((*key).clone(), verdict(decided));
        match decided {
            Err(reason) => judgement.doubt(reason.clone()),
            Ok((answer, algorithm)) => {
                *algorithms.entry(algorithm).or_default() += 1;
                match answer {
                    Answer::Linearizable => (),
                    Answer::Unknown(reason) => judgement.doubt(format!("{}: {reason}", name(key))),
                    Answer::Contradiction(core) => broken.push((operations, core)),
                }
            }
        }
    }
    if !broken.is_empty() {
        judgement.examine("broken keys", broken.len() as u64);
        let sum = broken.iter().map(|(operations, _)| operations.len()).sum();
        let initial = evidence.specification().settled(operations);
        let specification = Specification { initial: &initial, ..evidence.specification() };
        let mut first = keys::map(&broken, sum, |(operations, core)| {
            (earliest::earliest(specification, operations, core), *operations)
        });
        first.order_by(|((index, _), _)| *index);
        first.truncate(ANOMALIES_MAX);
        let names = evidence.names();
        let applied = evidence.applied();
        let anomalies = keys::map(&first, sum, |((_, core), operations)| {
            let small = shrink::shrink(specification, operations, core);
            explain::explain(names, operations, &small, applied)
        });
        for (anomaly, conflict) in anomalies {
            judgement.contradict_with(anomaly, conflict);
        }
    }
    judgement.algorithm = describe(&algorithms);
    judgement
}

/// The verdict on one key, without an explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyVerdict {
    pub key: SmolStr,
    pub verdict: Verdict,
    /// The algorithm that decided; empty if the model cannot read an operation.
    pub algorithm: &'static str,
    /// Why the verdict is unknown.
    pub reason: Option<String>,
}

fn verdict(decided: &Decided) -> Verdict {
    match decided {
        Ok((Answer::Linearizable, _)) => Verdict::Valid,
        Ok((Answer::Contradiction(_), _)) => Verdict::Invalid,
        Ok((Answer::Unknown(_), _)) | Err(_) => Verdict::Unknown,
    }
}

/// Decides every key without searching for the smallest counterexample. The result is in the order
/// of the keys; each key has a budget of its own.
pub fn verdicts(evidence: &Evidence<'_>) -> Vec<KeyVerdict> {
    let (keys, decided) = decide_all(evidence);
    let tell = |((key, _), decided): (&(&SmolStr, _), Decided)| {
        let verdict = verdict(&decided);
        let (algorithm, reason) = match decided {
            Err(reason) => ("", Some(reason)),
            Ok((Answer::Unknown(reason), algorithm)) => (algorithm, Some(reason)),
            Ok((_, algorithm)) => (algorithm, None),
        };
        KeyVerdict { key: (*key).clone(), verdict, algorithm, reason }
    };
    keys.iter().zip(decided).map(tell).collect()
}

/// The answer for one key and the algorithm; the error states why the model cannot decide.
type Decided = Result<Decision, String>;
type Key<'a> = (&'a SmolStr, &'a [&'a Operation]);

fn decide_all<'a>(evidence: &'a Evidence<'_>) -> (Vec<Key<'a>>, Vec<Decided>) {
    let by_key = evidence.by_key().iter();
    let keys: Vec<Key<'a>> = by_key.map(|(key, operations)| (*key, &operations[..])).collect();
    let initial = evidence.specification().settled(&evidence.history.operations);
    let specification = Specification { initial: &initial, ..evidence.specification() };
    let is_further = |one: &Operation| one.client(evidence.derived.clients) != one.session;
    let is_open_load = evidence.history.operations.iter().any(is_further);
    let recorded = is_open_load.then(|| Recorded::of(evidence.facts));
    let decided = keys::map(&keys, evidence.history.operations.len(), |(_, operations)| {
        let task = Task { specification, operations, states_max: evidence.states_max };
        match recorded.as_ref().is_some_and(|recorded| recorded.proves(task)) {
            true => Ok((Answer::Linearizable, "order of effects")),
            false => decide(specification, operations, evidence.states_max),
        }
    });
    (keys, decided)
}

fn decide(specification: Specification<'_>, operations: &[&Operation], states_max: u64) -> Decided {
    let task = Task { specification, operations, states_max };
    let decided = match specification.model {
        "bank" => bank::decide(task),
        "register" | "cas-register" => register::decide(task),
        "counter" => counter::decide(task),
        "etcd" => etcd::decide(task),
        "g-set" => set::decide_growing(task),
        "kv" => kv::decide(task),
        "list" => log::decide_list(task),
        "lock" => lock::decide(task),
        "log" => log::decide(task),
        "mutex" => mutex::decide(task),
        "priority-queue" => containers::decide::<PriorityQueue>(task),
        "queue" => containers::decide::<Queue>(task),
        "set" => set::decide(task),
        "stack" => containers::decide::<Stack>(task),
        "timestamps" => timestamps::decide(task),
        "unique-ids" => unique_ids::decide(task),
        "unordered-queue" => unordered_queue::decide(task),
        _ => specification.any().and_then(|model| search_alone(model, operations, states_max)),
    };
    decided.map_err(|error| error.to_string())
}

/// Decides a key of any model with the general search.
fn search_alone<M: Model>(
    mut model: M,
    operations: &[&Operation],
    states_max: u64,
) -> Result<Decision, ModelError> {
    let calls = calls(&mut model, operations)?;
    Ok(by_search(&model, &calls, states_max))
}

/// Whether the operations of one key are linearizable for a model that the caller supplies. Returns
/// `None` if the search would have to visit more than `states_max` configurations.
///
/// Errors: an operation that the model cannot read.
pub fn is_linearizable<M: Model>(
    model: M,
    operations: &[&Operation],
    states_max: u64,
) -> Result<Option<bool>, ModelError> {
    Ok(match search_alone(model, operations, states_max)?.0 {
        Answer::Linearizable => Some(true),
        Answer::Contradiction(_) => Some(false),
        Answer::Unknown(_) => None,
    })
}

fn name(key: &str) -> &str {
    if key.is_empty() { "the object" } else { key }
}

fn describe(algorithms: &BTreeMap<&str, u64>) -> Option<String> {
    let parts: Vec<String> = algorithms
        .iter()
        .map(|(algorithm, keys)| match algorithms.len() {
            1 => (*algorithm).to_owned(),
            _ => format!("{algorithm} ({keys} keys)"),
        })
        .collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}
