//! Writes whose loss the final reads cannot show, for example because a later write replaced the value.
//!
//! What the nodes recorded decides whether such a write survived. If they recorded too little, the write is
//! *unverified*, and the number of lost writes is a lower bound.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::{
    is_acknowledged_change, is_declined_delete, is_removal, may_change,
};
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Fact, Judgement, Operation, Outcome, Value};

use super::lineage::{self, Fate};
use super::{Losses, UNVERIFIED_WRITES, adds};
use crate::Evidence;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::named_key;
use crate::support::changes::Kind;
use crate::support::final_reads::final_reads;
use crate::support::register::left;
use crate::support::words::{count, done_at};

/// Adds the losses that only the nodes' records show, and counts the writes that stay unverified.
pub(super) fn judge<'a>(
    evidence: &Evidence<'a>,
    is_causal: bool,
    judgement: &mut Judgement,
    losses: &mut Losses<'a>,
) {
    let finals = final_reads(evidence);
    let mut hidden = Vec::new();
    for (key, operations) in evidence.by_key() {
        let read = finals.get(key).and_then(|reads| reads.last().copied());
        hidden.extend(not_shown(evidence, operations, read));
    }
    hidden.retain(|write| !losses.contains(write));
    if hidden.is_empty() {
        return;
    }
    let fates = if evidence.effects().is_empty() {
        delivered(evidence, is_causal)
    } else {
        lineage::fates(evidence, &finals)
    };
    let mut lost = Vec::new();
    let mut unverified = 0;
    for write in hidden {
        match fates.get(&write.id) {
            Some(Fate::Survived) => {}
            Some(Fate::Lost) => lost.push(write),
            Some(Fate::Unknown) | None => unverified += 1,
        }
    }
    losses.add(&lost);
    if unverified > 0 {
        judgement.examine(UNVERIFIED_WRITES, unverified);
    }
    if !lost.is_empty() && judgement.anomalies.is_empty() {
        lost.order_by(|write| write.complete);
        judgement.contradict_with(anomaly(&lost), Conflict::unmet(lost[0]));
    }
}

/// The writes that are known to be part of the final state.
pub(super) fn survivors(evidence: &Evidence<'_>) -> FxHashSet<u64> {
    let finals = final_reads(evidence);
    let fates = lineage::fates(evidence, &finals);
    let has_survived = |write: &&Operation| {
        finals.contains_key(&write.key) && fates.get(&write.id) == Some(&Fate::Survived)
    };
    evidence.history.operations.iter().filter(has_survived).map(|write| write.id).collect()
}

/// The acknowledged writes of a key that its final read does not prove to have survived.
fn not_shown<'a>(
    evidence: &Evidence<'a>,
    operations: &[&'a Operation],
    read: Option<&Operation>,
) -> Vec<&'a Operation> {
    let mut writes = operations.to_vec();
    writes.retain(|one| is_acknowledged_change(one) && !is_declined_delete(one));
    let Some(read) = read else { return writes };
    if evidence.model == "counter" {
        // An increment with an unknown outcome can make up for a lost one, and so can a lost decrement.
        let can_mask = |one: &&Operation| {
            may_change(one)
                && (one.outcome == Outcome::Info
                    || one.argument.as_integer().is_some_and(i64::is_negative))
        };
        return if operations.iter().any(can_mask) { writes } else { Vec::new() };
    }
    let elements = FxHashSet::<&Value>::from_iter(read.result.as_list().unwrap_or_default());
    writes.retain(|write| {
        if adds(write) {
            return !elements.contains(&write.argument);
        }
        if evidence.is_set() && is_removal(write) {
            return elements.contains(&write.argument);
        }
        left(write) != Some(&read.result)
    });
    writes
}

/// The fates in a design whose replicas exchange updates. An update has survived if a replica that is still up has it.
fn delivered(evidence: &Evidence<'_>, is_causal: bool) -> FxHashMap<u64, Fate> {
    let mut fates = FxHashMap::default();
    let mut crashed = FxHashSet::default();
    for record in evidence.facts.iter().rev() {
        match &record.fact {
            Fact::Crashed => _ = crashed.insert(record.node),
            Fact::Delivered { updates, .. } if !crashed.contains(&record.node) => {
                fates.extend(updates.iter().map(|update| (update.operation, Fate::Survived)));
            }
            _ => {}
        }
    }
    if !fates.is_empty() && Kind::of(evidence).is_none() {
        fates.extend(outvoted(evidence, is_causal).into_iter().map(|id| (id, Fate::Unknown)));
    }
    fates
}

