//! The second way to write a node: as a sequential `async fn`.
//!
//! A [`Flow`] *is* a [`Node`]: each callback of the engine polls the future once. State machines
//! suit consensus and replication; flows suit relays, sagas, stores and clients.
//!
//! ```
//! use wrack_sim::{Flow, FlowContext, NodeId};
//!
//! // Answers every message with its double, a millisecond later.
//! async fn doubler(cx: FlowContext<u64>) {
//!     loop {
//!         let (from, number) = cx.recv().await;
//!         cx.sleep(1_000_000).await;
//!         cx.send(from, 2 * number);
//!     }
//! }
//! let node = Flow::new(doubler);
//! ```

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Poll, Waker};

use serde::Serialize;
use serde::de::DeserializeOwned;
use smallvec::SmallVec;
use wrack_history::{Fact, Settings, SmolStr, Value};

use crate::chance::{Purpose, Stream};
use crate::clock::Reading;
use crate::disk::{Disk, DiskError, Recovered};
use crate::node::{Context, Control, Cx, Effects, LazyStream, Node, NodeId, Payload, Tag};
use crate::short_queue::ShortQueue;

struct Shared<M> {
    id: NodeId,
    clocks: Reading,
    stream: LazyStream,
    effects: Effects<M>,
    disk: Disk,
    inbox: ShortQueue<(NodeId, M)>,
    next_timer: u64,
    fired: SmallVec<u64, 2>,
    /// The wakers of timers, in a flow that polls only those of its parts that are woken.
    sleepers: BTreeMap<u64, Waker>,
    next_sync: u64,
    /// Number of writes, and how many of them the last successful sync covered.
    written: u64,
    durable: u64,
    synced: SmallVec<(u64, Result<(), DiskError>), 1>,
    controls: Vec<Control>,
}

impl<M> Default for Shared<M> {
    fn default() -> Self {
        Self {
            id: NodeId(0),
            clocks: Reading::default(),
            stream: LazyStream::new(0, Purpose::Node, 0, 0),
            effects: Effects::default(),
            disk: Disk::default(),
            inbox: ShortQueue::default(),
            next_timer: 0,
            fired: SmallVec::new(),
            sleepers: BTreeMap::new(),
            next_sync: 0,
            written: 0,
            durable: 0,
            synced: SmallVec::new(),
            controls: Vec::new(),
        }
    }
}

/// An `async fn` that runs as a node.
pub struct Flow<M> {
    shared: Rc<RefCell<Shared<M>>>,
    /// `None` after the flow has returned: the node then ignores all events.
    future: Option<Pin<Box<dyn Future<Output = ()>>>>,
}

impl<M: 'static> Flow<M> {
    /// Creates a node that runs `flow`. The engine does so at every boot.
    pub fn new<F: Future<Output = ()> + 'static>(
        flow: impl FnOnce(FlowContext<M>) -> F + 'static,
    ) -> Self {
        let shared = Rc::new(RefCell::new(Shared::default()));
        let cx = FlowContext { shared: Rc::clone(&shared) };
        Self { shared, future: Some(Box::pin(async move { flow(cx).await })) }
    }

    fn poll(&mut self, cx: &mut Context<'_, M, u64>, event: impl FnOnce(&mut Shared<M>)) {
        let Some(future) = &mut self.future else {
            return;
        };
        {
            let shared = &mut *self.shared.borrow_mut();
            shared.id = cx.id;
            shared.clocks = cx.clocks;
            std::mem::swap(&mut shared.stream, cx.stream);
            std::mem::swap(&mut shared.effects, cx.effects);
            event(shared);
        }
        let waker = &mut std::task::Context::from_waker(Waker::noop());
        let polled = catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(waker)));
        let shared = &mut *self.shared.borrow_mut();
        std::mem::swap(&mut shared.stream, cx.stream);
        std::mem::swap(&mut shared.effects, cx.effects);
        match polled {
            Ok(Poll::Pending) => {}
            Ok(Poll::Ready(())) => self.future = None,
            Err(panic) => resume_unwind(panic),
        }
    }
}

impl<M: Payload> Node for Flow<M> {
    type Message = M;
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        let disk = cx.disk.clone();
        self.poll(cx, |shared| shared.disk = disk);
    }

    fn on_message(&mut self, from: NodeId, message: M, cx: &mut Cx<'_, Self>) {
        self.poll(cx, |shared| shared.inbox.push_back((from, message)));
    }

    fn on_timer(&mut self, timer: u64, cx: &mut Cx<'_, Self>) {
        self.poll(cx, |shared| {
            shared.fired.push(timer);
            if let Some(waker) = shared.sleepers.remove(&timer) {
                waker.wake();
            }
        });
    }

    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        self.poll(cx, |shared| shared.synced.push((tag, result)));
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        self.poll(cx, |shared| {
            shared.controls.retain(|other| other.name != control.name);
            if !control.is_over {
                shared.controls.push(control.clone());
            }
        });
    }
}

