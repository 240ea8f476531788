//! The state of a replica that its own process, its callers and the platform share.
//!
//! There is one rule for a replica that stops, whatever the reason:
//!
//! ```text
//! decision ── `stop.delay` ──▶ takes no new requests or events ── finishes its work ──▶ exits
//!    ├─────── `discovery` ───▶ callers stop sending
//!    └─────── `stop.grace` ───────────────────────────────────────────────────────────▶ is killed
//! ```

use std::cell::Cell;

use wrack_architecture::{Part, Service};
use wrack_history::call_graph::RestraintReason;
use wrack_history::capacity::KillReason;
use wrack_sim::NodeId;

use super::Deployment;

pub(super) const NEVER: u64 = u64::MAX;

pub(super) struct ReplicaState {
    /// The position of its version among those of the architecture, unless it runs its part as written.
    pub version: Cell<Option<usize>>,
    /// From when it does work of its own. A spare replica is a process that nobody calls, and that does none.
    pub starts_ns: Cell<u64>,
    /// When its process last restarted, whether a fault or the platform had stopped it.
    pub rebooted_ns: Cell<Option<u64>>,
    /// Callers know it from the first time until the second one.
    joins_ns: Cell<u64>,
    leaves_ns: Cell<u64>,
    /// From when it takes no new events, and no new requests.
    pub events_end_ns: Cell<u64>,
    pub requests_end_ns: Cell<u64>,
    /// Whether a fault has told it to stop.
    is_signalled: Cell<bool>,
    /// Whether its host stays up while its process is down.
    pub has_live_host: Cell<bool>,
    pub readiness: Cell<ProbeResult>,
    pub liveness: Cell<ProbeResult>,
    /// Why its process has to be restarted.
    pub doom: Cell<Option<KillReason>>,
}

/// The verdict of a probe, and when the replica last answered it.
#[derive(Clone, Copy)]
pub(crate) struct ProbeResult {
    pub is_passing: bool,
    pub at_ns: u64,
}

impl ReplicaState {
    pub fn new(is_spare: bool) -> Self {
        let starts_ns = if is_spare { NEVER } else { 0 };
        Self {
            version: Cell::new(None),
            starts_ns: Cell::new(starts_ns),
            rebooted_ns: Cell::new(None),
            joins_ns: Cell::new(starts_ns),
            leaves_ns: Cell::new(NEVER),
            events_end_ns: Cell::new(NEVER),
            requests_end_ns: Cell::new(NEVER),
            is_signalled: Cell::new(false),
            has_live_host: Cell::new(false),
            readiness: Cell::new(ProbeResult { is_passing: !is_spare, at_ns: starts_ns }),
            liveness: Cell::new(ProbeResult { is_passing: true, at_ns: starts_ns }),
            doom: Cell::new(None),
        }
    }

    /// Callers learn at this time that it has joined. If they have not seen it leave yet, they never do.
    pub fn join_at(&self, now_ns: u64, known_ns: u64) {
        if !self.is_known(now_ns) {
            self.joins_ns.set(known_ns);
        }
        self.leaves_ns.set(NEVER);
    }

    pub fn leave_at(&self, known_ns: u64) {
        self.leaves_ns.update(|ns| ns.min(known_ns));
    }

    pub fn is_known(&self, now_ns: u64) -> bool {
        (self.joins_ns.get()..self.leaves_ns.get()).contains(&now_ns)
    }

    pub fn is_stopping(&self) -> bool {
        self.requests_end_ns.get() != NEVER
    }

    /// Forgets the verdicts on an earlier process.
    pub fn reset_probes(&self) {
        self.readiness.set(ProbeResult { is_passing: false, at_ns: NEVER });
        self.liveness.set(ProbeResult { is_passing: true, at_ns: NEVER });
        self.doom.set(None);
    }

    pub fn accept_work(&self) {
        self.events_end_ns.set(NEVER);
        self.requests_end_ns.set(NEVER);
    }
}

impl Deployment {
    pub(super) fn replica(&self, node: NodeId) -> &ReplicaState {
        &self.nodes[node.index()].replica
    }

    /// The part that a node runs, in its own version.
    pub(crate) fn part_at(&self, node: NodeId) -> &Part {
        match self.replica(node).version.get() {
            Some(position) => &self.architecture.versions[position].part,
            None => self.architecture.part(self.part_of(node)),
        }
    }

    /// Whether callers believe that a node serves.
    pub(crate) fn is_in_service(&self, node: NodeId) -> bool {
        self.replica(node).is_known(self.true_ns.get())
    }

    /// Whether the platform has added a node, which may still be starting.
    pub(crate) fn is_added(&self, node: NodeId) -> bool {
        self.replica(node).starts_ns.get() != NEVER
    }

    pub(crate) fn has_started(&self, node: NodeId) -> bool {
        self.replica(node).starts_ns.get() <= self.true_ns.get()
    }

    pub(crate) fn takes_events(&self, node: NodeId) -> bool {
        self.true_ns.get() < self.replica(node).events_end_ns.get()
    }

    pub(crate) fn takes_requests(&self, node: NodeId) -> bool {
        self.true_ns.get() < self.replica(node).requests_end_ns.get()
    }

    /// Begins the stop of a node that a fault has signalled, and returns for how long it goes on working; `None` if it has begun.
    pub(crate) fn signal(&self, node: NodeId) -> Option<u64> {
        let replica = self.replica(node);
        if replica.is_signalled.replace(true) {
            return None;
        }
        let now_ns = self.true_ns.get();
        let lifecycle = self.part_at(node).service().map(|service| &service.lifecycle);
        let delay_ns = lifecycle.and_then(|it| it.stop).map_or(0, |stop| stop.delay_ns);
        replica.events_end_ns.update(|ns| ns.min(now_ns + delay_ns));
        replica.requests_end_ns.update(|ns| ns.min(now_ns + delay_ns));
        lifecycle.inspect(|lifecycle| replica.leave_at(now_ns + lifecycle.discovery_ns));
        Some(delay_ns)
    }

    /// Says that the process of a node begins again after it has ended.
    pub(crate) fn reboot(&self, node: NodeId) {
        let replica = self.replica(node);
        replica.has_live_host.set(false);
        replica.rebooted_ns.set(Some(self.true_ns.get()));
        replica.reset_probes();
        if !replica.is_signalled.take() || !self.is_added(node) {
            return;
        }
        replica.accept_work();
        // With a readiness probe, the platform decides when it is back.
        if let Some(Service { start_ns, lifecycle, .. }) = self.part_at(node).service()
            && lifecycle.readiness.is_none()
        {
            let now_ns = self.true_ns.get();
            replica.join_at(now_ns, now_ns + start_ns + lifecycle.discovery_ns);
        }
    }

    pub(crate) fn report_readiness(&self, node: NodeId, is_passing: bool) {
        let result = ProbeResult { is_passing, at_ns: self.true_ns.get() };
        if self.replica(node).readiness.replace(result).is_passing && !is_passing {
            self.record_restraint(node, node, RestraintReason::Readiness);
        }
    }

    pub(crate) fn report_liveness(&self, node: NodeId, is_passing: bool) {
        self.replica(node).liveness.set(ProbeResult { is_passing, at_ns: self.true_ns.get() });
    }

    /// Asks the platform to kill a node, and to start it again.
    pub(crate) fn doom(&self, node: NodeId, reason: KillReason) {
        self.replica(node).doom.set(Some(reason));
    }
}
