//! A set that only grows.
//!
//! ```text
//! {}  add a → {a}   add b → {a, b}   read = [b, a]
//! ```
//! Source: the g-set of the CRDT papers (Shapiro et al. 2011), of Jepsen and of Maelstrom.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::set::{Elements, Set, Step};
use crate::sequential::{Effect, Model, ModelError};

/// `add` of one element and `read` of all; initially empty. A [`Set`] without `remove`.
#[derive(Clone, Debug, Default)]
pub struct GrowingSet(pub Set);

impl Model for GrowingSet {
    type State = Elements;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "g-set",
        doc: "A set of elements, initially empty. `add` adds an element, which may already be \
              present, and no operation removes one; a result `true` or `false` states whether the \
              element was new. `read` returns all elements once, as a list \
              in any order.",
    };

    fn initial(&self) -> Elements {
        self.0.initial()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.0.start_at(initial)
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "add" | "read" => self.0.compile(operation),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &Elements, step: &Step) -> Option<Elements> {
        self.0.step(state, step)
    }

    fn show(&self, state: &Elements) -> String {
        self.0.show(state)
    }

    fn effect(&self, step: &Step) -> Effect {
        self.0.effect(step)
    }

    fn out_of_reach(&self, state: &Elements, goal: &Step) -> bool {
        self.0.out_of_reach(state, goal)
    }

    fn helps(&self, state: &Elements, step: &Step, read: &Step) -> bool {
        self.0.helps(state, step, read)
    }

    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        self.0.leads_to(step, goal)
    }

    fn touches(&self, one: &Step, other: &Step) -> bool {
        self.0.touches(one, other)
    }
}

#[cfg(test)]
mod tests {
    use super::GrowingSet;
    use crate::sequential::testing::{check, check_refused};

    #[test]
    fn what_was_added_stays() {
        check::<GrowingSet>("read = []; add 1; add 2; add 1; read = [2, 1]", true);
        check::<GrowingSet>("add 1; read = [1]; read = []", false);
    }

    #[test]
    fn nothing_is_ever_removed() {
        check_refused::<GrowingSet>("remove 1", "the model g-set has no function \"remove\"");
    }
}
