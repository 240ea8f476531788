//! A register: one value with read and write.
//!
//! ```text
//! nil  read = nil   write 1 → 1   write 2 → 2   read = 2
//! ```
//! Source: Lamport, "On interprocess communication", 1986.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::cas_register::{CasRegister, Step};
use crate::sequential::{Effect, Model, ModelError};

/// `read` and `write`; the initial value is nil. A [`CasRegister`] without cas.
#[derive(Clone, Debug, Default)]
pub struct Register(pub CasRegister);

impl Model for Register {
    type State = u32;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "register",
        doc: "One value. `write` replaces it, and `read` returns it. The initial value is nil.",
    };

    fn initial(&self) -> u32 {
        self.0.initial()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.0.start_at(initial)
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "read" | "write" => self.0.compile(operation),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &u32, step: &Step) -> Option<u32> {
        self.0.step(state, step)
    }

    fn show(&self, state: &u32) -> String {
        self.0.show(state)
    }

    fn effect(&self, step: &Step) -> Effect {
        self.0.effect(step)
    }

    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        self.0.leads_to(step, goal)
    }
}

#[cfg(test)]
mod tests {
    use super::Register;
    use crate::sequential::testing::{check, check_refused};

    #[test]
    fn a_read_returns_the_last_value_written() {
        check::<Register>("write 1; write 2; read = 2; read = 2", true);
        check::<Register>("write 1; write 2; read = 1", false);
        check::<Register>("read = nil", true);
    }

    #[test]
    fn a_read_with_unknown_outcome_is_always_legal() {
        check::<Register>("write 1; read = ?", true);
    }

    #[test]
    fn a_register_has_no_cas() {
        check_refused::<Register>("cas [1,2] = true", "the model register has no function \"cas\"");
    }
}
