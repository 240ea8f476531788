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
//! | `orders` | a claim is a lease, so the rows of a crashed relay become free again | `dead_relay` |
//! | `orders` | only one relay at a time has a row | `unclaimed_with_dedupe`: duplicate work without anomalies |
//! | `consumer` | store a row's number and its effect in one record, and process each row once | `claimed_without_dedupe` |
//! | `broker` | deliver an event until it is acknowledged | events that a busy consumer missed are lost |
//!
//! # What it does not do
//! By default it keeps no order: two relays may publish the rows of one key in any order, and
//! redelivery reorders them again. With `order = "rows"` the consumer waits for missing rows
//! (`apply_as_it_comes` is the variant that does not). Then one slow row delays all rows behind it.
//! The consumer remembers every row. A production consumer forgets rows that cannot arrive.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::declare::Parameter;
use wrack_design_kit::{
    GroupCommit, MILLISECOND, Machine, Node, Recall, SECOND, State, Subscription, calls,
    crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::{NamedDoc, ParameterKind};
use wrack_history::fact::Reported;
use wrack_history::{Fact, Setting, SmolStr};
use wrack_sim::{NodeId, Reply, Request};

mod connection;
mod delivery;
mod relay;
mod retry;

design! {
    pub struct Outbox = DesignInfo {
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
              order-per-key.\n\n\
              A row whose publication times out is tried again when its claim expires, or after \
              `backoff`. A confirmation that arrives late still marks it. With a limit on `attempts`, \
              the row can become a dead letter instead. If its event never reached the broker, that \
              violates no-missing-effects.",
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
            ("outbox.kept_by_broker", "the broker has synced the events; the relay has no confirmation yet"),
            ("outbox.confirmed_before_deliver", "the relay has its confirmation; the events are not delivered yet"),
            ("outbox.published_before_mark", "the relay has the confirmation; the rows are not marked yet"),
            ("outbox.delivered", "events have arrived at the consumer; nothing is written yet"),
            ("outbox.effects_appended", "effects are on the consumer's log, not yet synced"),
            ("outbox.consumed_before_acknowledge", "the effects are durable; the broker has no acknowledgement yet"),
            ("outbox.acknowledged_before_forget", "the broker has the acknowledgement; it has not written it yet"),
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
            ("set.active", "an operator can change `active` with a restart"),
        ]),
        facts: &NamedDoc::all([
            ("effect", "the consumer processed an order"),
            ("queued", "an order and its row are durable"),
            ("taken", "a row is marked, or has become a dead letter"),
            (Reported::DEAD_LETTERS.name, Reported::DEAD_LETTERS.doc),
        ]),
        situations: &[NamedDoc::new(
            "an event is delivered again and recognised",
            "The consumer has already processed its row.",
        )],
        functions: &["read", "add"],
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "MISS", "PHANTOM"],
        tolerates: crash_recovery!("bus-outage", "relay-down", "relay-scale"),
        sources: &[
            "Richardson: Microservices Patterns, 2018, section 3.3 (transactional outbox)",
            "Helland: Life beyond Distributed Transactions, CIDR 2007",
            "Hohpe and Woolf: Enterprise Integration Patterns, 2003 (idempotent receiver)",
            "PostgreSQL manual: SELECT, FOR UPDATE SKIP LOCKED",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// With `order = "rows"`: the consumer processes every event when it arrives. With one
        /// relay the events happen to arrive in order. With several relays, a cancellation
        /// overtakes the order that it cancels.
        ApplyAsItComes = "apply_as_it_comes",
        /// The consumer does not deduplicate events. Relays claim their rows, but if one crashes
        /// between publishing a row and marking it as sent, another relay publishes it again.
        ClaimedWithoutDedupe = "claimed_without_dedupe",
        /// A relay's claim on outbox rows never expires. If the relay crashes, no other relay takes
        /// over its rows, and they are never published.
        DeadRelay = "dead_relay",
        /// There is no outbox: the service commits the order and then publishes it. After a crash
        /// or a lost message between the two steps, the order exists but is never announced. The
        /// customer has paid, and the warehouse does not know.
        DualWrite = "dual_write",
        /// The relay marks outbox rows as sent before it publishes them. If the broker is down, or
        /// the relay crashes in between, they are never published.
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
        order: ByRows = choice(&["none", "rows"], "none"),
        /// how long the broker waits for an acknowledgement before it delivers an event again; the default grows
        /// with slow links
        redelivery: u64 = duration(500 * MILLISECOND)
            .drawn_from(200 * MILLISECOND as i64, 500 * MILLISECOND as i64),
        /// how often the broker checks its connection to the consumer, so that it need not wait for `redelivery` after a
        /// restart or a lost message; 0s is never, and Wrack sets it if it raises `redelivery` for a busy consumer
        heartbeat: u64 = duration(0),
        /// whether a restart frees the rows that a relay has claimed, without waiting for `timeout` and `lease`; Wrack
        /// sets it if it raises them for a busy broker
        reconnect: bool = flag(false),
        /// how long a relay waits for the order service or the broker; the default grows with slow links
        timeout: u64 = duration(200 * MILLISECOND),
        /// how long a row waits after its publication times out, doubled after each further timeout; by default, it
        /// waits until its claim expires
        backoff: Option<u64> = optional(ParameterKind::Duration),
        /// the longest such wait; by default, `lease` or `backoff`, whichever is longer
        backoff_max: Option<u64> = optional(ParameterKind::Duration).contradicted_by(retry::check_backoff),
        /// number of timed-out publications after which a row becomes a dead letter; 0 is no limit
        attempts: usize = integer((0, 1_000_000), 0),
        /// maximum number of rows in one claim; the default grows with slow links
        batch: usize = integer((1, 1_000_000), 50),
        /// maximum number of events that the broker has delivered without an acknowledgement; the default grows with
        /// slow links
        window: usize = integer((1, 1_000_000), 500),
    }
    nodes {
        ORDERS = "orders" => orders,
        BROKER = "broker" => delivery::broker,
        CONSUMER = "consumer" => delivery::consumer,
        RELAYS = "relay" * relays => relay::run,
    }
    clients = ORDERS;
    call_timeout_ns = None;
    kinds { "delivery" = [Deliver, Acknowledge] }
}

