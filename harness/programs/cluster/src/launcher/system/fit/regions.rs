//! Checks that regions and routes, which may have been written for a design, fit the members of a system.

use std::collections::BTreeSet;

use wrack_history::{SmolStr, Target};

use super::Fitting;

impl Fitting<'_> {
    /// Refuses regions that do not place exactly the members, because the run would have another topology.
    pub(super) fn check_regions(&mut self) {
        let regions = &self.scenario.regions;
        let placed = Vec::from_iter(regions.iter().flat_map(|region| region.nodes.clone()));
        let members = &self.system.nodes;
        if regions.is_empty() || BTreeSet::from_iter(&placed) == BTreeSet::from_iter(members) {
            return;
        }
        self.refused.add(format!(
            "the regions contain {}, but the system's members are {}: \
             change `nodes` in `[system]` or in the regions",
            placed.join(", "),
            members.join(", "),
        ));
    }

    /// Routes need links that Wrack carries, and members at their ends.
    pub(super) fn fit_routes(&mut self) {
        if self.scenario.routes.is_empty() {
            return;
        }
        if !self.is_in_reach && !self.system.is_proxied() {
            self.scenario.routes.clear();
            self.left_out.add(
                "the routes: Wrack can only add latency between isolated hosts, or through proxies",
            );
            return;
        }
        let ends = self.scenario.routes.iter().flat_map(|route| &route.ends);
        let is_missing =
            |name: &&SmolStr| !name.starts_with("client-") && !self.system.nodes.contains(name);
        let missing = BTreeSet::from_iter(ends.flat_map(names).filter(is_missing).cloned());
        if !missing.is_empty() {
            let missing = Vec::from_iter(missing).join(", ");
            self.left_out
                .add(format!("the routes to nodes that the system does not have: {missing}"));
        }
    }
}

fn names(end: &Target) -> &[SmolStr] {
    match end {
        Target::Node(name) => std::slice::from_ref(name),
        Target::Nodes(names) => names,
        _ => &[],
    }
}
