//! SEC: replicas with the same updates have the same state.
//!
//! Valid: both replicas finally have the updates a and b, and the same value.
//! ```text
//! n1  a ──▶ {a} = 1    b ──▶ {a, b} = 3
//! n2  b ──▶ {b} = 2    a ──▶ {a, b} = 3
//! ```
//! Invalid, because the value depends on the order of the updates:
//! ```text
//! n1  a ──▶ {a} = 1    b ──▶ {a, b} = 2
//! n2  b ──▶ {b} = 2    a ──▶ {a, b} = 1
//! ```
//! This is definition 2.3 of Shapiro et al. Unlike convergence, it needs no quiet period.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, Settings, SmolStr, duration};

use crate::explanation::Wording;
use crate::phrase::{binding, place};
use crate::replication::deliveries::{Deliveries, Updates};
use crate::replication::replica_value::value_behind;
use crate::support::anomaly::named_key;
use crate::support::contrast::contrast;
use crate::support::tally::KeepFirst;
use crate::support::words::{count, node, short};
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "SEC",
        name: "strong eventual consistency",
        doc: "Replicas that have received the same updates return the same values, at any instant \
              and for any order of the updates.\n\n\
              Each replica records the updates of an object that it has, and a digest of the value \
              that a client would read. Two equal sets of updates with different digests, on two \
              replicas or at two times on one, are an anomaly. A replica that lags behind has \
              another set of updates, and violates nothing.\n\n\
              Typical causes of a violation: a merge depends on the order of updates; replicas \
              break a tie differently; an operation is applied once per delivery; a remove does \
              not identify the adds that it removes.\n\n\
              Source: Shapiro et al., Conflict-Free Replicated Data Types, 2011.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let mut deliveries = Deliveries::default();
    let mut known = FxHashMap::<&SmolStr, FxHashMap<Updates, &FactRecord>>::default();
    let (mut compared, mut broken) = (0, FxHashSet::default());
    for record in evidence.facts {
        let has = deliveries.observe(record);
        let (Some(has), Fact::Delivered { key, .. }) = (has, &record.fact) else {
            continue;
        };
        judgement.examine("deliveries", 1);
        let sets = known.entry(key).or_default();
        let Some(earlier) = sets.get(has) else {
            sets.insert(has.clone(), record);
            continue;
        };
        compared += 1;
        let differs = digest(earlier) != digest(record);
        if differs && broken.insert(key) {
            let anomaly = anomaly(evidence, has.count() as usize, [earlier, record]);
            judgement.keep_first(anomaly, Conflict::between(record, *earlier).mutual());
        }
    }
    judgement.examine("equal sets compared", compared);
    if compared == 0 {
        judgement.doubt(
            "no two replicas ever had the same set of updates, so there was nothing to compare",
        );
    }
    judgement.observed = Some(format!("{} with different values", count(broken.len(), "key")));
    judgement
}

fn digest(record: &FactRecord) -> Option<u64> {
    match record.fact {
        Fact::Delivered { digest, .. } => Some(digest),
        _ => None,
    }
}

