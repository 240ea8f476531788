//! The description of a team's architecture: its parts, their endpoints, and the calls between them.
//!
//! `wrack-scenario` reads an [`Architecture`] from a file, `wrack-parts` runs its nodes, and `wrack-runner` checks the
//! promises of its [public endpoints](PublicEndpoint). This crate only has the data that they share.

mod data;
mod flow;
mod guess;
mod latency;
mod lifecycle;
mod part;
mod policy;
mod public;
mod service;
mod step;
pub mod store;

use wrack_history::catalogue::{DesignInfo, WorkloadInfo};
use wrack_history::{NodeIndex, SmolStr, Value};

pub use data::{Bounds, Condition, DataId, Isolation, RowRules, Shape, Table};
pub use flow::{Change, Cycle, DataFlow, EndpointId, Flows};
pub use guess::{Guess, GuessPlace, GuessedKey};
pub use latency::{Cost, Latency, Quantiles, UnmeasuredTail};
pub use lifecycle::{
    Amount, Autoscaler, Lifecycle, Probe, ProbeDepth, Replicas, Rollout, Stop, Version,
};
pub use part::{Admission, Cache, Part, PartId, PartKind, Queue, Relay, Subscriber};
pub use policy::{Balancing, Breaker, CallPolicy, HealthCheck, Link, RetryReason};
pub use public::{EndpointPromise, LeasePromise, PublicEndpoint};
pub use service::{Endpoint, Lease, Service, Trigger};
pub use step::{Action, CacheUse, Call, Step, Transaction, Verb};
pub use store::Store;

/// The name that results show in the place of a design's name.
pub const NAME: &str = "architecture";

/// The workload of an architecture. Its functions are the public endpoints, so this entry lists none.
pub const WORKLOAD: WorkloadInfo = WorkloadInfo {
    name: "endpoints",
    doc: "Requests to the endpoints of an architecture. Each picks one key, and each change carries a unique value.",
    functions: &[],
    model: "register",
    parameters: &[],
};

/// A validated architecture.
#[derive(Clone, Debug)]
pub struct Architecture {
    /// Its parts. A [`PartId`] is a position in this list.
    pub parts: Vec<Part>,
    /// The names of all nodes. Those of the stores come first.
    pub nodes: Vec<SmolStr>,
    /// The parts that users call.
    pub entries: Vec<PartId>,
    /// The endpoints that users call.
    pub endpoints: Vec<PublicEndpoint>,
    pub lease_promises: Vec<LeasePromise>,
    /// The number of zones over which its nodes are spread.
    pub zones: Option<usize>,
    pub versions: Vec<Version>,
    /// Whether any step compares versions. Every register then stores a pair of its value and its version.
    pub has_versions: bool,
    /// Whether the changes of a lease's holder carry its term, for a condition or for a promise.
    pub tracks_holders: bool,
    pub guesses: Vec<Guess>,
    /// Its roles, controls and failpoints, and the faults that a search injects, in the form that designs use.
    pub info: &'static DesignInfo,
    /// Its sections as TOML, with all overrides applied.
    pub source: String,
}

impl Architecture {
    pub fn part(&self, id: PartId) -> &Part {
        &self.parts[id.0]
    }

    pub fn part_named(&self, name: &str) -> Option<PartId> {
        self.parts.iter().position(|part| part.name == name).map(PartId)
    }

    /// The part that a node belongs to; `None` for a client.
    pub fn part_of(&self, node: NodeIndex) -> Option<PartId> {
        self.parts.iter().position(|part| part.nodes.contains(&node)).map(PartId)
    }

    /// The names of a part's nodes.
    pub fn nodes_of(&self, part: &Part) -> &[SmolStr] {
        &self.nodes[usize::from(part.nodes.start)..usize::from(part.nodes.end)]
    }

    pub fn endpoint(&self, name: &str) -> Option<&PublicEndpoint> {
        self.endpoints.iter().find(|endpoint| endpoint.name == name)
    }

    pub fn table(&self, data: DataId) -> &Table {
        self.part(data.part).table(data.index)
    }

    /// The name by which a file refers to this data: `db.stock`.
    pub fn data_name(&self, data: DataId) -> SmolStr {
        self.part(data.part).data_name(data.index)
    }

