//! The carrier for madsim, with `--cfg madsim`. Every member is a madsim node, and every message
//! goes through its `Endpoint`.
//!
//! In madsim each send and receive takes a millisecond, a cancelled receive loses a message, and
//! tasks that are ready at the same time run in random order. So one task per receiver sends all
//! messages that have accumulated since its last send, in order and as one message. Some other
//! tasks, each for a part of the senders, receive messages and forward them to a channel.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use ::madsim::net::Endpoint;
use ::madsim::runtime::{Handle, NodeHandle, Runtime};
use ::madsim::task;
use ::madsim::time::{TimeHandle, sleep};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use wrack_sim::NodeId;

use crate::carried;
use crate::carrier::{self, Carrier};
use crate::cluster::SharedCluster;

const PORT: u16 = 7_000;
/// Number of tasks that receive messages for a member, because each receive takes a millisecond.
/// All messages of one sender go through the same task, in order.
const LANES: u16 = 8;
/// Maximum time between two checks for crashes and the end of the run.
const CHECK_NS: u64 = 1_000_000;

thread_local! {
    /// The cluster of the run on this thread. madsim requires a `Send` function to start nodes, but
    /// the cluster belongs to one thread.
    static CLUSTER: RefCell<Option<Rc<SharedCluster>>> = const { RefCell::new(None) };
}

/// Creates the nodes of a cluster.
pub(crate) fn start(cluster: Rc<SharedCluster>) -> Box<dyn carried::Runtime> {
    let mut settings = ::madsim::Config::default();
    // Links are simulated by the cluster, so madsim delivers messages immediately.
    settings.net.send_latency = Duration::ZERO..Duration::from_nanos(1);
    let runtime = Runtime::with_seed_and_config(cluster.config.seed, settings);
    CLUSTER.set(Some(Rc::clone(&cluster)));
    let names = (0..).zip(&cluster.config.names);
    let nodes = names.map(|(id, name)| boot(&runtime, NodeId(id), name)).collect();
    Box::new(Nodes { cluster, nodes, runtime })
}

struct Nodes {
    cluster: Rc<SharedCluster>,
    nodes: Vec<NodeHandle>,
    runtime: Runtime,
}

impl carried::Runtime for Nodes {
    fn run(&mut self) {
        self.runtime.block_on(async {
            loop {
                let now_ns = elapsed_ns();
                for change in self.cluster.manage(now_ns) {
                    let node = self.nodes[change.member.index()].id();
                    match change.is_up {
                        true => Handle::current().restart(node),
                        false => Handle::current().kill(node),
                    }
                }
                if self.cluster.must_wait(now_ns) {
                    return;
                }
                let next_ns = self.cluster.next_managed_ns().min(now_ns + CHECK_NS);
                sleep(Duration::from_nanos(next_ns.saturating_sub(now_ns))).await;
            }
        });
    }

    fn stop(self: Box<Self>) {
        self.runtime.block_on(async {
            self.nodes.iter().for_each(|node| Handle::current().kill(node.id()));
            // A killed task drops its reference to the cluster only when it is scheduled again.
            sleep(Duration::from_millis(1)).await;
        });
        CLUSTER.set(None);
    }
}

/// Starts a member on its own node.
fn boot(runtime: &Runtime, member: NodeId, name: &str) -> NodeHandle {
    let run = move || async move {
        let cluster = CLUSTER.with_borrow(Clone::clone).expect("`start` has set the cluster");
        carrier::run_member(&cluster, member, Mailbox::bind(member).await).await;
    };
    runtime.create_node().name(name).ip(address(member).ip()).init(run).build()
}

fn elapsed_ns() -> u64 {
    TimeHandle::current().elapsed().as_nanos() as u64
}

fn address(id: NodeId) -> SocketAddr {
    let [high, low] = (id.0 + 1).to_be_bytes();
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, high, low)), PORT)
}

struct Mailbox {
    id: NodeId,
    endpoint: Arc<Endpoint>,
    arrived: UnboundedReceiver<Vec<u8>>,
    /// Messages for each receiver that have not been sent yet.
    outgoing: BTreeMap<NodeId, Outgoing>,
}

