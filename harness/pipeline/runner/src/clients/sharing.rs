//! Decides whether clients share their connection pools, and reports where the load is uneven.

use std::collections::BTreeMap;

use wrack_history::event::Note;
use wrack_history::{Setting, SmolStr, Target};
use wrack_scenario::Scenario;
use wrack_sim::NodeId;
use wrack_sim::client::{ClientPlan, Pools};

use super::homes::Homes;
use crate::request::RunRequest;

/// A client's servers, nearest first, and the pools that it shares with the other clients in its place.
pub(super) struct Shared {
    pub entries: Vec<NodeId>,
    pub pools: Pools,
}

/// The pools of each client. Empty if the scenario singles clients out, so that each client must find its own way.
pub(super) fn share(
    request: &RunRequest<'_>,
    homes: &mut Homes<'_>,
    clients: &[SmolStr],
) -> BTreeMap<usize, Shared> {
    let scenario = request.scenario;
    let mut shared = BTreeMap::new();
    let is_design = request.design.abilities.runs_on_any_engine;
    if !is_design || homes.servers() < 2 || !scenario.has_interchangeable_clients() {
        return shared;
    }
    let mut places = BTreeMap::<_, Vec<usize>>::new();
    for (client, name) in clients.iter().enumerate() {
        places.entry((homes.region_of(name), homes.tiers(client))).or_default().push(client);
    }
    if places.values().any(|place| is_split_by_a_fault(scenario, place, clients)) {
        return shared;
    }
    for ((_, tiers), place) in places {
        let ends = (1..=tiers.len()).map(|count| tiers[..count].iter().map(Vec::len).sum());
        let pools = Pools::shared(place.len(), &Vec::from_iter(ends), scenario.arrivals());
        for (client, pools) in place.into_iter().zip(pools) {
            shared.insert(client, Shared { entries: tiers.concat(), pools });
        }
    }
    shared
}

/// Whether a fault hits some of these clients and spares others.
fn is_split_by_a_fault(scenario: &Scenario, place: &[usize], clients: &[SmolStr]) -> bool {
    let splits = |target: &Target| {
        let names = match target {
            Target::Node(name) => std::slice::from_ref(name),
            Target::Nodes(names) => names,
            _ => &[],
        };
        let is_named = |client: &usize| names.contains(&clients[*client]);
        place.iter().any(is_named) && !place.iter().all(is_named)
    };
    scenario.faults.iter().any(|entry| {
        let settings = &entry.fault.settings;
        settings.integer("clients_with_target").is_some_and(|count| count > 0)
            || settings.0.values().any(|setting| match setting {
                Setting::Target(target) => splits(target),
                Setting::Groups(groups) => groups.iter().flatten().any(splits),
                _ => false,
            })
    })
}

/// A note if equivalent regions, or equivalent servers with a capacity, start with different numbers of clients.
pub(super) fn uneven_load(
    scenario: &Scenario,
    homes: &mut Homes<'_>,
    plans: &[ClientPlan],
) -> Option<Note> {
    if scenario.swarm.is_some() || scenario.operations.is_some() {
        return None;
    }
    let regions = scenario.regions.iter();
    let sharing = regions.filter(|region| scenario.regions_sharing_clients.contains(&region.name));
    let counts = sharing.map(|region| (region.name.clone(), region.clients.len() as u32));
    if let Some(note) = note_if_uneven(counts.collect()) {
        return Some(note);
    }
    let has_pools = plans.iter().any(|plan| plan.operations.options().pools.is_some());
    if scenario.capacities.is_empty() || has_pools {
        return None;
    }
    let mut clients_of = BTreeMap::<NodeId, u32>::new();
    for plan in plans {
        *clients_of.entry(plan.entries[plan.client as usize % plan.entries.len()]).or_default() +=
            1;
    }
    (0..plans.len()).find_map(|client| {
        let nearest = homes.tiers(client).swap_remove(0);
        let counts = nearest.iter().map(|server| {
            let count = clients_of.get(server).copied().unwrap_or(0);
            (scenario.nodes[server.index()].clone(), count)
        });
        note_if_uneven(counts.collect())
    })
}

fn note_if_uneven(clients: Vec<(SmolStr, u32)>) -> Option<Note> {
    let is_even = clients.windows(2).all(|pair| pair[0].1 == pair[1].1);
    (!is_even).then_some(Note::UnevenLoad { clients })
}