/// A flow's interface to its node. The methods have the same meaning as those of [`Context`].
pub struct FlowContext<M> {
    shared: Rc<RefCell<Shared<M>>>,
}

impl<M> Clone for FlowContext<M> {
    fn clone(&self) -> Self {
        Self { shared: Rc::clone(&self.shared) }
    }
}

impl<M> FlowContext<M> {
    /// Calls `act` with the [`Context`] of the callback that is currently polling the flow.
    fn with<R>(&self, act: impl FnOnce(&mut Context<'_, M, u64>) -> R) -> R {
        let shared = &mut *self.shared.borrow_mut();
        let Shared { id, clocks, stream, effects, disk, .. } = shared;
        act(&mut Context::at(*id, *clocks, stream, disk, effects))
    }

    /// The id of the node.
    pub fn id(&self) -> NodeId {
        self.with(|cx| cx.id())
    }

    /// The monotonic clock, in nanoseconds.
    pub fn now(&self) -> u64 {
        self.with(|cx| cx.now())
    }

    /// The wall clock, in nanoseconds since 1970.
    pub fn wall(&self) -> u64 {
        self.with(|cx| cx.wall())
    }

    /// Draws from the node's own random stream.
    pub fn random<R>(&self, draw: impl FnOnce(&mut Stream) -> R) -> R {
        self.with(|cx| draw(cx.random()))
    }

    /// The first delay of a periodic timer. See [`Context::phase`].
    pub fn phase(&self, period_ns: u64) -> u64 {
        self.with(|cx| cx.phase(period_ns))
    }

    /// The endless delays of a periodic timer: its [phase](Self::phase), and then whole periods.
    pub fn periods(&self, period_ns: u64) -> impl Iterator<Item = u64> + use<M> {
        std::iter::once(self.phase(period_ns)).chain(std::iter::repeat(period_ns))
    }

    /// The log as the disk held it when the node booted.
    pub fn recover<R: DeserializeOwned>(&self) -> Recovered<R> {
        self.with(|cx| cx.disk().recover())
    }

    /// The log as the disk held it when the node booted, read without checksums. A record that cannot be decoded is `None`.
    pub fn recover_unchecked<R: DeserializeOwned>(&self) -> Vec<Option<R>> {
        self.with(|cx| cx.disk().recover_unchecked())
    }

    /// A named cell as the disk held it when the node booted.
    pub fn cell<V: DeserializeOwned>(&self, name: &str) -> Result<Option<V>, DiskError> {
        self.with(|cx| cx.disk().cell(name))
    }

    /// The settings of the active control with this name, if there is one.
    #[inline]
    pub fn control(&self, name: &str) -> Option<Settings> {
        let shared = self.shared.borrow();
        let control = shared.controls.iter().find(|control| control.name == name);
        control.map(|control| control.settings.clone())
    }

    /// Reports how much the control of this name affected. See [`Context::touched`].
    pub fn touched(&self, control: &'static str, count: u64) {
        self.with(|cx| cx.touched(control, count));
    }

    /// Writes a line to the node's log. `line` is called only if someone reads the log, and must not change anything.
    #[inline]
    pub fn log(&self, line: impl FnOnce() -> String) {
        if !self.with(|cx| cx.is_logging()) {
            return;
        }
        // A line that shows the time must not count as a use of a faulty clock.
        let reads = self.with(|cx| cx.effects.take_clock_reads());
        let line = line();
        self.with(|cx| {
            cx.effects.restore_clock_reads(reads);
            cx.add_log_line(line);
        });
    }

    /// Sends a message.
    pub fn send(&self, to: NodeId, message: M) {
        self.with(|cx| cx.send(to, message));
    }

    /// Appends a record to the log.
    pub fn append(&self, record: &impl Serialize) {
        self.shared.borrow_mut().written += 1;
        self.with(|cx| cx.append(record));
    }

    /// Writes a named cell.
    pub fn put(&self, cell: &'static str, value: &impl Serialize) {
        self.shared.borrow_mut().written += 1;
        self.with(|cx| cx.put(cell, value));
    }

    /// Keeps only the first `records` of the log.
    pub fn truncate(&self, records: usize) {
        self.with(|cx| cx.truncate(records));
    }

    /// Records a fact.
    pub fn note(&self, fact: Fact) {
        self.with(|cx| cx.note(fact));
    }

    /// Records that an operation took effect.
    pub fn effect(&self, tag: Tag, key: &SmolStr, value: &Value, position: u64) {
        self.with(|cx| cx.effect(tag, key, value, position));
    }

    /// A named place at which the nemesis may crash or pause the node.
    pub fn failpoint(&self, name: &'static str) {
        self.with(|cx| cx.failpoint(name));
    }

    /// Asserts a condition. See [`Context::always`].
    #[track_caller]
    pub fn always(&self, name: &'static str, condition: bool) {
        // Not in a closure, because the assertion reports the source location of its caller.
        let shared = &mut *self.shared.borrow_mut();
        let Shared { id, clocks, stream, effects, disk, .. } = shared;
        let cx = &mut Context::<M, u64>::at(*id, *clocks, stream, disk, effects);
        cx.always(name, condition);
    }

    /// Records that the run reached a situation that tests should cover.
    pub fn sometimes(&self, name: &'static str) {
        self.with(|cx| cx.sometimes(name));
    }

    /// Receives the next message, in order of arrival. No message is lost if the future is dropped.
    pub async fn recv(&self) -> (NodeId, M) {
        poll_fn(|_| self.try_recv().map_or(Poll::Pending, Poll::Ready)).await
    }

    /// The next message, if one has arrived.
    pub fn try_recv(&self) -> Option<(NodeId, M)> {
        self.shared.borrow_mut().inbox.pop_front()
    }

    /// Receives all messages that have arrived, in order; waits for one if there are none.
    pub async fn recv_all(&self) -> Vec<(NodeId, M)> {
        let first = self.recv().await;
        std::iter::successors(Some(first), |_| self.try_recv()).collect()
    }

    /// Arms a timer that fires after this many nanoseconds on the node's monotonic clock.
    pub fn timer(&self, ns: u64) -> Timer<'_, M> {
        let number = {
            let shared = &mut *self.shared.borrow_mut();
            shared.next_timer += 1;
            shared.next_timer - 1
        };
        self.with(|cx| cx.arm(number, ns));
        Timer { cx: self, number, has_fired: false }
    }

