//! Counts and locates all violations of a guarantee, by running its checker again. Only runs that are shown need this.

pub(crate) mod census;

use rustc_hash::FxHashSet;
pub use wrack_guarantees::extent::{Violated, with_fewer_marks};
use wrack_guarantees::extent::{Violation, end_ns};
use wrack_history::extent::{Extent, Mark};
use wrack_history::{Judgement, Operation, Settings};

use crate::consistency::linearizability::violations;
use crate::{Evidence, LOST_WRITES, UNVERIFIED_WRITES, by_code, level_names, profile};

/// The checkers that make exactly one anomaly for each violation.
const WITH_ALL_ANOMALIES: [&str; 10] =
    ["AUD", "AUTHZ", "CONV", "DUP", "EXIT", "MISS", "ORPH", "PHANTOM", "SAGA", "SUM"];
/// The checkers that report each violation to the census.
const WITH_ALL_VIOLATIONS: [&str; 5] = ["AGREE", "KST", "MONO", "OVER", "SPLIT"];
/// A second run of these checkers would find nothing new.
const WITHOUT_CENSUS: [&str; 5] = ["DRIFT", "QUEUE", "RAFT", "SEC", "SEQ"];

/// Counts all violations in the evidence. If it does not reproduce the judgement, only the anomalies count.
pub fn count(violated: Violated<'_>, evidence: &Evidence<'_>, settings: &Settings) -> Extent {
    with_fewer_marks(count_each(violated, evidence, settings))
}

/// Like [`count`], with one mark for each violation.
pub fn count_each(violated: Violated<'_>, evidence: &Evidence<'_>, settings: &Settings) -> Extent {
    recount(violated, evidence, settings).unwrap_or_else(|| violated.lower_bound())
}

fn recount(violated: Violated<'_>, evidence: &Evidence<'_>, settings: &Settings) -> Option<Extent> {
    let code = violated.judgement.code.as_str();
    if code == "LIN" {
        let ((), census) = census::take(|| violations::note_all(evidence, violated.judgement));
        let is_better = census.violations.len() >= violated.judgement.anomalies.len();
        return is_better.then(|| violated.locate(&census.violations));
    }
    let is_level = level_names().any(|(_, level)| level == code);
    if is_level || profile(code).is_liveness || WITHOUT_CENSUS.contains(&code) {
        return None;
    }
    let guarantee = by_code(code)?;
    let (again, mut census) = census::take(|| guarantee.judge(evidence, settings));
    if !has_same_anomalies(&again, violated.judgement) {
        return None;
    }
    let mut seen = FxHashSet::default();
    census.violations.retain(|violation| violation.operation.is_none_or(|id| seen.insert(id)));
    if code == "LOST" {
        return lost_writes(violated, &census.violations, evidence);
    }
    let is_decided = again.reason.is_none();
    if census.violations.len() >= census.anomalies.len().max(1) {
        let is_complete = is_decided && WITH_ALL_VIOLATIONS.contains(&code);
        return Some(Extent { is_complete, ..violated.locate(&census.violations) });
    }
    let has_all = WITH_ALL_ANOMALIES.contains(&code);
    (census.anomalies.len() >= again.anomalies.len()).then(|| Extent {
        is_complete: is_decided && has_all,
        counts_anomalies: !has_all,
        ..violated.locate(&census.anomalies)
    })
}

/// `None` if the checker cannot name the lost writes, as for a counter.
fn lost_writes(
    violated: Violated<'_>,
    writes: &[Violation],
    evidence: &Evidence<'_>,
) -> Option<Extent> {
    let Judgement { examined, reason, .. } = violated.judgement;
    if (writes.len() as u64) < examined.get(LOST_WRITES).copied().unwrap_or(1) {
        return None;
    }
    // Only a run of Wrack counts the writes whose loss a later write could hide.
    let is_verified = evidence.phases.quiet_end_ns > 0 && !examined.contains_key(UNVERIFIED_WRITES);
    let is_sum = matches!(evidence.model, "counter" | "cart");
    let is_complete = is_verified && !is_sum && reason.is_none();
    Some(Extent { is_complete, ..violated.locate(writes) })
}

/// A mark at the end of each read that returned outdated data, which linearizability forbids.
pub fn stale_reads(evidence: &Evidence<'_>) -> Vec<Mark> {
    let mark = |read: &Operation| Mark { ns: end_ns(read), operation: Some(read.id), count: 1 };
    violations::stale_reads(evidence).into_iter().map(mark).collect()
}

/// Explanations are ignored, because runners add to them.
fn has_same_anomalies(one: &Judgement, other: &Judgement) -> bool {
    let mut pairs = one.anomalies.iter().zip(&other.anomalies);
    one.anomalies.len() == other.anomalies.len()
        && pairs.all(|(one, other)| one.operations == other.operations && one.at_ns == other.at_ns)
}
