//! Dates anomalies whose proof needs a later transaction.
//!
//! A cycle can depend on an order of writes that only a later read forces. The history is not wrong until that read, so an
//! anomaly is never dated before the first moment at which the history violates the level.

use wrack_history::verdict::Step as Shown;
use wrack_history::{Anomaly, Conflict, Moment, Operation, Outcome, Value};

use super::anomalies::title;
use super::finding::{Finding, Step};
use super::graph::Kind;
use super::transactions::{Access, Transactions};
use super::words;
use crate::support::words::Moments;

/// The history as it was known at a time. Open operations have an unknown outcome.
fn cut_off(operations: &[Operation], at_ns: u64) -> Vec<Operation> {
    let known = |operation: &Operation| {
        if operation.complete.ns <= at_ns {
            return operation.clone();
        }
        Operation {
            outcome: Outcome::Info,
            result: Value::Nil,
            complete: Moment::NEVER,
            ..operation.clone()
        }
    };
    operations.iter().filter(|operation| operation.invoke.ns <= at_ns).map(known).collect()
}

/// The operation whose completion first makes the history a violation, if that is after `at_ns`.
///
/// Also `None` if `violates` cannot decide a part. Bounds: the number of decisions is logarithmic in the distance to that operation.
pub(crate) fn later_proof(
    operations: &[Operation],
    at_ns: u64,
    violates: impl Fn(&[Operation]) -> Option<bool>,
) -> Option<&Operation> {
    let is_later = |operation: &&Operation| !operation.is_info() && operation.complete.ns > at_ns;
    let mut later = Vec::from_iter(operations.iter().filter(is_later));
    if later.is_empty() || violates(&cut_off(operations, at_ns))? {
        return None;
    }
    later.sort_unstable_by_key(|operation| operation.complete.ns);
    let mut low = 0;
    let mut high = later.len() - 1;
    // The proof is usually close, so the steps start small.
    while low < high {
        let probe = (2 * low).min(low.midpoint(high));
        if violates(&cut_off(operations, later[probe].complete.ns))? {
            high = probe;
        } else {
            low = probe + 1;
        }
    }
    Some(later[high])
}

/// Moves an anomaly to the completion of `proof`, and names that transaction if it read a key of the cycle.
pub fn postpone(
    history: &Transactions<'_>,
    finding: &Finding,
    proof: &Operation,
    anomaly: &mut Anomaly,
    conflict: &mut Conflict,
) {
    if anomaly.at_ns.is_none_or(|at_ns| at_ns >= proof.complete.ns) {
        return;
    }
    anomaly.at_ns = Some(proof.complete.ns);
    let reader = (0..history.len() as u32).find(|one| history.operation(*one).id == proof.id);
    let reads = reader.map_or(&[][..], |reader| history.reads.row(reader));
    let is_in_cycle = |read: &Access| finding.steps.iter().any(|step| step.key == Some(read.key));
    if !reads.iter().any(is_in_cycle) {
        return;
    }
    if !anomaly.operations.contains(&proof.id) {
        anomaly.operations.push(proof.id);
        if let Some(counterexample) = &mut anomaly.counterexample {
            let text = words::whole(history.names, proof, Some(Moments::of([proof]))).into();
            counterexample.operations.push(Shown { id: proof.id, text });
        }
    }
    let name = words::name(proof);
    let Some((step, read)) = stale_read(history, finding, proof, reads) else {
        anomaly.extend_proof(&format!("the history shows no violation until {name} completes"));
        return;
    };
    let missed = history.operation(step.from);
    let value = history.versions[read.version as usize].value;
    let found = words::version(history.style, history.keys[read.key as usize], value);
    let others = finding.steps.iter().filter(|other| *other != step);
    let reasons = Vec::from_iter(others.map(|other| words::reason(history, other)));
    let overwriter = words::name(missed);
    anomaly.kind = Some(title(&finding.kind).into());
    anomaly.explanation = format!("{name} read {found} after {overwriter} had overwritten it");
    anomaly.proof = Some(format!(
        "{}; so {}'s write is older than {overwriter}'s, and {overwriter} had completed before \
         {name} was invoked",
        reasons.join("; "),
        words::name(history.operation(step.to)),
    ));
    *conflict = Conflict::between(proof, missed);
}

/// The step that a read forces by returning an overwritten version, if all other steps of the cycle hold without any choice.
fn stale_read<'f>(
    history: &Transactions<'_>,
    finding: &'f Finding,
    reader: &Operation,
    reads: &[Access],
) -> Option<(&'f Step, Access)> {
    let is_certain = |step: &&Step| matches!(step.kind, Kind::WriteRead | Kind::RealTime);
    let uncertain = Vec::from_iter(finding.steps.iter().filter(|step| !is_certain(step)));
    let [step] = uncertain[..] else { return None };
    let is_stale = step.kind == Kind::Forced
        && finding.kind.ends_with("-realtime")
        && history.operation(step.from).precedes(reader);
    if !is_stale {
        return None;
    }
    let is_overwritten =
        |read: &&Access| step.key == Some(read.key) && history.writer(read.version) == step.to;
    reads.iter().find(is_overwritten).map(|read| (step, *read))
}
