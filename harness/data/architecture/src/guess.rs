//! The values that Wrack has guessed, because the file does not state them and real systems differ.
//!
//! Most defaults are no guesses: a part without `workers` has no such limit, and a call without `timeout` has none.

use crate::PartId;

/// A key that the file leaves to Wrack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guess {
    pub place: GuessPlace,
    /// The dotted path under which the file can state it.
    pub path: String,
}

/// A key, and the place in an architecture where it applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GuessPlace {
    pub key: GuessedKey,
    /// The part whose nodes use it.
    pub part: PartId,
    /// The position of the link or endpoint in a service, or else 0.
    pub position: usize,
}

/// The keys whose defaults are guesses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GuessedKey {
    /// `backoff` of a call.
    Backoff,
    /// `failures` of a circuit breaker.
    BreakerFailures,
    /// `for` of a circuit breaker.
    BreakerTime,
    /// `failures` of `eject`.
    EjectionFailures,
    /// `for` of `eject`.
    EjectionTime,
    /// `every` of a health check.
    HealthInterval,
    /// `timeout` of a health check.
    HealthTimeout,
    /// `failures` of a health check.
    HealthFailures,
    /// `successes` of a health check.
    HealthSuccesses,
    /// `concurrency` of a consumer.
    Concurrency,
    /// `redeliver_after` of a queue.
    Redelivery,
    /// `backoff` of a queue.
    QueueBackoff,
    /// `poll` of an outbox.
    Poll,
    /// `relay_timeout` of an outbox.
    RelayTimeout,
    /// `lag` of a store with replicas.
    Lag,
}
