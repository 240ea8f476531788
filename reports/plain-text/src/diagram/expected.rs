//! What a diagram prints beside the violation.
//!
//! Concurrent operations often make several results legal. So a single value is only named if the history allows no other,
//! and the words fall back to the guarantee's rule where the history proves nothing about the value.

use wrack_guarantees::{Code, phrase};
use wrack_history::gate::Unit;
use wrack_history::{Anomaly, Judgement, Operation, Outcome, Run, Value};

use super::operations::{exhibited, value};
use crate::text;

/// What a response should have been.
#[derive(Default)]
pub(super) struct Expectation {
    /// `expected 340 or newer`
    pub words: String,
    /// The id of the earlier operation that the response contradicts.
    pub missed: Option<u64>,
    /// The element that the response lacks.
    pub lacks: Option<String>,
}

pub(super) fn of_response(run: &Run, anomaly: &Anomaly, wrong: &Operation) -> Expectation {
    let rule = || Expectation { words: of_guarantee(run, anomaly), ..Expectation::default() };
    // The functions of a user's model can mean anything.
    if !phrase::is_read(wrong) || !run.functions.own.is_empty() {
        return rule();
    }
    let changes = Vec::from_iter(run.history.operations.iter().filter(|change| {
        change.key == wrong.key
            && change.outcome != Outcome::Fail
            && change.invoke < wrong.complete
            && !run.functions.only_reads(change)
            && !(change.function == "cas" && change.result == false.into())
    }));
    let conflict = anomaly.conflict.as_deref().filter(|conflict| !conflict.is_mutual);
    let missed = conflict.and_then(|conflict| exhibited(run, conflict.contradicted.as_ref()));
    let missed = missed.filter(|earlier| must_see(run, anomaly, wrong, earlier));
    let are_all =
        |functions: &[&str]| changes.iter().all(|change| functions.contains(&&*change.function));
    let expectation = match &wrong.result {
        Value::List(_) => missed.and_then(|missed| element(wrong, missed, &changes)),
        _ if are_all(&["write", "cas"]) => {
            missed.and_then(|missed| version(wrong, missed, &changes))
        }
        // An imported counter may start at any value.
        Value::Integer(sum)
            if are_all(&["increment"]) && run.nodes.len() > run.clients as usize =>
        {
            total(*sum, &changes, |change| must_see(run, anomaly, wrong, change))
        }
        _ => None,
    };
    expectation.unwrap_or_else(rule)
}

/// Whether the guarantee requires a read to reflect an earlier operation.
fn must_see(run: &Run, anomaly: &Anomaly, read: &Operation, earlier: &Operation) -> bool {
    if earlier.key != read.key || !earlier.precedes(read) {
        return false;
    }
    let is_change = !run.functions.only_reads(earlier);
    match Code::of(&anomaly.code) {
        Code::Lin | Code::Setfull => true,
        Code::Lost | Code::Lupd | Code::Sum => is_change,
        Code::Ryw => is_change && earlier.session == read.session,
        Code::Mr => !is_change && earlier.session == read.session,
        Code::Stale | Code::Delta => {
            let margin = judgement(run, anomaly).and_then(|judgement| judgement.margin);
            let age_ns = read.invoke.ns.saturating_sub(earlier.complete.ns);
            is_change
                && margin.is_some_and(|margin| margin.unit == Unit::Ns && age_ns > margin.bound)
        }
        _ => false,
    }
}

/// The value of a register: the one that the read missed, or a newer one.
fn version(read: &Operation, missed: &Operation, changes: &[&Operation]) -> Option<Expectation> {
    let wanted = value_after(missed).filter(|wanted| **wanted != read.result)?;
    let may_be_newer = |change: &&Operation| {
        !change.precedes(missed)
            && value_after(change).is_some_and(|other| other != wanted && *other != read.result)
    };
    let or_newer = if changes.iter().any(may_be_newer) { " or newer" } else { "" };
    let words = format!("expected {}{or_newer}", value(wanted));
    Some(Expectation { words, missed: Some(missed.id), lacks: None })
}

fn value_after(operation: &Operation) -> Option<&Value> {
    match operation.function.as_str() {
        "write" => Some(&operation.argument),
        "cas" if operation.result != false.into() => Some(operation.argument.as_pair()?.1),
        _ => phrase::is_read(operation).then_some(&operation.result),
    }
}

