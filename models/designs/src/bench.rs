//! One node of a design with its disk, for tests: messages in, effects out.

use std::sync::Arc;

use wrack_history::{Fact, Setting, SmolStr, Value};
use wrack_sim::chance::Purpose;
use wrack_sim::node::{Bytes, Effect, Effects, LazyStream, Payload, TimerCode};
use wrack_sim::{
    Cluster, Context, Control, Cx, Design, Disk, DiskError, Idempotency, Node, NodeId, Reply,
    Request, Tag, Wire,
};

/// The messages that a node sent, each with its receiver.
pub type Sent<D> = Vec<(NodeId, Wire<<D as Design>::Peer>)>;

/// One node with its disk. Syncs complete in [`Bench::synced`] or [`Bench::sync_fails`].
pub struct Bench<D: Design> {
    cluster: Cluster,
    id: NodeId,
    pub node: D::Node,
    pub disk: Disk,
    stream: LazyStream,
    /// The tags of the pending syncs.
    pub tags: Vec<u64>,
    /// The facts that it has reported.
    pub facts: Vec<Fact>,
    /// How many timers it has started.
    pub armed: usize,
    /// Its monotonic clock. Its wall clock shows the same time, or `wall_ns`.
    pub now_ns: u64,
    pub wall_ns: Option<u64>,
}

impl<D: Design> Bench<D> {
    /// The node with this index, in this variant of the design.
    pub fn new(variant: &str, id: u16) -> Self {
        Self::with(variant, id, &[])
    }

    /// The same, with these parameters instead of their defaults.
    pub fn with(variant: &str, id: u16, parameters: &[(&str, Setting)]) -> Self {
        let mut settings = wrack_history::catalogue::defaults(D::INFO.parameters);
        for (name, setting) in parameters {
            settings = settings.with(name, setting.clone());
        }
        let names = (D::INFO.nodes)(&settings);
        let cluster =
            Cluster { names, settings, variant: variant.into(), conditions: Default::default() };
        let id = NodeId(id);
        let mut bench = Self {
            node: D::boot(&cluster, id),
            cluster,
            id,
            disk: Disk::default(),
            stream: LazyStream::new(1, Purpose::Node, u64::from(id.0), 0),
            tags: Vec::new(),
            facts: Vec::new(),
            armed: 0,
            now_ns: 1,
            wall_ns: None,
        };
        bench.call(|node, cx| node.start(cx));
        bench
    }

