//! What one occurrence of a fault did, and to whom. `wrack-plain-text` has the words for it.
//!
//! Results store these types by serde, and their values enter the trace hash. So add a new variant at the end of its enum.
//! Shares are in millionths, and times in nanoseconds.
#![expect(
    missing_docs,
    reason = "the fields are parameters of faults, which `wrack explain` describes"
)]

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::action::ActionEffect;
use crate::event::{Damage, HttpAction};
use crate::setting::Delay;
use crate::stack::Hit;

/// What a fault did.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultDetail {
    /// It never took place.
    NotInjected(Obstacle),
    /// It acted on some nodes or clients.
    Nodes {
        effect: NodeEffect,
        members: MemberSet,
    },
    /// It acted on the messages of some links.
    Links {
        effect: LinkEffect,
        messages: MessageFilter,
        links: LinkSet,
    },
    Partition(Partition),
    Failpoint(Failpoint),
    /// Some of the devices had no links.
    Offline {
        offline: usize,
        devices: usize,
    },
    /// It damaged files of real programs; each damage has the name of its member.
    DamagedFiles(Vec<(SmolStr, Damage)>),
    /// A fault of a recorded history, or of a result of an earlier release. These have only its words.
    Stored(SmolStr),
}

/// Why a fault was not injected.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    /// The run ended before it was due.
    RunEnded,
    /// It was due after the heal.
    AfterHeal,
    /// The fact that triggers it did not occur often enough.
    NoTrigger { fact: SmolStr },
    /// No node had the role of its target: for the time that the fault may wait, or else until the heal.
    NoTarget { role: SmolStr, waited_ns: Option<u64> },
    /// The nodes that a failover names were down, or were no standbys.
    NoSuccessor { nodes: Vec<SmolStr> },
    /// Its `inject` command did not succeed at any member.
    InjectFailed,
    /// The alert or threshold that starts the action was not reached in the fault phase.
    NotTriggered(crate::condition::Condition),
}

/// Some members of a cluster, by their names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MemberSet {
    pub servers: Vec<SmolStr>,
    pub clients: Vec<SmolStr>,
    /// Whether the run has several clients, and no others than these.
    pub has_all_clients: bool,
}

/// What a fault does to each of its nodes. Most variants have the name of their fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeEffect {
    /// The kind of the fault says it all, as for a crash.
    Plain,
    /// A fault that the description of a system defines.
    Described,
    BitRot {
        records: u64,
        damage: SmolStr,
    },
    BusOutage,
    Byzantine {
        is_mute: bool,
    },
    ClockStep {
        offset_ns: i64,
    },
    ClockUncertainty {
        error_ns: u64,
        is_stated: bool,
    },
    Deploy {
        gap_ns: u64,
        rolls_back: bool,
    },
    DiskError {
        share: u32,
    },
    DiskFull {
        spare_bytes: usize,
    },
    DnsFailure,
    DownstreamFailure {
        share: u32,
    },
    Drift {
        ppm: i32,
    },
    Eviction {
        share: u32,
        period_ns: u64,
        keys: Option<i64>,
    },
    ExternalApi {
        timeout_share: u32,
        quota: Option<i64>,
    },
    GracefulStop {
        grace_ns: u64,
    },
    /// `request` is the pattern of the affected requests; `None` for all.
    HttpFailure {
        share: u32,
        request: Option<SmolStr>,
        action: HttpAction,
    },
    LoadSurge {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        endpoint: Option<SmolStr>,
        multiplier: i64,
        hot_share: u32,
    },
    LyingDisk,
    MetricDropout,
    MigrationFailure {
        share: u32,
    },
    Pause {
        clock_stops: bool,
    },
    Rebalance,
    RelayScale {
        count: i64,
        jitter_share: u32,
    },
    Replay,
    RetentionCut {
        retention_ns: u64,
    },
    SlowDisk {
        delay: Delay,
    },
    /// Without a delay, the worker does nothing at all.
    SlowWorker {
        delay_ns: Option<u64>,
    },
    TtlChange {
        class: SmolStr,
        ttl_ns: u64,
    },
    WatchGap,
    IdlePeriod {
        length_ns: u64,
    },
    /// An operator's action that neither stops nor isolates a node.
    Action(ActionEffect),
    ConnectionReset {
        share: u32,
    },
}

/// What a fault does to the messages of its links. Each variant has the name of its fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkEffect {
    Bandwidth {
        per_second: i64,
    },
    Duplicate {
        share: u32,
        copies: u32,
    },
    GreyLink {
        delay: Delay,
        lost_share: u32,
    },
    Latency {
        share: u32,
        delay: Delay,
    },
    Loss {
        share: u32,
    },
    /// Without a delay, the invalidations are lost.
    LostInvalidation {
        share: u32,
        delay: Option<Delay>,
    },
    Reorder {
        share: u32,
        window_ns: u64,
    },
    ReplicaLag {
        share: u32,
        delay: Delay,
    },
}

/// The messages that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MessageFilter {
    All,
    Requests,
    Responses,
    Peers,
    /// Those of a kind that the design defines.
    Kind(SmolStr),
    /// The packets from or to a port that match the other filter too.
    OnPort(u16, Box<Self>),
}

/// The links that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LinkSet {
    /// The members at one end; `None` for all nodes.
    pub target: Option<MemberSet>,
    /// Those at the other end; `None` for everybody.
    pub towards: Option<MemberSet>,
    pub direction: Direction,
}

/// The direction of affected messages, seen from the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    Both,
    In,
    Out,
}

/// A partition of the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    pub sides: PartitionSides,
    pub direction: Direction,
    pub mode: PartitionMode,
    /// The time for which it is on, and then off.
    pub flap_ns: Option<u64>,
    /// The only port that it blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
}

/// A missing port adds nothing, so that released trace hashes stay the same.
impl std::hash::Hash for Partition {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        let Self { sides, direction, mode, flap_ns, port } = self;
        (sides, direction, mode, flap_ns).hash(state);
        if let Some(port) = port {
            port.hash(state);
        }
    }
}

/// Who is separated from whom.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PartitionSides {
    /// These members, from all others.
    Isolated(MemberSet),
    /// The target from some others. The members of a bridge reach both.
    Two { target: MemberSet, others: MemberSet, bridge: Option<MemberSet> },
    /// Each group from every other one.
    Groups(Vec<MemberSet>),
    /// Each node, in this order, receives messages only from its nearest majority.
    Ring(MemberSet),
}

/// What happens to the messages across a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PartitionMode {
    Drop,
    Hold,
    Refuse,
}

/// A trap at a failpoint.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Failpoint {
    pub point: SmolStr,
    /// What happens to a node there, and for how long.
    pub action: Hit,
    pub down_ns: u64,
    /// The nodes with a trap; `None` if one trap covers all.
    pub target: Option<MemberSet>,
    /// The first hit that can trigger it, and the probability that such a hit does.
    pub nth: u32,
    pub chance: u32,
    /// The members to which the same happens.
    pub along: Option<MemberSet>,
}

impl Direction {
    /// Whether a message in this direction is affected.
    pub fn allows(self, into_target: bool, out_of_target: bool) -> bool {
        match self {
            Self::Both => into_target || out_of_target,
            Self::In => into_target,
            Self::Out => out_of_target,
        }
    }
}
