//! The time until a change has reached all nodes that follow its source.

use std::collections::BTreeMap;

use wrack_history::{Fact, FactRecord, NodeIndex};

use super::{Observed, Wait};

/// At a quantile over all changes. A change that some node never gets counts until the end.
pub(super) fn to_all(facts: &[FactRecord], end_ns: u64, quantile: f64) -> Observed {
    let mut changes = BTreeMap::new();
    let mut followers = BTreeMap::<NodeIndex, Vec<(u64, u64)>>::new();
    for FactRecord { ns, node, fact } in facts {
        match fact {
            Fact::Effect { position, .. } => _ = changes.entry(*position).or_insert(*ns),
            Fact::Replicated { position } | Fact::Derived { offset: position, .. } => {
                let reached = followers.entry(*node).or_default();
                if reached.last().is_none_or(|(last, _)| last < position) {
                    reached.push((*position, *ns));
                }
            }
            _ => {}
        }
    }
    if changes.is_empty() || followers.is_empty() {
        return Observed::Nothing("no node reported which changes it has");
    }
    let waits = changes.iter().map(|(position, changed_ns)| {
        let last_ns = followers.values().try_fold(0, |last_ns, reached| {
            let (_, ns) = reached.get(reached.partition_point(|(had, _)| had < position))?;
            Some(last_ns.max(*ns))
        });
        Wait::between(*changed_ns, last_ns, end_ns)
    });
    match Observed::of_waits(waits, quantile) {
        Observed::Time { ns, events } => {
            Observed::Span { ns, beside: format!("{events} changes, {} nodes", followers.len()) }
        }
        unfinished => unfinished,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_node_decides_and_one_that_never_gets_a_change_counts_until_the_end() {
        let effect = Fact::Effect { operation: 0, key: "k".into(), value: 1.into(), position: 2 };
        let record = |ns, node, fact| FactRecord { ns, node, fact };
        let longest_ns = |last| {
            let has = |position| Fact::Replicated { position };
            let facts =
                [record(100, 0, effect.clone()), record(110, 1, has(3)), record(400, 2, has(last))];
            to_all(&facts, 1_000, 1.0).measured(false).map(|measured| measured.number)
        };
        assert_eq!([longest_ns(2), longest_ns(1)], [Some(300), Some(900)]);
    }
}
