//! Values identified by the updates that wrote them: the basis of the sets and registers.
//!
//! A value is present if an update wrote it and no update that had seen it removed it. The state
//! contains the present values and the dots of all updates that it has seen. A dot that is seen but
//! not present was removed, so it serves as a tombstone.
//!
//! ```text
//! mine    {(r1,1) ↦ a, (r2,1) ↦ b}  seen r1:1 r2:1
//! theirs  {(r1,1) ↦ a, (r3,1) ↦ c}  seen r1:1 r2:1 r3:1      they have seen b, and removed it
//! merged  {(r1,1) ↦ a, (r3,1) ↦ c}  seen r1:1 r2:1 r3:1
//! ```
//! Source: Bieniusa et al.: An Optimized Conflict-free Replicated Set, 2012; the dot kernel of Almeida,
//! Shoker and Baquero: Delta State Replicated Data Types, 2018, section 7.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::Value;

use super::causality::{Context, Dot};

/// The present values by the dots of their updates, and all dots seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dotted {
    values: BTreeMap<Dot, Value>,
    seen: Context,
}

/// One update: it writes a value, removes some that its origin had seen, or both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub dot: Dot,
    /// The value that it writes, if any.
    pub value: Option<Value>,
    /// The dots of the values that it removes.
    pub removed: Vec<Dot>,
}

impl Dotted {
    /// The present values with their dots.
    pub fn values(&self) -> impl Iterator<Item = (Dot, &Value)> {
        self.values.iter().map(|(dot, value)| (*dot, value))
    }

    pub(crate) fn has_removed(&self, dot: Dot) -> bool {
        self.seen.contains(dot) && !self.values.contains_key(&dot)
    }

    /// Forgets the tombstones that an earlier state had.
    pub(crate) fn forget_removals_of(&mut self, earlier: &Self) {
        let is_kept = |dot: &Dot| self.values.contains_key(dot) || !earlier.has_removed(*dot);
        let kept = self.seen.dots().filter(is_kept).collect();
        self.seen = kept;
    }

    pub fn apply(&mut self, change: &Change) {
        for dot in &change.removed {
            self.values.remove(dot);
            self.seen.insert(*dot);
        }
        self.seen.insert(change.dot);
        if let Some(value) = &change.value {
            self.values.insert(change.dot, value.clone());
        }
    }

    /// An update as a state.
    pub fn delta(change: &Change) -> Self {
        let mut delta = Self::default();
        delta.apply(change);
        delta
    }

    pub fn merge(&mut self, other: &Self) {
        self.values.retain(|dot, _| !other.has_removed(*dot));
        for (dot, value) in &other.values {
            if !self.seen.contains(*dot) {
                self.values.insert(*dot, value.clone());
            }
        }
        self.seen.merge(&other.seen);
    }
}
