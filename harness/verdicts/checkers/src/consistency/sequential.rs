//! SEQ: one order of all operations respects the order of each process, but not real time.
//!
//! Valid, but not linearizable: the order may place the read before the write of another process.
//! ```text
//! p1  |- write 1 -|
//! p2                 |- read nil -|
//! ```
//! Invalid, because the process whose write is second in the order must read the first write:
//! ```text
//! p1  |- write x 1 -|  |- read y nil -|
//! p2  |- write y 1 -|  |- read x nil -|
//! ```
//! The order contains all ok operations, and some of those with unknown outcome. A client that
//! continues in a new process after an unknown outcome keeps the order of its ok operations.
//!
//! Deciding it is NP-hard (Gibbons and Korach 1997). The checker tries three methods, each of them
//! sound:
//! 1. If each key is linearizable, the whole history is (linearizability is local), and real time
//!    respects the order of each process.
//! 2. For registers with unique values, it derives order constraints in turns ([`crate::consistency::causal`]).
//!    A cycle proves that there is no order.
//! 3. Otherwise it searches over the progress of all processes. The result is unknown if the search
//!    exceeds the bound of states.

mod search;

use rustc_hash::{FxHashMap, FxHashSet};
use search::{Answer, Stuck};
use wrack_guarantees::sequential::is_ok_observation;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings, Verdict};

use crate::consistency::causal::graph::{Graph, Unit};
use crate::consistency::causal::{self, Pattern};
use crate::consistency::linearizability;
use crate::explanation::Wording;
use crate::support::anomaly::{anomaly_among, conflict_among};
use crate::support::unique::Unique;
use crate::support::words::{count, list};
use crate::{Evidence, Guarantee, Judge, Names};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "SEQ",
        name: "sequential consistency",
        doc: "All operations on all keys appear to execute one after the other on a single copy of \
              the data, and the operations of each process in the order of their invocation. A \
              process that replaces another one of its session after an unknown outcome follows the \
              ok operations of that one.\n\n\
              Unlike linearizability, this order need not agree with real time: a process may lag \
              behind, as long as the results of the operations do not reveal it. The check covers \
              the whole history, because keys that are consistent one by one may be inconsistent \
              together. The problem is hard to decide in general: the result is unknown if the \
              search exceeds the bound of states.\n\n\
              Typical causes of a violation: writes of two keys that arrive at two replicas in \
              different orders; a cache that is fresh for one key and stale for another.\n\n\
              Source: Lamport, How to Make a Multiprocessor Computer That Correctly Executes \
              Multiprocess Programs, 1979.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

/// The bound of configurations per key for the check of linearizability; sufficient for most keys.
const LINEARIZABLE_STATES_MAX: u64 = 100_000;

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let operations = &evidence.history.operations;
    judgement.examine("operations", operations.len() as u64);
    let reads = operations.iter().filter(|one| is_ok_observation(one)).count();
    judgement.examine("reads", reads as u64);
    // Reads of other objects may return values that no operation wrote.
    let is_register = matches!(evidence.model, "register" | "cas-register" | "kv");
    let unique = is_register.then(|| Unique::of(evidence).ok()).flatten();
    let clients = clients(operations);
    let is_all = operations.iter().all(|operation| clients.contains(&operation.session));
    let unit = if is_all { Unit::Session } else { Unit::Process };
    let algorithm = if is_linearizable(evidence) {
        "linearizable key by key"
    } else if let Some((anomaly, conflict)) =
        unique.as_ref().and_then(|unique| contradiction(evidence.names(), unique, unit))
    {
        judgement.contradict_with(anomaly, conflict);
        "order constraints"
    } else {
        conclude(&mut judgement, evidence, search::search(evidence, unique.as_ref(), &clients));
        "search"
    };
    judgement.algorithm = Some(algorithm.to_owned());
    judgement
}

/// The sessions that are a single client: a process ends only with an operation that may still be
/// open, and the next process replaces it.
fn clients(operations: &[Operation]) -> FxHashSet<u32> {
    let mut last = FxHashMap::<u32, (&Operation, bool)>::default();
    let mut begun = FxHashSet::default();
    for operation in operations {
        let is_new = begun.insert(operation.process);
        let (before, is_client) = last.entry(operation.session).or_insert((operation, is_new));
        *is_client &= before.process == operation.process || before.is_info() && is_new;
        *before = operation;
    }
    last.into_iter().filter(|(_, (_, is_client))| *is_client).map(|(session, _)| session).collect()
}

/// Looks for a proof that there is no order.
fn contradiction(names: Names<'_>, unique: &Unique<'_>, unit: Unit) -> Option<(Anomaly, Conflict)> {
    let from_nowhere = unique.accesses.iter().position(|access| {
        access.is_read && access.source == crate::support::unique::Source::Nowhere
    });
    let pattern = match from_nowhere {
        Some(read) => Pattern { name: "ThinAirRead", accesses: vec![read as u32] },
        None => {
            let graph = Graph::new(unique, unit).ok()?;
            let accesses = causal::contradiction(&graph)?;
            Pattern { name: "CyclicOrder", accesses }
        }
    };
    Some(causal::anomaly(names, unique, &pattern))
}

