//! A stack: last in, first out.
//!
//! ```text
//! []  push a → [a]   push b → [a, b]   pop = b → [a]   pop = a → []   pop = nil
//! ```

use wrack_history::catalogue::ModelInfo;

use crate::sequential::contents::{Container, Contents, Step};

/// `push` and `pop`; the state ends with the top.
#[derive(Clone, Debug, Default)]
pub struct Stack(Contents);

impl Container for Stack {
    const ABOUT: &'static ModelInfo = &ModelInfo {
        name: "stack",
        doc: "Last in, first out. `push` adds a value on top. `pop` removes and returns the value \
              on top, or returns nil if the stack is empty. The stack is initially empty, or \
              contains a list of values, top last.",
    };
    const INSERT: &'static str = "push";
    const REMOVE: &'static str = "pop";

    fn contents(&self) -> &Contents {
        &self.0
    }

    fn contents_mut(&mut self) -> &mut Contents {
        &mut self.0
    }

    fn next(inside: &[u32]) -> Option<usize> {
        inside.len().checked_sub(1)
    }

    /// A stack with a value that no operation pops is never empty.
    fn blocks(&self, inside: &[u32], goal: Step) -> bool {
        goal == Step::Empty && inside.iter().any(|value| self.0.is_kept(*value))
    }
}