/// An element that a collection had to contain, because nothing can have removed it.
fn element(read: &Operation, missed: &Operation, changes: &[&Operation]) -> Option<Expectation> {
    let elements = read.result.as_list()?;
    if elements.iter().any(|element| element.as_list().is_some()) {
        return None;
    }
    let adds = |change: &Operation| matches!(&*change.function, "add" | "append");
    let stays = |element: &Value| {
        changes.iter().all(|change| {
            adds(change) || change.function == "remove" && change.argument != *element
        })
    };
    let known = match missed.result.as_list() {
        Some(seen) if phrase::is_read(missed) => seen,
        _ if adds(missed) => std::slice::from_ref(&missed.argument),
        _ => return None,
    };
    let lacks = value(known.iter().find(|known| !elements.contains(known) && stays(known))?);
    let words = format!("expected to contain {lacks}");
    Some(Expectation { words, missed: Some(missed.id), lacks: Some(lacks) })
}

/// The range of a counter, if the sum that was read lies outside it.
fn total(
    sum: i64,
    changes: &[&Operation],
    is_certain: impl Fn(&Operation) -> bool,
) -> Option<Expectation> {
    let mut least = 0_i64;
    let mut most = 0_i64;
    for change in changes {
        let amount = change.argument.as_integer()?;
        let otherwise = if is_certain(change) { amount } else { 0 };
        least = least.checked_add(amount.min(otherwise))?;
        most = most.checked_add(amount.max(otherwise))?;
    }
    let words = match sum {
        _ if (least..=most).contains(&sum) => return None,
        _ if least == most => format!("expected {least}"),
        _ if sum < least => format!("expected at least {least}"),
        _ => format!("expected at most {most}"),
    };
    Some(Expectation { words, ..Expectation::default() })
}

fn judgement<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a Judgement> {
    run.judgements.iter().find(|judgement| judgement.code == anomaly.code)
}

fn is_failed_test(run: &Run, anomaly: &Anomaly) -> bool {
    crate::asserted::name(run, anomaly).is_some_and(|name| crate::test_suite::has_failed(run, name))
}

/// What the guarantee of an anomaly requires, in a few words that hold for each of its violations.
pub fn of_guarantee(run: &Run, anomaly: &Anomaly) -> String {
    let rule = match Code::of(&anomaly.code) {
        Code::Agree => "the same change on every node",
        Code::Assert if is_failed_test(run, anomaly) => "the test to pass",
        Code::Assert => "the assertion to hold",
        Code::Atom => "all to commit, or none",
        Code::Aud => "one retained entry per change",
        Code::Authz => "access to be denied",
        Code::Block => "a commit or an abort in time",
        Code::Caus => "causes to be visible before their effects",
        Code::Cons => "the totals to match",
        Code::Conv | Code::Sec => "the same value on every replica",
        Code::Crdt => "each update to count once",
        Code::Delta | Code::Kst | Code::Stale => "a more recent value",
        Code::Drift => "the copy to match its source",
        Code::Dup => "at most one effect, and none if refused",
        Code::Exit => "the process to keep running",
        Code::Lin | Code::Seq => return "no order of the operations gives this result".into(),
        Code::Live | Code::Retry => "requests to succeed again",
        Code::Lost | Code::Setfull => "acknowledged writes to survive",
        Code::Lupd => "each update to build on the previous one",
        Code::Miss => "it to be applied",
        Code::Mono => "versions never to go back",
        Code::Mr => "nothing older than the previous read",
        Code::Mw => "the client's writes in order",
        Code::Ord => "the order of the source",
        Code::Orph if run.service_map.is_some() => "its write to survive in the store",
        Code::Orph => "it to be cleaned up",
        Code::Over => return "expected no more sales than stock".into(),
        Code::Phantom => "a value that had been written",
        Code::Ryw => "the client's own write, or newer",
        Code::Saga => "all steps to be done, or all undone",
        Code::Split => "the write to be rejected",
        Code::Uniq => "a new identifier",
        _ => return format!("violates {}", text::name_of(&anomaly.code)),
    };
    let bound = judgement(run, anomaly).and_then(|judgement| judgement.bound.as_ref());
    let bound = bound.map(|bound| format!(" (limit: {})", text::label(bound)));
    format!("expected {rule}{}", bound.unwrap_or_default())
}
