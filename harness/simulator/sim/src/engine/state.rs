//! The state of a run except its nodes: clocks, links, disks, event queues and the recording.

use std::collections::{BTreeSet, VecDeque};

use wrack_history::fact::digest_of_fact;
use wrack_history::setting::Delay;
use wrack_history::trace::EventContent;
use wrack_history::{Fact, FactRecord, SmolStr, TraceKind};

use super::backlog::Backlog;
use super::budget::Budget;
use super::capacity::Workers;
use super::hold::Hold;
use super::session_order::SessionOrder;
use super::under_way::UnderWay;
use super::{EngineConfig, LimitError, NodeId};
use crate::callbacks::Current;
use crate::cause::Cause;
use crate::chance::{Noise, NoisePurpose, Purpose};
use crate::clock::Clock;
use crate::disk::{CrashTail, Disk, DiskError, SyncPoint};
use crate::network::{FaultHandle, Network, RuleId};
use crate::node::{AnyEffects, Control, LazyStream, Place, Rest};
use crate::queue::{Due, Queue};
use crate::record::{Recorder, traced};
use crate::short_queue::ShortQueue;
use crate::timers::{TimerRef, Timers, Wanted};
use crate::world::{ClockUse, DiskFault, TailChance, Trap, Watched};

#[derive(Clone, Copy)]
pub(super) enum Timed {
    Timer(NodeId, TimerRef),
    Synced(NodeId, u32),
    Return(NodeId, u32),
    JobDone(NodeId, u32),
}

impl Timed {
    /// The node that the event belongs to.
    pub fn node(self) -> NodeId {
        let (Self::Timer(node, _)
        | Self::Synced(node, _)
        | Self::Return(node, _)
        | Self::JobDone(node, _)) = self;
        node
    }
}

/// An event that waits until a paused node resumes.
pub(super) enum Held {
    Message(Place),
    Timer(TimerRef, Due),
    Synced(u64, Result<(), DiskError>, Cause),
    Control(Control),
    JobDone(u32),
}

pub(super) struct Sync {
    pub tag: u64,
    pub point: SyncPoint,
    pub result: Result<(), DiskError>,
    pub lying: bool,
    pub cause: Cause,
}

pub(super) struct Pause {
    /// The faults that keep the node paused.
    pub holds: Vec<Hold>,
    /// Effects that follow the failpoint that paused the node.
    pub deferred: Option<Rest>,
    pub held: VecDeque<Held>,
}

/// Data about a message in flight, beside its content.
#[derive(Clone, Copy, Default)]
pub(super) struct Flight {
    pub number: u64,
    pub from: NodeId,
    pub to: NodeId,
    pub cause: Cause,
}

/// One member of the cluster, without its node. The fields that each event reads come first, so that they share cache lines.
#[repr(C, align(64))]
pub(super) struct Member {
    pub is_up: bool,
    pub boots: u32,
    /// Increases with every boot, crash, pause and resume. A planned return with an older value is
    /// void.
    pub life: u32,
    /// Boxed, because it is large and rarely present.
    pub pause: Option<Box<Pause>>,
    /// Absent if its capacity is unlimited.
    pub workers: Option<Box<Workers>>,
    pub clock: Clock,
    pub stream: LazyStream,
    pub timers: Timers<u64>,
    pub disk: Disk,
    /// The last backup of its disk.
    pub backup: Option<Box<Disk>>,
    /// The faults that keep it down.
    pub down: Vec<Hold>,
    pub role: Option<(SmolStr, u64)>,
    pub syncs: ShortQueue<Sync>,
    pub sync_done_ns: u64,
    pub sync_index: (u64, u32),
    pub disk_faults: Vec<(FaultHandle, DiskFault)>,
    pub clock_faults: Vec<(FaultHandle, ClockUse)>,
    /// The drift that each fault adds to its clocks, in parts per million.
    pub drifts: Vec<(FaultHandle, i32)>,
    /// Active controls, with the faults that sent them.
    pub controls: Vec<(FaultHandle, Control)>,
}

