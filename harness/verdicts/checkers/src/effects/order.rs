//! ORD: the changes of one key take effect in the same order everywhere.
//!
//! Valid: the second event arrives late, and the third takes effect after it.
//! ```text
//! source    a1 a2 a3
//! consumer  a1 ───── a2 a3
//! ```
//! Invalid, because the third event of `a` took effect before the second:
//! ```text
//! source    a1 a2 a3
//! consumer  a1 a3 ── a2
//! ```
//! # Recorded facts
//! There are two kinds of sources. A node that records `queued` is the source of a queue, and any
//! other node that records the `effect` of a queued operation is a consumer. A node that records
//! `effect`s is the source of the copies that record them as `derived`. If a key had the same value
//! twice, the value does not identify the change that a copy has applied: such a step is counted,
//! but not judged.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::extent::Census;
use wrack_history::{
    Anomaly, Conflict, Fact, FactRecord, History, Judgement, NodeIndex, SmolStr, Value, duration,
};

use crate::explanation::Wording;
use crate::phrase::place;
use crate::support::tally::KeepFirst;
use crate::support::words::{node, request_of};
use crate::{ANOMALIES_MAX, Guarantee, Invariant, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "ORD",
        name: "order per key",
        doc: "The changes of one key take effect in the same order at every consumer and in every \
              copy.\n\n\
              The order of the source is the order of its commits: that of its queue, or of its \
              changes. For each key at each consumer, a change that takes effect for the first \
              time comes after all changes that took effect before it. Changes of different keys \
              may overtake each other. A change that never takes effect violates \
              `no-missing-effects`, and one that takes effect twice violates \
              `no-duplicate-effects`.\n\n\
              Typical causes of a violation: two relays or consumers process the same key; the \
              partition is chosen at random and not by key; an event is redelivered or delayed \
              after its successor.",
        parameters: &[],
    },
    judge: Judge::Facts(|| Box::<Order>::default()),
};

/// A change that took effect at a consumer.
#[derive(Clone)]
struct Step {
    /// Its position in the order of the source, from 1.
    place: u64,
    operation: u64,
    record: FactRecord,
}

/// A change that took effect after one that follows it at the source.
struct Violation {
    node: NodeIndex,
    key: SmolStr,
    before: Step,
    after: Step,
}

#[derive(Default)]
struct Source {
    /// By operation: the node that queued it, and its position in the queue, from 1.
    queued: BTreeMap<u64, (NodeIndex, u64)>,
    /// By key and value: position and operation; `None` if several changes set this value.
    changes: BTreeMap<(SmolStr, Value), Option<(u64, u64)>>,
}

impl Source {
    fn queue(&mut self, node: NodeIndex, operation: u64) {
        let next = self.queued.len() as u64 + 1;
        self.queued.entry(operation).or_insert((node, next));
    }

    fn change(&mut self, key: &SmolStr, value: &Value, change: (u64, u64)) {
        let known = self.changes.entry((key.clone(), value.clone())).or_insert(Some(change));
        if known.is_some_and(|(place, _)| place != change.0) {
            *known = None;
        }
    }
}

#[derive(Default)]
struct Order {
    source: Source,
    /// The positions that took effect, by consumer.
    seen: BTreeMap<NodeIndex, BTreeSet<u64>>,
    /// By consumer and key: the change with the highest position, and whether a lower one followed.
    furthest: BTreeMap<(NodeIndex, SmolStr), (Step, bool)>,
    steps: u64,
    ambiguous: u64,
    violations: Vec<Violation>,
    /// All violations, including those that repeat an earlier one.
    census: Census,
}

