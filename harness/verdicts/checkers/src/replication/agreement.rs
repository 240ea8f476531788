//! AGREE: all nodes learn the same change for a position of a key's history.
//!
//! Valid: two nodes learn the third change of `k` at different times.
//! ```text
//! n1  3: add 5 ── 4: add 1
//! n2  ─────────── 3: add 5
//! ```
//! Invalid, because they learn different changes:
//! ```text
//! n1  3: add 5 ── 4: add 1
//! n2  ─────────── 3: add 7
//! ```
//! Two other guarantees cover the rest: PHANTOM checks that the chosen change was proposed, DUP
//! that no operation is chosen twice.
//!
//! Source: Lamport, "Paxos Made Simple", 2001, section 2.1.

use std::collections::BTreeMap;

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, History, Judgement, SmolStr, duration};

use crate::explanation::Wording;
use crate::support::tally::KeepFirst;
use crate::support::words::{node, request_of};
use crate::{ANOMALIES_MAX, Guarantee, Invariant, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "AGREE",
        name: "agreement",
        doc: "For each position in a key's history, all nodes learn the same chosen change.\n\n\
              Each node records every change that it knows to be chosen, with its position. All \
              records for one position must name the same operation, regardless of node and \
              time.\n\n\
              Typical causes of a violation: an acceptor forgets its promises when it restarts; a \
              proposer does not continue with the value accepted under the highest ballot; two \
              majorities have no node in common.",
        parameters: &[],
    },
    judge: Judge::Facts(|| Box::<Agreement>::default()),
};

/// A change that a node knows to be chosen.
#[derive(Clone)]
struct Learned {
    operation: u64,
    record: FactRecord,
}

/// Two changes for one place.
struct Violation {
    key: SmolStr,
    place: u64,
    first: Learned,
    other: Learned,
}

#[derive(Default)]
struct Agreement {
    /// By key and position: the first record of the chosen change, and whether another one differs.
    chosen: BTreeMap<SmolStr, BTreeMap<u64, (Learned, bool)>>,
    learned: u64,
    violations: Vec<Violation>,
}

impl Invariant for Agreement {
    fn observe(&mut self, record: &FactRecord) {
        let Fact::Effect { operation, key, position, .. } = &record.fact else {
            return;
        };
        self.learned += 1;
        let learned = || Learned { operation: *operation, record: record.clone() };
        let of_key = self.chosen.entry(key.clone()).or_default();
        let (first, broken) = of_key.entry(*position).or_insert_with(|| (learned(), false));
        if first.operation != *operation && !std::mem::replace(broken, true) {
            let (key, first) = (key.clone(), first.clone());
            self.violations.push(Violation { key, place: *position, first, other: learned() });
        }
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        self.judgement_with_history(nodes, &History::default())
    }

    fn judgement_with_history(&mut self, nodes: &[SmolStr], history: &History) -> Judgement {
        let mut judgement = Judgement::new(GUARANTEE.info.code);
        judgement.examine("changes learned", self.learned);
        let places = self.chosen.values().map(|places| places.len() as u64);
        judgement.examine("places", places.sum());
        if self.learned == 0 {
            judgement.doubt("no node recorded a chosen change");
        }
        self.violations.iter().for_each(|found| judgement.census.note_at(found.other.record.ns));
        judgement.count_violations(self.violations.len() as u64);
        for violation in self.violations.iter().take(ANOMALIES_MAX) {
            let conflict = Conflict::between(&violation.other.record, &violation.first.record);
            judgement.contradict_with(violation.anomaly(nodes, history), conflict);
        }
        judgement
    }
}

impl Violation {
    fn anomaly(&self, nodes: &[SmolStr], history: &History) -> Anomaly {
        let Self { key, place, first, other } = self;
        let describe = |learned: &Learned| {
            let (node, at) =
                (node(nodes, learned.record.node), duration::seconds(learned.record.ns));
            format!("{node} learned {} at {at}", request_of(history, learned.operation))
        };
        let explanation = Wording::new(
            "Two values chosen",
            format!("for position {place} of {key}, {}, but {}", describe(first), describe(other)),
        );
        Anomaly {
            operations: vec![first.operation, other.operation],
            key: Some(key.clone()),
            at_ns: Some(other.record.ns),
            nodes: vec![first.record.node, other.record.node],
            ..explanation.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Fact;

    use super::GUARANTEE;
    use crate::support::story::facts;

    fn effect(operation: u64, key: &str, position: u64) -> Fact {
        Fact::Effect { operation, key: key.into(), value: 1.into(), position }
    }

    #[test]
    fn nodes_that_learn_the_same_changes_agree_and_each_key_has_its_own_history() {
        let recorded = [
            (0, 1, effect(7, "a", 1)),
            (0, 2, effect(8, "a", 2)),
            (1, 3, effect(7, "a", 1)),
            (1, 4, effect(9, "b", 1)),
        ];
        GUARANTEE.on("register", "").facts(facts(recorded)).accepts();
    }

    #[test]
    fn two_changes_for_one_place_are_an_anomaly() {
        // Each position is reported once.
        let recorded =
            [(0, 1, effect(7, "a", 3)), (1, 4, effect(8, "a", 3)), (2, 5, effect(8, "a", 3))];
        GUARANTEE.on("register", "").facts(facts(recorded)).rejects(
            "Two values chosen: for position 3 of a, n1 learned operation 7 at 0.001 s, but n2 \
             learned operation 8 at 0.004 s",
        );
    }

    #[test]
    fn nothing_chosen_is_unknown() {
        GUARANTEE.on("register", "").doubts("no node recorded a chosen change");
    }
}
