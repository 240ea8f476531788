//! The state of the cluster at any time: which nodes run, which can talk to each other, and which one leads.
//!
//! Partitions that flap, form a ring or stop only one kind of message are ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use wrack_history::action::own_role;
use wrack_history::fact::is_exclusive;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, MemberSet, PartitionSides};
use wrack_history::mechanism::Absence;
use wrack_history::{Fact, FactRecord, NodeIndex, Run, SmolStr};

use super::harm::Period;

pub(super) struct Reach {
    servers: NodeIndex,
    /// The nodes whose roles count: all nodes of a design, or those of one part of an architecture.
    group: Range<NodeIndex>,
    end_ns: u64,
    /// For each node, when it stopped and when it continued.
    stops: BTreeMap<NodeIndex, Vec<(u64, Option<Absence>)>>,
    cuts: Vec<Cut>,
    /// In order of their start.
    pub terms: Vec<Term>,
    /// The nodes that elect a leader by majority; empty if no node recorded a vote.
    pub voters: BTreeSet<NodeIndex>,
    /// The times at which any of this changed.
    changes: BTreeSet<u64>,
}

/// The time for which a node believed that it had an exclusive role.
pub(super) struct Term {
    pub node: NodeIndex,
    pub role: SmolStr,
    pub span: Period,
}

struct Cut {
    span: Period,
    /// The side of each member. A member without a side reaches everybody.
    sides: BTreeMap<NodeIndex, usize>,
    stops_peers: bool,
    stops_clients: bool,
}

impl Reach {
    /// The facts and faults may come from a rerun.
    pub fn new(
        run: &Run,
        facts: &[FactRecord],
        faults: &[ResolvedFault],
        group: Range<NodeIndex>,
    ) -> Self {
        let cuts = Vec::from_iter(faults.iter().filter_map(|fault| Cut::new(fault, run)));
        let mut reach = Self {
            servers: (run.nodes.len() - run.clients as usize) as NodeIndex,
            group,
            end_ns: run.phases.quiet_end_ns,
            stops: BTreeMap::new(),
            changes: cuts.iter().flat_map(|cut| [cut.span.from_ns, cut.span.to_ns]).collect(),
            cuts,
            terms: Vec::new(),
            voters: BTreeSet::new(),
        };
        facts.iter().for_each(|record| reach.observe(record));
        let mut votes = facts.iter().filter(|record| matches!(record.fact, Fact::Voted { .. }));
        if !votes.any(|vote| reach.group.contains(&vote.node)) {
            reach.voters.clear();
        }
        reach
    }

    fn observe(&mut self, record: &FactRecord) {
        let FactRecord { ns, node, .. } = *record;
        let open = |term: &&mut Term| term.node == node && term.span.to_ns == u64::MAX;
        match &record.fact {
            Fact::Role { role, .. } if self.group.contains(&node) => {
                let role = own_role(role);
                if is_exclusive(role) || matches!(role, "follower" | "candidate") {
                    self.voters.insert(node);
                }
                match self.terms.iter_mut().find(open) {
                    Some(term) if !is_exclusive(role) => term.span.to_ns = ns,
                    None if is_exclusive(role) => {
                        let span = Period { from_ns: ns, to_ns: u64::MAX };
                        self.terms.push(Term { node, role: role.into(), span });
                    }
                    _ => return,
                }
            }
            Fact::Crashed => {
                self.terms.iter_mut().filter(open).for_each(|term| term.span.to_ns = ns);
                self.stops.entry(node).or_default().push((ns, Some(Absence::Down)));
            }
            Fact::Paused => self.stops.entry(node).or_default().push((ns, Some(Absence::Paused))),
            Fact::Booted { .. } | Fact::Resumed => {
                self.stops.entry(node).or_default().push((ns, None))
            }
            _ => return,
        }
        self.changes.insert(ns);
    }

    pub fn is_server(&self, node: NodeIndex) -> bool {
        node < self.servers
    }

    pub fn group(&self) -> Range<NodeIndex> {
        self.group.clone()
    }

    pub fn changes_in(&self, span: Period) -> impl Iterator<Item = u64> {
        self.changes.range(span.from_ns..span.to_ns).copied()
    }

    /// The stretches of time before the end of the load in which something is true of the cluster.
    pub fn spans(&self, holds: impl Fn(u64) -> bool) -> Vec<Period> {
        self.spans_until(self.end_ns, holds)
    }

