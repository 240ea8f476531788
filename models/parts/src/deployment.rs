//! What the nodes of one run share: the architecture, what survives their crashes, and the measurements.

mod autoscaler;
mod controller;
mod cpu;
mod platform;
mod replica;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wrack_architecture::{Architecture, GuessPlace, Part, PartId, PartKind};
use wrack_history::call_graph::{
    CallGraph, CallLog, CallSample, PartSummary, PartType, Restraint, RestraintReason, TaskSpan,
};
use wrack_history::capacity::{NodeUsage, ServiceUsage};
use wrack_history::{NodeIndex, SmolStr};
use wrack_sim::NodeId;
use wrack_sim::chance::Periodic;
use wrack_sim::engine::Meter;

use crate::external::Effects;
use controller::Controller;
use replica::{NEVER, ReplicaState};

/// What a scenario says about the place where an architecture runs.
#[derive(Clone, Debug, Default)]
pub struct Site {
    pub seed: u64,
    /// The position of each node's region; empty if there are no regions.
    pub regions: Vec<usize>,
    /// When users and background jobs stop.
    pub load_ends_ns: u64,
    /// The keys that users ask for, the most popular first.
    pub keys: Vec<SmolStr>,
    /// The time windows in which the waits of requests are recorded.
    pub traced_windows: Vec<(u64, u64)>,
}

/// An architecture during one run.
pub struct Deployment {
    pub(crate) architecture: Arc<Architecture>,
    pub(crate) site: Site,
    /// True time at the latest event of any node. Only measurements and the end of the load depend on it.
    pub(crate) true_ns: Cell<u64>,
    /// When the run ended, once it has.
    pub(crate) end_ns: Cell<Option<u64>>,
    nodes: Vec<DeployedNode>,
    controllers: RefCell<BTreeMap<PartId, Controller>>,
    /// For each rollout of a version that has not been undone, a node of its service and the version before it.
    replaced_versions: RefCell<Vec<(NodeId, Option<usize>)>>,
    calls: RefCell<BTreeMap<(PartId, PartId), CallLog>>,
    pub(crate) spans: RefCell<Vec<TaskSpan>>,
    degraded_ns: RefCell<BTreeMap<u64, u64>>,
    retried_conflicts: RefCell<BTreeSet<u64>>,
    restraints: RefCell<Vec<Restraint>>,
    deadlocks: RefCell<Vec<(u64, NodeIndex)>>,
    /// Until when each external dependency recognises each idempotency key.
    pub(crate) idempotency_keys: RefCell<BTreeMap<(PartId, u64), u64>>,
    /// For a queue and the position of a consumer, the offset of the event that this consumer can never process.
    pub(crate) poison: RefCell<BTreeMap<(PartId, usize), u64>>,
    /// What each external dependency has done. It is somebody else's system, and forgets nothing in a crash.
    pub(crate) external_effects: RefCell<BTreeMap<PartId, Effects>>,
    /// The keys that have had an effect, among those that Wrack may have guessed.
    relied_on: RefCell<BTreeSet<GuessPlace>>,
}

struct DeployedNode {
    part: PartId,
    /// Present if the node has a limited number of workers.
    meter: Option<RefCell<Meter>>,
    /// The number of requests and events that it has yet to finish.
    unfinished: Cell<usize>,
    /// The number of outbox rows that it has as a primary.
    outbox_rows: Cell<usize>,
    /// The number of its workers; unlimited if absent.
    workers: Cell<Option<u32>>,
    /// For a queue, the number of events that wait for each of its consumers.
    backlogs: Vec<Cell<usize>>,
    replica: ReplicaState,
    cpu: cpu::Cpu,
    /// The number of actions that drain it, and of the calls that have avoided it for that reason.
    drains: Cell<u32>,
    calls_moved: Cell<u64>,
}

