//! Parts of a container's history that prove as much as the whole, with fewer values.

use std::collections::BTreeSet;

use wrack_guarantees::sequential::Specification;
use wrack_guarantees::sequential::contents::Container;
use wrack_guarantees::sequential::priority_queue::PriorityQueue;
use wrack_guarantees::sequential::queue::Queue;
use wrack_guarantees::sequential::stack::Stack;
use wrack_history::{Operation, Outcome, Value};

/// The functions of this model that insert and remove a value; none if it is not a container.
pub(in super::super) fn functions(model: &str) -> Option<(&'static str, &'static str)> {
    match model {
        "priority-queue" => Some((PriorityQueue::INSERT, PriorityQueue::REMOVE)),
        "queue" | "unordered-queue" => Some((Queue::INSERT, Queue::REMOVE)),
        "stack" => Some((Stack::INSERT, Stack::REMOVE)),
        _ => None,
    }
}

pub(in super::super) fn is_insertion(operation: &Operation) -> bool {
    [Queue::INSERT, Stack::INSERT, PriorityQueue::INSERT].contains(&operation.function.as_str())
}

pub(in super::super) fn is_removal(operation: &Operation) -> bool {
    operation.is_ok() && !is_insertion(operation) && !operation.result.is_nil()
}

/// The operations of a container without the values of those that are not kept.
///
/// If the result has no legal order, the whole has none either. Take a legal order of the whole,
/// and delete all operations on a value. The other values keep their order, and an empty container
/// stays empty. An indeterminate removal that took the value need not have happened. Initial values
/// stay. Empty removals change nothing. As in the decision, an indeterminate insertion is left out
/// if no known removal returned its value. Of the indeterminate removals, the first ones stay, one
/// for each value that is left for them.
pub(in super::super) fn without_values(
    specification: Specification<'_>,
    all: &[Operation],
    kept: &[bool],
) -> Vec<Operation> {
    let inside_at_first = specification.initial.as_list().unwrap_or_default();
    let dropped = all.iter().zip(kept).filter(|(_, kept)| !**kept);
    let mut gone: BTreeSet<&Value> = dropped.filter_map(|(one, _)| value(one)).collect();
    gone.retain(|value| !inside_at_first.contains(value));
    let removed = all.iter().filter(|one| is_removal(one)).map(|one| &one.result);
    let removed: BTreeSet<&Value> = removed.collect();
    let mut rest: Vec<Operation> = Vec::new();
    for (operation, kept) in all.iter().zip(kept) {
        let stays = match (operation.outcome, value(operation)) {
            (Outcome::Fail, _) => false,
            (Outcome::Info, Some(value)) => removed.contains(value) && !gone.contains(value),
            (Outcome::Info, None) => true,
            (Outcome::Ok, Some(value)) => !gone.contains(value),
            (Outcome::Ok, None) => *kept,
        };
        if stays {
            rest.push(operation.clone());
        }
    }
    let inserted = rest.iter().filter(|one| is_insertion(one)).count() + inside_at_first.len();
    let known = rest.iter().filter(|one| is_removal(one)).count();
    let mut left = inserted.saturating_sub(known);
    rest.retain(|operation| {
        let take = operation.is_info() && !is_insertion(operation);
        let stays = !take || left > 0;
        left -= usize::from(take && stays);
        stays
    });
    rest
}

fn value(operation: &Operation) -> Option<&Value> {
    match is_insertion(operation) {
        true => Some(&operation.argument),
        false => is_removal(operation).then_some(&operation.result),
    }
}
