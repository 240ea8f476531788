//! The interface between nodes and engines: a node is a pure state machine, without threads,
//! sockets, files, clocks or randomness of its own.
//!
//! A callback reads its [`Context`] and adds effects to an ordered list. The engine that runs the
//! node (the simulator, turmoil, madsim, real sockets) executes this list. A node cannot detect
//! which engine runs it.

pub mod guest;

use std::cell::Cell;
use std::collections::VecDeque;
use std::fmt::Debug;
use std::marker::PhantomData;
use std::ops::Range;
use std::panic::Location;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use slab::Slab;
use wrack_history::trace::MessageContent;
use wrack_history::{
    Fact, FactRecord, NodeIndex, Operation, Outcome, Settings, SmolStr, TracedMessage, Value,
};

use crate::chance::{Periodic, Stream};
use crate::clock::Reading;
use crate::disk::{self, Disk, DiskError};
use crate::reachability::Reachability;
use crate::wire::{ClientProtocol, Request, Response};

/// A location in source code, relative to its package.
pub(crate) fn place_in_source(place: &Location<'_>) -> SmolStr {
    let file = place.file();
    let within = file.rfind("/src/").map_or(file, |start| &file[start + 1..]);
    format!("{within}:{}", place.line()).into()
}

/// A node's position in its cluster: servers first, then clients.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default, Serialize, Deserialize,
)]
pub struct NodeId(pub NodeIndex);

impl NodeId {
    /// The position as an index.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

/// A message between nodes: plain data that can be copied, printed and serialised.
pub trait Payload: Clone + Debug + Serialize + DeserializeOwned + 'static {}

impl<M: Clone + Debug + Serialize + DeserializeOwned + 'static> Payload for M {}

/// The direction of a message, for faults that distinguish requests from responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageClass {
    /// Between nodes, with the design's name for this kind of message, such as `invalidation`;
    /// empty if it has none.
    Peer(&'static str),
    /// From a client to a server.
    Request,
    /// From a server to a client.
    Response,
}

/// A member of a cluster: a state machine that reacts to events.
///
/// Every boot creates a new value, so only data on the disk survives a crash.
pub trait Node {
    /// The messages between nodes.
    type Message: Payload;
    /// Identifies a timer. Arming the same timer again moves it.
    type Timer: TimerCode;

    /// The node boots. Its disk contains what survived the last crash.
    fn start(&mut self, cx: &mut Context<'_, Self::Message, Self::Timer>) {
        let _ = cx;
    }

    /// A message arrives.
    fn on_message(
        &mut self,
        from: NodeId,
        message: Self::Message,
        cx: &mut Context<'_, Self::Message, Self::Timer>,
    );

    /// A timer that was armed is due.
    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Context<'_, Self::Message, Self::Timer>) {
        let _ = (timer, cx);
    }

    /// A sync has completed. After an error, the disk has lost all data that was not durable.
    fn on_synced(
        &mut self,
        tag: u64,
        result: Result<(), DiskError>,
        cx: &mut Context<'_, Self::Message, Self::Timer>,
    ) {
        let _ = (tag, result, cx);
    }

    /// An external control, such as a new setting, starts or ends. A node that boots while a
    /// control is active gets it again.
    fn on_control(&mut self, control: &Control, cx: &mut Context<'_, Self::Message, Self::Timer>) {
        let _ = (control, cx);
    }

    /// The direction and kind of a message.
    fn class(message: &Self::Message) -> MessageClass {
        let _ = message;
        MessageClass::Peer("")
    }

    /// The kind of a message and the operations that it carries, for the trace.
    fn describe(message: &Self::Message) -> TracedMessage {
        crate::describe::describe(message)
    }

    /// The content of a message, for the trace.
    fn message_content(message: &Self::Message) -> MessageContent {
        MessageContent::from_value(message)
    }

    /// How its messages carry requests and responses, if they do.
    fn client_protocol() -> Option<ClientProtocol<Self::Message>> {
        None
    }

