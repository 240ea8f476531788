//! Inventory in two regions: one region owns each item, and reserves its pieces until they are paid.
//!
//! ```text
//!   client ── buy 2 ──▶ west ── Reserve ──▶ east { reserved } fsync      east owns the item
//!                                             │  ── Pay ──▶ payments { paid } fsync
//!                                             │  ◀─ paid ──
//!          ◀── true ──  west ◀── Decided ──   │ { sold } fsync
//!
//!                                           east { reserved } … `hold` is over
//!                                             │  ── Void ─▶ payments { void } fsync     or it was paid before
//!          ◀── false ─  west ◀── Decided ──   │ { released } fsync
//! ```
//! A number that must not become negative cannot be checked in one place and changed in another. So the region that owns
//! the item does both in one step. A reservation must end if the customer does not pay, and the payment may arrive at that
//! very moment. So only the payment service decides which of the two came first.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `region` | the owner checks its own count | `replica_check` |
//! | `region` | only the owner of an item sells it | `crdt_counter` |
//! | `region` | a reservation ends when its payment is void, not when its time is over | `unsafe_expiry` |
//! | `payments` | the first decision about an order is final | an order is paid and void |
//!
//! # Limits
//! While a region is down or cut off, nobody can buy the items that it owns. Regions that must sell alone divide the stock
//! between them (escrow: O'Neil 1986). There are no returns, and regions never forget an order.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod message;
mod payments;
mod region;

/// The design of an inventory in two regions.
pub struct Inventory;

const INFO: DesignInfo = DesignInfo {
    name: "inventory",
    codes: &["P37"],
    title: "Inventory in two regions: an owner for each item, and reservations that expire safely",
    doc: "A shop sells a limited stock in two regions. Each item belongs to one of them, which \
          checks and reserves the pieces of an order in one step; the other region forwards its \
          orders. A payment service then charges the customer, and the pieces are sold. If that \
          takes longer than `hold`, the owner asks the payment service to void the payment. Only \
          when this is confirmed do the pieces return to the stock. If the payment was faster, \
          the order stands. Each region also has a copy of the other's stock, which lags and \
          serves the product pages.\n\n\
          The guarantees: no item is sold more often than it is in stock (OVER). The stock and the \
          payments agree on every order (CONS). No order is paid twice (DUP), and each confirmed one \
          is paid (MISS). They hold through crashes and restarts of any node, pauses, any clock and \
          any network fault. Disks must keep what they synced. What a product page shows may be \
          outdated.",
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
    tolerates: crate::crash_recovery!(),
    sources: &[
        "O'Neil: The Escrow Transactional Method, TODS 1986",
        "Helland: Life beyond Distributed Transactions, CIDR 2007",
        "Balegas et al.: Putting Consistency Back into Eventual Consistency, EuroSys 2015",
        "Stripe: Manage Limited Inventory with Checkout",
    ],
    ..Rules::INFO
};

declare_rules! {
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
        /// pieces of each item; the same as that of the workload
        stock: i64 = integer((0, 1_000_000), 10),
        /// time after which an unpaid reservation ends
        hold: u64 = duration(SECOND).drawn_from(100 * MILLISECOND as i64, SECOND as i64),
    }
    nodes { "east", "west", "payments" }
}

const REGIONS: [NodeId; 2] = [NodeId(0), NodeId(1)];
const PAYMENTS: NodeId = NodeId(2);

impl Design for Inventory {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        match id {
            PAYMENTS => Flow::new(payments::payments),
            _ => Flow::new(move |cx| region::region(cx, rules)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Reserve { .. } | Peer::Decided(..) => "order",
            Peer::Pay(_) | Peer::Void(_) | Peer::Paid(..) => "payment",
            Peer::Stock { .. } => "stock",
        }
    }

    /// The regions.
    fn entries(_: &Cluster) -> Vec<NodeId> {
        REGIONS.to_vec()
    }
}

#[cfg(test)]
mod tests;