/// Whether the parameter `order` is `rows`.
#[derive(Clone, Copy, Debug)]
struct ByRows(bool);

impl Parameter for ByRows {
    fn of(setting: Setting) -> Option<Self> {
        Some(Self(setting == Setting::Choice("rows".into())))
    }
}

/// The announcement of an order.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Event {
    /// The number of its row in the outbox, from 1.
    row: u64,
    order: Arc<Request>,
    /// On the wall clock of the order service, for dashboards only.
    placed_ns: u64,
}

calls! {
    /// Claims the oldest free rows.
    Claim {} -> Vec<Event>;
    /// These rows are published.
    Mark { rows: Vec<u64> } -> ();
    /// The broker has not confirmed these rows in time.
    Fail { rows: Vec<u64> } -> ();
    /// Returns once the events are durable.
    Publish { events: Vec<Event> } -> ();
    /// Events by their offsets in the broker's log.
    Deliver { events: BTreeMap<u64, Event> } -> ();
    /// The consumer has these events on its disk.
    Acknowledge { offsets: Vec<u64> } -> ();
    /// The sender has a new connection, and has dropped whatever was in flight on its previous one.
    Connect {} -> ();
    /// The consumer sends this back once it has worked through the deliveries before it.
    Heartbeat { sent_ns: u64 } -> ();
}

/// The queue in the facts `queued` and `taken`.
const QUEUE: SmolStr = SmolStr::new_static("outbox");

#[derive(Serialize, Deserialize)]
enum Transaction {
    /// An order, its idempotency key and its row are one record, so a crash keeps all or none.
    Place {
        order: Arc<Request>,
        placed_ns: u64,
    },
    Mark {
        rows: Vec<u64>,
    },
    /// Counts a failed attempt for each of these rows.
    Fail {
        rows: Vec<u64>,
    },
    /// An order of the variant `dual_write`. It gets its row only when a release with an outbox reads the log.
    PlaceWithoutRow {
        order: Arc<Request>,
        placed_ns: u64,
    },
}

struct Orders {
    rules: Rules,
    machine: Machine,
    count: u64,
    /// The rows that are not marked, each with the end of its claim. A claim is a lock in memory, like that of
    /// `SELECT … FOR UPDATE SKIP LOCKED`. A restart releases it, which repeats events but loses none.
    outbox: RefCell<Subscription<Row>>,
}

#[derive(Clone)]
struct Row {
    event: Event,
    /// The relay that has claimed it since its last failure. A duplicated report of that failure counts once.
    holder: Option<NodeId>,
    failures: u32,
}

impl Orders {
    /// Gives a relay the oldest rows that are free.
    fn claim(&self, relay: NodeId, node: &Node) -> Vec<Event> {
        let mut outbox = self.outbox.borrow_mut();
        if outbox.is_empty() {
            return Vec::new();
        }
        let lease_ns = match self.rules.variant {
            Variant::UnclaimedRelays | Variant::UnclaimedWithDedupe => 0,
            Variant::DeadRelay => u64::MAX,
            _ => self.rules.lease,
        };
        let now_ns = node.now();
        let mut events = Vec::new();
        for number in Vec::from_iter(outbox.due(now_ns).take(self.rules.batch)) {
            let row = outbox.event_mut(number).expect("a row that is due is in the outbox");
            row.holder = Some(relay);
            let claim = outbox.deliver(number, now_ns.saturating_add(lease_ns));
            events.extend(claim.map(|claim| claim.event.event));
        }
        events
    }

