//! The part or call of an architecture that an SLO measures, and what each metric means in an architecture.

use std::fmt;

use wrack_history::{MetricId, SmolStr};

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
    pub fn of(metric: MetricId) -> Self {
        match metric {
            MetricId::FailoverTime
            | MetricId::Recovery
            | MetricId::WriteSuccess
            | MetricId::TimeToAlert => Self::Users,
            MetricId::Availability
            | MetricId::Latency
            | MetricId::RetryAmplification
            | MetricId::ServiceTime
            | MetricId::BudgetSpent
            | MetricId::SlowRequests
            | MetricId::Throughput => Self::Requests,
            MetricId::Staleness => Self::Reads,
            MetricId::QueueLength | MetricId::Utilisation => Self::Workers,
            MetricId::Backlog
            | MetricId::BacklogAge
            | MetricId::CacheHits
            | MetricId::Convergence
            | MetricId::DeadLetters
            | MetricId::DualBelief
            | MetricId::EventLag
            | MetricId::EventLagAsSeen
            | MetricId::LeaderChurn
            | MetricId::Leaderless
            | MetricId::PeakBacklog
            | MetricId::Propagation
            | MetricId::Reconciliation
            | MetricId::ReplicaLag
            | MetricId::ReplicaLagPositions
            | MetricId::DrainTime => Self::Facts,
            MetricId::DuplicateEffects => Self::Findings("DUP"),
            MetricId::LostWrites => Self::Findings("LOST"),
            MetricId::Orphans => Self::Findings("ORPH"),
            MetricId::ReconcilerBacklog
            | MetricId::AuditCompleteness
            | MetricId::ColdStarts
            | MetricId::Conflicts
            | MetricId::DbReads
            | MetricId::FailedMigrations
            | MetricId::RegionConflicts
            | MetricId::SettlingTime
            | MetricId::Siblings
            | MetricId::SilentDrops
            | MetricId::StaleHits
            | MetricId::UnauthorisedAccess
            | MetricId::WriteAmplification => Self::Nothing,
        }
    }
}
