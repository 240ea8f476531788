//! A counter that grows and shrinks: the difference of two counters that only grow.
//!
//! Source: Shapiro et al. 2011, specification 7.

use serde::{Deserialize, Serialize};
use wrack_history::Value;

use super::g_counter::{Addition, GCounter};
use super::{Replicated, Stamp};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PnCounter {
    /// The sum of all additions.
    pub added: GCounter,
    /// The sum of all subtractions.
    pub taken: GCounter,
}

/// An addition or a subtraction by a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    Add(Addition),
    /// Subtracts the amount.
    Take(Addition),
}

impl PnCounter {
    /// The value of the counter; saturates at the limits of `i64`.
    pub fn sum(&self) -> i64 {
        let sum = i128::from(self.added.sum()) - i128::from(self.taken.sum());
        sum.clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64
    }
}

impl Replicated for PnCounter {
    /// The amount to add; negative to subtract.
    type Command = i64;
    type Operation = Step;

    fn prepare(&self, delta: &i64, stamp: &Stamp) -> Step {
        let addition = Addition { replica: stamp.dot.replica, amount: delta.unsigned_abs() };
        if *delta < 0 { Step::Take(addition) } else { Step::Add(addition) }
    }

    fn apply(&mut self, step: &Step) {
        match step {
            Step::Add(addition) => self.added.apply(addition),
            Step::Take(addition) => self.taken.apply(addition),
        }
    }

    fn delta(&self, step: &Step) -> Self {
        match step {
            Step::Add(addition) => Self { added: self.added.delta(addition), ..Self::default() },
            Step::Take(addition) => Self { taken: self.taken.delta(addition), ..Self::default() },
        }
    }

    fn merge(&mut self, other: &Self) {
        self.added.merge(&other.added);
        self.taken.merge(&other.taken);
    }

    fn read(&self) -> Value {
        Value::Integer(self.sum())
    }
}
