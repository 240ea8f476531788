//! How a service calls another part: timeouts, retries, and what protects each side from the other.

use wrack_history::SmolStr;
use wrack_history::duration::SECOND;
use wrack_history::load::RetryPolicy;

use crate::PartId;

/// The rules that apply to each call by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallPolicy {
    /// The timeout of an attempt, which can be [`Self::NO_TIMEOUT`], and the number and spacing of attempts.
    pub retries: RetryPolicy,
    /// The limit on all attempts together.
    pub total_timeout_ns: Option<u64>,
    /// The failures that it retries; all if absent.
    pub retry_on: Option<Vec<RetryReason>>,
    /// Whether the file leaves the back-off to Wrack.
    pub has_default_backoff: bool,
    /// How long the first attempt may take before a copy goes to another replica.
    pub hedge_after_ns: Option<u64>,
    /// Whether the callee learns when the caller gives up.
    pub passes_deadline: bool,
    /// Whether the callee can recognise a retry.
    pub has_idempotency_key: bool,
}

impl CallPolicy {
    /// The timeout of a call that waits for as long as its connection lasts.
    pub const NO_TIMEOUT: u64 = u64::MAX;
    /// How often such a call checks its connection. This is TCP's first retransmission timeout (RFC 6298).
    pub const KEEP_ALIVE_NS: u64 = SECOND;

    /// One attempt with this timeout.
    pub fn single_attempt(timeout_ns: u64) -> Self {
        Self {
            retries: RetryPolicy::single_attempt(timeout_ns),
            total_timeout_ns: None,
            retry_on: None,
            has_default_backoff: false,
            hedge_after_ns: None,
            passes_deadline: false,
            has_idempotency_key: false,
        }
    }

    /// The longest time that an attempt can wait.
    pub fn timeout_ns(&self) -> Option<u64> {
        let ns = self.retries.timeout_ns.min(self.total_timeout_ns.unwrap_or(Self::NO_TIMEOUT));
        Some(ns).filter(|ns| *ns != Self::NO_TIMEOUT)
    }
}

/// How an attempt has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RetryReason {
    /// No replica accepted the connection, so the request had no effect.
    Refused,
    /// The connection broke while the request was under way.
    Reset,
    Timeout,
    /// The callee rejected the request, because of a limit.
    Overload,
    Error,
}

impl RetryReason {
    pub const ALL: [Self; 5] =
        [Self::Refused, Self::Reset, Self::Timeout, Self::Overload, Self::Error];
    /// Their names in files.
    pub const NAMES: [&str; 5] = ["refused", "reset", "timeout", "overload", "error"];
}

/// What the calls of one replica to one callee have in common. Each replica keeps its own state for each of its links.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The callee. Only a balancer can have several.
    pub to: Vec<PartId>,
    /// How a call picks a replica.
    pub balancing: Balancing,
    /// Whether it prefers the replicas in the caller's own zone or region.
    pub prefers_near: bool,
    /// The health checks of the callee's replicas.
    pub health: Option<HealthCheck>,
    /// The share of calls, in millionths, that may be retried or hedged.
    pub budget_per_million: Option<u32>,
    /// How many attempts can be in flight at once.
    pub limit: Option<u32>,
    /// How long an attempt waits for a free slot under `limit`.
    pub wait_ns: u64,
    /// How many attempts can wait there; unlimited if absent.
    pub waiters_max: Option<usize>,
    /// The circuit breaker of the whole link.
    pub breaker: Option<Breaker>,
    /// The circuit breaker of each replica of the callee.
    pub ejection: Option<Breaker>,
}

impl Link {
    /// A link without limits or health checks.
    pub fn plain(to: PartId) -> Self {
        Self {
            to: vec![to],
            balancing: Balancing::RoundRobin,
            prefers_near: true,
            health: None,
            budget_per_million: None,
            limit: None,
            wait_ns: 0,
            waiters_max: None,
            breaker: None,
            ejection: None,
        }
    }

    /// The longest time for which it avoids a callee that works again.
    pub(crate) fn recovery_ns(&self) -> u64 {
        let breakers = [self.breaker, self.ejection].into_iter().flatten();
        let health_ns = self.health.as_ref().map_or(0, |health| {
            (health.every_ns + health.timeout_ns).saturating_mul(u64::from(health.successes) + 1)
        });
        breakers.map(|breaker| breaker.open_ns).fold(health_ns, u64::saturating_add)
    }
}

/// How a call picks a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Balancing {
    /// Each in turn.
    RoundRobin,
    /// The replica to which this caller has the fewest attempts in flight.
    LeastRequests,
    /// Any, with the same probability.
    Random,
    /// The same replica for the same key.
    Hash,
    /// The less busy of two random replicas, as Envoy's and gRPC's least-request policies pick it.
    TwoChoices,
}

impl Balancing {
    pub const ALL: [Self; 5] =
        [Self::RoundRobin, Self::LeastRequests, Self::Random, Self::Hash, Self::TwoChoices];
    /// Their names in files.
    pub const NAMES: [&str; 5] = ["round-robin", "least-requests", "random", "hash", "two-choices"];
}

/// A circuit breaker, which opens when too many of the latest attempts have failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Breaker {
    /// The number of failures that opens it.
    pub failures: u32,
    /// The share of the attempts that count, in millionths, that must have failed as well.
    pub share_per_million: u32,
    /// The number of latest attempts that count, and how many of them there must be.
    pub window: u32,
    pub calls_min: u32,
    /// For the breakers of single replicas: the largest share of them that can be open, in millionths.
    pub open_per_million_max: u32,
    /// How long it stays open before it lets one attempt through.
    pub open_ns: u64,
    /// Whether that attempt decides if it closes. Otherwise it closes when its time is up.
    pub has_trial: bool,
    /// Whether an error response is a failure.
    pub counts_errors: bool,
}

/// Active health checks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthCheck {
    /// The interval between two checks.
    pub every_ns: u64,
    /// Whether that interval begins when a check ends, and not when it starts.
    pub counts_from_end: bool,
    pub timeout_ns: u64,
    /// How many failed checks in a row take a replica out of rotation.
    pub failures: u32,
    /// How many passed checks in a row bring it back.
    pub successes: u32,
    /// The endpoint that a deep check calls.
    pub endpoint: Option<SmolStr>,
    /// Whether a check without an endpoint waits for a worker.
    pub needs_worker: bool,
    /// Whether all replicas get calls when none is healthy.
    pub fails_open: bool,
}
