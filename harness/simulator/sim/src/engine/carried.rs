//! The engine without its event loop: a carrier controls time and delivers messages.
//!
//! Disks, clocks, links, pauses, traps and controls are those of [`Engine::run`]. So every fault
//! has one implementation and means the same on every carrier. A carrier is responsible for three
//! things: the current time, the order in which members run, and the transport of message bytes
//! between members.
//!
//! The simulated link determines when a message arrives. If the carrier delivers it earlier, it
//! waits at its receiver; if the carrier delivers it later, it is late. Carriers preserve the order
//! of messages between two members.

use std::ops::{Index, IndexMut};

use super::driver::AnyDriver;
use super::outside::Outside;
use super::state::{Flight, Timed};
use super::{Boot, Engine, EngineConfig, LimitError, Node, NodeId};
use crate::cause::Cause;
use crate::chance::finish;
use crate::node::{AnyEffects, Place};
use crate::queue::{Due, Queue};
use crate::world::{Controller, Observer, World};

/// Size of the header in front of a message: sender, cause, number and due time.
const HEADER_BYTES: usize = 2 + 1 + 8 + 8;

/// Messages that a member has to send: frames in order, stored contiguously.
#[derive(Default)]
pub struct Outbox {
    bytes: Vec<u8>,
    /// The receiver of each frame, and where the frame ends.
    frames: Vec<(NodeId, usize)>,
}

impl Outbox {
    /// Passes every frame and its receiver to `send`, for [`AnyCarried::receive`].
    pub fn empty(&mut self, mut send: impl FnMut(NodeId, &[u8])) {
        let mut start = 0;
        for (to, end) in self.frames.drain(..) {
            send(to, &self.bytes[start..end]);
            start = end;
        }
        self.bytes.clear();
    }

    /// Takes a message out of `effects` and appends it as a frame.
    fn put(
        &mut self,
        Flight { from, number, to, cause }: Flight,
        due_ns: u64,
        (place, effects): (Place, &mut AnyEffects),
    ) {
        self.bytes.extend_from_slice(&from.0.to_be_bytes());
        self.bytes.push(cause.into());
        self.bytes.extend_from_slice(&number.to_be_bytes());
        self.bytes.extend_from_slice(&due_ns.to_be_bytes());
        effects.messages.encode(place, &mut self.bytes);
        self.frames.push((to, self.bytes.len()));
    }
}

/// A crash or boot since the previous query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LifeChange {
    /// The member that crashed or booted.
    pub member: NodeId,
    /// Whether it is up now. A member that crashed and booted again has two changes.
    pub is_up: bool,
}

#[derive(Clone, Copy)]
enum Item {
    Message(Place),
    Timed(Timed),
}

/// The events, messages and state that the engine keeps for the carrier of one member.
struct Port {
    /// Events that are due at the member.
    agenda: Queue<Item>,
    outbox: Outbox,
    /// Whether the member was up at the last query, and how often it had booted by then.
    was_up: bool,
    boots: u32,
    is_carried: bool,
    /// Whether it has new events that its carrier does not know of yet.
    is_woken: bool,
}

struct Ports {
    ports: Vec<Port>,
    woken: Vec<NodeId>,
}

impl Ports {
    /// Ports of members that are up and have no carrier yet.
    fn new(members: usize) -> Self {
        let port = |_| Port {
            agenda: Queue::default(),
            outbox: Outbox::default(),
            was_up: true,
            boots: 1,
            is_carried: false,
            is_woken: false,
        };
        Self { ports: (0..members).map(port).collect(), woken: Vec::new() }
    }

    fn wake(&mut self, member: NodeId) {
        if !std::mem::replace(&mut self[member].is_woken, true) {
            self.woken.push(member);
        }
    }
}

impl Index<NodeId> for Ports {
    type Output = Port;

    fn index(&self, member: NodeId) -> &Port {
        &self.ports[member.index()]
    }
}

impl IndexMut<NodeId> for Ports {
    fn index_mut(&mut self, member: NodeId) -> &mut Port {
        &mut self.ports[member.index()]
    }
}

/// A [`Carried`] cluster with nodes of any type, so that carriers are compiled once.
pub trait AnyCarried {
    /// Whether the run has ended, by its own condition or because it reached a limit.
    fn is_over(&self) -> bool;

