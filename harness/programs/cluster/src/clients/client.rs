//! Runs a client of the simulator on its own host, and translates its requests into calls to the system.
//!
//! Pace, retries and late duplicates are those of that client. Only changes that the description calls idempotent are
//! sent again after an attempt with an unknown outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use wrack_history::load::Pace;
use wrack_history::{Operation, Outcome, Value};
use wrack_scenario::system::IDLE_PERIOD;
use wrack_sim::client::{Action, ClientPlan, ClientTimer, Driver, Event};
use wrack_sim::network::FaultHandle;
use wrack_sim::node::Control;
use wrack_sim::{NodeId, Reply, Request, Response};

use crate::clients::ask::{Line, Question};
use crate::clients::comparison;
use crate::clients::route::{Carried, Route};
use crate::clients::sessions::{Attempt, Sessions};
use crate::clients::spares::Spares;
use crate::cluster::net::Net;
use crate::observe::assertions;
use crate::shared::Shared;

/// The longest time between two checks whether the run has ended early.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// What other threads tell a client.
pub(crate) enum Input {
    Control(FaultHandle, Control),
    /// What came of an attempt of one of its sessions.
    Answer(Attempt, Carried),
}

/// Where the threads of a client run.
pub(crate) struct Host {
    pub net: Net,
    pub id: NodeId,
    pub inbox: Sender<Input>,
}

impl Host {
    /// Moves the calling thread there.
    pub fn enter(&self) {
        self.net.enter(self.id).expect("the hosts exist until the run ends");
        assertions::start_on(self.id);
    }
}

/// Executes the operations of a plan.
pub(crate) struct Running<'scope, 'a> {
    driver: Driver,
    /// Its position among the clients, and the number of operations that it has invoked.
    client: usize,
    invoked: usize,
    /// The open operations, by their numbers.
    open: BTreeMap<u64, Operation>,
    sessions: Sessions<'scope, 'a>,
    /// For the operations of which a late duplicate is safe, by their numbers: the member and the id.
    repeatable: BTreeMap<u64, (usize, String)>,
    /// The number of all clients, by which the id of an operation exceeds that of the one before.
    clients: u64,
    /// The arguments of own operations with the values that they need, by their numbers.
    completed: BTreeMap<u64, Value>,
    /// Takes late duplicates to another thread, so that the client does not wait for their answers.
    duplicates: Option<Sender<Duplicate>>,
    /// The faults whose controls are active.
    faults: BTreeSet<FaultHandle>,
    /// The number of active idle periods, and whether an operation waits for their end.
    idle_periods: u32,
    is_held: bool,
    /// The end of the last such wait.
    resumed_ns: u64,
    /// With a closed pace, the sum of the think times that its plan has had so far.
    thought_ns: Option<u64>,
    /// Whether the workload has writes.
    can_write: bool,
    shared: &'a Shared,
}

/// A request with its member and its id.
type Duplicate = (Arc<Request>, (usize, String));

impl Running<'_, '_> {
    /// Runs until the plan is complete or the run ends.
    pub fn run(
        plan: ClientPlan,
        (host, seed): (&Host, u64),
        (line, spares): (Line, Option<Spares>),
        shared: &Shared,
        inbox: &Receiver<Input>,
    ) {
        host.enter();
        let (duplicates, due) = channel();
        let has_duplicates = plan.policy.late_duplicate_per_million > 0;
        let second = has_duplicates.then(|| Line::new(line.context.clone()));
        let can_write =
            line.context.workload.changes.iter().any(|(function, _)| function == "write");
        let route = Route::new(line, &plan, shared);
        thread::scope(|scope| {
            if let Some(line) = second {
                scope.spawn(move || repeat(line, &due, shared));
            }
            let running = Running {
                sessions: Sessions::new(scope, host, route, spares),
                client: plan.client as usize,
                invoked: 0,
                clients: plan.clients.into(),
                completed: BTreeMap::new(),
                thought_ns: (plan.pace == Pace::Closed).then_some(0),
                driver: Driver::new(plan, host.id, seed),
                open: BTreeMap::new(),
                repeatable: BTreeMap::new(),
                duplicates: has_duplicates.then_some(duplicates),
                faults: BTreeSet::new(),
                idle_periods: 0,
                is_held: false,
                resumed_ns: 0,
                can_write,
                shared,
            };
            running.work(inbox);
        });
    }

    fn work(mut self, inbox: &Receiver<Input>) {
        self.handle(Event::Start);
        while !self.driver.is_done() && !self.shared.is_over() {
            let wait = self.driver.wait_ns(self.shared.now_ns()).map(Duration::from_nanos);
            let pause = self.shared.activity.pause(LOOK_EVERY);
            match inbox.recv_timeout(wait.unwrap_or(pause).min(pause)).ok() {
                Some(Input::Control(_, control)) if control.name == IDLE_PERIOD => {
                    self.idle(&control)
                }
                Some(Input::Control(fault, control)) => {
                    match control.is_over {
                        true => self.faults.remove(&fault),
                        false => self.faults.insert(fault),
                    };
                    self.handle(Event::Control(control));
                }
                Some(Input::Answer(attempt, carried)) => self.answer(&attempt, carried),
                None => {}
            }
            if self.shared.recovery().is_complete() {
                *self.driver.upcoming() = None;
            }
            match self.driver.take_due(self.shared.now_ns()) {
                Some(ClientTimer::Late) => self.duplicate(),
                Some(ClientTimer::Next) if self.idle_periods > 0 => self.is_held = true,
                Some(ClientTimer::Next) => self.invoke_next(),
                Some(ClientTimer::Retry) => self.handle(Event::Timer(ClientTimer::Retry)),
                // A route has its own timeouts, and knows whether another attempt is safe.
                Some(ClientTimer::Timeout) | None => {}
            }
        }
        self.sessions.finish();
    }

