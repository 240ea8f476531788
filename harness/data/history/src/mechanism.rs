//! How a run came to miss an SLO. `wrack-plain-text` has the words for it.
#![expect(missing_docs, reason = "the documentation of each variant explains its fields")]

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
use crate::call_graph::{CallError, RestraintReason};
use crate::capacity::Overload;
use crate::setting::Setting;
use crate::waterfall::{Subject, Wait};

/// Something that real TCP does, and that a rerun of a service can leave out to see whether a violation needs it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TcpBehaviour {
    /// A read returns the data of several writes.
    JoinedReads,
    /// A read returns a part of a write.
    SplitReads,
    /// A write takes only a part of its data.
    ShortWrites,
    /// A write waits while the peer does not read.
    FullBuffers,
    /// The peers of a host that lost power learn nothing until they send.
    HalfOpenConnections,
}

impl TcpBehaviour {
    /// Every behaviour.
    pub const ALL: &[Self] = &[
        Self::JoinedReads,
        Self::SplitReads,
        Self::ShortWrites,
        Self::FullBuffers,
        Self::HalfOpenConnections,
    ];
}

/// Something that the run shows to have happened while an SLO suffered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mechanism {
    /// A service meets the SLO in a rerun without these behaviours.
    NeedsTcp { omitted: Vec<TcpBehaviour> },
    /// At most `connected` of the `voters` could talk to each other.
    NoQuorum { connected: u32, voters: u32, length_ns: u64 },
    /// No working node had an exclusive role. Without an `absence`, the `former` holder stepped down.
    NoLeader {
        role: SmolStr,
        length_ns: u64,
        former: NodeIndex,
        absence: Option<Absence>,
        successor: Option<NodeIndex>,
        was_elected: bool,
        /// The design parameter that the successor waited for: with half its value, the gap shrinks.
        timer: Option<(SmolStr, Setting)>,
    },
    /// Nodes took an exclusive role again and again.
    LeaderChurn { role: SmolStr, changes: u64, length_ns: u64 },
    /// The `former` holder of an exclusive role kept it after its `successor` had taken over.
    TwoLeaders { role: SmolStr, former: NodeIndex, successor: NodeIndex, length_ns: u64 },
    /// The `successor` took over without writes that the `former` holder had acknowledged.
    LossyFailover { role: SmolStr, former: NodeIndex, successor: NodeIndex },
    /// A node had more work than it could do, and so had some `others`.
    Overloaded { node: NodeIndex, overload: Overload, others: u32 },
    /// The platform killed replicas of a part this many times for one reason.
    Killed { first: crate::capacity::Kill, count: u64 },
    /// Requests were sent several times: by clients, or else by other nodes to the `receiver`.
    Retries { requests: u64, attempts: u64, receiver: Option<NodeIndex> },
    /// Some clients could not reach the `leader`, or else any node.
    ClientsCutOff { clients: u32, leader: Option<(SmolStr, NodeIndex)>, length_ns: u64 },
    /// Requests suffered while these nodes were absent. In a total outage, none succeeded.
    Unavailable { nodes: Vec<NodeIndex>, absence: Absence, length_ns: u64, is_total: bool },
    /// Changes could not reach or leave these nodes.
    UpdatesBlocked { nodes: Vec<NodeIndex>, absence: Absence, length_ns: u64 },
    /// Within `length_ns`, more events arrived than were processed, until `peak` of them waited.
    Backlog { arrived: u64, processed: u64, length_ns: u64, peak: u64 },
    /// Where many of the bad requests or changes went.
    Path(PathSummary),
    /// The workers that those requests queued for were mostly busy with this call.
    WorkersHeld(Wait),
    /// The workers of this node were mostly busy with calls from a part that the bad requests do not pass through.
    WorkersTaken { node: NodeIndex, caller: SmolStr },
    /// This store aborted so many transactions to end deadlocks.
    Deadlocks { node: NodeIndex, count: u64 },
    /// A transaction made this call to another part while requests waited for its connection or its rows.
    TransactionHeld(Wait),
    /// The typical bad request waited for the slowest of several calls in parallel, while most of them were fast.
    FanOut { call: Wait, calls: u32, median_ns: u64, longest_ns: u64 },
    /// It spent most of its time in many calls to one part, one after another.
    CallsInSequence { call: Wait, calls: u32, total_ns: u64 },
    /// What became of the earlier calls that opened a breaker, filled a pool, or got replicas ejected.
    EarlierCalls(Wait),
    /// What became of the health checks that took replicas out of rotation.
    HealthChecks(Wait),
    /// This many replicas of a `part` left the rotation at least once. Their checks call the parts in `needs`.
    OutOfRotation {
        part: SmolStr,
        replicas: u32,
        from_ns: u64,
        reason: RestraintReason,
        needs: Vec<SmolStr>,
    },
    /// Of the `failed` calls between two parts, this many were `denied` a retry by the retry budget.
    NoRetryBudget { caller: SmolStr, callee: SmolStr, denied: u64, failed: u64 },
    /// This many of the calls between two parts failed with this error.
    FailedCalls { caller: SmolStr, callee: SmolStr, error: CallError, failed: u64, calls: u64 },
    /// This many attempts between two parts repeated an earlier one, for the same request or event.
    RepeatedCalls { caller: SmolStr, callee: SmolStr, repeats: u64 },
    /// The file gives the replicas of this store a lag, which is most of the delay.
    ReplicaLag { store: SmolStr, lag_ns: u64 },
    /// The node at which requests were stuck kept its exclusive role, although it had a standby.
    NoFailover { role: SmolStr, node: NodeIndex },
    /// Each of these callers retried, the outermost first.
    RetryLayers { layers: Vec<RetryLayer>, callee: SmolStr },
    /// These clients had nearly all of the bad requests, or even all.
    Clients { clients: Vec<NodeIndex>, has_all: bool },
    /// The action with this index among the faults did not reach its goal while the SLO suffered.
    FailedAction { fault: usize },
    /// A rerun with another value of one setting measured this value, which is much better.
    Setting { setting: ChangedSetting, measured: u64, is_met: bool },
    /// Why reads missed their cache.
    CacheMisses(CacheMisses),
    /// Caches answered this many reads with values that a write had already replaced.
    StaleHits { count: u64 },
    /// The metric counts the violations of the guarantee with this code, which have a cause of their own.
    Violation { code: SmolStr },
    /// Replicas accepted concurrent writes to one key.
    ConcurrentWrites,
    /// A merge preferred a write to one that began later.
    OlderWriteWon,
    /// This many nodes share the disk writes.
    DiskWrites { nodes: u32 },
    /// Too few requests failed for an earlier page.
    SlowBurn { failed: u64, length_ns: u64 },
    /// No request failed or was slow, so the load was too low for the SLO.
    LowLoad,
    /// No mechanism was found. The samples that count against the SLO are from this time, and from these nodes if any are known.
    Occurrences { from_ns: u64, to_ns: u64, nodes: Vec<NodeIndex> },
    /// No mechanism was found. This is what clients saw, with the most common `error`.
    Symptoms {
        from_ns: u64,
        to_ns: u64,
        timed_out: u64,
        failed: u64,
        slow: u64,
        error: Option<SmolStr>,
    },
    /// Only in stored results: clients sent requests to a node that could not answer.
    FutileAttempts { node: NodeIndex, absence: Absence, timeout_ns: u64 },
    /// Only in stored results: work waited for the disk, worker or link that the fault with this index degraded.
    Degraded { fault: usize },
    /// Only in stored results: the SLO is met without the latency between regions. Slow clients may be far from a `leader`.
    CrossRegion { leader: Option<(SmolStr, NodeIndex)>, has_moved: bool },
    /// Only in stored results: with half the value of this design parameter, the metric improves to `halved`.
    Timer { name: SmolStr, value: Setting, halved: u64 },
}

