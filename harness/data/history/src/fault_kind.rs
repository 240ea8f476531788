//! The kinds of Wrack's built-in faults.
//!
//! Scenarios and results store a fault's kind as a name, because system files can define faults of their own. Code that
//! means one particular fault compares that name with a [`FaultKind`]. Code that means a class of faults asks the
//! fault's profile in `wrack-nemesis`.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::named_enum::named_enum;
use crate::stack::Hit;

/// The fault that restarts members with their command `upgrade`, one after the other. A system file defines it.
pub const UPGRADE: &str = "upgrade";
/// The fault during which clients do not send one of the system file's own operations.
pub const WITHHOLD: &str = "withhold";

named_enum! {
    /// A built-in fault. The variants are sorted by name.
    pub enum FaultKind {
        Backup = "backup",
        Bandwidth = "bandwidth",
        BitRot = "bit-rot",
        BusOutage = "bus-outage",
        Byzantine = "byzantine",
        ClockStep = "clock-step",
        ClockUncertainty = "clock-uncertainty",
        ConnectionReset = "connection-reset",
        Crash = "crash",
        Deploy = "deploy",
        DiskError = "disk-error",
        DiskFull = "disk-full",
        DiskLoss = "disk-loss",
        DnsFailure = "dns-failure",
        DownstreamFailure = "downstream-failure",
        Drift = "drift",
        Duplicate = "duplicate",
        Eviction = "eviction",
        ExternalApi = "external-api",
        Failpoint = "failpoint",
        GracefulStop = "graceful-stop",
        GreyLink = "grey-link",
        HttpFailure = "http-failure",
        IdlePeriod = "idle-period",
        Latency = "latency",
        LoadSurge = "load-surge",
        Loss = "loss",
        LostInvalidation = "lost-invalidation",
        LyingDisk = "lying-disk",
        MetricDropout = "metric-dropout",
        MigrationFailure = "migration-failure",
        Offline = "offline",
        Partition = "partition",
        Pause = "pause",
        PowerFailure = "power-failure",
        Rebalance = "rebalance",
        RelayDown = "relay-down",
        RelayScale = "relay-scale",
        Reorder = "reorder",
        Replay = "replay",
        ReplicaLag = "replica-lag",
        Restore = "restore",
        RetentionCut = "retention-cut",
        SlowDisk = "slow-disk",
        SlowWorker = "slow-worker",
        TtlChange = "ttl-change",
        WatchGap = "watch-gap",
    }
}

impl PartialEq<FaultKind> for SmolStr {
    fn eq(&self, kind: &FaultKind) -> bool {
        self.as_str() == kind.name()
    }
}

impl From<FaultKind> for SmolStr {
    fn from(kind: FaultKind) -> Self {
        Self::new_static(kind.name())
    }
}

/// The fault that stops a node in this way without a failpoint. A stall is the pause of one thread.
impl From<Hit> for FaultKind {
    fn from(hit: Hit) -> Self {
        match hit {
            Hit::Crash => Self::Crash,
            Hit::PowerFailure => Self::PowerFailure,
            Hit::Pause | Hit::Stall => Self::Pause,
        }
    }
}

/// Faults that expose the same bugs. Finer families would split one bug: a partition, a pause and a lost message all depose a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Family {
    /// A node loses its memory, or its disk fails.
    Restart,
    /// The network, pauses, load, dependencies and operators.
    Disruption,
    /// A clock is wrong.
    Clock,
}

impl Family {
    /// Words that follow "after".
    pub fn words(self) -> &'static str {
        match self {
            Self::Restart => "a restart or disk fault",
            Self::Disruption => "a network fault or other disruption",
            Self::Clock => "a clock fault",
        }
    }
}
