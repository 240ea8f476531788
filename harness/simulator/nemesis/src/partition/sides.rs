//! The sides of a partition, which may overlap, or a ring.

use wrack_history::fault_detail::{Direction, PartitionSides};
use wrack_history::sort::OrderBy;
use wrack_sim::NodeId;
use wrack_sim::network::NodeSet;

use crate::context::FaultContext;
use crate::links::Links;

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
        let clients = target.iter().filter(|node| !context.is_server(**node)).count();
        let middle = (nodes.len() / 2 + clients).max(target.len());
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
    /// main side. Clients whose home server is only on the first side are chosen first. Final
    /// readers are idle during faults, so they are never chosen.
    pub fn with_clients(mut self, with_target: usize, context: &FaultContext<'_>) -> Self {
        let Some((first, others)) = self.sides.split_first() else {
            return self;
        };
        let target = set_of(&without(first.clone(), &others.concat()));
        let free = without(context.clients(), &self.sides.concat());
        let mut chosen = free.clone();
        chosen.retain(|client| !context.is_final_reader(*client));
        chosen.order_by(|client| !target.contains(context.home_of(*client)));
        chosen.truncate(with_target);
        self.sides[self.main].extend(without(free, &chosen));
        self.sides[0].extend(chosen);
        self.sides.iter_mut().for_each(|side| side.sort_unstable());
        self
    }

    /// Takes all clients off the sides, for a partition that stops only messages between servers.
    pub(crate) fn without_clients(mut self, context: &FaultContext<'_>) -> Self {
        for side in &mut self.sides {
            side.retain(|node| context.is_server(*node));
            side.sort_unstable();
        }
        self
    }

    /// The links on which messages are stopped.
    pub(crate) fn cut_links(&self, members: &[NodeId], direction: Direction) -> Links {
        if !self.ring.is_empty() {
            let place = |node| self.ring.iter().position(|other| *other == node);
            return Links::among(members, place, |from, to| !self.receives_in_ring(*to, *from));
        }
        let sides = Vec::from_iter(self.sides.iter().map(|side| set_of(side)));
        let sides_of =
            |node| Vec::from_iter((0..sides.len()).filter(|side| sides[*side].contains(node)));
        Links::among(members, sides_of, |from, to| {
            if from.is_empty() || to.is_empty() || from.iter().any(|side| to.contains(side)) {
                return false;
            }
            direction == Direction::Both || direction.allows(to.contains(&0), from.contains(&0))
        })
    }

    /// Members that share no side with most clients; for a ring all servers.
    pub fn cut_off(&self) -> Vec<NodeId> {
        let placed = self.sides.iter().flatten().copied();
        let main = self.sides.get(self.main).map_or(&[][..], Vec::as_slice);
        sorted(without(placed.chain(self.ring.iter().copied()).collect(), main))
    }

    /// The sides with the names of their members.
    pub(crate) fn by_names(&self, context: &FaultContext<'_>) -> PartitionSides {
        let named = |nodes: &[NodeId]| context.member_set(nodes);
        if !self.ring.is_empty() {
            return PartitionSides::Ring(named(&self.ring));
        }
        let [first, second] = &self.sides[..] else {
            return PartitionSides::Groups(self.sides.iter().map(|side| named(side)).collect());
        };
        let on_second = set_of(second);
        let bridge = Vec::from_iter(first.iter().copied().filter(|node| on_second.contains(*node)));
        let servers = first.iter().chain(second).filter(|node| context.is_server(**node));
        if bridge.is_empty() && servers.count() == context.world.servers() {
            return PartitionSides::Isolated(named(first));
        }
        PartitionSides::Two {
            target: named(&without(first.clone(), &bridge)),
            others: named(&without(second.clone(), &bridge)),
            bridge: (!bridge.is_empty()).then(|| named(&bridge)),
        }
    }

    /// Each server receives messages from its neighbours on both sides, which together with itself
    /// are a majority. Members outside the ring are not separated.
    fn receives_in_ring(&self, to_place: Option<usize>, from_place: Option<usize>) -> bool {
        let Some((to, from)) = to_place.zip(from_place) else {
            return true;
        };
        let count = self.ring.len();
        let heard = count / 2;
        let (before, behind) = (heard / 2, heard - heard / 2);
        let ahead = (from + count - to) % count;
        ahead <= behind || count - ahead <= before
    }
}

fn set_of(nodes: &[NodeId]) -> NodeSet {
    nodes.iter().copied().collect()
}

fn without(mut nodes: Vec<NodeId>, others: &[NodeId]) -> Vec<NodeId> {
    let others = set_of(others);
    nodes.retain(|node| !others.contains(*node));
    nodes
}

fn sorted(mut nodes: Vec<NodeId>) -> Vec<NodeId> {
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}
