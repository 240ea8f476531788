//! A set and a counter in one object: the product of two replicated types is a replicated type.

use serde::{Deserialize, Serialize};
use wrack_history::Value;

use super::or_set::{self, OrSet};
use super::pn_counter::{self, PnCounter};
use super::{Replicated, Stamp, dotted};

/// A sum, and a set of elements.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cart {
    pub sum: PnCounter,
    pub elements: OrSet,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Adds to the sum.
    Sum(i64),
    /// Changes the elements.
    Elements(or_set::Command),
}

/// An operation on the sum or on the elements.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    Sum(pn_counter::Step),
    Elements(dotted::Change),
}

impl Replicated for Cart {
    type Command = Command;
    type Operation = Operation;

    fn prepare(&self, command: &Command, stamp: &Stamp) -> Operation {
        match command {
            Command::Sum(delta) => Operation::Sum(self.sum.prepare(delta, stamp)),
            Command::Elements(command) => {
                Operation::Elements(self.elements.prepare(command, stamp))
            }
        }
    }

    fn apply(&mut self, operation: &Operation) {
        match operation {
            Operation::Sum(step) => self.sum.apply(step),
            Operation::Elements(change) => self.elements.apply(change),
        }
    }

    fn delta(&self, operation: &Operation) -> Self {
        match operation {
            Operation::Sum(step) => Self { sum: self.sum.delta(step), ..Self::default() },
            Operation::Elements(change) => {
                Self { elements: self.elements.delta(change), ..Self::default() }
            }
        }
    }

    fn merge(&mut self, other: &Self) {
        self.sum.merge(&other.sum);
        self.elements.merge(&other.elements);
    }

    /// The sum and the elements, as a pair.
    fn read(&self) -> Value {
        Value::pair(self.sum.read(), self.elements.read())
    }
}
