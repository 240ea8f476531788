//! Timestamps: the order of the results is the only possible one.
//!
//! It is legal iff all results differ and an operation that completed before the invocation of
//! another one returned the smaller result. So each invocation is compared with the greatest result
//! that was complete by then.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::ModelError;
use wrack_guarantees::sequential::timestamps::Timestamps;

use super::call::{Answer, Decision, Event, Task, events};

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (_, calls) = task.compile::<Timestamps>()?;
    let mut given = FxHashMap::default();
    let mut greatest: Option<(i64, u32)> = None;
    let wrong = events(&calls).into_iter().find_map(|event| match event {
        Event::Invoke(call) => {
            let call = &calls[call as usize];
            let same = given.insert(call.step?, call.operation);
            let before = greatest.filter(|(before, _)| Some(*before) >= call.step);
            same.or(before.map(|(_, by)| by)).map(|by| vec![by, call.operation])
        }
        Event::Complete(call) => {
            let call = &calls[call as usize];
            greatest = greatest.max(call.step.map(|answer| (answer, call.operation)));
            None
        }
        Event::Expire(_) => None,
    });
    Ok((wrong.map_or(Answer::Linearizable, Answer::among), "the order of answers"))
}