impl Member {
    fn new(seed: u64) -> Self {
        Self {
            is_up: false,
            boots: 0,
            life: 0,
            clock: Clock::default(),
            disk: Disk::default(),
            backup: None,
            stream: LazyStream::new(seed, Purpose::Node, 0, 0),
            timers: Timers::default(),
            pause: None,
            workers: None,
            down: Vec::new(),
            role: None,
            syncs: ShortQueue::default(),
            sync_done_ns: 0,
            sync_index: (0, 0),
            disk_faults: Vec::new(),
            clock_faults: Vec::new(),
            drifts: Vec::new(),
            controls: Vec::new(),
        }
    }
}

pub(super) struct SetTrap {
    pub fault: FaultHandle,
    pub trap: Trap,
    pub hits: u32,
    pub triggered: u32,
    /// Nodes that the trap has crashed or paused.
    pub caught: Vec<NodeId>,
}

pub(super) struct State {
    pub seed: u64,
    pub names: Vec<SmolStr>,
    pub servers: usize,
    pub now: u64,
    pub sequence: u32,
    pub members: Vec<Member>,
    /// Determines the order of simultaneous timers.
    pub noise: Noise,
    pub network: Network,
    /// Present if sessions keep their connections after a timeout.
    pub session_order: Option<SessionOrder>,
    pub sync_latency: Delay,
    pub messages: Queue<Place>,
    /// Messages in flight, by their place. Entries of other places are meaningless.
    pub flights: Vec<Flight>,
    pub timed: Queue<Timed>,
    pub held_messages: Vec<(RuleId, Place)>,
    pub backlog: Backlog,
    /// The servers that refuse connections, each with the fault that causes it.
    pub closed_ports: Vec<(FaultHandle, NodeId)>,
    pub traps: Vec<SetTrap>,
    /// Facts of the last callback, for the controller.
    pub fresh_facts: Vec<FactRecord>,
    /// Number of facts recorded since the last batch went to the observer.
    pub unseen_facts: usize,
    pub watched: Watched,
    pub record: Recorder,
    /// Operations that nodes have queued, and the progress of pending work.
    pub under_way: UnderWay,
    /// The running callback, to attribute a panic to the design.
    pub callback: Current,
    /// The cause of the current callback.
    pub cause: Cause,
    pub budget: Budget,
    /// When the controller acts next, queried after each of its callbacks.
    pub acts_at_ns: u64,
    /// Increases with every boot and crash of any member.
    pub turnover: u64,
}

