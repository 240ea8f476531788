//! What a client is to do.

use std::collections::VecDeque;
use std::sync::Arc;

use wrack_history::load::{Pace, RetryPolicy};
use wrack_history::load_shape::RateCurve;
use wrack_history::{SmolStr, Value};

use super::{Pools, RetryBudget, SurgePlan};
use crate::node::NodeId;

/// An operation that a client is to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedOperation {
    /// Its number among the client's operations: every draw for it is keyed by this.
    pub number: u32,
    /// Open pace: when it is due, since the run began. Closed: the delay after the last completion.
    pub due_ns: u64,
    /// The object that the operation addresses.
    pub key: SmolStr,
    /// The function to call: `read`, `write`, `cas` …
    pub function: SmolStr,
    /// The argument of the function.
    pub argument: Argument,
    /// The server that receives the request first. If absent, or if that server takes no client
    /// requests, the client uses the server that it contacted last.
    pub to: Option<NodeId>,
}

/// The argument of a planned operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Argument {
    /// A fixed value.
    Value(Value),
    /// For a cas: from the value that the client saw last under the key to this value.
    FromSeen(Value),
}

/// The operations of a client, in order. They are generated a few at a time when the client reaches
/// them, because all operations of a long run would take much memory.
#[derive(Clone)]
pub struct Operations {
    begin: Arc<dyn Fn() -> Coming + Send + Sync>,
    sessions_max: u32,
    options: ClientOptions,
}

/// Further settings of a client. They travel with its [`Operations`].
#[derive(Clone, Debug, Default)]
pub struct ClientOptions {
    /// Whether the plan's `entries` are in order of distance, from the client's own index on.
    pub has_home: bool,
    /// The connection pools that it shares with other clients. They replace its own home.
    pub pools: Option<Pools>,
    /// The retry budget that it shares with other clients. If absent, a policy with a budget gets a bucket of its own.
    pub budget: Option<RetryBudget>,
    /// The bucket that it shares with other clients once an operator sets a retry budget.
    pub dormant_budget: Option<RetryBudget>,
    /// The request rate of all clients that the times of the operations were planned for.
    pub rate_per_kilosecond: u64,
    /// How long the first attempt may take before it is hedged.
    pub hedge_after_ns: Option<u64>,
    /// The curve that the times of the operations follow.
    pub rate_curve: RateCurve,
    /// Whether each attempt arrives at most once, so that its rejection proves that it had no effect.
    pub is_never_duplicated: bool,
    /// Whether errors are the texts of a real program, which mean nothing to the client.
    pub has_foreign_errors: bool,
    /// Whether it retries every failure, as an HTTP client retries a server error, and not only rejections.
    pub retries_failures: bool,
    /// Whether no operation depends on a value that the client has seen, so that it need not remember any.
    pub needs_no_values: bool,
    /// The functions that only read, if they have names of the user's choice.
    pub reads: Option<Arc<[SmolStr]>>,
}

impl ClientOptions {
    pub(super) fn is_read(&self, function: &SmolStr) -> bool {
        self.reads.as_ref().map_or(function == "read", |reads| reads.contains(function))
    }
}

/// Number of operations generated at once, which keeps the generating code in the cache.
const MADE_AT_ONCE: usize = 8;

/// The operations that a client has not started yet.
pub(super) struct Coming {
    made: VecDeque<PlannedOperation>,
    rest: Box<dyn Iterator<Item = PlannedOperation> + Send>,
}

impl Iterator for Coming {
    type Item = PlannedOperation;

    fn next(&mut self) -> Option<PlannedOperation> {
        if self.made.is_empty() {
            self.made.extend(self.rest.by_ref().take(MADE_AT_ONCE));
        }
        self.made.pop_front()
    }
}

impl Operations {
    /// `begin` must return the same operations at every call.
    pub fn new<I>(begin: impl Fn() -> I + Send + Sync + 'static) -> Self
    where
        I: Iterator<Item = PlannedOperation> + Send + 'static,
    {
        let begin = Arc::new(move || Coming { made: VecDeque::new(), rest: Box::new(begin()) });
        Self { begin, sessions_max: 1, options: ClientOptions::default() }
    }

    /// Lets up to this many be open at once, each in a session of its own. The pace must be open.
    #[must_use]
    pub fn in_sessions(self, sessions_max: u32) -> Self {
        Self { sessions_max, ..self }
    }

    /// How many can be open at once.
    pub fn sessions_max(&self) -> u32 {
        self.sessions_max
    }

    /// Sets the options of the client that runs them.
    #[must_use]
    pub fn with_options(self, options: ClientOptions) -> Self {
        Self { options, ..self }
    }

    /// The options of the client that runs them.
    pub fn options(&self) -> &ClientOptions {
        &self.options
    }

    pub(super) fn begin(&self) -> Coming {
        (self.begin)()
    }

    /// All operations, from the first one on.
    pub fn iter(&self) -> impl Iterator<Item = PlannedOperation> + Send + use<> {
        self.begin()
    }
}

impl FromIterator<PlannedOperation> for Operations {
    fn from_iter<I: IntoIterator<Item = PlannedOperation>>(operations: I) -> Self {
        let operations: Arc<[PlannedOperation]> = operations.into_iter().collect();
        Self::new(move || {
            let operations = Arc::clone(&operations);
            (0..operations.len()).map(move |place| operations[place].clone())
        })
    }
}

impl std::fmt::Debug for Operations {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// Everything that defines a client.
#[derive(Clone, Debug)]
pub struct ClientPlan {
    /// Its index among the clients, from 0. It is also its first session and its first process.
    pub client: u32,
    /// Total number of clients.
    pub clients: u32,
    /// Its operations, in order.
    pub operations: Operations,
    /// Whether an operation waits for the previous one to complete.
    pub pace: Pace,
    /// Its retry policy.
    pub policy: RetryPolicy,
    /// Time on the client's own clock after which it invokes nothing.
    pub stops_ns: u64,
    /// Servers that take client requests. The client starts with the one at its own index.
    pub entries: Vec<NodeId>,
    /// How it takes part in load surges; absent if it does not.
    pub surge: Option<SurgePlan>,
}
