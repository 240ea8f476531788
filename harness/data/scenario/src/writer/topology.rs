//! Writes where the nodes are, how far apart they are, and how much work they can do.

use wrack_history::capacity::Capacity;
use wrack_history::region::{Region, Regions};
use wrack_history::{Setting, SmolStr, Target};

use super::Lines;
use super::values::{list, quoted, setting, target};
use crate::scope::client_number;
use crate::sections::{capacity, region, route};
use crate::{Route, Scenario};

pub(super) fn sections(scenario: &Scenario) -> Vec<String> {
    let mut sections = Vec::new();
    if scenario.zones().is_none() {
        sections.extend(scenario.regions.iter().map(|one| region(one, scenario)));
    }
    sections.extend(scenario.routes.iter().map(|one| route(one, &scenario.regions)));
    sections.extend(scenario.capacities.iter().map(|(nodes, one)| capacity(nodes, one)));
    sections
}

/// Omits the members that shrinking has removed.
fn region(region: &Region, scenario: &Scenario) -> String {
    let exists = |name: &&SmolStr| match client_number(name) {
        Some(number) => number <= scenario.workload.clients,
        None => scenario.nodes.contains(name),
    };
    let names = |names: &[SmolStr]| list(names.iter().filter(exists).map(|name| quoted(name)));
    let lines = Lines::table(&[region::SECTION.name, &quoted(&region.name)]);
    lines
        .key(region::NODES.name, names(&region.nodes))
        .key(region::CLIENTS.name, names(&region.clients))
        .0
}

fn route(route: &Route, regions: &Regions) -> String {
    let [between, and] = route.ends.each_ref().map(|one| end(one, regions));
    let latency = setting(&Setting::Delay(route.latency.clone()));
    Lines::array_table(&[route::SECTION.name])
        .key(route::BETWEEN.name, between)
        .key(route::AND.name, and)
        .key(route::LATENCY.name, latency)
        .0
}

fn end(end: &Target, regions: &Regions) -> String {
    if let Target::Nodes(names) = end
        && names.len() > 1
        && let Some(region) = regions.iter().find(|region| region.members().eq(names))
    {
        return quoted(&region.name);
    }
    target(end)
}

fn capacity(nodes: &Target, capacity: &Capacity) -> String {
    let service_time = setting(&Setting::Delay(capacity.service_time.clone()));
    let peer_service_time = setting(&Setting::Delay(capacity.peer_service_time.clone()));
    Lines::array_table(&[capacity::SECTION.name])
        .optional(capacity::TARGET.name, (*nodes != Target::All).then(|| target(nodes)))
        .key(capacity::SERVICE_TIME.name, &service_time)
        .optional(
            capacity::PEER_SERVICE_TIME.name,
            Some(peer_service_time).filter(|time| *time != service_time),
        )
        .key(capacity::WORKERS.name, capacity.workers)
        .optional(capacity::QUEUE.name, capacity.queue)
        .optional(
            capacity::WHEN_FULL.name,
            capacity.queue.map(|_| quoted(capacity.when_full.name())),
        )
        .0
}
