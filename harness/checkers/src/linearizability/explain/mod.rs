//! Describes a contradiction in words.
//!
//! Each model has a few patterns that are a proof by themselves. If none fits, the text lists the
//! operations with their intervals and states that no order of them is legal.

mod bank;
mod containers;
mod counter;
mod etcd;
mod kv;
mod lock;
mod log;
mod multi_register;
mod mutex;
mod priority_queue;
mod queue;
mod register;
mod set;
mod stack;
mod timestamps;
mod unique_ids;

use std::collections::BTreeSet;

use wrack_history::{Anomaly, Operation, Value};

use super::counterexample::counterexample;
use super::shrink::Small;
use crate::anomaly::named_key;
use crate::words::{done_at, noun, of, sentence, span};

const OPERATIONS_MAX: usize = 20;

/// Patterns compare every two or three operations, so they are tried only up to this many.
const COMPARED_MAX: usize = 200;

/// The anomaly of `small`, a part of the key's operations that has no legal order.
pub(super) fn explain(
    whole: &[&Operation],
    Small { specification, since, operations: small }: &Small<'_>,
) -> Anomaly {
    let explainer = Explainer { initial: specification.initial, since: *since, whole, small };
    let told = match specification.model {
        "bank" => explainer.bank(),
        "counter" => explainer.counter(),
        "etcd" => explainer.etcd(),
        "lock" => explainer.lock(),
        "mutex" => explainer.mutex(),
        _ if small.len() > COMPARED_MAX => None,
        "g-set" | "set" => explainer.set(),
        "kv" => explainer.kv(),
        "list" => explainer.entries(false),
        "log" => explainer.entries(true),
        "multi-register" => explainer.multi_register(),
        "priority-queue" => explainer.priority_queue(),
        "queue" => explainer.queue(),
        "register" | "cas-register" => explainer.register(),
        "stack" => explainer.stack(),
        "timestamps" => explainer.timestamps(),
        "unique-ids" => explainer.unique_ids(),
        "unordered-queue" => explainer.container(),
        _ => None,
    };
    let Explanation { text, operations } = told.unwrap_or_else(|| explainer.list());
    let at = operations.iter().filter(|operation| operation.is_ok());
    Anomaly {
        explanation: text,
        at_ns: at.map(|operation| operation.complete.ns).max(),
        key: named_key(&whole[0].key),
        operations: ids(&operations),
        counterexample: counterexample(*specification, small, whole),
        ..Anomaly::default()
    }
}

fn ids(operations: &[&Operation]) -> Vec<u64> {
    let sorted: BTreeSet<(u64, u64)> =
        operations.iter().map(|operation| (operation.invoke.index, operation.id)).collect();
    sorted.into_iter().take(OPERATIONS_MAX).map(|(_, id)| id).collect()
}

/// A text, and the operations that it mentions.
struct Explanation<'a> {
    text: String,
    operations: Vec<&'a Operation>,
}

fn explanation<'a>(
    text: String,
    operations: impl IntoIterator<Item = &'a Operation>,
) -> Option<Explanation<'a>> {
    let operations = operations.into_iter().collect();
    Some(Explanation { text, operations })
}

struct Explainer<'a> {
    initial: &'a Value,
    /// The read that returned this value, if the history did not start with it.
    since: Option<&'a Operation>,
    /// All operations of the key.
    whole: &'a [&'a Operation],
    /// The operations that contradict each other.
    small: &'a [Operation],
}

impl<'a> Explainer<'a> {
    /// The operation as the history has it; shrinking may have removed parts of it.
    fn full(&self, operation: &Operation) -> &'a Operation {
        let before = |other: &&Operation| other.invoke.index < operation.invoke.index;
        self.whole[self.whole.partition_point(before)]
    }

    fn the_read(&self, read: &Operation) -> String {
        let full = self.full(read);
        format!("the read{} by process {} at {}", of(full), full.process, done_at(full))
    }

    fn noun(&self, operation: &Operation) -> String {
        noun(self.full(operation))
    }

    fn sentence(&self, operation: &Operation) -> String {
        let full = self.full(operation);
        format!("{} at {}", sentence(full), done_at(full))
    }

    fn pairs(&self) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
        let small = self.small;
        let pair = move |a: &'a Operation| small.iter().map(move |b| (a, b));
        small.iter().flat_map(pair).filter(|(a, b)| a.id != b.id)
    }

    fn list(&self) -> Explanation<'a> {
        self.list_of(self.small.iter())
    }

    fn list_of(&self, operations: impl Iterator<Item = &'a Operation>) -> Explanation<'a> {
        let full: Vec<&Operation> = operations.map(|small| self.full(small)).collect();
        let line = |operation: &&Operation| format!("{} {}", sentence(operation), span(operation));
        let lines: Vec<String> = full.iter().take(OPERATIONS_MAX).map(line).collect();
        let more = match full.len().saturating_sub(OPERATIONS_MAX) {
            0 => String::new(),
            more => format!("; and {more} more"),
        };
        let these = match full.len() {
            1 => "this operation".to_owned(),
            operations => format!("these {operations} operations"),
        };
        Explanation {
            text: format!("no order of {these} is legal: {}{more}", lines.join("; ")),
            operations: full,
        }
    }
}
