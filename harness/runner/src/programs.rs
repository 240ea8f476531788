//! Executes a scenario on programs that speak Maelstrom's protocol, as nodes of the simulator.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use wrack_history::duration::{MILLISECOND, format};
use wrack_history::run::Phases;
use wrack_history::{History, SmolStr};
use wrack_maelstrom::{Member, Programs, SERVICES, Setup, adapted};
use wrack_scenario::Subject;
use wrack_sim::chance::Digest;
use wrack_sim::client::ClientPlan;
use wrack_sim::{LimitError, NodeId, Recording};

use crate::ending::Ending;
use crate::execute::{Execution, Order, Plan, Watch, cluster_of, phases};
use crate::simulation::{AnyEngine, Simulated, simulate};
use crate::system::{STALLED, members_folder};

/// With events that were later than this, times of the run prove nothing about the programs.
const LATE_NS_MAX: u64 = 500 * MILLISECOND;

/// Executes the order on the programs of its scenario.
pub(crate) fn on_programs(order: &Order<'_>) -> Execution {
    let Subject { system, .. } =
        order.scenario.subject.as_deref().expect("the scenario has these programs");
    let cluster = cluster_of(order);
    let entries: Vec<NodeId> = cluster.servers().collect();
    let mut plan = Plan::of(order, system.info(), &cluster, &entries);
    plan.config.names.extend(SERVICES.map(SmolStr::new_static));
    let Plan { config, clients, controller, mut observer, operations } = plan;
    let (names, servers) = (config.names.clone(), config.servers);
    // A result counts the services as clients, and derives the numbers of operations from this count.
    let others = (names.len() - servers) as u32;
    let clients = clients.into_iter().map(|plan| ClientPlan { clients: others, ..plan });
    let described = system.programs.as_ref().expect("its members are programs");
    let clients = clients.map(|plan| adapted(at_its_node(plan, order), order.scenario, described));
    let clients = clients.collect();
    let folder = members_folder(order);
    let setup = Setup { system: system.clone(), config, clients, folder };
    let mut programs = match Programs::start(setup, &mut observer) {
        Ok(programs) => programs,
        Err(why) => return Execution::nothing(names, servers, why),
    };
    programs.engine().expect_operations(operations);
    programs.engine().allow_events(order.scenario.budget.events);
    programs.engine().count_all_effects();
    let (late_ns, doubts) = (Rc::new(Cell::new(0)), Rc::new(RefCell::new(Vec::new())));
    let running = Running { programs, late_ns: Rc::clone(&late_ns), doubts: Rc::clone(&doubts) };
    let simulated = simulate(order, Box::new(running), (controller, observer), servers);
    let Simulated { delivered, ended_early, excess } = simulated;
    if let Some(LimitError::Outside(why)) = delivered.limit {
        return Execution::nothing(names, servers, system.secrets.mask(&why));
    }
    let Phases { heal_ns, quiet_end_ns, .. } = phases(order.scenario);
    let controller = delivered.controller;
    let late_ns = Some(late_ns.get()).filter(|late| *late > LATE_NS_MAX);
    Execution {
        is_settled: controller.is_settled(),
        faults: controller.nemesis.finish(&delivered.recording.effects),
        unsettled: controller.unsettled,
        recording: delivered.recording,
        phases: Phases { heal_ns, quiet_end_ns, end_ns: delivered.end_ns },
        clients: others,
        names,
        invariants: delivered.observer.invariants,
        samples: delivered.observer.samples.map(|(_, samples)| samples).unwrap_or_default(),
        limit: delivered.limit,
        doubts: excess.into_iter().chain(doubts.take()).collect(),
        ended_early,
        stalled: late_ns.map(|late| format!("{STALLED} {}", format(late))),
    }
}

/// A client of Maelstrom asks the same node for the whole run. If it left a node that a fault affects, all clients would
/// soon ask the one that answers alone, and later faults would have no effect. Final readers and explicit operations
/// choose their nodes themselves.
fn at_its_node(mut plan: ClientPlan, order: &Order<'_>) -> ClientPlan {
    let scenario = order.scenario;
    if scenario.operations.is_none() && plan.client < scenario.workload.clients {
        plan.entries = vec![plan.entries[plan.client as usize % plan.entries.len()]];
    }
    plan
}

struct Running {
    programs: Programs,
    late_ns: Rc<Cell<u64>>,
    doubts: Rc<RefCell<Vec<String>>>,
}

impl AnyEngine for Running {
    fn run(
        &mut self,
        until_ns: u64,
        controller: &mut Ending,
        observer: &mut Watch,
    ) -> Result<(), LimitError> {
        let outcome = self.programs.run(until_ns, controller, observer);
        self.late_ns.set(self.programs.late_ns_max());
        outcome
    }

    fn messages_sent(&self) -> u64 {
        self.programs.engine_ref().messages_sent()
    }

    fn now_ns(&self) -> u64 {
        self.programs.engine_ref().now_ns()
    }

    fn clock_offset_ns(&self, node: NodeId) -> i64 {
        self.programs.engine_ref().clock_offset_ns(node)
    }

    fn history(&self) -> &History {
        self.programs.engine_ref().history()
    }

    fn has_finished(&self, servers: usize) -> bool {
        let engine = self.programs.engine_ref();
        let mut clients = (servers as u16..).map_while(|index| engine.member(NodeId(index)));
        engine.open_operations() == 0
            && clients.all(|member| match member {
                Member::Client(client) => client.is_done(),
                Member::Program(_) | Member::Service(_) => true,
            })
    }

    fn keep_trace_within(&mut self, windows: Vec<(u64, u64)>) {
        self.programs.engine().keep_trace_within(windows);
    }

    fn reseed(&mut self, seed: u64) {
        self.programs.engine().reseed(seed);
    }

    fn finish(self: Box<Self>) -> Recording {
        self.doubts.replace(self.programs.doubts());
        let (recording, written) = self.programs.finish();
        // The trace has only the numbers of messages, and their contents must be equal, too.
        Recording { trace_hash: Digest::mix([recording.trace_hash, written, 0]), ..recording }
    }
}
