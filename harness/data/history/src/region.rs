//! Regions: named groups of nodes and clients that are close to each other.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// A region, zone or data centre.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Region {
    /// The name from the scenario file.
    pub name: SmolStr,
    /// The names of its nodes.
    pub nodes: Vec<SmolStr>,
    /// The names of its clients. Final readers are in no region.
    pub clients: Vec<SmolStr>,
}

impl Region {
    /// The names of its nodes, followed by the names of its clients.
    pub fn members(&self) -> impl Iterator<Item = &SmolStr> {
        self.nodes.iter().chain(&self.clients)
    }
}

/// The regions of a scenario, in the order of its file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Regions(pub Vec<Region>);

impl Regions {
    /// Whether the scenario has no regions.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All regions.
    pub fn iter(&self) -> impl Iterator<Item = &Region> {
        self.0.iter()
    }

    /// The region with this name.
    pub fn named(&self, name: &str) -> Option<&Region> {
        self.iter().find(|region| region.name == name)
    }

    /// The region of each node and client.
    pub fn by_member(&self) -> BTreeMap<&str, &Region> {
        let mut regions = BTreeMap::new();
        for region in self.iter() {
            regions.extend(region.members().map(|member| (member.as_str(), region)));
        }
        regions
    }
}
