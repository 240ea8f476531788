//! Starts a design, on the engine of its entry.

use wrack_driver::{Driver, Refusal, Start};
use wrack_engines::engines::{self, Members, SIM};
use wrack_engines::thread;
use wrack_history::Setting;
use wrack_sim::client::Client;
use wrack_sim::{Cluster, Design, Member, NodeId};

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
    let (scenario, cluster) = (request.scenario, request.cluster());
    let settings = cluster
        .settings
        .with(Cluster::HAS_QUEUES, Setting::Flag(timing::has_queues(scenario)))
        .with(Cluster::ROUND_TRIP, Setting::Duration(scenario.round_trip_ns()))
        .with(Cluster::CLIENT_TIMEOUT, Setting::Duration(timing::first_timeout_ns(scenario)));
    Cluster { settings, ..cluster }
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
