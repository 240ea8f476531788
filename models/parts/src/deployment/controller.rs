//! Keeps the wanted number of replicas of one service running, and replaces them in a rollout.
//!
//! ```text
//! Spare ──▶ Down ──▶ Up ──▶ Stopping ──▶ Spare
//!            ▲───────┘ killed for its load
//! ```
//! Source: the rolling update of Kubernetes' Deployment controller, and the restart policy of its kubelet.

use wrack_architecture::{Lifecycle, PartId, Probe, ProbeDepth, Service};
use wrack_history::capacity::{Kill, KillReason, ServiceUsage};
use wrack_history::duration::{MILLISECOND, MINUTE, SECOND};
use wrack_history::{Setting, Settings, Value};
use wrack_sim::client::DRAIN;
use wrack_sim::network::FaultHandle;
use wrack_sim::platform::Rollout;
use wrack_sim::world::TailChance;
use wrack_sim::{Control, NodeId, World};

use super::Deployment;
use super::autoscaler::{AutoscalerState, Load};
use super::replica::{NEVER, ProbeResult};

/// How often it looks at replicas whose state can change by itself.
const LOOK_NS: u64 = 100 * MILLISECOND;
/// How long a replica of a service without `stop` is drained in a rollout.
const DRAIN_NS: u64 = 5 * SECOND;
/// How long such a replica still accepts the calls that were under way when it was removed.
const STRAGGLERS_NS: u64 = SECOND;
const BACKOFF_NS_MAX: u64 = 5 * MINUTE;

pub(super) struct Controller {
    pub part: PartId,
    pub wanted: usize,
    /// The version that new replicas get.
    pub version: Option<usize>,
    pub rollout: Option<Rollout>,
    pub pods: Vec<Pod>,
    autoscaler: Option<AutoscalerState>,
    /// When it has to look again.
    pub next_ns: Option<u64>,
    pub usage: ServiceUsage,
}

/// A node, as the place for one replica after the other.
pub(super) struct Pod {
    pub node: NodeId,
    stage: Stage,
    /// Whether the current rollout has to replace it.
    pub is_outdated: bool,
    /// Since when callers may use it.
    ready_ns: Option<u64>,
    /// Since when a fault has kept it down.
    lost_ns: Option<u64>,
    kills: u32,
    /// Stands for what the platform itself does to the node.
    own: Option<FaultHandle>,
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Spare,
    Down { until_ns: u64, held_by: FaultHandle },
    Up,
    Stopping { kill_ns: u64 },
}

/// One look at the replicas.
struct Look<'a> {
    deployment: &'a Deployment,
    world: &'a mut dyn World,
    now_ns: u64,
}

impl Controller {
    /// `first_ns` is the time of the autoscaler's first decision.
    pub fn new(
        deployment: &Deployment,
        id: PartId,
        first_ns: impl FnOnce(u64) -> u64,
    ) -> Option<Self> {
        let part = deployment.architecture.part(id);
        let service = part.service()?;
        let pod = |node| {
            let is_spare = part.starts_as_spare(node);
            Pod {
                node: NodeId(node),
                stage: if is_spare { Stage::Spare } else { Stage::Up },
                is_outdated: false,
                ready_ns: (!is_spare).then_some(0),
                lost_ns: None,
                kills: 0,
                own: None,
            }
        };
        let wanted = service.replicas.initial;
        let autoscaler = service.lifecycle.autoscaler;
        Some(Self {
            part: id,
            wanted,
            version: None,
            rollout: None,
            pods: part.nodes.clone().map(pod).collect(),
            autoscaler: autoscaler
                .map(|it| AutoscalerState::new(it, wanted, first_ns(it.every_ns))),
            next_ns: (autoscaler.is_some() || is_watched(service)).then_some(LOOK_NS),
            usage: ServiceUsage {
                name: part.name.clone(),
                replicas: wanted as u32,
                ..ServiceUsage::default()
            },
        })
    }

    /// The replicas that it would start or stop to have this many.
    pub fn difference(&self, wanted: usize) -> Vec<NodeId> {
        let (active, others): (Vec<_>, Vec<_>) = self.pods.iter().partition(|pod| pod.is_active());
        let added = others.into_iter().take(wanted.saturating_sub(self.wanted));
        let removed = active.len().saturating_sub(self.wanted.saturating_sub(wanted));
        added.chain(active.into_iter().skip(removed)).map(|pod| pod.node).collect()
    }