    /// Whether the run reached a limit. Its result is inconclusive, and it need not continue.
    fn is_limited(&self) -> bool;

    /// When the next event is due at a member.
    fn next_due_ns(&self, member: NodeId) -> Option<u64>;

    /// When [`AnyCarried::manage`] must be called next: the controller wants to act, or an event is
    /// due at a member that is down.
    fn next_managed_ns(&self) -> u64;

    /// Declares that the carrier of a member accepts messages from now on, until the member
    /// crashes. Before that, the engine delivers messages to the member itself.
    fn listen(&mut self, member: NodeId);

    /// Messages from a member. Its carrier must send them in this order.
    fn outbox(&mut self, member: NodeId) -> &mut Outbox;

    /// Calls `wake` for each member that got new events while another member was running.
    fn take_woken(&mut self, wake: &mut dyn FnMut(NodeId));

    /// Crashes and boots since the last call. The carrier must stop members that are down.
    fn take_changes(&mut self) -> Vec<LifeChange>;

    /// Executes all events that are due at a member by `now_ns`.
    fn turn(&mut self, member: NodeId, now_ns: u64);

    /// Accepts a frame for a member. The message waits there until it is due.
    ///
    /// Errors: the bytes are not a frame of this run, as can happen on real sockets.
    fn receive(&mut self, member: NodeId, frame: &[u8]) -> Result<(), NotAFrame>;

    /// Lets the controller act if it is due, and executes the events of members that are down,
    /// because no carrier runs these members.
    fn manage(&mut self, now_ns: u64);
}

/// Decides from the state of the engine whether a run has ended.
pub type IsOver<N> = Box<dyn Fn(&Engine<N>) -> bool>;

/// A cluster whose time and messages are controlled by a carrier, in one thread.
///
/// Units: every `now_ns` is nanoseconds since the run began. The clocks of a carrier's members may
/// differ from each other. Events are nevertheless totally ordered: execution order defines the
/// order in time, and time never goes back.
pub struct Carried<N: Node, C, O> {
    engine: Engine<N>,
    controller: C,
    observer: O,
    is_over: IsOver<N>,
    waiting: Waiting,
}

/// Events and changes that carriers have not processed yet.
struct Waiting {
    ports: Ports,
    changes: Vec<LifeChange>,
    /// The engine's count of boots and crashes when `changes` was last updated.
    seen_turnover: u64,
    limit: Option<LimitError>,
}

impl<N: Node, C: Controller, O: Observer> Carried<N, C, O> {
    /// Creates a cluster, boots all members at time 0, and runs it until `is_over` returns true.
    pub fn new(
        config: EngineConfig,
        boot: Boot<N>,
        (controller, mut observer): (C, O),
        is_over: IsOver<N>,
    ) -> Self {
        let mut engine = Engine::new(config, boot, &mut observer);
        let driver = engine.driver();
        driver.watch_for(&controller);
        let waiting = Waiting {
            ports: Ports::new(driver.state.names.len()),
            changes: Vec::new(),
            seen_turnover: driver.state.turnover,
            limit: None,
        };
        let mut carried = Self { engine, controller, observer, is_over, waiting };
        carried.attempt(None, &mut |driver, controller, _| {
            driver.tell(controller);
            Ok(())
        });
        carried
    }

    /// The engine, to change its settings.
    pub fn engine(&mut self) -> &mut Engine<N> {
        &mut self.engine
    }

    /// Acts on the run as the controller would now.
    pub fn apply(&mut self, act: &mut dyn FnMut(&mut dyn World)) {
        self.attempt(None, &mut |driver, controller, _| {
            act(&mut Outside { driver });
            driver.tell(controller);
            Ok(())
        });
    }

    /// The limit that the run has reached, if any.
    pub fn limit(&self) -> Option<&LimitError> {
        self.waiting.limit.as_ref()
    }

    /// Ends the run at `now_ns` and returns its parts.
    pub fn finish(mut self, now_ns: u64) -> (Engine<N>, C, O, Option<LimitError>) {
        let state = &mut self.engine.driver().state;
        state.now = state.now.max(now_ns);
        (self.engine, self.controller, self.observer, self.waiting.limit)
    }

    fn attempt(&mut self, member: Option<NodeId>, work: Work<'_>) {
        let Self { engine, controller, observer, waiting, .. } = self;
        waiting.attempt((engine.driver(), controller, observer), member, work);
    }
}

