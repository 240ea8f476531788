//! A register with compare-and-set.
//!
//! ```text
//! nil  write 1 → 1   cas [1, 2] = true → 2   cas [1, 3] = false → 2   read = 2
//! ```
//! Source: Herlihy and Wing 1990; this register is the usual test object of Jepsen's Knossos.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::values::INITIAL;
use crate::sequential::{Effect, Model, ModelError, Values, is_refused, learned};

/// `read`, `write`, and `cas` with `[expected, new]`; the initial value is nil.
#[derive(Clone, Debug, Default)]
pub struct CasRegister {
    /// The numbers of the values.
    pub values: Values,
}

/// The effect of an operation on a register. Values are identified by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It returned this value; `None` if the result is unknown.
    Read(Option<u32>),
    /// It sets this value.
    Write(u32),
    /// It found the expected value and set the new one, as an indeterminate cas may do.
    Cas {
        /// The value that it found.
        expected: u32,
        /// The value that it set.
        new: u32,
    },
    /// A refused cas: it found a value other than this one.
    Differs(u32),
}

impl Model for CasRegister {
    type State = u32;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "cas-register",
        doc: "One value. `write` replaces it, and `read` returns it. `cas` with `[expected, new]` \
              replaces it if it is the expected one, and returns `true`; otherwise it changes \
              nothing and returns `false`, which is checked like any other result. The initial \
              value is nil, and `delete` writes nil.",
    };

    fn initial(&self) -> u32 {
        INITIAL
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.values.start_at(initial);
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "read" => Ok(Step::Read(learned(operation).map(|value| self.values.number(value)))),
            "write" => Ok(Step::Write(self.values.number(&operation.argument))),
            "delete" => Ok(Step::Write(self.values.number(&Value::Nil))),
            "cas" => {
                let (expected, new) = cas_values(operation)?;
                let (expected, new) = (self.values.number(expected), self.values.number(new));
                Ok(if is_refused(operation) {
                    Step::Differs(expected)
                } else {
                    Step::Cas { expected, new }
                })
            }
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &u32, step: &Step) -> Option<u32> {
        match *step {
            Step::Read(None) => Some(*state),
            Step::Read(Some(value)) => (*state == value).then_some(value),
            Step::Write(value) => Some(value),
            Step::Cas { expected, new } => (*state == expected).then_some(new),
            Step::Differs(value) => (*state != value).then_some(*state),
        }
    }

    fn show(&self, state: &u32) -> String {
        self.values.value(*state).to_string()
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Read(_) | Step::Differs(_) => Effect::None,
            Step::Write(_) => Effect::Overwrite,
            Step::Cas { expected, new } if expected == new => Effect::None,
            Step::Cas { .. } => Effect::Any,
        }
    }

    /// A step that needs a value is legal only after a step that sets it.
    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        let (Step::Write(left) | Step::Cas { new: left, .. }) = *step else {
            return false;
        };
        match *goal {
            Step::Read(Some(needed)) | Step::Cas { expected: needed, .. } => left == needed,
            Step::Differs(value) => left != value,
            Step::Read(None) | Step::Write(_) => true,
        }
    }
}

/// The expected and the new value of a cas.
///
/// Errors: its argument is no pair, or its result is neither `true` nor `false`.
pub(crate) fn cas_values(cas: &Operation) -> Result<(&Value, &Value), ModelError> {
    match (cas.argument.as_pair(), learned(cas)) {
        (None, _) => Err(ModelError::wrong_value(cas, "[expected, new]", &cas.argument)),
        (Some(values), None | Some(Value::Bool(_))) => Ok(values),
        (_, Some(other)) => Err(ModelError::wrong_value(cas, "the result true or false", other)),
    }
}

#[cfg(test)]
mod tests {
    use super::CasRegister;
    use crate::sequential::testing::{check, check_refused};

    #[test]
    fn a_cas_succeeds_on_the_expected_value_alone() {
        let steps = "read = nil; write 1; cas [1, 2] = true; cas [1, 3] = false; read = 2";
        check::<CasRegister>(steps, true);
        check::<CasRegister>("cas [1, 2] = true", false);
    }

    #[test]
    fn a_refused_cas_asserts_that_the_value_differed() {
        check::<CasRegister>("write 1; cas [1, 2] = false", false);
    }

    #[test]
    fn a_cas_with_unknown_outcome_that_took_effect_replaced_the_expected_value() {
        check::<CasRegister>("write 1; cas [1, 2] = ?; read = 2", true);
        check::<CasRegister>("cas [1, 2] = ?", false);
    }

    #[test]
    fn invalid_operations_are_refused() {
        let why = "the model cas-register has no function \"append\"";
        check_refused::<CasRegister>("append 1", why);
        check_refused::<CasRegister>("cas 1 = true", "cas needs [expected, new], not 1");
    }
}
