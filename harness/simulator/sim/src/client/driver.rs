//! Runs a client outside of the simulator, so that services and running systems get the same pace and retries.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_history::Operation;

use super::{Client, ClientPlan, ClientTimer, Operations, PlannedOperation};
use crate::chance::Purpose;
use crate::clock::WALL_EPOCH_NS;
use crate::node::{Completed, Control, Effect, Effects, LazyStream, TimerCode};
use crate::{Context, Disk, Node, NodeId, Request, Response, Wire};

/// A client with its timers. Its host tells it the time, carries its requests and records its operations.
pub struct Driver {
    id: NodeId,
    client: Client<()>,
    disk: Disk,
    stream: LazyStream,
    effects: Effects<Wire<()>>,
    /// The due time of each timer.
    timers: BTreeMap<u64, u64>,
}

/// What happens to a client.
pub enum Event {
    /// The run begins.
    Start,
    /// A fault addresses it.
    Control(Control),
    /// This node has responded.
    Response(NodeId, Response),
    /// A timer is [due](Driver::take_due).
    Timer(ClientTimer),
}

/// What the host of a client must do.
pub enum Action {
    /// Send the request to this node.
    Send(NodeId, Arc<Request>),
    /// Record the invocation.
    Invoke(Operation),
    /// Record the completion.
    Complete(Completed),
    /// Count this many effects of the faults whose controls are active.
    Touch(u64),
}

impl Driver {
    /// The client with this id in a run with this seed.
    pub fn new(plan: ClientPlan, id: NodeId, seed: u64) -> Self {
        let stream = LazyStream::new(seed, Purpose::Node, u64::from(id.0), 0);
        let (disk, effects, timers) = Default::default();
        Self { id, client: Client::new(plan), disk, stream, effects, timers }
    }

    /// Whether the client has completed its plan.
    pub fn is_done(&self) -> bool {
        self.client.is_done()
    }

    /// The operation that the client invokes next. Its host can change it, or end the plan by taking it.
    pub fn upcoming(&mut self) -> &mut Option<PlannedOperation> {
        &mut self.client.next
    }

    /// Whether the client knows a value for the key of that operation, which a cas can expect.
    pub fn has_seen_upcoming_key(&self) -> bool {
        let seen = self.client.next.as_ref().and_then(|next| self.client.seen.get(&next.key));
        seen.is_some_and(|value| !value.is_nil())
    }

    /// Leaves out that operation.
    pub fn skip(&mut self) {
        self.client.next = self.client.coming.next();
    }

    /// Replaces all that follows that operation.
    pub fn continue_with(&mut self, operation: Option<PlannedOperation>) {
        self.client.coming = Operations::from_iter(operation).begin();
    }

    /// The time from `now_ns` until the next timer is due.
    pub fn wait_ns(&self, now_ns: u64) -> Option<u64> {
        self.timers.values().min().map(|due_ns| due_ns.saturating_sub(now_ns))
    }

    /// Removes the earliest timer, if it is due.
    pub fn take_due(&mut self, now_ns: u64) -> Option<ClientTimer> {
        let (due_ns, timer) = self.timers.iter().map(|(timer, due_ns)| (*due_ns, *timer)).min()?;
        (due_ns <= now_ns).then(|| {
            self.timers.remove(&timer);
            ClientTimer::from_code(timer)
        })
    }

    /// Lets the client react to an event.
    pub fn react(&mut self, now_ns: u64, event: Event) -> Vec<Action> {
        let Self { id, client, disk, stream, effects, timers } = self;
        let cx = &mut Context::new(*id, (now_ns, WALL_EPOCH_NS + now_ns), stream, disk, effects);
        match event {
            Event::Start => client.start(cx),
            Event::Control(control) => client.on_control(&control, cx),
            Event::Response(from, response) => {
                client.on_message(from, Wire::Response(response), cx)
            }
            Event::Timer(timer) => client.on_timer(timer, cx),
        }
        let mut actions = Vec::new();
        for effect in std::mem::take(&mut effects.list) {
            match effect {
                Effect::Send { to, message } => {
                    if let Wire::Request(request) = effects.messages.take(message) {
                        actions.push(Action::Send(to, request));
                    }
                }
                Effect::Arm { timer, after_ns } => {
                    timers.insert(timer, now_ns.saturating_add(after_ns));
                }
                Effect::Disarm { timer } => _ = timers.remove(&timer),
                Effect::Invoke(place) => {
                    actions.push(Action::Invoke(effects.operations.take(place)))
                }
                Effect::Complete(place) => {
                    actions.push(Action::Complete(effects.completions.take(place)));
                }
                Effect::Touch(_, count) => actions.push(Action::Touch(count)),
                // Clients have no disk and record no facts.
                _ => {}
            }
        }
        effects.clear();
        actions
    }
}
