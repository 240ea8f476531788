//! Finds the cells of the outage matrix that a run has tried. It reads what happened, whatever the plan was.

use std::collections::BTreeSet;

use wrack_history::FaultKind;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{
    Direction, FaultDetail, Partition, PartitionMode, PartitionSides,
};
use wrack_history::outage_matrix::{LATE_NS, LONG_NS, Outage, OutageCase, OutageKind};
use wrack_scenario::Scenario;

use super::{SHORT_NS_MIN, Service};
use crate::swarm::themed_system;

/// The outages among the faults of a run. Empty unless the scenario searches a system.
pub fn tried_outages(scenario: &Scenario, faults: &[ResolvedFault]) -> BTreeSet<OutageCase> {
    let Some((system, _)) = themed_system(scenario) else { return BTreeSet::new() };
    let services = Service::all_of(system);
    let mut cases = BTreeSet::new();
    for fault in faults {
        // If several services are down together, none of them sees the outage of another.
        let [service] = hit_by(fault, &services)[..] else { continue };
        let count = fault.nodes.iter().filter(|node| service.members.contains(node)).count();
        let Some(scope) = service.scope(count) else { continue };
        let Some(kind) = outage_kind(fault) else { continue };
        let Some((start_ns, end_ns)) = fault.injected_ns.zip(fault.healed_ns) else { continue };
        if end_ns < start_ns + SHORT_NS_MIN {
            continue;
        }
        let mut add = |outage| cases.insert(OutageCase { scope: scope.clone(), outage });
        add(if end_ns >= start_ns + LONG_NS { Outage::Long(kind) } else { Outage::Short(kind) });
        let is_late_crash = |other: &&ResolvedFault| {
            other.kind == FaultKind::Crash
                && other.injected_ns.is_some_and(|ns| (start_ns + LATE_NS..end_ns).contains(&ns))
                && other.nodes.iter().all(|node| !fault.nodes.contains(node))
        };
        for crashed in
            faults.iter().filter(is_late_crash).flat_map(|crash| hit_by(crash, &services))
        {
            add(Outage::LateCrashOf(crashed.name.clone()));
        }
    }
    cases
}

fn hit_by<'a>(fault: &ResolvedFault, services: &'a [Service]) -> Vec<&'a Service> {
    let is_hit =
        |service: &&Service| service.members.iter().any(|member| fault.nodes.contains(member));
    services.iter().filter(is_hit).collect()
}

fn outage_kind(fault: &ResolvedFault) -> Option<OutageKind> {
    if let FaultDetail::Partition(Partition {
        sides: PartitionSides::Isolated(_),
        direction: Direction::Both,
        flap_ns: None,
        port: None,
        mode,
    }) = fault.detail
    {
        let kind =
            if mode == PartitionMode::Refuse { OutageKind::Refusing } else { OutageKind::Silent };
        return Some(kind);
    }
    match FaultKind::from_name(&fault.kind)? {
        FaultKind::Crash | FaultKind::GracefulStop => Some(OutageKind::Refusing),
        FaultKind::PowerFailure => Some(OutageKind::Silent),
        FaultKind::Pause => Some(OutageKind::Paused),
        _ => None,
    }
}
