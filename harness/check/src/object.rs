//! A user's own model, as an object that executes one operation at a time.

use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, SmolStr, Value};
use wrack_sequential::{Model, ModelError};

/// What one key of your system should do if operations came one at a time. It starts at its default.
///
/// ```
/// use wrack_check::{History, Object, Value};
///
/// #[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
/// struct Account(i64);
///
/// impl Object for Account {
///     fn apply(&mut self, function: &str, argument: &Value) -> Value {
///         let amount = argument.as_integer().unwrap();
///         let change = if function == "withdraw" { -amount } else { amount };
///         let is_covered = self.0 + change >= 0;
///         if is_covered {
///             self.0 += change;
///         }
///         is_covered.into()
///     }
/// }
///
/// let history = History::new();
/// history.invoke(0, "deposit", "alice", 10).ok(true);
/// let (one, other) = (history.invoke(1, "withdraw", "alice", 10), history.invoke(2, "withdraw", "alice", 10));
/// one.ok(true);
/// other.ok(true);
/// assert_eq!(history.check_object::<Account>().verdict(), wrack_check::Verdict::Invalid);
/// ```
pub trait Object: Clone + Debug + Default + Eq + Hash + 'static {
    /// Executes an operation, and returns the result that its client should get.
    fn apply(&mut self, function: &str, argument: &Value) -> Value;
}

#[derive(Default)]
pub(crate) struct ObjectModel<O>(PhantomData<O>);

impl<O: Object> Model for ObjectModel<O> {
    type State = O;
    /// The function, the argument, and the result if the client received one.
    type Step = (SmolStr, Value, Option<Value>);
    const INFO: &'static ModelInfo =
        &ModelInfo { name: "your object", doc: "The test's own model." };

    fn initial(&self) -> O {
        O::default()
    }

    fn compile(&mut self, operation: &Operation) -> Result<Self::Step, ModelError> {
        let result = operation.is_ok().then(|| operation.result.clone());
        Ok((operation.function.clone(), operation.argument.clone(), result))
    }

    fn step(&self, object: &O, (function, argument, result): &Self::Step) -> Option<O> {
        let mut next = object.clone();
        let expected = next.apply(function, argument);
        result.as_ref().is_none_or(|result| *result == expected).then_some(next)
    }
}
