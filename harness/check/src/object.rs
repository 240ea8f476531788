//! A user's own model, as an object that executes one operation at a time.

use std::fmt::Debug;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::marker::PhantomData;

use wrack_guarantees::sequential::{Model, ModelError};
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, SmolStr, Value};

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

/// Like [`Object`], for a model that can refuse an operation or allow several results. Every `Object` is one.
///
/// ```
/// use std::collections::BTreeSet;
/// use wrack_check::{History, Specification, Value};
///
/// /// `take` may return any element, and waits while there is none.
/// #[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
/// struct Pool(BTreeSet<Value>);
///
/// impl Specification for Pool {
///     fn outcomes(&self, function: &str, argument: &Value) -> Vec<(Value, Self)> {
///         let one = |element: &Value| BTreeSet::from([element.clone()]);
///         if function == "put" {
///             return vec![(Value::Nil, Self(&self.0 | &one(argument)))];
///         }
///         self.0.iter().map(|taken| (taken.clone(), Self(&self.0 - &one(taken)))).collect()
///     }
/// }
///
/// let history = History::new();
/// history.invoke(0, "put", "pool", 1).ok(());
/// history.invoke(0, "put", "pool", 2).ok(());
/// history.invoke(1, "take", "pool", ()).ok(2);
/// history.check_specification::<Pool>().assert_ok();
/// ```
pub trait Specification: Clone + Debug + Default + Eq + Hash + 'static {
    /// Each legal result of an operation, with the state after it. An empty list refuses the operation in this state.
    fn outcomes(&self, function: &str, argument: &Value) -> Vec<(Value, Self)>;
}

impl<O: Object> Specification for O {
    fn outcomes(&self, function: &str, argument: &Value) -> Vec<(Value, Self)> {
        let mut next = self.clone();
        vec![(next.apply(function, argument), next)]
    }
}

#[derive(Default)]
pub(crate) struct ObjectModel<S>(PhantomData<S>);

impl<S: Specification> Model for ObjectModel<S> {
    /// The states that the object can be in, ordered by their hashes so that equal sets are equal lists.
    type State = Vec<S>;
    /// The function, the argument, and the result if the client received one.
    type Step = (SmolStr, Value, Option<Value>);
    const INFO: &'static ModelInfo =
        &ModelInfo { name: "your object", doc: "The test's own model." };

    fn initial(&self) -> Vec<S> {
        vec![S::default()]
    }

    fn compile(&mut self, operation: &Operation) -> Result<Self::Step, ModelError> {
        let result = operation.is_ok().then(|| operation.result.clone());
        Ok((operation.function.clone(), operation.argument.clone(), result))
    }

    fn step(&self, states: &Vec<S>, (function, argument, result): &Self::Step) -> Option<Vec<S>> {
        let outcomes = states.iter().flat_map(|state| state.outcomes(function, argument));
        let fitting =
            outcomes.filter(|(legal, _)| result.as_ref().is_none_or(|result| result == legal));
        let mut next = Vec::from_iter(fitting.map(|(_, state)| state));
        next.sort_by_cached_key(|state| BuildHasherDefault::<DefaultHasher>::new().hash_one(state));
        next.dedup();
        (!next.is_empty()).then_some(next)
    }

    fn show(&self, states: &Vec<S>) -> String {
        Vec::from_iter(states.iter().map(|state| format!("{state:?}"))).join(" or ")
    }

    fn results(&self, states: &Vec<S>, (function, argument, _): &Self::Step) -> Option<Vec<Value>> {
        let outcomes = states.iter().flat_map(|state| state.outcomes(function, argument));
        Some(outcomes.map(|(result, _)| result).collect())
    }
}
