//! Transactional outbox: a change is announced if and only if it was committed.
//!
//! ```text
//!   client ── add ──▶ orders ── { order, key, row } ── fsync        one record, so both or neither
//!          ◀── ok ──    │ ▲
//!             Claimed   ▼ │ Mark
//!                      relay ── Publish ──▶ broker ── Deliver ──▶ consumer ── { row, effect } ── fsync
//!                        ▲ ◀── Published ──   │  ◀─ Acknowledge ──   │
//!                     a claim is a lease      until acknowledged     ignores rows that it
//!                                                                    has already processed
//! ```
//! A service that commits a change and also announces it to other services writes to two systems. A
//! crash between the two writes leaves them inconsistent permanently. With an outbox the service
//! writes to its database only: the announcement is a row in the same transaction as the change.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `orders` | store the order, the client's idempotency key and the row in one record | `dual_write` |
//! | `relay` | publish, wait for the broker's confirmation, then mark | `mark_before_publish` |
//! | `table` | a claim is a lease, so the rows of a crashed relay become free again | `dead_relay` |
//! | `table` | only one relay at a time has a row | `unclaimed_with_dedupe`: duplicate work without anomalies |
//! | `consumer` | store a row's number and its effect in one record, and process each row once | `claimed_without_dedupe` |
//! | `broker` | deliver an event until it is acknowledged | events that a busy consumer missed are lost |
//!
//! # What it does not do
//! By default it keeps no order: two relays may publish the rows of one key in any order, and
//! redelivery reorders them again. With `order = "rows"` the consumer waits for missing rows
//! (`apply_as_it_comes` is the variant that does not). Then one slow row delays all rows behind it.
//! The consumer remembers every row. A production consumer forgets rows that cannot arrive.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod broker;
mod consumer;
mod message;
mod orders;
mod relay;
mod table;

/// The transactional outbox as a design.
pub struct Outbox;

