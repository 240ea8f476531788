//! The interface through which the nemesis acts on a run.

use std::cell::RefCell;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use wrack_history::history::NemesisEvent;
use wrack_history::setting::Delay;
use wrack_history::{Fact, FactRecord, History, ScheduledFault, SmolStr};

use crate::chance::Stream;
use crate::disk::{CrashTail, Damage};
use crate::engine::WorkerReading;
use crate::network::{FaultHandle, LinkRule, RuleId};
use crate::node::{Control, NodeId};

/// What a triggered failpoint does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailpointAction {
    /// The node crashes, and boots again after the given time.
    Crash {
        /// Nanoseconds until it boots again.
        down_ns: u64,
    },
    /// The node pauses for the given time.
    Pause {
        /// Nanoseconds until it resumes.
        pause_ns: u64,
        /// Whether its clocks stop during the pause.
        clock_stops: bool,
    },
}

/// A trap at a failpoint: makes a node crash or pause there.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trap {
    /// A stable identity, which keys the random draws of the trap.
    pub id: u64,
    /// The failpoint's name.
    pub failpoint: SmolStr,
    /// The node with the trap; all nodes if absent.
    pub node: Option<NodeId>,
    /// The first hit that can trigger the trap, counted from 1 since it was set.
    pub nth: u32,
    /// The probability that such a hit triggers it, in millionths.
    pub per_million: u32,
    /// Maximum number of times that it triggers.
    pub times: u32,
    /// What the node does.
    pub action: FailpointAction,
}

/// What a trap in a program does beyond its [`FailpointAction`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Impact {
    /// What stops.
    pub on: Stopping,
    /// The members to which the same happens at the same instant.
    pub along: Vec<NodeId>,
}

/// The part of a member that a trap stops.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stopping {
    /// Only the thread that has reached the trap.
    Thread,
    /// All its processes.
    #[default]
    Processes,
    /// Its whole host, which loses its power.
    Host,
}

/// A fault of a disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskFault {
    /// A stable identity, which keys the random draws of the fault.
    pub id: u64,
    /// Share of affected syncs, in millionths; ignored for a full disk.
    pub per_million: u32,
    /// The effect on these syncs.
    pub trouble: DiskTrouble,
}

/// The kinds of disk faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskTrouble {
    /// A sync takes longer by this delay.
    Slow(Delay),
    /// A sync reports success, but makes nothing durable.
    Lying,
    /// A sync fails.
    Error,
    /// The disk is full, or becomes full.
    Full {
        /// Number of bytes that still fit.
        spare_bytes: usize,
    },
}

/// The uses of a node's clocks that count as effects of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockUse {
    /// Reads of the wall clock.
    Wall,
    /// Reads of both clocks, and armed timers.
    Any,
}

/// Probabilities for the survival of records that were not durable, in a crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TailChance {
    /// The probability that some unsynced records survive, in millionths.
    pub lucky_per_million: u32,
    /// The probability that the next one is torn, in millionths.
    pub torn_per_million: u32,
}

impl TailChance {
    /// For each of some hosts that lose their power together: in about half of the cases, none keeps anything.
    pub fn among(hosts: usize) -> Self {
        Self { lucky_per_million: 500_000 / hosts.max(1) as u32, torn_per_million: 250_000 }
    }

    /// Draws which of the `unsynced` records survive a crash.
    pub fn draw(self, stream: &mut Stream, unsynced: usize) -> CrashTail {
        let lucky = stream.chance(self.lucky_per_million);
        let lucky_records = if lucky { stream.between(0, unsynced as u64) as usize } else { 0 };
        let torn = stream.chance(self.torn_per_million);
        let torn_bytes = if torn { stream.between(1, 16) as usize } else { 0 };
        CrashTail { lucky_records, torn_bytes }
    }
}

/// The functions by which the nemesis observes and changes a run. Only the nemesis has access to
/// them. A fault that an engine does not implement makes a valid run unknown.
#[expect(unused_variables, reason = "default methods name their parameters for the docs")]
pub trait World {
    /// True time, in nanoseconds since the run began.
    fn now_ns(&self) -> u64;
    /// Names of the servers, followed by those of the clients.
    fn names(&self) -> &[SmolStr];
    /// Number of servers.
    fn servers(&self) -> usize;
    /// Whether the node is up. A paused node is up.
    fn is_up(&self, node: NodeId) -> bool;
    /// Whether the server has left the cluster, or has yet to join it.
    fn is_outside(&self, _: NodeId) -> bool {
        false
    }
    /// The role that the node claimed last since it booted, with its epoch.
    fn role(&self, node: NodeId) -> Option<(SmolStr, u64)>;