/// Whether every key is linearizable. Requires that no process continues after an operation with
/// unknown outcome, because linearizability does not respect the order of such a process.
fn is_linearizable(evidence: &Evidence<'_>) -> bool {
    let mut in_doubt = FxHashSet::default();
    let goes_on = evidence.history.operations.iter().any(|operation| {
        let goes_on = in_doubt.contains(&operation.process);
        if operation.outcome == Outcome::Info {
            in_doubt.insert(operation.process);
        }
        goes_on
    });
    let states_max = evidence.states_max.min(LINEARIZABLE_STATES_MAX);
    let evidence = Evidence { states_max, ..evidence.clone() };
    let judge = || linearizability::GUARANTEE.judge(&evidence, &Settings::default());
    !goes_on && judge().verdict == Verdict::Valid
}

fn conclude(judgement: &mut Judgement, evidence: &Evidence<'_>, answer: Result<Answer, String>) {
    match answer {
        Ok(Answer::Order) => (),
        Ok(Answer::Unknown(reason)) | Err(reason) => judgement.doubt(reason),
        Ok(Answer::Stuck(stuck)) => contradict(judgement, evidence, &stuck),
    }
}

fn contradict(judgement: &mut Judgement, evidence: &Evidence<'_>, stuck: &Stuck) {
    let operations = &evidence.history.operations;
    let next: Vec<&Operation> =
        stuck.next.iter().map(|place| &operations[*place as usize]).collect();
    let told: Vec<String> =
        next.iter().map(|operation| evidence.names().sentence(operation)).collect();
    let explanation = Wording::new(
        "Not sequentially consistent",
        "no single order of the operations explains what every client saw",
    )
    .with_proof(format!(
        "the longest valid order contains {} of {}, and none of these can follow it: {}",
        count(stuck.done, "operation"),
        stuck.all,
        list(&told)
    ));
    judgement.contradict_with(anomaly_among(&next, explanation), conflict_among(&next));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Operation, Outcome, Value, Verdict};

    use super::GUARANTEE;
    use crate::support::story::history;

    #[test]
    fn a_counter_may_return_a_value_that_no_client_wrote() {
        let judgement = GUARANTEE.on("counter", "p1 read k - 1..2 0\n p2 read k - 3..4 5").judge();
        assert_eq!(judgement.verdict, Verdict::Invalid);
        let never_written = "never written";
        let why = judgement.anomalies[0].to_string();
        assert!(!why.contains(never_written), "{why}");
        let register = GUARANTEE.on("register", "p2 read k - 3..4 5").judge();
        let why = register.anomalies[0].to_string();
        assert!(why.contains(never_written), "{why}");
    }

    #[test]
    fn an_unknown_model_is_an_error_even_without_effects() {
        GUARANTEE
            .on("abacus", "p1 push k 1 10..20 fail")
            .doubts("there is no model \"abacus\": see `wrack list models`");
    }

    #[test]
    fn a_process_may_lag_behind_if_no_result_reveals_it() {
        let case = GUARANTEE.on("register", "p1 write x 1 1..2\n p2 read x - 3..4");
        case.accepts();
        assert_eq!(case.judge().algorithm.as_deref(), Some("search"));
        let case = GUARANTEE.on("register", "p1 write x 1 1..2\n p2 read x - 3..4 1");
        case.accepts();
        let algorithm = case.judge().algorithm;
        assert_eq!(algorithm.as_deref(), Some("linearizable key by key"));
        let counter =
            "p1 add x 1 1..2\n p2 read x - 3..4 0\n p1 read x - 3..4 1\n p2 read x - 5..6 1";
        GUARANTEE.on("counter", counter).accepts();
    }

    #[test]
    fn two_consistent_keys_may_be_inconsistent_together() {
        let history = "p1 write x 1 1..2
                       p1 read  y - 3..4
                       p2 write y 1 1..2
                       p2 read  x - 3..4";
        GUARANTEE.on("register", history).rejects(
            "Ordering cycle: no single order fits read of y = nil by process 1, write(1) on y by \
             process 2, read of x = nil by process 2 and 1 more. Proof: CyclicOrder: each \
             operation must precede the next, and the last must precede the first: process 1 read \
             y = nil at 0.004 s, process 2 wrote y = 1 at 0.002 s, process 2 read x = nil at \
             0.004 s and process 1 wrote x = 1 at 0.002 s",
        );
    }

    #[test]
    fn where_values_are_not_unique_the_search_finds_that_there_is_no_order() {
        let behind = "p1 write x 1 1..2\n p2 write x 1 3..4\n p3 read x - 5..6";
        GUARANTEE.on("register", behind).accepts();
        let history = "p1 write x 1 1..2
                       p1 write x 1 3..4
                       p1 read  x - 5..6";
        GUARANTEE.on("register", history).rejects(
            "Not sequentially consistent: no single order of the operations explains what every \
             client saw. Proof: the longest valid order contains 2 operations of 3, and none of \
             these can follow it: process 1 read x = nil",
        );
    }

    #[test]
    fn of_two_writes_with_unknown_outcome_only_the_second_may_have_taken_effect() {
        let history = "p0 write y 1 0..?
                       p0 write x 2 2..?
                       p1 read  x - 4..5 2
                       p1 read  y - 6..7
                       p1 write y 3 8..9";
        GUARANTEE.on("register", history).accepts();
    }

    #[test]
    fn a_bound_that_is_met_is_unknown() {
        let history: String = (0..8)
            .map(|process| format!("p{process} write x 1 1..2\np{process} write x 2 3..4\n"))
            .collect();
        let history = format!("{history}p9 read x - 5..6 7");
        let history = crate::support::story::history(&history);
        let evidence =
            crate::Evidence { states_max: 10, ..crate::Evidence::of_history(&history, "register") };
        let judgement = GUARANTEE.judge(&evidence, &wrack_history::Settings::default());
        assert_eq!(judgement.verdict, Verdict::Unknown, "{judgement:?}");
        assert_eq!(judgement.reason.as_deref(), Some("the search gave up after 10 states"));
    }

    /// Tries every order.
    fn naive(
        processes: &[Vec<&Operation>],
        places: &mut Vec<usize>,
        values: &mut [Value; 2],
    ) -> bool {
        let over = |(process, place): (&Vec<&Operation>, &usize)| {
            process[*place..].iter().all(|one| one.outcome == Outcome::Info)
        };
        if processes.iter().zip(places.iter()).all(over) {
            return true;
        }
        for process in 0..processes.len() {
            let Some(operation) = processes[process].get(places[process]) else {
                continue;
            };
            let key = usize::from(operation.key == "y");
            let before = values[key].clone();
            places[process] += 1;
            let legal = match operation.function.as_str() {
                "read" => operation.is_info() || operation.result == before,
                _ => {
                    values[key] = operation.argument.clone();
                    true
                }
            };
            let skipped = operation.is_info() && {
                let after = std::mem::replace(&mut values[key], before.clone());
                let found = naive(processes, places, values);
                values[key] = after;
                found
            };
            let found = skipped || (legal && naive(processes, places, values));
            places[process] -= 1;
            values[key] = before;
            if found {
                return true;
            }
        }
        false
    }

    fn agrees(raws: &[(u8, bool, bool, u8, bool)], unique: bool) -> Result<bool, TestCaseError> {
        let mut text = String::new();
        let writes = raws.iter().filter(|(_, read, ..)| !read).count() as u8;
        let mut value = 0;
        for (number, (process, read, key, choice, info)) in raws.iter().enumerate() {
            let (key, begin) = (if *key { "x" } else { "y" }, 2 * number);
            let outcome = if *info { "info" } else { "" };
            let end = begin + 1;
            if *read {
                let value = choice % if unique { writes + 1 } else { 3 };
                let result = if value == 0 { String::new() } else { value.to_string() };
                text += &format!("p{process}@{process} read {key} - {begin}..{end} {result}\n");
            } else {
                value = if unique { value + 1 } else { choice % 2 + 1 };
                text +=
                    &format!("p{process}@{process} write {key} {value} {begin}..{end} {outcome}\n");
            }
        }
        let history = history(&text);
        let mut processes = vec![Vec::new(); 3];
        for operation in &history.operations {
            processes[operation.process as usize].push(operation);
        }
        let expected = naive(&processes, &mut vec![0; 3], &mut [Value::Nil, Value::Nil]);
        let verdict = GUARANTEE.on("register", &text).judge().verdict;
        prop_assert_eq!(verdict == Verdict::Valid, expected, "{}", text);
        prop_assert_ne!(verdict, Verdict::Unknown);
        Ok(expected)
    }

    proptest! {
        #![proptest_config(crate::cases(4_000))]

        #[test]
        fn a_verdict_is_that_of_trying_every_order_of_unique_values(
            raws in prop::collection::vec(
                (0..3u8, any::<bool>(), any::<bool>(), any::<u8>(), prop::bool::weighted(0.15)), 1..9),
        ) {
            agrees(&raws, true)?;
        }

        #[test]
        fn a_verdict_is_that_of_trying_every_order_of_any_values(
            raws in prop::collection::vec(
                (0..3u8, any::<bool>(), any::<bool>(), any::<u8>(), prop::bool::weighted(0.15)), 1..9),
        ) {
            agrees(&raws, false)?;
        }
    }
}
