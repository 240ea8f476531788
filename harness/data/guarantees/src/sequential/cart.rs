//! A cart: a sum and a set of elements, read together.
//!
//! ```text
//! 0 {}  increment 2 → 2 {}   add a → 2 {a}   read = [2, [a]]   remove a → 2 {}
//! ```

use std::collections::BTreeSet;

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError, learned};

/// `increment` of the sum, `add` and `remove` of one element, and `read` of both.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cart;

pub type Contents = (i64, BTreeSet<Value>);

/// The effect of an operation on a cart.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It returned this content; `None` if the result is unknown.
    Read(Option<Contents>),
    /// It returned an element twice, which is never legal.
    Twice,
    /// It adds this number to the sum.
    Increment(i64),
    /// The element is in the set afterwards.
    Add(Value),
    /// The element is not in the set afterwards.
    Remove(Value),
}

impl Model for Cart {
    type State = Contents;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "cart",
        doc: "A sum, initially 0, and a set, initially empty. `increment` adds an integer to the \
              sum, `add` and `remove` add and remove one element of the set, and `read` returns \
              the pair of the sum and a list with each element once, in any order. A sum that does \
              not fit in 64 bits is illegal.",
    };

    fn initial(&self) -> Contents {
        Contents::default()
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let argument = &operation.argument;
        Ok(match operation.function.as_str() {
            "read" => match learned(operation) {
                Some(found) => read(operation, found)?,
                None => Step::Read(None),
            },
            "increment" => {
                let wrong = || ModelError::wrong_value(operation, "a whole number", argument);
                Step::Increment(argument.as_integer().ok_or_else(wrong)?)
            }
            "add" => Step::Add(argument.clone()),
            "remove" => Step::Remove(argument.clone()),
            _ => return Err(ModelError::unknown_function::<Self>(operation)),
        })
    }

    fn step(&self, (sum, elements): &Contents, step: &Step) -> Option<Contents> {
        let mut elements = elements.clone();
        let mut sum = *sum;
        match step {
            Step::Twice => return None,
            Step::Read(Some((total, found))) if (*total, found) != (sum, &elements) => return None,
            Step::Read(_) => {}
            Step::Increment(delta) => sum = sum.checked_add(*delta)?,
            Step::Add(element) => _ = elements.insert(element.clone()),
            Step::Remove(element) => _ = elements.remove(element),
        }
        Some((sum, elements))
    }

    fn show(&self, (sum, elements): &Contents) -> String {
        Value::pair((*sum).into(), Value::list(elements.iter().cloned())).to_string()
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Read(_) | Step::Twice => Effect::None,
            _ => Effect::Any,
        }
    }
}

fn read(operation: &Operation, found: &Value) -> Result<Step, ModelError> {
    let read = |value: &Value| {
        let (sum, elements) = value.as_pair()?;
        let (sum, list) = (sum.as_integer()?, elements.as_list()?);
        let elements: BTreeSet<Value> = list.iter().cloned().collect();
        Some(if elements.len() < list.len() {
            Step::Twice
        } else {
            Step::Read(Some((sum, elements)))
        })
    };
    read(found).ok_or_else(|| ModelError::wrong_value(operation, "a sum and a list", found))
}

#[cfg(test)]
mod tests {
    use super::Cart;
    use crate::sequential::testing::{check, check_refused};

    #[test]
    fn both_halves_are_read_together() {
        let changes = "increment 2; add 7; add 5; remove 7; increment -3";
        check::<Cart>(&format!("{changes}; read = [-1, [5]]"), true);
        check::<Cart>(&format!("{changes}; read = [-1, [5, 7]]"), false);
        check::<Cart>(&format!("{changes}; read = [2, [5]]"), false);
    }

    #[test]
    fn a_read_with_unknown_result_is_always_legal() {
        check::<Cart>(&format!("increment {}; read = ?", i64::MAX), true);
        check::<Cart>(&format!("increment {}; increment 1 = ?", i64::MAX), false);
    }

    #[test]
    fn invalid_operations_are_refused() {
        check_refused::<Cart>("pop", "the model cart has no function \"pop\"");
        check_refused::<Cart>("read = 1", "read needs a sum and a list, not 1");
        check_refused::<Cart>("increment a", "increment needs a whole number, not \"a\"");
    }
}
