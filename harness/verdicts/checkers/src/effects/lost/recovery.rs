//! Recoveries: the writes that a node finds on its disk after a restart.
//!
//! ```text
//! n1  ack 3 ─ ack 4 ─ ✗ ─ boot ─ recovered {3, 4}     valid
//! n1  ack 3 ─ ack 4 ─ ✗ ─ boot ─ recovered {3}        invalid: 4 is lost
//! ```

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::may_change;
use wrack_history::{
    Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, Operation, Outcome, SmolStr,
    duration,
};

use super::{Losses, hidden};
use crate::Evidence;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::tally::KeepFirst;
use crate::support::words::{count, list, node};

/// Judges every recovery.
pub(super) fn judge<'a>(
    evidence: &Evidence<'a>,
    judgement: &mut Judgement,
    losses: &mut Losses<'a>,
) {
    let recovered = |record: &FactRecord| matches!(record.fact, Fact::Recovered { .. });
    if !evidence.facts.iter().any(recovered) {
        return;
    }
    let mut recovery = Recovery::new(evidence);
    let mut survivors = None;
    for record in evidence.facts {
        match &record.fact {
            Fact::Acknowledged { operation } => recovery.acknowledge(record.node, *operation),
            Fact::Recovered { operations } => {
                judgement.examine("recoveries", 1);
                let mut missing = recovery.missing(record.node, operations);
                if missing.is_empty() {
                    continue;
                }
                let survivors = survivors.get_or_insert_with(|| hidden::survivors(evidence));
                let saved = saved_elsewhere(evidence, record.node, survivors);
                missing.retain(|write| saved.get(&write.id) != Some(&Saved::BeforeAcknowledgement));
                if missing.is_empty() {
                    continue;
                }
                let mut anomaly = anomaly(evidence, record, &missing);
                let conflict = Conflict::between(record, missing[0]);
                missing.retain(|write| !saved.contains_key(&write.id));
                if missing.is_empty() {
                    anomaly.explanation += "; the data survived only because it reached another node after the acknowledgement";
                }
                judgement.keep_first(anomaly, conflict);
                losses.add(&missing);
            }
            _ => (),
        }
    }
}

/// When another node first applied a write.
#[derive(PartialEq)]
enum Saved {
    /// The acknowledgement did not depend on the node's own disk.
    BeforeAcknowledgement,
    /// The write survived by luck.
    Afterwards,
}

/// The surviving writes that a node other than this one has applied.
fn saved_elsewhere(
    evidence: &Evidence<'_>,
    node: NodeIndex,
    survivors: &FxHashSet<u64>,
) -> FxHashMap<u64, Saved> {
    let mut acknowledged = FxHashSet::default();
    let mut saved = FxHashMap::default();
    for record in evidence.facts {
        match &record.fact {
            Fact::Acknowledged { operation } if record.node == node => {
                acknowledged.insert(*operation);
            }
            Fact::Effect { operation, .. }
                if record.node != node && survivors.contains(operation) =>
            {
                let when = if acknowledged.contains(operation) {
                    Saved::Afterwards
                } else {
                    Saved::BeforeAcknowledgement
                };
                saved.entry(*operation).or_insert(when);
            }
            _ => {}
        }
    }
    saved
}

struct Recovery<'a> {
    /// Whether each element must be present itself, so that a later write does not replace it.
    each_counts: bool,
    operations: FxHashMap<u64, &'a Operation>,
    /// The last position at which each operation took effect.
    positions: FxHashMap<u64, u64>,
    /// Elements that an operation removes or may have removed.
    removed: BTreeSet<(&'a SmolStr, &'a wrack_history::Value)>,
    /// The writes that each node has acknowledged, without those already reported as lost.
    acknowledged: BTreeMap<NodeIndex, Vec<&'a Operation>>,
}

impl<'a> Recovery<'a> {
    fn new(evidence: &Evidence<'a>) -> Self {
        let operations = &evidence.history.operations;
        let removes = operations.iter().filter(|operation| {
            wrack_guarantees::sequential::is_removal(operation)
                && operation.outcome != Outcome::Fail
        });
        let mut positions = FxHashMap::default();
        for effect in evidence.effects() {
            let last = positions.entry(effect.operation).or_insert(effect.position);
            *last = effect.position.max(*last);
        }
        Self {
            each_counts: evidence.is_set(),
            removed: removes.map(|remove| (&remove.key, &remove.argument)).collect(),
            operations: operations.iter().map(|operation| (operation.id, operation)).collect(),
            positions,
            acknowledged: BTreeMap::new(),
        }
    }

    fn acknowledge(&mut self, node: NodeIndex, operation: u64) {
        let Some(&operation) = self.operations.get(&operation) else {
            return;
        };
        // The outcome of a cas without a response is unknown: it may have been refused.
        let known = operation.function != "cas" || operation.is_ok();
        let removed = self.removed.contains(&(&operation.key, &operation.argument));
        if may_change(operation) && known && !(self.each_counts && removed) {
            self.acknowledged.entry(node).or_default().push(operation);
        }
    }

