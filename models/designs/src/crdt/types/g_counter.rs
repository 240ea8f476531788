//! A counter that only grows: each replica has its own count, and the value is their sum.
//!
//! In the design, counters (`objects = "counter"`) and carts contain a pair of these, see
//! [`super::pn_counter`]. A workload that only adds uses one of the two.
//!
//! Source: Shapiro et al. 2011, specification 6.

use serde::{Deserialize, Serialize};
use wrack_history::Value;

use super::causality::ReplicaId;
use super::counts::Counts;
use super::{Replicated, Stamp};

/// A grow-only counter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GCounter(Counts);

/// An addition to the count of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    pub replica: ReplicaId,
    pub amount: u64,
}

impl GCounter {
    /// The sum of all counts; saturates at the largest number.
    pub fn sum(&self) -> u64 {
        self.0.iter().fold(0, |sum, (_, amount)| sum.saturating_add(amount))
    }

    pub fn of(&self, replica: ReplicaId) -> u64 {
        self.0.get(replica)
    }

    /// The count of each replica, sorted by its number.
    pub fn entries(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        self.0.iter()
    }

    /// Sets the count of a replica, also to a smaller value. This is not a merge.
    pub fn assign(&mut self, replica: ReplicaId, amount: u64) {
        self.0.set(replica, amount);
    }
}

impl Replicated for GCounter {
    type Command = u64;
    type Operation = Addition;

    fn prepare(&self, amount: &u64, stamp: &Stamp) -> Addition {
        Addition { replica: stamp.dot.replica, amount: *amount }
    }

    fn apply(&mut self, addition: &Addition) {
        self.assign(addition.replica, self.of(addition.replica).saturating_add(addition.amount));
    }

    fn delta(&self, addition: &Addition) -> Self {
        let amount = self.of(addition.replica).saturating_add(addition.amount);
        let mut delta = Self::default();
        delta.assign(addition.replica, amount);
        delta
    }

    fn merge(&mut self, other: &Self) {
        for (replica, amount) in other.entries() {
            self.assign(replica, self.of(replica).max(amount));
        }
    }

    fn read(&self) -> Value {
        Value::Integer(i64::try_from(self.sum()).unwrap_or(i64::MAX))
    }
}