    pub fn act(&mut self, deployment: &Deployment, world: &mut dyn World) {
        let now_ns = world.now_ns();
        let look = &mut Look { deployment, world, now_ns };
        self.autoscale(look);
        loop {
            for pod in &mut self.pods {
                let action = self.rollout.filter(|_| pod.is_outdated).map(|it| it.action);
                self.usage.kills.extend(pod.advance(action, look));
            }
            if !self.stop_one(look) && !self.start_one(look) {
                break;
            }
        }
        let ready = self.pods.iter().filter(|pod| pod.ready_ns.is_some()).count();
        if ready >= self.wanted && self.pods.iter().all(|pod| !pod.is_outdated) {
            self.rollout = None;
        }
        self.next_ns = self.next_look_ns(look);
    }

    pub fn halt(&mut self) {
        self.rollout = None;
        self.pods.iter_mut().for_each(|pod| pod.is_outdated = false);
    }

    fn service<'a>(&self, look: &Look<'a>) -> &'a Service {
        look.deployment
            .architecture
            .part(self.part)
            .service()
            .expect("only services have a controller")
    }

    fn autoscale(&mut self, look: &Look<'_>) {
        let replicas = self.service(look).replicas;
        let is_due = |it: &&mut AutoscalerState| it.next_ns <= look.now_ns;
        let Some(autoscaler) = self.autoscaler.as_mut().filter(is_due) else { return };
        let cpu_ns = self.pods.iter().map(|pod| look.deployment.cpu_used_ns(pod.node)).sum();
        let load = Load { cpu_ns, backlog: look.deployment.backlog_of(self.part) };
        let wanted =
            autoscaler.decide(look.now_ns, self.wanted, &load).clamp(replicas.min, replicas.max);
        if wanted != self.wanted && !look.deployment.has_load_ended() {
            self.wanted = wanted;
            self.usage.scaled.push((look.now_ns, wanted as u32));
        }
    }

    /// The replicas that a rollout can add, and those that it can do without.
    fn limits(&self, look: &Look<'_>) -> [usize; 2] {
        self.service(look).lifecycle.rollout.map_or([0, 1], |pace| pace.limits(self.wanted))
    }

    /// How long a new replica must be ready before it counts as available.
    fn min_ready_ns(&self, look: &Look<'_>) -> u64 {
        let own_ns = self.service(look).lifecycle.rollout.map_or(0, |pace| pace.min_ready_ns);
        self.rollout.map_or(0, |rollout| rollout.gap_ns).max(own_ns)
    }

    /// Stops a replica that is one too many, or else an outdated one if enough others are available. Unready replicas go first.
    fn stop_one(&mut self, look: &mut Look<'_>) -> bool {
        let min_ready_ns = self.min_ready_ns(look);
        let is_available =
            |pod: &&Pod| pod.ready_ns.is_some_and(|ns| ns == 0 || ns + min_ready_ns <= look.now_ns);
        let active = self.pods.iter().filter(|pod| pod.is_active());
        let (outdated, current): (Vec<_>, Vec<_>) = active.partition(|pod| pod.is_outdated);
        let [_, unavailable] = self.limits(look);
        let left = outdated.len() + current.iter().copied().filter(is_available).count();
        let chosen = if current.len() > self.wanted {
            current.into_iter().max_by_key(|pod| pod.ready_ns.is_none())
        } else {
            let has_enough = left > self.wanted.saturating_sub(unavailable);
            outdated.into_iter().min_by_key(|pod| pod.ready_ns.is_some()).filter(|_| has_enough)
        };
        let Some(node) = chosen.map(|pod| pod.node) else { return false };
        let pod = self.pods.iter_mut().find(|pod| pod.node == node).expect("it was chosen");
        pod.stop(self.rollout.filter(|_| pod.is_outdated), look);
        true
    }

    /// Starts a replica if one is missing, on a node that callers have forgotten.
    fn start_one(&mut self, look: &mut Look<'_>) -> bool {
        let count =
            |is_meant: &dyn Fn(&Pod) -> bool| self.pods.iter().filter(|pod| is_meant(pod)).count();
        let current = count(&|pod| pod.is_active() && !pod.is_outdated);
        // Kubernetes does not wait for a replica that is stopping. A plain restart does.
        let waits = self.service(look).lifecycle.rollout.is_none();
        let outdated = count(&|pod| pod.is_outdated && (waits || pod.is_active()));
        let [surge, _] = self.limits(look);
        if current >= self.wanted || current + outdated >= self.wanted + surge {
            return false;
        }
        let is_free =
            |pod: &&mut Pod| pod.stage == Stage::Spare && !look.deployment.is_in_service(pod.node);
        let Some(pod) = self.pods.iter_mut().find(is_free) else { return false };
        pod.start(self.version, self.rollout, look);
        true
    }

    fn next_look_ns(&self, look: &Look<'_>) -> Option<u64> {
        let min_ready_ns = self.min_ready_ns(look);
        let planned = self.pods.iter().filter_map(|pod| match pod.stage {
            Stage::Down { until_ns: ns, .. } | Stage::Stopping { kill_ns: ns } => Some(ns),
            Stage::Up => {
                Some(pod.ready_ns.map_or(look.deployment.replica(pod.node).starts_ns.get(), |ns| {
                    ns + min_ready_ns
                }))
            }
            Stage::Spare => None,
        });
        let ready = self.pods.iter().filter(|pod| pod.ready_ns.is_some()).count();
        let is_changing = self.rollout.is_some()
            || ready < self.wanted
            || self.pods.iter().any(|pod| matches!(pod.stage, Stage::Stopping { .. }));
        let is_watching = self.pods.iter().any(|pod| is_watched(look.service(pod.node)));
        let regular = (is_changing || is_watching).then_some(look.now_ns + LOOK_NS);
        let decision = self.autoscaler.as_ref().map(|autoscaler| autoscaler.next_ns);
        planned.chain(regular).chain(decision).filter(|ns| *ns > look.now_ns && *ns != NEVER).min()
    }
}

