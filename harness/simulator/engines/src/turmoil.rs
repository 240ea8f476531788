//! The carrier for turmoil: every node is a host, all clients share one more host, and every
//! message is a UDP datagram.
//!
//! turmoil runs one host after the other in each tick, so time has the resolution of a tick.
//! Members need no timers: before each tick, the carrier wakes those that have events due. The cost
//! grows faster than the square of the number of hosts.

use std::cell::{Cell, RefCell};
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::rc::Rc;
use std::time::{Duration, UNIX_EPOCH};

use ::turmoil::net::UdpSocket;
use ::turmoil::{Builder, Sim};
use tokio::task::JoinSet;
use wrack_sim::NodeId;
use wrack_sim::clock::WALL_EPOCH_NS;

use crate::carried::Runtime;
use crate::carrier::{self, Carrier};
use crate::cluster::SharedCluster;
use crate::engines::TURMOIL_NODES_MAX as NODES_MAX;
use crate::tick;

/// The host of all clients, which never crash.
const CLIENTS: &str = "clients";
/// The port of nodes and of the first client. The other clients use the following ports.
const PORT: u16 = 7_000;
/// Maximum number of datagrams that may wait for a member. Further ones are lost.
const DATAGRAMS_WAITING_MAX: usize = 1 << 16;

/// Creates the hosts of a cluster.
///
/// # Panics
/// If there are more than [`NODES_MAX`] nodes.
pub(crate) fn start(cluster: Rc<SharedCluster>) -> Box<dyn Runtime> {
    let (names, servers) = (&cluster.config.names, cluster.config.servers);
    assert!(servers <= NODES_MAX, "turmoil carries at most {NODES_MAX} nodes, not {servers}");
    let tick = tick::for_environment(&cluster.config.environment);
    let mut sim = Builder::new()
        .rng_seed(cluster.config.seed)
        .epoch(UNIX_EPOCH + Duration::from_nanos(WALL_EPOCH_NS))
        .tick_duration(tick)
        .simulation_duration(Duration::MAX)
        .udp_capacity(DATAGRAMS_WAITING_MAX)
        // Links are simulated by the cluster, so turmoil delivers datagrams in the next tick.
        .min_message_latency(Duration::ZERO)
        .max_message_latency(Duration::ZERO)
        .build();
    let addresses = (0..names.len()).map(|index| match index.checked_sub(servers) {
        None => SocketAddr::new(sim.lookup(names[index].as_str()), PORT),
        Some(client) => SocketAddr::new(sim.lookup(CLIENTS), PORT + client as u16),
    });
    let network = Rc::new(Network { addresses: addresses.collect(), ..Network::default() });
    let hosts = names[..servers].iter().map(|name| name.as_str()).chain([CLIENTS]);
    for (first, host) in hosts.enumerate() {
        let end = if first < servers { first + 1 } else { names.len() };
        let (cluster, network) = (Rc::clone(&cluster), Rc::clone(&network));
        sim.host(host, move || run_host(Rc::clone(&cluster), first..end, Rc::clone(&network)));
    }
    Box::new(Hosts { sim, cluster, network })
}

struct Hosts {
    sim: Sim<'static>,
    cluster: Rc<SharedCluster>,
    network: Rc<Network>,
}

impl Runtime for Hosts {
    fn run(&mut self) {
        let Self { sim, cluster, network } = self;
        loop {
            let now_ns = sim.elapsed().as_nanos() as u64;
            network.now_ns.set(now_ns);
            for change in cluster.manage(now_ns) {
                let name = cluster.config.names[change.member.index()].as_str();
                match change.is_up {
                    true => sim.bounce(name),
                    false => sim.crash(name),
                }
            }
            cluster.wake_due(now_ns);
            if cluster.must_wait(now_ns) {
                return;
            }
            sim.step().expect("no host fails, because panics of nodes are caught");
        }
    }

    fn stop(self: Box<Self>) {}
}

async fn run_host(
    cluster: Rc<SharedCluster>,
    members: Range<usize>,
    network: Rc<Network>,
) -> ::turmoil::Result {
    let mut tasks = JoinSet::new();
    for index in members {
        let (cluster, network) = (Rc::clone(&cluster), Rc::clone(&network));
        tasks.spawn_local(async move {
            let carrier = Datagrams::bind(index, network).await?;
            carrier::run_member(&cluster, NodeId(index as u16), carrier).await;
            std::io::Result::Ok(())
        });
    }
    while let Some(ended) = tasks.join_next().await {
        ended??;
    }
    std::future::pending().await
}

/// Data shared by all members of a run.
#[derive(Default)]
struct Network {
    addresses: Vec<SocketAddr>,
    /// Start of the current step, in nanoseconds. Time does not advance within a step.
    now_ns: Cell<u64>,
    /// Receive buffer, as long as the longest datagram that was sent.
    buffer: RefCell<Vec<u8>>,
}

struct Datagrams {
    socket: UdpSocket,
    network: Rc<Network>,
}

impl Datagrams {
    async fn bind(index: usize, network: Rc<Network>) -> std::io::Result<Self> {
        let port = network.addresses[index].port();
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, port)).await?;
        Ok(Self { socket, network })
    }
}

impl Carrier for Datagrams {
    fn now_ns(&self) -> u64 {
        self.network.now_ns.get()
    }

    /// Never returns: the carrier signals the member when an event is due.
    fn sleep_until(&self, _: u64) -> impl Future<Output = ()> + use<> {
        std::future::pending()
    }

    fn send(&mut self, to: NodeId, frame: &[u8]) {
        let mut buffer = self.network.buffer.borrow_mut();
        let length = buffer.len().max(frame.len());
        buffer.resize(length, 0);
        // No socket is open on a node that is down. The message is lost.
        let _ = self.socket.try_send_to(frame, self.network.addresses[to.index()]);
    }

    async fn recv(&mut self, mut take: impl FnMut(&[u8])) {
        self.socket.readable().await.expect("a socket in a simulation does not fail");
        let mut buffer = self.network.buffer.borrow_mut();
        while let Ok((length, _)) = self.socket.try_recv_from(&mut buffer) {
            take(&buffer[..length]);
        }
    }
}
