//! The entries of a cache: each lives until a deadline, and the one with the lowest rank is evicted first.

use std::collections::BTreeSet;
use std::hash::Hash;

use rustc_hash::FxHashMap;

/// Values by key, each with a deadline and a rank. An expired entry takes up room until it is replaced or evicted.
pub struct ExpiringMap<K, V> {
    entries: FxHashMap<K, Entry<V>>,
    /// An entry whose rank rises moves here only when it is about to be evicted, so that a hit costs one lookup.
    by_rank: BTreeSet<(u64, K)>,
}

struct Entry<V> {
    value: V,
    until_ns: u64,
    rank: u64,
    /// Its rank in `by_rank`.
    filed_rank: u64,
}

impl<K, V> Default for ExpiringMap<K, V> {
    fn default() -> Self {
        Self { entries: FxHashMap::default(), by_rank: BTreeSet::new() }
    }
}

impl<K: Ord + Hash + Clone, V> ExpiringMap<K, V> {
    /// The value under a key, unless it has expired. The clock is read only if there is an entry.
    pub fn get(&self, key: &K, now_ns: impl FnOnce() -> u64) -> Option<&V> {
        let entry = self.entries.get(key)?;
        (now_ns() < entry.until_ns).then_some(&entry.value)
    }

    /// Stores a value until a time, in the place of any other.
    pub fn insert(&mut self, key: K, value: V, until_ns: u64, rank: u64) {
        self.remove(&key);
        self.by_rank.insert((rank, key.clone()));
        self.entries.insert(key, Entry { value, until_ns, rank, filed_rank: rank });
    }

    /// Raises the rank of a key's entry, if there is one.
    pub fn raise_rank(&mut self, key: &K, rank: u64) {
        if let Some(entry) = self.entries.get_mut(key) {
            entry.rank = rank.max(entry.rank);
        }
    }

    /// Removes the entry of a key, if there is one.
    pub fn remove(&mut self, key: &K) {
        if let Some(entry) = self.entries.remove(key) {
            self.by_rank.remove(&(entry.filed_rank, key.clone()));
        }
    }

    /// Evicts one entry if the key is new and the map has at least `size` entries. Returns whether it did.
    pub fn make_room(&mut self, key: &K, size: usize) -> bool {
        if self.entries.len() < size || self.entries.contains_key(key) {
            return false;
        }
        while let Some((_, first)) = self.by_rank.pop_first() {
            let entry = self.entries.get_mut(&first).expect("only entries have ranks");
            if entry.filed_rank == entry.rank {
                self.entries.remove(&first);
                return true;
            }
            entry.filed_rank = entry.rank;
            self.by_rank.insert((entry.rank, first));
        }
        false
    }

    /// Asks about each entry in the order of the keys whether to evict it. Returns the number of evicted entries.
    pub fn evict_if(&mut self, mut is_evicted: impl FnMut() -> bool) -> usize {
        let mut evicted = Vec::from_iter(self.entries.keys().cloned());
        evicted.sort_unstable();
        evicted.retain(|_| is_evicted());
        evicted.iter().for_each(|key| self.remove(key));
        evicted.len()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::ExpiringMap;

    #[test]
    fn an_entry_lives_until_its_deadline() {
        let mut map = ExpiringMap::default();
        map.insert("a", 7, 10, 0);
        assert_eq!([9, 10].map(|now_ns| map.get(&"a", || now_ns)), [Some(&7), None]);
    }

    proptest! {
        #[test]
        fn a_full_map_evicts_the_lowest_rank_for_a_new_key(
            uses in prop::collection::vec((0..8_u8, 0..20_u64, any::<bool>()), 0..80),
        ) {
            let mut map = ExpiringMap::default();
            let mut ranks = BTreeMap::new();
            for (key, rank, is_hit) in uses {
                if is_hit {
                    map.raise_rank(&key, rank);
                    ranks.entry(key).and_modify(|known| *known = rank.max(*known));
                    continue;
                }
                let needs_room = ranks.len() >= 4 && !ranks.contains_key(&key);
                prop_assert_eq!(map.make_room(&key, 4), needs_room);
                let lowest = ranks.iter().map(|(key, rank)| (*rank, *key)).min();
                ranks.retain(|key, rank| !needs_room || Some((*rank, *key)) != lowest);
                map.insert(key, (), 1, rank);
                ranks.insert(key, rank);
                prop_assert!((0..8).filter(|key| map.get(key, || 0).is_some()).eq(ranks.keys().copied()));
            }
        }
    }
}