    /// The writes that the node had acknowledged and did not recover; each is reported once.
    fn missing(&mut self, node: NodeIndex, recovered: &[u64]) -> Vec<&'a Operation> {
        let found: FxHashSet<u64> = recovered.iter().copied().collect();
        let newest = self.newest(recovered);
        let acknowledged = self.acknowledged.remove(&node).unwrap_or_default();
        let is_there = |operation: &&Operation| {
            let position = self.positions.get(&operation.id);
            let replaced = match (position, newest.get(&operation.key)) {
                (Some(position), Some(newest)) => newest >= position,
                // It never took effect, so only a write that is not older can have replaced it.
                (None, Some(_)) => self.has_successor(operation, recovered),
                (_, None) => false,
            };
            found.contains(&operation.id) || (replaced && !self.each_counts)
        };
        let (there, missing) = acknowledged.into_iter().partition(is_there);
        self.acknowledged.insert(node, there);
        missing
    }

    fn has_successor(&self, write: &Operation, recovered: &[u64]) -> bool {
        let mut others = recovered.iter().rev().filter_map(|id| self.operations.get(id));
        others.any(|other| other.key == write.key && !other.precedes(write))
    }

    /// The highest recovered position of each key.
    fn newest(&self, recovered: &[u64]) -> BTreeMap<&'a SmolStr, u64> {
        let mut newest = BTreeMap::new();
        for id in recovered {
            let (Some(operation), Some(position)) =
                (self.operations.get(id), self.positions.get(id))
            else {
                continue;
            };
            let last = newest.entry(&operation.key).or_insert(*position);
            *last = (*last).max(*position);
        }
        newest
    }
}

fn anomaly(evidence: &Evidence<'_>, record: &FactRecord, missing: &[&Operation]) -> Anomaly {
    let what = match missing {
        [only] => request(only),
        _ => format!("{} and {}", request(missing[0]), count(missing.len() - 1, "other write")),
    };
    let (node, at) = (node(evidence.nodes, record.node), duration::seconds(record.ns));
    let nouns: Vec<String> = missing.iter().map(|write| evidence.names().keyed(write)).collect();
    let lost = if missing.len() == 1 { "it was" } else { "they were" };
    let same_key = missing.iter().all(|write| write.key == missing[0].key);
    let explanation = Wording::new(
        "Lost write",
        format!("{node} acknowledged {what}, but {lost} not on its disk after a restart"),
    )
    .with_proof(format!(
        "when it recovered at {at}, it lacked {}, and had no newer write",
        list(&nouns)
    ));
    Anomaly {
        operations: missing.iter().take(20).map(|write| write.id).collect(),
        key: Some(missing[0].key.clone()).filter(|key| same_key && !key.is_empty()),
        at_ns: Some(record.ns),
        nodes: vec![record.node],
        ..explanation.into()
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord};

    use crate::effects::lost::GUARANTEE;
    use crate::support::story::{effects, facts};

    fn recovery(acknowledged: &[u64], recovered: &[u64]) -> Vec<FactRecord> {
        let acknowledged = acknowledged.iter().map(|operation| {
            let fact = Fact::Acknowledged { operation: *operation };
            (0, 20, fact)
        });
        let recovered = Fact::Recovered { operations: recovered.to_vec() };
        let boot = [(0, 30, Fact::Crashed), (0, 40, Fact::Booted { boot: 1 }), (0, 41, recovered)];
        facts(acknowledged.chain(boot))
    }

    const ADDS: &str = "p1 add k 1 10..20
                        p2 add k 2 11..?
                        p3 add k 3 12..?";
    const WRITES: &str = "p1 write k 1 10..20
                          p2 write k 2 21..?";

    #[test]
    fn an_acknowledged_write_is_recovered() {
        let case =
            |recovered: &[u64]| GUARANTEE.on("set", ADDS).facts(recovery(&[0, 1], recovered));
        case(&[0, 1, 2]).accepts();
        case(&[0]).rejects(
            "Lost write: n1 acknowledged add(2) on k, but it was not on its disk after a restart. \
             Proof: when it recovered at 0.041 s, it lacked add(2) on k by process 2, and had no \
             newer write",
        );
    }

    #[test]
    fn a_register_may_be_recovered_with_a_newer_write() {
        let case = |recovered: &[u64]| {
            let mut facts = effects("k", &[(0, 1, 1), (1, 2, 2)]);
            facts.extend(recovery(&[0, 1], recovered));
            GUARANTEE.on("register", WRITES).facts(facts)
        };
        case(&[1]).accepts();
        case(&[0]).rejects(
            "Lost write: n1 acknowledged write(2) on k, but it was not on its disk after a \
             restart. Proof: when it recovered at 0.041 s, it lacked write(2) on k by process 2, \
             and had no newer write",
        );
    }

    #[test]
    fn a_node_may_lose_its_copy_of_a_write_that_another_node_had_already_saved() {
        let history = "p1 write k 1 10..20\np2 read k - 100..110 1";
        let mut saved = effects("k", &[(0, 1, 1)]);
        saved[0].node = 1;
        let judge =
            |facts| GUARANTEE.on("register", history).phases(50, 90, 120).facts(facts).judge();
        assert_eq!(judge([saved.clone(), recovery(&[0], &[])].concat()).anomalies, []);
        let late = judge([recovery(&[0], &[]), saved].concat());
        assert!(late.anomalies[0].to_string().contains("another node after the acknowledgement"));
        assert_eq!(late.observed.as_deref(), Some("0 lost"));
    }

    #[test]
    fn a_node_is_not_judged_by_the_acknowledgements_of_another() {
        let mut facts = recovery(&[0, 1], &[]);
        for record in facts.iter_mut().filter(|record| record.fact.kind() == "acknowledged") {
            record.node = 1;
        }
        GUARANTEE.on("set", ADDS).facts(facts).accepts();
    }
}
