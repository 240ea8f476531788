//! A queue: first in, first out.
//!
//! ```text
//! []  enqueue a → [a]   enqueue b → [a, b]   dequeue = a → [b]   dequeue = b → []   dequeue = nil
//! ```

use wrack_history::catalogue::ModelInfo;

use crate::sequential::contents::{Container, Contents, Step};

/// `enqueue` and `dequeue`; the state begins with the front.
#[derive(Clone, Debug, Default)]
pub struct Queue(Contents);

impl Container for Queue {
    const ABOUT: &'static ModelInfo = &ModelInfo {
        name: "queue",
        doc: "First in, first out. `enqueue` adds a value at the back. `dequeue` removes and \
              returns the value at the front, or returns nil if the queue is empty. The queue is \
              initially empty, or contains a list of values, front first.",
    };
    const INSERT: &'static str = "enqueue";
    const REMOVE: &'static str = "dequeue";

    fn contents(&self) -> &Contents {
        &self.0
    }

    fn contents_mut(&mut self) -> &mut Contents {
        &mut self.0
    }

    /// No other value can be removed while the front is a value that no operation removes.
    fn blocks(&self, inside: &[u32], goal: Step) -> bool {
        let blocked = inside.first().is_some_and(|front| self.0.is_kept(*front));
        blocked && matches!(goal, Step::Remove(_) | Step::Empty)
    }
}