    /// Waits for this many nanoseconds on the node's monotonic clock.
    pub async fn sleep(&self, ns: u64) {
        let mut timer = self.timer(ns);
        poll_fn(|task| {
            if timer.has_fired() {
                return Poll::Ready(());
            }
            if needs_waking(task.waker()) {
                self.shared.borrow_mut().sleepers.insert(timer.number, task.waker().clone());
            }
            Poll::Pending
        })
        .await;
    }

    /// Whether everything written since the boot is durable, according to the disk.
    pub fn is_durable(&self) -> bool {
        let shared = self.shared.borrow();
        shared.durable == shared.written
    }

    /// Makes everything appended so far durable, and waits for completion.
    pub async fn sync(&self) -> Result<(), DiskError> {
        let (tag, written) = {
            let shared = &mut *self.shared.borrow_mut();
            shared.next_sync += 1;
            (shared.next_sync - 1, shared.written)
        };
        self.with(|cx| cx.sync(tag));
        poll_fn(|task| {
            let shared = &mut *self.shared.borrow_mut();
            let place = shared.synced.iter().position(|(other, _)| *other == tag);
            let Some(place) = place else {
                task.waker().wake_by_ref();
                return Poll::Pending;
            };
            let (_, result) = shared.synced.swap_remove(place);
            if result.is_ok() {
                shared.durable = shared.durable.max(written);
            }
            Poll::Ready(result)
        })
        .await
    }

    /// Returns the output of `future`, or `None` if it takes longer than `timeout_ns`.
    pub async fn within<R>(&self, timeout_ns: u64, future: impl Future<Output = R>) -> Option<R> {
        let mut future = pin!(future);
        let mut timeout = pin!(self.sleep(timeout_ns));
        poll_fn(|waker| {
            if let Poll::Ready(result) = future.as_mut().poll(waker) {
                return Poll::Ready(Some(result));
            }
            timeout.as_mut().poll(waker).map(|()| None)
        })
        .await
    }
}

/// Whether this is another waker than that of a [`Flow`], which is polled after each event anyway.
#[inline]
pub fn needs_waking(waker: &Waker) -> bool {
    waker.data() != Waker::noop().data()
}

/// A timer of a flow. Dropping it disarms it.
pub struct Timer<'a, M> {
    cx: &'a FlowContext<M>,
    number: u64,
    has_fired: bool,
}

impl<M> Timer<'_, M> {
    /// Whether its time has come.
    #[inline]
    pub fn has_fired(&mut self) -> bool {
        let fired = &mut self.cx.shared.borrow_mut().fired;
        if let Some(place) = fired.iter().position(|other| *other == self.number) {
            fired.swap_remove(place);
            self.has_fired = true;
        }
        self.has_fired
    }
}

impl<M> Drop for Timer<'_, M> {
    fn drop(&mut self) {
        // When a node crashes, its flow is dropped outside of any callback, and the engine has
        // already removed its timers.
        if !self.has_fired && self.cx.shared.try_borrow_mut().is_ok() {
            self.cx.with(|cx| cx.disarm(self.number));
            self.cx.shared.borrow_mut().sleepers.remove(&self.number);
        }
    }
}
