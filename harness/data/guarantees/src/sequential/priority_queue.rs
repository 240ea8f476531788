//! A priority queue: the smallest value is removed first.
//!
//! ```text
//! []  insert 5 → [5]   insert 2 → [2, 5]   delete-min = 2 → [5]   delete-min = 5 → []   delete-min = nil
//! ```

use wrack_history::catalogue::ModelInfo;

use crate::sequential::contents::{Container, Contents, Step};

/// `insert` and `delete-min` of integers; the state is sorted.
#[derive(Clone, Debug, Default)]
pub struct PriorityQueue(Contents);

impl Container for PriorityQueue {
    const ABOUT: &'static ModelInfo = &ModelInfo {
        name: "priority-queue",
        doc: "The smallest value is removed first. `insert` inserts an integer. `delete-min` \
              removes and returns the smallest one, or returns nil if the queue is empty. The \
              queue is initially empty, or contains a list of integers.",
    };
    const INSERT: &'static str = "insert";
    const REMOVE: &'static str = "delete-min";
    const SORTED: bool = true;

    fn contents(&self) -> &Contents {
        &self.0
    }

    fn contents_mut(&mut self) -> &mut Contents {
        &mut self.0
    }

    /// No greater integer can be removed while a smaller one remains that no operation removes.
    fn blocks(&self, inside: &[u32], goal: Step) -> bool {
        let Some(&first) = inside.first().filter(|first| self.0.is_kept(**first)) else {
            return false;
        };
        match goal {
            Step::Remove(value) => self.0.value(first) < self.0.value(value),
            Step::Empty => true,
            Step::Insert(_) | Step::Take => false,
        }
    }
}
