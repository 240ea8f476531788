//! LUPD: no read-modify-write operation overwrites another one that it has not read.
//!
//! Valid: each add returns the new sum, and the sums follow each other.
//! ```text
//! p1  |- add 1 = 1 -|                   final read = 2
//! p2                  |- add 1 = 2 -|
//! ```
//! Invalid, because both read 0 and wrote 1; one update is lost:
//! ```text
//! p1  |--- add 1 = 1 ---|               final read = 1
//! p2    |--- add 1 = 1 ---|
//! ```
//! A sum that is too large is a case for DUP if operations were retried or took effect twice.
//!
//! # When two updates have one base
//! A counter with only positive adds (or only negative ones) never returns to an earlier sum. So
//! two ok adds that started from the same sum have both replaced the same version. With both signs
//! a sum may recur, and the base is not judged. In a register, a value that only one operation can
//! have written is one version: two cas operations that replaced it have the same base.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::sequential::counter::is_increment;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::extent::Census;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings, SmolStr, Value};

use crate::explanation::Wording;
use crate::phrase::binding;
use crate::support::anomaly::{anomaly_of, named_key};
use crate::support::effects::by_operation;
use crate::support::final_reads::final_reads;
use crate::support::register::{found, left};
use crate::support::shapes::doubt_misfits;
use crate::support::tally::KeepFirst;
use crate::support::words::{count, done_at, reading, short};
use crate::{Evidence, Guarantee, Judge, Names};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "LUPD",
        name: "no lost updates",
        doc: "Concurrent read-modify-write operations on the same object do not overwrite each \
              other.\n\n\
              The final value of a counter includes every acknowledged add. It lies between two \
              sums: all ok adds with the negative adds of unknown outcome, and all ok adds with \
              the positive adds of unknown outcome. Also, no two successful updates start from the \
              same version: two adds that read the same sum of a counter that only grows, or two \
              cas operations that both replaced a value that was written once.\n\n\
              Typical causes of a violation: read-modify-write without a version check; a check \
              and a write that are not atomic; two owners after a failover; a repair that \
              overwrites concurrent writes.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let final_reads = final_reads(evidence);
    let doubled = doubled(evidence);
    for (&key, operations) in evidence.by_key() {
        let updates = operations.iter().filter(|operation| is_ok_update(operation)).count();
        judgement.examine("updates", updates as u64);
        judgement.examine("keys", 1);
        if let Some((anomaly, conflict)) =
            same_base(evidence.names(), operations, evidence.initial, &mut judgement.census)
        {
            judgement.keep_first(anomaly, conflict);
        }
        for read in final_reads.get(key).into_iter().flatten() {
            judgement.examine("final reads", 1);
            if evidence.model == "counter" {
                let sum = Sum::of(operations, read, evidence.initial);
                let is_doubled = sum.retried || doubled.contains(&read.key);
                if let Some(anomaly) = sum.too_small() {
                    judgement.keep_first(anomaly, sum.shortfall(evidence, operations));
                } else if let Some(anomaly) = sum.too_large().filter(|_| !is_doubled) {
                    judgement.keep_first(anomaly, Conflict::alone(*read));
                }
            }
        }
    }
    doubt_misfits(&mut judgement, evidence);
    if judgement.examined.get("updates").is_none_or(|updates| *updates == 0) {
        judgement.doubt("no counter increment or cas succeeded");
    }
    judgement
}

fn is_ok_update(operation: &Operation) -> bool {
    delta(operation).is_some_and(|_| operation.is_ok())
        || (operation.function == "cas" && found(operation).is_some())
}

/// The number that an operation adds to a counter.
fn delta(operation: &Operation) -> Option<i64> {
    is_increment(&operation.function).then(|| operation.argument.as_integer())?
}

/// Two ok updates of one key that started from one version.
fn same_base(
    names: Names<'_>,
    operations: &[&Operation],
    initial: &Value,
    census: &mut Census,
) -> Option<(Anomaly, Conflict)> {
    let mut bases = BTreeMap::<Value, &Operation>::new();
    let mut first = None;
    let one_way = is_one_way(operations);
    let mut times = times_left(operations);
    *times.entry(initial).or_default() += 1;
    for update in operations.iter().copied().filter(|operation| is_ok_update(operation)) {
        let base = match delta(update) {
            Some(_) if !one_way => None,
            Some(delta) => update
                .result
                .as_integer()
                .and_then(|sum| sum.checked_sub(delta))
                .map(Value::Integer),
            None => found(update).filter(|value| is_one_version(update, value, &times)).cloned(),
        };
        let Some(base) = base else {
            continue;
        };
        if let Some(other) = bases.insert(base.clone(), update) {
            census.note_operation(update.id);
            if first.is_some() {
                continue;
            }
            let explanation = Wording::new(
                "Lost update",
                format!(
                    "{} and {} both started from {}, so one overwrote the other",
                    names.noun(other),
                    names.noun(update),
                    binding(&update.key, &short(&base))
                ),
            )
            .with_proof(format!("{}, and {}", names.told(other), names.told(update)));
            let anomaly = Anomaly {
                operations: vec![other.id, update.id],
                key: named_key(&update.key),
                at_ns: Some(other.complete.ns.max(update.complete.ns)),
                ..explanation.into()
            };
            first = Some((anomaly, Conflict::of_rivals(other, update)));
        }
    }
    first
}

