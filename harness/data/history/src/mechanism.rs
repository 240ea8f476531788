//! How a run came to miss an SLO. `wrack-plain-text` has the words for it.
#![expect(missing_docs, reason = "the documentation of each variant explains its fields")]

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
use crate::capacity::Overload;
use crate::setting::Setting;

/// Something that the run shows to have happened while an SLO suffered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mechanism {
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
    /// Requests were sent several times: by clients, or else by other nodes to the `receiver`.
    Retries { requests: u64, attempts: u64, receiver: Option<NodeIndex> },
    /// Some clients could not reach the `leader`, or else any node.
    ClientsCutOff { clients: u32, leader: Option<(SmolStr, NodeIndex)>, length_ns: u64 },
    /// Clients sent requests to a node that could not answer.
    FutileAttempts { node: NodeIndex, absence: Absence, timeout_ns: u64 },
    /// Requests suffered while these nodes were absent. In a total outage, none succeeded.
    Unavailable { nodes: Vec<NodeIndex>, absence: Absence, length_ns: u64, is_total: bool },
    /// Changes could not reach or leave these nodes.
    UpdatesBlocked { nodes: Vec<NodeIndex>, absence: Absence, length_ns: u64 },
    /// Within `length_ns`, more events arrived than were processed, until `peak` of them waited.
    Backlog { arrived: u64, processed: u64, length_ns: u64, peak: u64 },
    /// Work waited for the disk, worker or link that the fault with this index degraded.
    Degraded { fault: usize },
    /// The SLO is met without the latency between regions. The slow clients may be far from a `leader`.
    CrossRegion { leader: Option<(SmolStr, NodeIndex)>, has_moved: bool },
    /// With half the value of this design parameter, the metric improves to `halved`.
    Timer { name: SmolStr, value: Setting, halved: u64 },
    /// No mechanism was found. This is what clients saw, with the most common `error`.
    Symptoms {
        from_ns: u64,
        to_ns: u64,
        timed_out: u64,
        failed: u64,
        slow: u64,
        error: Option<SmolStr>,
    },
}

/// Why a node could not take part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Absence {
    Down,
    Paused,
    CutOff,
}