/// The path of a typical request or change, among bad ones that took similar paths.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathSummary {
    pub subject: Subject,
    /// How long it took.
    pub length_ns: u64,
    /// Its longest waits; none if it was refused without a long wait.
    pub waits: Vec<TimeSpent>,
    /// The error at the root of its failure or its retries, unless that is a timeout.
    pub refusal: Option<Wait>,
    /// Whether most of the bad ones that were traced took such a path.
    pub is_majority: bool,
    /// Whether the others on such a path were refused by other replicas.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_other_refusers: bool,
}

/// The total time of one wait on a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeSpent {
    pub wait: Wait,
    pub ns: u64,
    /// The median of that time in good requests or changes, if there were any.
    pub usual_ns: Option<u64>,
    /// How often the path waited in this way; 0 if a stored result does not say.
    #[serde(default)]
    pub count: u32,
}

/// The retries of one part, or else of users.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetryLayer {
    pub caller: Option<SmolStr>,
    pub calls: u64,
    pub attempts: u64,
}

/// A setting with its `value` in the run, and the value that a rerun `tried`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedSetting {
    pub owner: SettingOwner,
    pub name: SmolStr,
    pub value: Setting,
    pub tried: Setting,
}

/// What a setting belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SettingOwner {
    Design,
    Clients,
    /// A part of an architecture, or a node of a design.
    Part(SmolStr),
    /// The calls of one part to another.
    Call(SmolStr, SmolStr),
}

/// Cache misses, by what had happened since the node last looked their key up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CacheMisses {
    /// It had never looked the key up.
    pub first_reads: u64,
    pub after_restarts: u64,
    pub after_writes: u64,
    /// The entry had expired or been evicted, or was not filled yet.
    pub others: u64,
}

/// Why a node could not take part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Absence {
    Down,
    Paused,
    CutOff,
}