struct Outgoing {
    bytes: Vec<u8>,
    sender: UnboundedSender<Vec<u8>>,
}

impl Mailbox {
    async fn bind(id: NodeId) -> Self {
        let bound = Endpoint::bind(address(id)).await;
        let endpoint = Arc::new(bound.expect("no other member has this address"));
        let (arrives, arrived) = unbounded_channel();
        for lane in 0..LANES {
            let (endpoint, arrives) = (Arc::clone(&endpoint), arrives.clone());
            task::spawn(async move {
                while let Ok((bytes, _)) = endpoint.recv_from_raw(tag(NodeId(lane))).await {
                    let bytes = bytes.downcast::<Vec<u8>>().expect("members send only bytes");
                    if arrives.send(*bytes).is_err() {
                        return;
                    }
                }
            });
        }
        Self { id, endpoint, arrived, outgoing: BTreeMap::new() }
    }

    /// Starts the task that sends to one receiver.
    fn sender(endpoint: &Arc<Endpoint>, from: NodeId, to: NodeId) -> UnboundedSender<Vec<u8>> {
        let endpoint = Arc::clone(endpoint);
        let (sends, mut sent) = unbounded_channel::<Vec<u8>>();
        task::spawn(async move {
            while let Some(mut bytes) = sent.recv().await {
                while let Ok(next) = sent.try_recv() {
                    bytes.extend_from_slice(&next);
                }
                // No endpoint is open on a node that is down. The message is lost.
                let _ = endpoint.send_to_raw(address(to), tag(from), Box::new(bytes)).await;
            }
        });
        sends
    }

    /// Passes all accumulated messages to the tasks that send them.
    fn flush(&mut self) {
        for batch in self.outgoing.values_mut().filter(|batch| !batch.bytes.is_empty()) {
            // This fails only if the task was killed with the node, which also ends this task.
            let _ = batch.sender.send(std::mem::take(&mut batch.bytes));
        }
    }
}

/// madsim sorts messages by tags. The tag of a sender selects the task that receives its messages.
fn tag(from: NodeId) -> u64 {
    u64::from(from.0 % LANES)
}

/// Appends a frame, preceded by its length.
fn put(bytes: &mut Vec<u8>, frame: &[u8]) {
    bytes.extend_from_slice(&(frame.len() as u32).to_be_bytes());
    bytes.extend_from_slice(frame);
}

/// Splits the bytes into frames again.
fn empty(mut bytes: &[u8], mut take: impl FnMut(&[u8])) {
    while let Some((length, rest)) = bytes.split_at_checked(4) {
        let length = u32::from_be_bytes(length.try_into().expect("the length is fixed"));
        let (frame, rest) = rest.split_at(length as usize);
        take(frame);
        bytes = rest;
    }
}

impl Carrier for Mailbox {
    fn now_ns(&self) -> u64 {
        elapsed_ns()
    }

    fn sleep_until(&self, ns: u64) -> impl Future<Output = ()> + use<> {
        sleep(Duration::from_nanos(ns.saturating_sub(elapsed_ns())))
    }

    fn send(&mut self, to: NodeId, frame: &[u8]) {
        let Self { id, endpoint, outgoing, .. } = self;
        let batch = outgoing.entry(to).or_insert_with(|| Outgoing {
            bytes: Vec::new(),
            sender: Self::sender(endpoint, *id, to),
        });
        put(&mut batch.bytes, frame);
    }

    async fn recv(&mut self, mut take: impl FnMut(&[u8])) {
        self.flush();
        let bytes = self.arrived.recv().await;
        empty(&bytes.expect("the receiving tasks run as long as the node"), &mut take);
        while let Ok(bytes) = self.arrived.try_recv() {
            empty(&bytes, &mut take);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn frames_in_one_message_are_split_correctly() {
        let frames: [&[u8]; 3] = [b"one", b"", b"three"];
        let mut bytes = Vec::new();
        frames.iter().for_each(|frame| super::put(&mut bytes, frame));
        let mut taken = Vec::new();
        super::empty(&bytes, |frame| taken.push(frame.to_vec()));
        assert_eq!(taken, frames);
    }
}
