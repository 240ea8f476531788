//! The metrics that an SLO can measure.
//!
//! Files and reports call a metric by its name. Code uses a [`MetricId`], so that the compiler reports a missing case.

use std::fmt;

use crate::named_enum::named_enum;

named_enum! {
    /// A metric that an SLO can measure, in the order of the catalogue. `wrack-metrics` has the definitions.
    pub enum MetricId {
        WriteSuccess = "write-success",
        Staleness = "staleness",
        Reconciliation = "reconciliation",
        EventLag = "event-lag",
        EventLagAsSeen = "event-lag-as-seen",
        DuplicateEffects = "duplicate-effects",
        CacheHits = "cache-hits",
        ReplicaLag = "replica-lag",
        ReplicaLagPositions = "replica-lag-positions",
        ReconcilerBacklog = "reconciler-backlog",
        AuditCompleteness = "audit-completeness",
        Availability = "availability",
        Backlog = "backlog",
        BacklogAge = "backlog-age",
        BudgetSpent = "budget-spent",
        ColdStarts = "cold-starts",
        Conflicts = "conflicts",
        Convergence = "convergence",
        DbReads = "db-reads",
        DeadLetters = "dead-letters",
        DrainTime = "drain-time",
        DualBelief = "dual-belief",
        FailedMigrations = "failed-migrations",
        FailoverTime = "failover-time",
        Latency = "latency",
        LeaderChurn = "leader-churn",
        Leaderless = "leaderless",
        LostWrites = "lost-writes",
        Orphans = "orphans",
        PeakBacklog = "peak-backlog",
        Propagation = "propagation",
        QueueLength = "queue-length",
        Recovery = "recovery",
        RegionConflicts = "region-conflicts",
        RetryAmplification = "retry-amplification",
        ServiceTime = "service-time",
        SettlingTime = "settling-time",
        Siblings = "siblings",
        SilentDrops = "silent-drops",
        SlowRequests = "slow-requests",
        StaleHits = "stale-hits",
        Throughput = "throughput",
        TimeToAlert = "time-to-alert",
        UnauthorisedAccess = "unauthorised-access",
        Utilisation = "utilisation",
        WriteAmplification = "write-amplification",
    }
}

impl fmt::Display for MetricId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
