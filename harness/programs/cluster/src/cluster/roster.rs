//! Which members belong to the system at the moment, and what clients may send to them.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_history::SmolStr;
use wrack_scenario::System;
use wrack_scenario::system::PEER;
use wrack_sim::network::FaultHandle;

use crate::context::SystemContext;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Outside,
    Joining,
    Inside,
    Leaving,
}

pub(crate) struct Roster {
    pub statuses: Vec<Status>,
    /// The member that `{peer}` stands for, as long as that is inside.
    pub peer: usize,
    /// The own operations that clients do not send, by fault and member.
    withheld: BTreeMap<(FaultHandle, usize), SmolStr>,
    /// For each member, what its open requests hold.
    requests: Vec<Arc<()>>,
}

impl Roster {
    pub fn new(system: &System) -> Self {
        let members = 0..system.nodes.len();
        let status =
            |member| if system.is_spare(member) { Status::Outside } else { Status::Inside };
        let requests = members.clone().map(|_| Arc::default()).collect();
        Self {
            statuses: members.map(status).collect(),
            peer: 0,
            withheld: BTreeMap::new(),
            requests,
        }
    }

    /// Lets a client send a request, which is open while the result exists. `None` if it must not.
    pub fn admit(&self, member: usize, function: &str) -> Option<Arc<()>> {
        let is_withheld =
            self.withheld.iter().any(|((_, at), name)| *at == member && name == function);
        (self.statuses[member] == Status::Inside && !is_withheld)
            .then(|| self.requests[member].clone())
    }

    /// Sets the operation that a fault withholds from a member.
    pub fn withhold(&mut self, by: (FaultHandle, usize), operation: Option<SmolStr>) {
        self.withheld.remove(&by);
        self.withheld.extend(operation.map(|name| (by, name)));
    }

    pub(crate) fn has_open_requests(&self, member: usize) -> bool {
        Arc::strong_count(&self.requests[member]) > 1
    }
}

impl SystemContext {
    pub fn status(&self, member: usize) -> Status {
        self.roster().statuses[member]
    }

    /// Whether placeholders list a member. One that is leaving may still be needed.
    pub fn is_listed(&self, member: usize) -> bool {
        matches!(self.status(member), Status::Inside | Status::Leaving)
    }

    /// The members that clients call now; at least one.
    pub(crate) fn callable(&self) -> Vec<usize> {
        let (to, roster) = (self.system.client.to.iter().copied(), self.roster());
        to.filter(|member| roster.statuses[*member] == Status::Inside).collect()
    }

    /// The other members of its kind that are inside.
    pub(crate) fn peers_inside(&self, member: usize) -> Vec<usize> {
        let kind = self.system.kind_of(member).members.clone();
        kind.filter(|other| *other != member && self.status(*other) == Status::Inside).collect()
    }

    /// Fills in `{peer}`. A member that is alone is its own peer.
    pub(crate) fn with_peer(&self, member: usize, command: &str) -> String {
        let peers = self.peers_inside(member);
        let chosen = Some(self.roster().peer).filter(|peer| peers.contains(peer));
        let peer = chosen.or(peers.first().copied()).unwrap_or(member);
        command.replace(&format!("{{{PEER}}}"), &self.addresses[peer])
    }
}
