//! The routes of a scenario, as rules of links that last for the whole run.

use std::collections::BTreeSet;

use wrack_history::Target;
use wrack_scenario::Route;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet};
use wrack_sim::{NodeId, World};

/// Adds the latency of each route to its links, in both directions.
pub(crate) fn lay(routes: &[Route], world: &mut dyn World) {
    let handle = world.open_fault();
    // The ids of faults count up, so these count down.
    for (Route { ends, latency }, id) in routes.iter().zip((0..=u64::MAX).rev().skip(1)) {
        let [one, other] = ends.each_ref().map(|end| members(end, world));
        for (from, to) in [(one.clone(), other.clone()), (other, one)] {
            let action = LinkAction::Delay { delay: latency.clone(), per_million: 1_000_000 };
            world.add_rule(handle, LinkRule { id, from, to, messages: Messages::All, action });
        }
    }
}

fn members(end: &Target, world: &dyn World) -> NodeSet {
    let listed = match end {
        Target::Nodes(names) => BTreeSet::from_iter(names),
        _ => BTreeSet::new(),
    };
    let is_meant = |index: u16, name| match end {
        Target::Node(wanted) => wanted == name,
        Target::Nodes(_) => listed.contains(name),
        Target::Clients => usize::from(index) >= world.servers(),
        _ => usize::from(index) < world.servers(),
    };
    let members = (0..).zip(world.names()).filter(|&(index, name)| is_meant(index, name));
    members.map(|(index, _)| NodeId(index)).collect()
}
