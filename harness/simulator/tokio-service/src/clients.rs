//! The clients of a service: the simulator's clients, whose requests become calls on their hosts.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};

use wrack_history::event::EventKind;
use wrack_sim::client::{Action, ClientPlan, Driver, Event};
use wrack_sim::network::FaultHandle;
use wrack_sim::wire::REFUSED;
use wrack_sim::{Control, NodeId, Reply, Response};

use crate::Software;
use crate::engine::{Engine, Job, Panicked};
use crate::state::State;

pub(crate) struct Client {
    id: NodeId,
    driver: Driver,
    timeout_ns: u64,
    calls: Vec<Call>,
    /// The active controls of faults, such as a load surge.
    controls: BTreeMap<FaultHandle, Control>,
    /// What it has not reacted to yet.
    inbox: Vec<Event>,
}

/// An attempt at an operation.
struct Call {
    to: NodeId,
    number: u64,
    sent_ns: u64,
    /// A real client then closes its connection, so a request that has not left its host never arrives.
    cancel_ns: u64,
    job: Job<io::Result<Reply>>,
}

impl Client {
    pub fn new(plan: ClientPlan, id: NodeId, seed: u64) -> Self {
        Self {
            id,
            timeout_ns: plan.policy.timeout_ns,
            driver: Driver::new(plan, id, seed),
            calls: Vec::new(),
            controls: BTreeMap::new(),
            inbox: vec![Event::Start],
        }
    }

    pub fn is_done(&self) -> bool {
        self.inbox.is_empty() && self.driver.is_done()
    }

    pub fn calls_to(&self, server: NodeId) -> usize {
        self.calls.iter().filter(|call| call.to == server).count()
    }

    pub fn begin_control(&mut self, fault: FaultHandle, control: Control) {
        self.controls.insert(fault, control.clone());
        self.inbox.push(Event::Control(control));
    }

    pub fn end_control(&mut self, fault: FaultHandle) {
        let ended = self.controls.remove(&fault);
        self.inbox
            .extend(ended.map(|control| Event::Control(Control { is_over: true, ..control })));
    }

    /// Reacts to the timers that are due, unless it is paused.
    pub fn act(&mut self, software: Software, engine: &mut dyn Engine, state: &mut State) {
        self.calls.retain(|call| call.cancel_ns >= state.now_ns);
        for event in std::mem::take(&mut self.inbox) {
            self.react(event, None, software, engine, state);
        }
        while !state.member(self.id).is_paused()
            && let Some(timer) = self.driver.take_due(state.now_ns)
        {
            self.react(Event::Timer(timer), None, software, engine, state);
        }
    }

    /// Reacts to the calls that have ended.
    pub fn receive(&mut self, software: Software, engine: &mut dyn Engine, state: &mut State) {
        let mut responses = Vec::new();
        self.calls.retain_mut(|call| {
            let Some(result) = call.job.take_result() else { return true };
            let response = Response { number: call.number, reply: reply_of(result) };
            let responder =
                state.members[self.id.index()].responder(call.to, call.sent_ns, state.now_ns);
            responses.push((Event::Response(call.to, response), responder));
            false
        });
        for (response, responder) in responses {
            self.react(response, Some(responder), software, engine, state);
        }
    }

    fn react(
        &mut self,
        event: Event,
        responder: Option<NodeId>,
        software: Software,
        engine: &mut dyn Engine,
        state: &mut State,
    ) {
        for action in self.driver.react(state.now_ns, event) {
            match action {
                Action::Send(to, request) => {
                    let number = request.number;
                    state.reads.add(to, &request);
                    let task = (software.call)(state.names[to.index()].clone(), request);
                    let cancel_ns = state.now_ns.saturating_add(self.timeout_ns);
                    self.calls.push(Call {
                        to,
                        number,
                        sent_ns: state.now_ns,
                        cancel_ns,
                        job: Job::start(engine, self.id, task),
                    });
                    engine.request_sent(state);
                }
                Action::Touch(count) => state.touch(self.controls.keys().copied(), count),
                Action::Invoke(operation) => {
                    state.recorder.invoke_traced(self.id, operation, state.now_ns)
                }
                Action::Complete(completed) => {
                    if let Some(responder) = responder {
                        state.observe(
                            responder,
                            EventKind::Answer { operation: completed.operation },
                        );
                    }
                    state.recorder.complete_traced(self.id, completed, state.now_ns);
                }
            }
        }
    }
}

fn reply_of(result: Result<io::Result<Reply>, Panicked>) -> Reply {
    match result {
        Ok(Ok(reply)) => reply,
        // The client then tries another server at once.
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
            Reply::Fail(REFUSED.into())
        }
        Ok(Err(error)) => Reply::Unknown(error.to_string().into()),
        Err(Panicked) => Reply::Unknown("the call panicked".into()),
    }
}
