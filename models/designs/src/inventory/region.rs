//! A region: it owns some items, and forwards orders for the others.
//!
//! ```text
//! order ─▶ { reserved } ─▶ Pay ──────────────▶ paid ─▶ { sold }
//!                           └ `hold` is over ─▶ Void ─▶ { refused }        or paid, if that was faster
//! ```
//! Each order is a record on the disk before its payment is requested. So after a crash the region finds its open orders,
//! and repeats the last question about them until it is answered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{FlowContext, Idempotency, NodeId, Reply, Request, Wire};

use super::message::{Message, Peer};
use super::{PAYMENTS, REGIONS, Rules, Variant};
use crate::recover;

/// Interval at which a region repeats questions without an answer, and sends its stock.
const TICK_NS: u64 = 100 * MILLISECOND;
/// The queue in the facts `queued` and `taken`: the orders that are reserved and not paid.
const QUEUE: SmolStr = SmolStr::new_static("reservations");

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum State {
    Reserved,
    Sold,
    Refused,
}

/// One record of the log: an order reaches a state.
#[derive(Serialize, Deserialize)]
struct Record(Arc<Request>, State);

struct Order {
    request: Arc<Request>,
    state: State,
    /// When this boot saw it first.
    since_ns: u64,
    /// The region of the client; unknown after a restart, until the client retries.
    from: Option<NodeId>,
}

struct Region {
    cx: FlowContext<Message>,
    rules: Rules,
    orders: BTreeMap<Idempotency, Order>,
    /// The orders that are reserved and not paid.
    open: BTreeSet<Idempotency>,
    /// The pieces of each item that are reserved or sold here.
    taken: BTreeMap<SmolStr, i64>,
    /// The same of the other region, as it was a moment ago.
    taken_there: BTreeMap<SmolStr, i64>,
    /// Number of sales.
    sales: u64,
}

/// A region as a flow, which handles one message after the other.
pub async fn region(cx: FlowContext<Message>, rules: Rules) {
    let mut this = Region {
        cx,
        rules,
        orders: BTreeMap::new(),
        open: BTreeSet::new(),
        taken: BTreeMap::new(),
        taken_there: BTreeMap::new(),
        sales: 0,
    };
    recover(&this.cx).iter().for_each(|record| this.apply(record));
    let mut next_ns = this.cx.now();
    loop {
        let now_ns = this.cx.now();
        if now_ns >= next_ns {
            next_ns = now_ns + TICK_NS;
            this.tick().await;
        }
        let message = this.cx.within(next_ns.saturating_sub(now_ns), this.cx.recv()).await;
        if let Some((from, message)) = message {
            this.receive(from, message).await;
        }
    }
}

/// The entry of a sale in a book. The stock and the payments have the account `sold` in common.
pub fn sale(book: &'static str, entry: u64, order: &Request) -> Fact {
    let pieces = order.argument.as_integer().unwrap_or(0);
    let own = format!("{book} of {}", order.key).into();
    let amounts = vec![(format!("sold {}", order.key).into(), pieces), (own, -pieces)];
    Fact::Posted { book: book.into(), entry, operation: order.tag.operation(), amounts }
}

impl Region {
    async fn receive(&mut self, from: NodeId, message: Message) {
        match message {
            Wire::Request(request) if is_read(&request.function) => {
                let left = self.left(&request.key);
                self.cx.respond(&request, Reply::Ok(left.into()));
            }
            Wire::Request(request)
                if request.argument.as_integer().is_none_or(|count| count < 1) =>
            {
                self.cx.respond(&request, Reply::Fail("an order needs a positive number".into()));
            }
            Wire::Request(request) => {
                let order = keyed(request, || own_key(self.cx.random(|stream| stream.word()), 0));
                let owner = self.owner(&order.key);
                let checked = self.rules.variant == Variant::ReplicaCheck && self.has(&order);
                match owner == self.cx.id() {
                    true => self.reserve(owner, order, checked).await,
                    false => self.cx.send(owner, Wire::Peer(Peer::Reserve { order, checked })),
                }
            }
            Wire::Peer(Peer::Reserve { order, checked }) => {
                self.reserve(from, order, checked).await
            }
            Wire::Peer(Peer::Decided(order, sold)) => {
                self.cx.respond(&order, Reply::Ok(sold.into()));
            }
            Wire::Peer(Peer::Paid(order, paid)) => self.paid(order, paid).await,
            Wire::Peer(Peer::Stock(taken)) => self.taken_there = taken,
            _ => {}
        }
    }

    /// The region that sells an item.
    fn owner(&self, item: &SmolStr) -> NodeId {
        match self.rules.variant {
            Variant::CrdtCounter => self.cx.id(),
            _ => REGIONS[item.bytes().map(usize::from).sum::<usize>() % REGIONS.len()],
        }
    }