/// An action on the engine, its controller and the ports of all members.
type Work<'a> = &'a mut dyn FnMut(
    &mut AnyDriver<'_>,
    &mut dyn Controller,
    &mut Ports,
) -> Result<(), LimitError>;

impl Waiting {
    /// Runs an action on the engine, then distributes the resulting events and messages.
    fn attempt(
        &mut self,
        (driver, controller, observer): (
            &mut AnyDriver<'_>,
            &mut dyn Controller,
            &mut dyn Observer,
        ),
        member: Option<NodeId>,
        work: Work<'_>,
    ) {
        if self.limit.is_some() {
            return;
        }
        let outcome = driver.guarded(&mut |driver| work(driver, controller, &mut self.ports));
        if let Err(error) = outcome {
            self.limit = Some(named(error, member, driver));
        }
        sort_out(driver, &mut self.ports, member);
        self.see_changes(driver);
        if driver.state.unseen_facts > 0 {
            driver.hand_over(observer);
        }
    }

    /// Detects crashes and boots. Messages that a member sent before it crashed are still
    /// delivered, by the engine, because its carrier no longer sends them.
    fn see_changes(&mut self, driver: &mut AnyDriver<'_>) {
        if driver.state.turnover == self.seen_turnover {
            return;
        }
        self.seen_turnover = driver.state.turnover;
        for index in 0..self.ports.ports.len() {
            let (member, id) = (&driver.state.members[index], NodeId(index as u16));
            let known = &mut self.ports[id];
            let (is_up, boots) = (member.is_up, member.boots);
            if is_up == known.was_up && boots == known.boots {
                continue;
            }
            if known.was_up {
                self.changes.push(LifeChange { member: id, is_up: false });
            }
            if is_up {
                self.changes.push(LifeChange { member: id, is_up });
            }
            (known.was_up, known.boots, known.is_carried) = (is_up, boots, false);
            let mut outbox = std::mem::take(&mut known.outbox);
            outbox.empty(|to, frame| {
                insert(driver, &mut self.ports, to, frame).expect("the frame was encoded by `put`");
                self.ports.wake(to);
            });
        }
    }
}

/// The engine's own queues are empty here, so it cannot determine which node causes the events. It
/// is the member that is running.
fn named(error: LimitError, member: Option<NodeId>, driver: &AnyDriver<'_>) -> LimitError {
    match (error, member) {
        (LimitError::Spin { ns, .. }, Some(member)) => {
            LimitError::Spin { ns, nodes: driver.state.names[member.index()].to_string() }
        }
        (error, _) => error,
    }
}

impl<N: Node, C: Controller, O: Observer> AnyCarried for Carried<N, C, O> {
    fn is_over(&self) -> bool {
        self.is_limited() || (self.is_over)(&self.engine)
    }

    fn is_limited(&self) -> bool {
        self.waiting.limit.is_some()
    }

    fn next_due_ns(&self, member: NodeId) -> Option<u64> {
        let due = self.waiting.ports[member].agenda.next_due();
        (due != Due::NEVER).then_some(due.ns)
    }

    fn next_managed_ns(&self) -> u64 {
        let down = self.waiting.ports.ports.iter().filter(|port| !port.was_up);
        let down_ns = down.map(|port| port.agenda.next_due().ns).min().unwrap_or(u64::MAX);
        down_ns.min(self.engine.state().acts_at_ns)
    }

    fn listen(&mut self, member: NodeId) {
        let port = &mut self.waiting.ports[member];
        port.is_carried = port.was_up;
    }

    fn outbox(&mut self, member: NodeId) -> &mut Outbox {
        &mut self.waiting.ports[member].outbox
    }

    fn take_woken(&mut self, wake: &mut dyn FnMut(NodeId)) {
        let Ports { ports, woken } = &mut self.waiting.ports;
        for member in woken.drain(..) {
            ports[member.index()].is_woken = false;
            wake(member);
        }
    }

    fn take_changes(&mut self) -> Vec<LifeChange> {
        std::mem::take(&mut self.waiting.changes)
    }

    fn turn(&mut self, member: NodeId, now_ns: u64) {
        self.attempt(Some(member), &mut |driver, controller, ports| {
            driver.catch_up(now_ns, controller)?;
            turn(driver, member, controller, ports)
        });
    }

