//! What the cluster view needs beyond a run's result: replica values and queue lengths over time.
//!
//! Roles, crashes and link faults are already in the result, and clock offsets are in the picture's series.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::{NodeIndex, Value};

/// The data that the nodes held over time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cluster {
    /// The key that the first anomaly affects; empty if there is none, or only one object.
    pub key: SmolStr,
    /// The value of that key at each node for which the run shows it.
    pub replicas: Vec<Replica>,
    /// What the nodes did with the write that the first anomaly is about, in order of time.
    pub progress: Vec<Progress>,
    /// The nodes at which the first anomaly became visible.
    pub marked: Vec<NodeIndex>,
    /// The durable queues that nodes report, such as an outbox.
    pub queues: Vec<Queue>,
}

/// One node's value of the affected key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replica {
    /// The node.
    pub node: NodeIndex,
    /// Ascending times, each with what is known from then on.
    pub readings: Vec<(u64, Reading)>,
}

/// What is known about a node's value, and how.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reading {
    /// The node reported the value, or applied the log entry that wrote it.
    Held(Content),
    /// The source had this value at the log position that the node claims to have reached.
    Inferred(Content),
    /// The node returned or acknowledged the value, or held it when it crashed. It may have changed since.
    Seen(Content),
    /// The node processed this write after a newer one, and may have ignored it.
    OutOfOrder(Content),
    /// The run does not show the value, or it is too far from the anomaly to be stored.
    Unknown,
}

/// A value of bounded size.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Content {
    /// The whole value.
    Whole(Value),
    /// A long list or set.
    Long {
        /// The number of its items.
        length: usize,
        /// Its last item.
        last: Value,
    },
    /// Only a digest is known. Replicas with equal digests have equal values.
    Digest {
        /// The digest.
        digest: u64,
    },
}

/// One step of a write at one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// When.
    pub ns: u64,
    /// The node.
    pub node: NodeIndex,
    /// The write's id in the history.
    pub operation: u64,
    /// What the node did.
    pub stage: Stage,
}

/// What a node has done with a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// It told the client that the write succeeded.
    Acknowledged,
    /// It put the write into a durable queue.
    Queued,
    /// It removed the write from that queue.
    Dequeued,
    /// It has applied the write this many times.
    Applied(u32),
    /// It prepared its part of the transaction.
    Prepared,
    /// It committed its part.
    Committed,
    /// It aborted its part.
    Aborted,
}

/// The length of a durable queue over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Queue {
    /// The node that stores the queue.
    pub node: NodeIndex,
    /// The name that the design gives it.
    pub name: SmolStr,
    /// Ascending sample times, each with the length at that time.
    pub lengths: Vec<(u64, u64)>,
}
