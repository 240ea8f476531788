//! Counts and locates all violations of a guarantee, by running its checker again. Only runs that are shown need this.

pub(crate) mod census;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::extent::{Extent, Mark};
use wrack_history::fault::ResolvedFault;
use wrack_history::{History, Judgement, Moment, Operation, Settings};

use self::census::Violation;
use crate::consistency::linearizability::violations;
use crate::{Evidence, LOST_WRITES, UNVERIFIED_WRITES, by_code, level_names, profile};

/// With more violations than this, nearby ones share a mark.
const MARKS_MAX: u64 = 500;
/// The checkers that make exactly one anomaly for each violation.
const WITH_ALL_ANOMALIES: [&str; 10] =
    ["AUD", "AUTHZ", "CONV", "DUP", "EXIT", "MISS", "ORPH", "PHANTOM", "SAGA", "SUM"];
/// The checkers that report each violation to the census.
const WITH_ALL_VIOLATIONS: [&str; 5] = ["AGREE", "KST", "MONO", "OVER", "SPLIT"];
/// A second run of these checkers would find nothing new.
const WITHOUT_CENSUS: [&str; 5] = ["DRIFT", "QUEUE", "RAFT", "SEC", "SEQ"];

/// A violated guarantee, with the history and the faults of its run.
#[derive(Clone, Copy)]
pub struct Violated<'a> {
    /// The invalid judgement.
    pub judgement: &'a Judgement,
    /// The history with its recorded times.
    pub history: &'a History,
    /// The faults of the run.
    pub faults: &'a [ResolvedFault],
}

impl Violated<'_> {
    /// Counts all violations in the evidence. If it does not reproduce the judgement, only the anomalies count.
    pub fn count(self, evidence: &Evidence<'_>, settings: &Settings) -> Extent {
        with_fewer_marks(self.count_each(evidence, settings))
    }

    /// Like [`Self::count`], with one mark for each violation.
    pub fn count_each(self, evidence: &Evidence<'_>, settings: &Settings) -> Extent {
        self.recount(evidence, settings).unwrap_or_else(|| self.lower_bound())
    }

    /// What the judgement alone proves.
    pub fn lower_bound(self) -> Extent {
        let anomalies = Vec::from_iter(self.judgement.anomalies.iter().map(Violation::from));
        let extent = with_fewer_marks(self.locate(&anomalies));
        match self.judgement.examined.get(LOST_WRITES) {
            // The anomalies have the times of the final reads, which say nothing about the faults.
            Some(&count) => Extent { count, during_faults: Vec::new(), ..extent },
            None => Extent { counts_anomalies: true, ..extent },
        }
    }

    fn recount(self, evidence: &Evidence<'_>, settings: &Settings) -> Option<Extent> {
        let code = self.judgement.code.as_str();
        if code == "LIN" {
            let ((), census) = census::take(|| violations::note_all(evidence, self.judgement));
            let is_better = census.violations.len() >= self.judgement.anomalies.len();
            return is_better.then(|| self.locate(&census.violations));
        }
        let is_level = level_names().any(|(_, level)| level == code);
        if is_level || profile(code).is_liveness || WITHOUT_CENSUS.contains(&code) {
            return None;
        }
        let guarantee = by_code(code)?;
        let (again, mut census) = census::take(|| guarantee.judge(evidence, settings));
        if !has_same_anomalies(&again, self.judgement) {
            return None;
        }
        let mut seen = FxHashSet::default();
        census.violations.retain(|violation| violation.operation.is_none_or(|id| seen.insert(id)));
        if code == "LOST" {
            return self.lost_writes(&census.violations, evidence);
        }
        let is_decided = again.reason.is_none();
        if census.violations.len() >= census.anomalies.len().max(1) {
            let is_complete = is_decided && WITH_ALL_VIOLATIONS.contains(&code);
            return Some(Extent { is_complete, ..self.locate(&census.violations) });
        }
        let has_all = WITH_ALL_ANOMALIES.contains(&code);
        (census.anomalies.len() >= again.anomalies.len()).then(|| Extent {
            is_complete: is_decided && has_all,
            counts_anomalies: !has_all,
            ..self.locate(&census.anomalies)
        })
    }

    /// `None` if the checker cannot name the lost writes, as for a counter.
    fn lost_writes(self, writes: &[Violation], evidence: &Evidence<'_>) -> Option<Extent> {
        let Judgement { examined, reason, .. } = self.judgement;
        if (writes.len() as u64) < examined.get(LOST_WRITES).copied().unwrap_or(1) {
            return None;
        }
        // Only a run of Wrack counts the writes whose loss a later write could hide.
        let is_verified =
            evidence.phases.quiet_end_ns > 0 && !examined.contains_key(UNVERIFIED_WRITES);
        let is_sum = matches!(evidence.model, "counter" | "cart");
        let is_complete = is_verified && !is_sum && reason.is_none();
        Some(Extent { is_complete, ..self.locate(writes) })
    }

    fn locate(self, violations: &[Violation]) -> Extent {
        let ids = FxHashSet::from_iter(violations.iter().filter_map(|found| found.operation));
        let named = self.history.operations.iter().filter(|operation| ids.contains(&operation.id));
        let operations = FxHashMap::from_iter(named.map(|operation| (operation.id, operation)));
        let mut extent = Extent {
            code: self.judgement.code.clone(),
            count: violations.len() as u64,
            during_faults: vec![0; self.faults.len()],
            ..Extent::default()
        };
        for violation in violations {
            extent.stale_reads += u64::from(violation.is_stale_read);
            let operation = violation.operation.and_then(|id| operations.get(&id).copied());
            let Some(ns) = violation.ns.or(operation.map(end_ns)) else { continue };
            extent.marks.push(Mark { ns, operation: violation.operation, count: 1 });
            let in_flight = operation.filter(|operation| end_ns(operation) >= ns);
            let from_ns = in_flight.map_or(ns, |operation| operation.invoke.ns);
            let mut is_outside = true;
            for (fault, count) in self.faults.iter().zip(&mut extent.during_faults) {
                let has_begun = fault.injected_ns.is_some_and(|injected_ns| injected_ns <= ns);
                if has_begun && fault.healed_ns.is_none_or(|healed_ns| from_ns <= healed_ns) {
                    *count += 1;
                    is_outside = false;
                }
            }
            extent.outside_faults += u64::from(is_outside);
        }
        extent.marks.sort_by_key(|mark| (mark.ns, mark.operation));
        extent
    }
}

