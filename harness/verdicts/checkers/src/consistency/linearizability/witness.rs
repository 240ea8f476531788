//! An order that proves a key linearizable, so that a valid verdict can be verified.
//!
//! For a container with unique values the order needs no search. For other models, the deciding
//! search forgets how it reached a configuration. The search here remembers that. An order is known
//! to exist, so it need not be complete. Knowledge about later events ([`heuristic`]) guides it.

mod erased;
mod heuristic;
mod walk;

use erased::ErasedModel;
use heuristic::{Heuristic, Lookahead};
use walk::witness;
use wrack_guarantees::sequential::cas_register::CasRegister;
use wrack_guarantees::sequential::priority_queue::PriorityQueue;
use wrack_guarantees::sequential::queue::Queue;
use wrack_guarantees::sequential::stack::Stack;
use wrack_guarantees::sequential::{Model, ModelError, Specification, Visitor};
use wrack_history::{Operation, SmolStr};

use super::call::{Task, calls};
use super::{containers, keys, unordered_queue};
use crate::Evidence;

/// An order of one key's operations, or the reason why none was found.
pub type Witness = Result<Vec<u64>, String>;

/// For each key of a linearizable history, an order that proves it. The order contains the ids of
/// all ok operations and of the indeterminate ones that took effect.
///
/// Bounds: `states_max` of the evidence, for each key that needs a search.
pub fn witnesses(evidence: &Evidence<'_>) -> Vec<(SmolStr, Witness)> {
    let keys: Vec<_> = evidence.by_key().iter().collect();
    let initial = evidence.specification().settled(&evidence.history.operations);
    let specification = Specification { initial: &initial, ..evidence.specification() };
    let found = keys::map(&keys, evidence.history.operations.len(), |(_, operations)| {
        witness_of(specification, operations, evidence.states_max)
    });
    keys.into_iter().zip(found).map(|((key, _), found)| (SmolStr::clone(key), found)).collect()
}

/// The same of one key.
pub(super) fn witness_of(
    specification: Specification<'_>,
    operations: &[&Operation],
    states_max: u64,
) -> Witness {
    let task = Task { specification, operations, states_max };
    let without_search = match specification.model {
        "priority-queue" => containers::order::<PriorityQueue>(task),
        "queue" => containers::order::<Queue>(task),
        "stack" => containers::order::<Stack>(task),
        "unordered-queue" => unordered_queue::order(task),
        _ => Ok(None),
    };
    let found = without_search.and_then(|order| match (order, specification.model) {
        (Some(order), _) => Ok(Ok(order)),
        (None, "register" | "cas-register") => of_register(task),
        (None, _) => specification.visit(task).flatten(),
    });
    let order = found.map_err(|error| error.to_string()).flatten()?;
    Ok(order.into_iter().map(|position| operations[position as usize].id).collect())
}

/// An order by the positions of operations, or the reason why none was found.
type Found = Result<Result<Vec<u32>, String>, ModelError>;

fn of_register(task: Task<'_>) -> Found {
    let Task { specification, operations, states_max } = task;
    let (model, calls) = task.compile::<CasRegister>()?;
    let to_value = |value: &u32| model.values.value(*value).clone();
    let heuristic = Heuristic {
        ranks: heuristic::ranks(specification, operations)?,
        lookahead: Some(Lookahead { specification, operations, to_value: &to_value }),
    };
    Ok(witness(&model, &calls, heuristic, states_max))
}

impl Visitor for Task<'_> {
    type Output = Found;

    fn visit<M: Model + 'static>(self, new: impl Fn() -> M) -> Found {
        of_any_model(self, ErasedModel::new(self.specification.started(new())?))
    }
}

fn of_any_model(task: Task<'_>, mut model: ErasedModel) -> Found {
    let calls = calls(&mut model, task.operations)?;
    let ranks = heuristic::ranks(task.specification, task.operations)?;
    let heuristic = Heuristic { ranks, lookahead: None };
    Ok(witness(&model, &calls, heuristic, task.states_max))
}