/// Whether the replicas of a service can become unready, or need a restart, without any action.
fn is_watched(Service { lifecycle, lease, .. }: &Service) -> bool {
    lifecycle.readiness.is_some()
        || lifecycle.can_kill()
        || lease.is_some() && lifecycle.stop.is_some()
}

impl<'a> Look<'a> {
    fn service(&self, node: NodeId) -> &'a Service {
        self.deployment.part_at(node).service().expect("only services have a controller")
    }

    /// A hung process reports nothing, which counts as failed probes unless they only open a connection.
    fn passes(&self, probe: &Probe, result: ProbeResult) -> bool {
        let is_silent = self.now_ns.saturating_sub(result.at_ns) > probe.detection_ns();
        result.is_passing && !(is_silent && probe.depth == ProbeDepth::Worker)
    }
}

impl Pod {
    pub fn is_active(&self) -> bool {
        matches!(self.stage, Stage::Down { .. } | Stage::Up)
    }

    fn own(&mut self, look: &mut Look<'_>) -> FaultHandle {
        *self.own.get_or_insert_with(|| look.world.open_fault())
    }

    /// A fresh spare of the right version only has to be called. Any other start needs a new process.
    fn start(&mut self, version: Option<usize>, rollout: Option<Rollout>, look: &mut Look<'_>) {
        let replica = look.deployment.replica(self.node);
        let is_other_version = replica.version.replace(version) != version;
        if is_other_version {
            look.deployment.adopt_workers_of_version(self.node);
        }
        replica.accept_work();
        self.kills = 0;
        match rollout {
            Some(rollout) => self.take_down(rollout.action, rollout.down_ns, look),
            None if is_other_version => {
                let own = self.own(look);
                self.take_down(own, 0, look);
            }
            None => self.bring_up(look),
        }
    }

    fn take_down(&mut self, held_by: FaultHandle, ns: u64, look: &mut Look<'_>) {
        if look.world.is_up(self.node) {
            look.world.refuse_connections(held_by, self.node);
        }
        look.world.crash(held_by, self.node, TailChance::default());
        self.stage = Stage::Down { until_ns: look.now_ns.saturating_add(ns), held_by };
    }

    fn bring_up(&mut self, look: &mut Look<'_>) {
        let starts_ns = look.now_ns.saturating_add(look.service(self.node).start_ns).min(NEVER - 1);
        look.deployment.serve_from(self.node, starts_ns);
        look.deployment.replica(self.node).reset_probes();
        self.stage = Stage::Up;
    }

    fn stop(&mut self, rollout: Option<Rollout>, look: &mut Look<'_>) {
        let lifecycle = &look.service(self.node).lifecycle;
        let drained = |ns| [0, ns, ns];
        let times = match (rollout.map(|rollout| rollout.drain_ns), lifecycle.stop) {
            (Some(Some(drain_ns)), _) => drained(drain_ns),
            (_, Some(stop)) => [stop.delay_ns, stop.delay_ns, stop.grace_ns],
            (Some(None), None) => drained(DRAIN_NS),
            (None, None) => [0, lifecycle.discovery_ns + STRAGGLERS_NS, NEVER],
        };
        let [events_end_ns, requests_end_ns, mut kill_ns] =
            times.map(|ns| look.now_ns.saturating_add(ns));
        let replica = look.deployment.replica(self.node);
        replica.events_end_ns.set(events_end_ns);
        replica.requests_end_ns.set(requests_end_ns);
        if let Stage::Down { held_by, .. } = self.stage {
            look.world.release(held_by, self.node);
            kill_ns = look.now_ns;
        }
        self.stage = Stage::Stopping { kill_ns };
        self.set_ready(false, look);
    }

