//! The updates of each object that each replica has delivered, by the facts `delivered`.
//!
//! A replica that restarts begins without updates, and records those that it finds on its disk.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::set::Elements;
use wrack_history::fact::UpdateName;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};

/// A set of updates of one object, by their numbers.
pub(crate) type Updates = Elements;

#[derive(Clone, Debug)]
pub(crate) struct Update {
    pub name: UpdateName,
    /// The updates that the accepting replica had before; `None` if that replica recorded no
    /// delivery of it first.
    pub past: Option<Updates>,
}

/// The updates of one object, and the set that each replica has.
#[derive(Default)]
pub(crate) struct Object {
    /// By number, in the order of their first records.
    pub updates: Vec<Update>,
    numbers: FxHashMap<UpdateName, usize>,
    at: BTreeMap<NodeIndex, Updates>,
}

#[derive(Default)]
pub(crate) struct Deliveries(pub FxHashMap<SmolStr, Object>);

impl Deliveries {
    /// Collects all deliveries of these facts.
    pub fn of(facts: &[FactRecord]) -> Self {
        let mut deliveries = Self::default();
        for record in facts {
            deliveries.observe(record);
        }
        deliveries
    }

    /// Processes the next fact. After a delivery, returns the replica's updates of the object.
    pub fn observe(&mut self, record: &FactRecord) -> Option<&Updates> {
        match &record.fact {
            Fact::Booted { .. } => {
                for object in self.0.values_mut() {
                    object.at.remove(&record.node);
                }
                None
            }
            Fact::Delivered { key, updates, .. } => {
                Some(self.0.entry(key.clone()).or_default().deliver(record, updates))
            }
            _ => None,
        }
    }
}

impl Object {
    fn deliver(&mut self, record: &FactRecord, names: &[UpdateName]) -> &Updates {
        let has = self.at.entry(record.node).or_default();
        for name in names {
            let next = self.updates.len();
            let number = *self.numbers.entry(*name).or_insert(next);
            if number == next {
                let past = (record.node == name.origin).then(|| has.clone());
                self.updates.push(Update { name: *name, past });
            }
            has.insert(number as u32);
        }
        has
    }

    /// Whether the replica that made `update` already had `other`.
    pub fn has_seen(&self, update: usize, other: usize) -> bool {
        self.updates[update].past.as_ref().is_some_and(|past| past.has(other as u32))
    }

    /// The numbers of the updates that an operation caused.
    pub fn of_operation(&self, operation: u64) -> impl Iterator<Item = usize> {
        let same = move |(number, update): (usize, &Update)| {
            (update.name.operation == operation).then_some(number)
        };
        self.updates.iter().enumerate().filter_map(same)
    }
}

#[cfg(test)]
pub(crate) mod testing {
    use wrack_history::fact::UpdateName;
    use wrack_history::{Fact, FactRecord, NodeIndex};

    use crate::support::story::facts;

    /// A delivery: node, milliseconds, operations with the nodes that accepted them, digest.
    pub type Delivery<'a> = (NodeIndex, u64, &'a [(u64, NodeIndex)], u64);

    /// Deliveries of the object `k`. The number of an update is that of its operation.
    pub fn delivered(all: &[Delivery<'_>]) -> Vec<FactRecord> {
        facts(all.iter().map(|(node, ms, updates, digest)| {
            let name = |(operation, origin): &(u64, NodeIndex)| UpdateName {
                origin: *origin,
                sequence: *operation,
                operation: *operation,
            };
            let updates = updates.iter().map(name).collect();
            (*node, *ms, Fact::Delivered { key: "k".into(), updates, digest: *digest })
        }))
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Fact;

    use super::testing::delivered;
    use super::{Deliveries, Updates};
    use crate::support::story::facts;

    #[test]
    fn an_update_has_seen_what_its_replica_had() {
        let recorded =
            delivered(&[(0, 1, &[(0, 0)], 7), (1, 2, &[(1, 1)], 8), (0, 3, &[(1, 1)], 9)]);
        let later = delivered(&[(0, 4, &[(2, 0)], 10)]);
        let deliveries = Deliveries::of(&[recorded, later].concat());
        let object = &deliveries.0["k"];
        let seen = |update, other| object.has_seen(update, other);
        assert!(seen(2, 0) && seen(2, 1) && !seen(1, 0) && !seen(0, 0));
    }

    #[test]
    fn a_restarted_replica_has_only_the_updates_that_it_records_again() {
        let first = delivered(&[(0, 1, &[(0, 0)], 7), (0, 2, &[(1, 0)], 8)]);
        let boot = facts([(0, 3, Fact::Booted { boot: 1 })]);
        let again = delivered(&[(0, 4, &[(1, 0)], 7), (0, 5, &[(2, 0)], 9)]);
        let deliveries = Deliveries::of(&[first, boot, again].concat());
        assert!(!deliveries.0["k"].has_seen(2, 0) && deliveries.0["k"].has_seen(2, 1));
    }

    #[test]
    fn sets_of_updates_are_equal_if_their_members_are() {
        let (mut one, mut other) = (Updates::default(), Updates::default());
        [1, 200].iter().for_each(|number| _ = one.insert(*number));
        [200, 1, 1].iter().for_each(|number| _ = other.insert(*number));
        assert_eq!(one, other);
        assert!(one.has(200) && !one.has(199) && one.count() == 2);
    }
}
