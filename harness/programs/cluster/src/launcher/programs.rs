//! Starts programs that speak Maelstrom's protocol, as nodes of the simulator.

use wrack_history::SmolStr;
use wrack_runner::clients::ClientSet;
use wrack_runner::drive::drive;
use wrack_runner::{Record, RunRequest};
use wrack_sim::NodeId;
use wrack_sim::client::ClientPlan;
use wrack_sim::driver::{Driver, Refusal, Start};

use crate::launcher::system::{members_folder, subject};
use crate::maelstrom::{Programs, SERVICES, adapted};

pub(crate) fn execute(request: &RunRequest<'_>) -> Record {
    let entries: Vec<NodeId> = request.cluster().servers().collect();
    let mut client_set = ClientSet::new(request, &entries);
    client_set.names.extend(SERVICES.map(SmolStr::new_static));
    drive(request, client_set, start)
}

fn start(request: &RunRequest<'_>, mut start: Start) -> Result<Box<dyn Driver>, Refusal> {
    let system = &subject(request).system;
    let described = system.programs.as_ref().expect("its members are programs");
    // A result counts the services as clients, and derives the numbers of operations from that.
    let clients = (start.config.names.len() - start.config.servers) as u32;
    let adapt = |plan| {
        adapted(at_its_node(ClientPlan { clients, ..plan }, request), request.scenario, described)
    };
    start.clients = start.clients.into_iter().map(adapt).collect();
    Ok(Box::new(Programs::start(start, system, members_folder(request))?))
}

/// A client of Maelstrom asks the same node for the whole run. If it left a node that a fault
/// affects, all clients would soon ask the one that answers alone, and later faults would have no
/// effect. Final readers and explicit operations choose their nodes themselves.
fn at_its_node(mut plan: ClientPlan, request: &RunRequest<'_>) -> ClientPlan {
    let scenario = request.scenario;
    if scenario.operations.is_none() && plan.client < scenario.workload.clients {
        plan.entries = vec![plan.entries[plan.client as usize % plan.entries.len()]];
    }
    plan
}
