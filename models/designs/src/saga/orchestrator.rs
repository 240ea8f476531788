//! The orchestrator: it leads each trip to its end, forwards or backwards.
//!
//! ```text
//! { booking } ─▶ flight ─▶ hotel ─▶ car ─▶ { booked }
//!                   ▲ refused or too late │
//! { cancelled } ◀─ flight ◀─ hotel ◀─ car ◀─ { undoing }
//! ```
//! The log has the direction of a trip, and not its steps. They can be repeated, so after a restart a trip starts again from
//! the first step, or cancels from the last one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, Idempotency, NodeId, Reply, Request, Wire};

use super::message::{Message, Peer};
use super::{Rules, SERVICES, Variant};
use crate::recover;

/// Interval at which a message without an answer is repeated.
const REPEAT_NS: u64 = 100 * MILLISECOND;
/// The queue in the facts `queued` and `taken`.
const QUEUE: SmolStr = SmolStr::new_static("trips");

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum State {
    Booking,
    Undoing,
    Booked,
    Cancelled,
}

/// One record of the log: a trip reaches a state.
#[derive(Serialize, Deserialize)]
struct Record(Arc<Request>, State);

struct Trip {
    request: Arc<Request>,
    state: State,
    /// The service from which an answer is expected.
    step: usize,
    /// When this boot saw the trip first.
    since_ns: u64,
}

struct Orchestrator {
    cx: FlowContext<Message>,
    rules: Rules,
    trips: BTreeMap<Idempotency, Trip>,
    /// The trips that are being booked or cancelled.
    open: BTreeSet<Idempotency>,
    /// The pieces of each item in booked trips.
    pieces: BTreeMap<SmolStr, i64>,
    booked: u64,
}

/// The orchestrator as a flow, which handles one message after the other.
pub async fn orchestrator(cx: FlowContext<Message>, rules: Rules) {
    let (trips, open, pieces) = Default::default();
    let mut this = Orchestrator { cx, rules, trips, open, pieces, booked: 0 };
    this.recover();
    let mut next_ns = this.cx.now();
    loop {
        let now_ns = this.cx.now();
        if now_ns >= next_ns {
            next_ns = now_ns + REPEAT_NS;
            this.repeat().await;
        }
        let message = this.cx.within(next_ns.saturating_sub(now_ns), this.cx.recv()).await;
        if let Some((from, message)) = message {
            this.receive(from, message).await;
        }
    }
}

impl Orchestrator {
    fn recover(&mut self) {
        recover(&self.cx).iter().for_each(|record| self.apply(record));
        let mut undoing = Vec::new();
        for trip in self.trips.values().filter(|trip| trip.state == State::Undoing) {
            self.cx.sometimes("an orchestrator that comes back continues to cancel");
            undoing.push(Arc::clone(&trip.request));
        }
        if self.rules.variant == Variant::LossyCompensation {
            undoing.into_iter().for_each(|order| self.apply(&Record(order, State::Cancelled)));
        }
    }

    async fn receive(&mut self, from: NodeId, message: Message) {
        match message {
            Wire::Request(request) if is_read(&request.function) => {
                let left = self.rules.cars - self.pieces.get(&request.key).unwrap_or(&0);
                self.cx.respond(&request, Reply::Ok(left.into()));
            }
            Wire::Request(request) => self.begin(request).await,
            Wire::Peer(Peer::Booked(order, booked)) => self.stepped(from, order, booked).await,
            Wire::Peer(Peer::Cancelled(order)) => self.stepped(from, order, false).await,
            _ => {}
        }
    }

    async fn begin(&mut self, request: Arc<Request>) {
        if request.argument.as_integer().is_none_or(|count| count < 1) {
            let why = "an order needs a positive number";
            return self.cx.respond(&request, Reply::Fail(why.into()));
        }
        let order = keyed(request, || own_key(self.cx.random(|stream| stream.word()), 0));
        let identity = order.idempotency.expect("it has a key now");
        if !self.trips.contains_key(&identity) {
            if self.write(Record(order, State::Booking)).await {
                self.cx.failpoint("orchestrator.began");
                self.send(identity);
            }
            return;
        }
        self.answer(identity);
    }

