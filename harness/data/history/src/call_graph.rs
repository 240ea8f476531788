//! The parts of an architecture, and the calls that they made to each other during a run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
use crate::waterfall::Wait;

/// What the parts of an architecture did during a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallGraph {
    /// The parts, in the order of the architecture.
    pub parts: Vec<PartSummary>,
    /// One entry for each pair of parts of which the first can call the second.
    pub calls: Vec<CallLog>,
    /// The guessed values that had an effect, by their positions among the architecture's guesses.
    pub guesses: Vec<usize>,
    /// What nodes waited for within the time windows of the trace, in the order in which the waits ended.
    pub spans: Vec<TaskSpan>,
    /// The operations that went on after a failed step, which was optional or had a fallback, and when each first did.
    pub degraded_ns: BTreeMap<u64, u64>,
    /// The operations that repeated a step after a conflict.
    pub retried_conflicts: BTreeSet<u64>,
    /// What callers held back, in order of time.
    pub restraints: Vec<Restraint>,
    /// When a store aborted a transaction to end a deadlock, and its node.
    pub deadlocks: Vec<(u64, NodeIndex)>,
    /// What the platform has seen of the services.
    pub services: Vec<crate::capacity::ServiceUsage>,
}

/// A decision not to use a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restraint {
    /// When it was made.
    pub ns: u64,
    /// Who made it. For a readiness probe, this is the callee itself.
    pub caller: NodeIndex,
    /// The node that was not called.
    pub callee: NodeIndex,
    /// Why.
    pub reason: RestraintReason,
}

/// The reason for a [`Restraint`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestraintReason {
    /// A failed call was not retried, because the retry budget was used up.
    RetryBudget,
    /// Health checks took the callee out of rotation.
    HealthChecks,
    /// Its readiness probe did.
    Readiness,
    /// The caller ejected it after failed calls.
    Ejection,
}

/// One attempt at a call: the node that sent it, and the number that it has there.
pub type RequestId = (NodeIndex, u64);

/// Stands for the request of work that has none, such as a job or a health check.
pub const NO_REQUEST: RequestId = (0, u64::MAX);

/// A wait of a node while it served a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskSpan {
    /// The request.
    pub served: RequestId,
    /// What the node waited for.
    pub wait: Wait,
    /// If it waited for a call, the number of that attempt.
    pub number: u64,
    /// When the wait began.
    pub from_ns: u64,
    /// When it ended.
    pub to_ns: u64,
}

/// A part of an architecture.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartSummary {
    /// Its name.
    pub name: SmolStr,
    /// What it is.
    pub kind: PartType,
    /// Its nodes.
    pub nodes: Range<NodeIndex>,
    /// Whether users call it.
    pub is_public: bool,
}

/// What a part of an architecture is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PartType {
    /// A load balancer.
    Balancer,
    /// A stateless service.
    Service,
    /// A cache.
    Cache,
    /// A queue.
    Queue,
    /// An external dependency.
    External,
    /// A store.
    Store,
    /// The relay of an outbox.
    Relay,
}

/// The calls of one part to another. Health checks are not among them.
///
/// The calls of a consumer to its queue are the events that it processed: each starts with the delivery, and ends when the
/// consumer has finished or failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallLog {
    /// The position of the caller in [`CallGraph::parts`].
    pub from: usize,
    /// The position of the callee.
    pub to: usize,
    /// The calls in the order in which they ended. A call that its caller abandoned, in a crash or after another step
    /// failed, is missing.
    pub samples: Vec<CallSample>,
    /// When each of those abandoned calls started.
    pub abandoned_ns: Vec<u64>,
}

/// One call with all its attempts, as its caller saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallSample {
    /// The same for all calls that repeat one step of one request, because a user or an earlier caller retried.
    pub origin: u64,
    /// When it started.
    pub start_ns: u64,
    /// When it succeeded or gave up.
    pub end_ns: u64,
    /// The number of attempts that it sent, including hedges. It is 0 if a limit or a circuit breaker stopped them all.
    pub attempts: u32,
    /// The node that called, and the last node that served or failed the call. `None` if the call reached no node.
    pub link: Option<[NodeIndex; 2]>,
    /// The position of the endpoint that served it, in the callee or in the consumer.
    pub endpoint: Option<u16>,
    /// Why its last attempt failed; `None` if it succeeded.
    pub error: Option<CallError>,
}

/// Why an attempt failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallError {
    /// No answer came in time.
    Timeout,
    /// The request's deadline had passed before the attempt could start.
    Deadline,
    /// The callee refused or reset the connection.
    Connection,
    /// The callee shed the request, because of its queue or its rate limit.
    Overloaded,
    /// The callee answered with another error.
    Error,
    /// The caller's limit on concurrent calls was reached.
    Limit,
    /// The caller's circuit breaker was open.
    BreakerOpen,
    /// The caller had no replica in rotation.
    NoReplica,
    /// An operator's `shed-load` rejected a user's request before it was sent.
    Shed,
}

impl CallError {
    /// The error in a few words.
    pub fn words(self) -> &'static str {
        match self {
            Self::Timeout => "timeout",
            Self::Deadline => "deadline exceeded",
            Self::Connection => "connection failed",
            Self::Overloaded => "overloaded",
            Self::Error => "error",
            Self::Limit => "concurrency limit reached",
            Self::BreakerOpen => "circuit breaker open",
            Self::NoReplica => "no healthy replica",
            Self::Shed => crate::answer::SHED,
        }
    }
}

impl CallGraph {
    /// The position of the part with this name.
    pub fn part(&self, name: &str) -> Option<usize> {
        self.parts.iter().position(|part| part.name == name)
    }
}
