//! MONO: durable versions never become older.
//!
//! Valid: the node restarts with the version that it had.
//! ```text
//! n1  k at 7 ── k at 9 ── crash ── k at 9 ── k at 10
//! ```
//! Invalid, because the disk contains an older version after the restart:
//! ```text
//! n1  k at 7 ── k at 9 ── crash ── k at 7
//! ```
//! The versions of different nodes may differ, because a copy may lag behind.

use std::collections::BTreeMap;

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::extent::Census;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, SmolStr, duration};

use crate::explanation::Wording;
use crate::support::tally::KeepFirst;
use crate::support::words::node;
use crate::{ANOMALIES_MAX, Guarantee, Invariant, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "MONO",
        name: "monotonic versions",
        doc: "The data on the disk of a node never becomes older.\n\n\
              A node records each version of a key, a log or a checkpoint when it becomes durable, \
              and the versions that it finds after a restart. For each node and resource these \
              versions never decrease, regardless of crashes and restores.\n\n\
              Typical causes of a violation: an old event overwrites a newer one; a disk reported \
              a sync that it did not do; a restore from a backup loses later changes; a version \
              counter starts again after a restart.",
        parameters: &[],
    },
    judge: Judge::Facts(|| Box::<Monotone>::default()),
};

#[derive(Clone, Copy)]
struct Durable {
    version: u64,
    ns: u64,
}

/// The first decrease of a version.
struct Violation {
    node: NodeIndex,
    resource: SmolStr,
    before: Durable,
    after: Durable,
}

#[derive(Default)]
struct Monotone {
    /// The highest version so far, and whether a lower one followed.
    known: BTreeMap<(NodeIndex, SmolStr), (Durable, bool)>,
    versions: u64,
    violations: Vec<Violation>,
    /// All violations, including those that repeat an earlier one.
    census: Census,
}

impl Invariant for Monotone {
    fn observe(&mut self, record: &FactRecord) {
        let Fact::Durable { resource, version } = &record.fact else {
            return;
        };
        self.versions += 1;
        let after = Durable { version: *version, ns: record.ns };
        let place = (record.node, resource.clone());
        let (highest, broken) = self.known.entry(place).or_insert((after, false));
        if highest.version <= after.version {
            *highest = after;
            return;
        }
        self.census.note_at(after.ns);
        if !std::mem::replace(broken, true) {
            let (node, resource, before) = (record.node, resource.clone(), *highest);
            self.violations.push(Violation { node, resource, before, after });
        }
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        let mut judgement = Judgement::new(GUARANTEE.info.code);
        judgement.examine("durable versions", self.versions);
        judgement.examine("resources", self.known.len() as u64);
        if self.versions == 0 {
            judgement.doubt("no node recorded a durable version");
        }
        judgement.observed = Some(format!(
            "{} of {} resources went back to an older version",
            self.violations.len(),
            self.known.len()
        ));
        judgement.census = self.census.clone();
        judgement.count_violations(self.census.violations.len() as u64);
        for violation in self.violations.iter().take(ANOMALIES_MAX) {
            judgement.contradict_with(violation.anomaly(nodes), violation.conflict());
        }
        judgement
    }
}

impl Violation {
    fn conflict(&self) -> Conflict {
        let record = |Durable { version, ns }| FactRecord {
            ns,
            node: self.node,
            fact: Fact::Durable { resource: self.resource.clone(), version },
        };
        Conflict::between(record(self.after), record(self.before))
    }

    fn anomaly(&self, nodes: &[SmolStr]) -> Anomaly {
        let Self { resource, before, after, .. } = self;
        let explanation = Wording::new(
            "Version went backwards",
            format!(
                "{} had version {} of {resource} on its disk at {}, but only version {} at {}",
                node(nodes, self.node),
                before.version,
                duration::seconds(before.ns),
                after.version,
                duration::seconds(after.ns)
            ),
        );
        Anomaly {
            key: Some(resource.clone()),
            at_ns: Some(after.ns),
            nodes: vec![self.node],
            ..explanation.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Fact, NodeIndex};

    use super::GUARANTEE;
    use crate::support::story::facts;

    fn durable(resource: &str, version: u64) -> Fact {
        Fact::Durable { resource: resource.into(), version }
    }

    #[test]
    fn versions_may_rise_and_stay_and_differ_between_nodes() {
        let recorded = [
            (0, 1, durable("k", 7)),
            (1, 2, durable("k", 3)),
            (0, 3, durable("k", 9)),
            (0, 4, Fact::Crashed),
            (0, 5, durable("k", 9)),
            (0, 6, durable("other", 1)),
        ];
        GUARANTEE.on("register", "").facts(facts(recorded)).accepts();
    }

    #[test]
    fn a_version_that_goes_back_over_a_restart_is_an_anomaly() {
        let recorded = [
            (0, 1, durable("k", 7)),
            (0, 3, durable("k", 9)),
            (0, 4, Fact::Crashed),
            (0, 5, durable("k", 7)),
        ];
        GUARANTEE.on("register", "").facts(facts(recorded)).rejects(
            "Version went backwards: n1 had version 9 of k on its disk at 0.003 s, but only \
             version 7 at 0.005 s",
        );
    }

    #[test]
    fn no_durable_version_is_unknown() {
        GUARANTEE.on("register", "").doubts("no node recorded a durable version");
    }

    proptest! {
        #![proptest_config(crate::cases(2_000))]

        /// Compares every pair.
        #[test]
        fn what_is_broken_is_what_some_pair_shows(
            recorded in prop::collection::vec((0..2u16, 0..2usize, 0..6u64), 1..10),
        ) {
            let resource = |place: usize| ["a", "b"][place];
            let mut broken = std::collections::BTreeSet::<(NodeIndex, usize)>::new();
            for (place, (node, one, version)) in recorded.iter().enumerate() {
                let same = |earlier: &&(u16, usize, u64)| (earlier.0, earlier.1) == (*node, *one);
                if recorded[..place].iter().filter(same).any(|earlier| earlier.2 > *version) {
                    broken.insert((*node, *one));
                }
            }
            let facts = facts((1..).zip(&recorded).map(|(ms, (node, one, version))| {
                (*node, ms, durable(resource(*one), *version))
            }));
            let judgement = GUARANTEE.on("register", "").facts(facts).judge();
            prop_assert_eq!(judgement.anomalies.len(), broken.len());
        }
    }
}