/// The writes of a last-writer-wins register that a replica received, while it kept the value of an earlier write.
fn outvoted(evidence: &Evidence<'_>, is_causal: bool) -> Vec<u64> {
    let writes = evidence.history.operations.iter().filter(|one| left(one).is_some());
    let writes = FxHashMap::from_iter(writes.map(|one| (one.id, one)));
    let mut writers = FxHashMap::default();
    let mut outvoted = Vec::new();
    for record in evidence.facts {
        let Fact::Delivered { key, updates, digest } = &record.fact else { continue };
        for update in updates {
            let Some(&write) = writes.get(&update.operation) else { continue };
            let kept: &Operation = writers.entry((key, *digest)).or_insert(write);
            let is_accepting = update.origin == record.node && updates.len() == 1;
            if (is_accepting || !is_causal) && kept.precedes(write) && left(kept) != left(write) {
                outvoted.push(write.id);
            }
        }
    }
    outvoted
}

fn anomaly(lost: &[&Operation]) -> Anomaly {
    let first = lost[0];
    let mut explanation = Wording::new(
        "Lost write",
        format!(
            "{} was acknowledged at {}, but the nodes continued from a state without it",
            request(first),
            done_at(first)
        ),
    );
    if let [_, .., last] = lost {
        let others = count(lost.len() - 1, "other write");
        explanation.proof =
            format!("that state also lacks {others} acknowledged by {}", done_at(last));
    }
    Anomaly {
        operations: lost.iter().take(5).map(|write| write.id).collect(),
        key: named_key(&first.key),
        at_ns: Some(first.complete.ns),
        ..explanation.into()
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Fact;
    use wrack_history::fact::Reported;

    use crate::effects::lost::{GUARANTEE, LOST_WRITES, UNVERIFIED_WRITES};
    use crate::support::story::facts;

    const WRITES: &str = "p1 write k 0 10..11
                          p1 write k 1 20..21
                          p1 write k 2 30..31
                          p1 write k 3 40..41
                          p2 read  k - 100..110 3";

    /// Records such as `a1@2`, where node a applies write 1 at position 2. The numbers of lost and unverified writes.
    #[track_caller]
    fn check(records: &str, expected: [u64; 2]) {
        let record = |(ms, word): (u64, &str)| {
            let fact = match word[1..].split_once('@') {
                Some((operation, position)) => Fact::Effect {
                    operation: operation.parse().unwrap(),
                    key: "k".into(),
                    value: operation.parse::<i64>().unwrap().into(),
                    position: position.parse().unwrap(),
                },
                None if word.ends_with("boots") => Fact::Booted { boot: 1 },
                None => Reported::Reset.into(),
            };
            (u16::from(word.as_bytes()[0] - b'a'), ms, fact)
        };
        let records = facts((0..).zip(records.split_whitespace()).map(record));
        let judgement = GUARANTEE.on("register", WRITES).phases(50, 90, 120).facts(records).judge();
        let number = |what| judgement.examined.get(what).copied().unwrap_or(0);
        assert_eq!([LOST_WRITES, UNVERIFIED_WRITES].map(number), expected);
        assert_eq!(judgement.anomalies.is_empty(), expected[0] == 0);
    }

    #[test]
    fn overwritten_writes_without_records_are_unverified() {
        check("", [0, 3]);
        check("a0@1 a2@2 a3@3", [0, 1]);
    }

    #[test]
    fn writes_survive_a_replay_and_a_handover() {
        check("a0@1 a1@3 a-boots a0@1 a1@3 a2@5 a3@6", [0, 0]);
        check("a0@1 a1@3 b2@5 a3@6", [0, 0]);
    }

    #[test]
    fn a_write_is_lost_if_its_position_is_used_again() {
        check("a0@1 a1@2 a2@3 b3@2", [2, 0]);
        check("a0@1 a1@2 a-boots a2@2 a3@3", [1, 0]);
        check("a0@1 b1@2 a2@2 b3@3", [1, 0]);
    }

    #[test]
    fn a_skipped_write_is_lost_only_if_the_node_records_all_its_effects() {
        check("a0@1 b0@1 a1@2 b2@3 b3@4", [0, 1]);
        check("b-resets a0@1 b0@1 a1@2 b2@3 b3@4", [1, 0]);
    }

    #[test]
    fn positions_without_an_order_prove_no_loss() {
        check("a0@0 a1@0 b2@0 b3@0", [0, 2]);
        // Positions can be timestamps, which arrive in any order and can tie.
        check("a0@1 a1@2 a2@1 a3@3", [0, 0]);
    }
}
