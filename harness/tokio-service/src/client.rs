//! A client of a service: the simulator's client, whose requests become calls of the service.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use wrack_history::TraceKind;
use wrack_sim::chance::{Digest, Purpose};
use wrack_sim::client::{Client, ClientPlan, ClientTimer};
use wrack_sim::clock::WALL_EPOCH_NS;
use wrack_sim::node::{Effect, Effects, LazyStream, TimerCode};
use wrack_sim::record::traced;
use wrack_sim::{Context, Cx, Disk, Node, NodeId, Reply, Request, Response, Wire};

use crate::Service;
use crate::state::Shared;

/// Timeout of a call. The client gives up much earlier.
const CALL_MAX: Duration = Duration::from_secs(60);
/// Maximum time that a client waits if no timer is set.
const IDLE_NS: u64 = 3_600_000_000_000;

/// The host that responded, and its response.
type Answer = (NodeId, Response);

pub(crate) fn now_ns() -> u64 {
    let elapsed = turmoil::sim_elapsed().expect("the caller runs on a host of a simulation");
    elapsed.as_nanos() as u64
}

/// Runs the operations of a plan, one after the other.
pub(crate) async fn run<S: Service>(plan: ClientPlan, id: NodeId, seed: u64, state: Shared) {
    let (answers, inbox) = unbounded_channel();
    let task = ClientTask {
        id,
        node: Client::new(plan),
        disk: Disk::default(),
        stream: LazyStream::new(seed, Purpose::Node, u64::from(id.0), 0),
        effects: Effects::default(),
        timers: BTreeMap::new(),
        answers,
        state,
    };
    task.run::<S>(inbox).await;
}

struct ClientTask {
    id: NodeId,
    node: Client<()>,
    disk: Disk,
    stream: LazyStream,
    effects: Effects<Wire<()>>,
    /// The due time of each timer.
    timers: BTreeMap<u64, u64>,
    answers: UnboundedSender<Answer>,
    state: Shared,
}

impl ClientTask {
    async fn run<S: Service>(mut self, mut inbox: UnboundedReceiver<Answer>) {
        self.callback::<S>(|node, cx| node.start(cx));
        while !self.node.is_done() {
            let now = now_ns();
            let due = self.timers.iter().min_by_key(|(timer, due)| (**due, **timer));
            let due = due.map(|(timer, due)| (*timer, *due));
            let wait_ns = due.map_or(IDLE_NS, |(_, due)| due.saturating_sub(now));
            tokio::select! {
                biased;
                Some((from, response)) = inbox.recv() => {
                    self.callback::<S>(|node, cx| node.on_message(from, Wire::Response(response), cx));
                }
                () = tokio::time::sleep(Duration::from_nanos(wait_ns)) => {
                    let Some((timer, due)) = due else { continue };
                    if due <= now_ns() {
                        self.timers.remove(&timer);
                        let timer = ClientTimer::from_code(timer);
                        self.callback::<S>(|node, cx| node.on_timer(timer, cx));
                    }
                }
            }
        }
        self.state.borrow_mut().done += 1;
    }

    fn callback<S: Service>(
        &mut self,
        call: impl FnOnce(&mut Client<()>, &mut Cx<'_, Client<()>>),
    ) {
        let now = now_ns();
        let Self { id, node, disk, stream, effects, .. } = self;
        call(node, &mut Context::new(*id, (now, WALL_EPOCH_NS + now), stream, disk, effects));
        let mut effects = std::mem::take(&mut self.effects);
        for effect in std::mem::take(&mut effects.list) {
            self.carry_out::<S>(effect, &mut effects, now);
        }
        effects.clear();
        self.effects = effects;
    }

    fn carry_out<S: Service>(&mut self, effect: Effect, effects: &mut Effects<Wire<()>>, now: u64) {
        match effect {
            Effect::Send { to, message } => {
                if let Wire::Request(request) = effects.messages.take(message) {
                    self.send::<S>(to, request);
                }
            }
            Effect::Arm { timer, after_ns } => {
                self.timers.insert(timer, now.saturating_add(after_ns));
            }
            Effect::Disarm { timer } => {
                self.timers.remove(&timer);
            }
            Effect::Invoke(place) => {
                let operation = effects.operations.take(place);
                let detail = Digest::of(&(operation.id, &operation.argument));
                let state = &mut *self.state.borrow_mut();
                let (at, id) = (state.at(now), self.id);
                let text = || format!("invokes {} {}", operation.function, operation.key).into();
                state.recorder.trace(traced(TraceKind::Invoke, at, (id, id), detail), text);
                state.recorder.invoke(operation, at);
            }
            Effect::Complete(place) => {
                let completed = effects.completions.take(place);
                let detail = Digest::of(&(completed.operation, &completed.result));
                let state = &mut *self.state.borrow_mut();
                let (at, id) = (state.at(now), self.id);
                let text = || format!("completes {}", completed.result).into();
                state.recorder.trace(traced(TraceKind::Complete, at, (id, id), detail), text);
                state.recorder.complete(completed, at);
            }
            // Clients have no disk and record no facts.
            _ => {}
        }
    }

    /// Makes a call in its own task, because the client may give up and call another host.
    fn send<S: Service>(&self, to: NodeId, request: Arc<Request>) {
        let host = {
            let state = &mut *self.state.borrow_mut();
            state.recorder.send();
            state.calls[to.index()] += 1;
            state.names[to.index()].clone()
        };
        let (answers, state) = (self.answers.clone(), self.state.clone());
        let number = request.number;
        let open = Open { state, to };
        tokio::task::spawn_local(async move {
            let called = tokio::time::timeout(CALL_MAX, S::call(host, request)).await;
            drop(open);
            let reply = match called {
                Ok(Ok(reply)) => reply,
                // The connection was refused, so the call had no effect.
                Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
                    Reply::Redirect(None)
                }
                Ok(Err(error)) => Reply::Unknown(error.to_string().into()),
                Err(_) => Reply::Unknown("the call timed out".into()),
            };
            // The client may have completed all its operations.
            let _ = answers.send((to, Response { number, reply }));
        });
    }
}

/// A call that is open at a host. Dropping it ends the call.
struct Open {
    state: Shared,
    to: NodeId,
}

impl Drop for Open {
    fn drop(&mut self) {
        if let Ok(mut state) = self.state.try_borrow_mut() {
            state.calls[self.to.index()] -= 1;
        }
    }
}
