//! What operators and controllers can do to the parts of an architecture, beyond what the engine does to nodes.

use crate::engine::WorkerReading;
use crate::network::FaultHandle;
use crate::{NodeId, World};

/// The control that makes a queue drop its events.
pub const PURGE: &str = "purge";

/// The platform that runs an architecture. Every `now_ns` is true time.
pub trait Platform {
    /// When its own controllers have to act next.
    fn next_ns(&self) -> Option<u64>;
    /// Lets them start, stop and restart replicas.
    fn act(&self, world: &mut dyn World);
    /// Whether the node is a replica that has not been added yet, or that has been removed.
    fn is_spare(&self, node: NodeId) -> bool;
    /// The replicas that would be added to the service of this node, or removed from it if `by` is negative.
    fn replicas_to_scale(&self, node: NodeId, by: i64) -> Vec<NodeId>;
    /// Changes the number of replicas that this service should have.
    fn scale(&self, node: NodeId, by: i64, world: &mut dyn World);
    /// Begins to replace these replicas of one service, and abandons its earlier rollout.
    fn roll_out(
        &self,
        nodes: &[NodeId],
        version: Option<&str>,
        rollout: Rollout,
        world: &mut dyn World,
    );
    /// Begins to undo the latest rollout of a version, and returns the replicas that have that version.
    fn roll_back(&self, rollout: Rollout, world: &mut dyn World) -> Vec<NodeId>;
    /// Whether the rollout of this action is still under way.
    fn is_rolling_out(&self, action: FaultHandle) -> bool;
    /// Leaves the replicas that it has not replaced yet as they are.
    fn halt(&self, action: FaultHandle);
    /// Says that the host of a node stays up when its process ends, so that the platform sees that at once.
    fn watch_exit(&self, node: NodeId);
    /// Makes callers avoid a replica of a service or balancer.
    fn begin_drain(&self, node: NodeId);
    /// Ends one drain of a replica.
    fn end_drain(&self, node: NodeId);
    /// The number of calls so far that have avoided this replica because it was drained.
    fn calls_moved(&self, node: NodeId) -> u64;
    /// Adds workers to a node, and returns whether it has a limited number. The node notices them at its next event.
    fn add_workers(&self, node: NodeId, workers: u32, now_ns: u64) -> bool;
    /// The usage of a node's workers so far, and for a queue its waiting events. `None` if it has neither, or is not in service.
    fn read_workers(&self, node: NodeId, now_ns: u64) -> Option<WorkerReading>;
}

/// What an action says about its rollout.
#[derive(Clone, Copy, Debug)]
pub struct Rollout {
    /// The action that has asked for it.
    pub action: FaultHandle,
    /// How long each replica is out of rotation before it is killed, in the place of its service's own rule.
    pub drain_ns: Option<u64>,
    /// The time until the process of a new replica begins to start.
    pub down_ns: u64,
    /// How long a new replica must be ready before the next old one stops.
    pub gap_ns: u64,
}
