//! The few operations that the cause of a running system tells.

use wrack_history::{Operation, Outcome, Value};

use super::super::members::FaultHit;
use super::first_fault_ns;
use super::outcome::attempts;
use crate::narrator::cause::context::AnomalyContext;

/// The number of operations of the anomaly that are told.
const TOLD_MAX: usize = 3;

/// A change and the later read that missed it, or else the last operations of the anomaly. Before them is a change that the
/// anomaly does not name, if one explains them.
pub fn operations<'s>(
    context: &'s AnomalyContext<'_>,
    hits: &[FaultHit<'_>],
) -> Vec<&'s Operation> {
    if context.is_outage() {
        return Vec::from_iter(context.named.first().copied());
    }
    let missed = context.read.and_then(|read| {
        let change =
            context.acknowledged().find(|one| one.precedes(read) && one.function != "txn")?;
        Some(vec![change, read])
    });
    let last = &context.named[context.named.len().saturating_sub(TOLD_MAX)..];
    let mut told = missed.unwrap_or_else(|| last.to_vec());
    told.splice(..0, overlapping_increment(context));
    let unnamed = vanished(context, &told).or_else(|| troubled(context, hits));
    let unnamed = unnamed.or_else(|| rival(context, &told));
    let unnamed = unnamed.filter(|one| told.iter().all(|other| other.id != one.id));
    unnamed.into_iter().chain(told).collect()
}

/// If the anomaly names only reads of a counter: the last increment before them that has a [`rival`].
fn overlapping_increment<'s>(context: &'s AnomalyContext<'_>) -> Option<&'s Operation> {
    if !context.changes.is_empty() || !context.is_of_timing() {
        return None;
    }
    let read = context.read?;
    context.timeline.run.history.operations.iter().rfind(|one| {
        let is_counted = one.function == "increment" && one.key == read.key && one.is_ok();
        is_counted && one.precedes(read) && rival(context, &[one]).is_some()
    })
}

/// The first change that the first of these operations has shown, and the last one no longer does.
fn vanished<'s>(context: &'s AnomalyContext<'_>, told: &[&Operation]) -> Option<&'s Operation> {
    let [early, .., late] = told else { return None };
    let is_gone = |one: &&Operation| {
        (shows(context, early, one), shows(context, late, one)) == (Some(true), Some(false))
    };
    let all = context.timeline.run.history.operations.iter();
    all.filter(|one| early.precedes(late) && one.outcome != Outcome::Fail).find(is_gone)
}

/// Whether the result of an operation has the value of a change; `None` if it did not read its key.
fn shows(context: &AnomalyContext<'_>, read: &Operation, change: &Operation) -> Option<bool> {
    let has =
        |seen: &Value, value| seen == value || seen.as_list().is_some_and(|it| it.contains(value));
    if change.function != "txn" {
        let is_plain = matches!(change.function.as_str(), "add" | "write");
        let is_its = is_plain && read.is_ok() && context.only_reads(read) && read.key == change.key;
        return is_its.then(|| has(&read.result, &change.argument));
    }
    let of_write = |(key, value)| {
        steps(&read.result, true).find(|(own, _)| *own == key).map(|(_, seen)| has(seen, value))
    };
    steps(&change.argument, false).filter_map(of_write).min()
}

/// The keys and values of the reads of a transaction, or else of its other steps.
fn steps(transaction: &Value, are_reads: bool) -> impl Iterator<Item = (&Value, &Value)> {
    transaction.as_list().into_iter().flatten().filter_map(move |step| match step.as_list()? {
        [name, key, value] if (*name == "r".into()) == are_reads => Some((key, value)),
        _ => None,
    })
}

/// If the anomaly names only reads: the last change of their key before a disk lost data, or else the first one that a
/// client sent again during a needed fault.
fn troubled<'s>(context: &'s AnomalyContext<'_>, hits: &[FaultHit<'_>]) -> Option<&'s Operation> {
    if !context.changes.is_empty() {
        return None;
    }
    let read = context.named.first()?;
    let all = context.timeline.run.history.operations.iter();
    let mut changes = all.filter(|one| {
        one.key == read.key && !context.only_reads(one) && one.invoke < read.complete
    });
    if let Some(hit) = hits.iter().rfind(|hit| !hit.losses.is_empty()) {
        return changes.rfind(|one| one.invoke.ns <= hit.stop.ns);
    }
    let from_ns = first_fault_ns(context)?;
    changes.find(|one| attempts(one) > 1 && one.complete.ns >= from_ns)
}

/// If it needs at most delays, and only one change is told: the last one of its key that succeeded while that was open.
fn rival<'s>(context: &'s AnomalyContext<'_>, told: &[&Operation]) -> Option<&'s Operation> {
    let changes = Vec::from_iter(told.iter().filter(|one| !context.only_reads(one)));
    let [change] = changes[..] else { return None };
    if !context.is_of_timing() || change.function == "txn" {
        return None;
    }
    let is_rival = |other: &&Operation| {
        let is_open = !other.precedes(change) && !change.precedes(other);
        let has_changed =
            other.is_ok() && !context.only_reads(other) && other.result != false.into();
        other.id != change.id && other.key == change.key && has_changed && is_open
    };
    let all = context.timeline.run.history.operations.iter().filter(is_rival);
    all.max_by_key(|one| one.complete.ns)
}
