//! The state of the store: a chain of changes, which states of a search share.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use rustc_hash::FxHasher;

/// The revision, all changes up to it, and the leases.
#[derive(Clone, Debug)]
pub struct State {
    pub(super) revision: i64,
    last: Option<Arc<Change>>,
    /// Granted and not revoked; sorted.
    leases: Arc<[i64]>,
}

/// A write or deletion of one key, and the change before it.
#[derive(Debug)]
pub(super) struct Change {
    pub revision: i64,
    pub key: u32,
    /// The number of the value; `None` if the key was deleted.
    pub value: Option<u32>,
    /// The lease of the value, or [`NO_LEASE`].
    lease: i64,
    before: Option<Arc<Change>>,
    /// The digest of this change and all earlier ones.
    digest: u64,
}

pub(super) const NO_LEASE: i64 = 0;

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.revision == other.revision
            && self.leases == other.leases
            && same(self.last.as_ref(), other.last.as_ref())
    }
}

impl Eq for State {}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.revision, &self.leases).hash(hasher);
        self.last.as_ref().map(|last| last.digest).hash(hasher);
    }
}

/// Whether two chains of changes are equal. The comparison stops at their common part.
fn same(mut one: Option<&Arc<Change>>, mut other: Option<&Arc<Change>>) -> bool {
    loop {
        match (one, other) {
            (None, None) => return true,
            (Some(a), Some(b)) if Arc::ptr_eq(a, b) => return true,
            (Some(a), Some(b)) => {
                let content = |change: &Change| {
                    (change.digest, change.revision, change.key, change.value, change.lease)
                };
                if content(a) != content(b) {
                    return false;
                }
                (one, other) = (a.before.as_ref(), b.before.as_ref());
            }
            _ => return false,
        }
    }
}

impl Drop for Change {
    /// Drops the chain in a loop, because recursion could overflow the stack.
    fn drop(&mut self) {
        let mut next = self.before.take();
        while let Some(mut change) = next.and_then(Arc::into_inner) {
            next = change.before.take();
        }
    }
}

impl State {
    pub(super) fn empty() -> Self {
        Self { revision: 1, last: None, leases: Arc::default() }
    }

    /// The newest first.
    pub(super) fn changes(&self) -> impl Iterator<Item = &Change> {
        std::iter::successors(self.last.as_deref(), |change| change.before.as_deref())
    }

    /// The value and the revision of a key, if it exists.
    pub(super) fn get(&self, key: u32) -> Option<(u32, i64)> {
        let change = self.changes().find(|change| change.key == key)?;
        Some((change.value?, change.revision))
    }

    /// The number of writes of a key since it was created.
    pub(super) fn version(&self, key: u32) -> i64 {
        let of_key = self.changes().filter(|change| change.key == key);
        of_key.take_while(|change| change.value.is_some()).count() as i64
    }

    /// Writes or deletes a key at a revision, which becomes the current one.
    pub(super) fn put(&mut self, revision: i64, (key, value): (u32, Option<u32>), lease: i64) {
        let mut hasher = FxHasher::default();
        let before = self.last.as_ref().map(|last| last.digest);
        (before, revision, key, value, lease).hash(&mut hasher);
        let (digest, before) = (hasher.finish(), self.last.take());
        self.last = Some(Arc::new(Change { revision, key, value, lease, before, digest }));
        self.revision = revision;
    }

    /// Whether a put can use this lease.
    pub(super) fn accepts(&self, lease: i64) -> bool {
        lease == NO_LEASE || self.leases.contains(&lease)
    }

    pub(super) fn grant(&mut self, lease: i64) {
        if !self.accepts(lease) {
            let (smaller, larger) =
                self.leases.split_at(self.leases.partition_point(|one| *one < lease));
            self.leases = [smaller, &[lease], larger].concat().into();
        }
    }

    /// Ends a lease, and deletes its keys in one revision.
    pub(super) fn revoke(&mut self, lease: i64) {
        if !self.leases.contains(&lease) {
            return;
        }
        self.leases = self.leases.iter().copied().filter(|other| *other != lease).collect();
        let mut leases = BTreeMap::new();
        self.changes().for_each(|change| _ = leases.entry(change.key).or_insert(change.lease));
        let next = self.revision + 1;
        for (key, _) in leases.into_iter().filter(|(_, other)| *other == lease) {
            self.put(next, (key, None), NO_LEASE);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_long_history_is_dropped_without_recursion() {
        let mut state = super::State::empty();
        (0..1_000_000).for_each(|revision| state.put(revision, (0, Some(0)), 0));
        drop(state);
    }
}
