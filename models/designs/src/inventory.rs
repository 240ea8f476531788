//! Inventory in two regions: one region owns each item, and reserves its pieces until they are paid.
//!
//! ```text
//!   client ── buy 2 ──▶ west ── Reserve ──▶ east { reserved } fsync      east owns the item
//!                                             │  ── Pay ──▶ payments { paid } fsync
//!                                             │  ◀─ paid ──
//!          ◀── true ──  west ◀── sold ─────   │ { sold } fsync
//!
//!                                           east { reserved } … `hold` is over
//!                                             │  ── Void ─▶ payments { void } fsync     or it was paid before
//!          ◀── false ─  west ◀── refused ──   │ { released } fsync
//! ```
//! A number that must not become negative cannot be checked in one place and changed in another. So the region that owns
//! the item does both in one step. A reservation must end if the customer does not pay, and the payment may arrive at that
//! very moment. So only the payment service decides which of the two came first.
//!
//! | rule | without it |
//! |---|---|
//! | the owner checks its own count | `replica_check` |
//! | only the owner of an item sells it | `crdt_counter` |
//! | a reservation ends when its payment is void, not when its time is over | `unsafe_expiry` |
//! | the first decision about an order is final | an order is paid and void |
//!
//! # Limits
//! While a region is down or cut off, nobody can buy the items that it owns. Regions that must sell alone divide the stock
//! between them (escrow: O'Neil 1986). There are no returns, and regions never forget an order.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, SECOND, State, calls, crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::{Idempotency, NodeId, Reply, Request};

