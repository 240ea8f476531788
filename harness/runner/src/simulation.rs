//! A run on the simulator, in three phases. First clients run operations, with faults
//! and then in a quiet period. Then pending work is completed. Finally, final reads record the
//! resulting state.

use wrack_engines::Delivered;
use wrack_history::History;
use wrack_history::duration::{SECOND, seconds};
use wrack_sim::{Design, Engine, LimitError, Member, NodeId, Recording};

use crate::early::{CHECK_EVERY_NS, Early};
use crate::ending::{Ending, Settled, final_reads_after_ns};
use crate::execute::{Order, Watch, phases};
use crate::memory::Memory;

/// The virtual time between two looks at the run, if nothing asks for more.
const STEP_NS: u64 = 10_000_000_000;
/// The interval at which the end of the second and third phase is checked.
const LAST_STEP_NS: u64 = 50_000_000;

pub(crate) struct Simulated {
    pub delivered: Delivered<Ending, Watch>,
    /// Whether it stopped early, because of an anomaly.
    pub ended_early: bool,
    /// The doubt if it needs too much memory or too many events.
    pub excess: Option<String>,
}

/// Takes a run through its phases.
pub(crate) fn simulate(
    order: &Order<'_>,
    mut engine: Box<dyn AnyEngine>,
    (controller, observer): (Ending, Watch),
    servers: usize,
) -> Simulated {
    let asked_until_ns = phases(order.scenario).quiet_end_ns + final_reads_after_ns(order.scenario);
    let step_ns = match order.frame {
        Some(frame) => frame.step_ns.max(1),
        None if order.early => CHECK_EVERY_NS,
        None => STEP_NS,
    };
    if let Some(frame) = order.frame {
        engine.keep_trace_within(frame.windows.clone());
    }
    let settled = controller.settled();
    let mut simulation = Simulation {
        engine,
        controller,
        observer,
        early: order.early_checker(),
        memory: Memory::new(order.scenario),
        events: Events { most: order.scenario.budget.events, length_ns: asked_until_ns },
        limit: None,
        excess: None,
        ended_early: false,
    };
    let mut branches = order.scenario.branches.iter().peekable();
    while simulation.continues() && simulation.engine.now_ns() < asked_until_ns {
        let now_ns = simulation.engine.now_ns();
        if let Some(branch) = branches.next_if(|branch| branch.at_ns <= now_ns) {
            simulation.engine.reseed(branch.seed);
            simulation.controller.nemesis.reseed(branch.seed);
        }
        let branches_ns = branches.peek().map_or(asked_until_ns, |branch| branch.at_ns);
        simulation.run((now_ns + step_ns).min(asked_until_ns).min(branches_ns));
        simulation.sample_clocks();
    }
    while simulation.continues() && settled.get().is_none() {
        simulation.run(simulation.engine.now_ns() + LAST_STEP_NS);
    }
    while simulation.continues() && !is_over(&*simulation.engine, servers, &settled) {
        simulation.run(simulation.engine.now_ns() + LAST_STEP_NS);
    }
    simulation.finish()
}

/// Whether the final reads have started, and are complete or have timed out.
pub(crate) fn is_over(engine: &dyn AnyEngine, servers: usize, settled: &Settled) -> bool {
    settled
        .get()
        .is_some_and(|until_ns| engine.now_ns() >= until_ns || engine.has_finished(servers))
}

/// The budget of events of a run, and the time for which it must last.
struct Events {
    most: u64,
    length_ns: u64,
}

impl Events {
    /// Before this time, many messages may be a storm, which the engine reports as an anomaly.
    const STEADY_NS: u64 = 3_600 * SECOND;

    /// The doubt if the messages alone would be twice the budget at the speed so far.
    fn excess(&self, messages: u64, now_ns: u64) -> Option<String> {
        let at_end = u128::from(messages) * u128::from(self.length_ns) / u128::from(now_ns.max(1));
        let is_clear = now_ns >= Self::STEADY_NS && messages >= self.most / 100;
        (is_clear && at_end > 2 * u128::from(self.most)).then(|| {
            format!(
                "the run would have about {at_end} messages, and its budget is {} `events`, so it \
                 was stopped at {}: shorten the phases",
                self.most,
                seconds(now_ns)
            )
        })
    }
}

