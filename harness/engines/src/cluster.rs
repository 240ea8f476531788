//! The cluster of a run, shared by the tasks of its members. It puts callbacks, facts and the
//! actions of the nemesis into one order.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use wrack_sim::engine::Boot;
use wrack_sim::engine::carried::{IsOver, LifeChange};
use wrack_sim::{
    AnyCarried, Carried, Controller, EngineConfig, LimitError, Node, NodeId, Observer, Recording,
};

/// Everything that defines a run on a carrier.
pub struct RunSetup<N: Node, C, O> {
    /// The configuration, as for the simulator.
    pub config: EngineConfig,
    /// Creates a member when it boots.
    pub boot: Boot<N>,
    /// Injects the faults.
    pub controller: C,
    /// Receives all facts in order.
    pub observer: O,
    /// Approximate number of operations, to reserve memory.
    pub operations: usize,
    /// Maximum number of events.
    pub events_max: u64,
}

/// The results of a run on a carrier.
pub struct Delivered<C, O> {
    /// History, facts and trace.
    pub recording: Recording,
    /// The controller that injected the faults.
    pub controller: C,
    /// The observer that received the facts.
    pub observer: O,
    /// When the run ended, in nanoseconds.
    pub end_ns: u64,
    /// The limit that the run reached, if any.
    pub limit: Option<LimitError>,
}

/// The cluster of a run, which the tasks of its members use in turn on one thread.
pub struct SharedCluster<T: ?Sized = dyn AnyCarried> {
    /// The configuration of the cluster.
    pub config: EngineConfig,
    /// Wakes the task of a member when it has something to do.
    signals: Vec<Signal>,
    cluster: RefCell<T>,
}

impl<N: Node, C: Controller, O: Observer> SharedCluster<Carried<N, C, O>> {
    /// Creates the cluster and boots all members.
    pub fn new(setup: RunSetup<N, C, O>, is_over: IsOver<N>) -> Rc<Self> {
        let RunSetup { config, boot, controller, observer, operations, events_max } = setup;
        let mut cluster = Carried::new(config.clone(), boot, (controller, observer), is_over);
        cluster.expect_operations(operations);
        cluster.allow_events(events_max);
        let signals = config.names.iter().map(|_| Signal::default()).collect();
        Rc::new(Self { config, signals, cluster: RefCell::new(cluster) })
    }

    /// Ends the run.
    ///
    /// # Panics
    /// If the task of a member still runs.
    pub fn finish(self: Rc<Self>, now_ns: u64) -> Delivered<C, O> {
        let shared = Rc::try_unwrap(self).ok().expect("the task of every member has ended");
        let (engine, controller, observer, limit) = shared.cluster.into_inner().finish(now_ns);
        let end_ns = engine.now_ns();
        Delivered { recording: engine.finish(), controller, observer, end_ns, limit }
    }
}

impl SharedCluster {
    /// Whether the run is over.
    pub fn is_over(&self) -> bool {
        self.cluster.borrow().is_over()
    }

    /// Declares that the carrier of a member accepts messages from now on.
    pub fn listen(&self, member: NodeId) {
        self.cluster.borrow_mut().listen(member);
    }

    /// Executes the events that are due at a member.
    pub fn turn(&self, member: NodeId, now_ns: u64) {
        self.act(|cluster| cluster.turn(member, now_ns));
    }

    /// Passes a frame to a member. Bytes that are not a frame of this run are ignored.
    pub fn receive(&self, member: NodeId, frame: &[u8]) {
        let _ = self.cluster.borrow_mut().receive(member, frame);
    }

    /// Lets the nemesis act, executes events of members that are down, and returns which members
    /// crashed or booted.
    pub fn manage(&self, now_ns: u64) -> Vec<LifeChange> {
        self.act(|cluster| {
            cluster.manage(now_ns);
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
        let mut cluster = self.cluster.borrow_mut();
        let is_limited = cluster.is_limited();
        cluster.outbox(member).empty(|to, frame| {
            if !is_limited {
                send(to, frame);
            }
        });
    }

    /// When the next event is due at a member; `None` after the run reached a limit.
    pub fn next_due_ns(&self, member: NodeId) -> Option<u64> {
        let cluster = self.cluster.borrow();
        cluster.next_due_ns(member).filter(|_| !cluster.is_limited())
    }

    /// When [`SharedCluster::manage`] must be called next.
    pub fn next_managed_ns(&self) -> u64 {
        self.cluster.borrow().next_managed_ns()
    }

    /// Clears the signal of a member, before its task checks for work.
    pub fn clear_signal(&self, member: NodeId) {
        self.signals[member.index()].is_set.set(false);
    }

    /// Waits until the member is signalled.
    pub async fn signalled(&self, member: NodeId) {
        let signal = &self.signals[member.index()];
        poll_fn(|cx| signal.poll(cx)).await;
    }

    fn act<R>(&self, act: impl FnOnce(&mut dyn AnyCarried) -> R) -> R {
        let mut cluster = self.cluster.borrow_mut();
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