    /// Runs a callback of the node, and returns the messages that it sent.
    pub fn call(&mut self, act: impl FnOnce(&mut D::Node, &mut Cx<'_, D::Node>)) -> Sent<D> {
        let mut effects = Effects::default();
        let clocks = (self.now_ns, self.wall_ns.unwrap_or(self.now_ns));
        let mut cx = Context::new(self.id, clocks, &mut self.stream, &self.disk, &mut effects);
        act(&mut self.node, &mut cx);
        let mut sent = Vec::new();
        let bytes = |range: Bytes| &effects.bytes[range.start as usize..range.end as usize];
        for effect in effects.list {
            match effect {
                Effect::Send { to, message } => sent.push((to, effects.messages.take(message))),
                Effect::Append(range) => self.disk.append(bytes(range)),
                Effect::Put(cell, range) => self.disk.put(cell, bytes(range)),
                Effect::Truncate(records) => self.disk.truncate(records),
                Effect::Discard(records) => self.disk.discard(records),
                Effect::Sync { tag } => self.tags.push(tag),
                Effect::Arm { .. } => self.armed += 1,
                _ => {}
            }
        }
        self.facts.extend(effects.facts.into_rest());
        sent
    }

    /// Delivers a message from another node.
    pub fn receive(&mut self, from: u16, peer: D::Peer) -> Sent<D> {
        self.call(|node, cx| node.on_message(NodeId(from), Wire::Peer(peer), cx))
    }

    /// Delivers a message from another node, and completes the syncs that follow.
    pub(crate) fn receive_and_sync(&mut self, from: u16, peer: D::Peer) -> Sent<D> {
        let mut sent = self.receive(from, peer);
        sent.extend(self.synced());
        sent
    }

    /// Delivers the messages for this node among those that another one sent, and completes the syncs that follow.
    pub fn deliver(&mut self, from: u16, sent: Sent<D>) -> Sent<D> {
        let id = self.id;
        let own = peers(sent).into_iter().filter(|(to, _)| *to == id);
        own.flat_map(|(_, peer)| self.receive_and_sync(from, peer)).collect()
    }

    /// Delivers a request from a client.
    pub fn ask(&mut self, request: &Arc<Request>) -> Sent<D> {
        let message = Wire::Request(Arc::clone(request));
        self.call(|node, cx| node.on_message(request.client, message, cx))
    }

    pub fn fire(&mut self, timer: impl TimerCode) -> Sent<D> {
        self.call(|node, cx| node.on_timer(TimerCode::from_code(timer.code()), cx))
    }

    /// Delivers a control command, such as an operator's.
    pub fn control(&mut self, control: &Control) {
        self.call(|node, cx| node.on_control(control, cx));
    }

    /// Completes all pending syncs, and those that the node starts in response.
    pub fn synced(&mut self) -> Sent<D> {
        let mut sent = Vec::new();
        while !self.tags.is_empty() {
            let point = self.disk.sync_point();
            self.disk.make_durable(point);
            for tag in std::mem::take(&mut self.tags) {
                sent.extend(self.call(|node, cx| node.on_synced(tag, Ok(()), cx)));
            }
        }
        sent
    }

    /// Fails all pending syncs.
    pub fn sync_fails(&mut self) {
        self.disk.crash(wrack_sim::disk::CrashTail::default());
        for tag in std::mem::take(&mut self.tags) {
            self.call(|node, cx| node.on_synced(tag, Err(DiskError::Io), cx));
        }
    }

    /// Restarts the node: it loses its memory and all records that were not synced. Returns the
    /// messages that it sends at boot.
    pub fn restart(&mut self) -> Sent<D> {
        self.disk.crash(wrack_sim::disk::CrashTail::default());
        self.tags.clear();
        self.node = D::boot(&self.cluster, self.id);
        self.call(|node, cx| node.start(cx))
    }
}

/// The client that sends all requests.
pub const CLIENT: NodeId = NodeId(99);

/// A client's read of the key `k`.
pub fn read(number: u64) -> Arc<Request> {
    request(number, "read", Value::Nil)
}

/// A client's write of its number to the key `k`.
pub fn write(number: u64) -> Arc<Request> {
    request(number, "write", Value::Integer(number as i64))
}

/// A client's request for the key `k`.
pub fn request(number: u64, function: &'static str, argument: Value) -> Arc<Request> {
    Arc::new(Request {
        tag: Tag::of(number),
        client: CLIENT,
        number,
        idempotency: Some(Idempotency { session: 1, sequence: number }),
        key: "k".into(),
        function: SmolStr::new_static(function),
        argument,
    })
}

/// The values in the responses to clients.
pub fn told<P: Payload>(sent: &[(NodeId, Wire<P>)]) -> Vec<Value> {
    let value = |reply| match reply {
        Reply::Ok(value) => value,
        other => panic!("not ok: {other:?}"),
    };
    replies(sent).into_iter().map(value).collect()
}

/// The responses to clients.
pub fn replies<P: Payload>(sent: &[(NodeId, Wire<P>)]) -> Vec<Reply> {
    let reply = |(_, message): &(NodeId, Wire<P>)| match message {
        Wire::Response(response) => Some(response.reply.clone()),
        _ => None,
    };
    sent.iter().filter_map(reply).collect()
}

/// The messages to other nodes.
pub fn peers<P: Payload>(sent: Vec<(NodeId, Wire<P>)>) -> Vec<(NodeId, P)> {
    let peer = |(to, message)| match message {
        Wire::Peer(peer) => Some((to, peer)),
        _ => None,
    };
    sent.into_iter().filter_map(peer).collect()
}

/// The messages to other nodes, without their receivers.
pub fn contents<P: Payload>(sent: Vec<(NodeId, Wire<P>)>) -> Vec<P> {
    peers(sent).into_iter().map(|(_, peer)| peer).collect()
}

/// All nodes of a design, in the order of their ids.
pub fn cluster<D: Design>(variant: &str) -> Vec<Bench<D>> {
    let nodes = (D::INFO.nodes)(&wrack_history::catalogue::defaults(D::INFO.parameters)).len();
    (0..nodes as u16).map(|id| Bench::new(variant, id)).collect()
}

/// Completes the syncs of a node, and delivers what it has sent and all that follows. Returns the `Debug` text of each
/// message to a node, with its receiver. No time passes.
pub fn settle<D: Design>(
    nodes: &mut [Bench<D>],
    from: u16,
    mut sent: Sent<D>,
) -> Vec<(u16, String)> {
    sent.extend(nodes[usize::from(from)].synced());
    let mut delivered = Vec::new();
    for (to, peer) in peers(sent) {
        delivered.push((to.0, format!("{peer:?}")));
        let next = nodes[to.index()].receive(from, peer);
        delivered.extend(settle(nodes, to.0, next));
    }
    delivered
}