    /// Does what is due. `action` is the rollout that replaces it.
    fn advance(&mut self, action: Option<FaultHandle>, look: &mut Look<'_>) -> Option<Kill> {
        let Look { deployment, now_ns, .. } = *look;
        let node = self.node;
        let killed = |reason| Kill { node: node.0, ns: now_ns, reason };
        match self.stage {
            Stage::Spare => None,
            // The final reads need all replicas, whatever their back-off.
            Stage::Down { until_ns, held_by }
                if until_ns <= now_ns || deployment.has_load_ended() =>
            {
                look.world.release(held_by, node);
                self.bring_up(look);
                None
            }
            Stage::Down { .. } => None,
            Stage::Up => {
                let reason = self.reason_to_kill(look);
                let is_ready = reason.is_none() && self.is_ready(look);
                self.set_ready(is_ready, look);
                let reason = reason?;
                let own = self.own(look);
                self.take_down(own, backoff_ns(self.kills), look);
                self.kills += 1;
                Some(killed(reason))
            }
            Stage::Stopping { kill_ns } => {
                let has_work = deployment.has_work(node);
                if now_ns < kill_ns && (has_work || deployment.takes_requests(node)) {
                    return None;
                }
                // Its successor is an idle process, which refuses calls.
                let by = action.unwrap_or_else(|| self.own(look));
                self.take_down(by, 0, look);
                look.world.release(by, node);
                deployment.serve_from(node, NEVER);
                self.stage = Stage::Spare;
                self.is_outdated = false;
                has_work.then(|| killed(KillReason::Grace))
            }
        }
    }

    fn reason_to_kill(&self, look: &Look<'_>) -> Option<KillReason> {
        if !look.world.is_up(self.node) || look.deployment.has_load_ended() {
            return None;
        }
        let replica = look.deployment.replica(self.node);
        let Service { lifecycle, start_ns, .. } = look.service(self.node);
        let restarts_ns = replica.rebooted_ns.get().map_or(0, |ns| ns.saturating_add(*start_ns));
        let left_ns = replica.starts_ns.get().max(restarts_ns).saturating_sub(look.now_ns);
        let is_late = left_ns > 0
            && lifecycle.start_ns_max.is_some_and(|ns| start_ns.saturating_sub(left_ns) >= ns);
        let probe = lifecycle.liveness.as_ref();
        let has_failed = probe.is_some_and(|probe| !look.passes(probe, replica.liveness.get()));
        replica
            .doom
            .take()
            .or(is_late.then_some(KillReason::Start))
            .or(has_failed.then_some(KillReason::Liveness))
    }

    /// Without a readiness probe, the platform does not notice what faults do to a replica.
    fn is_ready(&mut self, look: &Look<'_>) -> bool {
        let replica = look.deployment.replica(self.node);
        let is_up = look.world.is_up(self.node);
        self.lost_ns = (!is_up).then(|| self.lost_ns.unwrap_or(look.now_ns));
        let was_ready = self.ready_ns.is_some();
        match (&look.service(self.node).lifecycle.readiness, self.lost_ns) {
            (None, _) => was_ready || is_up && look.deployment.has_started(self.node),
            (Some(probe), None) => {
                !replica.is_stopping() && look.passes(probe, replica.readiness.get())
            }
            (Some(_), Some(ns)) => {
                was_ready
                    && !replica.has_live_host.get()
                    && look.now_ns < ns + Lifecycle::HOST_TIMEOUT_NS
            }
        }
    }

    fn set_ready(&mut self, is_ready: bool, look: &mut Look<'_>) {
        if is_ready == self.ready_ns.is_some() {
            return;
        }
        self.ready_ns = is_ready.then_some(look.now_ns);
        let replica = look.deployment.replica(self.node);
        let known_ns = look.now_ns + look.service(self.node).lifecycle.discovery_ns;
        if is_ready {
            replica.join_at(look.now_ns, known_ns);
        } else {
            replica.leave_at(known_ns);
        }
        if look.deployment.architecture.entries.contains(&look.deployment.part_of(self.node)) {
            self.tell_users(is_ready, look);
        }
    }

    fn tell_users(&mut self, is_ready: bool, look: &mut Look<'_>) {
        let own = self.own(look);
        let nodes = Setting::Value(Value::list([Value::Integer(self.node.0.into())]));
        let control = Control {
            name: DRAIN,
            settings: Settings::default().with("nodes", nodes),
            is_over: false,
        };
        for client in
            (look.world.servers()..look.world.names().len()).map(|index| NodeId(index as u16))
        {
            if is_ready {
                look.world.end_control(own, client);
            } else {
                look.world.control(own, client, control.clone());
            }
        }
    }
}

/// The wait before a replica that has been killed this many times before starts again.
fn backoff_ns(kills: u32) -> u64 {
    kills.checked_sub(1).map_or(0, |doublings| {
        (Lifecycle::RESTART_BACKOFF_NS << doublings.min(8)).min(BACKOFF_NS_MAX)
    })
}