/// Whether all adds that may have taken effect have the same sign, and none is 0.
fn is_one_way(operations: &[&Operation]) -> bool {
    let happened = operations.iter().filter(|operation| operation.outcome != Outcome::Fail);
    let mut deltas = happened.filter_map(|operation| delta(operation)).peekable();
    let up = deltas.peek().is_some_and(|delta| *delta > 0);
    deltas.all(|delta| if up { delta > 0 } else { delta < 0 })
}

/// The number of operations that may have written each value.
fn times_left<'a>(operations: &[&'a Operation]) -> BTreeMap<&'a Value, u32> {
    let mut times = BTreeMap::new();
    let happened = operations.iter().filter(|operation| operation.outcome != Outcome::Fail);
    for value in happened.filter_map(|operation| left(operation)) {
        *times.entry(value).or_default() += 1;
    }
    times
}

/// Whether a value that a cas replaced identifies a single version. The initial value is a write.
fn is_one_version(cas: &Operation, value: &Value, times: &BTreeMap<&Value, u32>) -> bool {
    left(cas) != Some(value) && times.get(value).is_none_or(|times| *times <= 1)
}

/// What a final read of a counter returned, and the smallest and the largest possible value.
pub(crate) struct Sum<'a> {
    read: &'a Operation,
    value: Option<i128>,
    least: i128,
    most: i128,
    ok: usize,
    doubtful: usize,
    retried: bool,
}

impl<'a> Sum<'a> {
    /// An add is certain if it was acknowledged before the final read began. It is doubtful if it
    /// may have taken effect before the read completed. A read of nil means the initial value.
    pub fn of(operations: &[&Operation], read: &'a Operation, initial: &Value) -> Self {
        let initial = initial.as_integer().unwrap_or(0);
        let value = if read.result.is_nil() { Some(initial) } else { read.result.as_integer() };
        let (value, initial) = (value.map(i128::from), i128::from(initial));
        let (least, most) = (initial, initial);
        let mut sum = Self { read, value, least, most, ok: 0, doubtful: 0, retried: false };
        for add in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
            let Some(delta) = delta(add).map(i128::from) else {
                continue;
            };
            let attempts = add.details.as_ref().and_then(|details| details.attempts);
            sum.retried |= attempts.is_some_and(|attempts| attempts > 1);
            // A negative add that took effect once for each attempt is a case for DUP, not a loss.
            sum.least += delta.min(0) * i128::from(attempts.unwrap_or(1).saturating_sub(1));
            if add.precedes(read) {
                (sum.least, sum.most, sum.ok) = (sum.least + delta, sum.most + delta, sum.ok + 1);
            } else if !read.precedes(add) {
                sum.least += delta.min(0);
                sum.most += delta.max(0);
                sum.doubtful += 1;
            }
        }
        sum
    }

    /// An acknowledged add is missing.
    pub(crate) fn too_small(&self) -> Option<Anomaly> {
        (self.value? < self.least)
            .then(|| self.anomaly("Counter too low", &format!("at least {}", self.least)))
    }

    /// The conflict of a sum that is too small.
    pub fn shortfall(&self, evidence: &Evidence<'_>, operations: &[&Operation]) -> Conflict {
        let sum = self.read.result.as_integer().unwrap_or(0);
        Conflict::new(self.read, evidence.applied().missed_increment(operations, self.read, sum))
    }

    /// The fewest acknowledged adds whose loss explains a sum that is too small.
    pub(crate) fn missing_adds(&self, operations: &[&Operation]) -> usize {
        let certain = operations.iter().filter(|add| add.is_ok() && add.precedes(self.read));
        let mut deltas: Vec<i64> = certain.filter_map(|add| delta(add)).collect();
        deltas.sort_unstable();
        let mut lacking = self.value.map_or(0, |value| self.least - value);
        let is_needed = |delta: &&i64| {
            let is_needed = lacking > 0 && **delta > 0;
            lacking -= i128::from(**delta);
            is_needed
        };
        deltas.iter().rev().take_while(is_needed).count()
    }

    fn too_large(&self) -> Option<Anomaly> {
        (self.value? > self.most)
            .then(|| self.anomaly("Counter too high", &format!("at most {}", self.most)))
    }

    fn anomaly(&self, kind: &str, bound: &str) -> Anomaly {
        let Self { read, doubtful, .. } = self;
        let adds = count(self.ok, "increment");
        let explanation = Wording::new(
            kind,
            format!("the final read returned {}, expected {bound}", reading(read)),
        )
        .with_proof(format!(
            "{adds} acknowledged and {doubtful} with unknown outcome before the read at {}",
            done_at(read)
        ));
        anomaly_of(read, explanation)
    }
}

