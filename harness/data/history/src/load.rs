//! The load: operations, retries, and the latencies of links and disks without faults.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::setting::{Delay, Settings};
use crate::value::Value;

/// Latencies of links and disks without faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Environment {
    /// Latency between nodes, one way.
    pub peer_latency: Delay,
    /// Latency between a client and a node, one way.
    pub client_latency: Delay,
    /// Duration of a disk sync.
    pub sync_latency: Delay,
}

/// The operations that clients invoke.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workload {
    /// Its name in the catalogue.
    pub name: SmolStr,
    /// Number of clients.
    pub clients: u32,
    /// Number of keys.
    pub keys: u32,
    /// How keys are chosen.
    pub distribution: KeyDistribution,
    /// Operations per 1,000 seconds, over all clients.
    pub rate_per_kilosecond: u64,
    /// Whether a client waits for the completion of an operation before it schedules the next one.
    pub pace: Pace,
    /// Weight of each function, in the order of the workload's functions.
    pub mix: Vec<(SmolStr, u32)>,
    /// Largest number of operations over all clients; `None` for no limit.
    pub operations_max: Option<u64>,
    /// Parameters that are specific to this workload.
    pub settings: Settings,
}

/// An operation that a scenario specifies explicitly, instead of one that a workload draws.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExplicitOperation {
    /// The number of the client that invokes it, from 0.
    pub client: u32,
    /// Its number among the operations of the client. It seeds all random draws for the operation.
    pub number: u32,
    /// Scheduled time in virtual nanoseconds. It begins later if all sessions of its client are busy.
    pub at_ns: u64,
    /// The node that receives the first attempt. Absent: the last one that it used.
    pub to: Option<SmolStr>,
    /// The object.
    pub key: SmolStr,
    /// The function: `read`, `write`, `cas` …
    pub function: SmolStr,
    /// The argument; a cas takes `[expected, new]`.
    pub argument: Value,
}

/// How keys are chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyDistribution {
    /// Each key has the same probability.
    Uniform,
    /// The key of rank r has weight 1 / r^s.
    Zipf {
        /// The exponent s, in thousandths.
        exponent_milli: u32,
    },
}

/// How a client schedules its next operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pace {
    /// At a scheduled time. If the last operation is still open, in another session or, without one, when it completes.
    Open,
    /// A think time after the last operation completes.
    Closed,
}

/// How clients retry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetryPolicy {
    /// How long an attempt waits for its response.
    pub timeout_ns: u64,
    /// Largest number of attempts, at least 1.
    pub attempts_max: u32,
    /// The wait before the second attempt. It doubles for each further attempt.
    pub backoff_ns: u64,
    /// Upper bound of the wait.
    pub backoff_max_ns: u64,
    /// Largest random change of the wait in both directions, as a share in millionths.
    pub jitter_per_million: u32,
    /// Largest share of retries among all attempts, in millionths; `None` for no retry budget.
    pub budget_per_million: Option<u32>,
    /// The idempotency key by which the design can recognize a retry.
    pub key: RetryKey,
    /// Share of attempts whose message is sent a second time, delayed, in millionths.
    pub late_duplicate_per_million: u32,
    /// Delay of the duplicate.
    pub late_duplicate_after_ns: u64,
}

impl RetryPolicy {
    /// A policy without retries and without an idempotency key.
    pub fn single_attempt(timeout_ns: u64) -> Self {
        Self {
            timeout_ns,
            attempts_max: 1,
            backoff_ns: 0,
            backoff_max_ns: 0,
            jitter_per_million: 0,
            budget_per_million: None,
            key: RetryKey::None,
            late_duplicate_per_million: 0,
            late_duplicate_after_ns: 0,
        }
    }

    /// The wait after this number of failed attempts, from 1, without jitter.
    pub fn backoff_after(&self, attempts: u32) -> u64 {
        let doublings = (attempts - 1).min(32);
        self.backoff_ns.saturating_mul(1 << doublings).min(self.backoff_max_ns)
    }
}

/// The idempotency key by which the design can recognize a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetryKey {
    /// Session and sequence number, unique to the operation.
    Unique,
    /// No key.
    None,
    /// Sometimes the same key for different operations.
    Colliding,
}
