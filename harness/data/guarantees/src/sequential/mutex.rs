//! A mutex: held or free.
//!
//! ```text
//! free  acquire → held   release → free   acquire → held
//! ```
//! Any client may release it. A client continues as a new process after an operation with unknown
//! outcome, and may still hold the mutex that it acquired as the old process. An owner by process
//! would therefore cause false anomalies. An attempt that was refused has no effect.
//! Source: Jepsen's Knossos, whose mutex has no owner either.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError, is_refused};

/// `acquire` and `release`; initially free, or held if [`Model::start_at`] receives `true`.
#[derive(Clone, Debug, Default)]
pub struct Mutex {
    held: bool,
}

/// The effect of an operation on a mutex.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It changes from free to held.
    Acquire,
    /// It changes from held to free.
    Release,
    /// Nothing: the operation returned `false`.
    Refused,
}

impl Model for Mutex {
    /// Whether it is held.
    type State = bool;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "mutex",
        doc: "Held or free, initially free. `acquire` is legal if it is free, and `release` if it \
              is held, by any client. An operation that returns `false`, as a `tryLock` does, has \
              no effect and is always legal. For owners and fencing tokens see `lock`.",
    };

    fn initial(&self) -> bool {
        self.held
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        match initial {
            Value::Bool(held) => self.held = *held,
            _ => return Err(ModelError::wrong_initial::<Self>(initial)),
        }
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "acquire" | "release" if is_refused(operation) => Ok(Step::Refused),
            "acquire" => Ok(Step::Acquire),
            "release" => Ok(Step::Release),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn show(&self, held: &bool) -> String {
        if *held { "held" } else { "free" }.to_owned()
    }

    fn step(&self, held: &bool, step: &Step) -> Option<bool> {
        match step {
            Step::Acquire => (!held).then_some(true),
            Step::Release => held.then_some(false),
            Step::Refused => Some(*held),
        }
    }

    fn effect(&self, step: &Step) -> Effect {
        if *step == Step::Refused { Effect::None } else { Effect::Any }
    }

    /// A mutex is free only after a release, and held only after an acquire.
    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        step != goal
    }
}

#[cfg(test)]
mod tests {
    use super::Mutex;
    use crate::sequential::testing::{check, check_from, check_refused, started};

    #[test]
    fn a_mutex_is_acquired_and_released_in_turn() {
        check::<Mutex>("acquire; release; acquire", true);
        check::<Mutex>("acquire; acquire", false);
        check::<Mutex>("release", false);
        check::<Mutex>("acquire; release = ?; acquire", true);
        check::<Mutex>("acquire; acquire = fail; release", true);
        check_from::<Mutex>("true", "release; acquire", true);
        check_from::<Mutex>("true", "acquire", false);
    }

    #[test]
    fn a_mutex_is_not_read() {
        check_refused::<Mutex>("read = true", "the model mutex has no function \"read\"");
        let error = started::<Mutex>("7").unwrap_err();
        assert_eq!(error, "the model mutex does not accept the initial value 7");
    }
}
