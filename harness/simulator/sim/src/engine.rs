//! The engine: an event loop that executes all events of a run in order of virtual time.
//!
//! Only the file `nodes.rs` depends on the type of the nodes. Everything else is compiled once.

use wrack_history::capacity::Capacity;
use wrack_history::duration::seconds;
use wrack_history::load::Environment;
use wrack_history::{History, SmolStr};

use crate::disk::Disk;
use crate::node::{Node, NodeId, TimerCode};
use crate::record::{Recording, TraceLevel};
use crate::world::{Controller, Observer, World};

use budget::Budget;
use capacity::Workers;
pub use capacity::{Meter, WorkerReading};
use driver::{AnyDriver, Driver};
use nodes::NodesOf;
use outside::Outside;
use session_order::SessionOrder;
use state::State;

mod apply;
mod backlog;
mod budget;
mod capacity;
pub mod carried;
mod connections;
mod driver;
mod hold;
mod life;
mod nodes;
mod outside;
mod session_order;
mod state;
mod under_way;

/// Maximum number of events in a run, unless [`Engine::allow_events`] sets another one.
pub const EVENTS_MAX: u64 = 100_000_000;
/// Maximum number of events at one virtual instant.
pub(crate) const EVENTS_PER_INSTANT_MAX: u64 = 1_000_000;
/// Maximum number of messages in flight.
pub(crate) const MESSAGES_IN_FLIGHT_MAX: usize = 10_000_000;

/// The configuration of an engine.
#[derive(Clone, Debug)]
pub struct EngineConfig {
    /// The seed of the run.
    pub seed: u64,
    /// Names of the servers, followed by those of the clients.
    pub names: Vec<SmolStr>,
    /// Number of servers.
    pub servers: usize,
    /// How links and disks behave without faults.
    pub environment: Environment,
    /// How much of the trace is recorded.
    pub trace: TraceLevel,
    /// Whether to record also the facts that are normally passed to the observer only.
    pub keep_all_facts: bool,
}

/// The run reached a limit of the engine, so its result is inconclusive.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LimitError {
    /// Time does not advance, or the run has more events than it may have.
    #[error("the run reached its event limit at {}; the last events were caused by {nodes}", seconds(*ns))]
    Spin {
        /// Virtual time at which the run stopped.
        ns: u64,
        /// The nodes that cause the events.
        nodes: String,
    },
    /// Too many messages are in flight.
    #[error("more than {MESSAGES_IN_FLIGHT_MAX} messages are in flight at {}", seconds(*ns))]
    Messages {
        /// Virtual time at which the run stopped.
        ns: u64,
    },
    /// A node depends on something outside of the simulation that cannot go on.
    #[error("{0}")]
    Outside(String),
}

/// Creates a member when it boots, from its id and the number of its earlier boots.
pub type Boot<N> = Box<dyn Fn(NodeId, u32) -> N>;

/// Runs nodes in virtual time. It is the only source of time, randomness and event order.
pub struct Engine<N: Node>(Driver<NodesOf<N>>);

impl<N: Node> Engine<N> {
    /// Creates an engine and boots all members at time 0, in order of their index.
    pub fn new(config: EngineConfig, boot: Boot<N>, observer: &mut dyn Observer) -> Self {
        let nodes = NodesOf::new(boot, config.names.len());
        let mut engine = Self(Driver { state: State::new(config), nodes });
        engine.driver().boot_all(observer);
        engine
    }

