//! Runs a client of the simulator on its own host, and translates its requests into calls to the system.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use wrack_history::load::RetryPolicy;
use wrack_sim::chance::Purpose;
use wrack_sim::client::{Client, ClientPlan, ClientTimer};
use wrack_sim::clock::WALL_EPOCH_NS;
use wrack_sim::node::{Control, Effect, Effects, LazyStream, TimerCode};
use wrack_sim::{Context, Cx, Disk, Node, NodeId, Reply, Request, Response, Wire};

use crate::ask::{Answer, Ask, Question};
use crate::shared::Shared;

/// The longest time between two checks whether the run has ended early.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Executes the operations of a plan in sequence.
pub(crate) struct Running<'a> {
    id: NodeId,
    node: Client<()>,
    disk: Disk,
    stream: LazyStream,
    effects: Effects<Wire<()>>,
    /// The due time of each timer.
    timers: BTreeMap<u64, u64>,
    line: Line,
    shared: &'a Shared,
}

/// The members to which a client sends requests, with timeout and number of attempts.
struct Line {
    ask: Box<dyn Ask>,
    entries: Vec<NodeId>,
    within: Duration,
    /// The maximum number of attempts for a read.
    attempts_max: u32,
    /// The offset from the client's first member. Each failure increases it by one.
    moved: usize,
}

impl<'a> Running<'a> {
    pub fn new(
        plan: ClientPlan,
        (id, seed): (NodeId, u64),
        ask: Box<dyn Ask>,
        shared: &'a Shared,
    ) -> Self {
        let line = Line {
            ask,
            entries: plan.entries.clone(),
            within: Duration::from_nanos(plan.policy.timeout_ns),
            attempts_max: plan.policy.attempts_max,
            moved: 0,
        };
        Self {
            id,
            node: Client::new(ClientPlan { policy: asking_once(&plan.policy), ..plan }),
            disk: Disk::default(),
            stream: LazyStream::new(seed, Purpose::Node, u64::from(id.0), 0),
            effects: Effects::default(),
            timers: BTreeMap::new(),
            line,
            shared,
        }
    }

    /// Runs until the plan is complete or the run ends.
    pub fn run(mut self, controls: &Receiver<Control>) {
        self.callback(|node, cx| node.start(cx));
        while !self.node.is_done() && !self.shared.is_over() {
            let due = self.timers.iter().min_by_key(|(timer, due)| (**due, **timer));
            let due = due.map(|(timer, due)| (*timer, *due));
            let wait = due.map_or(LOOK_EVERY, |(_, due)| {
                Duration::from_nanos(due.saturating_sub(self.shared.now_ns())).min(LOOK_EVERY)
            });
            match controls.recv_timeout(wait) {
                Ok(control) => self.callback(|node, cx| node.on_control(&control, cx)),
                Err(RecvTimeoutError::Disconnected) => std::thread::sleep(wait),
                Err(RecvTimeoutError::Timeout) => {}
            }
            if let Some((timer, due)) = due.filter(|(_, due)| *due <= self.shared.now_ns())
                && self.timers.get(&timer) == Some(&due)
            {
                self.timers.remove(&timer);
                let timer = ClientTimer::from_code(timer);
                self.callback(|node, cx| node.on_timer(timer, cx));
            }
        }
    }

    fn callback(&mut self, call: impl FnOnce(&mut Client<()>, &mut Cx<'_, Client<()>>)) {
        let mut sent = self.react(call);
        // The client may send its next request as soon as it receives an answer.
        while let Some((to, request)) = sent.take() {
            let reply = self.line.carry(to, &request);
            let response = Response { number: request.number, reply };
            sent = self.react(|node, cx| node.on_message(to, Wire::Response(response), cx));
        }
    }

    /// Executes a callback of the client and applies its effects. Returns the request that the client sends, if any.
    fn react(
        &mut self,
        call: impl FnOnce(&mut Client<()>, &mut Cx<'_, Client<()>>),
    ) -> Option<(NodeId, std::sync::Arc<Request>)> {
        let now = self.shared.now_ns();
        let Self { id, node, disk, stream, effects, .. } = self;
        call(node, &mut Context::new(*id, (now, WALL_EPOCH_NS + now), stream, disk, effects));
        let mut effects = std::mem::take(&mut self.effects);
        let mut sent = None;
        for effect in std::mem::take(&mut effects.list) {
            match effect {
                Effect::Send { to, message } => {
                    if let Wire::Request(request) = effects.messages.take(message) {
                        self.shared.lock().send();
                        sent = Some((to, request));
                    }
                }
                Effect::Arm { timer, after_ns } => {
                    self.timers.insert(timer, now.saturating_add(after_ns));
                }
                Effect::Disarm { timer } => drop(self.timers.remove(&timer)),
                Effect::Invoke(place) => {
                    let operation = effects.operations.take(place);
                    self.shared.record(|recorder, now| recorder.invoke(operation, now));
                }
                Effect::Complete(place) => {
                    let completed = effects.completions.take(place);
                    self.shared.record(|recorder, now| recorder.complete(completed, now));
                }
                // Clients have no disk and record no facts.
                _ => {}
            }
        }
        effects.clear();
        self.effects = effects;
        sent
    }
}

/// The retry policy of the simulator's client, without retries: [`Line`] decides which requests can be sent again.
fn asking_once(policy: &RetryPolicy) -> RetryPolicy {
    RetryPolicy { attempts_max: 1, late_duplicate_per_million: 0, ..policy.clone() }
}

impl Line {
    /// Sends an operation to one member after the other. A change is sent again only if the previous attempt certainly
    /// had no effect. A read is sent again after any failure.
    fn carry(&mut self, to: NodeId, request: &Request) -> Reply {
        let Request { function, key, argument, .. } = request;
        // Systems differ in how a cas treats a missing key, so a cas that expects one is not sent.
        if function == "cas" && argument.as_pair().is_some_and(|(expected, _)| expected.is_nil()) {
            return Reply::Fail("the client has not observed a value yet".into());
        }
        let question = Question { function, key, argument };
        let is_read = function == "read";
        let first = self.entries.iter().position(|entry| *entry == to).unwrap_or(0);
        let tries = if is_read { self.attempts_max as usize } else { self.entries.len() };
        let mut why = Default::default();
        for _ in 0..tries {
            let member = self.entries[(first + self.moved) % self.entries.len()].index();
            match self.ask.ask(member, question, self.within) {
                Answer::Ok(result) => return Reply::Ok(result),
                Answer::Doubt(reason) if !is_read => {
                    self.moved += 1;
                    return Reply::Unknown(reason);
                }
                // Another member may execute the operation: a follower can refuse what the leader accepts.
                Answer::Refused(reason) | Answer::NotSent(reason) | Answer::Doubt(reason) => {
                    self.moved += 1;
                    why = reason;
                }
            }
        }
        Reply::Fail(why)
    }
}