    /// For a client: the numbers of the requests that it expects this server to answer.
    fn awaited_from(&self, _server: NodeId) -> Vec<u64> {
        Vec::new()
    }

    /// Describes a timer, for the trace.
    fn timer_text(&self, code: u64) -> String {
        format!("{:?}", Self::Timer::from_code(code))
    }
}

/// A change that an operator, a deployment or a load generator makes to a node, with a name that
/// its design declares: `evict`, `ttl`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Control {
    /// Its name.
    pub name: &'static str,
    /// Its parameters, including defaults.
    pub settings: Settings,
    /// Whether the control has ended.
    pub is_over: bool,
}

/// A timer's purpose as a number that is unique within its node. Define the enum with
/// [`timers!`](crate::timers).
pub trait TimerCode: Copy + Debug + 'static {
    /// Converts the timer to a number.
    fn code(self) -> u64;
    /// Converts a number from [`TimerCode::code`] back.
    fn from_code(code: u64) -> Self;
}

impl TimerCode for u64 {
    fn code(self) -> u64 {
        self
    }

    fn from_code(code: u64) -> Self {
        code
    }
}

/// Declares the timers of a node as an enum without fields.
#[macro_export]
macro_rules! timers {
    ($(#[$doc:meta])* $visibility:vis enum $name:ident {
        $($(#[$variant_doc:meta])* $variant:ident),+ $(,)?
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $visibility enum $name { $($(#[$variant_doc])* $variant),+ }

        impl $crate::node::TimerCode for $name {
            fn code(self) -> u64 {
                self as u64
            }

            fn from_code(code: u64) -> Self {
                *[$(Self::$variant),+].get(code as usize).expect("the code belongs to one of the variants")
            }
        }
    };
}

/// Combines node types into one enum that implements [`Node`] by forwarding each call.
#[macro_export]
macro_rules! nodes {
    ($(#[$doc:meta])* $visibility:vis enum $name:ident: $message:ty {
        $($(#[$variant_doc:meta])* $variant:ident($node:ty)),+ $(,)?
    }) => {
        $(#[$doc])*
        $visibility enum $name { $($(#[$variant_doc])* $variant($node)),+ }

        impl $crate::Node for $name {
            type Message = $message;
            /// The code of a timer, which each variant decodes to its own type.
            type Timer = u64;

            fn start(&mut self, cx: &mut $crate::Cx<'_, Self>) {
                match self { $(Self::$variant(node) => node.start(&mut cx.for_inner())),+ }
            }

            fn on_message(
                &mut self,
                from: $crate::NodeId,
                message: $message,
                cx: &mut $crate::Cx<'_, Self>,
            ) {
                match self {
                    $(Self::$variant(node) => node.on_message(from, message, &mut cx.for_inner())),+
                }
            }

            fn on_timer(&mut self, timer: u64, cx: &mut $crate::Cx<'_, Self>) {
                use $crate::node::TimerCode;
                match self {
                    $(Self::$variant(node) => {
                        node.on_timer(TimerCode::from_code(timer), &mut cx.for_inner());
                    })+
                }
            }

            fn on_synced(
                &mut self,
                tag: u64,
                result: Result<(), $crate::DiskError>,
                cx: &mut $crate::Cx<'_, Self>,
            ) {
                match self {
                    $(Self::$variant(node) => node.on_synced(tag, result, &mut cx.for_inner())),+
                }
            }

            fn on_control(&mut self, control: &$crate::Control, cx: &mut $crate::Cx<'_, Self>) {
                match self {
                    $(Self::$variant(node) => node.on_control(control, &mut cx.for_inner())),+
                }
            }

            fn timer_text(&self, code: u64) -> String {
                match self { $(Self::$variant(node) => node.timer_text(code)),+ }
            }
        }
    };
}

/// The context of a node's callbacks.
pub type Cx<'a, N> = Context<'a, <N as Node>::Message, <N as Node>::Timer>;

/// Identifies an operation for the harness. A design stores it and passes it to
/// [`Context::effect`]. It cannot compare tags, so it cannot use them to recognise retries.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Tag(pub(crate) u64);

impl Tag {
    /// The tag of an operation. For clients and engines only.
    pub fn of(operation: u64) -> Self {
        Self(operation)
    }

    /// The operation that the tag identifies. Designs must not base decisions on it.
    pub fn operation(self) -> u64 {
        self.0
    }
}

/// An effect that a callback requests. Larger parts are stored beside the list, in [`Effects`].
#[derive(Clone, Debug)]
pub enum Effect {
    /// Send a message.
    Send {
        /// The receiver.
        to: NodeId,
        /// The index of the message in [`Effects::messages`].
        message: Place,
    },
    /// Arm a timer, or move it if it is armed.
    Arm {
        /// The code of the timer.
        timer: u64,
        /// Delay on the node's monotonic clock.
        after_ns: u64,
    },
    /// Disarm a timer, if it is armed.
    Disarm {
        /// The code of the timer.
        timer: u64,
    },
    /// Append a record.
    Append(Bytes),
    /// Write a named cell.
    Put(&'static str, Bytes),
    /// Keep only the first records.
    Truncate(usize),
    /// Remove the first records.
    Discard(usize),
    /// Make all earlier writes durable.
    Sync {
        /// Identifies the sync in `on_synced`.
        tag: u64,
    },
    /// Record the next fact in [`Effects::facts`].
    Note,
    /// A point at which a crash or pause may interrupt the list.
    Failpoint(&'static str),
    /// The control of this name had this many effects.
    Touch(&'static str, u64),
    /// A client invokes the operation at this index of [`Effects::operations`].
    Invoke(Place),
    /// A client completes the operation at this index of [`Effects::completions`].
    Complete(Place),
}

/// A range of [`Effects::bytes`].
pub type Bytes = Range<u32>;

/// The index of an element in one of the collections of [`Effects`].
pub type Place = u32;

/// A queue of large parts of effects.
///
/// Each part is stored in a `Cell`. This prevents the compiler from storing the `None` of an
/// `Option<T>` as one more variant of `T`. With such a niche, the variant of a part would move
/// separately from the rest, and the next read would have to wait for both stores.
pub struct Parts<T> {
    left: VecDeque<Cell<T>>,
    taken: Place,
}

impl<T> Parts<T> {
    fn push(&mut self, part: T) -> Place {
        self.left.push_back(Cell::new(part));
        self.taken + self.left.len() as Place - 1
    }

    /// Takes the part with this index.
    ///
    /// # Panics
    /// If it is not the next one.
    #[inline]
    pub fn take(&mut self, place: Place) -> T {
        assert_eq!(place, self.taken, "parts must be taken in order");
        self.taken += 1;
        self.left.pop_front().expect("each part is taken once").into_inner()
    }

    #[inline]
    fn clear(&mut self) {
        self.taken = 0;
        if !self.left.is_empty() {
            self.left.clear();
        }
    }
}

impl<T> Default for Parts<T> {
    fn default() -> Self {
        Self { left: VecDeque::new(), taken: 0 }
    }
}

/// Recorded facts, followed by facts that callbacks have requested but that are not recorded yet.
/// Facts are not moved before the observer has received them.
#[derive(Debug, Default)]
pub struct Facts {
    records: Vec<FactRecord>,
    noted: usize,
    /// The lines that callbacks have logged, if the run is monitored. The engine takes each when it executes its effect.
    pub(crate) log_lines: Option<Vec<String>>,
}

/// The name of an [`Effect::Touch`] that stands for the log line with its number.
pub(crate) const LOG_LINE: &str = "wrack.log";
/// The name of an [`Effect::Touch`] that credits one effect to a single control, among those that shed or shift a client's load.
/// Its number is the position of that control, in the order in which they began.
pub(crate) const ROUTED_BY: &str = "wrack.routed-by";

impl Facts {
    pub(crate) fn push(&mut self, node: NodeId, fact: Fact) {
        self.records.push(FactRecord { ns: 0, node: node.0, fact });
    }

    /// Records the next fact, at this true time.
    ///
    /// # Panics
    /// If there is none.
    #[inline]
    pub(crate) fn note(&mut self, ns: u64) -> &FactRecord {
        let record = &mut self.records[self.noted];
        self.noted += 1;
        record.ns = ns;
        record
    }

    #[inline]
    pub(crate) fn noted(&self) -> &[FactRecord] {
        &self.records[..self.noted]
    }

    pub(crate) fn are_noted(&self) -> bool {
        self.noted == self.records.len()
    }

    pub(crate) fn drain_noted(&mut self) -> impl Iterator<Item = FactRecord> {
        self.records.drain(..std::mem::take(&mut self.noted))
    }

    /// Takes the facts that are not recorded yet.
    fn split_off(&mut self) -> Self {
        Self { records: self.records.split_off(self.noted), ..Self::default() }
    }

    /// Takes all facts that are not recorded yet, in order.
    pub fn into_rest(mut self) -> impl Iterator<Item = Fact> {
        self.split_off().records.into_iter().map(|record| record.fact)
    }

    /// Removes the facts that are not recorded yet.
    #[inline]
    fn clear(&mut self) {
        self.records.truncate(self.noted);
    }
}

/// Messages from sending to delivery, in cells for the same reason as [`Parts`].
pub struct Messages<M> {
    messages: Slab<Cell<M>>,
    class: fn(&M) -> MessageClass,
    describe: fn(&M) -> TracedMessage,
    content: fn(&M) -> MessageContent,
    protocol: Option<ClientProtocol<M>>,
    pub(crate) reachability: Reachability,
}

impl<M> Messages<M> {
    #[inline]
    pub(crate) fn insert(&mut self, message: M) -> Place {
        self.messages.insert(Cell::new(message)) as Place
    }

    /// Takes the message with this index.
    ///
    /// # Panics
    /// If it was taken before.
    #[inline]
    pub fn take(&mut self, place: Place) -> M {
        self.messages.remove(place as usize).into_inner()
    }

    fn get(&mut self, place: Place) -> &M {
        self.messages[place as usize].get_mut()
    }
}

impl<M> Default for Messages<M> {
    fn default() -> Self {
        Self {
            messages: Slab::new(),
            class: |_| MessageClass::Peer(""),
            describe: |_| TracedMessage::default(),
            content: |_| MessageContent::Text(SmolStr::default()),
            protocol: None,
            reachability: Reachability::default(),
        }
    }
}

/// Operations on messages that do not require their type.
pub(crate) trait AnyMessages {
    fn discard(&mut self, place: Place);

    fn has(&self, place: Place) -> bool;

    fn copy(&mut self, place: Place) -> Place;

    fn class(&mut self, place: Place) -> MessageClass;

    fn content(&mut self, place: Place) -> MessageContent;

    fn describe(&mut self, place: Place) -> TracedMessage;

    /// Takes a message and appends its serialised form to `bytes`.
    fn encode(&mut self, place: Place, bytes: &mut Vec<u8>);

    /// Adds a serialised message; returns `None` if the bytes are not valid.
    fn decode(&mut self, bytes: &[u8]) -> Option<Place>;

    /// The message, if it is a request.
    fn request(&mut self, place: Place) -> Option<&Request>;

    /// The message, if it is a response.
    fn response(&mut self, place: Place) -> Option<&Response>;

    /// Stores a response. The nodes must have a [`ClientProtocol`].
    fn insert_response(&mut self, response: Response) -> Place;

    fn reachability(&mut self) -> &mut Reachability;
}

impl<M: Payload> AnyMessages for Messages<M> {
    fn discard(&mut self, place: Place) {
        drop(self.take(place));
    }

    fn has(&self, place: Place) -> bool {
        self.messages.contains(place as usize)
    }

    fn copy(&mut self, place: Place) -> Place {
        let copy = self.get(place).clone();
        self.insert(copy)
    }

    fn class(&mut self, place: Place) -> MessageClass {
        (self.class)(self.get(place))
    }

    fn content(&mut self, place: Place) -> MessageContent {
        (self.content)(self.get(place))
    }

    fn describe(&mut self, place: Place) -> TracedMessage {
        (self.describe)(self.get(place))
    }

    fn encode(&mut self, place: Place, bytes: &mut Vec<u8>) {
        disk::encode(&self.take(place), bytes);
    }

    fn decode(&mut self, bytes: &[u8]) -> Option<Place> {
        postcard::from_bytes(bytes).ok().map(|message| self.insert(message))
    }

    fn request(&mut self, place: Place) -> Option<&Request> {
        let request = self.protocol.as_ref()?.request;
        request(self.get(place))
    }

    fn response(&mut self, place: Place) -> Option<&Response> {
        let response = self.protocol.as_ref()?.response;
        response(self.get(place))
    }

    fn insert_response(&mut self, response: Response) -> Place {
        let message = self.protocol.as_ref().expect("a response follows a request").message;
        self.insert(message(response))
    }

    fn reachability(&mut self) -> &mut Reachability {
        &mut self.reachability
    }
}

/// The result of an operation, as its client records it.
#[derive(Clone, Debug)]
pub struct Completed {
    /// The id of the operation.
    pub operation: u64,
    /// How it ended.
    pub outcome: Outcome,
    /// The value that the client received.
    pub result: Value,
    /// Number of attempts.
    pub attempts: u32,
    /// The reason if the outcome is not `ok`; otherwise empty.
    pub error: SmolStr,
}

/// The ordered list of effects of one callback, with the larger parts beside it.
pub type Effects<M> = EffectsWith<Messages<M>>;

/// The effects of one callback, with any type of message store, so that the engine can execute them
/// without knowing the message type. Designs and engines use [`Effects`].
pub struct EffectsWith<Store: ?Sized> {
    /// The list.
    pub list: Vec<Effect>,
    /// Facts, for [`Effect::Note`], including earlier ones that the observer has not received yet.
    pub facts: Facts,
    /// Records and cells, for [`Effect::Append`] and [`Effect::Put`].
    pub bytes: Vec<u8>,
    /// Operations, for [`Effect::Invoke`].
    pub operations: Parts<Operation>,
    /// Completions, for [`Effect::Complete`].
    pub completions: Parts<Completed>,
    /// Whether to add failpoints to the list. An engine without traps does not need them.
    pub failpoints_wanted: bool,
    /// Number of reads of the monotonic clock by the callback.
    pub now_reads: Cell<u32>,
    /// Number of reads of the wall clock by the callback.
    pub wall_reads: Cell<u32>,
    /// Messages, for [`Effect::Send`], including earlier ones that are still in flight.
    pub messages: Store,
}

/// Effects with messages of any type.
pub(crate) type AnyEffects = EffectsWith<dyn AnyMessages>;

impl<Store: Default> Default for EffectsWith<Store> {
    fn default() -> Self {
        Self {
            list: Vec::new(),
            facts: Facts::default(),
            bytes: Vec::new(),
            operations: Parts::default(),
            completions: Parts::default(),
            failpoints_wanted: true,
            now_reads: Cell::new(0),
            wall_reads: Cell::new(0),
            messages: Store::default(),
        }
    }
}

impl<M> Effects<M> {
    /// The effects of nodes of this type, which classifies and describes their messages.
    pub(crate) fn of<N: Node<Message = M>>() -> Self {
        let messages = Messages {
            messages: Slab::new(),
            class: N::class,
            describe: N::describe,
            content: N::message_content,
            protocol: N::client_protocol(),
            reachability: Reachability::default(),
        };
        Self { messages, ..Self::default() }
    }

    /// Removes everything that remains of the callback, but keeps the allocated memory.
    #[inline]
    pub fn clear(&mut self) {
        self.clear_with(|messages, place| drop(messages.take(place)));
    }
}

impl AnyEffects {
    /// Removes everything that remains of the callback, but keeps the allocated memory.
    pub(crate) fn clear(&mut self) {
        self.clear_with(|messages, place| messages.discard(place));
    }
}

impl<Store: ?Sized> EffectsWith<Store> {
    /// Removes everything; `discard` drops a message that was not sent yet.
    fn clear_with(&mut self, discard: impl Fn(&mut Store, Place)) {
        for effect in &self.list {
            if let Effect::Send { message, .. } = effect {
                discard(&mut self.messages, *message);
            }
        }
        self.list.clear();
        self.facts.clear();
        self.bytes.clear();
        self.operations.clear();
        self.completions.clear();
        self.take_clock_reads();
    }

    /// Resets the effects after all of them were executed, but keeps the allocated memory.
    #[inline]
    pub(crate) fn carried_out(&mut self, list: Vec<Effect>) {
        self.list = list;
        self.list.clear();
        self.bytes.clear();
        self.operations.taken = 0;
        self.completions.taken = 0;
        debug_assert!(self.facts.are_noted(), "every fact must be recorded");
        debug_assert!(self.operations.left.is_empty() && self.completions.left.is_empty());
    }

    /// Takes the given rest of the list out, with all parts except messages and recorded facts.
    pub(crate) fn split_off(&mut self, list: Vec<Effect>) -> Rest {
        Rest {
            list,
            facts: self.facts.split_off(),
            bytes: std::mem::take(&mut self.bytes),
            operations: std::mem::take(&mut self.operations),
            completions: std::mem::take(&mut self.completions),
        }
    }

    pub(crate) fn restore(&mut self, mut rest: Rest) {
        self.facts.records.append(&mut rest.facts.records);
        self.list = rest.list;
        self.bytes = rest.bytes;
        self.operations = rest.operations;
        self.completions = rest.completions;
    }

    /// Number of reads of the monotonic clock and of the wall clock since the last call.
    pub fn take_clock_reads(&self) -> (u32, u32) {
        (self.now_reads.take(), self.wall_reads.take())
    }

    /// Discards the reads since [`Self::take_clock_reads`] returned these. They must not count as uses of a faulty clock.
    pub(crate) fn restore_clock_reads(&self, (now_reads, wall_reads): (u32, u32)) {
        self.now_reads.set(now_reads);
        self.wall_reads.set(wall_reads);
    }
}

/// Effects after a failpoint, which have not been executed yet.
pub(crate) struct Rest {
    list: Vec<Effect>,
    facts: Facts,
    bytes: Vec<u8>,
    operations: Parts<Operation>,
    completions: Parts<Completed>,
}

/// A node's random stream, created on first use.
#[derive(Debug)]
pub struct LazyStream {
    key: (u64, crate::chance::Purpose, u64, u64),
    stream: Option<Box<Stream>>,
    /// The number of phases that the node has asked for.
    phases: u32,
}

impl LazyStream {
    /// Creates the stream, without computing any random words yet.
    pub fn new(seed: u64, purpose: crate::chance::Purpose, first: u64, second: u64) -> Self {
        Self { key: (seed, purpose, first, second), stream: None, phases: 0 }
    }

    /// The stream, which is created if necessary.
    pub fn get(&mut self) -> &mut Stream {
        let (seed, purpose, first, second) = self.key;
        self.stream.get_or_insert_with(|| Box::new(Stream::new(seed, purpose, first, second)))
    }
}

/// A node's interface to the world during a callback. It also collects the effects.
pub struct Context<'a, M, T> {
    pub(crate) id: NodeId,
    pub(crate) clocks: Reading,
    pub(crate) stream: &'a mut LazyStream,
    pub(crate) disk: &'a Disk,
    pub(crate) effects: &'a mut Effects<M>,
    pub(crate) timer: PhantomData<T>,
}

impl<'a, M, T> Context<'a, M, T> {
    /// Creates a context for engines other than the simulator.
    ///
    /// Units: `now_ns` on the node's monotonic clock, `wall_ns` since 1970.
    pub fn new(
        id: NodeId,
        (now_ns, wall_ns): (u64, u64),
        stream: &'a mut LazyStream,
        disk: &'a Disk,
        effects: &'a mut Effects<M>,
    ) -> Self {
        Self::at(id, Reading::new(now_ns, wall_ns), stream, disk, effects)
    }

    /// Creates a context for the instant of these clock readings.
    #[inline]
    pub(crate) fn at(
        id: NodeId,
        clocks: Reading,
        stream: &'a mut LazyStream,
        disk: &'a Disk,
        effects: &'a mut Effects<M>,
    ) -> Self {
        Self { id, clocks, stream, disk, effects, timer: PhantomData }
    }

    /// The same context for an inner node with its own type of timers.
    pub fn for_inner<Inner>(&mut self) -> Context<'_, M, Inner> {
        let Self { id, clocks, stream, disk, effects, .. } = self;
        Context::at(*id, *clocks, stream, disk, effects)
    }

    /// The id of the node.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The monotonic clock, in nanoseconds. It may drift, but never goes back.
    pub fn now(&self) -> u64 {
        let reads = &self.effects.now_reads;
        reads.set(reads.get() + 1);
        self.clocks.now_ns()
    }

    /// The wall clock, in nanoseconds since 1970. It may be wrong, and may jump in both directions.
    pub fn wall(&self) -> u64 {
        let reads = &self.effects.wall_reads;
        reads.set(reads.get() + 1);
        self.clocks.wall_ns()
    }

    /// True time, for measurements about the node. Its behaviour must not depend on this.
    pub fn true_ns(&self) -> u64 {
        self.clocks.true_ns()
    }

    /// The node's own random stream, new at every boot.
    pub fn random(&mut self) -> &mut Stream {
        self.stream.get()
    }

    /// The first delay of a periodic timer, in nanoseconds: above zero, and at most `period_ns`.
    ///
    /// The seed picks it, so a fault with a fixed time hits a different moment of the cycle in each seed. Each call
    /// picks a new phase, and takes nothing from [`Self::random`].
    pub fn phase(&mut self, period_ns: u64) -> u64 {
        let LazyStream { key: (seed, _, node, boot), phases, .. } = self.stream;
        *phases += 1;
        Periodic::OfNode { node: *node, boot: *boot, number: *phases }.phase_ns(*seed, period_ns)
    }

    /// The seed of the run, for clients: their random streams are keyed by operation.
    pub(crate) fn seed(&self) -> u64 {
        self.stream.key.0
    }

    /// The disk, as it was when the callback began.
    pub fn disk(&self) -> &Disk {
        self.disk
    }

    /// Sends a message. It may be lost, delayed, duplicated or reordered.
    #[inline]
    pub fn send(&mut self, to: NodeId, message: M) {
        let message = self.effects.messages.insert(message);
        self.effects.list.push(Effect::Send { to, message });
    }

    /// Arms a timer, or moves it if it is armed; the delay is on the node's monotonic clock.
    #[inline(always)]
    pub fn arm(&mut self, timer: T, after_ns: u64)
    where
        T: TimerCode,
    {
        self.effects.list.push(Effect::Arm { timer: timer.code(), after_ns });
    }

    /// Disarms a timer.
    pub fn disarm(&mut self, timer: T)
    where
        T: TimerCode,
    {
        self.effects.list.push(Effect::Disarm { timer: timer.code() });
    }

    /// Appends a record to the log. A crash before the next sync completes may lose it.
    pub fn append(&mut self, record: &impl Serialize) {
        let bytes = self.framed(record);
        self.effects.list.push(Effect::Append(bytes));
    }

    /// Writes a named cell. A crash before the next sync completes may lose it.
    pub fn put(&mut self, cell: &'static str, value: &impl Serialize) {
        let bytes = self.framed(value);
        self.effects.list.push(Effect::Put(cell, bytes));
    }

    /// Keeps only the first `records` of the log, for example without a torn one.
    pub fn truncate(&mut self, records: usize) {
        self.effects.list.push(Effect::Truncate(records));
    }

    /// Removes the first `records` of the log, which is durable at once.
    pub fn discard(&mut self, records: usize) {
        self.effects.list.push(Effect::Discard(records));
    }

    /// Makes everything written so far durable. `tag` identifies the sync in `on_synced`.
    pub fn sync(&mut self, tag: u64) {
        self.effects.list.push(Effect::Sync { tag });
    }

    /// Records a fact, for observers and checkers. Nodes cannot read facts.
    #[inline]
    pub fn note(&mut self, fact: Fact) {
        self.effects.facts.push(self.id, fact);
        self.effects.list.push(Effect::Note);
    }

    /// Records that the operation took effect, at this position in the authority's order.
    pub fn effect(&mut self, tag: Tag, key: &SmolStr, value: &Value, position: u64) {
        let (key, value) = (key.clone(), value.clone());
        self.note(Fact::Effect { operation: tag.0, key, value, position });
    }

    /// A named point at which the nemesis may interrupt the effects. A crash keeps the effects
    /// before it and discards the rest; a pause delays the rest until the node resumes.
    pub fn failpoint(&mut self, name: &'static str) {
        if self.effects.failpoints_wanted {
            self.effects.list.push(Effect::Failpoint(name));
        }
    }

    /// Reports the effects of the control of this name: keys evicted, requests refused. Without a
    /// report, the fault that sent the control counts as one without effect.
    pub fn touched(&mut self, control: &'static str, count: u64) {
        self.effects.list.push(Effect::Touch(control, count));
    }

    /// Asserts a condition. If it is false, the run has the anomaly ASSERT, which names the source
    /// location of this call.
    #[track_caller]
    #[inline]
    pub fn always(&mut self, name: &'static str, condition: bool) {
        if !condition {
            let message = place_in_source(Location::caller());
            self.note(Fact::assertion_failed(SmolStr::new_static(name), message));
        }
    }

    /// Records a situation that tests should reach, and that the design declares.
    pub fn sometimes(&mut self, name: &'static str) {
        self.note(Fact::Sometimes { name: SmolStr::new_static(name) });
    }

    /// Writes a line to the node's log, which the team reads in `wrack play` and on game days.
    ///
    /// Other runs do not call `line`, and a log line never changes a run or its trace hash.
    #[inline]
    pub fn log(&mut self, line: impl FnOnce() -> String) {
        if self.is_logging() {
            self.add_log_line(line());
        }
    }

    pub(crate) fn is_logging(&self) -> bool {
        self.effects.facts.log_lines.is_some()
    }

    #[cold]
    pub(crate) fn add_log_line(&mut self, line: String) {
        let Some(lines) = &mut self.effects.facts.log_lines else { return };
        self.effects.list.push(Effect::Touch(LOG_LINE, lines.len() as u64));
        lines.push(line);
    }

    /// Records the invocation of an operation. For clients.
    pub fn invoke(&mut self, operation: Operation) {
        let operation = self.effects.operations.push(operation);
        self.effects.list.push(Effect::Invoke(operation));
    }

    /// Records the completion of an operation. For clients.
    pub fn complete(&mut self, completed: Completed) {
        let completed = self.effects.completions.push(completed);
        self.effects.list.push(Effect::Complete(completed));
    }

    fn framed(&mut self, record: &impl Serialize) -> Bytes {
        let start = self.effects.bytes.len() as u32;
        disk::frame(record, &mut self.effects.bytes);
        start..self.effects.bytes.len() as u32
    }
}
