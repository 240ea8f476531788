//! LIN of registers with unique values, in the certain order, as a question about transactions.
//!
//! With one operation in each transaction, strict serializability is linearizability. Its checker
//! respects the order of sessions beside that of the intervals, and derives the order of versions
//! instead of trying each. So it decides long histories that the [`search`](super::search) cannot.

use rustc_hash::FxHashMap;
use wrack_history::{History, Operation, Outcome, Value, Verdict};

use super::search::Answer;
use crate::support::register::{found, is_refused, left};
use crate::support::unique::Unique;
use crate::{Evidence, levels};

/// Decides the loose history; `None` if transactions cannot express it, or the checker gives up.
pub(super) fn decide(loose: &Evidence<'_>, exact: &History) -> Option<Answer> {
    let operations = &loose.history.operations;
    // A transaction cannot say that it found some other value, or that it needs one to succeed.
    let is_plain = |one: &Operation| !(is_refused(one) || one.function == "cas" && one.is_info());
    let is_register = matches!(loose.model, "register" | "cas-register" | "kv");
    if !is_register || !operations.iter().all(is_plain) || !is_one_at_a_time(exact) {
        return None;
    }
    Unique::of(loose).ok()?;
    let happened = operations.iter().filter(|operation| operation.outcome != Outcome::Fail);
    let history = History { operations: happened.map(transaction).collect(), nemesis: Vec::new() };
    let (initial, states_max) = (loose.initial, loose.states_max);
    let evidence = Evidence::of_history(&history, "rw-register");
    let evidence = Evidence { initial, states_max, ..evidence };
    let judgement = levels(&evidence, Some("strict-serializable")).judgements.pop()?;
    match judgement.verdict {
        Verdict::Valid => Some(Answer::Order),
        Verdict::Invalid => Some(Answer::Stuck(judgement.anomalies.first()?.operations.clone())),
        Verdict::Unknown => None,
    }
}

/// Whether each operation follows all earlier ok operations of its session, as transactions do.
fn is_one_at_a_time(exact: &History) -> bool {
    let mut last = FxHashMap::<u32, &Operation>::default();
    exact.operations.iter().all(|operation| {
        let follows = last.get(&operation.session).is_none_or(|last| last.precedes(operation));
        if operation.is_ok() {
            last.insert(operation.session, operation);
        }
        follows
    })
}

fn transaction(operation: &Operation) -> Operation {
    let micro = |function: &str, value: &Value| {
        Value::list([function.into(), Value::Text(operation.key.clone()), value.clone()])
    };
    let read = found(operation).map(|value| micro("r", value));
    let argument = Value::list(read.into_iter().chain(left(operation).map(|new| micro("w", new))));
    let result = if operation.is_ok() { argument.clone() } else { Value::Nil };
    Operation { function: "txn".into(), argument, result, ..operation.clone() }
}