    /// A service has answered the last message of a trip: takes the next step.
    async fn stepped(&mut self, from: NodeId, order: Arc<Request>, booked: bool) {
        let identity = order.idempotency.expect("a trip has a key");
        let Some(trip) = self.trips.get_mut(&identity) else { return };
        if SERVICES[trip.step] != from {
            return;
        }
        match trip.state {
            State::Booking if !booked => {
                self.cx.sometimes("a service refuses a step");
                self.undo(order).await;
            }
            State::Booking if trip.step + 1 < SERVICES.len() => {
                trip.step += 1;
                self.send(identity);
            }
            State::Booking => {
                if self.write(Record(order, State::Booked)).await {
                    self.answer(identity);
                }
            }
            State::Undoing if booked => {}
            State::Undoing if trip.step > 0 => {
                trip.step -= 1;
                self.cx.failpoint("orchestrator.undone_one");
                self.send(identity);
            }
            State::Undoing => _ = self.write(Record(order, State::Cancelled)).await,
            State::Booked | State::Cancelled => {}
        }
    }

    /// Decides to cancel a trip.
    async fn undo(&mut self, order: Arc<Request>) {
        let identity = order.idempotency.expect("a trip has a key");
        if self.write(Record(order, State::Undoing)).await {
            self.answer(identity);
            self.cx.failpoint("orchestrator.undoing");
            self.send(identity);
        }
    }

    /// Sends the current step, or its compensation.
    fn send(&self, identity: Idempotency) {
        let Trip { request, state, step, .. } = &self.trips[&identity];
        let order = Arc::clone(request);
        let peer = match state {
            State::Booking => Peer::Book(order),
            _ => Peer::Cancel(order),
        };
        self.cx.send(SERVICES[*step], Wire::Peer(peer));
    }

    /// Tells the client the outcome, if it is decided.
    fn answer(&self, identity: Idempotency) {
        let Trip { request, state, .. } = &self.trips[&identity];
        if *state != State::Booking {
            self.cx.respond(request, Reply::Ok((*state == State::Booked).into()));
        }
    }

    /// Repeats the last message of all open trips, and cancels those that take too long.
    async fn repeat(&mut self) {
        let open = self.open.iter().map(|identity| &self.trips[identity]);
        let late = |trip: &Trip| {
            trip.state == State::Booking && self.cx.now() >= trip.since_ns + self.rules.patience
        };
        let open: Vec<_> = open.map(|trip| (Arc::clone(&trip.request), late(trip))).collect();
        for (order, is_late) in open {
            if is_late {
                self.cx.sometimes("a service takes too long");
                self.undo(order).await;
            } else {
                self.send(order.idempotency.expect("a trip has a key"));
            }
        }
    }

    /// Makes a record durable, and then applies it. Returns `false` if the disk fails.
    async fn write(&mut self, record: Record) -> bool {
        self.cx.append(&record);
        let durable = self.cx.sync().await.is_ok();
        if durable {
            self.apply(&record);
        }
        durable
    }

    fn apply(&mut self, Record(order, state): &Record) {
        let identity = order.idempotency.expect("a trip has a key");
        let (request, since_ns, operation) =
            (Arc::clone(order), self.cx.now(), order.tag.operation());
        let new = Trip { request, state: *state, step: 0, since_ns };
        let trip = self.trips.entry(identity).or_insert(new);
        trip.state = *state;
        match state {
            State::Booking => {
                self.open.insert(identity);
                self.cx.note(Fact::Queued { queue: QUEUE, operation });
            }
            // After a restart it is not known how far the trip had come, so all steps are cancelled.
            State::Undoing => trip.step = SERVICES.len() - 1,
            State::Booked | State::Cancelled => {
                self.open.remove(&identity);
                self.cx.note(Fact::Taken { queue: QUEUE, operation });
            }
        }
        if *state == State::Booked {
            self.booked += 1;
            *self.pieces.entry(order.key.clone()).or_default() +=
                order.argument.as_integer().unwrap_or(0);
            self.cx.effect(order.tag, &order.key, &order.argument, self.booked);
        }
    }
}
