//! A rolling restart, which the actions `set` and `roll-back` share.

use wrack_history::Settings;
use wrack_history::action::RollingPace;
use wrack_sim::NodeId;
use wrack_sim::world::TailChance;

use crate::context::FaultContext;

/// Restarts nodes one after the other. If the fault phase ends first, the remaining nodes keep running as they are.
pub(super) struct RollingRestart {
    pace: RollingPace,
    nodes: Vec<NodeId>,
    began_ns: u64,
    /// How many of the first nodes it has stopped.
    stopped: usize,
    /// The node that it keeps down.
    down: Option<NodeId>,
    /// The time until a node must stop or start.
    wait_ns: Option<u64>,
}

impl RollingRestart {
    pub fn new(settings: &Settings) -> Self {
        let pace = RollingPace::from_settings(settings);
        Self { pace, nodes: Vec::new(), began_ns: 0, stopped: 0, down: None, wait_ns: None }
    }

    pub fn begin(&mut self, nodes: Vec<NodeId>, now_ns: u64) {
        self.nodes = nodes;
        self.began_ns = now_ns;
    }

    pub fn length_ns(&self) -> u64 {
        self.pace.length_ns(self.nodes.len())
    }

    pub fn wait_ns(&self) -> Option<u64> {
        self.wait_ns
    }

    /// Stops and starts the nodes that are due. `change` prepares a node while it is down.
    pub fn advance(
        &mut self,
        context: &mut FaultContext<'_>,
        change: impl Fn(NodeId, &mut FaultContext<'_>),
    ) {
        let passed_ns = context.world.now_ns() - self.began_ns;
        loop {
            let due_ns = match (self.down, self.nodes.get(self.stopped)) {
                (Some(_), _) => Some(self.pace.length_ns(self.stopped)),
                (None, Some(_)) => Some(self.pace.stop_ns(self.stopped)),
                (None, None) => None,
            };
            self.wait_ns = due_ns.map(|due_ns| due_ns.saturating_sub(passed_ns));
            if self.wait_ns != Some(0) {
                return;
            }
            if self.down.is_some() {
                self.start_node(context);
                continue;
            }
            let node = self.nodes[self.stopped];
            super::nodes::close_port(node, context);
            context.crash(node, TailChance::default());
            change(node, context);
            self.stopped += 1;
            self.down = Some(node);
        }
    }

    /// Starts the node that is down, if there is one.
    pub(crate) fn start_node(&mut self, context: &mut FaultContext<'_>) {
        if let Some(node) = self.down.take() {
            context.world.release(context.handle, node);
        }
    }
}