fn anomaly(evidence: &Evidence<'_>, updates: usize, [earlier, later]: [&FactRecord; 2]) -> Anomaly {
    let Fact::Delivered { key, updates: last, .. } = &later.fact else {
        unreachable!("deliveries are compared");
    };
    let name = |record: &FactRecord| node(evidence.nodes, record.node);
    let value = |record| value_behind(evidence.history, evidence.facts, record);
    let other = if earlier.node == later.node { "it earlier".to_owned() } else { name(earlier) };
    let values = match (value(later), value(earlier)) {
        (Some(value), Some(other_value)) => {
            let [value, other_value] = contrast(&value, &other_value);
            format!("{}, but {other} had {other_value}", binding(key, &value))
        }
        (Some(value), None) => {
            format!("{}, but {other} had a different value", binding(key, &short(&value)))
        }
        (None, Some(value)) => format!(
            "a different value{} from the {} that {other} had",
            place("of", key),
            short(&value)
        ),
        (None, None) => format!("one value{}, but {other} had another", place("of", key)),
    };
    let mut operations: Vec<u64> = last.iter().map(|update| update.operation).collect();
    operations.sort_unstable();
    operations.truncate(20);
    let mut nodes = vec![earlier.node, later.node];
    nodes.dedup();
    let explanation = Wording::new(
        "Replicas diverged",
        format!("after the same {}, {} had {values}", count(updates, "update"), name(later)),
    )
    .with_proof(format!(
        "{} reported its value at {}, and {} at {}",
        name(earlier),
        duration::seconds(earlier.ns),
        name(later),
        duration::seconds(later.ns)
    ));
    Anomaly { operations, key: named_key(key), at_ns: Some(later.ns), nodes, ..explanation.into() }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;
    use wrack_history::{Fact, FactRecord, Verdict};

    use super::GUARANTEE;
    use crate::replication::deliveries::testing::delivered;
    use crate::support::story::{Case, facts};

    fn case(facts: Vec<FactRecord>) -> Case<'static> {
        GUARANTEE.on("set", "").facts(facts)
    }

    #[test]
    fn the_same_updates_in_another_order_give_the_same_answer() {
        let both = |digest| {
            delivered(&[
                (0, 1, &[(0, 0)], 1),
                (1, 2, &[(1, 1)], 2),
                (0, 3, &[(1, 1)], 3),
                (1, 4, &[(0, 0)], digest),
            ])
        };
        case(both(3)).accepts();
        case(both(4)).rejects(
            "Replicas diverged: after the same 2 updates, n2 had one value of k, but n1 had \
             another. Proof: n1 reported its value at 0.003 s, and n2 at 0.004 s",
        );
    }

    #[test]
    fn a_repeated_delivery_must_not_change_the_value() {
        case(delivered(&[(0, 1, &[(0, 0)], 1), (0, 2, &[(0, 0)], 2)])).rejects(
            "Replicas diverged: after the same 1 update, n1 had one value of k, but it earlier \
             had another. Proof: n1 reported its value at 0.001 s, and n1 at 0.002 s",
        );
    }

    #[test]
    fn a_replica_that_lags_behind_is_no_anomaly() {
        case(delivered(&[(0, 1, &[(0, 0)], 1), (0, 2, &[(1, 0)], 2), (1, 3, &[(0, 0)], 1)]))
            .accepts();
        case(delivered(&[(0, 1, &[(0, 0)], 1), (1, 3, &[(1, 1)], 2)])).doubts(
            "no two replicas ever had the same set of updates, so there was nothing to compare",
        );
    }

    /// The definition: all pairs of the sets of updates that replicas had.
    fn is_broken(records: &[FactRecord]) -> bool {
        let mut sets = BTreeMap::<u16, BTreeSet<u64>>::new();
        let mut instants = Vec::new();
        for record in records {
            let set = sets.entry(record.node).or_default();
            match &record.fact {
                Fact::Booted { .. } => set.clear(),
                Fact::Delivered { updates, digest, .. } => {
                    set.extend(updates.iter().map(|update| update.operation));
                    instants.push((set.clone(), *digest));
                }
                _ => {}
            }
        }
        let pair = |(set, digest): &(BTreeSet<u64>, u64)| {
            instants.iter().any(|(other, value)| set == other && digest != value)
        };
        instants.iter().any(pair)
    }

    proptest! {
        #[test]
        fn the_checker_agrees_with_the_literal_definition(
            steps in prop::collection::vec((0..3_u16, 0..4_u64, 0..12_u8, 0..12_u8), 1..14),
        ) {
            let mut records = Vec::new();
            for (ms, (at, operation, boots, wrong)) in (1..).zip(steps) {
                if boots == 0 {
                    records.extend(facts([(at, ms, Fact::Booted { boot: 1 })]));
                }
                // In most steps the value depends only on the set of updates: it is constant.
                let digest = u64::from(wrong == 0);
                records.extend(delivered(&[(at, ms, &[(operation, 0)], digest)]));
            }
            let judgement = case(records.clone()).judge();
            prop_assert_eq!(judgement.verdict == Verdict::Invalid, is_broken(&records));
        }
    }
}
