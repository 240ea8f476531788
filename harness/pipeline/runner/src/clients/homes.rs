//! Gives each client its servers in order of distance.

use std::collections::BTreeMap;

use wrack_history::SmolStr;
use wrack_history::region::Region;
use wrack_scenario::Scenario;
use wrack_sim::NodeId;

/// Places one client after the other.
pub(super) struct Homes<'a> {
    scenario: &'a Scenario,
    entries: &'a [NodeId],
    clients: &'a [SmolStr],
    regions: BTreeMap<&'a str, &'a Region>,
    /// For each entry, its distance from each client. Empty until a client needs a home.
    distances_ns: Vec<Vec<u64>>,
    /// How many clients so far have each order of servers. They take turns among servers that are equally near.
    placed: BTreeMap<Vec<NodeId>, usize>,
}

impl<'a> Homes<'a> {
    pub fn new(scenario: &'a Scenario, entries: &'a [NodeId], clients: &'a [SmolStr]) -> Self {
        Self {
            scenario,
            entries,
            clients,
            regions: scenario.regions.by_member(),
            distances_ns: Vec::new(),
            placed: BTreeMap::new(),
        }
    }

    /// The name of the region of a node or client.
    pub(crate) fn region_of(&self, member: &str) -> Option<&'a SmolStr> {
        self.regions.get(member).map(|region| &region.name)
    }

    /// The number of servers that take requests.
    pub fn servers(&self) -> usize {
        self.entries.len()
    }

    /// The servers that are equally near to a client: those in its region first, then by latency.
    pub fn tiers(&mut self, client: usize) -> Vec<Vec<NodeId>> {
        let scenario = self.scenario;
        let region = self.region_of(&self.clients[client]);
        if region.is_none() && scenario.routes.is_empty() {
            return vec![self.entries.to_vec()];
        }
        if self.distances_ns.is_empty() {
            let servers = self.entries.iter().map(|entry| &scenario.nodes[entry.index()]);
            self.distances_ns =
                servers.map(|server| scenario.distances_ns(server, self.clients)).collect();
        }
        let mut tiers = BTreeMap::<_, Vec<NodeId>>::new();
        for (entry, distances_ns) in self.entries.iter().zip(&self.distances_ns) {
            let server = &scenario.nodes[entry.index()];
            let is_remote = region.is_some() && self.region_of(server) != region;
            tiers.entry((is_remote, distances_ns[client])).or_default().push(*entry);
        }
        tiers.into_values().collect()
    }

    /// The servers of a client that shares no connection pools, in the order in which it tries them.
    ///
    /// `None` if the client stays with the server that answered last. Clients of programs do so if all servers are equally
    /// near, because they have no health checks and would keep returning to a dead home.
    pub fn place(&mut self, client: usize, is_design: bool) -> Option<Vec<NodeId>> {
        let scenario = self.scenario;
        let region = self.region_of(&self.clients[client]);
        // Without homes, clients would leave a server for good after one timeout, and herd on the others.
        let must_spread = (is_design || !scenario.capacities.is_empty())
            && scenario.subject.is_none()
            && self.entries.len() > 1;
        if region.is_none() && scenario.routes.is_empty() && !must_spread {
            return None;
        }
        let mut tiers = self.tiers(client);
        if tiers.len() < 2 && !must_spread {
            return None;
        }
        let turn = self.placed.entry(tiers.concat()).or_default();
        for tier in &mut tiers {
            let first = *turn % tier.len();
            tier.rotate_left(first);
            // The clients of a failed server spread over all the others.
            if tier.len() > 2 {
                let second = *turn / tier.len() % (tier.len() - 1);
                tier[1..].rotate_left(second);
            }
        }
        *turn += 1;
        Some(tiers.concat())
    }
}
