//! A counter: a sum that clients add to.
//!
//! ```text
//! 0  add 1 → 1   add 2 = 3 → 3   read = 3   add -1 = nil → 2
//! ```
//! An add may return the new sum. Adds that return nil commute.
//! Source: the counter of Jepsen and Maelstrom (`g-counter`, `pn-counter`).

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError, learned};

/// `add` with an integer, and `read`. It starts at 0, or as [`Model::start_at`] sets.
#[derive(Clone, Debug, Default)]
pub struct Counter {
    initial: i64,
    /// Whether an add of the history is positive.
    rises: bool,
    /// Whether an add of the history is negative.
    falls: bool,
}

/// The effect of an operation on a counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It returned this sum; `None` if the result is unknown.
    Read(Option<i64>),
    /// It adds a number.
    Add {
        delta: i64,
        /// The new sum; `None` if it is unknown.
        sum: Option<i64>,
    },
}

/// Whether a function adds to a counter: `increment`, or `add` as in Jepsen's histories.
pub fn is_increment(function: &str) -> bool {
    matches!(function, "increment" | "add")
}

/// Whether a function changes the sum of a counter: an increment, or a `charge` of a customer.
pub fn adds(function: &str) -> bool {
    is_increment(function) || function == "charge"
}

impl Model for Counter {
    type State = i64;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "counter",
        doc: "A sum, initially 0. `add` adds an integer to it and returns the new sum, or nil if \
              the system does not report it. `read` returns the sum; nil is 0. A sum that does not fit in 64 \
              bits is illegal.",
    };

    fn initial(&self) -> i64 {
        self.initial
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let wrong = || ModelError::wrong_initial::<Self>(initial);
        self.initial = initial.as_integer().ok_or_else(wrong)?;
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "read" => match learned(operation) {
                None => Ok(Step::Read(None)),
                Some(Value::Nil) => Ok(Step::Read(Some(0))),
                Some(sum) => Ok(Step::Read(Some(integer(operation, sum)?))),
            },
            function if is_increment(function) => self.compile_add(operation),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &i64, step: &Step) -> Option<i64> {
        match *step {
            Step::Read(found) => found.is_none_or(|sum| sum == *state).then_some(*state),
            Step::Add { delta, sum } => {
                state.checked_add(delta).filter(|next| sum.is_none_or(|sum| sum == *next))
            }
        }
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Read(_) => Effect::None,
            Step::Add { .. } => Effect::Any,
        }
    }

    /// Without negative adds the sum never falls, and without positive ones it never rises.
    fn out_of_reach(&self, state: &i64, goal: &Step) -> bool {
        needed(goal)
            .is_some_and(|sum| (*state > sum && !self.falls) || (*state < sum && !self.rises))
    }
}

/// The only sum in which a step is legal; `None` if there are several.
pub fn needed(step: &Step) -> Option<i64> {
    match *step {
        Step::Read(found) => found,
        Step::Add { delta, sum } => sum?.checked_sub(delta),
    }
}

impl Counter {
    fn compile_add(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let delta = integer(operation, &operation.argument)?;
        self.rises |= delta > 0;
        self.falls |= delta < 0;
        let sum = match learned(operation) {
            None | Some(Value::Nil) => None,
            Some(sum) => Some(integer(operation, sum)?),
        };
        Ok(Step::Add { delta, sum })
    }
}

fn integer(operation: &Operation, value: &Value) -> Result<i64, ModelError> {
    value.as_integer().ok_or_else(|| ModelError::wrong_value(operation, "a whole number", value))
}

#[cfg(test)]
mod tests {
    use super::{Counter, Step};
    use crate::sequential::Model;
    use crate::sequential::testing::{check, check_refused, operation};

    #[test]
    fn a_read_returns_the_sum_of_the_adds() {
        check::<Counter>("read = 0; add 1; add 2 = 3; read = 3", true);
        check::<Counter>("read = nil; add -4 = ?; read = -4", true);
        check::<Counter>("add 1; add 2 = 2", false);
        check::<Counter>("add 1; read = 2", false);
    }

    #[test]
    fn a_passed_sum_is_out_of_reach_without_adds_of_the_opposite_sign() {
        let mut counter = Counter::default();
        counter.compile(&operation("add 1")).unwrap();
        assert!(counter.out_of_reach(&3, &Step::Read(Some(2))));
        assert!(!counter.out_of_reach(&2, &Step::Read(Some(2))));
        assert!(!counter.out_of_reach(&1, &Step::Read(Some(2))));
        counter.compile(&operation("add -1 = ?")).unwrap();
        assert!(!counter.out_of_reach(&3, &Step::Read(Some(2))));
    }

    #[test]
    fn only_whole_numbers_are_added() {
        check_refused::<Counter>("add one", "add needs a whole number, not \"one\"");
        check_refused::<Counter>("push 1", "the model counter has no function \"push\"");
    }
}
