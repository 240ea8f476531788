//! Parts of a set's history that prove as much: fewer elements or results, a later start.

use std::collections::BTreeSet;

use wrack_guarantees::sequential::Specification;
use wrack_history::{Operation, Outcome, Value};

use crate::consistency::linearizability::shrink::in_doubt;

/// The operations of a set without those that are not kept. A read, or a result that only shows a
/// presence, is removed alone. An add or a remove is removed with all operations on its element.
///
/// If the result has no legal order, the whole has none either, because a read changes nothing and
/// elements are independent. Initial elements stay.
pub(in super::super) fn without_elements(
    specification: Specification<'_>,
    all: &[Operation],
    kept: &[bool],
) -> Vec<Operation> {
    let inside_at_first = specification.initial.as_list().unwrap_or_default();
    let dropped = all.iter().zip(kept).filter(|(one, kept)| !**kept && is_change(one));
    let mut gone: BTreeSet<&Value> = dropped.map(|(operation, _)| &operation.argument).collect();
    gone.retain(|element| !inside_at_first.contains(element));
    let stays = |(operation, kept): &(&Operation, &bool)| {
        let there = operation.function == "read" || !gone.contains(&operation.argument);
        operation.outcome != Outcome::Fail && there && (**kept || is_change(operation))
    };
    let project = |(operation, _): (&Operation, &bool)| {
        let mut rest = operation.clone();
        if let ("read", Value::List(found)) = (operation.function.as_str(), &operation.result) {
            let found = found.iter().filter(|element| !gone.contains(element));
            rest.result = Value::list(found.cloned());
        }
        rest
    };
    all.iter().zip(kept).filter(stays).map(project).collect()
}

fn is_change(operation: &Operation) -> bool {
    leaves(operation).is_some() && !(operation.is_ok() && operation.result == Value::Bool(false))
}

/// Whether its element is in the set after the operation, if the operation determines that.
pub(in super::super) fn leaves(operation: &Operation) -> Option<bool> {
    match operation.function.as_str() {
        "add" => Some(true),
        "remove" | "delete" => Some(false),
        _ => None,
    }
}

/// Whether its element was in the set before, according to the result of an ok operation.
pub(in super::super) fn expects(operation: &Operation) -> Option<bool> {
    let Value::Bool(answer) = operation.result else {
        return None;
    };
    match operation.function.as_str() {
        _ if !operation.is_ok() => None,
        "contains" => Some(answer),
        function => Some(answer == matches!(function, "remove" | "delete")),
    }
}

/// The operations on a single element, whose beginning can be cut off.
pub(in super::super) struct Cut<'a>(&'a [Operation]);

impl<'a> Cut<'a> {
    /// `None` if these operations access several elements.
    pub fn new(all: &'a [Operation]) -> Option<Self> {
        let about_one = all.windows(2).all(|pair| pair[0].argument == pair[1].argument);
        let about_elements = all.iter().all(|operation| operation.function != "read");
        (about_one && about_elements).then_some(Self(all))
    }

    /// The operations from a change on; `None` if the change is not an ok add or remove.
    ///
    /// If the result has no legal order, the whole has none either. Take a legal order of the
    /// whole, and keep what follows the change, which now implies nothing about the state before
    /// it. All operations that precede the change are left out. Operations that were open at the
    /// same time may follow it or not. So adds and removes become indeterminate and may have had no
    /// effect, and reads are left out. An indeterminate add or remove is left out if no operation
    /// finds the state that it leaves ([`super::super::register`], reduction 4).
    pub fn at(&self, change: usize) -> Option<Vec<Operation>> {
        let from = &self.0[change];
        if !from.is_ok() || leaves(from).is_none() {
            return None;
        }
        let mut rest: Vec<Operation> = Vec::new();
        for (place, operation) in self.0.iter().enumerate() {
            if place == change {
                rest.push(Operation { result: Value::Nil, ..from.clone() });
            } else if from.precedes(operation) {
                rest.push(operation.clone());
            } else if !operation.precedes(from) && is_change(operation) {
                rest.push(in_doubt(operation));
            }
        }
        let expected: BTreeSet<bool> = rest.iter().filter_map(expects).collect();
        let wanted = |one: &Operation| leaves(one).is_some_and(|left| expected.contains(&left));
        rest.retain(|operation| operation.is_ok() || wanted(operation));
        Some(rest)
    }
}
