//! The time that each update takes from the replica that accepted it to all others.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::fact::UpdateName;
use wrack_history::{Fact, FactRecord, NodeIndex, Run};

use super::Delay;
use super::copies::with_their_like;

/// When a replica first had an update, and in which of its boots it last reported it.
struct Held {
    first_ns: u64,
    boot: u32,
}

/// One delay for each update. An update that restarts have erased everywhere is lost, and not late.
pub(super) fn delays(run: &Run, facts: &[FactRecord]) -> Vec<Delay> {
    let mut all = BTreeMap::<UpdateName, BTreeMap<NodeIndex, Held>>::new();
    let (mut boots, mut reporters) = (BTreeMap::<NodeIndex, u32>::new(), BTreeSet::new());
    for FactRecord { ns, node, fact } in facts {
        match fact {
            Fact::Booted { boot } => _ = boots.insert(*node, *boot),
            Fact::Delivered { updates, .. } => {
                reporters.insert(*node);
                let boot = *boots.entry(*node).or_default();
                for update in updates {
                    let held = all.entry(*update).or_default().entry(*node);
                    held.or_insert(Held { first_ns: *ns, boot }).boot = boot;
                }
            }
            _ => {}
        }
    }
    let replicas = with_their_like(reporters, run);
    let delay = |holders: &BTreeMap<NodeIndex, Held>| {
        let from_ns = holders.values().map(|held| held.first_ns).min()?;
        let arrivals = replicas.iter().map(|node| Some(holders.get(node)?.first_ns));
        let exists = holders.iter().any(|(node, held)| boots[node] == held.boot);
        Some(Delay::until_all(from_ns, arrivals)).filter(|delay| exists || delay.to_ns.is_some())
    };
    all.values().filter_map(delay).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_waits_for_every_replica_unless_a_restart_has_erased_it() {
        let has = |sequence| {
            let updates = vec![UpdateName { origin: 0, sequence, operation: sequence }];
            Fact::Delivered { key: "k".into(), updates, digest: 0 }
        };
        let boot = Fact::Booted { boot: 1 };
        let facts = [(1, 0, has(1)), (3, 1, has(1)), (4, 0, has(2)), (5, 0, boot), (6, 0, has(3))]
            .map(|(ns, node, fact)| FactRecord { ns, node, fact });
        let with = |third: &str| {
            let nodes = vec!["region-1".into(), "region-2".into(), third.into()];
            delays(&Run { nodes, ..Run::default() }, &facts)
        };
        assert_eq!(with("gateway"), [Delay::new(1, Some(3)), Delay::new(6, None)]);
        assert_eq!(with("region-3"), [Delay::new(1, None), Delay::new(6, None)]);
    }
}
