//! The interface behind which everything stands that Wrack tests: a design, a tokio service,
//! programs for Maelstrom, or a running system.
//!
//! A driver starts from a [`Start`], or refuses to. It knows nothing of the phases of a run:
//! `drive` of the runner decides how far it advances, when its final reads begin, and when it stops.

mod doubt;
mod transfer;

use std::cell::RefCell;
use std::rc::Rc;

pub use doubt::Doubt;
pub use transfer::{End, Transfer};
use wrack_history::History;
use wrack_history::capacity::Capacity;
use wrack_history::event::{Event, LogLine};
pub use wrack_history::refusal::Refusal;
use wrack_redaction::Redactor;

use crate::client::ClientPlan;
use crate::design::Reconfigurations;
use crate::engine::EVENTS_MAX;
use crate::{Controller, Engine, EngineConfig, Node, NodeId, Observer, Recording, World};

/// What every driver starts from.
pub struct Start {
    /// The seed, the names of members and clients, and their links and disks without faults.
    pub config: EngineConfig,
    /// The operations of the clients, in the order of their names.
    pub clients: Vec<ClientPlan>,
    /// Acts on the driver's [`World`] when a fault is due, and after each fact that it watches.
    pub nemesis: Rc<RefCell<dyn Controller>>,
    /// Receives all facts in order, at the latest when the driver stops.
    pub observer: Rc<RefCell<dyn Observer>>,
    /// The windows of time in which the trace is kept; all of the run if absent.
    pub windows: Option<Vec<(u64, u64)>>,
    /// The maximum number of events of a simulator.
    pub events_max: u64,
    /// The number of operations for which to reserve memory.
    pub operations: usize,
    /// The nodes whose capacity is limited.
    pub capacities: Vec<(NodeId, Capacity)>,
    /// When the clients of the workload stop.
    pub load_ends_ns: u64,
    /// The settings that operators change while it runs.
    pub reconfigurations: Reconfigurations,
    /// Whether a simulator also collects logs, link traffic and sync times.
    pub is_monitored: bool,
    /// Which requests of simulated clients share a connection, and so arrive in order.
    pub connections: Connections,
    /// The first server that calls others as a client does, in an architecture.
    pub first_caller: Option<usize>,
}

/// What has an ordered connection of its own between a simulated client and a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Connections {
    /// The client, for all its sessions.
    PerClient,
    /// Each session, which keeps its connection after a timeout.
    PerSession,
    /// Each attempt, because a session has one request in flight and reconnects after a timeout.
    PerAttempt,
}

impl Start {
    /// A run without plans of clients, faults and observers.
    pub fn of(config: EngineConfig) -> Self {
        Self {
            config,
            clients: Vec::new(),
            nemesis: Rc::new(RefCell::new(())),
            observer: Rc::new(RefCell::new(())),
            windows: None,
            events_max: EVENTS_MAX,
            operations: 0,
            capacities: Vec::new(),
            load_ends_ns: 0,
            reconfigurations: Reconfigurations::default(),
            is_monitored: false,
            connections: Connections::PerClient,
            first_caller: None,
        }
    }

    /// Sets the limits and the windows of an engine that has booted.
    pub fn configure<N: Node>(&self, engine: &mut Engine<N>) {
        engine.expect_operations(self.operations);
        engine.allow_events(self.events_max);
        for (node, capacity) in &self.capacities {
            engine.limit_capacity(*node, capacity.clone(), self.load_ends_ns);
        }
        if self.connections != Connections::PerClient {
            engine.separate_sessions(self.connections == Connections::PerAttempt);
        }
        if let Some(first_caller) = self.first_caller {
            engine.let_servers_call(first_caller);
        }
        if let Some(windows) = &self.windows {
            engine.keep_trace_within(windows.clone());
        }
        if self.is_monitored {
            engine.start_monitor();
        }
    }
}

/// What is tested, from its start to its stop. Times are nanoseconds since the run began.
pub trait Driver {
    /// The time up to which it has advanced.
    fn now_ns(&self) -> u64;

    /// Lets members, clients and the nemesis do what is due before this time.
    ///
    /// Errors: why the run cannot go on.
    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt>;

    /// Applies a fault now, between two advances.
    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World));

    /// The work for which the final reads should wait, after the clients have stopped.
    fn pending(&mut self) -> Pending {
        let mut work = Vec::new();
        self.apply(&mut |world| work = world.under_way());
        if work.is_empty() { Pending::Nothing } else { Pending::Open(Doubt::Pending(work)) }
    }

    /// Makes the final reads, unless clients of the [`Start`] make them.
    ///
    /// Errors: why they do not show the final state.
    fn read_finally(&mut self) -> Result<(), Doubt> {
        Ok(())
    }

    /// Whether every client has completed its operations.
    fn has_finished(&self) -> bool;

    /// Its simulator, if it has one that can be looked into while it runs.
    fn simulator(&mut self) -> Option<&mut dyn Simulator> {
        None
    }

    /// Ends the run. Operations that are still open end `info`.
    fn stop(self: Box<Self>) -> Stopped;
}

/// The work for which final reads should wait.
#[derive(Debug)]
pub enum Pending {
    /// They can begin.
    Nothing,
    /// Work that ends at a time limit of its own, such as a request to a real system.
    Bounded,
    /// Work that may never end, as the doubt about a run that does not wait for it.
    Open(Doubt),
}

/// What a driver has seen.
pub struct Stopped {
    /// Operations, facts and messages.
    pub recording: Recording,
    /// What Wrack observed of real programs.
    pub events: Vec<Event>,
    /// The lines that members logged during the run, in order of time.
    pub logs: Vec<LogLine>,
    /// What hosts have sent to each other, if that was kept.
    pub transfers: Vec<Transfer>,
    /// Reasons why a valid verdict would be wrong.
    pub doubts: Vec<Doubt>,
    /// The longest time by which this machine kept an event waiting; 0 in virtual time.
    pub late_ns: u64,
    /// When the run ended.
    pub end_ns: u64,
    /// Knows the secrets that clients have received. The other fields still contain them.
    pub redactor: Redactor,
}

impl Stopped {
    /// A run in virtual time, without logs and doubts.
    pub fn new(recording: Recording, end_ns: u64) -> Self {
        Self {
            recording,
            events: Vec::new(),
            logs: Vec::new(),
            transfers: Vec::new(),
            doubts: Vec::new(),
            late_ns: 0,
            end_ns,
            redactor: Redactor::default(),
        }
    }
}

/// An [`Engine`] without the type of its nodes.
pub trait Simulator {
    /// The number of messages so far.
    fn messages_sent(&self) -> u64;
    /// How far the wall clock of a node is ahead.
    fn clock_offset_ns(&self, node: NodeId) -> i64;
    /// The operations so far.
    fn history(&self) -> &History;
    /// Draws from another seed from now on.
    fn reseed(&mut self, seed: u64);
}

impl<N: Node> Simulator for Engine<N> {
    fn messages_sent(&self) -> u64 {
        self.messages_sent()
    }

    fn clock_offset_ns(&self, node: NodeId) -> i64 {
        self.clock_offset_ns(node)
    }

    fn history(&self) -> &History {
        self.history()
    }

    fn reseed(&mut self, seed: u64) {
        self.reseed(seed);
    }
}

/// Whether no operation is open on an engine, and none of its members behind the servers is busy.
pub fn has_finished<N: Node>(engine: &Engine<N>, servers: usize, is_busy: fn(&N) -> bool) -> bool {
    let mut others = (servers as u16..).map_while(|index| engine.member(NodeId(index)));
    engine.open_operations() == 0 && !others.any(is_busy)
}
