//! Measures caches and read replicas: hits and misses, and the lag of replicas.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use wrack_history::{Fact, FactRecord, History, NodeIndex, Operation, SmolStr, Value};

use super::Wait;

/// The measurements of the caches and replicas of a run.
#[derive(Default)]
pub(super) struct Caches {
    /// Read attempts that reached a cache.
    pub cache_reads: u64,
    /// Read attempts that the cache answered itself.
    pub hits: u64,
    /// Hits that returned a value other than the newest one in effect.
    pub stale_hits: u64,
    /// The times until each replica had each effect, or else until the end.
    pub lags: Vec<Wait>,
    /// For each effect and each replica that is known by then, the number of earlier effects that
    /// the replica did not have, in ascending order.
    pub missing: Vec<u64>,
}

impl Caches {
    /// Measures in one pass over the facts, which are in order of time. An effect that a replica
    /// never gets counts until `end_ns`.
    pub fn measure(history: &History, facts: &[FactRecord], end_ns: u64) -> Self {
        let mut sweep = Sweep::new(history);
        for record in facts {
            sweep.evaluate(record);
        }
        let lacking =
            sweep.reached.values().flat_map(|reached| sweep.effects_ns.range(reached + 1..));
        sweep.caches.lags.extend(lacking.map(|(_, ns)| Wait::between(*ns, None, end_ns)));
        sweep.caches.missing.sort_unstable();
        sweep.caches
    }
}

struct Sweep<'a> {
    operations: BTreeMap<u64, &'a Operation>,
    newest: BTreeMap<&'a SmolStr, (u64, &'a Value)>,
    /// When each position first took effect.
    effects_ns: BTreeMap<u64, u64>,
    /// The highest position that each replica has had.
    reached: BTreeMap<NodeIndex, u64>,
    caches: Caches,
}

impl<'a> Sweep<'a> {
    fn new(history: &'a History) -> Self {
        let operations = history.operations.iter().map(|operation| (operation.id, operation));
        Self {
            operations: operations.collect(),
            newest: BTreeMap::new(),
            effects_ns: BTreeMap::new(),
            reached: BTreeMap::new(),
            caches: Caches::default(),
        }
    }

    fn evaluate(&mut self, record: &'a FactRecord) {
        match &record.fact {
            Fact::Effect { key, value, position, .. } => {
                if let Entry::Vacant(first) = self.effects_ns.entry(*position) {
                    first.insert(record.ns);
                    let missing = |reached: &u64| position.saturating_sub(*reached + 1);
                    self.caches.missing.extend(self.reached.values().map(missing));
                }
                let newest = self.newest.entry(key).or_insert((*position, value));
                if newest.0 < *position {
                    *newest = (*position, value);
                }
            }
            Fact::CacheRead { operation, hit } => self.cache_read(*operation, *hit),
            Fact::Replicated { position } => self.replicated(record.node, *position, record.ns),
            _ => {}
        }
    }

    fn cache_read(&mut self, operation: u64, hit: bool) {
        self.caches.cache_reads += 1;
        if !hit {
            return;
        }
        self.caches.hits += 1;
        let read = self.operations.get(&operation).filter(|read| read.is_ok());
        let is_stale = |read: &&Operation| {
            // The effect on a set is the element that was added.
            let shows = |value: &Value| {
                read.result == *value
                    || read.result.as_list().is_some_and(|set| set.contains(value))
            };
            self.newest.get(&read.key).is_some_and(|(_, value)| !shows(value))
        };
        self.caches.stale_hits += u64::from(read.is_some_and(is_stale));
    }

    fn replicated(&mut self, node: NodeIndex, position: u64, ns: u64) {
        let reached = self.reached.entry(node).or_default();
        if position <= *reached {
            return;
        }
        for (_, effect_ns) in self.effects_ns.range(*reached + 1..=position) {
            self.caches.lags.push(Wait::over(ns.saturating_sub(*effect_ns)));
        }
        *reached = position;
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord, History, Operation, Outcome, Value};

    use super::Caches;
    use crate::metrics::clients::tests::read;

    fn effect(position: u64) -> Fact {
        let value = Value::Integer(position as i64);
        Fact::Effect { operation: 100 + position, key: "k".into(), value, position }
    }

    fn measure(facts: &[(u64, u16, Fact)]) -> Caches {
        let reads = [1, 2].map(|id| Operation { result: 1.into(), ..read(id, Outcome::Ok, 0) });
        let history = History { operations: reads.into(), ..History::default() };
        let record = |(ns, node, fact): &(u64, u16, Fact)| FactRecord {
            ns: *ns,
            node: *node,
            fact: fact.clone(),
        };
        Caches::measure(&history, &facts.iter().map(record).collect::<Vec<_>>(), 200)
    }

    #[test]
    fn a_hit_is_stale_if_a_newer_value_is_in_effect() {
        let hit = |operation| Fact::CacheRead { operation, hit: true };
        let miss = Fact::CacheRead { operation: 3, hit: false };
        let facts =
            [(1, 2, effect(1)), (2, 0, hit(1)), (3, 2, effect(2)), (4, 0, hit(2)), (5, 0, miss)];
        let caches = measure(&facts);
        assert_eq!((caches.cache_reads, caches.hits, caches.stale_hits), (3, 2, 1));
    }

    #[test]
    fn a_replica_lags_by_the_time_from_an_effect_until_it_has_it() {
        let has = |position| Fact::Replicated { position };
        let facts = [
            (10, 0, effect(1)),
            (20, 0, effect(2)),
            (25, 1, has(1)),
            (50, 1, has(2)),
            (55, 2, has(2)),
            // A replica that restarted receives the first effect again.
            (90, 1, has(1)),
            (95, 0, effect(3)),
            (96, 0, effect(4)),
        ];
        let caches = measure(&facts);
        let lags = |is_over| {
            Vec::from_iter(
                caches.lags.iter().filter(|one| one.is_over == is_over).map(|one| one.ns),
            )
        };
        assert_eq!([lags(true), lags(false)], [[15, 30, 45, 35], [105, 104, 105, 104]]);
        // Both have the first two when the third and the fourth come.
        assert_eq!(caches.missing, [0, 0, 1, 1]);
    }
}
