//! A service without a state: it returns what it gets.
//!
//! ```text
//! echo "a" = "a"   echo 7 = 7
//! ```
//! Source: the echo workload of Maelstrom.

use wrack_history::Operation;
use wrack_history::catalogue::ModelInfo;

use crate::sequential::{Effect, Model, ModelError, learned};

/// `echo`, which returns its argument.
#[derive(Clone, Debug, Default)]
pub struct Echo;

impl Model for Echo {
    type State = ();
    /// Whether the result is the argument, or unknown.
    type Step = bool;
    const INFO: &'static ModelInfo =
        &ModelInfo { name: "echo", doc: "`echo` returns its argument." };

    fn initial(&self) {}

    fn compile(&mut self, operation: &Operation) -> Result<bool, ModelError> {
        match operation.function.as_str() {
            "echo" => Ok(learned(operation).is_none_or(|result| *result == operation.argument)),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, (): &(), is_right: &bool) -> Option<()> {
        is_right.then_some(())
    }

    fn effect(&self, _: &bool) -> Effect {
        Effect::None
    }
}

#[cfg(test)]
mod tests {
    use super::Echo;
    use crate::sequential::testing::check;

    #[test]
    fn an_echo_returns_its_argument() {
        check::<Echo>("echo 1 = 1; echo a = a", true);
        check::<Echo>("echo 1 = 2", false);
    }
}