impl Invariant for Order {
    fn observe(&mut self, record: &FactRecord) {
        match &record.fact {
            Fact::Queued { operation, .. } => self.source.queue(record.node, *operation),
            Fact::Effect { operation, key, value, position } => {
                match self.source.queued.get(operation).copied() {
                    Some((source, place)) if source != record.node => {
                        let step = Step { place, operation: *operation, record: record.clone() };
                        self.step(record.node, key, step);
                    }
                    _ => self.source.change(key, value, (*position, *operation)),
                }
            }
            Fact::Derived { key, value, .. } => {
                match self.source.changes.get(&(key.clone(), value.clone())).copied() {
                    Some(Some((place, operation))) => {
                        let step = Step { place, operation, record: record.clone() };
                        self.step(record.node, key, step);
                    }
                    Some(None) => self.ambiguous += 1,
                    None => {}
                }
            }
            _ => {}
        }
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        self.judgement_with_history(nodes, &History::default())
    }

    fn judgement_with_history(&mut self, nodes: &[SmolStr], history: &History) -> Judgement {
        let mut judgement = Judgement::new(GUARANTEE.info.code);
        judgement.examine("first effects", self.steps);
        judgement.examine("keys of consumers", self.furthest.len() as u64);
        if self.ambiguous > 0 {
            judgement.examine("values that a key had twice", self.ambiguous);
        }
        if self.steps == 0 {
            judgement.doubt("no consumer recorded an effect");
        }
        let (broken, all) = (self.violations.len(), self.furthest.len());
        judgement.observed = Some(format!("{broken} of {all} keys of consumers out of order"));
        judgement.census = self.census.clone();
        judgement.count_violations(self.census.violations.len() as u64);
        for violation in self.violations.iter().take(ANOMALIES_MAX) {
            let conflict = Conflict::between(&violation.after.record, &violation.before.record);
            judgement.contradict_with(violation.anomaly(nodes, history), conflict);
        }
        judgement
    }
}

impl Order {
    /// A change takes effect at a consumer, possibly not for the first time.
    fn step(&mut self, node: NodeIndex, key: &SmolStr, after: Step) {
        if !self.seen.entry(node).or_default().insert(after.place) {
            return;
        }
        self.steps += 1;
        let (furthest, broken) =
            self.furthest.entry((node, key.clone())).or_insert_with(|| (after.clone(), false));
        if furthest.place <= after.place {
            *furthest = after;
            return;
        }
        self.census.note_at(after.record.ns);
        if !std::mem::replace(broken, true) {
            let (key, before) = (key.clone(), furthest.clone());
            self.violations.push(Violation { node, key, before, after });
        }
    }
}

