//! Measures caches: hits, stale hits and misses.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::{Fact, FactRecord, History, Operation, SmolStr, Value};

/// The measurements of the caches of a run.
#[derive(Default)]
pub(super) struct Caches {
    /// Read attempts that reached a cache, and reads that were answered without reaching one.
    pub reads: Vec<Read>,
}

pub(super) struct Read {
    pub ns: u64,
    /// Whether the cache answered itself.
    pub is_hit: bool,
    /// Whether it returned a value other than the newest one in effect.
    pub is_stale: bool,
}

impl Caches {
    /// Measures in one pass over the facts, which are in order of time.
    pub fn measure(history: &History, facts: &[FactRecord]) -> Self {
        let mut sweep = Sweep::new(history);
        for record in facts {
            sweep.evaluate(record);
        }
        let bypassed = sweep.bypassed();
        sweep.caches.reads.extend(bypassed);
        sweep.caches
    }

    /// The lookups that reached one cache of an architecture. Its callers may have other ways to answer a request.
    pub(crate) fn of_lookups(facts: &[FactRecord]) -> Self {
        let lookups = facts.iter().filter_map(|record| match record.fact {
            Fact::CacheRead { hit, .. } => {
                Some(Read { ns: record.ns, is_hit: hit, is_stale: false })
            }
            _ => None,
        });
        Self { reads: lookups.collect() }
    }

    pub(crate) fn cache_reads(&self) -> u64 {
        self.reads.len() as u64
    }

    pub fn hits(&self) -> u64 {
        self.reads.iter().filter(|read| read.is_hit).count() as u64
    }

    pub fn stale_hits(&self) -> u64 {
        self.reads.iter().filter(|read| read.is_stale).count() as u64
    }
}

struct Sweep<'a> {
    operations: BTreeMap<u64, &'a Operation>,
    newest: BTreeMap<&'a SmolStr, (u64, &'a Value)>,
    /// The operations that reached a cache.
    asked: BTreeSet<u64>,
    caches: Caches,
}

impl<'a> Sweep<'a> {
    fn new(history: &'a History) -> Self {
        let operations = history.operations.iter().map(|operation| (operation.id, operation));
        Self {
            operations: operations.collect(),
            newest: BTreeMap::new(),
            asked: BTreeSet::new(),
            caches: Caches::default(),
        }
    }

    fn evaluate(&mut self, record: &'a FactRecord) {
        match &record.fact {
            Fact::Effect { key, value, position, .. } => {
                let newest = self.newest.entry(key).or_insert((*position, value));
                if newest.0 < *position {
                    *newest = (*position, value);
                }
            }
            Fact::CacheRead { operation, hit } => self.cache_read(*operation, *hit, record.ns),
            _ => {}
        }
    }

    /// The reads that the database answered while the cache was down: it cannot report these misses.
    fn bypassed(&self) -> Vec<Read> {
        let asked = self.asked.iter().filter_map(|id| self.operations.get(id));
        let functions = BTreeSet::from_iter(asked.map(|read| &read.function));
        let reads =
            self.operations.values().filter(|one| one.is_ok() && functions.contains(&one.function));
        let bypassed = reads.filter(|read| !self.asked.contains(&read.id));
        bypassed.map(|read| Read { ns: read.invoke.ns, is_hit: false, is_stale: false }).collect()
    }

    fn cache_read(&mut self, operation: u64, is_hit: bool, ns: u64) {
        self.asked.insert(operation);
        let read = self.operations.get(&operation).filter(|read| read.is_ok());
        let is_stale = |read: &&Operation| {
            // The effect on a set is the element that was added.
            let shows = |value: &Value| {
                read.result == *value
                    || read.result.as_list().is_some_and(|set| set.contains(value))
            };
            self.newest.get(&read.key).is_some_and(|(_, value)| !shows(value))
        };
        self.caches.reads.push(Read { ns, is_hit, is_stale: is_hit && read.is_some_and(is_stale) });
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord, History, Operation, Outcome, Value};

    use super::Caches;
    use crate::clients::tests::read;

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
        Caches::measure(&history, &facts.iter().map(record).collect::<Vec<_>>())
    }

    #[test]
    fn a_read_that_never_reached_the_cache_is_a_miss() {
        let caches = measure(&[(1, 0, Fact::CacheRead { operation: 1, hit: true })]);
        assert_eq!((caches.cache_reads(), caches.hits()), (2, 1));
    }

    #[test]
    fn a_hit_is_stale_if_a_newer_value_is_in_effect() {
        let hit = |operation| Fact::CacheRead { operation, hit: true };
        let miss = Fact::CacheRead { operation: 3, hit: false };
        let facts =
            [(1, 2, effect(1)), (2, 0, hit(1)), (3, 2, effect(2)), (4, 0, hit(2)), (5, 0, miss)];
        let caches = measure(&facts);
        assert_eq!((caches.cache_reads(), caches.hits(), caches.stale_hits()), (3, 2, 1));
    }
}