    pub(crate) fn spans_until(&self, end_ns: u64, holds: impl Fn(u64) -> bool) -> Vec<Period> {
        let mut spans = Vec::new();
        let mut since_ns = None;
        for &ns in self.changes.range(..end_ns) {
            if holds(ns) {
                since_ns.get_or_insert(ns);
            } else if let Some(from_ns) = since_ns.take() {
                spans.push(Period { from_ns, to_ns: ns });
            }
        }
        spans.extend(since_ns.map(|from_ns| Period { from_ns, to_ns: end_ns }));
        spans
    }

    /// Whether the node is down or paused.
    pub fn stop(&self, node: NodeIndex, ns: u64) -> Option<Absence> {
        let stops = self.stops.get(&node)?;
        stops[..stops.partition_point(|(at_ns, _)| *at_ns <= ns)].last()?.1
    }

    /// Whether the network carries a request and its response between two members.
    pub(crate) fn are_linked(&self, one: NodeIndex, other: NodeIndex, ns: u64) -> bool {
        let has_client = one.max(other) >= self.servers;
        !self.cuts.iter().filter(|cut| cut.span.contains(ns)).any(|cut| {
            let applies = if has_client { cut.stops_clients } else { cut.stops_peers };
            applies
                && cut
                    .sides
                    .get(&one)
                    .zip(cut.sides.get(&other))
                    .is_some_and(|(one, other)| one != other)
        })
    }

    /// The number of running voters that a node can talk to, including itself.
    pub fn votes(&self, node: NodeIndex, ns: u64) -> usize {
        if self.stop(node, ns).is_some() {
            return 0;
        }
        let running = self.voters.iter().filter(|voter| self.stop(**voter, ns).is_none());
        running.filter(|voter| self.are_linked(node, **voter, ns)).count()
    }

    /// Why a node could not act as the leader.
    pub fn obstacle(&self, node: NodeIndex, ns: u64) -> Option<Absence> {
        let is_cut_off = if self.voters.is_empty() {
            self.group.len() > 1
                && self.group().all(|other| other == node || !self.are_linked(node, other, ns))
        } else {
            2 * self.votes(node, ns) <= self.voters.len()
        };
        self.stop(node, ns).or(is_cut_off.then_some(Absence::CutOff))
    }

    /// The most recent leader that can act.
    pub fn leader(&self, ns: u64) -> Option<&Term> {
        self.terms
            .iter()
            .rfind(|term| term.span.contains(ns) && self.obstacle(term.node, ns).is_none())
    }

    /// The times without a leader that can act, from the first leader on.
    pub fn leaderless(&self) -> Vec<Period> {
        let Some(first) = self.terms.first() else { return Vec::new() };
        self.spans(|ns| ns > first.span.from_ns && self.leader(ns).is_none())
    }
}

impl Cut {
    fn new(fault: &ResolvedFault, run: &Run) -> Option<Self> {
        let FaultDetail::Partition(partition) = &fault.detail else { return None };
        if partition.flap_ns.is_some() {
            return None;
        }
        let groups: Vec<&MemberSet> = match &partition.sides {
            PartitionSides::Isolated(side) => vec![side],
            PartitionSides::Two { target, others, .. } => vec![target, others],
            PartitionSides::Groups(groups) => groups.iter().collect(),
            PartitionSides::Ring(_) => return None,
        };
        let mut sides = BTreeMap::new();
        for (node, name) in (0..).zip(&run.nodes) {
            let is_member = |side: &usize| {
                groups[*side].servers.contains(name) || groups[*side].clients.contains(name)
            };
            match Vec::from_iter((0..groups.len()).filter(is_member))[..] {
                [side] => _ = sides.insert(node, side),
                [] if groups.len() == 1 => _ = sides.insert(node, 1),
                _ => (),
            }
        }
        let messages = fault.settings.choice("messages");
        let messages = messages.as_deref().unwrap_or("all");
        let stops_peers = matches!(messages, "all" | "peers");
        let stops_clients = matches!(messages, "all" | "requests" | "responses");
        let span = Period::of_fault(fault, run)?;
        // Nothing says what the programs need that port for.
        let is_on_one_port = fault.settings.integer("port").is_some();
        ((stops_peers || stops_clients) && !is_on_one_port).then_some(Self {
            span,
            sides,
            stops_peers,
            stops_clients,
        })
    }
}