    fn driver(&mut self) -> &mut AnyDriver<'_> {
        &mut self.0
    }

    fn state(&self) -> &State {
        &self.0.state
    }

    /// True time, in nanoseconds since the run began.
    pub fn now_ns(&self) -> u64 {
        self.state().now
    }

    /// Messages sent so far.
    pub fn messages_sent(&self) -> u64 {
        self.state().record.messages_sent()
    }

    /// The disk of a node.
    pub fn disk(&self, node: NodeId) -> &Disk {
        &self.state().members[node.index()].disk
    }

    /// A member, if it exists and is up.
    pub fn member(&self, node: NodeId) -> Option<&N> {
        self.0.nodes.get(node)
    }

    /// The same, to change it.
    pub fn member_mut(&mut self, node: NodeId) -> Option<&mut N> {
        self.0.nodes.get_mut(node)
    }

    /// Reserves memory for this many operations, so that a long history is not moved as it grows.
    pub(crate) fn expect_operations(&mut self, operations: usize) {
        self.0.state.record.expect_operations(operations);
    }

    /// Sets the maximum number of events. Call it before the run begins.
    pub fn allow_events(&mut self, events_max: u64) {
        self.0.state.budget = Budget::new(events_max);
    }

    /// Gives a node a capacity, and measures its usage until `load_ends_ns`. Call it before the run begins.
    pub(crate) fn limit_capacity(&mut self, node: NodeId, capacity: Capacity, load_ends_ns: u64) {
        self.0.state.member(node).workers = Some(Box::new(Workers::new(capacity, load_ends_ns)));
    }

    /// Gives each session of a client its own connection. Call it before the run begins.
    pub fn separate_sessions(&mut self, reconnects: bool) {
        self.0.state.network.separate_sessions();
        self.0.state.session_order = (!reconnects).then(SessionOrder::default);
    }

    /// Lets the servers from this index on call others as clients do: each call has a connection of its own, which can be refused
    /// or reset. Call it before the run begins.
    pub(crate) fn let_servers_call(&mut self, first_caller: usize) {
        self.0.state.network.first_caller = first_caller;
    }

    /// From now on, this seed determines all random draws.
    pub fn reseed(&mut self, seed: u64) {
        self.0.state.reseed(seed);
    }

    /// Records trace events only within these time windows.
    pub fn keep_trace_within(&mut self, windows: Vec<(u64, u64)>) {
        self.0.state.record.keep_within(windows);
    }

    /// From now on, collects logs, link traffic and sync times. Call it after [`Engine::keep_trace_within`].
    pub(crate) fn start_monitor(&mut self) {
        let servers = self.0.state.servers;
        self.0.state.record.start_monitor(servers);
        self.driver().nodes.effects().facts.log_lines = Some(Vec::new());
    }

    /// How far a node's wall clock is currently ahead of true time, in nanoseconds.
    pub fn clock_offset_ns(&self, node: NodeId) -> i64 {
        let state = self.state();
        let shown = state.members[node.index()].clock.wall(state.now);
        let right = crate::clock::WALL_EPOCH_NS + state.now;
        shown.wrapping_sub(right).cast_signed()
    }

    /// Number of operations that are currently open.
    pub fn open_operations(&self) -> u64 {
        self.state().record.open_operations()
    }

    /// The history recorded so far.
    pub fn history(&self) -> &History {
        self.state().record.history()
    }

    /// Ends the run and returns its recording. Operations that are still open end `info`.
    pub fn finish(mut self) -> Recording {
        let usage = self.0.state.take_usage();
        let State { record, now, .. } = self.0.state;
        Recording { usage, ..record.finish(now) }
    }

    /// Whether a fault pauses the node.
    pub fn is_paused(&self, node: NodeId) -> bool {
        self.state().members[node.index()].pause.is_some()
    }

    /// When the next event is due, except for those of the controller; `u64::MAX` if there is none.
    pub fn next_ns(&self) -> u64 {
        let State { messages, timed, .. } = self.state();
        messages.next_due().ns.min(timed.next_due().ns)
    }

    /// When the next message arrives; `u64::MAX` if none is in flight.
    pub fn next_message_ns(&self) -> u64 {
        self.state().messages.next_due().ns
    }

    /// Calls `on_timer` of a node now, for a node whose input comes from outside of the simulation. Has no effect on a
    /// node that is down or paused.
    pub fn interrupt(&mut self, node: NodeId, timer: N::Timer) {
        if !self.is_paused(node) {
            self.driver().interrupt(node, timer.code());
        }
    }

    /// Acts on the run as a controller would now, before the events that are due now.
    pub fn apply(&mut self, act: &mut dyn FnMut(&mut dyn World)) {
        act(&mut Outside { driver: self.driver() });
    }

    /// Executes all events that are due before `until_ns`, and sets the time to `until_ns`.
    ///
    /// Errors: the run reached a limit. What was recorded until then remains available.
    pub fn run(
        &mut self,
        until_ns: u64,
        controller: &mut dyn Controller,
        observer: &mut dyn Observer,
    ) -> Result<(), LimitError> {
        self.driver().run(until_ns, controller, observer)
    }
}

/// The message of a panic, for the fact that a design panicked.
pub(crate) fn panic_message(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "a panic".into())
}

#[cfg(test)]
mod tests;