impl Deployment {
    /// A deployment whose nodes have not booted yet.
    pub fn new(architecture: Arc<Architecture>, site: Site) -> Self {
        let deployed = |node| {
            let part = architecture.part_of(node).expect("every node belongs to a part");
            let workers = architecture.part(part).admission.workers;
            let meter = workers.map(|workers| Meter::new(workers, site.load_ends_ns).into());
            let consumers = match &architecture.part(part).kind {
                PartKind::Queue(queue) => queue.consumers.len(),
                _ => 0,
            };
            DeployedNode {
                part,
                meter,
                unfinished: Cell::new(0),
                outbox_rows: Cell::new(0),
                workers: Cell::new(workers),
                backlogs: vec![Cell::new(0); consumers],
                replica: ReplicaState::new(architecture.part(part).starts_as_spare(node)),
                cpu: cpu::Cpu::default(),
                drains: Cell::new(0),
                calls_moved: Cell::new(0),
            }
        };
        let nodes = (0..architecture.nodes.len() as u16).map(deployed).collect();
        let calls = architecture.calls().into_iter().map(|(from, to)| {
            let log =
                CallLog { from: from.0, to: to.0, samples: Vec::new(), abandoned_ns: Vec::new() };
            ((from, to), log)
        });
        let deployment = Self {
            calls: RefCell::new(calls.collect()),
            controllers: RefCell::default(),
            replaced_versions: RefCell::default(),
            architecture,
            site,
            true_ns: Cell::new(0),
            end_ns: Cell::new(None),
            nodes,
            spans: RefCell::default(),
            degraded_ns: RefCell::default(),
            retried_conflicts: RefCell::default(),
            restraints: RefCell::default(),
            deadlocks: RefCell::default(),
            idempotency_keys: RefCell::default(),
            poison: RefCell::default(),
            external_effects: RefCell::default(),
            relied_on: RefCell::default(),
        };
        let nodes = (0..deployment.nodes.len() as u16).map(NodeId);
        nodes
            .filter(|node| !deployment.is_added(*node))
            .for_each(|spare| deployment.serve_from(spare, NEVER));
        // The first decision of an autoscaler needs some measurements.
        let first_ns = |every_ns: u64| {
            every_ns / 2 + Periodic::Metrics.phase_ns(deployment.site.seed, every_ns)
        };
        let ids = (0..deployment.architecture.parts.len()).map(PartId);
        let controllers =
            ids.filter_map(|id| Some((id, Controller::new(&deployment, id, first_ns)?)));
        deployment.controllers.replace(controllers.collect());
        deployment
    }

    /// The number of requests, events and outbox rows that running nodes have yet to finish.
    pub fn unfinished(&self) -> usize {
        self.nodes.iter().map(|node| node.unfinished.get() + node.outbox_rows.get()).sum()
    }

    /// Says that the run is over, before its nodes are dropped.
    pub fn stop(&self, end_ns: u64) {
        self.end_ns.set(Some(end_ns));
    }

    /// Ends the measurements, and returns the calls and the usage of the nodes that have workers.
    pub fn finish(&self, end_ns: u64) -> (CallGraph, Vec<NodeUsage>) {
        let usage = self.nodes.iter().zip(0..).filter_map(|(node, index)| {
            let meter = node.meter.as_ref()?.replace(Meter::new(1, 0));
            // A replica that was never in service has no usage.
            Some(meter.finish(index, end_ns)).filter(|usage| usage.total.length_ns > 0)
        });
        let summary = |(index, part): (usize, &Part)| PartSummary {
            name: part.name.clone(),
            kind: part_type(&part.kind),
            nodes: part.nodes.clone(),
            is_public: self.architecture.entries.contains(&PartId(index)),
        };
        let relied_on = self.relied_on.take();
        let guesses = self.architecture.guesses.iter().zip(0..);
        let guesses = guesses.filter(|(guess, _)| relied_on.contains(&guess.place));
        let graph = CallGraph {
            guesses: guesses.map(|(_, position)| position).collect(),
            parts: self.architecture.parts.iter().enumerate().map(summary).collect(),
            calls: self.calls.take().into_values().collect(),
            spans: self.spans.take(),
            degraded_ns: self.degraded_ns.take(),
            retried_conflicts: self.retried_conflicts.take(),
            restraints: self.restraints.take(),
            deadlocks: self.deadlocks.take(),
            services: self.finish_services(),
        };
        (graph, usage.collect())
    }

    fn finish_services(&self) -> Vec<ServiceUsage> {
        let usage = |controller: Controller| {
            let cpu = controller
                .pods
                .iter()
                .filter_map(|pod| self.nodes[pod.node.index()].cpu.finish(pod.node));
            ServiceUsage { cpu: cpu.collect(), ..controller.usage }
        };
        let all = self.controllers.take().into_values().map(usage);
        all.filter(|usage| {
            !usage.scaled.is_empty() || !usage.kills.is_empty() || !usage.cpu.is_empty()
        })
        .collect()
    }

    pub(crate) fn part_of(&self, node: NodeId) -> PartId {
        self.nodes[node.index()].part
    }

    pub(crate) fn is_same_region(&self, one: NodeId, other: NodeId) -> bool {
        self.site.regions.get(one.index()) == self.site.regions.get(other.index())
    }

