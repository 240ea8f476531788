//! The effects of operations, as the authority applied them, and the resulting order of versions.
//!
//! Several nodes may record one effect, because each replica applies it. Records with the same key
//! and position are the same effect; another position is another effect.
//!
//! A log can be truncated: an effect is undone when every node that recorded it has truncated its
//! log before that position, because a new leader has other entries there. The write is then lost,
//! and a repeated execution of the operation is no second effect. The end of a log after a restart
//! undoes nothing: other disks may hold the entries that this one lost.
//!
//! A running node can also reset its state. An effect that no node has any longer is then undone if its
//! operation has another effect that replaces it.

use std::collections::BTreeMap;

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use smallvec::SmallVec;
use wrack_history::fact::Reported;
use wrack_history::sort::OrderBy;
use wrack_history::{Exhibit, Fact, FactRecord, NodeIndex, SmolStr, Value};

/// One effect, regardless of the number of nodes that recorded it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Effect {
    pub operation: u64,
    pub key: SmolStr,
    pub value: Value,
    pub position: u64,
    /// The time of its first record.
    pub ns: u64,
    /// The node of its first record.
    pub node: NodeIndex,
    /// Whether all logs that contained it were truncated before it.
    pub undone: bool,
}

impl From<&Effect> for Exhibit {
    fn from(effect: &Effect) -> Self {
        let Effect { operation, key, value, position, ns, node, .. } = effect.clone();
        Self::Fact(FactRecord { ns, node, fact: Fact::Effect { operation, key, value, position } })
    }
}

/// All distinct effects, in the order of their first records.
pub(crate) fn effects(facts: &[FactRecord]) -> Vec<Effect> {
    let mut known = FxHashMap::<(u64, u64, &SmolStr), usize>::default();
    let mut logs = FxHashMap::<NodeIndex, RecordedLog>::default();
    let mut effects = Vec::<Effect>::new();
    let mut holders = Vec::<u32>::new();
    let mut discarded = Vec::new();
    for record in facts {
        match &record.fact {
            Fact::Effect { operation, key, value, position } => {
                let place = *known.entry((*operation, *position, key)).or_insert(effects.len());
                logs.entry(record.node).or_default().recorded.push((*position, place));
                holders.resize(holders.len().max(place + 1), 0);
                holders[place] += 1;
                if place == effects.len() {
                    let (operation, position, ns) = (*operation, *position, record.ns);
                    let (key, value) = (key.clone(), value.clone());
                    effects.push(Effect {
                        operation,
                        key,
                        value,
                        position,
                        ns,
                        node: record.node,
                        undone: false,
                    });
                }
            }
            Fact::Booted { .. } => logs.entry(record.node).or_default().boots = true,
            Fact::Truncated { from } => {
                for place in logs.entry(record.node).or_default().cut(*from) {
                    holders[place] -= 1;
                    effects[place].undone = holders[place] == 0;
                }
            }
            Fact::Reported(Reported::Reset) => {
                for place in logs.entry(record.node).or_default().cut(0) {
                    holders[place] -= 1;
                    discarded.push(place);
                }
            }
            _ => {}
        }
    }
    if !discarded.is_empty() {
        let held = effects.iter().zip(&holders).filter(|(_, holders)| **holders > 0);
        let held = FxHashSet::from_iter(held.map(|(effect, _)| effect.operation));
        for place in discarded {
            effects[place].undone = holders[place] == 0 && held.contains(&effects[place].operation);
        }
    }
    effects
}

/// The effects that one node recorded, by position.
#[derive(Default)]
struct RecordedLog {
    recorded: Vec<(u64, usize)>,
    /// Whether the next truncation only reports the end of the log after a restart.
    boots: bool,
}

