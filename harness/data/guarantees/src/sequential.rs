//! Sequential specifications: the legal results of operations that run one after the other.
//!
//! One specification per file. A specification knows neither time nor processes nor faults. It
//! defines which sequences of operations are legal on one object. A checker decides whether such a
//! sequence explains a concurrent history.
//!
//! # Writing a model
//! Implement [`Model`] in a separate file, and add its line to `models!` below. Two functions are
//! sufficient: [`Model::compile`] returns the compact form of an operation and runs once per
//! operation, and [`Model::step`] returns its effect on a state and runs millions of times. The
//! other functions are hints: a model without them gets the same verdicts, but more slowly. A model
//! outside of this crate is an [`OwnModel`].

pub mod bank;
pub mod cart;
pub mod cas_register;
pub mod contents;
pub mod counter;
pub mod echo;
pub mod etcd;
pub mod g_set;
pub mod kv;
pub mod list;
pub mod list_append;
pub mod lock;
pub mod log;
pub mod multi_register;
pub mod mutex;
pub mod own;
pub mod priority_queue;
pub mod queue;
pub mod register;
pub mod rw_register;
pub mod semaphore;
pub mod set;
pub mod stack;
pub mod stock;
pub mod timestamps;
pub mod unique_ids;
pub mod unordered_queue;
mod values;

use std::fmt::Debug;
use std::hash::Hash;

pub use own::{AnyModel, OwnModel};
pub use values::{INITIAL, Values};
use wrack_history::catalogue::ModelInfo;
use wrack_history::function::{Access, is_read_step};
use wrack_history::{Operation, Outcome, Value, shell};

/// A sequential specification of one object.
///
/// Shape: a model value belongs to one key of one history. While it compiles operations, it may
/// store data for the hints. Steps and states are plain data.
///
/// ```
/// use wrack_history::{Operation, Value};
/// use wrack_history::catalogue::ModelInfo;
/// use wrack_guarantees::sequential::{Model, ModelError};
///
/// /// Tickets: each `take` returns the number after the last one.
/// #[derive(Default)]
/// struct Tickets;
///
/// impl Model for Tickets {
///     type State = i64;
///     /// The returned number; `None` if the result is unknown.
///     type Step = Option<i64>;
///     const INFO: &'static ModelInfo = &ModelInfo { name: "tickets", doc: "Numbers in order." };
///
///     fn initial(&self) -> i64 {
///         0
///     }
///
///     fn compile(&mut self, operation: &Operation) -> Result<Option<i64>, ModelError> {
///         match operation.function.as_str() {
///             "take" => Ok(operation.is_ok().then(|| operation.result.as_integer()).flatten()),
///             _ => Err(ModelError::unknown_function::<Self>(operation)),
///         }
///     }
///
///     fn step(&self, last: &i64, learned: &Option<i64>) -> Option<i64> {
///         learned.is_none_or(|number| number == last + 1).then_some(last + 1)
///     }
/// }
/// ```
pub trait Model {
    /// The content of the object at one moment. It should be small, because the inner loop of a
    /// search clones, compares and hashes it.
    type State: Clone + Eq + Hash + Debug;
    /// An operation in compact form. Equal steps are interchangeable: they are legal in the same
    /// states and have the same effect.
    type Step: Clone + Eq + Hash + Debug;
    /// Name and description.
    const INFO: &'static ModelInfo;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// Sets the initial value of the object. Must be called before `compile`.
    ///
    /// Errors: the model has a fixed initial value, or its object cannot have this value.
    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        Err(ModelError::WrongInitial { model: Self::INFO.name, initial: initial.clone() })
    }

    /// The compact form of an operation that may have taken effect.
    ///
    /// Shape: the result is known only if the outcome is `Ok` (see [`learned`]). For other outcomes
    /// the step must allow every result. Callers omit `Fail` operations.
    /// Errors: a function that the model does not have, or an invalid argument.
    fn compile(&mut self, operation: &Operation) -> Result<Self::Step, ModelError>;

    /// The state after the step, or `None` if the step is illegal in this state.
    fn step(&self, state: &Self::State, step: &Self::Step) -> Option<Self::State>;

    /// The state as a text for explanations.
    fn show(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }

    /// For explanations: every result that the step's operation may return in this state; `None` if the model cannot list them.
    fn results(&self, _state: &Self::State, _step: &Self::Step) -> Option<Vec<Value>> {
        None
    }

    /// Hint: how the step uses the state.
    fn effect(&self, _step: &Self::Step) -> Effect {
        Effect::Any
    }

    /// Hint: `true` only if `goal` is illegal in `state` and stays so after any steps.
    fn out_of_reach(&self, _state: &Self::State, _goal: &Self::Step) -> bool {
        false
    }

    /// Hint: `false` only if `read`, a step that changes nothing, is illegal in the state after `step` in
    /// `state`, and remains illegal until another step that [touches](Self::touches) it.
    fn helps(&self, _state: &Self::State, _step: &Self::Step, _read: &Self::Step) -> bool {
        true
    }

    /// Hint: `false` only if `goal`, illegal before `step`, is also illegal immediately after it.
    fn leads_to(&self, _step: &Self::Step, _goal: &Self::Step) -> bool {
        true
    }

    /// Hint: `false` only if the two steps, which change the state, are legal in the same states
    /// and lead to the same state in either order.
    fn touches(&self, _one: &Self::Step, _other: &Self::Step) -> bool {
        true
    }
}

