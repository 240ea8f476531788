//! A semaphore: a fixed number of permits that clients acquire and release.
//!
//! ```text
//! 2 free  acquire → 1 free   acquire → 0 free   release → 1 free
//! ```
//! As with a [mutex](crate::sequential::mutex), any client may release them.
//! Source: `java.util.concurrent.Semaphore`; the permits of Jepsen's Hazelcast suite, which counts
//! those of each client.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError, is_refused};

/// `acquire` and `release` of one permit, or of the number in the argument.
#[derive(Clone, Debug)]
pub struct Semaphore {
    permits: i64,
}

impl Default for Semaphore {
    fn default() -> Self {
        Self { permits: 1 }
    }
}

impl Model for Semaphore {
    /// The number of acquired permits.
    type State = i64;
    /// The change of this number.
    type Step = i64;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "semaphore",
        doc: "Permits that any client may acquire and release. `acquire` is legal if enough \
              permits are free, and `release` if enough are acquired. Both take the number of \
              permits as their argument, 1 by default. An operation that returns `false` has no \
              effect and is always legal.\n\n\
              Settings: `semaphore:permits=2` sets the number of permits, 1 by default.",
    };

    fn initial(&self) -> i64 {
        0
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let setting = match initial.as_list() {
            Some([setting]) => setting.as_pair(),
            _ => None,
        };
        match setting {
            Some((Value::Text(name), Value::Integer(permits @ 1..))) if name == "permits" => {
                self.permits = *permits;
                Ok(())
            }
            _ => Err(ModelError::wrong_initial::<Self>(initial)),
        }
    }

    fn compile(&mut self, operation: &Operation) -> Result<i64, ModelError> {
        let count = match operation.argument.as_integer().unwrap_or(1) {
            ..0 => {
                let wanted = "a number of permits that is not negative";
                return Err(ModelError::wrong_value(operation, wanted, &operation.argument));
            }
            _ if is_refused(operation) => 0,
            count => count,
        };
        match operation.function.as_str() {
            "acquire" => Ok(count),
            "release" => Ok(-count),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn show(&self, taken: &i64) -> String {
        format!("{taken} of {} permits taken", self.permits)
    }

    fn step(&self, taken: &i64, step: &i64) -> Option<i64> {
        taken.checked_add(*step).filter(|taken| (0..=self.permits).contains(taken))
    }

    fn effect(&self, step: &i64) -> Effect {
        if *step == 0 { Effect::None } else { Effect::Any }
    }

    /// Only a release can make an illegal acquire legal, and only an acquire an illegal release.
    fn leads_to(&self, step: &i64, goal: &i64) -> bool {
        (*step > 0) != (*goal > 0)
    }

    fn touches(&self, one: &i64, other: &i64) -> bool {
        one != other
    }
}

#[cfg(test)]
mod tests {
    use super::Semaphore;
    use crate::sequential::testing::{check, check_from, check_refused};

    #[test]
    fn no_more_permits_are_acquired_than_exist() {
        check::<Semaphore>("acquire; release; acquire", true);
        check::<Semaphore>("acquire; acquire", false);
        check::<Semaphore>("release", false);
        check_from::<Semaphore>("{permits 2}", "acquire; acquire", true);
        check_from::<Semaphore>("{permits 2}", "acquire; acquire; acquire", false);
        check_from::<Semaphore>("{permits 2}", "acquire 2 = true; acquire", false);
        check_refused::<Semaphore>("read = true", "the model semaphore has no function \"read\"");
    }
}
