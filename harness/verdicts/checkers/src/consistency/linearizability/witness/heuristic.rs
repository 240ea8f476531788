//! Knowledge about legal orders before the search for one.
//!
//! If a late removal determines which value was inserted early, backtracking to the last choice
//! takes too long. So the search looks ahead:
//!
//! * For a register with unique values the zones provide an order of all changes, and for a list
//!   the longest read does. The search takes changes by their *ranks* in this order.
//! * If that is not enough, it checks for each choice whether the next operations are linearizable.
//!
//! There may be other orders, so the ranks only determine what is tried first. The same holds for
//! choices that pass the check.

use std::borrow::Cow;

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::{ModelError, Specification};
use wrack_history::{Operation, Outcome, Value};

use crate::consistency::linearizability::call::Answer;
use crate::consistency::linearizability::{decide, register};

/// Knowledge that guides the choices of the search.
pub struct Heuristic<'a, S> {
    /// The rank of each change, by the position of its operation; empty if no order is known.
    pub ranks: Vec<u32>,
    /// Checks the next operations, if possible.
    pub lookahead: Option<Lookahead<'a, S>>,
}

/// Checks the operations after a choice.
pub struct Lookahead<'a, S> {
    pub specification: Specification<'a>,
    pub operations: &'a [&'a Operation],
    /// Converts a state to the initial value of an object.
    pub to_value: &'a dyn Fn(&S) -> Value,
}

/// The number of calls after the current event that are checked.
pub(crate) const AHEAD: usize = 150;

/// Configurations for the check of each choice.
const LOOKED_MAX: u64 = 10_000;

impl<S> Lookahead<'_, S> {
    /// Whether these operations, by their positions, may be linearizable from a state on, up to the
    /// event of this index. Operations that complete later count as indeterminate.
    pub fn is_open(&self, state: &S, positions: &[u32], upto: u64) -> bool {
        let initial = (self.to_value)(state);
        let specification = Specification { initial: &initial, ..self.specification };
        let next = positions.iter().map(|position| self.operations[*position as usize]);
        let next: Vec<Cow<'_, Operation>> = next
            .map(|operation| match operation.effect_by().index < upto {
                true => Cow::Borrowed(operation),
                false => Cow::Owned(Operation { outcome: Outcome::Info, ..operation.clone() }),
            })
            .collect();
        let next: Vec<&Operation> = next.iter().map(Cow::as_ref).collect();
        !matches!(decide(specification, &next, LOOKED_MAX), Ok((Answer::Contradiction(_), _)))
    }
}

/// The ranks of changes, by the positions of their operations; empty if no order is known.
pub fn ranks(
    specification: Specification<'_>,
    operations: &[&Operation],
) -> Result<Vec<u32>, ModelError> {
    let order = match specification.model {
        "register" | "cas-register" => register::plan(specification, operations)?,
        "list" => in_longest_read(operations),
        _ => None,
    };
    let Some(order) = order else {
        return Ok(Vec::new());
    };
    let mut ranks = vec![u32::MAX; operations.len()];
    for (rank, operation) in (0..).zip(order) {
        ranks[operation as usize] = rank;
    }
    Ok(ranks)
}

/// Appends in the order in which the longest read found them.
fn in_longest_read(operations: &[&Operation]) -> Option<Vec<u32>> {
    let reads = operations.iter().filter(|one| one.is_ok() && one.function == "read");
    let longest = reads.filter_map(|read| read.result.as_list()).max_by_key(|list| list.len())?;
    let mut appends = FxHashMap::<&Value, Vec<u32>>::default();
    for (position, operation) in operations.iter().enumerate().rev() {
        if operation.function == "append" {
            appends.entry(&operation.argument).or_default().push(position as u32);
        }
    }
    Some(longest.iter().filter_map(|element| appends.get_mut(element)?.pop()).collect())
}
