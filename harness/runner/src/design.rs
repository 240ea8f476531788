//! Starts a design, on the engine of its entry.

use wrack_driver::{Driver, Refusal, Start};
use wrack_engines::engines::{self, Members, SIM};
use wrack_engines::thread;
use wrack_sim::client::Client;
use wrack_sim::{Design, Member, NodeId};

use crate::clients::Cast;
use crate::drive::{Starter, drive};
use crate::order::Order;
use crate::record::Record;

pub(crate) fn execute<D: Design>(order: &Order<'_>) -> Record {
    on_engine(order, &D::entries(&order.cluster()), start::<D>)
}

/// The part that is compiled once for all designs.
fn on_engine(order: &Order<'_>, entries: &[NodeId], start: Starter) -> Record {
    let run = || drive(order, Cast::of(order, entries), start);
    if order.design.engine.name == SIM.name { run() } else { thread::alone(run) }
}

fn start<D: Design>(order: &Order<'_>, mut start: Start) -> Result<Box<dyn Driver>, Refusal> {
    let (cluster, clients) = (order.cluster(), std::mem::take(&mut start.clients));
    let boot = move |id: NodeId, _| match id.index().checked_sub(cluster.names.len()) {
        Some(client) => Member::<D>::Client(Client::new(clients[client].clone())),
        None => Member::Server(D::boot(&cluster, id)),
    };
    let is_busy = |member: &_| matches!(member, Member::Client(client) if !client.is_done());
    Ok(engines::start(order.design.engine, start, Members { boot: Box::new(boot), is_busy }))
}
