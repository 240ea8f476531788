//! A list with append and read of the whole list.
//!
//! ```text
//! []  append a → [a]   append b → [a, b]   read = [a, b]
//! ```
//! Source: the append lists of Jepsen's Elle, with single operations.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::log::{Entries, Log, Step};
use crate::sequential::{Effect, Model, ModelError};

/// `append` of one element and `read` of all in order. The list is initially empty, or contains the
/// elements given to [`Model::start_at`]. A [`Log`] that does not return offsets.
#[derive(Clone, Debug, Default)]
pub struct List(pub Log);

impl Model for List {
    type State = Entries;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "list",
        doc: "Elements in order, initially none. `append` adds one at the end, regardless of its \
              result. `read` returns all elements as a list.",
    };

    fn initial(&self) -> Entries {
        self.0.initial()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.0.start_at(initial).map_err(|_| ModelError::wrong_initial::<Self>(initial))
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "append" => Ok(self.0.compile_append(&operation.argument)),
            "read" if operation.argument.is_nil() => self.0.compile(operation),
            "read" => Err(ModelError::wrong_value(operation, "no argument", &operation.argument)),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &Entries, step: &Step) -> Option<Entries> {
        self.0.step(state, step)
    }

    fn show(&self, state: &Entries) -> String {
        self.0.show(state)
    }

    fn effect(&self, step: &Step) -> Effect {
        self.0.effect(step)
    }

    fn out_of_reach(&self, state: &Entries, goal: &Step) -> bool {
        self.0.out_of_reach(state, goal)
    }

    fn helps(&self, state: &Entries, step: &Step, read: &Step) -> bool {
        self.0.helps(state, step, read)
    }
}

#[cfg(test)]
mod tests {
    use super::List;
    use crate::sequential::testing::{check, check_from, check_refused};

    #[test]
    fn a_read_returns_the_elements_in_order() {
        let steps = "read = []; append 1 = 1; append 2 = 2; append 1 = 1; read = [1, 2, 1]";
        check::<List>(steps, true);
        check::<List>("append 1 = 1; append 2 = ?; read = [1, 2]", true);
        check::<List>("append 1 = 1; append 2 = 2; read = [2, 1]", false);
        check::<List>("append 1 = 1; append 2 = 2; read = [1]", false);
        check::<List>("read = nil", true);
        check_from::<List>("[9]", "append 1 = 1; read = [9, 1]", true);
    }

    #[test]
    fn a_list_is_read_as_a_whole() {
        check_refused::<List>("read 2", "read needs no argument, not 2");
        check_refused::<List>("read = 7", "read needs a list as its result, not 7");
        check_refused::<List>("pop = 1", "the model list has no function \"pop\"");
    }
}
