//! Explains a contradiction in a user's model: the operation that fails, the model's state, and the legal results.

use std::collections::BTreeSet;

use wrack_guarantees::sequential::{AnyModel, Model, Specification};
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, Value};

use super::super::call::{Answer, Call, calls};
use super::super::decide;
use super::super::shrink::{STATES_MAX, in_doubt};
use super::{Explainer, Explanation, OPERATIONS_MAX, conflict_at};
use crate::explanation::Wording;
use crate::phrase::is_read;
use crate::support::words::{count, short};

/// The sweep gives up after this many steps of the model.
const STEPS_MAX: usize = 2_000_000;
/// How many states and results are named, and how many operations are shown of a long history.
const NAMED_MAX: usize = 4;
const SHOWN_MAX: usize = 6;
/// With more results than these to verify, none is named.
const RESULTS_MAX: usize = 16;
const STATE_CHARS_MAX: usize = 200;

/// The end of one legal order of the operations so far.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Order {
    state: u32,
    /// The calls that it contains, although they have not completed.
    early: BTreeSet<usize>,
    /// The state before the failing operation, once it contains that.
    before_failing: Option<u32>,
}

impl<'a> Explainer<'a> {
    pub(super) fn own(&self, specification: Specification<'_>) -> Option<Explanation<'a>> {
        let answered = self.small.iter().enumerate().filter(|(_, operation)| operation.is_ok());
        let (position, failing) = answered.max_by_key(|(_, operation)| operation.complete)?;
        let mut model = specification.any().ok()?;
        let mut calls = calls(&mut model, &Vec::from_iter(self.small)).ok()?;
        let call = calls.iter().position(|call| call.operation as usize == position)?;
        let step = calls[call].step;
        calls[call].step = model.compile(&in_doubt(failing)).ok()?;
        let states = states_before(&model, &calls, call)?;

        let results =
            Option::<Vec<_>>::from_iter(states.iter().map(|state| model.results(state, &step)));
        let results = results.map(|all| BTreeSet::from_iter(all.concat()));
        let legal = results.and_then(|all| self.legal_among(all, position, specification));
        let expected = match legal.as_deref() {
            None => "which the model does not allow".to_owned(),
            Some([]) => "but the model refuses that operation".to_owned(),
            Some([only]) => format!("but the model expects {}", short(only)),
            Some(several) => {
                format!("but the model expects {}", alternatives(several.iter().map(short)))
            }
        };
        let failing = self.full(failing);
        let earlier = self.whole.iter().filter(|other| other.precedes(failing)).count();
        let has_overlapping = self.small.iter().any(|one| {
            one.id != failing.id && one.outcome != Outcome::Fail && !one.precedes(failing)
        });
        let overlapping =
            if has_overlapping { " and any overlapping ones that came first" } else { "" };
        let after = match earlier {
            0 => String::new(),
            _ => format!("after {}{overlapping}, ", count(earlier, "earlier operation")),
        };
        let has_hidden_result = failing.result.is_nil()
            && !is_read(failing)
            && legal.is_some_and(|all| !all.is_empty());
        let result = if has_hidden_result { " without a result" } else { "" };
        let shown = alternatives(states.iter().map(|state| clipped(model.show(state))));
        let operations = self.around(failing);
        Some(Explanation {
            text: Wording::new(
                "Not linearizable",
                format!("{}{result}, {expected}", self.names.sentence(failing)),
            )
            .with_proof(format!("{after}the model's state is {shown}")),
            conflict: conflict_at(failing, &operations),
            operations,
            at_ns: Some(failing.complete.ns),
        })
    }

    /// The results of the operation at this position with which the operations have a legal order.
    fn legal_among(
        &self,
        results: BTreeSet<Value>,
        position: usize,
        specification: Specification<'_>,
    ) -> Option<Vec<Value>> {
        if results.len() > RESULTS_MAX {
            return None;
        }
        let states_max = STATES_MAX.0 + STATES_MAX.1 * self.small.len() as u64;
        let mut legal = Vec::new();
        for result in results {
            let changed = Operation { result, ..self.small[position].clone() };
            let mut operations = Vec::from_iter(self.small);
            operations[position] = &changed;
            match decide(specification, &operations, states_max).ok()?.0 {
                Answer::Linearizable => legal.push(changed.result),
                Answer::Contradiction(_) => {}
                Answer::Unknown(_) => return None,
            }
        }
        Some(legal)
    }

    /// All operations if they are few, and otherwise the failing one with the latest others.
    fn around(&self, failing: &'a Operation) -> Vec<&'a Operation> {
        let mut operations = Vec::from_iter(self.small.iter().map(|one| self.full(one)));

        if operations.len() > OPERATIONS_MAX {
            operations.order_by(|one| std::cmp::Reverse((one.id == failing.id, one.invoke)));
            operations.truncate(SHOWN_MAX);
        }
        operations
    }
}

/// The states in which the failing call, which completes last and may have any result, can take effect. If the model refuses it
/// everywhere, they are the states at its completion. `None` if an earlier call fails, or if there are too many orders.
///
/// The sweep takes the completions in order, and keeps the ends of all orders that contain the completed calls (Lowe 2017).
fn states_before(model: &AnyModel, calls: &[Call<u32>], failing: usize) -> Option<BTreeSet<u32>> {
    let mut completing = Vec::from_iter((0..calls.len()).filter(|call| calls[*call].required));
    completing.order_by(|call| calls[*call].complete);
    let first = Order { state: model.initial(), early: BTreeSet::new(), before_failing: None };
    let mut orders = BTreeSet::from([first]);
    let mut open = BTreeSet::new();
    let mut waiting = (0..calls.len()).peekable();
    let mut steps_left = STEPS_MAX;
    for completed in completing {
        while let Some(call) =
            waiting.next_if(|call| calls[*call].invoke < calls[completed].complete)
        {
            open.insert(call);
        }
        let mut unvisited = Vec::from_iter(orders.iter().cloned());
        while let Some(order) = unvisited.pop() {
            for call in open.difference(&order.early) {
                steps_left = steps_left.checked_sub(1)?;
                let Some(state) = model.step(&order.state, &calls[*call].step) else { continue };
                let mut longer = Order { state, ..order.clone() };
                longer.early.insert(*call);
                if *call == failing {
                    longer.before_failing = Some(order.state);
                }
                if orders.insert(longer.clone()) {
                    unvisited.push(longer);
                }
            }
        }
        if completed == failing {
            let before =
                BTreeSet::from_iter(orders.iter().filter_map(|order| order.before_failing));
            let at_end = orders.iter().map(|order| order.state);
            let states = if before.is_empty() { at_end.collect() } else { before };
            return (!states.is_empty()).then_some(states);
        }
        open.remove(&completed);
        let complete = |mut order: Order| order.early.remove(&completed).then_some(order);
        orders = orders.into_iter().filter_map(complete).collect();
    }
    None
}

/// `1`, `1 or 2`, or `1, 2, 3, 4 or one of 3 others`.
fn alternatives(all: impl ExactSizeIterator<Item = String>) -> String {
    let others = all.len().saturating_sub(NAMED_MAX + 1);
    let mut named = Vec::from_iter(all.take(NAMED_MAX + 1));
    let last = named.pop().unwrap_or_default();
    let last = if others > 0 { format!("one of {} others", others + 1) } else { last };
    if named.is_empty() { last } else { format!("{} or {last}", named.join(", ")) }
}

fn clipped(mut state: String) -> String {
    if let Some((end, _)) = state.char_indices().nth(STATE_CHARS_MAX) {
        state.replace_range(end.., "…");
    }
    state
}
