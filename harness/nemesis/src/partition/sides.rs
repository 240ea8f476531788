//! The sides of a partition, which may overlap, or a ring.

use wrack_history::fault_detail::{Direction, PartitionSides};
use wrack_sim::NodeId;

use crate::context::FaultContext;

/// The sides of a partition. The first one is the target's. A member on two sides reaches both, and
/// a member on none reaches all others.
pub(super) struct Sides {
    sides: Vec<Vec<NodeId>>,
    /// Index of the side to which clients belong by default.
    main: usize,
    /// For a ring: all servers in order. There are no sides then.
    ring: Vec<NodeId>,
}

impl Sides {
    fn two(first: Vec<NodeId>, second: Vec<NodeId>) -> Self {
        Self { sides: vec![first, second], main: 1, ring: Vec::new() }
    }

    /// Separates the target from all others.
    pub fn isolate(target: Vec<NodeId>, context: &FaultContext<'_>) -> Self {
        let others = without(context.servers(), &target);
        Self::two(target, others)
    }

    /// A smaller half, which includes the target, and a larger half.
    pub fn halves(target: Vec<NodeId>, context: &mut FaultContext<'_>) -> Self {
        let nodes = context.shuffled_servers();
        let middle = (nodes.len() / 2).max(target.len());
        let others = without(nodes, &target);
        let mut first = [target, others].concat();
        let second = first.split_off(middle.min(first.len()));
        Self::two(first, second)
    }

    /// Two halves with one common node.
    pub fn bridge(target: Vec<NodeId>, context: &mut FaultContext<'_>) -> Self {
        let nodes = context.shuffled_servers();
        let bridge = match &target[..] {
            [] => nodes.iter().copied().take(1).collect(),
            _ => target,
        };
        let mut first = without(nodes, &bridge);
        let second = first.split_off(first.len() / 2);
        let side = |half: Vec<NodeId>| [half, bridge.clone()].concat();
        Self::two(side(first), side(second))
    }

    /// The given groups.
    pub fn groups(groups: Vec<Vec<NodeId>>, context: &FaultContext<'_>) -> Self {
        let nodes =
            |group: &[NodeId]| group.iter().filter(|node| context.is_server(**node)).count();
        let largest = |(place, group): &(usize, &Vec<NodeId>)| (nodes(group), usize::MAX - place);
        let main = groups.iter().enumerate().max_by_key(largest);
        Self { main: main.map_or(0, |(place, _)| place), sides: groups, ring: Vec::new() }
    }

    /// Each server receives messages from a majority: itself and its neighbours in a random ring.
    pub fn ring(context: &mut FaultContext<'_>) -> Self {
        Self { sides: Vec::new(), main: 0, ring: context.shuffled_servers() }
    }

    /// Assigns the remaining clients: `with_target` of them to the first side, the others to the
    /// main side. A client normally uses the server with its own index, so the clients of the
    /// target come first.
    pub fn with_clients(mut self, with_target: usize, clients: &[NodeId]) -> Self {
        let Some(first) = self.sides.first() else {
            return self;
        };
        let start = first.first().map_or(0, |node| node.index());
        let start = start.checked_rem(clients.len()).unwrap_or(0);
        let (before, after) = clients.split_at(start);
        let clients = [after, before].concat().into_iter();
        let free = clients.filter(|client| !self.is_placed(*client));
        for (place, client) in free.collect::<Vec<_>>().into_iter().enumerate() {
            let side = if place < with_target { 0 } else { self.main };
            self.sides[side].push(client);
        }
        self.sides.iter_mut().for_each(|side| side.sort_unstable());
        self
    }

    /// Whether messages from `from` to `to` are stopped.
    pub fn cut(&self, from: NodeId, to: NodeId, direction: Direction) -> bool {
        if !self.ring.is_empty() {
            return !self.receives_in_ring(to, from);
        }
        let is_apart = |side: &Vec<NodeId>| !(side.contains(&from) && side.contains(&to));
        if !(self.is_placed(from) && self.is_placed(to) && self.sides.iter().all(is_apart)) {
            return false;
        }
        let is_target = |node| self.sides[0].contains(node);
        direction == Direction::Both || direction.allows(is_target(&to), is_target(&from))
    }

    /// Members that share no side with most clients; for a ring all servers.
    pub fn cut_off(&self) -> Vec<NodeId> {
        let placed = self.sides.iter().flatten().copied();
        let main = self.sides.get(self.main).map_or(&[][..], Vec::as_slice);
        sorted(without(placed.chain(self.ring.iter().copied()).collect(), main))
    }

    /// The sides with the names of their members.
    pub fn by_names(&self, context: &FaultContext<'_>) -> PartitionSides {
        let named = |nodes: &[NodeId]| context.member_set(nodes);
        if !self.ring.is_empty() {
            return PartitionSides::Ring(named(&self.ring));
        }
        let [first, second] = &self.sides[..] else {
            return PartitionSides::Groups(self.sides.iter().map(|side| named(side)).collect());
        };
        let bridge = Vec::from_iter(first.iter().copied().filter(|node| second.contains(node)));
        if bridge.is_empty() && first.len() + second.len() == context.members().len() {
            return PartitionSides::Isolated(named(first));
        }
        PartitionSides::Two {
            target: named(&without(first.clone(), &bridge)),
            others: named(&without(second.clone(), &bridge)),
            bridge: (!bridge.is_empty()).then(|| named(&bridge)),
        }
    }

    fn is_placed(&self, node: NodeId) -> bool {
        self.sides.iter().any(|side| side.contains(&node))
    }

    /// Each server receives messages from its neighbours on both sides, which together with itself
    /// are a majority. Members outside the ring are not separated.
    fn receives_in_ring(&self, to: NodeId, from: NodeId) -> bool {
        let place = |node| self.ring.iter().position(|other| *other == node);
        let (Some(to), Some(from)) = (place(to), place(from)) else {
            return true;
        };
        let count = self.ring.len();
        let heard = count / 2;
        let (before, behind) = (heard / 2, heard - heard / 2);
        let ahead = (from + count - to) % count;
        ahead <= behind || count - ahead <= before
    }
}

fn without(mut nodes: Vec<NodeId>, others: &[NodeId]) -> Vec<NodeId> {
    nodes.retain(|node| !others.contains(node));
    nodes
}

fn sorted(mut nodes: Vec<NodeId>) -> Vec<NodeId> {
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}