impl RecordedLog {
    /// Truncates the log before `from`. Returns the effects that this removes.
    fn cut(&mut self, from: u64) -> Vec<usize> {
        if std::mem::take(&mut self.boots) {
            return Vec::new();
        }
        let undone = self.recorded.extract_if(.., |(position, _)| *position >= from);
        undone.map(|(_, place)| place).collect()
    }
}

/// The effects of each operation; usually there is only one.
pub(crate) fn by_operation<'a>(
    effects: impl IntoIterator<Item = &'a Effect>,
) -> FxHashMap<u64, SmallVec<&'a Effect, 1>> {
    let effects = effects.into_iter();
    let at_most = effects.size_hint().1.unwrap_or(0);
    let mut operations =
        FxHashMap::<u64, SmallVec<&Effect, 1>>::with_capacity_and_hasher(at_most, FxBuildHasher);
    for effect in effects {
        operations.entry(effect.operation).or_default().push(effect);
    }
    operations
}

/// The versions of each key in the order of the authority.
pub(crate) fn by_key<'a>(
    effects: impl IntoIterator<Item = &'a Effect>,
) -> BTreeMap<&'a SmolStr, Vec<&'a Effect>> {
    let mut keys = BTreeMap::<&SmolStr, Vec<&Effect>>::new();
    for effect in effects {
        keys.entry(&effect.key).or_default().push(effect);
    }
    for effects in keys.values_mut() {
        effects.order_by(|effect| effect.position);
    }
    keys
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord, SmolStr};

    use super::{by_key, by_operation, effects};
    use crate::support::story;

    #[test]
    fn an_effect_that_two_nodes_noted_is_one() {
        let facts = story::effects("k", &[(0, 7, 2), (1, 8, 1), (0, 7, 2), (0, 7, 3)]);
        let effects = effects(&facts);
        assert_eq!(effects.len(), 3);
        assert_eq!(by_operation(&effects)[&0].len(), 2);
        let positions: Vec<u64> =
            by_key(&effects)[&SmolStr::from("k")].iter().map(|e| e.position).collect();
        assert_eq!(positions, [1, 2, 3]);
    }

    fn check(facts: &[(u16, Fact)], undone: &[bool]) {
        let record =
            |(node, fact): &(u16, Fact)| FactRecord { ns: 0, node: *node, fact: fact.clone() };
        let facts: Vec<FactRecord> = facts.iter().map(record).collect();
        let found: Vec<bool> = effects(&facts).iter().map(|effect| effect.undone).collect();
        assert_eq!(found, undone);
    }

    fn effect(operation: u64, position: u64) -> Fact {
        Fact::Effect { operation, key: "k".into(), value: 1.into(), position }
    }

    #[test]
    fn a_retry_replaces_an_effect_that_its_only_node_has_discarded() {
        let reset = || (0, Fact::from(super::Reported::Reset));
        check(&[(0, effect(7, 2)), (1, effect(7, 3)), reset(), (0, effect(7, 3))], &[true, false]);
        check(&[(0, effect(7, 2)), reset(), (0, effect(7, 2)), (0, effect(7, 3))], &[false, false]);
    }

    #[test]
    fn an_effect_is_undone_when_all_nodes_that_recorded_it_truncate_it() {
        let cut = || Fact::Truncated { from: 5 };
        check(&[(0, effect(1, 4)), (0, effect(2, 5)), (0, cut())], &[false, true]);
        check(&[(0, effect(2, 5)), (1, effect(2, 5)), (0, cut())], &[false]);
        check(&[(0, effect(2, 5)), (1, effect(2, 5)), (0, cut()), (1, cut())], &[true]);
    }

    #[test]
    fn the_end_of_a_log_after_a_restart_undoes_nothing() {
        let cut = || Fact::Truncated { from: 5 };
        check(&[(0, effect(2, 5)), (0, Fact::Booted { boot: 1 }), (0, cut())], &[false]);
        check(&[(0, effect(2, 5)), (0, Fact::Booted { boot: 1 }), (0, cut()), (0, cut())], &[true]);
    }
}
