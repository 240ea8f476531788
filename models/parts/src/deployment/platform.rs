//! What operators and controllers change in a running architecture: its replicas, and their workers.

use wrack_sim::engine::WorkerReading;
use wrack_sim::network::FaultHandle;
use wrack_sim::platform::{Platform, Rollout};
use wrack_sim::{NodeId, World};

use super::Deployment;
use super::controller::Controller;

impl Deployment {
    pub(crate) fn is_drained(&self, node: NodeId) -> bool {
        self.nodes[node.index()].drains.get() > 0
    }

    /// Counts a call that has avoided a drained replica.
    pub(crate) fn count_moved(&self, node: NodeId) {
        self.nodes[node.index()].calls_moved.update(|count| count + 1);
    }

    /// The current number of a node's workers; unlimited if absent.
    pub(crate) fn workers(&self, node: NodeId) -> Option<u32> {
        self.nodes[node.index()].workers.get()
    }

    pub(super) fn adopt_workers_of_version(&self, id: NodeId) {
        let node = &self.nodes[id.index()];
        node.workers.set(self.part_at(id).admission.workers);
        if let Some((meter, workers)) = node.meter.as_ref().zip(node.workers.get()) {
            meter.borrow_mut().resize(self.true_ns.get(), workers);
        }
    }

    /// Keeps a node from doing and measuring work until this time.
    pub(super) fn serve_from(&self, node: NodeId, starts_ns: u64) {
        self.replica(node).starts_ns.set(starts_ns);
        if let Some(meter) = &self.nodes[node.index()].meter {
            meter.borrow_mut().suspend(self.true_ns.get(), starts_ns);
        }
    }

    /// Changes the controller of a node's service, and lets it act.
    fn direct(&self, node: NodeId, world: &mut dyn World, change: impl FnOnce(&mut Controller)) {
        self.true_ns.set(world.now_ns());
        if let Some(controller) = self.controllers.borrow_mut().get_mut(&self.part_of(node)) {
            change(controller);
            controller.act(self, world);
        }
    }

    /// The number of replicas that the service of a node would want after a change.
    fn wanted_after(&self, node: NodeId, by: i64) -> Option<usize> {
        let replicas = self.part_at(node).service()?.replicas;
        let wanted = self.controllers.borrow()[&self.part_of(node)].wanted;
        Some(wanted.saturating_add_signed(by as isize).clamp(replicas.min, replicas.max))
    }
}

impl Platform for Deployment {
    fn next_ns(&self) -> Option<u64> {
        self.controllers.borrow().values().filter_map(|controller| controller.next_ns).min()
    }

    fn act(&self, world: &mut dyn World) {
        let now_ns = world.now_ns();
        self.true_ns.set(now_ns);
        for controller in self.controllers.borrow_mut().values_mut() {
            if controller.next_ns.is_some_and(|ns| ns <= now_ns) {
                controller.act(self, world);
            }
        }
    }

    fn is_spare(&self, node: NodeId) -> bool {
        let is_unused = |controller: &Controller| {
            controller.pods.iter().any(|pod| pod.node == node && !pod.is_active())
        };
        let part = self.nodes.get(node.index()).map(|node| node.part);
        part.is_some_and(|part| self.controllers.borrow().get(&part).is_some_and(is_unused))
    }

    fn replicas_to_scale(&self, node: NodeId, by: i64) -> Vec<NodeId> {
        let Some(wanted) = self.wanted_after(node, by) else { return Vec::new() };
        self.controllers.borrow()[&self.part_of(node)].difference(wanted)
    }

    fn scale(&self, node: NodeId, by: i64, world: &mut dyn World) {
        if let Some(wanted) = self.wanted_after(node, by) {
            self.direct(node, world, |controller| controller.wanted = wanted);
        }
    }

    fn roll_out(
        &self,
        nodes: &[NodeId],
        version: Option<&str>,
        rollout: Rollout,
        world: &mut dyn World,
    ) {
        self.direct(nodes[0], world, |controller| {
            let mut versions = self.architecture.versions.iter();
            let version = versions
                .position(|one| one.id == controller.part && Some(one.name.as_str()) == version);
            if version.is_some() {
                self.replaced_versions.borrow_mut().push((nodes[0], controller.version));
                controller.version = version;
            }
            controller.rollout = Some(rollout);
            controller.pods.iter_mut().for_each(|pod| pod.is_outdated = nodes.contains(&pod.node));
        });
    }

    fn roll_back(&self, rollout: Rollout, world: &mut dyn World) -> Vec<NodeId> {
        let Some((node, version)) = self.replaced_versions.borrow_mut().pop() else {
            return Vec::new();
        };
        let mut nodes = Vec::new();
        self.direct(node, world, |controller| {
            controller.version = version;
            controller.rollout = Some(rollout);
            for pod in &mut controller.pods {
                pod.is_outdated =
                    pod.is_active() && self.replica(pod.node).version.get() != version;
                nodes.extend(pod.is_outdated.then_some(pod.node));
            }
        });
        nodes
    }

    fn is_rolling_out(&self, action: FaultHandle) -> bool {
        self.controllers
            .borrow()
            .values()
            .any(|controller| controller.rollout.is_some_and(|it| it.action == action))
    }

    fn halt(&self, action: FaultHandle) {
        let mut controllers = self.controllers.borrow_mut();
        let own = controllers
            .values_mut()
            .filter(|controller| controller.rollout.is_some_and(|it| it.action == action));
        own.for_each(Controller::halt);
    }

    fn watch_exit(&self, node: NodeId) {
        self.replica(node).has_live_host.set(true);
    }

    fn begin_drain(&self, node: NodeId) {
        if self.architecture.part(self.part_of(node)).service().is_some() {
            self.nodes[node.index()].drains.update(|count| count + 1);
        }
    }

    fn end_drain(&self, node: NodeId) {
        self.nodes[node.index()].drains.update(|count| count.saturating_sub(1));
    }

    fn calls_moved(&self, node: NodeId) -> u64 {
        self.nodes[node.index()].calls_moved.get()
    }

    fn add_workers(&self, node: NodeId, workers: u32, now_ns: u64) -> bool {
        let node = &self.nodes[node.index()];
        let (Some(before), Some(meter)) = (node.workers.get(), &node.meter) else { return false };
        let workers = before.saturating_add(workers);
        node.workers.set(Some(workers));
        meter.borrow_mut().resize(now_ns, workers);
        true
    }

    fn read_workers(&self, node: NodeId, now_ns: u64) -> Option<WorkerReading> {
        let node = &self.nodes[node.index()];
        let meter = node.meter.as_ref().filter(|_| node.replica.starts_ns.get() <= now_ns);
        let mut reading = meter.map(|meter| meter.borrow_mut().read(now_ns));
        if let Some(events) = node.backlogs.iter().map(|backlog| backlog.get()).max() {
            reading.get_or_insert_default().waiting += events as u64;
        }
        reading
    }
}
