//! Places a guarantee's violations in time, and relates them to the faults of the run.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::extent::{Extent, Mark, Violation};
use wrack_history::fault::ResolvedFault;
use wrack_history::sort::OrderBy;
use wrack_history::{History, Judgement, Moment, Operation};

use crate::explanation::is_excess;
use crate::{Code, EXCESSES, LOST_WRITES, UNLISTED_ANOMALIES, VIOLATIONS};

/// With more violations than this, nearby ones share a mark.
const MARKS_MAX: u64 = 500;

/// The checkers that find every violation. For the others, one violation can hide another.
const EXHAUSTIVE: [Code; 26] = [
    Code::Agree,
    Code::Atom,
    Code::Aud,
    Code::Authz,
    Code::Block,
    Code::Cons,
    Code::Conv,
    Code::Crdt,
    Code::Drift,
    Code::Dup,
    Code::Exit,
    Code::Kst,
    Code::Log,
    Code::Miss,
    Code::Mono,
    Code::Ord,
    Code::Orph,
    Code::Over,
    Code::Phantom,
    Code::Raft,
    Code::Saga,
    Code::Sec,
    Code::Setfull,
    Code::Split,
    Code::Sum,
    Code::Uniq,
];

/// How many violations a checker found. Its judgement lists only the first few.
pub fn violations(judgement: &Judgement) -> u64 {
    let number = |what: &str| judgement.examined.get(what).copied();
    let anomalies = judgement.anomalies.len() as u64 + number(UNLISTED_ANOMALIES).unwrap_or(0);
    number(LOST_WRITES).or(number(VIOLATIONS)).unwrap_or(anomalies)
}

/// How many of the [`violations`] are an [excess](is_excess).
pub fn excesses(judgement: &Judgement) -> u64 {
    let listed = judgement.anomalies.iter().filter(|anomaly| is_excess(anomaly)).count();
    match listed {
        0 => 0,
        _ if listed == judgement.anomalies.len() => violations(judgement),
        _ => judgement.examined.get(EXCESSES).copied().unwrap_or(listed as u64),
    }
}

/// A violated guarantee, with the history and the faults of its run.
#[derive(Clone, Copy)]
pub struct Violated<'a> {
    /// The invalid judgement.
    pub judgement: &'a Judgement,
    /// The history with its recorded times.
    pub history: &'a History,
    pub faults: &'a [ResolvedFault],
}

impl Violated<'_> {
    /// What the judgement alone proves. It has the times of only the listed anomalies.
    pub fn lower_bound(self) -> Extent {
        let anomalies = Vec::from_iter(self.judgement.anomalies.iter().map(Violation::from));
        let extent = with_fewer_marks(self.locate(&anomalies));
        match self.judgement.examined.get(LOST_WRITES) {
            // The anomalies have the times of the final reads, which say nothing about the faults.
            Some(&count) => Extent { count, during_faults: Vec::new(), ..extent },
            None => Extent {
                count: violations(self.judgement),
                is_complete: self.judgement.examined.contains_key(VIOLATIONS)
                    && self.has_found_all(),
                counts_anomalies: true,
                ..extent
            },
        }
    }

    /// Whether the run has no violations besides those that the checker found.
    pub fn has_found_all(self) -> bool {
        let is_exhaustive = match Code::of(&self.judgement.code) {
            // A receive that timed out can hide a loss.
            Code::Queue => !self.history.operations.iter().any(Operation::is_info),
            code => EXHAUSTIVE.contains(&code),
        };
        is_exhaustive && self.judgement.reason.is_none()
    }

    /// The extent of these violations, with one mark for each.
    pub fn locate(self, violations: &[Violation]) -> Extent {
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
        extent.marks.order_by(|mark| (mark.ns, mark.operation));
        extent
    }
}

/// The same extent with a bounded number of marks, which a result can store.
pub fn with_fewer_marks(mut extent: Extent) -> Extent {
    merge_nearby(&mut extent.marks);
    extent
}

/// When an operation completed, or when it began if it never did.
pub fn end_ns(operation: &Operation) -> u64 {
    if operation.complete == Moment::NEVER { operation.invoke.ns } else { operation.complete.ns }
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