impl State {
    /// Replaces the seed, and the generators that were derived from it. The order of simultaneous
    /// timers stays, because timers that are queued already depend on it.
    pub fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        self.network.noise = Noise::new(seed);
        for (member, index) in self.members.iter_mut().zip(0..) {
            let boot = u64::from(member.boots.saturating_sub(1));
            member.stream = LazyStream::new(seed, Purpose::Node, index, boot);
        }
    }

    pub fn new(config: EngineConfig) -> Self {
        let nodes = config.names.len();
        assert!(nodes < usize::from(u16::MAX), "a cluster has at most 65,534 members");
        let noise = Noise::new(config.seed);
        let environment = config.environment;
        let latency = (environment.peer_latency, environment.client_latency);
        Self {
            seed: config.seed,
            servers: config.servers,
            now: 0,
            sequence: 0,
            members: (0..nodes).map(|_| Member::new(config.seed)).collect(),
            noise,
            network: Network::new(nodes, config.servers, noise, latency),
            session_order: None,
            sync_latency: environment.sync_latency,
            callback: Current::new(config.seed, config.names.clone()),
            names: config.names,
            messages: Queue::default(),
            flights: Vec::new(),
            timed: Queue::default(),
            held_messages: Vec::new(),
            backlog: Backlog::default(),
            closed_ports: Vec::new(),
            traps: Vec::new(),
            fresh_facts: Vec::new(),
            unseen_facts: 0,
            // A controller also receives facts of the first boot, which precedes its first query.
            watched: Watched::Everything,
            record: Recorder::new(config.trace, config.keep_all_facts),
            under_way: UnderWay::default(),
            cause: Cause::ROUTINE,
            budget: Budget::default(),
            acts_at_ns: u64::MAX,
            turnover: 0,
        }
    }

    /// The cause that applies at a member. A started client only works on operations.
    #[inline(always)]
    pub(crate) fn cause_at(&self, id: NodeId, cause: Cause) -> Cause {
        if id.index() < self.servers { cause } else { Cause::OPERATION }
    }

    pub fn member(&mut self, id: NodeId) -> &mut Member {
        &mut self.members[id.index()]
    }

    /// Advances time for the next event, and checks the limits of the run.
    #[inline]
    pub fn advance(&mut self, to: u64) -> Result<(), LimitError> {
        debug_assert!(to >= self.now, "time never goes back");
        if to > self.now {
            self.now = to;
            self.budget.begin_instant();
        }
        if self.budget.count() || self.has_too_many_messages() {
            return self.check_budget();
        }
        Ok(())
    }

    /// Names of the nodes for which events are due at the current instant.
    pub(crate) fn spinning(&mut self) -> String {
        let mut nodes = BTreeSet::new();
        for _ in 0..1_000 {
            if self.timed.next_due().ns > self.now {
                break;
            }
            nodes.insert(self.timed.pop().expect("an event is due").1.node());
        }
        while self.messages.next_due().ns <= self.now && nodes.len() < 10 {
            let (_, place) = self.messages.pop().expect("an event is due");
            nodes.insert(self.flights[place as usize].to);
        }
        nodes.iter().map(|node| self.names[node.index()].as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Records that a message is in flight.
    #[inline]
    pub fn dispatch(&mut self, place: Place, flight: Flight) {
        if place as usize >= self.flights.len() {
            self.flights.resize(place as usize + 1, Flight::default());
        }
        self.flights[place as usize] = flight;
    }

    #[inline]
    pub(crate) fn queue_message(&mut self, at: u64, tie: u32, place: Place) {
        let due = Due::new(at, tie, self.next_sequence());
        self.messages.push(due, place);
    }

    pub(crate) fn drop_message(&mut self, place: Place, effects: &mut AnyEffects) {
        let Flight { from, to, number, .. } = self.flights[place as usize];
        let event = traced(TraceKind::Drop, self.now, (from, to), number);
        if self.record.digest(&event) {
            self.record.keep_message(event, || effects.messages.content(place));
        }
        effects.messages.discard(place);
    }

    /// Records the next fact of a callback.
    #[inline(never)]
    pub(crate) fn note_next(&mut self, effects: &mut AnyEffects) {
        let record = effects.facts.note(self.now);
        let node = NodeId(record.node);
        if let Fact::Role { role, epoch } = &record.fact {
            self.members[node.index()].role = Some((role.clone(), *epoch));
        }
        self.under_way.see(&record.fact, self.now);
        let digest = digest_of_fact(&record.fact);
        let event = |now| traced(TraceKind::Note, now, (node, node), digest);
        if self.record.digest(&event(self.now)) {
            self.record.keep(event(self.now), || EventContent::Fact(Box::new(record.fact.clone())));
        }
        if self.watched.covers(&record.fact) {
            self.fresh_facts.push(record.clone());
        }
        self.unseen_facts += 1;
    }

    pub(crate) fn draw_tail(&self, id: NodeId, chance: TailChance) -> CrashTail {
        let member = &self.members[id.index()];
        let name = (u64::from(id.0), u64::from(member.boots));
        let mut stream = crate::chance::Stream::new(self.seed, Purpose::Crash, name.0, name.1);
        chance.draw(&mut stream, member.disk.len() - member.disk.durable_len())
    }

    /// Recomputes when timers are due, after the rate of the node's clock changed.
    pub(crate) fn remap_timers(&mut self, id: NodeId) {
        let Self { members, sequence, noise, now, .. } = self;
        let Member { timers, clock, .. } = &mut members[id.index()];
        let moved = timers.remap(|wanted| {
            *sequence = sequence.wrapping_add(1);
            wanted.sequence = *sequence;
            timer_due(noise, (id, clock), *now, *wanted)
        });
        for (due, entry) in moved {
            self.timed.push(due, Timed::Timer(id, entry));
        }
    }

    pub(crate) fn next_sequence(&mut self) -> u32 {
        self.sequence = self.sequence.wrapping_add(1);
        self.sequence
    }
}

/// When a timer of a node with this clock is due, calculated at true time `now`.
#[inline]
pub(super) fn timer_due(
    noise: &Noise,
    (id, clock): (NodeId, &Clock),
    now: u64,
    wanted: Wanted,
) -> Due {
    let Wanted { deadline_ns, sequence, .. } = wanted;
    let at_ns = clock.true_time(deadline_ns, now);
    let tie = noise.word(id.0, id.0, NoisePurpose::Timer, at_ns, 0) as u32;
    Due::new(at_ns, tie, sequence)
}
