//! A node that does several things at a time: it serves, calls, waits and ticks.
//!
//! Everything runs on one thread, and changes over only at an `await`. So the parts of a node share their state by plain
//! references, with a `Cell` or `RefCell` for what changes.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::ops::{Deref, Range};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Poll, Waker};

use smallvec::SmallVec;
use wrack_history::fact::{Incident, Reported};
use wrack_history::{Fact, Settings, SmolStr, Value};
use wrack_sim::flow::needs_waking;
use wrack_sim::{Conditions, FlowContext, NodeId, Reply, Request, Tag, Wire};

use crate::calling::OpenCalls;
use crate::declare::join_all;
use crate::message::{Call, Message, Purpose};
use crate::tasks::Tasks;
use crate::{keyed, own_key};

/// One of the things that a node does.
pub type Task<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

/// Nodes that run the same function. [`design!`](crate::design) declares a constant for each group.
#[derive(Clone, Copy, Debug)]
pub struct Group(#[doc(hidden)] pub usize);

/// The receiver of a call: a node, or the first node of a group.
pub trait Address: Copy {
    /// Its id.
    fn id(self, node: &Node) -> NodeId;
}

impl Address for NodeId {
    fn id(self, _: &Node) -> NodeId {
        self
    }
}

impl Address for Group {
    fn id(self, node: &Node) -> NodeId {
        NodeId(node.groups[self.0].start)
    }
}

/// A node's interface to the world. It also has the methods of [`FlowContext`], but must not use them to receive.
pub struct Node {
    cx: FlowContext<Wire<Message>>,
    groups: SmallVec<Range<u16>, 4>,
    requests: RefCell<VecDeque<Arc<Request>>>,
    /// The call or answer that has caused this callback, until a task takes it. Most messages get no further, which spares
    /// thousands of nodes a cache miss for each queue.
    latest: RefCell<Option<(NodeId, Message)>>,
    /// Earlier calls that no handler has taken yet, by their kind.
    calls: RefCell<BTreeMap<SmolStr, VecDeque<(NodeId, Message)>>>,
    /// Whether a task waits for a condition, and whether such a wait has ended, in this pass over the tasks.
    has_waiters: Cell<bool>,
    has_woken: Cell<bool>,
    pub(crate) open: OpenCalls,
    pub(crate) conditions: Conditions,
}

impl Deref for Node {
    type Target = FlowContext<Wire<Message>>;

    fn deref(&self) -> &Self::Target {
        &self.cx
    }
}

impl Node {
    pub(crate) fn new(
        cx: FlowContext<Wire<Message>>,
        groups: &[Range<u16>],
        conditions: Conditions,
    ) -> Self {
        let (requests, latest, calls, has_waiters, has_woken, open) = Default::default();
        Self {
            cx,
            groups: groups.into(),
            requests,
            latest,
            calls,
            has_waiters,
            has_woken,
            open,
            conditions,
        }
    }

    /// Runs the function of the node. After each event, it goes on until no task can.
    pub(crate) async fn drive(&self, mut main: Task<'_>) {
        poll_fn(|waker| {
            self.receive();
            // In the first pass the event may have changed a condition, in later ones only a task that had waited.
            self.has_woken.set(true);
            loop {
                let polled = main.as_mut().poll(waker);
                let (has_waiters, has_woken) = (self.has_waiters.take(), self.has_woken.take());
                if polled.is_ready() || !(has_waiters && has_woken) {
                    return polled;
                }
            }
        })
        .await;
    }

    /// Takes the message of this callback, if it has one. An answer that no task has taken came too late.
    fn receive(&self) {
        if let Some((from, call)) = self.latest.take()
            && !call.is_answer()
        {
            self.calls.borrow_mut().entry(call.kind.clone()).or_default().push_back((from, call));
        }
        match self.try_recv() {
            Some((_, Wire::Request(request))) => self.requests.borrow_mut().push_back(request),
            Some((from, Wire::Peer(message))) => {
                self.open.wake(&message);
                *self.latest.borrow_mut() = Some((from, message));
            }
            Some((_, Wire::Response(_))) | None => {}
        }
    }

    /// Takes the oldest call of this kind. Every handler asks after every event, mostly in vain.
    #[inline]
    fn next_call(&self, kind: &str) -> Option<(NodeId, Message)> {
        let is_call = |(_, message): &(NodeId, Message)| !message.is_answer();
        if self.calls.borrow().is_empty() && !self.latest.borrow().as_ref().is_some_and(is_call) {
            return None;
        }
        self.take_call(kind)
    }

    fn take_call(&self, kind: &str) -> Option<(NodeId, Message)> {
        if let Some(earlier) = self.calls.borrow_mut().get_mut(kind)
            && !earlier.is_empty()
        {
            return earlier.pop_front();
        }
        self.take_latest(|message| !message.is_answer() && message.kind == kind)
    }

    pub(crate) fn take_latest(
        &self,
        is_wanted: impl Fn(&Message) -> bool,
    ) -> Option<(NodeId, Message)> {
        self.latest.borrow_mut().take_if(|(_, message)| is_wanted(message))
    }

    /// Whether a request that arrived then is long past its deadline. Its client has sent it again or has given up, so
    /// more work on it would only delay others.
    pub fn is_abandoned(&self, arrived_ns: u64) -> bool {
        let waited_ns = self.now() - arrived_ns;
        self.conditions.client_timeout_ns.is_some_and(|timeout_ns| waited_ns / 2 > timeout_ns)
    }

    /// The nodes of a group.
    pub fn all(&self, group: Group) -> Vec<NodeId> {
        self.groups[group.0].clone().map(NodeId).collect()
    }

    /// The nodes of a group, without this one.
    pub fn others(&self, group: Group) -> impl Iterator<Item = NodeId> {
        self.groups[group.0].clone().map(NodeId).filter(|other| *other != self.id())
    }

    /// Answers the requests of clients, each in a task of its own, for ever. After `None`, the client gets no answer.
    ///
    /// A request without an idempotency key gets one, so that the design can recognise its own duplicates of it.
    pub async fn serve(&self, handle: impl AsyncFn(Arc<Request>) -> Option<Reply>) {
        let handle = &handle;
        self.spawning(|| {
            let request = self.requests.borrow_mut().pop_front()?;
            let request = keyed(request, || own_key(self.random(|stream| stream.word()), 0));
            Some(Box::pin(async move {
                if let Some(reply) = handle(Arc::clone(&request)).await {
                    self.respond(&request, reply);
                }
            }))
        })
        .await;
    }

    /// Answers calls of one type, each in a task of its own, for ever. The handler also gets the caller. After `None`,
    /// the caller gets no answer. The network may deliver a call twice. This also takes what another node [tells](Self::tell).
    pub async fn on<C: Call>(&self, handle: impl AsyncFn(C, NodeId) -> Option<C::Answer>) {
        let handle = &handle;
        self.spawning(|| {
            let (from, call) = self.next_call(C::KIND)?;
            Some(Box::pin(async move {
                if let (Some(answer), Purpose::Call(number)) =
                    (handle(call.content(), from).await, call.purpose)
                {
                    self.send(
                        from,
                        Wire::Peer(Message::new(C::KIND, Purpose::Answer(number), &answer)),
                    );
                }
            }))
        })
        .await;
    }

    /// Does something whenever the control of this name begins, for ever.
    pub async fn on_control(&self, name: &'static str, handle: impl AsyncFn(Settings)) {
        let mut was_active = false;
        self.spawning(|| {
            let settings = self.control(name);
            let is_new = !std::mem::replace(&mut was_active, settings.is_some());
            Some(Box::pin(handle(settings.filter(|_| is_new)?)))
        })
        .await;
    }

    /// Does something, waits for about the period, and so on for ever. The result of a round is ignored, so that `?`
    /// can end one.
    ///
    /// The first round starts at once. The first wait is a random part of the period: the [phase](FlowContext::phase).
    pub async fn every<T>(&self, period_ns: u64, mut round: impl AsyncFnMut() -> T) {
        let mut wait_ns = self.phase(period_ns);
        loop {
            round().await;
            self.sleep(wait_ns.max(1)).await;
            wait_ns = self.random(|stream| stream.between(period_ns / 4 * 3, period_ns / 4 * 5));
        }
    }

    /// Does a job for each item, with this number of workers side by side.
    pub async fn share<I, T>(
        &self,
        items: impl IntoIterator<Item = I>,
        workers: usize,
        job: impl AsyncFn(I) -> T,
    ) {
        let items = RefCell::new(items.into_iter());
        let next = || items.borrow_mut().next();
        let worker = |_| -> Task<'_> {
            Box::pin(async {
                while let Some(item) = next() {
                    job(item).await;
                }
            })
        };
        let mut workers: Vec<_> = (0..workers).map(worker).collect();
        join_all(&mut workers.iter_mut().map(|worker| Some(worker.as_mut())).collect::<Vec<_>>())
            .await;
    }

    /// Waits until a condition holds that another part of this node, or a control, makes true.
    pub async fn until(&self, condition: impl Fn() -> bool) {
        let mut has_waited = false;
        poll_fn(|task| {
            poll_again(task.waker());
            self.poll_condition(condition(), std::mem::replace(&mut has_waited, true))
        })
        .await;
    }

    #[inline]
    pub(crate) fn poll_condition(&self, holds: bool, has_waited: bool) -> Poll<()> {
        if holds {
            self.has_woken.set(self.has_woken.get() || has_waited);
            return Poll::Ready(());
        }
        self.has_waiters.set(true);
        Poll::Pending
    }

    /// Runs a future as long as a condition holds, which it checks before each step. `None` if that ends first.
    pub async fn during<T>(
        &self,
        condition: impl Fn() -> bool,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        unless(pin!(self.until(|| !condition())), pin!(future)).await
    }

    /// The settings of the control of this name, if it is active. The call then counts as an effect of its fault.
    pub fn fault(&self, control: &'static str) -> Option<Settings> {
        self.control(control).inspect(|_| self.touched(control, 1))
    }

    /// Spends time on a piece of work. The fault `slow-worker` makes it take longer, or stops it.
    pub async fn work(&self, ns: u64) {
        const SLOW: &str = "slow-worker";
        self.sleep(ns + self.fault(SLOW).and_then(|slow| slow.duration("delay")).unwrap_or(0))
            .await;
        self.until(|| self.control(SLOW).is_none_or(|slow| slow.flag("stopped") != Some(true)))
            .await;
    }

    /// Reports that the node has this role from now on.
    pub fn role(&self, role: &'static str, epoch: u64) {
        self.note(Fact::Role { role: SmolStr::new_static(role), epoch });
    }

    /// Asserts that no other node holds this thing, such as `"job 7"`, from now until [`unclaim`](Self::unclaim) or a crash.
    pub fn claim(&self, what: impl Into<SmolStr>) {
        self.note(Reported::Claimed(what.into()).into());
    }

    /// Ends a [`claim`](Self::claim).
    pub fn unclaim(&self, what: impl Into<SmolStr>) {
        self.note(Reported::Unclaimed(what.into()).into());
    }

    /// Asserts that every node which ever decides on this thing, such as `"slot 7"`, decides on this value.
    pub fn agree_on(&self, what: impl Into<SmolStr>, value: impl Into<Value>) {
        self.note(Reported::Decided(what.into(), value.into()).into());
    }

    /// Reports that the work for a request is in a queue, for the SLOs on event lag and backlog.
    pub fn queued(&self, queue: &'static str, request: Tag) {
        self.note(Fact::Queued {
            queue: SmolStr::new_static(queue),
            operation: request.operation(),
        });
    }

    /// Reports that this work is done. Any node can do so.
    pub fn dequeued(&self, queue: &'static str, request: Tag) {
        self.note(Fact::Taken {
            queue: SmolStr::new_static(queue),
            operation: request.operation(),
        });
    }

    /// Reports an incident to its metric. The design lists [`Incident::declared`] in its `facts`.
    pub fn count(&self, incident: Incident) {
        self.note(Reported::Counted(incident).into());
    }

    /// Runs the tasks that `next` returns, side by side and for ever.
    ///
    /// Every event polls every handler, and most are idle. This is generic so that their check is inlined.
    fn spawning<'a>(&self, mut next: impl FnMut() -> Option<Task<'a>>) -> impl Future<Output = ()> {
        let mut tasks = Tasks::default();
        poll_fn(move |context| {
            poll_again(context.waker());
            while let Some(task) = next() {
                tasks.push(task);
            }
            if tasks.is_empty() {
                return Poll::Pending;
            }
            tasks.poll(context);
            if tasks.has_backlog() {
                self.has_waiters.set(true);
            }
            Poll::Pending
        })
    }
}

/// Has a task polled in the next pass, because nothing announces what it waits for.
#[inline]
pub(crate) fn poll_again(waker: &Waker) {
    if needs_waking(waker) {
        waker.wake_by_ref();
    }
}

/// The output of a future, unless `end` is ready first.
pub(crate) fn unless<T>(
    mut end: Pin<&mut impl Future<Output = ()>>,
    mut future: Pin<&mut impl Future<Output = T>>,
) -> impl Future<Output = Option<T>> {
    poll_fn(move |task| match end.as_mut().poll(task) {
        Poll::Ready(()) => Poll::Ready(None),
        Poll::Pending => future.as_mut().poll(task).map(Some),
    })
}