    /// The value that users see of a row, for the value that its store or cache holds.
    pub fn shown(&self, data: DataId, stored: &Value) -> Value {
        let table = self.table(data);
        match (table.shape, stored.as_pair()) {
            (Shape::Counter, _) => (table.initial + stored.as_integer().unwrap_or(0)).into(),
            (Shape::Register, Some((value, _version))) => value.clone(),
            _ => stored.clone(),
        }
    }

    /// Every store, with the part that it is.
    pub fn stores(&self) -> impl Iterator<Item = (&Part, &Store)> {
        self.parts.iter().filter_map(|part| Some((part, part.store()?)))
    }

    /// Every part that calls another, with each of its callees. A consumer calls its queue.
    pub fn calls(&self) -> Vec<(PartId, PartId)> {
        let mut calls = Vec::new();
        let versions = self.versions.iter().map(|version| (&version.part, version.id));
        for (part, caller) in self.parts.iter().zip((0..).map(PartId)).chain(versions) {
            if let PartKind::Relay(relay) = &part.kind {
                calls.extend(relay.queues.iter().chain([&relay.store]).map(|to| (caller, *to)));
            }
            let links = part.service().into_iter().flat_map(|service| &service.links);
            calls.extend(links.flat_map(|link| &link.to).map(|callee| (caller, *callee)));
        }
        // A service's link to itself leads to its local cache.
        calls.retain(|(caller, callee)| caller != callee);
        calls.sort_unstable();
        calls.dedup();
        calls
    }

    /// Whether a request to a public endpoint can read from the replicas of a store.
    pub fn reads_replicas(&self, endpoint: &str, data: DataId) -> bool {
        let flow = Flows::new(&self.parts).of_any_callee(&self.entries, endpoint);
        flow.is_ok_and(|flow| flow.replica_reads.contains(&data.part))
    }

    /// The queue whose consumer changes this data, if there is one.
    pub fn queue_before(&self, target: DataId) -> Option<PartId> {
        let mut flows = Flows::new(&self.parts);
        (0..).map(PartId).zip(&self.parts).find_map(|(part, consumer)| {
            let service = consumer.service()?;
            service.endpoints.iter().enumerate().find_map(|(index, endpoint)| {
                let Trigger::Event { queue, .. } = &endpoint.trigger else { return None };
                let changes = flows.of_endpoint(EndpointId { part, index }).ok()?.changes;
                let is_direct =
                    changes.iter().any(|change| change.data == target && !change.is_async);
                is_direct.then(|| service.links[queue.link].to[0])
            })
        })
    }

    /// Visits the latency of every part, endpoint and step.
    pub fn for_each_latency_mut(&mut self, visit: &mut dyn FnMut(&mut Latency)) {
        let versions = self.versions.iter_mut().map(|version| &mut version.part);
        for part in self.parts.iter_mut().chain(versions) {
            part.cost.for_each_latency_mut(visit);
            let PartKind::Service(service) = &mut part.kind else { continue };
            for endpoint in &mut service.endpoints {
                endpoint.cost.for_each_latency_mut(visit);
                for step in &mut endpoint.steps {
                    step.for_each_step_mut(&mut |step| {
                        if let Action::Call(call) | Action::Cached(call, _) = &mut step.action
                            && let Some(time) = &mut call.time
                        {
                            visit(time);
                        }
                    });
                }
            }
        }
    }

    /// The number of nodes that belong to stores. Only the other nodes make calls.
    pub fn store_nodes(&self) -> usize {
        self.stores().map(|(part, _)| part.nodes.len()).sum()
    }

    /// The name under which a node of this part reports a role.
    ///
    /// If several parts have roles, each role starts with the name of its part, as in `db.leader`. Otherwise, the leaders of two
    /// stores would look like two leaders of one.
    pub fn role_name(&self, part: &Part, role: &str) -> SmolStr {
        part::role_name(&self.parts, part, role)
    }

    /// The longest time that any part needs to return to normal by itself after a fault, apart from the designs of stores.
    pub fn recovery_ns(&self) -> u64 {
        let versions = self.versions.iter().map(|version| &version.part);
        self.parts.iter().chain(versions).map(Part::recovery_ns).max().unwrap_or(0)
    }
}

/// The roles that the nodes of these parts report.
pub fn roles(parts: &[Part]) -> Vec<SmolStr> {
    let of_part =
        |part| Part::roles(part).iter().map(move |role| part::role_name(parts, part, role));
    parts.iter().flat_map(of_part).collect()
}