design! {
    /// The design of an inventory in two regions.
    pub struct Inventory = DesignInfo {
        name: "inventory",
        codes: &["P37"],
        title: "Inventory in two regions: an owner for each item, and reservations that expire safely",
        doc: "A shop sells a limited stock in two regions. Each item belongs to one of them, \
              which checks and reserves the pieces of an order in one step; the other region \
              forwards its orders. A payment service then charges the customer, and the pieces \
              are sold. If that takes longer than `hold`, the owner asks the payment service to \
              void the payment. Only when this is confirmed do the pieces return to the stock. If \
              the payment was faster, the order stands. Each region also has a copy of the \
              other's stock, which lags and serves the product pages.\n\n\
              The guarantees: no item is sold more often than it is in stock (no-oversell). The stock \
              and the payments agree on every order (conservation). No order is paid twice \
              (no-duplicate-effects), and \
              each confirmed one is paid (no-missing-effects). They hold through crashes and restarts of any \
              node, pauses, any clock and any network fault. Disks must keep what they synced. \
              What a product page shows may be outdated.",
        failpoints: &NamedDoc::all([
            ("region.reserved", "the pieces are reserved; no payment is requested"),
            ("payments.decided", "the payment is final; the region does not know it"),
            ("region.decided", "the order is sold or refused; the client has no answer"),
        ]),
        messages: &NamedDoc::all([
            ("order", "orders for the other region, and their results"),
            ("payment", "requests for the payment service, and its decisions"),
            ("stock", "the stock of a region, for the copy in the other one"),
        ]),
        facts: &NamedDoc::all([
            ("effect", "the payment service charged the customer"),
            ("posted", "pieces were sold, in the book of the stock or in that of the payments"),
            ("queued", "pieces are reserved, and wait for the payment"),
            ("taken", "the reservation is over"),
        ]),
        situations: &NamedDoc::all([
            ("an item is sold out", "The owner refuses an order."),
            ("a reservation runs out", "The payment took longer than `hold`."),
            ("a payment was faster than its end", "The reservation has run out, and the order stands."),
            ("a retried order is recognised", "The owner has decided it before."),
        ]),
        functions: &["buy", "read"],
        guarantees: &["ASSERT", "CONS", "DUP", "LIVE", "MISS", "OVER"],
        tolerates: crash_recovery!(),
        sources: &[
            "O'Neil: The Escrow Transactional Method, TODS 1986",
            "Helland: Life beyond Distributed Transactions, CIDR 2007",
            "Balegas et al.: Putting Consistency Back into Eventual Consistency, EuroSys 2015",
            "Stripe: Manage Limited Inventory with Checkout",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// Both regions sell every item, and merge their counters later. The merge is correct, and
        /// the stock is negative. Riak's counters accept every decrement in this way, on both sides
        /// of a partition: a convergent counter cannot promise a minimum.
        CrdtCounter = "crdt_counter",
        /// A region looks at its own copy, and tells the owner to subtract if there is enough. The
        /// shop selects the stock from a read replica and updates the primary without a condition.
        /// The replica lags by less than a second, which is enough on a day of sale.
        ReplicaCheck = "replica_check",
        /// When the time of a reservation is over, its pieces return to the stock at once, while
        /// the customer may be paying for them. Shops that use Stripe must therefore expire the
        /// checkout session first, and restock when Stripe reports that it has expired.
        UnsafeExpiry = "unsafe_expiry",
    }
    parameters {
        /// pieces of each item; must match the workload's value
        stock: i64 = integer((0, 1_000_000), 10),
        /// time after which an unpaid reservation ends
        hold: u64 = duration(SECOND).drawn_from(100 * MILLISECOND as i64, SECOND as i64),
    }
    nodes { EAST = "east" => region, WEST = "west" => region, PAYMENTS = "payments" => payments }
    clients = EAST, WEST;
    kinds { "order" = [Reserve], "payment" = [Pay, Void] }
}

/// Interval at which a region repeats calls without an answer, and sends its stock to the other one.
const TICK_NS: u64 = 100 * MILLISECOND;
/// How long a region waits for the result of an order that it has forwarded.
const FORWARD_NS: u64 = 10 * SECOND;
/// The queue in the facts `queued` and `taken`: the orders that are reserved and not paid.
const QUEUE: SmolStr = SmolStr::new_static("reservations");

/// A request to buy pieces. Its idempotency key identifies it.
type Order = Arc<Request>;
/// A number of pieces for each item.
type Pieces = BTreeMap<SmolStr, i64>;

calls! {
    /// Returns whether the order is sold. In `replica_check`, the sender has checked the stock on its copy.
    Reserve { order: Order, is_checked: bool } -> bool;
    /// Charges the customer, unless the payment is void. Returns whether it is paid, which never changes.
    Pay { order: Order } -> bool;
    /// Makes the payment void, unless the customer has paid. Returns the same.
    Void { order: Order } -> bool;
    /// The pieces that the sender has reserved or sold.
    Stock { taken: Pieces } -> ();
}

fn pieces(order: &Request) -> i64 {
    order.argument.as_integer().unwrap_or(0)
}

/// The entry of a sale in a book. The stock and the payments have the account `sold` in common.
fn sale(book: &'static str, entry: u64, order: &Request) -> Fact {
    let (sold, own) = (format!("sold {}", order.key), format!("{book} of {}", order.key));
    let amounts = vec![(sold.into(), pieces(order)), (own.into(), -pieces(order))];
    Fact::Posted { book: book.into(), entry, operation: order.tag.operation(), amounts }
}

/// Whether each order is paid or void.
#[derive(Default)]
struct Payments(BTreeMap<Option<Idempotency>, bool>);

impl State for Payments {
    type Record = (Order, bool);
    type Outcome = ();

    fn apply(&mut self, (order, is_paid): Self::Record, node: &Node) {
        self.0.insert(order.idempotency, is_paid);
        if is_paid {
            let position = self.0.len() as u64;
            node.note(sale("payments", position, &order));
            node.effect(order.tag, &order.key, &order.argument, position);
        }
    }
}

async fn payments(node: &Node, _: Rules) {
    let payments = Durable::recover(node, Payments::default());
    let decide = async |order: Order, is_paid| {
        let turn = payments.turn().await;
        if let Some(first) = payments.get().0.get(&order.idempotency) {
            return Some(*first);
        }
        turn.write((order, is_paid)).await?;
        node.failpoint("payments.decided");
        Some(is_paid)
    };
    join!(
        node.on(async |Pay { order }, _| decide(order, true).await),
        node.on(async |Void { order }, _| decide(order, false).await),
    );
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Stage {
    Reserved,
    Sold,
    Refused,
}

#[derive(Clone, Serialize, Deserialize)]
struct Step {
    order: Order,
    stage: Stage,
}

#[derive(Default)]
struct Orders {
    last_steps: BTreeMap<Option<Idempotency>, Step>,
    /// The pieces that are reserved or sold.
    taken: Pieces,
    sales: u64,
}

impl State for Orders {
    type Record = Step;
    type Outcome = ();

    fn apply(&mut self, step: Step, node: &Node) {
        let before = self.last_steps.insert(step.order.idempotency, step.clone());
        let Step { order, stage } = step;
        let had_pieces = before.is_some_and(|step| step.stage != Stage::Refused);
        let change = i64::from(stage != Stage::Refused) - i64::from(had_pieces);
        *self.taken.entry(order.key.clone()).or_default() += change * pieces(&order);
        let operation = order.tag.operation();
        if stage == Stage::Reserved {
            node.note(Fact::Queued { queue: QUEUE, operation });
        } else if had_pieces {
            node.note(Fact::Taken { queue: QUEUE, operation });
        }
        if stage == Stage::Sold {
            // Both regions write into one book, so each has its own numbers.
            node.note(sale("stock", 2 * self.sales + u64::from(node.id().0), &order));
            self.sales += 1;
        }
    }
}

struct Region<'a> {
    node: &'a Node,
    rules: Rules,
    orders: Durable<'a, Orders>,
    /// What the other region had taken a moment ago.
    taken_there: RefCell<Pieces>,
}

async fn region(node: &Node, rules: Rules) {
    let orders = Durable::recover(node, Orders::default());
    let mut open: Vec<Step> = orders.get().last_steps.values().cloned().collect();
    open.retain(|step| step.stage == Stage::Reserved);
    let this = Region { node, rules, orders, taken_there: RefCell::default() };
    let other = if node.all(EAST).contains(&node.id()) { WEST } else { EAST };
    join!(
        node.share(&open, open.len(), async |step| this.settle(&step.order).await),
        node.serve(async |request| this.serve(request).await),
        node.on(async |reserve, _| this.sell(reserve).await),
        node.on(async |Stock { taken }, _| {
            this.taken_there.replace(taken);
            None
        }),
        node.every(TICK_NS, async || {
            node.tell(other, &Stock { taken: this.orders.get().taken.clone() });
        }),
    );
}

impl Region<'_> {
    async fn serve(&self, order: Order) -> Option<Reply> {
        let (left, owner) = (self.left(&order.key), self.owner(&order.key));
        if is_read(&order.function) {
            return Some(Reply::Ok(left.into()));
        }
        if pieces(&order) < 1 {
            return Some(Reply::Fail("an order needs a positive number".into()));
        }
        let is_checked = self.rules.variant == Variant::ReplicaCheck && pieces(&order) <= left;
        let reserve = Reserve { order, is_checked };
        let is_sold = match owner == self.node.id() {
            true => self.sell(reserve).await?,
            false => self.node.call_within(FORWARD_NS, owner, reserve).await?,
        };
        Some(Reply::Ok(is_sold.into()))
    }

    /// The region that sells an item.
    fn owner(&self, item: &str) -> NodeId {
        if self.rules.variant == Variant::CrdtCounter { self.node.id() } else { self.home(item) }
    }

    /// The region to which an item belongs.
    fn home(&self, item: &str) -> NodeId {
        let region = [EAST, WEST][item.bytes().map(usize::from).sum::<usize>() % 2];
        self.node.all(region)[0]
    }

    /// The pieces that are left, according to this region and its copy of the other one.
    fn left(&self, item: &str) -> i64 {
        let of = |taken: &Pieces| taken.get(item).copied().unwrap_or(0);
        self.rules.stock - of(&self.orders.get().taken) - of(&self.taken_there.borrow())
    }

    /// Checks the stock and reserves the pieces in one step, unless the order is a retry. Returns whether they are sold.
    async fn sell(&self, Reserve { order, is_checked }: Reserve) -> Option<bool> {
        let node = self.node;
        let stage = || Some(self.orders.get().last_steps.get(&order.idempotency)?.stage);
        let step = |stage| Step { order: Arc::clone(&order), stage };
        let turn = self.orders.turn_or_shed().await?;
        if stage().is_some() {
            drop(turn);
            node.sometimes("a retried order is recognised");
            // The task of the first attempt answers the client, unless the region has restarted since.
            node.within(self.rules.hold, node.until(|| stage() != Some(Stage::Reserved))).await?;
        } else if is_checked || pieces(&order) <= self.left(&order.key) {
            turn.write(step(Stage::Reserved)).await?;
            drop(turn);
            node.failpoint("region.reserved");
            self.settle(&order).await;
        } else {
            turn.write(step(Stage::Refused)).await?;
            node.sometimes("an item is sold out");
        }
        Some(stage() == Some(Stage::Sold))
    }

    /// Ends a reservation as the payment service decides.
    async fn settle(&self, order: &Order) {
        let node = self.node;
        let step = |stage| Step { order: Arc::clone(order), stage };
        let mut payment =
            pin!(node.insist_every(TICK_NS, PAYMENTS, Pay { order: Arc::clone(order) }));
        let in_time = node.within(self.rules.hold, payment.as_mut()).await;
        if in_time.is_none() {
            node.sometimes("a reservation runs out");
        }
        let is_paid = match in_time {
            Some(is_paid) => is_paid,
            None if self.rules.variant == Variant::UnsafeExpiry => {
                self.orders.insist(step(Stage::Refused)).await;
                payment.await
            }
            None => node.insist_every(TICK_NS, PAYMENTS, Void { order: Arc::clone(order) }).await,
        };
        if is_paid && in_time.is_none() {
            node.sometimes("a payment was faster than its end");
        }
        self.orders.insist(step(if is_paid { Stage::Sold } else { Stage::Refused })).await;
        node.failpoint("region.decided");
    }
}

#[cfg(test)]
mod tests {
    use crate::bench::{cluster, request, settle};

    #[test]
    fn the_owner_sells_what_it_has_and_a_retry_gets_the_first_answer_after_a_restart() {
        let mut nodes = cluster::<super::Inventory>("reference");
        for (order, is_sold) in [(1, true), (2, false), (1, true), (2, false)] {
            let sent = nodes[0].ask(&request(order, "buy", 6.into()));
            let last = settle(&mut nodes, 0, sent).pop();
            assert_eq!(last, Some((0, format!("Reserve returns {is_sold}"))));
            nodes[1].restart();
        }
    }
}