/// How a step uses the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It never changes the state: a read.
    None,
    /// Legal in every state, with a next state that ignores the previous one: a plain write.
    Overwrite,
    /// Anything else.
    Any,
}

/// The reason why a model cannot judge a history.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ModelError {
    #[error("there is no model \"{0}\": see `{program} list models`", program = shell::program())]
    NoModel(String),
    /// The model does not accept this initial value.
    #[error("the model {model} does not accept the initial value {initial}{}", settings(model))]
    WrongInitial { model: &'static str, initial: Value },
    #[error("operation {operation}: the model {model} has no function \"{function}\"")]
    UnknownFunction {
        /// The id of the operation.
        operation: u64,
        model: &'static str,
        function: String,
    },
    /// An argument or result is of the wrong kind.
    #[error("operation {operation}: {function} needs {wanted}, not {found}")]
    WrongValue {
        /// The id of the operation.
        operation: u64,
        function: String,
        /// A description of the valid values.
        wanted: &'static str,
        /// The invalid value.
        found: Value,
    },
}

/// The end of an error message, with the settings that a model has.
fn settings(model: &str) -> &'static str {
    match model {
        "lock" => ": write ttl with a unit (lock:ttl=30s), and reentrant as true or a number",
        "semaphore" => ": write the number of permits as in semaphore:permits=2",
        _ => "",
    }
}

impl ModelError {
    /// The error for an operation whose function the model `M` does not have.
    pub fn unknown_function<M: Model>(operation: &Operation) -> Self {
        Self::UnknownFunction {
            operation: operation.id,
            model: M::INFO.name,
            function: operation.function.to_string(),
        }
    }

    /// The error for an initial value that the model `M` does not accept.
    pub(crate) fn wrong_initial<M: Model>(initial: &Value) -> Self {
        Self::WrongInitial { model: M::INFO.name, initial: initial.clone() }
    }

    /// The error for an operation with the value `found` instead of `wanted`.
    pub fn wrong_value(operation: &Operation, wanted: &'static str, found: &Value) -> Self {
        Self::WrongValue {
            operation: operation.id,
            function: operation.function.to_string(),
            wanted,
            found: found.clone(),
        }
    }
}

/// A model with its initial value.
#[derive(Clone, Copy, Debug)]
pub struct Specification<'a> {
    /// The name of the sequential model.
    pub model: &'a str,
    /// The initial value of each key; `Nil` selects the default of the model.
    pub initial: &'a Value,
    /// Models in addition to those of [`ALL`].
    pub own: &'a [OwnModel],
}

impl<'a> Specification<'a> {
    /// The model of this name with its default initial value.
    pub fn of(model: &'a str) -> Self {
        Self { model, initial: &Value::Nil, own: &[] }
    }

    /// The initial value with which each key of this history is judged. A model sees only the
    /// operations of one key, but a lock must know where sessions begin and end.
    pub fn settled(&self, operations: &[Operation]) -> Value {
        match (self.model, self.initial) {
            ("lock", Value::Nil) => lock::with_sessions(&[], operations),
            ("lock", Value::List(settings)) => lock::with_sessions(settings, operations),
            ("bank", initial) => bank::as_pairs(initial),
            (_, initial) => initial.clone(),
        }
    }

    /// A new model of type `M` with the initial value.
    ///
    /// Errors: an initial value that the model does not accept.
    pub fn start<M: Model + Default>(&self) -> Result<M, ModelError> {
        self.started(M::default())
    }

    /// Sets the initial value of a model.
    ///
    /// Errors: an initial value that the model does not accept.
    pub fn started<M: Model>(&self, mut model: M) -> Result<M, ModelError> {
        if !self.initial.is_nil() {
            model.start_at(self.initial)?;
        }
        Ok(model)
    }

    /// The model of this name with the initial value, as the common type of all models.
    ///
    /// Errors: an unknown model, or an initial value that it does not accept.
    pub fn any(&self) -> Result<AnyModel, ModelError> {
        let mut known = self.own.iter().chain(NUMBERED);
        let model = known.find(|model| model.info.name == self.model);
        self.started(model.ok_or_else(|| ModelError::NoModel(self.model.into()))?.start())
    }

    /// Calls the visitor with the type of the model of this name. The compiler generates the
    /// visitor's code once for every model; [`any`](Self::any) avoids that.
    ///
    /// Errors: an unknown model.
    pub fn visit<V: Visitor>(&self, visitor: V) -> Result<V::Output, ModelError> {
        let none = || ModelError::NoModel(self.model.into());
        match self.own.iter().find(|own| own.info.name == self.model) {
            Some(own) => Ok(visitor.visit(|| own.start())),
            None => with_model(self.model, visitor).ok_or_else(none),
        }
    }
}