impl Violation {
    fn anomaly(&self, nodes: &[SmolStr], history: &History) -> Anomaly {
        let Self { key, before, after, .. } = self;
        let older = request_of(history, after.operation);
        let newer = request_of(history, before.operation);
        let explanation = Wording::new(
            "Out of order",
            format!(
                "{} applied {newer} before {older}{}, although {older} was committed first",
                node(nodes, self.node),
                place("on", key)
            ),
        )
        .with_proof(format!(
            "they took effect at {} and {}",
            duration::seconds(before.record.ns),
            duration::seconds(after.record.ns)
        ));
        Anomaly {
            operations: vec![after.operation, before.operation],
            key: Some(key.clone()),
            at_ns: Some(after.record.ns),
            nodes: vec![self.node],
            ..explanation.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;
    use wrack_history::Fact;

    use super::GUARANTEE;
    use crate::support::story::facts;

    fn queued(operation: u64) -> Fact {
        Fact::Queued { queue: "outbox".into(), operation }
    }

    fn effect(operation: u64, key: &str, value: i64, position: u64) -> Fact {
        Fact::Effect { operation, key: key.into(), value: value.into(), position }
    }

    fn derived(key: &str, value: i64) -> Fact {
        Fact::Derived { offset: 9, key: key.into(), value: value.into() }
    }

    #[test]
    fn keys_may_overtake_each_other_and_gaps_and_repetitions_are_not_judged() {
        let recorded = [
            (0, 1, queued(1)),
            (0, 2, queued(2)),
            (0, 3, queued(3)),
            (0, 4, queued(4)),
            (1, 5, effect(3, "b", 3, 1)),
            (1, 6, effect(1, "a", 1, 2)),
            // Operation 2 never takes effect, and 1 does so twice.
            (1, 7, effect(4, "a", 4, 3)),
            (1, 8, effect(1, "a", 1, 4)),
        ];
        GUARANTEE.on("set", "").facts(facts(recorded)).accepts();
    }

    #[test]
    fn an_event_that_is_overtaken_by_a_later_one_of_its_key_is_an_anomaly() {
        let recorded = [
            (0, 1, queued(1)),
            (0, 2, queued(2)),
            (1, 5, effect(2, "a", 2, 1)),
            (1, 6, effect(1, "a", 1, 2)),
        ];
        GUARANTEE.on("set", "").facts(facts(recorded)).rejects(
            "Out of order: n2 applied operation 2 before operation 1 on a, although operation 1 \
             was committed first. Proof: they took effect at 0.005 s and 0.006 s",
        );
    }

    #[test]
    fn a_copy_that_applies_an_older_change_later_is_an_anomaly() {
        let changes = [(0, 1, effect(1, "a", 5, 1)), (0, 2, effect(2, "a", 6, 2))];
        let in_order = [(1, 3, derived("a", 5)), (1, 4, derived("a", 6)), (1, 5, derived("a", 5))];
        let case = |steps: [_; 3]| {
            GUARANTEE.on("register", "").facts(facts(changes.clone().into_iter().chain(steps)))
        };
        // The last step repeats a change, so it does not count.
        case(in_order).accepts();
        let backwards = [(1, 3, derived("a", 6)), (1, 4, derived("a", 5)), (1, 5, derived("a", 5))];
        case(backwards).rejects(
            "Out of order: n2 applied operation 2 before operation 1 on a, although operation 1 \
             was committed first. Proof: they took effect at 0.003 s and 0.004 s",
        );
    }

    #[test]
    fn a_value_that_a_key_had_twice_is_not_judged() {
        let recorded = [
            (0, 1, effect(1, "a", 5, 1)),
            (0, 2, effect(2, "a", 6, 2)),
            (0, 3, effect(3, "a", 5, 3)),
            (1, 4, derived("a", 6)),
            (1, 5, derived("a", 5)),
        ];
        let judgement = GUARANTEE.on("counter", "").facts(facts(recorded)).judge();
        assert!(judgement.anomalies.is_empty());
        assert_eq!(judgement.examined["values that a key had twice"], 1);
    }

    #[test]
    fn no_consumer_is_unknown() {
        let recorded = [(0, 1, queued(1)), (0, 2, effect(1, "a", 1, 1))];
        GUARANTEE.on("set", "").facts(facts(recorded)).doubts("no consumer recorded an effect");
    }

    proptest! {
        #![proptest_config(crate::cases(2_000))]

        /// Compares every pair of first effects.
        #[test]
        fn the_sweep_agrees_with_a_check_of_all_pairs(
            recorded in prop::collection::vec((1..3u16, 1..7u64), 1..12),
        ) {
            let key = |operation: u64| ["a", "b"][operation as usize % 2];
            let mut firsts = Vec::new();
            for step in &recorded {
                if !firsts.contains(step) {
                    firsts.push(*step);
                }
            }
            let mut broken = BTreeSet::new();
            for (place, (node, operation)) in firsts.iter().enumerate() {
                let overtook = |earlier: &&(u16, u64)| {
                    earlier.0 == *node && key(earlier.1) == key(*operation) && earlier.1 > *operation
                };
                if firsts[..place].iter().any(|earlier| overtook(&earlier)) {
                    broken.insert((*node, key(*operation)));
                }
            }
            let source = (1..7).map(|operation| (0, 1, queued(operation)));
            let steps = (2..).zip(&recorded).map(|(ms, (node, operation))| {
                (*node, ms, effect(*operation, key(*operation), 0, ms))
            });
            let judgement =
                GUARANTEE.on("set", "").facts(facts(source.chain(steps))).judge();
            prop_assert_eq!(judgement.anomalies.len(), broken.len());
        }
    }
}
