//! A design: nodes that together provide guarantees, and the named variants that break them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use wrack_history::action::{VARIANT, changes_in};
use wrack_history::catalogue::DesignInfo;
use wrack_history::trace::MessageContent;
use wrack_history::{Settings, SmolStr, TracedMessage};

use crate::node::{Node, NodeId, Payload};
use crate::wire::Wire;

/// What the nodes of a design know about their cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Names of the servers, by index.
    pub names: Vec<SmolStr>,
    /// The design's parameters, including defaults.
    pub settings: Settings,
    /// The name of the variant.
    pub variant: SmolStr,
    /// What operators know about the network and the clients.
    pub conditions: Conditions,
}

/// The conditions to which operators would adapt a design's timeouts. The default is a fast network with patient clients.
#[derive(Clone, Copy, Debug, Default)]
pub struct Conditions {
    /// The usual time of a call between the two most distant servers.
    pub round_trip_ns: u64,
    /// How long clients wait for an attempt, if the scenario limits that.
    pub client_timeout_ns: Option<u64>,
    /// Whether nodes have a capacity, so that messages can wait in their queues for a long time.
    pub has_queues: bool,
}

impl Cluster {
    /// The ids of all servers.
    pub fn servers(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.names.len() as u16).map(NodeId)
    }

    /// A parameter that is a duration, in nanoseconds.
    ///
    /// # Panics
    /// If the design does not declare it, which is a bug of the design.
    pub fn duration(&self, name: &str) -> u64 {
        self.settings.duration(name).unwrap_or_else(|| panic!("no parameter {name}"))
    }

    /// A parameter that is a whole number.
    ///
    /// # Panics
    /// If the design does not declare it, which is a bug of the design.
    pub fn integer(&self, name: &str) -> i64 {
        self.settings.integer(name).unwrap_or_else(|| panic!("no parameter {name}"))
    }
}

/// The settings that operators have changed at each node. The nemesis writes them, and a node reads them when it boots.
#[derive(Clone, Debug, Default)]
pub struct Reconfigurations(Rc<RefCell<BTreeMap<NodeId, Settings>>>);

impl Reconfigurations {
    /// Adds the settings of a `set` action.
    pub fn add(&self, node: NodeId, settings: &Settings) {
        self.0.borrow_mut().entry(node).or_default().0.extend(settings.0.clone());
    }

    /// The cluster as this node sees it; `None` if nothing was changed.
    pub fn apply(&self, cluster: &Cluster, node: NodeId) -> Option<Cluster> {
        let all = self.0.borrow();
        let changed = all.get(&node)?;
        let mut cluster = cluster.clone();
        cluster.settings.0.extend(changes_in("design", changed).0);
        cluster.variant = changed.choice(VARIANT).unwrap_or(cluster.variant);
        Some(cluster)
    }
}

/// A distributed system under test: a reference design or a user's own.
pub trait Design: 'static {
    /// The messages between servers.
    type Peer: Payload;
    /// The type of its servers.
    type Node: Node<Message = Wire<Self::Peer>>;
    /// Name, parameters, variants and guarantees, for the catalogue.
    const INFO: &'static DesignInfo;
    /// The shortest of its call timeouts that grow on slow links, if it has any. Results say when that timeout has grown.
    const CALL_TIMEOUT_NS: Option<u64> = None;

    /// Boots a server. It recovers everything but its cluster from its disk.
    fn boot(cluster: &Cluster, id: NodeId) -> Self::Node;

    /// The kind of a message between servers, as declared in [`DesignInfo::messages`], or empty.
    fn kind(message: &Self::Peer) -> &'static str {
        let _ = message;
        ""
    }

    /// The kind of a message between servers and the operations that it carries, for causes and diagrams.
    fn describe(message: &Self::Peer) -> TracedMessage {
        crate::describe::describe(message)
    }

    /// The content of a message between servers, for the trace.
    fn message_content(message: &Self::Peer) -> MessageContent {
        MessageContent::from_value(message)
    }

    /// The servers that accept client requests.
    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().collect()
    }
}

/// A collection of designs, such as a catalogue or an engine that can run them.
pub trait Registry {
    /// Adds a design.
    fn add<D: Design>(&mut self);
}
