//! A set in which an add wins over a remove that has not seen it.
//!
//! ```text
//! r1  add milk ───────────────── remove milk           removes the add that it has seen
//! r2            (sees milk)  add milk                  a second add: the element stays
//! ```
//! Source: Shapiro et al. 2011, specification 15; Bieniusa et al. 2012.

use serde::{Deserialize, Serialize};
use wrack_history::Value;

use super::causality::Dot;
use super::dotted::{Change, Dotted};
use super::{Replicated, Stamp};

/// An observed-remove set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrSet(Dotted);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    Add(Value),
    /// Removes the element, with all adds of it that this replica has seen.
    Remove(Value),
}

impl OrSet {
    /// The present elements, with the dots of the updates that added them.
    pub fn values(&self) -> impl Iterator<Item = (Dot, &Value)> {
        self.0.values()
    }

    /// The dots of the adds of this element that are still present.
    pub(crate) fn dots_of<'a>(&'a self, element: &'a Value) -> impl Iterator<Item = Dot> + 'a {
        let same = move |(dot, value): (Dot, &Value)| (value == element).then_some(dot);
        self.values().filter_map(same)
    }

    pub(crate) fn has_removed(&self, dot: Dot) -> bool {
        self.0.has_removed(dot)
    }

    /// Forgets the tombstones that an earlier state had.
    pub(crate) fn forget_removals_of(&mut self, earlier: &Self) {
        self.0.forget_removals_of(&earlier.0);
    }

    /// Its elements, in order.
    pub fn elements(&self) -> Value {
        let mut elements: Vec<&Value> = self.values().map(|(_, element)| element).collect();
        // This sorts like `Value`, whose recursive comparison cannot be inlined.
        elements.sort_unstable_by(|one, other| match (one, other) {
            (Value::Integer(one), Value::Integer(other)) => one.cmp(other),
            _ => one.cmp(other),
        });
        elements.dedup();
        Value::list(elements.into_iter().cloned())
    }
}

impl Replicated for OrSet {
    type Command = Command;
    type Operation = Change;

    fn prepare(&self, command: &Command, stamp: &Stamp) -> Change {
        let (Command::Add(element) | Command::Remove(element)) = command;
        let removed = self.dots_of(element).collect();
        let value = match command {
            Command::Add(element) => Some(element.clone()),
            Command::Remove(_) => None,
        };
        Change { dot: stamp.dot, value, removed }
    }

    fn apply(&mut self, change: &Change) {
        self.0.apply(change);
    }

    fn delta(&self, change: &Change) -> Self {
        Self(Dotted::delta(change))
    }

    fn merge(&mut self, other: &Self) {
        self.0.merge(&other.0);
    }

    fn read(&self) -> Value {
        self.elements()
    }
}
