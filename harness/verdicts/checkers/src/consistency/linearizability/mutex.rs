//! A mutex: acquire and release alternate.
//!
//! The kind of each place in a legal order is known: an acquire where the mutex is free, a release
//! where it is held. That is a [succession](super::succession) of two classes, without an end.

use wrack_guarantees::sequential::mutex::{Mutex, Step};
use wrack_guarantees::sequential::{Model, ModelError};

use super::call::{Answer, Core, Decision, Task};
use super::succession::{Part, Succession, follow};

const ACQUIRE: u32 = 0;
const RELEASE: u32 = 1;

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<Mutex>()?;
    let part = |step: Step| match step {
        Step::Acquire => Part::Change(ACQUIRE),
        Step::Release => Part::Change(RELEASE),
        Step::Refused => Part::Look(0, u64::MAX),
    };
    let parts: Vec<Part> = calls.iter().map(|call| part(call.step)).collect();
    let succession = Succession {
        start: u64::from(model.initial()),
        classes: 2,
        class_at: |state: u64| Some(if state.is_multiple_of(2) { ACQUIRE } else { RELEASE }),
    };
    let answer = match follow(&calls, &parts, &succession) {
        Ok(()) => Answer::Linearizable,
        Err(stuck) => Answer::Contradiction(Core::Stuck(calls[stuck.goal as usize].complete)),
    };
    Ok((answer, "taking turns"))
}
