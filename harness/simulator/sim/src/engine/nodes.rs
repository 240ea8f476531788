//! The nodes of a cluster behind one trait object, so that the rest of the engine is compiled once.

use super::{Boot, Node, NodeId};
use crate::clock::Reading;
use crate::disk::{Disk, DiskError};
use crate::node::{AnyEffects, Context, Control, Cx, Effects, LazyStream, Place, TimerCode};

pub(super) struct Surroundings<'a> {
    pub id: NodeId,
    pub clocks: Reading,
    pub stream: &'a mut LazyStream,
    pub disk: &'a Disk,
}

/// The nodes that are up. Each callback returns its effects.
/// Panics if the called node is not up.
pub(super) trait Nodes {
    fn boot(&mut self, id: NodeId, boots: u32);

    fn remove(&mut self, id: NodeId);

    fn timer_text(&self, id: NodeId, timer: u64) -> String;

    fn awaited_from(&self, client: NodeId, server: NodeId) -> Vec<u64>;

    /// Effects of the last callback, and unprocessed messages and facts of earlier ones.
    fn effects(&mut self) -> &mut AnyEffects;

    fn start(&mut self, seen: Surroundings<'_>) -> &mut AnyEffects;

    fn on_message(
        &mut self,
        seen: Surroundings<'_>,
        from: NodeId,
        message: Place,
    ) -> &mut AnyEffects;

    fn on_timer(&mut self, seen: Surroundings<'_>, timer: u64) -> &mut AnyEffects;

    fn on_synced(
        &mut self,
        seen: Surroundings<'_>,
        tag: u64,
        result: Result<(), DiskError>,
    ) -> &mut AnyEffects;

    fn on_control(&mut self, seen: Surroundings<'_>, control: &Control) -> &mut AnyEffects;
}

pub(super) struct NodesOf<N: Node> {
    boot: Boot<N>,
    nodes: Vec<Option<N>>,
    effects: Effects<N::Message>,
}

impl<N: Node> NodesOf<N> {
    /// Room for `count` nodes, none of them up.
    pub fn new(boot: Boot<N>, count: usize) -> Self {
        let effects = Effects { failpoints_wanted: false, ..Effects::of::<N>() };
        Self { boot, nodes: (0..count).map(|_| None).collect(), effects }
    }

    /// The node of this index, if it is up.
    pub fn get(&self, id: NodeId) -> Option<&N> {
        self.nodes.get(id.index())?.as_ref()
    }

    /// The same, to change it.
    pub fn get_mut(&mut self, id: NodeId) -> Option<&mut N> {
        self.nodes.get_mut(id.index())?.as_mut()
    }

    #[inline(always)]
    fn call(
        &mut self,
        seen: Surroundings<'_>,
        call: impl FnOnce(&mut N, &mut Cx<'_, N>),
    ) -> &mut AnyEffects {
        let Surroundings { id, clocks, stream, disk } = seen;
        let node = self.nodes[id.index()].as_mut().expect("only nodes that are up are called");
        call(node, &mut Context::at(id, clocks, stream, disk, &mut self.effects));
        &mut self.effects
    }
}

impl<N: Node> Nodes for NodesOf<N> {
    fn boot(&mut self, id: NodeId, boots: u32) {
        let node = (self.boot)(id, boots);
        self.nodes[id.index()] = Some(node);
    }

    fn remove(&mut self, id: NodeId) {
        self.nodes[id.index()] = None;
    }

    fn timer_text(&self, id: NodeId, timer: u64) -> String {
        self.get(id).map(|node| node.timer_text(timer)).unwrap_or_default()
    }

    fn awaited_from(&self, client: NodeId, server: NodeId) -> Vec<u64> {
        self.get(client).map(|client| client.awaited_from(server)).unwrap_or_default()
    }

    fn effects(&mut self) -> &mut AnyEffects {
        &mut self.effects
    }

    fn start(&mut self, seen: Surroundings<'_>) -> &mut AnyEffects {
        self.call(seen, |node, cx| node.start(cx))
    }

    fn on_message(
        &mut self,
        seen: Surroundings<'_>,
        from: NodeId,
        message: Place,
    ) -> &mut AnyEffects {
        // The message moves once, from the message store to the node.
        self.call(seen, |node, cx| node.on_message(from, cx.effects.messages.take(message), cx))
    }

    fn on_timer(&mut self, seen: Surroundings<'_>, timer: u64) -> &mut AnyEffects {
        self.call(seen, |node, cx| node.on_timer(N::Timer::from_code(timer), cx))
    }

    fn on_synced(
        &mut self,
        seen: Surroundings<'_>,
        tag: u64,
        result: Result<(), DiskError>,
    ) -> &mut AnyEffects {
        self.call(seen, |node, cx| node.on_synced(tag, result, cx))
    }

    fn on_control(&mut self, seen: Surroundings<'_>, control: &Control) -> &mut AnyEffects {
        self.call(seen, |node, cx| node.on_control(control, cx))
    }
}
