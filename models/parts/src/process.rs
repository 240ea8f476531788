//! The process that runs on every node: it gives each incoming call a task, and lets tasks sleep and call other nodes.

mod connection;
mod open_calls;
mod timers;

use std::cell::{Cell, RefCell};
use std::future::{pending, poll_fn};
use std::hash::Hash;
use std::ops::Deref;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use wrack_architecture::{Architecture, CallPolicy, GuessPlace, GuessedKey, Latency, Part, PartId};
use wrack_design_kit::declare::Task;
use wrack_design_kit::external::UNRELIABLE;
use wrack_design_kit::{Executor, own_key};
use wrack_history::call_graph::{NO_REQUEST, RequestId};
use wrack_history::digest::Digest;
use wrack_history::duration::MILLISECOND;
use wrack_history::fact::Reported;
use wrack_history::waterfall::WaitKind;
use wrack_history::{Fact, FaultKind, Settings};
use wrack_sim::wire::{REFUSED, Response};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use crate::Deployment;
use crate::admission::Admission;
use crate::knowledge::Knowledge;
use crate::message::{Call, Command, HOUSEKEEPING, Message, Peer};
pub use connection::Connection;
pub use open_calls::{Answer, OpenCalls};
use timers::{Alarms, Timers};

/// The control that asks a process to finish its work and exit.
const GRACEFUL_STOP: &str = FaultKind::GracefulStop.name();
/// How often a spare replica looks whether it is in service.
const SPARE_NS: u64 = 100 * MILLISECOND;

/// A node's interface to the world. It also has the methods of [`FlowContext`], but has timers of its own.
pub struct Process<'a> {
    cx: FlowContext<Message>,
    pub deployment: &'a Deployment,
    pub part_id: PartId,
    pub part: &'a Part,
    pub admission: Admission,
    /// Whether it was running when the run began.
    pub is_initial: bool,
    /// Until this time on its own clock, it is still starting and refuses connections.
    ready_ns: u64,
    timers: Timers,
    open_calls: &'a OpenCalls,
    /// The number of its next call.
    pub next_number: Cell<u64>,
    /// The requests, events and jobs that it is working on.
    in_progress: Cell<usize>,
    /// The connections whose answers a fault has withheld. They stay open until that fault ends.
    pub withheld: RefCell<Vec<Connection>>,
}

/// Counts as work in progress until it is dropped.
pub struct InProgress<'a>(&'a Cell<usize>);

impl<'a> InProgress<'a> {
    pub fn new(count: &'a Cell<usize>) -> Self {
        count.update(|count| count + 1);
        Self(count)
    }
}

impl Drop for InProgress<'_> {
    fn drop(&mut self) {
        self.0.update(|count| count - 1);
    }
}

impl Deref for Process<'_> {
    type Target = FlowContext<Message>;

    fn deref(&self) -> &Self::Target {
        &self.cx
    }
}

impl<'a> Process<'a> {
    /// The process of a node that has booted this many times before. At the start of a run, all nodes are ready.
    pub fn new(
        cx: FlowContext<Message>,
        deployment: &'a Deployment,
        open_calls: &'a OpenCalls,
        boots: u32,
    ) -> Self {
        let part_id = deployment.part_of(cx.id());
        if boots > 0 {
            deployment.reboot(cx.id());
        }
        let part = deployment.part_at(cx.id());
        let start_ns = part.service().map_or(0, |service| service.start_ns);
        Self {
            deployment,
            part_id,
            part,
            admission: Admission::new(part.admission),
            is_initial: boots == 0 && deployment.is_added(cx.id()),
            ready_ns: if boots > 0 && start_ns > 0 { cx.now() + start_ns } else { 0 },
            timers: Timers::default(),
            open_calls,
            // An answer to a call from before a crash must not match a new call.
            next_number: Cell::new(u64::from(boots) << 40),
            in_progress: Cell::new(0),
            withheld: RefCell::default(),
            cx,
        }
    }

