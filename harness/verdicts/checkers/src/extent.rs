//! Counts all violations of a guarantee. For a run that is shown, it also locates them, by running the checker again.

use rustc_hash::FxHashSet;
use wrack_guarantees::extent::end_ns;
pub use wrack_guarantees::extent::{Violated, excesses, violations, with_fewer_marks};
use wrack_history::extent::{Census, Extent, Mark, Violation};
use wrack_history::{Judgement, Operation, Settings};

use crate::consistency::linearizability::violations as of_linearizability;
use crate::{
    Code, EXCESSES, Evidence, LOST_WRITES, UNVERIFIED_WRITES, VIOLATIONS, by_code, level_names,
    profile,
};

/// A second run of these checkers would find nothing new.
const WITHOUT_CENSUS: [Code; 2] = [Code::Raft, Code::Seq];

/// Replaces the census of a judgement with the number of all its [`violations`].
pub fn counted(evidence: &Evidence<'_>, mut judgement: Judgement) -> Judgement {
    let census = distinct(std::mem::take(&mut judgement.census));
    if judgement.anomalies.is_empty() {
        return judgement;
    }
    let found = if judgement.code == Code::Lin {
        // The search for its other violations is too slow to repeat for every seed.
        let broken_keys = judgement.examined.get("broken keys").copied().unwrap_or(0);
        broken_keys.max(of_linearizability::stale_reads(evidence).len() as u64)
    } else {
        census.violations.len().max(census.anomalies.len()) as u64
    };
    let count = found.max(violations(&judgement));
    judgement.examined.insert(VIOLATIONS.into(), count);
    if census.excesses > 0 {
        judgement.examined.insert(EXCESSES.into(), census.excesses);
    }
    judgement
}

/// Counts all violations in the evidence. If it does not reproduce the judgement, only the anomalies count.
pub fn count(violated: Violated<'_>, evidence: &Evidence<'_>, settings: &Settings) -> Extent {
    with_fewer_marks(count_each(violated, evidence, settings))
}

/// Like [`count`], with one mark for each violation.
pub fn count_each(violated: Violated<'_>, evidence: &Evidence<'_>, settings: &Settings) -> Extent {
    let known = violations(violated.judgement);
    let recounted = recount(violated, evidence, settings).filter(|extent| extent.count >= known);
    recounted.unwrap_or_else(|| violated.lower_bound())
}

fn recount(violated: Violated<'_>, evidence: &Evidence<'_>, settings: &Settings) -> Option<Extent> {
    let code = violated.judgement.code.as_str();
    if code == Code::Lin {
        let census = distinct(of_linearizability::census(evidence, violated.judgement));
        return Some(violated.locate(&census.violations));
    }
    let is_level = level_names().any(|(_, level)| level == code);
    if is_level || profile(code).is_liveness || WITHOUT_CENSUS.contains(&Code::of(code)) {
        return None;
    }
    let guarantee = by_code(code)?;
    let mut again = guarantee.judge(evidence, settings);
    let census = distinct(std::mem::take(&mut again.census));
    if !has_same_anomalies(&again, violated.judgement) {
        return None;
    }
    if code == Code::Lost {
        return lost_writes(violated, &census.violations, evidence);
    }
    let is_complete = Violated { judgement: &again, ..violated }.has_found_all();
    if census.violations.len() >= census.anomalies.len().max(1) {
        return Some(Extent { is_complete, ..violated.locate(&census.violations) });
    }
    let extent = violated.locate(&census.anomalies);
    Some(Extent { is_complete, counts_anomalies: !is_complete, ..extent })
}

/// An operation counts once, however often a checker noted it.
fn distinct(mut census: Census) -> Census {
    let mut seen = FxHashSet::default();
    census.violations.retain(|violation| violation.operation.is_none_or(|id| seen.insert(id)));
    census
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
    of_linearizability::stale_reads(evidence).into_iter().map(mark).collect()
}

/// Explanations are ignored, because runners add to them.
fn has_same_anomalies(one: &Judgement, other: &Judgement) -> bool {
    let mut pairs = one.anomalies.iter().zip(&other.anomalies);
    one.anomalies.len() == other.anomalies.len()
        && pairs.all(|(one, other)| one.operations == other.operations && one.at_ns == other.at_ns)
}