    /// The pieces that are left, according to this region and its copy of the other one.
    fn left(&self, item: &SmolStr) -> i64 {
        let taken = |counts: &BTreeMap<SmolStr, i64>| counts.get(item).copied().unwrap_or(0);
        self.rules.stock - taken(&self.taken) - taken(&self.taken_there)
    }

    fn has(&self, order: &Request) -> bool {
        order.argument.as_integer().is_some_and(|pieces| pieces <= self.left(&order.key))
    }

    /// Checks the stock and reserves the pieces in one step, unless the order is a retry.
    async fn reserve(&mut self, from: NodeId, request: Arc<Request>, checked: bool) {
        let identity = request.idempotency.expect("the first region has added a key");
        if let Some(order) = self.orders.get_mut(&identity) {
            order.from = Some(from);
            self.cx.sometimes("a retried order is recognised");
            return self.answer(identity);
        }
        let state = match checked || self.has(&request) {
            true => State::Reserved,
            false => State::Refused,
        };
        if self.write(Record(Arc::clone(&request), state)).await {
            self.orders.get_mut(&identity).expect("it is new").from = Some(from);
            if state == State::Refused {
                self.cx.sometimes("an item is sold out");
                return self.answer(identity);
            }
            self.cx.failpoint("region.reserved");
            self.cx.send(PAYMENTS, Wire::Peer(Peer::Pay(request)));
        }
    }

    /// The payment service has decided, so the pieces are sold or return to the stock.
    async fn paid(&mut self, request: Arc<Request>, paid: bool) {
        let identity = request.idempotency.expect("an order has a key");
        match self.orders.get(&identity).map(|order| order.state) {
            Some(State::Reserved) => {}
            // This happens in the variant `unsafe_expiry`: the customer has paid for pieces that have returned to the stock.
            Some(State::Refused) if paid => {}
            _ => return,
        }
        if paid && self.cx.now() >= self.orders[&identity].since_ns + self.rules.hold {
            self.cx.sometimes("a payment was faster than its end");
        }
        let next = if paid { State::Sold } else { State::Refused };
        if self.write(Record(request, next)).await {
            self.cx.failpoint("region.decided");
            self.answer(identity);
        }
    }

    /// Tells the region of the client, if the order is decided.
    fn answer(&self, identity: Idempotency) {
        let Order { request, state, from, .. } = &self.orders[&identity];
        let sold = *state == State::Sold;
        match from {
            Some(from) if *state != State::Reserved && *from == self.cx.id() => {
                self.cx.respond(request, Reply::Ok(Value::Bool(sold)));
            }
            Some(from) if *state != State::Reserved => {
                self.cx.send(*from, Wire::Peer(Peer::Decided(Arc::clone(request), sold)));
            }
            _ => {}
        }
    }

    /// Sends the stock to the other region, and repeats the questions about open orders.
    async fn tick(&mut self) {
        let there = REGIONS[usize::from(self.cx.id() == REGIONS[0])];
        self.cx.send(there, Wire::Peer(Peer::Stock(self.taken.clone())));
        let now_ns = self.cx.now();
        let open = self.open.iter().map(|identity| &self.orders[identity]);
        let open: Vec<(Arc<Request>, bool)> = open
            .map(|order| (Arc::clone(&order.request), now_ns >= order.since_ns + self.rules.hold))
            .collect();
        for (request, is_over) in open {
            if !is_over {
                self.cx.send(PAYMENTS, Wire::Peer(Peer::Pay(request)));
                continue;
            }
            self.cx.sometimes("a reservation runs out");
            if self.rules.variant == Variant::UnsafeExpiry {
                self.write(Record(request, State::Refused)).await;
            } else {
                self.cx.send(PAYMENTS, Wire::Peer(Peer::Void(request)));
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

    fn apply(&mut self, Record(request, state): &Record) {
        let identity = request.idempotency.expect("an order has a key");
        let before = self.orders.get(&identity);
        let had = before.is_some_and(|order| order.state != State::Refused);
        let (from, since_ns) =
            before.map_or((None, self.cx.now()), |order| (order.from, order.since_ns));
        let has = *state != State::Refused;
        let pieces = request.argument.as_integer().unwrap_or(0);
        *self.taken.entry(request.key.clone()).or_default() +=
            pieces * (i64::from(has) - i64::from(had));
        let operation = request.tag.operation();
        match state {
            State::Reserved => self.cx.note(Fact::Queued { queue: QUEUE, operation }),
            _ if had => self.cx.note(Fact::Taken { queue: QUEUE, operation }),
            _ => {}
        }
        match state {
            State::Reserved => self.open.insert(identity),
            _ => self.open.remove(&identity),
        };
        if *state == State::Sold {
            // Both regions write into one book, so each has its own numbers.
            let entry = 2 * self.sales + u64::from(self.cx.id().0);
            self.cx.note(sale("stock", entry, request));
            self.sales += 1;
        }
        let request = Arc::clone(request);
        self.orders.insert(identity, Order { request, state: *state, since_ns, from });
    }
}
