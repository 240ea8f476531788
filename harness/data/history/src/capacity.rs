//! The capacity of simulated nodes, and how much of it a run used.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::setting::Delay;
use crate::{FaultKind, NodeIndex};

/// The fault that adds to the service time of a node.
pub const SLOW_WORKER: &str = FaultKind::SlowWorker.name();
/// The name of the metric and series for the share of time in which a node's workers were busy.
pub const UTILISATION: &str = "utilisation";
/// The name of the metric and series for the number of messages that waited for a worker.
pub const QUEUE_LENGTH: &str = "queue-length";
/// The name of the series for the number of messages that a full queue has turned away so far.
pub const SHED: &str = "shed-messages";

/// How much work a node can do. Every message occupies a worker before the node sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    /// How long a client's request occupies a worker.
    pub service_time: Delay,
    /// How long a message from another node occupies a worker.
    pub peer_service_time: Delay,
    /// How many messages the node works on at once.
    pub workers: u32,
    /// How many messages can wait for a worker; unlimited if absent.
    pub queue: Option<u32>,
    /// What happens when one more message arrives.
    pub when_full: WhenFull,
    /// Whether workers finish the messages of each sender in order, because the design relies on that order.
    pub keeps_order: bool,
    /// Whether [`SLOW_WORKER`] slows these workers. It does not if the design models that fault itself.
    pub can_be_slowed: bool,
}

/// The policy for a full queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WhenFull {
    /// The newest request gets an error at once. A message from another node is lost only if no request waits.
    Reject,
    /// The new message is lost.
    Drop,
    /// The message that has waited longest is lost.
    DropOldest,
}

impl WhenFull {
    /// All policies.
    pub const ALL: [Self; 3] = [Self::Reject, Self::Drop, Self::DropOldest];
    /// Their names in scenario files.
    pub const NAMES: [&str; 3] = ["reject", "drop", "drop-oldest"];

    /// Its name in scenario files.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }
}

/// How busy the nodes of a run were.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    /// The nodes that have a capacity.
    pub nodes: Vec<NodeUsage>,
    /// Whether the scenario asks about load although no node has a capacity.
    pub lacks_capacity: bool,
    /// The services of an architecture that have a CPU limit, or whose replicas came and went.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<ServiceUsage>,
}

/// What the platform has seen of one service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceUsage {
    /// The name of its part.
    pub name: SmolStr,
    /// The number of its replicas at the start.
    pub replicas: u32,
    /// Each number of replicas that its autoscaler has wanted, with the time of that decision.
    pub scaled: Vec<(u64, u32)>,
    /// The replicas that the platform has killed.
    pub kills: Vec<Kill>,
    /// The CPU of each replica, if it has a limit.
    pub cpu: Vec<CpuUsage>,
}

/// The end of a replica's process that no fault has caused directly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kill {
    /// The replica.
    pub node: NodeIndex,
    /// When it was killed.
    pub ns: u64,
    /// Why.
    pub reason: KillReason,
}

/// Why the platform has killed a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KillReason {
    /// It failed its liveness probe.
    Liveness,
    /// It did not start in time.
    Start,
    /// It held more requests than fit into its memory.
    Memory,
    /// It still had work at the end of its grace period.
    Grace,
}

/// How much of its CPU limit a replica has used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CpuUsage {
    /// The replica.
    pub node: NodeIndex,
    /// The number of requests that waited for the CPU.
    pub throttled: u64,
    /// The share of the limit in each second of the load, in millionths.
    pub per_second: Vec<u32>,
}

impl CpuUsage {
    /// The mean share in the seconds that begin within a time.
    pub fn mean_per_million(&self, time_ns: &std::ops::Range<u64>) -> u32 {
        let second = |ns: u64| ns.div_ceil(crate::duration::SECOND) as usize;
        let [first, end] = [time_ns.start, time_ns.end].map(second);
        let shares = self.per_second.iter().take(end).skip(first);
        let sum: u64 = shares.map(|share| u64::from(*share)).sum();
        (sum / end.saturating_sub(first).max(1) as u64).min(1_000_000) as u32
    }
}

impl Usage {
    /// Whether there is nothing to report.
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.services.is_empty() && !self.lacks_capacity
    }

    /// The nodes, the busiest first.
    pub fn busiest(&self) -> Vec<&NodeUsage> {
        let mut nodes = Vec::from_iter(&self.nodes);
        nodes.sort_by_key(|node| std::cmp::Reverse(node.total.utilisation_per_million()));
        nodes
    }
}

/// How busy one node was while the clients were running.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeUsage {
    /// The node.
    pub node: NodeIndex,
    /// The sum of all intervals.
    pub total: Interval,
    /// When it had more work than it could do, in order of time.
    pub overloads: Vec<Overload>,
    /// The length of an interval, in nanoseconds.
    pub interval_ns: u64,
    /// Consecutive intervals from the start of the run. A stored result has them only as charts.
    #[serde(skip)]
    pub intervals: Vec<Interval>,
}

/// At least a second in which the workers of a node never caught up with its queue, or in which it kept shedding load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overload {
    /// When it began.
    pub from_ns: u64,
    /// Its length, its longest queue and the messages that were shed.
    pub total: Interval,
}

impl Overload {
    /// When it ended, or when the clients stopped.
    pub fn to_ns(&self) -> u64 {
        self.from_ns + self.total.length_ns
    }
}

/// How busy a node was during some time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interval {
    /// The length of that time.
    pub length_ns: u64,
    /// The time for which the average worker was busy.
    pub busy_ns: u64,
    /// The largest number of messages that waited for a worker.
    pub queue_max: u64,
    /// The number of messages that were rejected or dropped because the queue was full.
    pub shed: u64,
}

impl Interval {
    /// The share of the time for which the average worker was busy.
    pub fn utilisation_per_million(&self) -> u32 {
        (u128::from(self.busy_ns) * 1_000_000 / u128::from(self.length_ns.max(1))) as u32
    }

    /// These intervals as one.
    pub fn sum<'a>(intervals: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        for interval in intervals {
            sum.length_ns += interval.length_ns;
            sum.busy_ns += interval.busy_ns;
            sum.queue_max = sum.queue_max.max(interval.queue_max);
            sum.shed += interval.shed;
        }
        sum
    }
}