/// A run in progress, and the conditions that can end it early.
struct Simulation {
    engine: Box<dyn AnyEngine>,
    controller: Ending,
    observer: Watch,
    early: Option<Early>,
    memory: Memory,
    events: Events,
    limit: Option<LimitError>,
    excess: Option<String>,
    ended_early: bool,
}

impl Simulation {
    fn continues(&self) -> bool {
        self.limit.is_none() && self.excess.is_none() && !self.ended_early
    }

    fn run(&mut self, until_ns: u64) {
        while self.continues() && self.engine.now_ns() < until_ns {
            let step_ns = until_ns.min(self.engine.now_ns() + self.memory.step_ns);
            self.limit = self.engine.run(step_ns, &mut self.controller, &mut self.observer).err();
            let messages = self.engine.messages_sent();
            self.excess = self
                .memory
                .excess(messages, step_ns)
                .or_else(|| self.events.excess(messages, step_ns));
        }
        self.ended_early =
            self.early.as_mut().is_some_and(|early| early.finds(self.engine.history()));
    }

    fn sample_clocks(&mut self) {
        let clocks = self.observer.samples.iter_mut().flat_map(|(_, samples)| &mut samples.clocks);
        for (points, node) in clocks.zip(0..) {
            points.push((self.engine.now_ns(), self.engine.clock_offset_ns(NodeId(node))));
        }
    }

    fn finish(self) -> Simulated {
        let Self { engine, controller, observer, limit, excess, ended_early, .. } = self;
        let end_ns = engine.now_ns();
        let recording = engine.finish();
        let delivered = Delivered { recording, controller, observer, end_ns, limit };
        Simulated { delivered, ended_early, excess }
    }
}

/// The engine of a run without the type of its design, so that the phases are compiled once.
pub(crate) trait AnyEngine {
    fn run(
        &mut self,
        until_ns: u64,
        controller: &mut Ending,
        observer: &mut Watch,
    ) -> Result<(), LimitError>;
    fn messages_sent(&self) -> u64;
    fn now_ns(&self) -> u64;
    fn clock_offset_ns(&self, node: NodeId) -> i64;
    fn history(&self) -> &History;
    /// Whether every client, with an index from `servers` on, has completed its operations.
    fn has_finished(&self, servers: usize) -> bool;
    fn keep_trace_within(&mut self, windows: Vec<(u64, u64)>);
    fn reseed(&mut self, seed: u64);
    fn finish(self: Box<Self>) -> Recording;
}

impl<D: Design> AnyEngine for Engine<Member<D>> {
    fn run(
        &mut self,
        until_ns: u64,
        controller: &mut Ending,
        observer: &mut Watch,
    ) -> Result<(), LimitError> {
        self.run(until_ns, controller, observer)
    }

    fn messages_sent(&self) -> u64 {
        self.messages_sent()
    }

    fn now_ns(&self) -> u64 {
        self.now_ns()
    }

    fn clock_offset_ns(&self, node: NodeId) -> i64 {
        self.clock_offset_ns(node)
    }

    fn history(&self) -> &History {
        self.history()
    }

    fn has_finished(&self, servers: usize) -> bool {
        let mut clients = (servers as u16..).map_while(|index| self.member(NodeId(index)));
        self.open_operations() == 0
            && clients.all(|member| match member {
                Member::Client(client) => client.is_done(),
                Member::Server(_) => true,
            })
    }

    fn keep_trace_within(&mut self, windows: Vec<(u64, u64)>) {
        self.keep_trace_within(windows);
    }

    fn reseed(&mut self, seed: u64) {
        self.reseed(seed);
    }

    fn finish(self: Box<Self>) -> Recording {
        Engine::finish(*self)
    }
}
