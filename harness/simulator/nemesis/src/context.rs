//! What a fault acts on: the world, its targets, and a random stream.

use std::collections::BTreeMap;

use wrack_history::fault_detail::{FaultDetail, MemberSet, NodeEffect};
use wrack_history::run::FINAL_READER;
use wrack_history::sort::OrderBy;
use wrack_history::{SmolStr, Target};
use wrack_sim::design::Reconfigurations;
use wrack_sim::network::{FaultHandle, LinkRule, NodeSet, RuleId};
use wrack_sim::platform::Platform;
use wrack_sim::world::TailChance;
use wrack_sim::{NodeId, Stream, World};

/// No node matches the target of a fault yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoTarget {
    /// The role that no node has.
    pub role: SmolStr,
    /// The nodes that were meant to have that role, if the fault names some.
    pub named: Vec<SmolStr>,
}

impl NoTarget {
    /// No node at all has this role.
    pub(crate) fn with_role(role: impl Into<SmolStr>) -> Self {
        Self { role: role.into(), named: Vec::new() }
    }
}

/// The result of injecting a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Injected {
    /// The affected nodes.
    pub nodes: Vec<NodeId>,
    /// What the fault does, and to whom.
    pub detail: FaultDetail,
}

/// The context in which one occurrence of a fault acts.
pub struct FaultContext<'a> {
    /// The world that the fault changes.
    pub world: &'a mut dyn World,
    /// Identifies the fault, to count its effects.
    pub handle: FaultHandle,
    /// Stable identity of the occurrence, which keys the engine's random draws for it.
    pub key: u64,
    /// The random stream of the occurrence. It does not depend on the rest of the schedule.
    pub stream: Stream,
    /// The number of running nodes that the fault has crashed so far.
    pub(crate) stopped: &'a mut u64,
    /// The node whose fact triggered the fault.
    pub(crate) source: Option<NodeId>,
    /// The targets resolved so far, in order.
    pub(crate) resolved: Vec<(Target, Vec<NodeId>)>,
    pub(crate) faults_end_ns: u64,
    /// Names of nodes that stay down; set only for the heal at the end.
    pub(crate) stays_down: &'a [SmolStr],
    /// The home server of each client; empty if clients take the servers in turn.
    pub(crate) homes: &'a [NodeId],
    /// The settings that nodes read when they boot.
    pub(crate) reconfigurations: &'a Reconfigurations,
    /// Present if the nodes are those of an architecture.
    pub(crate) platform: Option<&'a dyn Platform>,
    /// Whether the fault stops nodes, so that it has nothing to do at a spare replica. Any other fault also waits there, in
    /// case the replica is added.
    pub(crate) skips_spares: bool,
}

