//! What kind of thing each metric measures. That decides how a missed SLO is explained.

use wrack_history::MetricId;

/// What a metric measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// Requests. A miss is explained by where the bad ones spent their time or failed.
    Requests(BadRequest),
    /// Events or writes on their way to a consumer or replica. A miss is explained by where the late ones waited.
    Changes(Flow, LateChange),
    /// The time without a leader.
    Leaderless,
    /// Changes of the leader.
    LeaderChanges,
    /// The time with two leaders.
    TwoLeaders,
    /// How busy workers are.
    Workers,
    /// Reads that a cache could not answer.
    CacheMisses,
    /// Reads that a cache answered with an outdated value.
    StaleHits,
    /// Acknowledged writes that are gone.
    LostWrites,
    /// What the checker of the guarantee with this code counts. The cause of that violation explains a miss.
    Violations(&'static str),
    /// Incidents that nodes report one by one.
    Incidents,
    /// Concurrent writes that a merge kept side by side.
    Siblings,
    /// Writes that a merge dropped in favour of older ones.
    DroppedWrites,
    /// Disk writes for each write of a client.
    DiskWrites,
    /// How quickly failed requests raise an alert.
    Alerting,
}

/// Which requests count against an SLO.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadRequest {
    /// Those that were not served.
    Failed,
    /// The writes that were not served.
    FailedWrite,
    /// Those that took longer than the SLO's limit.
    Slow,
    /// Those that took longer than the SLO's limit, and were served.
    SlowButServed,
    /// Those that were not served within the SLO's deadline.
    Overdue,
    /// Those that needed several attempts.
    Retried,
    /// Those that failed, or took far longer than usual.
    Disrupted,
    /// The disrupted ones that began and ended while no fault was active.
    DisruptedAfterFaults,
}

/// Which changes a metric follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// Those that the metric itself has delays of.
    Own,
    /// Events, until they take effect.
    Events,
    /// Writes, until each replica has them.
    Replication,
    /// Events, until they are set aside as dead letters.
    DeadLetters,
    /// Events or writes, whichever the design has.
    Any,
}

/// Which changes count against an SLO.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LateChange {
    /// Those that took longer than the SLO's deadline or limit.
    OverLimit,
    /// The slowest of those that were still waiting when the load ended.
    LeftOver,
    /// Those that took at least half as long as the slowest.
    Slowest,
}

impl Profile {
    pub fn of(metric: MetricId) -> Self {
        match metric {
            MetricId::FailoverTime | MetricId::Throughput => Self::Requests(BadRequest::Disrupted),
            MetricId::Recovery => Self::Requests(BadRequest::DisruptedAfterFaults),
            MetricId::Availability | MetricId::BudgetSpent => Self::Requests(BadRequest::Failed),
            MetricId::WriteSuccess => Self::Requests(BadRequest::FailedWrite),
            MetricId::SlowRequests => Self::Requests(BadRequest::Overdue),
            MetricId::RetryAmplification => Self::Requests(BadRequest::Retried),
            MetricId::Latency => Self::Requests(BadRequest::Slow),
            MetricId::ServiceTime => Self::Requests(BadRequest::SlowButServed),
            MetricId::SettlingTime => Self::Changes(Flow::Any, LateChange::LeftOver),
            MetricId::Staleness => Self::Changes(Flow::Any, LateChange::OverLimit),
            MetricId::DrainTime => Self::Changes(Flow::Any, LateChange::Slowest),
            MetricId::DeadLetters => Self::Changes(Flow::DeadLetters, LateChange::Slowest),
            MetricId::EventLagAsSeen => Self::Changes(Flow::Events, LateChange::OverLimit),
            MetricId::ReconcilerBacklog | MetricId::Backlog => {
                Self::Changes(Flow::Own, LateChange::LeftOver)
            }
            MetricId::Reconciliation
            | MetricId::EventLag
            | MetricId::BacklogAge
            | MetricId::Convergence
            | MetricId::Propagation => Self::Changes(Flow::Own, LateChange::OverLimit),
            MetricId::PeakBacklog => Self::Changes(Flow::Own, LateChange::Slowest),
            MetricId::ReplicaLag => Self::Changes(Flow::Replication, LateChange::OverLimit),
            MetricId::ReplicaLagPositions => Self::Changes(Flow::Replication, LateChange::Slowest),
            MetricId::TimeToAlert => Self::Alerting,
            MetricId::CacheHits | MetricId::DbReads => Self::CacheMisses,
            MetricId::WriteAmplification => Self::DiskWrites,
            MetricId::SilentDrops => Self::DroppedWrites,
            MetricId::ColdStarts
            | MetricId::Conflicts
            | MetricId::FailedMigrations
            | MetricId::RegionConflicts => Self::Incidents,
            MetricId::LeaderChurn => Self::LeaderChanges,
            MetricId::Leaderless => Self::Leaderless,
            MetricId::LostWrites => Self::LostWrites,
            MetricId::Siblings => Self::Siblings,
            MetricId::StaleHits => Self::StaleHits,
            MetricId::DualBelief => Self::TwoLeaders,
            MetricId::AuditCompleteness => Self::Violations("AUD"),
            MetricId::UnauthorisedAccess => Self::Violations("AUTHZ"),
            MetricId::DuplicateEffects => Self::Violations("DUP"),
            MetricId::Orphans => Self::Violations("ORPH"),
            MetricId::QueueLength | MetricId::Utilisation => Self::Workers,
        }
    }
}
