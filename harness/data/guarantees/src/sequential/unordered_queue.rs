//! A queue without an order: each value is removed once, at any later time.
//!
//! ```text
//! {}  enqueue a → {a}   enqueue b → {a, b}   dequeue = b → {a}   dequeue = a → {}   dequeue = nil
//! ```
//! Source: Knossos' unordered queue, as for Hazelcast and RabbitMQ in Jepsen.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::contents::{Contents, Step};
use crate::sequential::queue::Queue;
use crate::sequential::{Effect, Model, ModelError};

/// `enqueue` and `dequeue`.
#[derive(Clone, Debug, Default)]
pub struct UnorderedQueue(Contents);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Inside {
    /// The numbers of the values, sorted.
    values: Vec<u32>,
    /// The number of dequeues with unknown outcome; each may have removed a value.
    taken: usize,
}

impl Inside {
    /// The numbers of the values, sorted.
    pub fn values(&self) -> &[u32] {
        &self.values
    }
}

impl Model for UnorderedQueue {
    type State = Inside;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "unordered-queue",
        doc: "Each value is removed once, in any order. `enqueue` inserts a value. `dequeue` \
              removes and returns any value, or returns nil if the queue is empty. The queue is \
              initially empty, or contains a list of values.",
    };

    fn initial(&self) -> Inside {
        let mut values = self.0.initial().to_vec();
        values.sort_unstable();
        Inside { values, taken: 0 }
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let wrong = |_| ModelError::wrong_initial::<Self>(initial);
        self.0.start_at::<Queue>(initial).map_err(wrong)
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "enqueue" | "dequeue" => self.0.compile::<Queue>(operation),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, inside: &Inside, step: &Step) -> Option<Inside> {
        let Inside { values, taken } = inside;
        let mut values = values.clone();
        match *step {
            Step::Insert(value) => values.insert(values.partition_point(|one| *one < value), value),
            Step::Remove(value) => drop(values.remove(values.binary_search(&value).ok()?)),
            // The dequeues with unknown outcome may have removed all remaining values.
            Step::Empty => {
                let taken = taken.checked_sub(values.len())?;
                return Some(Inside { values: Vec::new(), taken });
            }
            Step::Take => return Some(Inside { values, taken: taken + 1 }),
        }
        Some(Inside { values, taken: *taken })
    }

    fn show(&self, inside: &Inside) -> String {
        self.0.show(&inside.values)
    }

    /// A dequeue that finds nothing changes the state, because it implies that earlier dequeues
    /// with unknown outcome removed values.
    fn effect(&self, _: &Step) -> Effect {
        Effect::Any
    }

    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        step.leads_to(*goal)
    }
}