impl FaultContext<'_> {
    /// Crashes a node and keeps it down.
    pub(crate) fn crash(&mut self, node: NodeId, tail: TailChance) {
        *self.stopped += u64::from(self.world.is_up(node));
        self.world.crash(self.handle, node, tail);
    }

    /// Keeps the host of a node up when its process ends.
    pub(crate) fn refuse_connections(&mut self, node: NodeId) {
        self.world.refuse_connections(self.handle, node);
        self.platform.inspect(|platform| platform.watch_exit(node));
    }

    /// All members: servers, then clients.
    pub fn members(&self) -> Vec<NodeId> {
        ids(0..self.world.names().len())
    }

    pub fn servers(&self) -> Vec<NodeId> {
        ids(0..self.world.servers())
    }

    pub fn clients(&self) -> Vec<NodeId> {
        ids(self.world.servers()..self.world.names().len())
    }

    pub fn is_server(&self, node: NodeId) -> bool {
        node.index() < self.world.servers()
    }

    /// Whether the client only reads the final state, after all faults have ended.
    pub(crate) fn is_final_reader(&self, client: NodeId) -> bool {
        self.world.names()[client.index()].starts_with(FINAL_READER)
    }

    /// The server that a client normally uses.
    pub(crate) fn home_of(&self, client: NodeId) -> NodeId {
        let servers = self.world.servers();
        let index = client.index() - servers;
        self.homes.get(index).copied().unwrap_or_else(|| NodeId((index % servers) as u16))
    }

    /// Whether the node stays down when everything is healed.
    pub fn stays_down(&self, node: NodeId) -> bool {
        self.stays_down.contains(&self.world.names()[node.index()])
    }

    /// Resolves a target to the nodes that it currently matches, in order of their index.
    ///
    /// Errors: no node has the role, or there is no node with the name.
    pub fn resolve(&mut self, target: &Target) -> Result<Vec<NodeId>, NoTarget> {
        let mut nodes = self.find(target)?;
        if self.skips_spares && nodes.iter().any(|node| self.is_spare(*node)) {
            nodes.retain(|node| !self.is_spare(*node));
            if nodes.is_empty() {
                return Err(NoTarget::with_role("a running replica of the target"));
            }
        }
        self.resolved.push((target.clone(), nodes.clone()));
        Ok(nodes)
    }

    fn is_spare(&self, node: NodeId) -> bool {
        self.platform.is_some_and(|platform| platform.is_spare(node))
    }

    /// Whether the server has left the cluster, or has yet to join it.
    fn is_outside(&self, node: NodeId) -> bool {
        self.world.is_outside(node) || self.is_spare(node)
    }

    fn find(&mut self, target: &Target) -> Result<Vec<NodeId>, NoTarget> {
        let servers = self.servers().into_iter().filter(|node| !self.is_outside(*node)).count();
        let no_target = |role: &SmolStr| NoTarget::with_role(role.clone());
        let named = |name: &SmolStr| {
            let place = self.world.names().iter().position(|other| other == name);
            place.map(|place| NodeId(place as u16)).ok_or_else(|| no_target(name))
        };
        Ok(match target {
            Target::Node(name) => vec![named(name)?],
            Target::Nodes(names) => {
                // A region can have thousands of clients.
                let by_name = BTreeMap::from_iter(self.world.names().iter().zip(self.members()));
                let look_up = |name| by_name.get(name).copied().ok_or_else(|| no_target(name));
                let mut nodes = names.iter().map(look_up).collect::<Result<Vec<_>, _>>()?;
                nodes.sort_unstable();
                nodes
            }
            Target::Role(role) => vec![holder(self.world, role).ok_or_else(|| no_target(role))?],
            Target::Random(role) => {
                // Each node claims one role at a time, so a random follower is never the leader.
                let claimants = claimants(self.world, role).map(|(node, _)| node);
                let claimants = claimants.collect::<Vec<_>>();
                let one = self.stream.pick(&claimants);
                vec![*one.ok_or_else(|| no_target(role))?]
            }
            Target::Count(count) => self.draw(*count as usize),
            Target::Minority => self.draw(servers.saturating_sub(1) / 2),
            Target::Majority => self.draw(servers / 2 + 1),
            Target::All => self.servers(),
            Target::Clients => self.clients(),
            Target::Source => vec![self.source.ok_or_else(|| no_target(&"source".into()))?],
        })
    }

    /// Resolves several targets together, without duplicates, in order of their index.
    ///
    /// Errors: as for [`FaultContext::resolve`].
    pub(crate) fn resolve_all(&mut self, targets: &[Target]) -> Result<Vec<NodeId>, NoTarget> {
        let mut nodes = Vec::new();
        for target in targets {
            nodes.extend(self.resolve(target)?);
        }
        nodes.sort_unstable();
        nodes.dedup();
        Ok(nodes)
    }

    /// Resolves a target to servers only: clients have no disk and do not restart after a crash.
    ///
    /// Errors: as for [`FaultContext::resolve`].
    pub(crate) fn resolve_servers(&mut self, target: &Target) -> Result<Vec<NodeId>, NoTarget> {
        let mut nodes = self.resolve(target)?;
        nodes.retain(|node| self.is_server(*node));
        Ok(nodes)
    }

    /// Draws `count` random servers.
    fn draw(&mut self, count: usize) -> Vec<NodeId> {
        let mut nodes = self.shuffled_servers();
        nodes.truncate(count);
        nodes.sort_unstable();
        nodes
    }

    /// All servers in random order, with those outside of the cluster last.
    pub(crate) fn shuffled_servers(&mut self) -> Vec<NodeId> {
        let mut nodes = self.servers();
        self.stream.shuffle(&mut nodes);
        nodes.order_by(|node| self.is_outside(*node));
        nodes
    }

    /// Draws the time left of one of the programs' timers between a sixteenth of a time and all of it.
    pub(crate) fn timer_within(&mut self, ns: u64) -> Option<u64> {
        let mut timers_ns = self.world.timers_ns();
        timers_ns.retain(|left_ns| (ns / 16..=ns).contains(left_ns));
        self.stream.pick(&timers_ns).copied()
    }

    /// Adds a rule to links, whose effects are counted for this fault.
    pub fn add_rule(&mut self, rule: LinkRule) -> RuleId {
        self.world.add_rule(self.handle, rule)
    }

    /// These nodes and clients by their names.
    pub(crate) fn member_set(&self, nodes: &[NodeId]) -> MemberSet {
        let (servers, clients): (Vec<_>, Vec<_>) =
            nodes.iter().partition(|node| self.is_server(**node));
        let included: NodeSet = nodes.iter().copied().collect();
        let all_clients = self.clients();
        let names = |nodes: Vec<NodeId>| {
            nodes.into_iter().map(|node| self.world.names()[node.index()].clone()).collect()
        };
        MemberSet {
            has_all_clients: all_clients.len() > 1
                && all_clients.iter().all(|one| included.contains(*one)),
            servers: names(servers),
            clients: names(clients),
        }
    }

    /// The result of an injection that has this effect on each of these nodes.
    pub fn injected(&self, effect: NodeEffect, nodes: &[NodeId]) -> Injected {
        let detail = FaultDetail::Nodes { effect, members: self.member_set(nodes) };
        Injected { detail, nodes: nodes.to_vec() }
    }
}

fn ids(range: std::ops::Range<usize>) -> Vec<NodeId> {
    range.map(|index| NodeId(index as u16)).collect()
}

/// The servers that claim a role, with the epochs of their claims.
pub(crate) fn claimants<'a>(
    world: &'a dyn World,
    role: &'a str,
) -> impl Iterator<Item = (NodeId, u64)> + use<'a> {
    ids(0..world.servers()).into_iter().filter_map(move |node| {
        let (claimed, epoch) = world.role(node)?;
        (claimed == role).then_some((node, epoch))
    })
}

/// The server that claims a role with the highest epoch; of two in the same epoch the first.
pub(crate) fn holder(world: &dyn World, role: &str) -> Option<NodeId> {
    let claimants = claimants(world, role);
    claimants.max_by_key(|(node, epoch)| (*epoch, std::cmp::Reverse(*node))).map(|(node, _)| node)
}
