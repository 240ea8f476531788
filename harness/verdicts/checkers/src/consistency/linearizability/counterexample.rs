//! The longest legal order within a contradiction, and the operations that cannot follow.
//!
//! This file contains the search for a linearization in its simplest form: see [`Walk::extend`].

use rustc_hash::FxHashSet;
use wrack_guarantees::sequential::{AnyModel, Model, Specification};
use wrack_history::Operation;
use wrack_history::verdict::{Counterexample, Step};

use super::call::{Call, calls};
use crate::Names;
use crate::support::words::{Moments, short};

/// No order is searched for more operations than these: the result would be too long to follow.
const OPERATIONS_MAX: usize = 40;
const ORDERS_MAX: usize = 100_000;

/// The parts of a small contradiction for the report: its operations, a longest legal order, and
/// the operations that cannot follow it.
///
/// The search tries every order that respects time, like Wing and Gong (1993), but visits each pair
/// of a set of operations and a state only once (Lowe 2017). `whole` contains the operations as
/// they were recorded.
pub(super) fn counterexample(
    names: Names<'_>,
    specification: Specification<'_>,
    small: &[Operation],
    whole: &[&Operation],
) -> Option<Counterexample> {
    if small.len() > OPERATIONS_MAX {
        return None;
    }
    let mut model = specification.any().ok()?;
    let operations: Vec<&Operation> = small.iter().collect();
    let calls = calls(&mut model, &operations).ok()?;
    let state = model.initial();
    let mut walk = Walk { model: &model, calls: &calls, seen: FxHashSet::default(), best: None };
    walk.extend(0, state, &mut Vec::new());
    let (done, order, state) = walk.best.as_ref()?;
    let id = |call: &usize| small[calls[*call].operation as usize].id;
    let is_illegal = |call: &usize| model.step(state, &calls[*call].step).is_none();
    let moments = Moments::of(small);
    let blocked = walk.next(*done).filter(|call| calls[*call].required).filter(is_illegal);
    Some(Counterexample {
        operations: small.iter().map(|operation| step(names, operation, whole, moments)).collect(),
        legal: order.iter().map(id).collect(),
        state: model.show(state).into(),
        blocked: blocked.map(|call| id(&call)).collect(),
        cycle: Vec::new(),
    })
}

/// The text of one operation. It is told as its client saw it, with the part that the contradiction needs.
fn step(names: Names<'_>, reduced: &Operation, whole: &[&Operation], moments: Moments) -> Step {
    let recorded = whole.iter().copied().find(|one| one.id == reduced.id).unwrap_or(reduced);
    let needed = if reduced.function != recorded.function {
        format!(", of which only the new value {} matters here", short(&reduced.argument))
    } else if reduced.outcome != recorded.outcome {
        ", with an outcome that does not matter here".to_owned()
    } else if reduced.argument != recorded.argument {
        format!(", of which only {} matters here", short(&reduced.argument))
    } else if reduced.result == recorded.result {
        String::new()
    } else if reduced.result.is_nil() {
        ", with a result that does not matter here".to_owned()
    } else {
        format!(", of which only {} matters here", short(&reduced.result))
    };
    let text = format!("{} {}{needed}", names.sentence(recorded), moments.span(recorded));
    Step { id: reduced.id, text: text.into() }
}

struct Walk<'a> {
    model: &'a AnyModel,
    calls: &'a [Call<u32>],
    seen: FxHashSet<(u64, u32)>,
    /// The longest order so far: as a set, in order, and the state after it.
    best: Option<(u64, Vec<usize>, u32)>,
}

impl Walk<'_> {
    /// The calls that may follow `done`: no other missing call completed before they began.
    fn next(&self, done: u64) -> impl Iterator<Item = usize> {
        let open = move |call: &usize| done & 1 << call == 0;
        let calls = self.calls;
        let owed = (0..calls.len()).filter(open).map(|call| calls[call].complete).min();
        let owed = owed.unwrap_or(u64::MAX);
        (0..calls.len()).filter(open).filter(move |call| calls[*call].invoke <= owed)
    }

    /// Appends each possible call to the order, and continues from the state after it.
    fn extend(&mut self, done: u64, state: u32, order: &mut Vec<usize>) {
        if self.seen.len() >= ORDERS_MAX || !self.seen.insert((done, state)) {
            return;
        }
        let count =
            |order: &[usize]| order.iter().filter(|call| self.calls[**call].required).count();
        if self.best.as_ref().is_none_or(|(_, best, _)| count(best) < count(order)) {
            self.best = Some((done, order.clone(), state));
        }
        for call in self.next(done).collect::<Vec<_>>() {
            if let Some(after) = self.model.step(&state, &self.calls[call].step) {
                order.push(call);
                self.extend(done | 1 << call, after, order);
                order.pop();
            }
        }
    }
}
