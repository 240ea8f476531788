//! The parts of an architecture.

use std::ops::Range;

use wrack_history::{NodeIndex, SmolStr};

use crate::{Cost, EndpointId, Lease, Service, Shape, Store, Table};

/// The position of a part in its architecture.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartId(pub usize);

/// A balancer, a service, a cache, a queue, an external dependency, a store or the relay of an outbox.
#[derive(Clone, Debug)]
pub struct Part {
    /// Its name in the file.
    pub name: SmolStr,
    /// Its nodes.
    pub nodes: Range<NodeIndex>,
    /// How each node admits requests.
    pub admission: Admission,
    /// The cost of a request. Each endpoint of a service has its own.
    pub cost: Cost,
    /// For how long it recognises an idempotency key; for ever if absent.
    pub key_ttl_ns: Option<u64>,
    pub kind: PartKind,
}

#[derive(Clone, Debug)]
pub enum PartKind {
    /// A service in which each endpoint only forwards its requests.
    Balancer(Service),
    /// A stateless service.
    Service(Service),
    Cache(Cache),
    /// A durable queue.
    Queue(Queue),
    /// An external dependency, such as a payment provider.
    External {
        /// Whether each call does something that cannot be undone.
        has_effects: bool,
    },
    /// A reference design that holds data.
    Store(Store),
    /// The process that publishes the outbox of a store.
    Relay(Relay),
}

/// The limits on the requests that one node accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Admission {
    /// How many requests it works on at once; unlimited if absent.
    pub workers: Option<u32>,
    /// How many requests can wait for a worker; unlimited if absent.
    pub queue: Option<u32>,
    /// How long a request can wait for a worker; unlimited if absent.
    pub wait_ns_max: Option<u64>,
    /// How many requests it accepts in 1,000 seconds; unlimited if absent.
    pub rate_per_kilosecond: Option<u64>,
    /// How much CPU it can use, in thousandths of a core; unlimited if absent.
    pub millicores: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cache {
    /// How long an entry lives.
    pub ttl_ns: u64,
    /// The random variation of that time in both directions, in millionths.
    pub jitter_per_million: u32,
    /// The number of entries that one node holds; unlimited if absent.
    pub size: Option<usize>,
    /// Whether it has an entry for every key when the run begins.
    pub is_warm: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// When an event is delivered again if its consumer does not report back.
    pub redelivery_ns: u64,
    /// When an event is delivered again after its consumer has failed.
    pub backoff_ns: u64,
    /// The number of deliveries after which an event becomes a dead letter; unlimited if absent.
    pub attempts_max: Option<u32>,
    /// Whether an event waits for the earlier events of its key.
    pub is_ordered: bool,
    /// The number of partitions. An event then waits for the earlier events of all keys in its partition.
    pub partitions: Option<u64>,
    /// The names of its topics. A queue without any has one topic.
    pub topics: Vec<SmolStr>,
    /// Each of them gets every event of its topic.
    pub consumers: Vec<Subscriber>,
}

/// A consumer of a queue, with a backlog of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subscriber {
    pub endpoint: EndpointId,
    /// The position of its topic.
    pub topic: usize,
    /// Its only node, if each replica gets every event. Otherwise the replicas compete for the events.
    pub node: Option<NodeIndex>,
    /// The first event from this time on fails at every delivery.
    pub poison_ns: Option<u64>,
}

/// The settings of an outbox's relay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relay {
    /// The store whose outbox it reads.
    pub store: PartId,
    /// The queues to which it publishes.
    pub queues: Vec<PartId>,
    /// The pause between two polls that found no backlog.
    pub poll_ns: u64,
    /// The timeout of its calls to the store and the queue.
    pub timeout_ns: u64,
}

impl Part {
    /// Its settings, if it is a service or a balancer.
    pub fn service(&self) -> Option<&Service> {
        match &self.kind {
            PartKind::Balancer(service) | PartKind::Service(service) => Some(service),
            _ => None,
        }
    }

    pub fn store(&self) -> Option<&Store> {
        if let PartKind::Store(store) = &self.kind { Some(store) } else { None }
    }

    /// The table at this position. A part other than a store counts as one table of registers.
    pub fn table(&self, index: usize) -> &Table {
        static REGISTERS: Table = Table::unnamed(Shape::Register);
        self.store().map_or(&REGISTERS, |store| &store.tables[index])
    }

    /// The name of the table or topic at this position: `db.stock`, or only `db` if the part declares none.
    pub fn data_name(&self, index: usize) -> SmolStr {
        let own = match &self.kind {
            PartKind::Queue(queue) => queue.topics.get(index),
            _ => self.table(index).name.as_ref(),
        };
        own.map_or_else(|| self.name.clone(), |own| format!("{}.{own}", self.name).into())
    }

    /// Whether this node of the part runs only after the platform has added it.
    pub fn starts_as_spare(&self, node: NodeIndex) -> bool {
        self.service()
            .is_some_and(|service| usize::from(node - self.nodes.start) >= service.replicas.initial)
    }

    /// The roles that its nodes report, without the name of the part.
    pub fn roles(&self) -> &'static [&'static str] {
        match &self.kind {
            PartKind::Store(store) if store.entries.len() > 1 => store.design.roles,
            PartKind::Service(service) if service.lease.is_some() => &Lease::ROLES,
            _ => &[],
        }
    }

    /// The longest time that it needs to return to normal by itself after a fault.
    pub(crate) fn recovery_ns(&self) -> u64 {
        match &self.kind {
            PartKind::Balancer(service) | PartKind::Service(service) => service.recovery_ns(),
            PartKind::Queue(queue) => queue.redelivery_ns.max(queue.backoff_ns),
            PartKind::Relay(relay) => relay.poll_ns,
            PartKind::Cache(_) | PartKind::External { .. } | PartKind::Store(_) => 0,
        }
    }
}

pub(crate) fn role_name(parts: &[Part], part: &Part, role: &str) -> SmolStr {
    let parts_with_roles = parts.iter().filter(|other| !other.roles().is_empty()).count();
    if parts_with_roles > 1 { format!("{}.{role}", part.name).into() } else { role.into() }
}
