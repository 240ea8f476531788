//! The cluster of a run, shared by the tasks of its members. It puts callbacks, facts and the
//! actions of the nemesis into one order.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::task::{Context, Poll, Waker};

use wrack_sim::engine::carried::LifeChange;
use wrack_sim::{AnyCarried, EngineConfig, NodeId};

/// The cluster of a run, which the tasks of its members use in turn on one thread.
pub(crate) struct SharedCluster<T: ?Sized = dyn AnyCarried> {
    pub config: EngineConfig,
    /// Wakes the task of a member when it has something to do.
    signals: Vec<Signal>,
    /// Events from this time on wait, even if the clock of the carrier has passed it.
    until_ns: Cell<u64>,
    pub nodes: RefCell<T>,
}

impl<T> SharedCluster<T> {
    pub fn new(config: EngineConfig, nodes: T) -> Self {
        let signals = config.names.iter().map(|_| Signal::default()).collect();
        Self { config, signals, until_ns: Cell::new(0), nodes: RefCell::new(nodes) }
    }
}

impl SharedCluster {
    /// Allows the events before this time.
    pub fn allow(&self, until_ns: u64) {
        self.until_ns.set(until_ns);
        self.signals.iter().for_each(Signal::wake);
    }

    /// Whether the allowed time is over, or the run has reached a limit.
    pub(crate) fn must_wait(&self, now_ns: u64) -> bool {
        now_ns >= self.until_ns.get() || self.nodes.borrow().is_limited()
    }

    fn allowed(&self, now_ns: u64) -> u64 {
        now_ns.min(self.until_ns.get().saturating_sub(1))
    }

    /// Declares that the carrier of a member accepts messages from now on.
    pub fn listen(&self, member: NodeId) {
        self.nodes.borrow_mut().listen(member);
    }

    /// Executes the events that are due at a member.
    pub fn turn(&self, member: NodeId, now_ns: u64) {
        self.act(|cluster| cluster.turn(member, self.allowed(now_ns)));
    }

    /// Passes a frame to a member. Bytes that are not a frame of this run are ignored.
    pub fn receive(&self, member: NodeId, frame: &[u8]) {
        let _ = self.nodes.borrow_mut().receive(member, frame);
    }

    /// Lets the nemesis act, executes events of members that are down, and returns which members
    /// crashed or booted.
    pub fn manage(&self, now_ns: u64) -> Vec<LifeChange> {
        self.act(|cluster| {
            cluster.manage(self.allowed(now_ns));
            cluster.take_changes()
        })
    }

    /// Wakes the tasks of all members at which an event is due.
    pub fn wake_due(&self, now_ns: u64) {
        for (member, signal) in (0..).map(NodeId).zip(&self.signals) {
            if self.next_due_ns(member).is_some_and(|due_ns| due_ns <= now_ns) {
                signal.wake();
            }
        }
    }

    /// Passes the messages of a member to `send`, in order; none after the run reached a limit.
    /// `send` must not use the cluster, which is borrowed meanwhile.
    pub fn send(&self, member: NodeId, mut send: impl FnMut(NodeId, &[u8])) {
        let mut cluster = self.nodes.borrow_mut();
        let is_limited = cluster.is_limited();
        cluster.outbox(member).empty(|to, frame| {
            if !is_limited {
                send(to, frame);
            }
        });
    }

    /// When the next event is due at a member, unless it has to wait.
    pub fn next_due_ns(&self, member: NodeId) -> Option<u64> {
        self.nodes.borrow().next_due_ns(member).filter(|due_ns| !self.must_wait(*due_ns))
    }

    /// When [`SharedCluster::manage`] must be called next.
    pub fn next_managed_ns(&self) -> u64 {
        self.nodes.borrow().next_managed_ns()
    }

    /// Clears the signal of a member, before its task checks for work.
    pub(crate) fn clear_signal(&self, member: NodeId) {
        self.signals[member.index()].is_set.set(false);
    }

    /// Waits until the member is signalled.
    pub(crate) async fn signalled(&self, member: NodeId) {
        let signal = &self.signals[member.index()];
        poll_fn(|cx| signal.poll(cx)).await;
    }

    fn act<R>(&self, act: impl FnOnce(&mut dyn AnyCarried) -> R) -> R {
        let mut cluster = self.nodes.borrow_mut();
        let result = act(&mut *cluster);
        cluster.take_woken(&mut |member| self.signals[member.index()].wake());
        result
    }
}

/// Wakes the task of one member, on the same thread. A signal is kept until the task waits for it.
#[derive(Default)]
struct Signal {
    is_set: Cell<bool>,
    waiter: Cell<Option<Waker>>,
}

impl Signal {
    fn wake(&self) {
        self.is_set.set(true);
        if let Some(waker) = self.waiter.take() {
            waker.wake();
        }
    }

    fn poll(&self, cx: &Context<'_>) -> Poll<()> {
        if self.is_set.take() {
            return Poll::Ready(());
        }
        self.waiter.set(Some(cx.waker().clone()));
        Poll::Pending
    }
}