    /// Frees the rows that a relay has claimed.
    fn release(&self, relay: NodeId) {
        let mut outbox = self.outbox.borrow_mut();
        let claimed = outbox.iter().filter(|(_, row)| row.event.holder == Some(relay));
        for number in Vec::from_iter(claimed.map(|(number, _)| number)) {
            outbox.schedule(number, 0);
        }
    }

    /// Whether a report about this row is the first one since its last claim.
    fn accept_failure(&self, number: u64) -> bool {
        self.outbox.borrow_mut().event_mut(number).is_some_and(|row| row.holder.take().is_some())
    }

    fn fail(&mut self, number: u64, node: &Node) {
        let outbox = self.outbox.get_mut();
        let Some(row) = outbox.event_mut(number) else { return };
        row.failures += 1;
        if self.rules.gives_up_after(row.failures) {
            let operation = row.event.order.tag.operation();
            outbox.remove(number);
            node.note(Reported::DeadLettered(operation).into());
            node.note(Fact::Taken { queue: QUEUE, operation });
        } else if let Some(wait_ns) = self.rules.backoff_ns(row.failures) {
            outbox.schedule(number, node.now().saturating_add(wait_ns));
        }
    }
}

impl State for Orders {
    type Record = Transaction;
    /// The event of a new order.
    type Outcome = Option<Event>;

    fn apply(&mut self, transaction: Transaction, node: &Node) -> Option<Event> {
        let has_row = self.rules.variant != Variant::DualWrite
            || matches!(transaction, Transaction::Place { .. });
        match transaction {
            Transaction::Place { order, placed_ns }
            | Transaction::PlaceWithoutRow { order, placed_ns } => {
                (self.machine.sessions.recall(order.idempotency) == Recall::New).then_some(())?;
                self.machine.execute(&order);
                self.count += 1;
                let event = Event { row: self.count, order, placed_ns };
                if has_row {
                    node.note(Fact::Queued {
                        queue: QUEUE,
                        operation: event.order.tag.operation(),
                    });
                    let row = Row { event: event.clone(), holder: None, failures: 0 };
                    self.outbox.get_mut().add(event.row, event.order.key.clone(), row);
                }
                Some(event)
            }
            Transaction::Fail { rows } => {
                for row in rows {
                    self.fail(row, node);
                }
                None
            }
            Transaction::Mark { rows } => {
                for row in rows.iter().filter_map(|row| self.outbox.get_mut().remove(*row)) {
                    node.note(Fact::Taken {
                        queue: QUEUE,
                        operation: row.event.order.tag.operation(),
                    });
                }
                None
            }
        }
    }
}

async fn orders(node: &Node, rules: Rules) {
    let has_outbox = rules.variant != Variant::DualWrite;
    let outbox = RefCell::new(Subscription::new(false));
    let empty = Orders { rules, machine: Machine::default(), count: 0, outbox };
    let store = GroupCommit::recover(node, empty).with_failpoint("outbox.order_appended");
    let claim = async |Claim {}, relay| Some(store.get().claim(relay, node));
    let release = async |Connect {}, relay| {
        if rules.variant != Variant::DeadRelay {
            store.get().release(relay);
        }
        None
    };
    relay::announce_start(node, rules);
    let fail = async |Fail { mut rows }, _| {
        rows.retain(|row| store.get().accept_failure(*row));
        store.write(Transaction::Fail { rows }).await.map(drop)
    };
    let serve = async |request: Arc<Request>| {
        if is_read(&request.function) {
            return Some(Reply::Ok(store.get().machine.table.read(&request.key)));
        }
        let key = request.idempotency;
        if store.get().machine.sessions.recall(key) == Recall::New {
            node.failpoint("outbox.received");
            let place = if has_outbox {
                Transaction::Place { order: request, placed_ns: node.wall() }
            } else {
                Transaction::PlaceWithoutRow { order: request, placed_ns: node.wall() }
            };
            if let Some(event) = store.write(place).await? {
                node.log(|| {
                    format!(
                        "committed order {}{}",
                        event.row,
                        if has_outbox { " with its outbox row" } else { "" }
                    )
                });
                node.failpoint("outbox.committed_before_publish");
                if !has_outbox {
                    node.log(|| format!("sent the event of order {} to the broker", event.row));
                    node.tell(BROKER, &Publish { events: vec![event] });
                }
            }
        }
        store.get().machine.sessions.recall(key).reply()
    };
    join!(
        node.serve(serve),
        node.on(claim),
        node.on(fail),
        node.on(release),
        node.on(async |Mark { rows }, _| store.write(Transaction::Mark { rows }).await.map(drop)),
    );
}

#[cfg(test)]
mod tests;
