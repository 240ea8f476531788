//! The client that sent an operation, and the region of that client.

use std::collections::BTreeMap;

use wrack_history::{Operation, Run, SmolStr};

pub(super) struct Clients<'a> {
    names: &'a [SmolStr],
    regions: BTreeMap<&'a str, &'a str>,
}

impl<'a> Clients<'a> {
    pub fn of(run: &'a Run) -> Self {
        let servers = run.nodes.len().saturating_sub(run.clients as usize);
        let mut regions = BTreeMap::new();
        for region in run.regions.iter() {
            regions.extend(
                region.clients.iter().map(|client| (client.as_str(), region.name.as_str())),
            );
        }
        Self { names: &run.nodes[servers..], regions }
    }

    /// `None` in a recorded history, which only has sessions.
    pub fn name(&self, operation: &Operation) -> Option<&'a str> {
        self.names.get(operation.client(self.names.len() as u32) as usize).map(SmolStr::as_str)
    }

    /// The region in which the scenario places the client with this index.
    pub(crate) fn home_region(&self, client: u32) -> Option<&'a str> {
        self.regions.get(self.names.get(client as usize)?.as_str()).copied()
    }

    /// The region in which the scenario places the client, or else the one that the history records.
    pub fn region(&self, operation: &'a Operation) -> Option<&'a str> {
        let placed = self.home_region(operation.client(self.names.len() as u32));
        placed.or_else(|| operation.details.as_ref()?.region.as_deref())
    }
}
