//! Tombstones that expire, like those of Cassandra after `gc_grace_seconds`.
//!
//! In a set, the tombstone of an element is its dot, once that is seen but no longer present. An expired
//! tombstone neither travels with the state nor stops a received element. That is safe only if every
//! replica has the removal, and no older state can still bring news.
//!
//! A replica takes snapshots of its sets, and all tombstones of a snapshot expire together. Snapshots are
//! in memory only, so a restart begins the wait again.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::SmolStr;

use super::object::Object;
use super::types::dotted::Change;
use super::types::{OrSet, Replicated, VersionVector};

/// When tombstones expire.
#[derive(Clone, Copy, Debug)]
pub struct Expiry {
    pub ttl_ns: u64,
    /// Whether they also wait until all replicas have the removal.
    pub waits_for_peers: bool,
}

/// The sets of a replica at one time.
pub struct Snapshot {
    pub taken_ns: u64,
    pub vector: VersionVector,
    pub sets: BTreeMap<SmolStr, OrSet>,
}

#[derive(Default)]
pub struct Tombstones {
    /// Snapshots whose tombstones have not expired, oldest first.
    waiting: VecDeque<Snapshot>,
    /// The sets of the last snapshot that has expired.
    expired: BTreeMap<SmolStr, OrSet>,
}

impl Tombstones {
    /// Adds a snapshot, and expires the earlier ones that are due at its time.
    pub fn age(
        &mut self,
        latest: Snapshot,
        expiry: Expiry,
        peers_have: impl Fn(&VersionVector) -> bool,
    ) {
        let now_ns = latest.taken_ns;
        if self.waiting.back().is_none_or(|last| last.vector != latest.vector) {
            self.waiting.push_back(latest);
        }
        while let Some(oldest) = self.waiting.front()
            && now_ns - oldest.taken_ns >= expiry.ttl_ns
            && (!expiry.waits_for_peers || peers_have(&oldest.vector))
        {
            self.expired = self.waiting.pop_front().expect("the queue is not empty").sets;
        }
    }

    /// A state as it is sent: without its expired tombstones.
    pub fn strip(&self, key: &str, mut state: Object) -> Object {
        if let Some(old) = self.expired.get(key)
            && let Some(set) = state.set_mut()
        {
            set.forget_removals_of(old);
        }
        state
    }

    /// Completes a merge: adds the received elements that only an expired tombstone has kept out.
    pub fn admit(&self, key: &str, mine: &mut Object, theirs: &Object) {
        let Some(old) = self.expired.get(key) else { return };
        let Some(mine) = mine.set_mut() else { return };
        let Some(theirs) = theirs.set() else { return };
        for (dot, element) in theirs.values().filter(|(dot, _)| old.has_removed(*dot)) {
            mine.apply(&Change { dot, value: Some(element.clone()), removed: Vec::new() });
        }
    }
}
