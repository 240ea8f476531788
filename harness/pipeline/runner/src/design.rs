//! Starts a design, on the engine of its entry.

use wrack_engines::engines::{self, Members, SIM};
use wrack_engines::thread;
use wrack_sim::client::Client;
use wrack_sim::driver::{Driver, Refusal, Start};
use wrack_sim::{Cluster, Conditions, Design, Member, NodeId};

use crate::clients::ClientSet;
use crate::drive::{Starter, drive};
use crate::record::Record;
use crate::request::RunRequest;
use crate::timing;

pub(crate) fn execute<D: Design>(request: &RunRequest<'_>) -> Record {
    on_engine(request, &D::entries(&request.cluster()), start::<D>)
}

/// The part that is compiled once for all designs.
fn on_engine(request: &RunRequest<'_>, entries: &[NodeId], start: Starter) -> Record {
    let run = || drive(request, ClientSet::new(request, entries), start);
    if request.design.engine.name == SIM.name { run() } else { thread::alone(run) }
}

/// The cluster, with the times from which the kit derives its timeouts.
fn cluster(request: &RunRequest<'_>) -> Cluster {
    let scenario = request.scenario;
    let conditions = Conditions {
        round_trip_ns: scenario.round_trip_ns(),
        client_timeout_ns: Some(timing::first_timeout_ns(scenario)),
        has_queues: timing::has_queues(scenario),
    };
    Cluster { conditions, ..request.cluster() }
}

fn start<D: Design>(
    request: &RunRequest<'_>,
    mut start: Start,
) -> Result<Box<dyn Driver>, Refusal> {
    let (cluster, clients) = (cluster(request), std::mem::take(&mut start.clients));
    let reconfigurations = start.reconfigurations.clone();
    let boot = move |id: NodeId, _| match id.index().checked_sub(cluster.names.len()) {
        Some(client) => Member::<D>::Client(Client::new(clients[client].clone())),
        None => {
            let changed = reconfigurations.apply(&cluster, id);
            Member::Server(D::boot(changed.as_ref().unwrap_or(&cluster), id))
        }
    };
    let is_busy = |member: &_| matches!(member, Member::Client(client) if !client.is_done());
    Ok(engines::start(request.design.engine, start, Members { boot: Box::new(boot), is_busy }))
}
