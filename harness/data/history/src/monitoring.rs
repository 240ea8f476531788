//! What a monitoring system would have collected from the nodes of a design. Game days show it to the team.

use std::collections::BTreeMap;

use crate::duration::MILLISECOND;
use crate::event::LogLine;
use crate::extent::Mark;
use crate::trace::ControlContent;
use crate::{NodeIndex, Run};

/// The length of the intervals in which messages are counted.
pub const INTERVAL_NS: u64 = 100 * MILLISECOND;

/// A run with everything that a team can look at.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    /// The result, with all its facts and its gauges.
    pub run: Run,
    /// Logs, link traffic and sync times.
    pub monitoring: Monitoring,
    /// When users noticed a wrong answer or a missing effect, in order of time.
    pub complaints: Vec<Mark>,
    /// Whether the run exceeded its budget before the load ended.
    pub is_cut_short: bool,
}

/// Measurements of one run. Recording them does not change the run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Monitoring {
    /// What the nodes logged, in order of time.
    pub logs: Vec<LogLine>,
    /// The messages of each link, in order of time.
    pub traffic: Vec<Traffic>,
    /// The syncs of all disks, in the order in which they began.
    pub syncs: Vec<SyncTime>,
    /// The controls that servers got, such as `deploy`, in order of time.
    pub controls: Vec<(u64, NodeIndex, ControlContent)>,
    /// The node whose response completed an operation, by the operation's id.
    pub responders: BTreeMap<u64, NodeIndex>,
}

/// The messages in one direction of a link, in one interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Traffic {
    /// The end of the interval.
    pub ns: u64,
    /// The sender. All clients share the index that follows the servers.
    pub from: NodeIndex,
    /// The receiver.
    pub to: NodeIndex,
    /// The messages that arrived.
    pub delivered: u32,
    /// The messages that were lost, shed, or sent to a node that was down.
    pub lost: u32,
}

/// One sync of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncTime {
    /// When it ended.
    pub ns: u64,
    /// The node.
    pub node: NodeIndex,
    /// How long it took, including its wait for earlier syncs.
    pub took_ns: u64,
    /// Whether it returned an error.
    pub has_failed: bool,
}