/// Keys with an operation that took effect twice: that violates DUP and is not a lost update.
fn doubled(evidence: &Evidence<'_>) -> BTreeSet<SmolStr> {
    let operations = by_operation(evidence.effects());
    let doubled = operations.values().filter(|effects| effects.len() > 1);
    doubled.map(|effects| effects[0].key.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::support::story::effects;

    #[test]
    fn sums_that_follow_each_other_are_valid() {
        let history = "p1 add  k 1  10..20 1
                       p2 add  k 1  11..21 2
                       p3 add  k 5  12..?
                       p5 add  k 9  12..13 fail
                       p4 read k -  100..110 7";
        GUARANTEE.on("counter", history).phases(50, 90, 120).accepts();
    }

    #[test]
    fn a_deleted_key_has_its_initial_value_again() {
        let history = "p1 cas    k [-,1] 1..2 true
                       p1 delete k -     3..4
                       p1 cas    k [-,2] 5..6 true";
        GUARANTEE.on("kv", history).accepts();
    }

    #[test]
    fn a_final_sum_below_the_acknowledged_adds_has_lost_one() {
        let history = "p1 add  k 1 10..20
                       p2 add  k 1 11..21
                       p3 add  k -5 12..?
                       p4 read k - 100..110 -4";
        GUARANTEE.on("counter", history).phases(50, 90, 120).rejects(
            "Counter too low: the final read returned k = -4, expected at least -3. Proof: 2 \
             increments acknowledged and 1 with unknown outcome before the read at 0.110 s",
        );
    }

    #[test]
    fn two_adds_from_one_sum_are_a_lost_update() {
        let history = "p1 add k 1 10..20 1
                       p2 add k 2 11..21 2";
        GUARANTEE.on("counter", history).rejects(
            "Lost update: add(1) by process 1 and add(2) by process 2 both started from k = 0, so \
             one overwrote the other. Proof: process 1's add(1) on k returned 1 at 0.020 s, and \
             process 2's add(2) on k returned 2 at 0.021 s",
        );
    }

    #[test]
    fn a_sum_that_may_recur_proves_nothing() {
        let history = "p1 add k 1 10..20 1
                       p2 add k -1 30..?
                       p3 add k 1 40..50 1";
        GUARANTEE.on("counter", history).accepts();
    }

    #[test]
    fn two_cas_of_one_version_are_a_lost_update() {
        let history = "p1 write k 1     10..20
                       p2 cas   k [1,2] 30..40 true
                       p3 cas   k [1,3] 31..41 true";
        GUARANTEE.on("cas-register", history).rejects(
            "Lost update: cas(1, 2) by process 2 and cas(1, 3) by process 3 both started from k = \
             1, so one overwrote the other. Proof: process 2's cas(1, 2) on k succeeded at 0.040 \
             s, and process 3's cas(1, 3) on k succeeded at 0.041 s",
        );
        let history = "p1 write k 1     10..20
                       p2 cas   k [1,2] 30..40 true
                       p9 write k 1     10..?
                       p3 cas   k [1,3] 31..41 true";
        GUARANTEE.on("cas-register", history).accepts();
    }

    #[test]
    fn a_sum_above_all_adds_is_left_to_dup_where_an_effect_is_doubled() {
        let history = "p1 add  k 1 10..20
                       p4 read k - 100..110 2";
        let case = GUARANTEE.on("counter", history).phases(50, 90, 120);
        case.rejects(
            "Counter too high: the final read returned k = 2, expected at most 1. Proof: 1 \
             increment acknowledged and 0 with unknown outcome before the read at 0.110 s",
        );
        case.facts(effects("k", &[(0, 1, 1), (0, 2, 2)])).accepts();
    }
}
