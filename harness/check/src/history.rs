//! Records operations in the order in which a test reports them.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use wrack_guarantees::sequential::{Model, OwnModel};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Moment, Operation, Outcome, Value};

use crate::judge::Task;
use crate::object::ObjectModel;
use crate::{IntoValue, Object, Report, Specification};

/// The operations of a test. A clone is the same history.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct History {
    record: Arc<Mutex<Record>>,
    clock: Option<fn() -> Duration>,
    initial: Value,
    time_limit: Option<Duration>,
}

#[derive(Default)]
struct Record {
    operations: Vec<Operation>,
    events: u64,
    last_ns: u64,
    /// The process of each client that has no operation in flight. A process runs one operation at a time.
    idle: BTreeMap<u32, u32>,
    processes: u32,
}

/// An operation in flight. If it is dropped, its outcome is unknown.
#[derive(Debug)]
#[must_use = "an operation that is not ended with `ok` or `fail` has an unknown outcome"]
#[non_exhaustive]
pub struct Call {
    history: History,
    index: usize,
}

impl History {
    /// An empty history. Its reports show events 1 ms apart.
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes reports show the times of this clock, such as `turmoil::elapsed`. No verdict depends on them.
    #[must_use]
    pub fn with_clock(self, clock: fn() -> Duration) -> Self {
        Self { clock: Some(clock), ..self }
    }

    /// Makes each key of a built-in model start at this value.
    #[must_use]
    pub fn with_initial(self, value: impl IntoValue) -> Self {
        Self { initial: value.into_value(), ..self }
    }

    /// Makes a check unknown if it takes longer than this. Its search then goes on in the background for a bounded number of steps.
    /// Every key gets a short search first, so a hard key does not hide a violation on an easy one.
    #[must_use]
    pub fn with_time_limit(self, limit: Duration) -> Self {
        Self { time_limit: Some(limit), ..self }
    }

    /// Records that a client is about to send a request. Each key is checked by itself.
    pub fn invoke(
        &self,
        client: u32,
        function: &str,
        key: impl Display,
        argument: impl IntoValue,
    ) -> Call {
        let key = key.to_string().into();
        let argument = argument.into_value();
        let (mut record, invoke) = self.next_event();
        let process = record.idle.remove(&client).unwrap_or(record.processes);
        record.processes = record.processes.max(process + 1);
        let index = record.operations.len();
        record.operations.push(Operation {
            id: index as u64,
            process,
            session: client,
            key,
            function: function.into(),
            argument,
            invoke,
            ..Operation::default()
        });
        Call { history: self.clone(), index }
    }

    /// Checks the operations so far against a built-in model. These are the most common ones:
    ///
    /// | model | functions |
    /// |---|---|
    /// | `register` | `write(value)`, `read` → value |
    /// | `cas-register` | the same, with `cas((expected, new))` → whether it swapped |
    /// | `kv` | the same, with `delete` and `append(text)` |
    /// | `counter` | `increment(amount)`, `read` → sum |
    /// | `set` | `add(element)`, `remove(element)`, `read` → all elements |
    /// | `queue`, `stack` | `enqueue(value)`, `dequeue` → value or nil; `push(value)`, `pop` → value or nil |
    /// | `mutex` | `acquire`, `release` |
    ///
    /// An unknown model or function gives an unknown verdict, which says so. So does a result that the model would ignore.
    pub fn check(&self, model: &str) -> Report {
        self.judge(model, None)
    }

    /// Checks the operations so far against your own model.
    pub fn check_object<O: Object>(&self) -> Report {
        self.check_specification::<O>()
    }

    /// The same, for a model that can refuse an operation or allow several results.
    pub fn check_specification<S: Specification>(&self) -> Report {
        self.judge(ObjectModel::<S>::INFO.name, Some(OwnModel::of::<ObjectModel<S>>()))
    }

    fn judge(&self, model: &str, own_model: Option<OwnModel>) -> Report {
        let operations = self.lock().operations.clone();
        let history = Arc::new(wrack_history::History { operations, nemesis: Vec::new() });
        let task = Task {
            history: Arc::clone(&history),
            model: model.into(),
            own_model,
            initial: self.initial.clone(),
        };
        let judgement = match self.time_limit {
            Some(limit) => task.judge_within(limit),
            None => task.judge(),
        };
        Report::new(history, judgement, self.clock.is_some())
    }

    fn lock(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn next_event(&self) -> (MutexGuard<'_, Record>, Moment) {
        let told_ns = self.clock.map(|clock| clock().as_nanos() as u64);
        let mut record = self.lock();
        record.events += 1;
        record.last_ns = record.last_ns.max(told_ns.unwrap_or(record.events * MILLISECOND));
        let moment = Moment { index: record.events - 1, ns: record.last_ns };
        (record, moment)
    }
}

impl Debug for History {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("History").field("operations", &self.lock().operations.len()).finish()
    }
}

impl Call {
    /// Records the response. Use `()` if it has no result.
    pub fn ok(self, result: impl IntoValue) {
        self.end(Outcome::Ok, result.into_value());
    }

    /// Records that the operation certainly had no effect. A timeout does not show that, so drop the call instead.
    pub fn fail(self) {
        self.end(Outcome::Fail, Value::Nil);
    }

    fn end(self, outcome: Outcome, result: Value) {
        let (mut record, complete) = self.history.next_event();
        let operation = &mut record.operations[self.index];
        operation.outcome = outcome;
        operation.result = result;
        operation.complete = complete;
        let Operation { session, process, .. } = *operation;
        record.idle.insert(session, process);
    }
}
