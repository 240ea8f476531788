//! The part or call of an architecture that an SLO measures, and what each metric means in an architecture.

use std::fmt;

use wrack_history::SmolStr;
use wrack_history::capacity::{QUEUE_LENGTH, UTILISATION};

use super::{BUDGET_SPENT, DRAIN_TIME, SLOW_REQUESTS, THROUGHPUT, TIME_TO_ALERT};
use crate::sections::slo::place::{CALL, SERVICE};

/// The value of `service` or `call`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// The part with this name. For a metric of requests, all calls into that part.
    Part(SmolStr),
    /// The calls of the first part to the second.
    Call(SmolStr, SmolStr),
}

impl Place {
    /// Reads `api -> db`.
    pub fn call(text: &str) -> Result<Self, String> {
        let (from, to) =
            text.split_once("->").ok_or_else(|| format!("\"{text}\" is not a call"))?;
        Ok(Self::Call(from.trim().into(), to.trim().into()))
    }

    /// Its key in `[[slo]]`.
    pub fn key(&self) -> &'static str {
        match self {
            Self::Part(_) => SERVICE.name,
            Self::Call(..) => CALL.name,
        }
    }
}

/// Its value in `[[slo]]`.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Part(name) => f.write_str(name),
            Self::Call(from, to) => write!(f, "{from} -> {to}"),
        }
    }
}

/// What a metric measures in an architecture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measures {
    /// The requests of users.
    Users,
    /// The requests of users, or the calls between parts.
    Requests,
    /// The values that one endpoint returns.
    Reads,
    /// The workers of all nodes, or of one part.
    Workers,
    /// What the nodes of one part report.
    Facts,
    /// What the checker of the guarantee with this code finds in one part.
    Findings(&'static str),
    /// Nothing that an architecture has.
    Nothing,
}

impl Measures {
    /// What this metric measures.
    pub fn of(metric: &str) -> Self {
        match metric {
            "failover-time" | "recovery" | "write-success" | TIME_TO_ALERT => Self::Users,
            "availability"
            | "latency"
            | "retry-amplification"
            | "service-time"
            | BUDGET_SPENT
            | SLOW_REQUESTS
            | THROUGHPUT => Self::Requests,
            "staleness" => Self::Reads,
            QUEUE_LENGTH | UTILISATION => Self::Workers,
            "backlog"
            | "backlog-age"
            | "cache-hits"
            | "convergence"
            | "dead-letters"
            | "dual-belief"
            | "event-lag"
            | "event-lag-as-seen"
            | "leader-churn"
            | "leaderless"
            | "peak-backlog"
            | "propagation"
            | "reconciliation"
            | "replica-lag"
            | "replica-lag-positions"
            | DRAIN_TIME => Self::Facts,
            "duplicate-effects" => Self::Findings("DUP"),
            "lost-writes" => Self::Findings("LOST"),
            "orphans" => Self::Findings("ORPH"),
            _ => Self::Nothing,
        }
    }
}