    /// Descriptions of work that operations of clients have left to do, and that still makes
    /// progress. This includes messages, syncs and retries that they caused, and operations that a
    /// design has recorded as [`Fact::Queued`] but not as [`Fact::Taken`], or only just so and
    /// without their effect. Empty if there is none, or if the engine cannot determine it.
    fn under_way(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Reports that the engine does not support a fault, so that the run cannot be valid. An engine
    /// that supports all of them never calls it.
    fn cannot(&mut self, fault: &str) {
        unreachable!("the engine supports {fault}")
    }

    /// Starts to count the effects of a fault.
    fn open_fault(&mut self) -> FaultHandle;
    /// Counts effects of a fault.
    fn touch(&mut self, fault: FaultHandle, count: u64);
    /// Adds an action of the nemesis to the history.
    fn record(&mut self, event: NemesisEvent);

    /// Adds a rule to links.
    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> RuleId;
    /// Adds a rule for the packets of one port, or of all ports. Only running systems have ports.
    fn add_port_rule(&mut self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId {
        assert!(port.is_none(), "the reader refuses `port` in other scenarios");
        self.add_rule(fault, rule)
    }
    /// Makes a rule that cuts links refuse connections, so that senders learn of the cut. In the
    /// simulator, only clients have connections. By default, this changes nothing.
    fn refuse(&mut self, rule: RuleId) {
        let _ = rule;
    }
    /// Makes a node refuse new requests from clients until the fault [releases](Self::release) it. If it crashes meanwhile,
    /// its open connections are reset. A real host does both when a process exits, so by default this changes nothing.
    fn refuse_connections(&mut self, fault: FaultHandle, node: NodeId) {}
    /// Removes a rule. Messages that it held are delivered.
    fn remove_rule(&mut self, rule: RuleId);
    /// Crashes a node, unless it is down already, and keeps it down until the fault releases it.
    fn crash(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance);
    /// Takes the power from a node that is about to [crash](Self::crash). A simulated node loses what it has not synced in
    /// any crash: by default, this changes nothing.
    fn cut_power(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance) {}
    /// Pauses a node until the fault releases it. If the node is already paused, it only stays
    /// paused longer. A node that is down is not affected.
    fn pause(&mut self, fault: FaultHandle, node: NodeId, clock_stops: bool) {
        self.cannot("a pause");
    }
    /// Releases a node that the fault keeps down or paused. If no other fault holds the node, it
    /// boots or resumes at the same instant, after the caller has returned.
    fn release(&mut self, fault: FaultHandle, node: NodeId);
    /// Moves the wall clock of a node by an offset.
    fn step_clock(&mut self, node: NodeId, offset_ns: i64) {
        self.cannot("a clock step");
    }
    /// Counts uses of the node's clocks as effects of the fault, until [`World::forget_clock`].
    fn watch_clock(&mut self, fault: FaultHandle, node: NodeId, what: ClockUse) {}
    /// Stops counting uses of the node's clocks for the fault.
    fn forget_clock(&mut self, fault: FaultHandle, node: NodeId) {}
    /// Sets how much faster than true time the fault makes a node's clocks run, in parts per
    /// million. The values of several faults add up.
    fn set_drift(&mut self, fault: FaultHandle, node: NodeId, ppm: i32) {
        self.cannot("a clock that drifts");
    }
    /// Adds a fault to the disk of a node.
    fn add_disk_fault(&mut self, fault: FaultHandle, node: NodeId, what: DiskFault) {
        self.cannot("a disk fault");
    }
    /// Removes the fault from the disk of a node.
    fn remove_disk_fault(&mut self, fault: FaultHandle, node: NodeId) {}
    /// Number of records on the disk of a node, durable or not.
    fn records(&self, node: NodeId) -> usize {
        0
    }
    /// Damages a record on the disk of a node; has no effect if there is no such record.
    fn damage_record(&mut self, fault: FaultHandle, node: NodeId, record: usize, damage: Damage) {
        self.cannot("bit rot");
    }
    /// Replaces the disk of a node by an empty one. The node must be down, because a running node
    /// would not notice the change.
    fn replace_disk(&mut self, fault: FaultHandle, node: NodeId) {
        self.cannot("the loss of a disk");
    }
    /// Copies what is durable on the disk of a node, in place of its earlier backup.
    fn back_up(&mut self, fault: FaultHandle, node: NodeId) {
        self.cannot("a backup");
    }
    /// Replaces the disk of a node by its last backup, or by an empty one. The node must be down.
    fn restore(&mut self, fault: FaultHandle, node: NodeId) {
        self.cannot("a restore");
    }
    /// Sends a control to a node, which stays active until it is ended or the fault sends another
    /// one. A node that is down or paused gets it when it returns.
    fn control(&mut self, fault: FaultHandle, node: NodeId, control: Control) {
        self.cannot("a control");
    }
    /// Adds workers to a node, and returns whether the node has a capacity.
    fn add_workers(&mut self, node: NodeId, workers: u32) -> bool {
        false
    }
    /// The usage of a node's workers so far, if it has a capacity.
    fn read_workers(&mut self, node: NodeId) -> Option<WorkerReading> {
        None
    }
    /// The history so far, if the engine can show it during a run.
    fn history(&self) -> Option<&History> {
        None
    }
    /// Ends the fault's control of a node.
    fn end_control(&mut self, fault: FaultHandle, node: NodeId) {}
    /// Sets a trap at a failpoint.
    fn set_trap(&mut self, fault: FaultHandle, trap: Trap) {
        self.cannot("a trap at a failpoint");
    }
    /// The same in a program. A simulated node has neither threads nor an operating system: by default, the impact changes
    /// nothing.
    fn set_trap_with(&mut self, fault: FaultHandle, trap: Trap, impact: &Impact) {
        self.set_trap(fault, trap);
    }
    /// The name of the failpoint that this one stands for now, if it stands for another.
    fn resolve_failpoint(&mut self, failpoint: &str) -> Option<SmolStr> {
        None
    }
    /// The times left until the timers and timeouts of programs expire, in ascending order.
    fn timers_ns(&self) -> Vec<u64> {
        Vec::new()
    }
    /// Moves all clocks of all programs forwards, so that their timers expire.
    fn skip_time(&mut self, fault: FaultHandle, ns: u64) {
        self.cannot("an idle period");
    }
    /// Removes all traps of the fault. Nodes that they keep down or paused return at once.
    fn remove_traps(&mut self, fault: FaultHandle) {}
}

/// The facts that a controller receives. Each costs a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Watched {
    /// No facts.
    Nothing,
    /// Claims of roles.
    Roles,
    /// All facts.
    Everything,
}

impl Watched {
    /// Whether it includes this fact.
    pub fn covers(self, fact: &Fact) -> bool {
        match self {
            Self::Nothing => false,
            Self::Roles => matches!(fact, Fact::Role { .. }),
            Self::Everything => true,
        }
    }
}

/// Acts on a run at certain times and in response to facts: the nemesis.
pub trait Controller {
    /// When it wants to act next, in true time.
    fn next_ns(&self) -> Option<u64>;
    /// Called when that time has come.
    fn act(&mut self, world: &mut dyn World);
    /// The facts that it wants to receive.
    fn watched(&self) -> Watched {
        Watched::Nothing
    }
    /// Called after the callback in which a node recorded a fact.
    fn on_fact(&mut self, record: &FactRecord, world: &mut dyn World) {
        let _ = (record, world);
    }
    /// Continues with another schedule, which differs only in faults with a time that has not come.
    fn reschedule(&mut self, _: &[ScheduledFault]) {}
}

impl Controller for () {
    fn next_ns(&self) -> Option<u64> {
        None
    }

    fn act(&mut self, _: &mut dyn World) {}
}

impl<C: Controller + ?Sized> Controller for Rc<RefCell<C>> {
    fn next_ns(&self) -> Option<u64> {
        self.borrow().next_ns()
    }

    fn act(&mut self, world: &mut dyn World) {
        self.borrow_mut().act(world);
    }

    fn watched(&self) -> Watched {
        self.borrow().watched()
    }

    fn on_fact(&mut self, record: &FactRecord, world: &mut dyn World) {
        self.borrow_mut().on_fact(record, world);
    }

    fn reschedule(&mut self, schedule: &[ScheduledFault]) {
        self.borrow_mut().reschedule(schedule);
    }
}

/// Receives all facts in order.
pub trait Observer {
    /// Receives the next facts, soon after they were recorded and before the run returns.
    fn facts(&mut self, records: &[FactRecord]);
}

impl Observer for () {
    fn facts(&mut self, _: &[FactRecord]) {}
}

impl<O: Observer + ?Sized> Observer for Rc<RefCell<O>> {
    fn facts(&mut self, records: &[FactRecord]) {
        self.borrow_mut().facts(records);
    }
}
