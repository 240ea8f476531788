//! Starts a design, on the engine of its entry.

use wrack_driver::{Driver, Refusal, Start};
use wrack_engines::engines::{self, Members, SIM};
use wrack_engines::thread;
use wrack_history::Setting;
use wrack_sim::client::Client;
use wrack_sim::{Cluster, Design, Member, NodeId};

use crate::clients::Cast;
use crate::drive::{Starter, drive};
use crate::order::Order;
use crate::record::Record;
use crate::timing;

pub(crate) fn execute<D: Design>(order: &Order<'_>) -> Record {
    on_engine(order, &D::entries(&order.cluster()), start::<D>)
}

/// The part that is compiled once for all designs.
fn on_engine(order: &Order<'_>, entries: &[NodeId], start: Starter) -> Record {
    let run = || drive(order, Cast::of(order, entries), start);
    if order.design.engine.name == SIM.name { run() } else { thread::alone(run) }
}

/// The cluster, with the times from which the kit derives its timeouts.
fn cluster(order: &Order<'_>) -> Cluster {
    let (scenario, cluster) = (order.scenario, order.cluster());
    let settings = cluster
        .settings
        .with(Cluster::ROUND_TRIP, Setting::Duration(scenario.round_trip_ns()))
        .with(Cluster::CLIENT_TIMEOUT, Setting::Duration(timing::client_timeout_ns(scenario)));
    Cluster { settings, ..cluster }
}

fn start<D: Design>(order: &Order<'_>, mut start: Start) -> Result<Box<dyn Driver>, Refusal> {
    let (cluster, clients) = (cluster(order), std::mem::take(&mut start.clients));
    let boot = move |id: NodeId, _| match id.index().checked_sub(cluster.names.len()) {
        Some(client) => Member::<D>::Client(Client::new(clients[client].clone())),
        None => Member::Server(D::boot(&cluster, id)),
    };
    let is_busy = |member: &_| matches!(member, Member::Client(client) if !client.is_done());
    Ok(engines::start(order.design.engine, start, Members { boot: Box::new(boot), is_busy }))
}
