//! The carrier for tokio: real sockets on loopback, in real time, with all members on one thread.
//!
//! Each time a member boots, it gets a new task with new sockets. A crash drops them, and with them
//! all data that the kernel holds for the member. Frames are sent as UDP datagrams, or by TCP if
//! they are too large. No two runs are the same.

use std::cell::RefCell;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::{JoinHandle, LocalSet, spawn_local};
use tokio::time::{Instant, sleep};
use wrack_sim::NodeId;

use crate::carried::Runtime;
use crate::carrier::{self, Carrier};
use crate::cluster::SharedCluster;

/// Longer frames are sent by TCP.
const DATAGRAM_BYTES_MAX: usize = 60_000;
const FRAME_BYTES_MAX: u32 = 1 << 30;
/// Maximum time between two checks for crashes and the end of the run.
const CHECK_NS: u64 = 1_000_000;

/// Opens the sockets of a cluster.
///
/// # Panics
/// If the system provides no sockets on loopback.
pub(crate) fn start(cluster: Rc<SharedCluster>) -> Box<dyn Runtime> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let (runtime, local) =
        (runtime.expect("the system supports asynchronous I/O"), LocalSet::new());
    let members = cluster.config.names.len();
    let network = Network::new(members);
    let boot = |member| Some(local.block_on(&runtime, boot(&cluster, NodeId(member), &network)));
    let tasks = (0..members as u16).map(boot).collect();
    Box::new(Loopback { cluster, network, tasks, local, runtime })
}

struct Loopback {
    cluster: Rc<SharedCluster>,
    network: Rc<Network>,
    /// The task of each member that is up.
    tasks: Vec<Option<JoinHandle<()>>>,
    local: LocalSet,
    runtime: tokio::runtime::Runtime,
}

impl Runtime for Loopback {
    fn run(&mut self) {
        let Self { cluster, network, tasks, local, runtime } = self;
        local.block_on(runtime, async {
            loop {
                let now_ns = network.now_ns();
                for change in cluster.manage(now_ns) {
                    let task = &mut tasks[change.member.index()];
                    if let Some(running) = task.take() {
                        stop(running).await;
                    }
                    if change.is_up {
                        *task = Some(boot(cluster, change.member, network).await);
                    }
                }
                if cluster.must_wait(now_ns) {
                    return;
                }
                network.sleep_until(cluster.next_managed_ns().min(now_ns + CHECK_NS)).await;
            }
        });
    }

    fn stop(self: Box<Self>) {
        for task in self.tasks.into_iter().flatten() {
            self.local.block_on(&self.runtime, stop(task));
        }
    }
}

/// Starts the task of a member. Its sockets are bound when this returns.
async fn boot(
    cluster: &Rc<SharedCluster>,
    member: NodeId,
    network: &Rc<Network>,
) -> JoinHandle<()> {
    let (sockets, listener) = Sockets::bind(member, Rc::clone(network)).await;
    let cluster = Rc::clone(cluster);
    spawn_local(async move {
        let arrives = sockets.arrives.clone();
        tokio::select! {
            () = carrier::run_member(&cluster, member, sockets) => {}
            () = accept_frames(listener, arrives) => {}
        }
    })
}

/// Stops the task of a member. Its sockets are closed when this returns.
async fn stop(task: JoinHandle<()>) {
    task.abort();
    match task.await {
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        _ => {}
    }
}

struct Network {
    started: Instant,
    addresses: RefCell<Vec<Address>>,
}

#[derive(Clone, Copy)]
struct Address {
    datagrams: SocketAddr,
    streams: SocketAddr,
}

const LOOPBACK: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

impl Network {
    fn new(members: usize) -> Rc<Self> {
        let unknown = Address { datagrams: LOOPBACK, streams: LOOPBACK };
        Rc::new(Self { started: Instant::now(), addresses: RefCell::new(vec![unknown; members]) })
    }

    fn now_ns(&self) -> u64 {
        self.started.elapsed().as_nanos() as u64
    }

    fn sleep_until(&self, ns: u64) -> impl Future<Output = ()> + use<> {
        sleep(Duration::from_nanos(ns.saturating_sub(self.now_ns())))
    }

    fn address(&self, member: NodeId) -> Address {
        self.addresses.borrow()[member.index()]
    }

    fn knows(&self, origin: SocketAddr) -> bool {
        self.addresses.borrow().iter().any(|address| address.datagrams == origin)
    }
}

/// The sockets of one member, from its boot to its crash.
struct Sockets {
    network: Rc<Network>,
    datagrams: UdpSocket,
    buffer: Vec<u8>,
    /// Frames that arrived by TCP.
    arrived: UnboundedReceiver<Vec<u8>>,
    arrives: UnboundedSender<Vec<u8>>,
}

impl Sockets {
    async fn bind(member: NodeId, network: Rc<Network>) -> (Self, TcpListener) {
        let datagrams = UdpSocket::bind(LOOPBACK).await.expect("loopback has a free port");
        let streams = TcpListener::bind(LOOPBACK).await.expect("loopback has a free port");
        let known = "a socket that is bound has an address";
        network.addresses.borrow_mut()[member.index()] = Address {
            datagrams: datagrams.local_addr().expect(known),
            streams: streams.local_addr().expect(known),
        };
        let (arrives, arrived) = unbounded_channel();
        let buffer = vec![0; DATAGRAM_BYTES_MAX];
        (Self { network, datagrams, buffer, arrived, arrives }, streams)
    }
}

impl Carrier for Sockets {
    fn now_ns(&self) -> u64 {
        self.network.now_ns()
    }

    fn sleep_until(&self, ns: u64) -> impl Future<Output = ()> + use<> {
        self.network.sleep_until(ns)
    }

    fn send(&mut self, to: NodeId, frame: &[u8]) {
        let Address { datagrams, streams } = self.network.address(to);
        if frame.len() <= DATAGRAM_BYTES_MAX {
            // Datagrams that the kernel does not accept are lost.
            let _ = self.datagrams.try_send_to(frame, datagrams);
            return;
        }
        let frame = frame.to_vec();
        spawn_local(async move {
            // The receiver may have crashed.
            let _ = send_frame(streams, &frame).await;
        });
    }

    async fn recv(&mut self, mut take: impl FnMut(&[u8])) {
        tokio::select! {
            Some(frame) = self.arrived.recv() => take(&frame),
            _ = self.datagrams.readable() => {}
        }
        while let Ok((length, origin)) = self.datagrams.try_recv_from(&mut self.buffer) {
            if self.network.knows(origin) {
                take(&self.buffer[..length]);
            }
        }
    }
}

async fn accept_frames(listener: TcpListener, arrives: UnboundedSender<Vec<u8>>) {
    while let Ok((stream, _)) = listener.accept().await {
        let arrives = arrives.clone();
        spawn_local(async move {
            if let Ok(frame) = read_frame(stream).await {
                // The receiver may have crashed since.
                let _ = arrives.send(frame);
            }
        });
    }
}

/// Reads one frame, which is preceded by its length.
async fn read_frame(mut stream: TcpStream) -> std::io::Result<Vec<u8>> {
    let length = stream.read_u32().await?;
    if length > FRAME_BYTES_MAX {
        return Err(std::io::ErrorKind::InvalidData.into());
    }
    let mut frame = Vec::new();
    (&mut stream).take(u64::from(length)).read_to_end(&mut frame).await?;
    Ok(frame)
}

async fn send_frame(address: SocketAddr, frame: &[u8]) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_u32(frame.len() as u32).await?;
    stream.write_all(frame).await?;
    stream.shutdown().await
}
