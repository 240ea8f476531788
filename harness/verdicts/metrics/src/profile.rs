//! What kind of thing each metric measures. That decides how a missed SLO is explained.

use super::catalogue::DEFINITIONS;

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
    /// The profile of the metric with this name.
    pub fn of(metric: &str) -> Option<Self> {
        DEFINITIONS.iter().find(|(_, info)| info.name == metric).map(|(profile, _)| *profile)
    }
}