const INFO: DesignInfo = DesignInfo {
    name: "outbox",
    codes: &["P09", "P11"],
    title: "Transactional outbox: one transaction for the change and its announcement",
    doc: "An order service writes each order, the idempotency key of its request, and a row of its \
          outbox as one record on its disk, and then answers. Relays poll the outbox every `poll`. \
          A relay claims rows for the duration of a lease, publishes them to a broker, waits until \
          the broker has synced them, and marks them. The broker delivers an event until the \
          consumer acknowledges it. The consumer writes the row's number and its effect as one \
          record, and ignores a row that it has already processed.\n\n\
          The promise: every acknowledged order soon has exactly one effect at the consumer, and \
          the orders are linearizable as a set. This holds through crashes and restarts of any \
          node, pauses of any length, clocks that step or drift, and any network faults. It needs \
          disks that keep synced data. The order of effects is not guaranteed, unless `order = \
          \"rows\"` makes the consumer wait for the next row. Then a scenario may also require \
          ORD.",
    roles: &["relay", "standby"],
    failpoints: &NamedDoc::all([
        ("outbox.received", "an order has arrived; nothing is written yet"),
        ("outbox.order_appended", "orders and marks are on the log of the service, not yet synced"),
        ("outbox.committed_before_publish", "the order is durable; no other node knows it yet"),
        ("outbox.claimed", "a relay has claimed rows; it has not processed them yet"),
        (
            "outbox.marked_before_publish",
            "the rows are marked; they are not published yet (only in `mark_before_publish`)",
        ),
        ("outbox.events_appended", "events are on the broker's log, not yet synced"),
        (
            "outbox.kept_by_broker",
            "the broker has synced the events; the relay has no confirmation yet",
        ),
        (
            "outbox.confirmed_before_deliver",
            "the relay has its confirmation; the events are not delivered yet",
        ),
        (
            "outbox.published_before_mark",
            "the relay has the confirmation; the rows are not marked yet",
        ),
        ("outbox.delivered", "events have arrived at the consumer; nothing is written yet"),
        ("outbox.effects_appended", "effects are on the consumer's log, not yet synced"),
        (
            "outbox.consumed_before_acknowledge",
            "the effects are durable; the broker has no acknowledgement yet",
        ),
        (
            "outbox.acknowledged_before_forget",
            "the broker has the acknowledgement; it has not written it yet",
        ),
    ]),
    messages: &NamedDoc::all([
        ("claim", "a relay's request for rows, and the response"),
        ("mark", "the rows that a relay has published"),
        ("publish", "events for the broker, and its confirmation"),
        ("delivery", "events for the consumer, and its acknowledgement"),
    ]),
    controls: &NamedDoc::all([
        ("bus-outage", "the broker ignores all messages"),
        ("relay-scale", "sets the number of active relays (`count`) and their `jitter`"),
    ]),
    facts: &NamedDoc::all([
        ("effect", "the consumer processed an order"),
        ("queued", "an order and its row are durable"),
        ("taken", "a row is marked"),
    ]),
    situations: &[NamedDoc::new(
        "an event is delivered again and recognised",
        "The consumer has already processed its row.",
    )],
    functions: &["read", "add"],
    guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "MISS", "PHANTOM"],
    tolerates: crate::crash_recovery!("bus-outage", "relay-down", "relay-scale"),
    sources: &[
        "Richardson: Microservices Patterns, 2018, section 3.3 (transactional outbox)",
        "Helland: Life beyond Distributed Transactions, CIDR 2007",
        "Hohpe and Woolf: Enterprise Integration Patterns, 2003 (idempotent receiver)",
        "PostgreSQL manual: SELECT, FOR UPDATE SKIP LOCKED",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// With `order = "rows"`: the consumer processes every event when it arrives. With one
        /// relay the events happen to arrive in order. With several relays, a cancellation
        /// overtakes the order that it cancels.
        ApplyAsItComes = "apply_as_it_comes",
        /// The consumer does not recognise duplicates. Relays claim their rows, so duplicates seem
        /// impossible. But after a relay crashes between publishing and marking, another relay
        /// publishes the same rows again. Claims do not replace a consumer that recognises
        /// duplicates.
        ClaimedWithoutDedupe = "claimed_without_dedupe",
        /// A claim never expires: after a relay crashed, its rows stay in the state `processing`.
        /// No other relay takes them, and the orders are never shipped. This happens to every table
        /// with a status column and no lease.
        DeadRelay = "dead_relay",
        /// There is no outbox: the service commits the order and then publishes it. After a crash
        /// or a lost message between the two steps, the order exists but is never announced. The
        /// customer has paid, and the warehouse does not know.
        DualWrite = "dual_write",
        /// The relay marks its rows before it publishes them, so that no row is published twice. If
        /// the broker is unavailable, or the relay crashes in between, they are never published.
        MarkBeforePublish = "mark_before_publish",
        /// Relays read the oldest rows without claiming them, and the consumer does not recognise
        /// duplicates. This works with one relay, until the deployment is scaled out and two relays
        /// read the same rows.
        UnclaimedRelays = "unclaimed_relays",
        /// Relays do not claim rows, but the consumer recognises duplicates: every row is published
        /// several times and takes effect once. This is wasteful but correct.
        UnclaimedWithDedupe = "unclaimed_with_dedupe" { broken: false },
    }
    parameters {
        /// number of relays, named relay-1, relay-2 …
        relays: usize = integer((1, 100), 4).drawn_from(2, 4),
        /// number of active relays; the others stand by
        active: i64 = integer((1, 100), 1).drawn_from(1, 2),
        /// how often a relay polls the outbox
        poll: u64 = duration(100 * MILLISECOND),
        /// random variation of that interval, in both directions
        jitter: u32 = share(200_000),
        /// how long a claim lasts
        lease: u64 = duration(2 * SECOND).drawn_from(500 * MILLISECOND as i64, 2 * SECOND as i64),
        /// whether the consumer processes rows as they arrive, or in the order in which they were
        /// committed
        order = choice(&["none", "rows"], "none"),
        /// how long the broker waits for an acknowledgement before it delivers an event again
        redelivery: u64 = duration(500 * MILLISECOND)
            .drawn_from(200 * MILLISECOND as i64, 500 * MILLISECOND as i64),
    }
    nodes { "orders", "broker", "consumer", "relay" * relays }
}

const ORDERS: NodeId = NodeId(0);
const BROKER: NodeId = NodeId(1);
const CONSUMER: NodeId = NodeId(2);
const FIRST_RELAY: NodeId = NodeId(3);

impl Design for Outbox {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        let in_order = cluster.settings.choice("order").as_deref() == Some("rows")
            && rules.variant != Variant::ApplyAsItComes;
        match id {
            ORDERS => Flow::new(move |cx| orders::orders(cx, rules)),
            BROKER => Flow::new(move |cx| broker::broker(cx, rules.redelivery)),
            CONSUMER => Flow::new(move |cx| consumer::consumer(cx, rules.variant, in_order)),
            _ => Flow::new(move |cx| relay::relay(cx, rules)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Claim { .. } | Peer::Claimed { .. } => "claim",
            Peer::Mark { .. } => "mark",
            Peer::Publish { .. } | Peer::Published { .. } => "publish",
            Peer::Deliver { .. } | Peer::Acknowledge { .. } => "delivery",
        }
    }

    fn entries(_: &Cluster) -> Vec<NodeId> {
        vec![ORDERS]
    }
}

#[cfg(test)]
mod tests;