/// The result, if the client received one.
pub fn learned(operation: &Operation) -> Option<&Value> {
    (operation.outcome == Outcome::Ok).then_some(&operation.result)
}

/// The elements of a result that must be a list; nil has none.
fn listed<'a>(read: &Operation, result: &'a Value) -> Result<&'a [Value], ModelError> {
    let elements = if result.is_nil() { Some(&[][..]) } else { result.as_list() };
    elements.ok_or_else(|| ModelError::wrong_value(read, "a list as its result", result))
}

/// Whether the operation returned `false`: the object declined it.
pub fn is_refused(operation: &Operation) -> bool {
    learned(operation) == Some(&Value::Bool(false))
}

/// Whether the operation is ok and changed its object, unlike reads and refused cas.
pub fn is_acknowledged_change(operation: &Operation) -> bool {
    operation.is_ok() && may_change(operation)
}

/// Whether the operation changes its object if it takes effect. False for reads, refused orders and refused cas
/// operations, true for a cas with unknown outcome.
pub fn may_change(operation: &Operation) -> bool {
    let refused = matches!(operation.function.as_str(), "cas" | "buy") && is_refused(operation);
    !only_observes(&operation.function) && !refused
}

/// Whether an operation on a set takes its argument out. Running systems call that `delete`.
pub fn is_removal(operation: &Operation) -> bool {
    matches!(operation.function.as_str(), "remove" | "delete")
}

/// Whether it is a delete that has found nothing, and so had no effect.
pub fn is_declined_delete(operation: &Operation) -> bool {
    operation.function == "delete" && is_refused(operation)
}

/// Whether a function never changes its object.
pub fn only_observes(function: &str) -> bool {
    Access::of(function).only_reads()
}

/// Whether a function returns the content of its object: a read, or a function that removes an
/// element and returns it. A cas also reveals something, but clients invoke it for its change.
pub fn observes(function: &str) -> bool {
    Access::of(function).observes()
}

/// Whether the operation completed with ok and returned content of its object.
pub fn is_ok_observation(operation: &Operation) -> bool {
    operation.is_ok()
        && match operation.function.as_str() {
            // A transaction that only writes returns no content.
            "txn" => operation.result.as_list().is_some_and(|all| all.iter().any(is_read_step)),
            function => observes(function),
        }
}

/// Whether these operations are legal one after the other. Skips failed operations.
///
/// Errors: the first operation that the model does not accept.
pub fn replay<'a, M: Model>(
    mut model: M,
    operations: impl IntoIterator<Item = &'a Operation>,
) -> Result<bool, ModelError> {
    let mut state = model.initial();
    for operation in operations {
        if operation.outcome == Outcome::Fail {
            continue;
        }
        let step = model.compile(operation)?;
        match model.step(&state, &step) {
            Some(next) => state = next,
            None => return Ok(false),
        }
    }
    Ok(true)
}

/// An action for a model whose name is known only at run time.
pub trait Visitor {
    type Output;

    /// Runs the action for the model `M`; `new` creates new values of it.
    fn visit<M: Model + 'static>(self, new: impl Fn() -> M) -> Self::Output;
}

macro_rules! models {
    ($($model:path,)*) => {
        /// Every model, sorted by name.
        pub const ALL: &[&ModelInfo] = &[$(<$model as Model>::INFO),*];

        const NUMBERED: &[OwnModel] = &[$(OwnModel::of::<$model>()),*];

        /// Calls the visitor with the model of this name; `None` if there is none.
        fn with_model<V: Visitor>(name: &str, visitor: V) -> Option<V::Output> {
            $(if name == <$model as Model>::INFO.name {
                return Some(visitor.visit(<$model>::default));
            })*
            None
        }
    };
}

models! {
    bank::Bank,
    cart::Cart,
    cas_register::CasRegister,
    counter::Counter,
    echo::Echo,
    etcd::Etcd,
    g_set::GrowingSet,
    kv::KeyValue,
    list::List,
    list_append::ListAppend,
    lock::Lock,
    log::Log,
    multi_register::MultiRegister,
    mutex::Mutex,
    priority_queue::PriorityQueue,
    queue::Queue,
    register::Register,
    rw_register::RwRegister,
    semaphore::Semaphore,
    set::Set,
    stack::Stack,
    stock::Stock,
    timestamps::Timestamps,
    unique_ids::UniqueIds,
    unordered_queue::UnorderedQueue,
}

pub fn by_name(name: &str) -> Option<&'static ModelInfo> {
    ALL.iter().copied().find(|info| info.name == name)
}

#[cfg(test)]
mod testing;

#[cfg(test)]
mod tests {
    use super::{ALL, by_name};

    #[test]
    fn models_are_sorted_by_name_and_found_by_it() {
        assert!(ALL.is_sorted_by_key(|info| info.name));
        assert!(ALL.iter().all(|info| by_name(info.name).is_some()));
        assert!(by_name("abacus").is_none());
    }
}