    pub fn architecture(&self) -> &'a Architecture {
        &self.deployment.architecture
    }

    /// Runs the background tasks, and a task for each incoming call, until the process is asked to stop and has finished.
    ///
    /// `upkeep` runs after every event, and returns the amount of work that the part has stored for later.
    pub async fn run(
        &self,
        background: Vec<Task<'_>>,
        serve: impl AsyncFn(Call),
        upkeep: impl Fn() -> usize,
    ) {
        let serve = &serve;
        let mut tasks = Executor::default();
        background.into_iter().for_each(|task| tasks.push(task));
        let mut alarms = Alarms::new(&self.cx);
        poll_fn(move |_| {
            alarms.wake_due(&self.timers);
            self.admission.adopt_workers(self);
            let is_signalled = self.control(GRACEFUL_STOP).is_some();
            if is_signalled && let Some(delay_ns) = self.deployment.signal(self.id()) {
                // This task only wakes the process when it may exit.
                tasks.push(Box::pin(self.sleep(delay_ns)));
            }
            while let Some((_, message)) = self.try_recv() {
                if let Some(call) = self.receive(message) {
                    let is_work = call.request.tag.operation() != HOUSEKEEPING;
                    let in_progress = is_work.then(|| self.begin_work());
                    tasks.push(Box::pin(async move {
                        serve(call).await;
                        drop(in_progress);
                    }));
                }
            }
            tasks.poll();
            if !self.withheld.borrow().is_empty() && self.control(UNRELIABLE.name).is_none() {
                self.withheld.take();
            }
            alarms.set_next(&self.timers);
            self.admission.measure(self);
            self.deployment.set_unfinished(self.id(), self.in_progress.get() + upkeep());
            if is_signalled && !self.is_accepting() && self.in_progress.get() == 0 {
                self.note(Reported::Exited.into());
                return Poll::Ready(());
            }
            Poll::Pending
        })
        .await;
    }

    /// Passes an answer to the task that waits for it. Returns a call, unless the process refuses its connection.
    fn receive(&self, message: Message) -> Option<Call> {
        let call = match message {
            Wire::Request(request) => Call::from_user(request),
            Wire::Peer(Peer::Call(call)) => call,
            Wire::Response(response) => {
                self.open_calls.answer(response.number, Answer::Reply(response.reply));
                return None;
            }
            Wire::Peer(Peer::Events { number, events }) => {
                self.open_calls.answer(number, Answer::Events(events));
                return None;
            }
            Wire::Peer(Peer::Answer { answer, connection, knowledge }) => {
                drop(connection);
                match (*answer, knowledge) {
                    (
                        Wire::Response(Response { number, reply: Reply::Ok(value) }),
                        Some(learned),
                    ) => {
                        self.open_calls.answer(number, Answer::Informed(value, learned));
                        return None;
                    }
                    (answer, _) => return self.receive(answer),
                }
            }
            Wire::Peer(Peer::Design { .. }) => return None,
        };
        if !self.is_accepting() || self.is_starting() {
            self.reply(&call, Reply::Fail(REFUSED.into()));
            return None;
        }
        Some(call)
    }

    /// Whether it takes new requests, which it does until some time after it was asked to stop.
    fn is_accepting(&self) -> bool {
        self.deployment.takes_requests(self.id())
    }

    pub(crate) fn is_starting(&self) -> bool {
        self.ready_ns > 0 && self.now() < self.ready_ns
    }

    /// The number of requests, events and jobs that it holds.
    pub(crate) fn load(&self) -> usize {
        self.in_progress.get()
    }

    /// Waits until it has started.
    pub async fn ready(&self) {
        self.sleep(self.ready_ns.saturating_sub(self.now())).await;
    }

    /// Waits for as long as it is a spare replica, or a new one that is still starting.
    pub(crate) async fn until_in_service(&self) {
        self.until(Deployment::has_started).await;
    }

    /// Waits until the platform has done something to this node.
    pub(crate) async fn until(&self, is_done: fn(&Deployment, NodeId) -> bool) {
        while !is_done(self.deployment, self.id()) {
            self.sleep(SPARE_NS).await;
        }
    }

    pub(crate) fn begin_work(&self) -> InProgress<'_> {
        InProgress::new(&self.in_progress)
    }

    /// Sends the response to a call.
    pub fn reply(&self, call: &Call, reply: Reply) {
        self.send_back(call, Wire::Response(Response { number: call.request.number, reply }));
    }

    /// Sends the response to a call of another service, with what the request has learned here.
    pub fn reply_with(&self, call: &Call, reply: Reply, knowledge: Option<Box<Knowledge>>) {
        if knowledge.is_none() {
            return self.reply(call, reply);
        }
        let answer = Box::new(Wire::Response(Response { number: call.request.number, reply }));
        let connection = call.connection.clone();
        self.send(call.request.client, Wire::Peer(Peer::Answer { answer, connection, knowledge }));
    }

    /// Whether this part has not seen an idempotency key, or has forgotten it. It knows the key afterwards, even after a crash.
    pub(crate) fn accept_key(&self, key: impl Hash) -> bool {
        let now_ns = self.deployment.true_ns.get();
        let mut known = self.deployment.idempotency_keys.borrow_mut();
        let key = (self.part_id, Digest::of(&key));
        let is_known = known.get(&key).is_some_and(|until_ns| now_ns < *until_ns);
        if !is_known {
            known.insert(key, now_ns.saturating_add(self.part.key_ttl_ns.unwrap_or(u64::MAX)));
        }
        !is_known
    }

    /// Waits for the answer to a request that this node gives to the design behind it.
    pub(crate) fn answer_to(
        &self,
        request: &mut Request,
    ) -> impl Future<Output = Answer> + use<'a> {
        request.client = self.id();
        request.number = self.next_number.replace(self.next_number.get() + 1);
        self.open_calls.wait(request.number, self.id())
    }

    /// Sends any answer to a call.
    pub fn send_back(&self, call: &Call, answer: Message) {
        self.send(call.request.client, Connection::carry(call.connection.clone(), answer));
    }

    /// Records that a key has had an effect, in case its value is a guess. `position` is the index of the link or endpoint.
    pub(crate) fn rely_on(&self, key: GuessedKey, position: usize) {
        self.deployment.rely_on(GuessPlace { key, part: self.part_id, position });
    }

    /// Sends a call, and waits for its answer for ever. The caller has to limit that wait.
    pub fn exchange(&self, to: NodeId, outgoing: &Outgoing) -> impl Future<Output = Answer> {
        self.exchange_over(None, to, outgoing)
    }

    /// The request gets its sender and its number here.
    async fn exchange_over(
        &self,
        connection: Option<Connection>,
        to: NodeId,
        outgoing: &Outgoing,
    ) -> Answer {
        let function = &outgoing.request.function;
        let _span = match outgoing.command {
            // A consumer that waits for an event holds no worker.
            Command::Receive { .. } => None,
            _ => self.span(outgoing.served, to, || WaitKind::Call(function.clone())),
        };
        let number = self.next_number.replace(self.next_number.get() + 1);
        let mut request = Request { client: self.id(), number, ..outgoing.request.clone() };
        let once = outgoing.once.get();
        // Only services tell this number from the user's key, which they pass on.
        if let Some(once) = once
            && self.architecture().part(self.deployment.part_of(to)).service().is_none()
        {
            request.idempotency = Some(own_key(once, 0));
        }
        let call = Call {
            request: Arc::new(request),
            command: outgoing.command.clone(),
            remaining_ns: outgoing.deadline_ns.get().map(|ns| ns.saturating_sub(self.now())),
            origin: outgoing.origin,
            once,
            connection,
            knowledge: outgoing.knowledge.clone(),
        };
        self.send(to, Wire::Peer(Peer::Call(call)));
        self.open_calls.wait(number, to).await
    }

    /// Waits for this many nanoseconds on the node's monotonic clock.
    pub async fn sleep(&self, ns: u64) {
        if ns == CallPolicy::NO_TIMEOUT {
            pending().await
        } else if ns > 0 {
            self.timers.until(self.now().saturating_add(ns)).await;
        }
    }

    /// The output of a future, or `None` if it takes longer than the timeout. A large future is better pinned than moved here.
    pub async fn within<T>(&self, timeout_ns: u64, future: impl Future<Output = T>) -> Option<T> {
        let mut future = pin!(future);
        let mut timeout = pin!(self.sleep(timeout_ns));
        poll_fn(|task| match future.as_mut().poll(task) {
            Poll::Ready(output) => Poll::Ready(Some(output)),
            Poll::Pending => timeout.as_mut().poll(task).map(|()| None),
        })
        .await
    }

    /// Whether something with this probability, in millionths, happens.
    pub fn chance(&self, per_million: u32) -> bool {
        per_million >= 1_000_000
            || per_million > 0 && self.random(|stream| stream.chance(per_million))
    }

    /// Picks a duration.
    pub(crate) fn pick_ns(&self, latency: &Latency) -> u64 {
        self.random(|stream| match latency {
            Latency::Delay(delay) => stream.delay(delay),
            Latency::Quantiles(points) => {
                Latency::interpolate(points, stream.below(1_000_000) as u32)
            }
        })
    }

    /// The settings of the control of this name, if it is active. The call then counts as an effect of its fault.
    pub fn fault(&self, control: &'static str) -> Option<Settings> {
        self.control(control).inspect(|_| self.touched(control, 1))
    }

    /// Reports that the node has this role from now on.
    pub(crate) fn report_role(&self, role: &str, epoch: u64) {
        self.note(Fact::Role { role: self.architecture().role_name(self.part, role), epoch });
    }
}

/// A call that is about to be sent, perhaps several times.
pub struct Outgoing {
    /// Its `client` and `number` are placeholders.
    pub request: Request,
    pub command: Command,
    /// When the current attempt gives up, on the sender's clock, if the callee is to know.
    pub deadline_ns: Cell<Option<u64>>,
    pub origin: u64,
    /// The number by which the callee recognises that the current attempt repeats another.
    pub once: Cell<Option<u64>>,
    /// The request for which the node makes the call.
    pub served: RequestId,
    pub knowledge: Option<Box<Knowledge>>,
}

impl Outgoing {
    /// A call that belongs to no request and no job.
    pub(crate) fn housekeeping(function: &str, command: Command) -> Self {
        let request = Request {
            tag: wrack_sim::Tag::of(HOUSEKEEPING),
            client: NodeId::default(),
            number: 0,
            idempotency: None,
            key: "".into(),
            function: function.into(),
            argument: wrack_history::Value::Nil,
        };
        Self {
            request,
            command,
            deadline_ns: Cell::new(None),
            origin: 0,
            once: Cell::new(None),
            served: NO_REQUEST,
            knowledge: None,
        }
    }
}