    fn invoke_next(&mut self) {
        self.catch_up();
        let has_seen_value = self.driver.has_seen_upcoming_key();
        if let Some(planned) = self.driver.upcoming() {
            if !has_seen_value {
                comparison::make_sendable(planned, self.shared.lock().history(), self.can_write);
            }
            self.shared.recovery().steer(planned);
            if self.shared.has_generated_operations {
                let id = u64::from(planned.number) * self.clients + self.client as u64;
                self.sessions.route.make_sendable(planned, id);
            }
            self.sessions.check_start(planned.due_ns.max(self.resumed_ns));
        }
        if let Some(own) = self.shared.replanned().get(self.client) {
            self.driver.continue_with(own.get(self.invoked + 1).cloned());
        }
        self.handle(Event::Timer(ClientTimer::Next));
    }

    /// Begins or ends an idle period.
    fn idle(&mut self, control: &Control) {
        match control.is_over {
            true => self.idle_periods -= 1,
            false => self.idle_periods += 1,
        }
        if self.idle_periods == 0 && std::mem::take(&mut self.is_held) {
            self.resumed_ns = self.shared.now_ns();
            self.invoke_next();
        }
    }

    /// Skips operations that are overdue, so that the client meets the others on the keys of their generation.
    fn catch_up(&mut self) {
        let Some(thought_ns) = &mut self.thought_ns else { return };
        while let Some(planned) = self.driver.upcoming() {
            *thought_ns += planned.due_ns;
            if *thought_ns > self.shared.now_ns() || !self.shared.recovery().is_behind(planned) {
                break;
            }
            self.driver.skip();
        }
    }

    fn handle(&mut self, event: Event) {
        let Some((to, request)) = self.react(event) else { return };
        let Operation { id: operation, session, .. } = self.open[&request.number];
        let session = (u64::from(session) / self.clients) as usize;
        if let Some((attempt, carried)) =
            self.sessions.send(session, Attempt { to, operation, request })
        {
            self.answer(&attempt, carried);
        }
    }

    fn answer(&mut self, attempt: &Attempt, Carried { reply, may_repeat, duplicate }: Carried) {
        let number = attempt.request.number;
        self.repeatable
            .extend(duplicate.filter(|_| self.duplicates.is_some()).map(|to| (number, to)));
        // After an unknown outcome, a failure ends the operation as `info` without another attempt.
        let gives_up = match &reply {
            Reply::Unknown(why) if !may_repeat => Some(Reply::Fail(why.clone())),
            _ => None,
        };
        for reply in [reply].into_iter().chain(gives_up) {
            self.handle(Event::Response(attempt.to, Response { number, reply }));
        }
    }

    /// Sends the late duplicate that is due, if that is safe.
    fn duplicate(&mut self) {
        if let Some((_, request)) = self.react(Event::Timer(ClientTimer::Late))
            && let Some((duplicates, to)) =
                self.duplicates.as_ref().zip(self.repeatable.get(&request.number))
        {
            duplicates.send((request, to.clone())).expect("the thread ends after the client");
        }
    }

    /// Records what the client does in reaction to an event. Returns the request that it sends, if any.
    fn react(&mut self, event: Event) -> Option<(NodeId, Arc<Request>)> {
        let mut sent = None;
        for action in self.driver.react(self.shared.now_ns(), event) {
            match action {
                Action::Send(to, mut request) => {
                    if let Some(argument) = self.completed.get(&request.number) {
                        Arc::make_mut(&mut request).argument = argument.clone();
                    }
                    self.shared.lock().send();
                    sent = Some((to, request));
                }
                Action::Invoke(mut operation) => {
                    self.invoked += 1;
                    self.shared.activity.note_operation();
                    let number = operation.id / self.clients;
                    if let Some(argument) = self.sessions.route.complete(&operation, number) {
                        operation.argument = argument.clone();
                        self.completed.insert(number, argument);
                    }
                    operation.invoke.ns = self.shared.now_ns();
                    self.open.insert(number, operation.clone());
                    self.shared.record(|recorder, now| recorder.invoke(operation, now));
                }
                Action::Touch(count) => self.shared.record(|recorder, now| {
                    self.faults.iter().for_each(|fault| recorder.touch(*fault, count, now));
                }),
                Action::Complete(completed) => {
                    match completed.outcome {
                        Outcome::Ok | Outcome::Fail => self.shared.activity.note_operation(),
                        _ => self.shared.activity.note_disturbance(),
                    }
                    let open = self.open.remove(&(completed.operation / self.clients));
                    if let Some(open) = open.filter(|_| completed.outcome == Outcome::Ok) {
                        self.shared.recovery().serve(&open);
                    }
                    self.shared.record(|recorder, now| recorder.complete(completed, now));
                }
            }
        }
        sent
    }
}

/// Sends late duplicates until the client has ended. Those that pile up behind a slow member are dropped.
fn repeat(mut line: Line, due: &Receiver<Duplicate>, shared: &Shared) {
    for (request, (member, id)) in due {
        let Request { function, key, argument, .. } = &*request;
        let within = line.context.workload.timeout();
        shared.tally().repeated[1] += 1;
        if line
            .ask(member, Question { function, key, argument, id: &id, offset: 0, within })
            .is_unknown()
        {
            due.try_iter().for_each(drop);
        }
    }
}

/// The offset behind the last entry of a poll.
pub(crate) fn next_offset(entries: &Value) -> Option<i64> {
    entries.as_list()?.last()?.as_pair()?.0.as_integer()?.checked_add(1)
}