/// A mark at the end of each read that returned outdated data, which linearizability forbids.
pub fn stale_reads(evidence: &Evidence<'_>) -> Vec<Mark> {
    let mark = |read: &Operation| Mark { ns: end_ns(read), operation: Some(read.id), count: 1 };
    violations::stale_reads(evidence).into_iter().map(mark).collect()
}

/// The same extent with a bounded number of marks, which a result can store.
pub fn with_fewer_marks(mut extent: Extent) -> Extent {
    merge_nearby(&mut extent.marks);
    extent
}

fn end_ns(operation: &Operation) -> u64 {
    if operation.complete == Moment::NEVER { operation.invoke.ns } else { operation.complete.ns }
}

/// Explanations are ignored, because runners add to them.
fn has_same_anomalies(one: &Judgement, other: &Judgement) -> bool {
    let mut pairs = one.anomalies.iter().zip(&other.anomalies);
    one.anomalies.len() == other.anomalies.len()
        && pairs.all(|(one, other)| one.operations == other.operations && one.at_ns == other.at_ns)
}

/// The last mark stays, so that the marks still show when the violations ended.
fn merge_nearby(marks: &mut Vec<Mark>) {
    if marks.len() as u64 <= MARKS_MAX {
        return;
    }
    let last = marks.pop().expect("there are many marks");
    let width_ns = (last.ns - marks[0].ns) / MARKS_MAX;
    marks.dedup_by(|mark, earlier| {
        let is_near = mark.ns - earlier.ns <= width_ns;
        if is_near {
            earlier.count += mark.count;
        }
        is_near
    });
    marks.push(last);
}