    pub(crate) fn has_load_ended(&self) -> bool {
        self.true_ns.get() >= self.site.load_ends_ns
    }

    /// Records the number of busy workers and of waiting requests that a node has from now on.
    pub(crate) fn measure_workers(&self, node: NodeId, busy: usize, waiting: usize) {
        if let Some(meter) = &self.nodes[node.index()].meter {
            meter.borrow_mut().set(self.true_ns.get(), busy, waiting);
        }
    }

    pub(crate) fn count_shed(&self, node: NodeId) {
        if let Some(meter) = &self.nodes[node.index()].meter {
            meter.borrow_mut().count_shed(self.true_ns.get());
        }
    }

    pub(crate) fn set_outbox_rows(&self, node: NodeId, count: usize) {
        self.nodes[node.index()].outbox_rows.set(count);
    }

    pub(crate) fn set_unfinished(&self, node: NodeId, count: usize) {
        self.nodes[node.index()].unfinished.set(count);
    }

    fn has_work(&self, node: NodeId) -> bool {
        self.nodes[node.index()].unfinished.get() > 0
    }

    /// Says that the process of a node has ended, and its work with it.
    pub(crate) fn forget_work(&self, node: NodeId) {
        self.measure_workers(node, 0, 0);
        self.set_unfinished(node, 0);
        self.set_outbox_rows(node, 0);
        self.nodes[node.index()].cpu.release();
    }

    pub(crate) fn set_backlog(&self, queue: NodeId, consumer: usize, events: usize) {
        self.nodes[queue.index()].backlogs[consumer].set(events);
    }

    /// The number of events that wait for the consumers of a service.
    fn backlog_of(&self, service: PartId) -> u64 {
        let mut events = 0;
        for part in &self.architecture.parts {
            let PartKind::Queue(queue) = &part.kind else { continue };
            let backlogs =
                queue.consumers.iter().zip(&self.nodes[usize::from(part.nodes.start)].backlogs);
            let own = backlogs.filter(|(consumer, _)| consumer.endpoint.part == service);
            events += own.map(|(_, backlog)| backlog.get() as u64).sum::<u64>();
        }
        events
    }

    /// Records that an operation goes on although one of its steps has failed.
    pub(crate) fn record_degraded(&self, operation: u64) {
        self.degraded_ns.borrow_mut().entry(operation).or_insert(self.true_ns.get());
    }

    /// Records that an operation repeats a step after a conflict.
    pub(crate) fn record_retried_conflict(&self, operation: u64) {
        self.retried_conflicts.borrow_mut().insert(operation);
    }

    /// Records a decision not to use a node.
    pub(crate) fn record_restraint(&self, caller: NodeId, callee: NodeId, reason: RestraintReason) {
        let restraint =
            Restraint { ns: self.true_ns.get(), caller: caller.0, callee: callee.0, reason };
        self.restraints.borrow_mut().push(restraint);
    }

    /// Records that a store has aborted a transaction to end a deadlock.
    pub(crate) fn record_deadlock(&self, store: NodeId) {
        self.deadlocks.borrow_mut().push((self.true_ns.get(), store.0));
    }

    /// Records a call that has just ended.
    pub(crate) fn record_call(&self, from: PartId, to: PartId, sample: CallSample) {
        self.with_log(from, to, |log| log.samples.push(sample));
    }

    /// Records a call whose caller no longer waits for it.
    pub(crate) fn record_abandoned_call(&self, from: PartId, to: PartId, start_ns: u64) {
        self.with_log(from, to, |log| log.abandoned_ns.push(start_ns));
    }

    /// Records that a key has had an effect on the run.
    pub(crate) fn rely_on(&self, place: GuessPlace) {
        self.relied_on.borrow_mut().insert(place);
    }

    fn with_log(&self, from: PartId, to: PartId, change: impl FnOnce(&mut CallLog)) {
        // Calls that only keep a relay or a consumer running are not measured.
        if let Some(log) = self.calls.borrow_mut().get_mut(&(from, to)) {
            change(log);
        }
    }
}

fn part_type(kind: &PartKind) -> PartType {
    match kind {
        PartKind::Balancer(_) => PartType::Balancer,
        PartKind::Service(_) => PartType::Service,
        PartKind::Cache(_) => PartType::Cache,
        PartKind::Queue(_) => PartType::Queue,
        PartKind::External { .. } => PartType::External,
        PartKind::Store(_) => PartType::Store,
        PartKind::Relay(_) => PartType::Relay,
    }
}