    fn receive(&mut self, member: NodeId, frame: &[u8]) -> Result<(), NotAFrame> {
        insert(self.engine.driver(), &mut self.waiting.ports, member, frame)
    }

    fn manage(&mut self, now_ns: u64) {
        let down =
            (0..).map(NodeId).zip(&self.waiting.ports.ports).filter(|(_, port)| !port.was_up);
        let down: Vec<_> = down.map(|(member, _)| member).collect();
        self.attempt(None, &mut |driver, controller, ports| {
            driver.catch_up(now_ns, controller)?;
            down.iter().try_for_each(|member| turn(driver, *member, controller, ports))
        });
    }
}

/// The bytes are not a message from a member of this run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("these bytes are not a message of this run")]
pub struct NotAFrame;

impl AnyDriver<'_> {
    /// Advances time to `now_ns`, and lets the controller act whenever it is due on the way.
    fn catch_up(&mut self, now_ns: u64, controller: &mut dyn Controller) -> Result<(), LimitError> {
        let now_ns = now_ns.max(self.state.now);
        while self.state.acts_at_ns <= now_ns {
            self.state.advance(self.state.acts_at_ns.max(self.state.now))?;
            self.control(controller);
        }
        self.state.advance(now_ns)
    }
}

/// Executes all events that are due at a member, in order.
fn turn(
    driver: &mut AnyDriver<'_>,
    member: NodeId,
    controller: &mut dyn Controller,
    ports: &mut Ports,
) -> Result<(), LimitError> {
    loop {
        sort_out(driver, ports, Some(member));
        let agenda = &mut ports[member].agenda;
        if agenda.next_due().ns > driver.state.now {
            return Ok(());
        }
        driver.state.advance(driver.state.now)?;
        let (due, item) = agenda.pop().expect("an event is due");
        match item {
            Item::Message(place) => driver.arrive(place),
            Item::Timed(timed) => driver.come_due(due, timed),
        }
        if !driver.state.fresh_facts.is_empty() {
            driver.tell(controller);
        }
    }
}

/// Distributes the engine's queued events to the ports of members.
///
/// A message goes into its sender's outbox. If the carrier of its sender or receiver is not active,
/// the engine delivers the message itself.
fn sort_out(driver: &mut AnyDriver<'_>, ports: &mut Ports, turn: Option<NodeId>) {
    let state = &mut driver.state;
    while let Some((due, place)) = state.messages.pop() {
        let flight = state.flights[place as usize];
        let Flight { from, to, .. } = flight;
        let is_carried =
            |member: NodeId| state.members[member.index()].is_up && ports[member].is_carried;
        let who = if is_carried(from) && is_carried(to) {
            ports[from].outbox.put(flight, due.ns, (place, driver.nodes.effects()));
            from
        } else {
            ports[to].agenda.push(due, Item::Message(place));
            to
        };
        if turn != Some(who) {
            ports.wake(who);
        }
    }
    while let Some((due, timed)) = state.timed.pop() {
        let member = timed.node();
        ports[member].agenda.push(due, Item::Timed(timed));
        if turn != Some(member) {
            ports.wake(member);
        }
    }
}

/// Decodes a message and queues it at its receiver.
fn insert(
    driver: &mut AnyDriver<'_>,
    ports: &mut Ports,
    to: NodeId,
    frame: &[u8],
) -> Result<(), NotAFrame> {
    let (header, content) = frame.split_at_checked(HEADER_BYTES).ok_or(NotAFrame)?;
    let (from, rest) = header.split_at(2);
    let (cause, times) = (Cause::from(rest[0]), &rest[1..]);
    let word = |bytes: &[u8]| u64::from_be_bytes(bytes.try_into().expect("the length is fixed"));
    let from = NodeId(u16::from_be_bytes(from.try_into().expect("the length is fixed")));
    let (number, due_ns) = (word(&times[..8]), word(&times[8..]));
    if from.index() >= ports.ports.len() {
        return Err(NotAFrame);
    }
    let place = driver.nodes.effects().messages.decode(content).ok_or(NotAFrame)?;
    driver.state.dispatch(place, Flight { number, from, to, cause });
    // Derived from the number, so that simultaneous messages have the same order on every carrier.
    let due = Due::new(due_ns, finish(number) as u32, driver.state.next_sequence());
    ports[to].agenda.push(due, Item::Message(place));
    Ok(())
}
