//! Payments: each charge is captured once, and booked if and only if it was captured.
//!
//! ```text
//!   client ── charge ──▶ payments ── { key, charge } ── fsync
//!                           │  ── Capture(number) ──▶ gateway ── { number, entry } ── fsync
//!                           │  ◀──── Captured ──────    │      an external service: its response may
//!          ◀──── ok ─────   │                                  be lost after the capture
//!                    { captured, outbox row } ── fsync
//!                           │  ── Post(number) ─────▶ ledger ── { number, debit, credit } ── fsync
//!                           │  ◀──── Posted ────────
//!                           ▲
//!                      reconciler: every `reconcile`, the next step of all unfinished charges
//! ```
//! A payment involves systems that share no transaction: the client, the payment service, the
//! gateway and the ledger. So each step is logged before the next one starts, and each step can be
//! repeated.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `service` | a retry is the same charge | `no_key` |
//! | `service` | store the key in the record of the charge | `key_elsewhere` |
//! | `service` | the client chooses the key, a new one for each charge | `colliding_key` |
//! | `service` | keep a key for longer than any retry may take | `short_key_ttl` |
//! | `service` | complete unfinished charges, even if the client has given up | `no_reconcile` |
//! | `gateway` | store a charge's number and its entry in one record | the gateway would charge twice |
//!
//! # What it does not do
//! There are no refunds, partial captures or declined cards: every charge ends captured and booked.
//! The service never deletes a key. A production service deletes the keys that no client can still
//! send. The reconciler finds unfinished charges in the service's own log, and does not read the
//! gateway's statement.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::external::Front;
use wrack_design_kit::{
    DONE, GroupCommit, MILLISECOND, Node, SECOND, State, calls, crash_recovery, design, is_read,
    join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Idempotency, Reply, Request};

design! {
    pub struct Payments = DesignInfo {
        name: "payments",
        codes: &["P11", "P38"],
        title: "Payments: idempotency keys, an unreliable gateway, and a double-entry ledger",
        doc: "A payment service logs each charge together with the client's idempotency key, and \
              requests the money from a gateway. It then logs that the charge is captured, answers the \
              client, and sends the charge to a ledger, which enters it on two accounts. The gateway \
              and the ledger identify a charge by the number that the service assigned, and enter it \
              once. The service recognises a retry by its idempotency key. Every `reconcile` the \
              service repeats the next step of all unfinished charges.\n\n\
              The promise: an acknowledged charge is captured exactly once, and no charge is captured \
              twice, however often it is sent. After all faults have ended, the gateway and the ledger \
              agree on the gateway's money. This holds through crashes and restarts of any node, a \
              gateway that times out after success or throttles, a ledger that fails, clocks that step \
              or drift, and any network faults. It needs disks that keep synced data, and clients that \
              send a new key with each charge.",
        failpoints: &NamedDoc::all([
            ("payments.received", "a charge has arrived; nothing is written yet"),
            ("payments.appended", "steps are on the log of the service, not yet synced"),
            ("payments.started_before_capture", "the charge is durable; the gateway has no request yet"),
            ("gateway.asked", "a charge has arrived at the gateway; it is not entered yet"),
            ("gateway.appended", "entries are on the gateway's log, not yet synced"),
            ("gateway.captured_before_answer", "the money is captured; the service has no response yet"),
            ("payments.captured", "the service has logged the capture; the client has no response yet"),
            ("payments.answered_before_post", "the client has its response; the ledger does not have the charge yet"),
            ("ledger.asked", "a charge has arrived at the ledger; it is not entered yet"),
            ("ledger.appended", "entries are on the ledger's log, not yet synced"),
            ("ledger.posted_before_answer", "the entry is durable; the service has no response yet"),
        ]),
        messages: &NamedDoc::all([
            ("capture", "charges for the gateway, and its responses"),
            ("post", "entries for the ledger, and its responses"),
        ]),
        controls: &NamedDoc::all([
            ("downstream-failure", "the ledger fails for a `share` of its entries"),
            (
                "external-api",
                "the gateway does not respond to a share of charges (`timeout`), and throttles \
                 (`quota`)",
            ),
        ]),
        facts: &NamedDoc::all([
            ("effect", "the gateway captured the money of a charge"),
            ("posted", "the gateway or the ledger entered a charge into its book"),
            ("queued", "a charge is captured, and waits for the ledger"),
            ("taken", "the ledger has entered the charge"),
        ]),
        situations: &[NamedDoc::new(
            "a charge is found unfinished by the reconciler",
            "The gateway or the ledger has not confirmed it.",
        )],
        functions: &["read", "charge"],
        guarantees: &["ASSERT", "CONS", "DUP", "LIVE", "MISS"],
        tolerates: crash_recovery!("downstream-failure", "external-api"),
        sources: &[
            "Leach: Implementing Stripe-like Idempotency Keys in Postgres, 2017",
            "Helland: Life beyond Distributed Transactions, CIDR 2007",
            "Helland: Idempotence Is Not a Medical Condition, CACM 2012",
            "Pacioli: Summa de arithmetica, 1494 (double entry)",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// The service recognises a retry by its content: the same customer and the same amount. So
        /// the second coffee of the day is acknowledged and never charged.
        CollidingKey = "colliding_key",
        /// The key is in a separate record, which is written after the charge is captured. A crash
        /// between the two leaves a charge without its key, and the retry charges again. This
        /// happens if keys are in a cache beside the database.
        KeyElsewhere = "key_elsewhere",
        /// Every request is a new charge. If a response is lost, the client retries, and the
        /// customer pays twice.
        NoKey = "no_key",
        /// Each step is attempted once, by the request that needs it. If the ledger fails after the
        /// capture, or the gateway's response is lost, the books differ. This stays unnoticed until
        /// the end of the month.
        NoReconcile = "no_reconcile",
        /// Keys are deleted after `key_ttl`. A request that was stuck in a queue, or that a phone
        /// sends after a tunnel, arrives later than that and is charged again.
        ShortKeyTtl = "short_key_ttl",
    }
    parameters {
        /// interval between two runs of the reconciler
        reconcile: u64 = duration(500 * MILLISECOND)
            .drawn_from(200 * MILLISECOND as i64, 500 * MILLISECOND as i64),
        /// how long the variant `short_key_ttl` keeps a key
        key_ttl: u64 = duration(SECOND),
    }
    nodes { SERVICE = "payments" => service, GATEWAY = "gateway" => gateway, LEDGER = "ledger" => ledger }
    clients = SERVICE;
    call_timeout_ns = None;
    kinds { "capture" = [Capture, Captured], "post" = [Post, Posted] }
}

// All of these are notices, and may be repeated. The service numbers the charges from 1.
calls! {
    Capture { number: usize, charge: Arc<Request> } -> ();
    Captured { number: usize } -> ();
    Post { number: usize, charge: Arc<Request> } -> ();
    Posted { number: usize } -> ();
}

/// The queue in the facts `queued` and `taken`: the charges that the ledger has not confirmed.
const QUEUE: SmolStr = SmolStr::new_static("ledger");
/// The number of charges for which one run of the reconciler repeats a step, if the last run had no success.
const PROBES_MAX: usize = 32;
const FAILURE: &str = "downstream-failure";

fn amount(charge: &Request) -> i64 {
    charge.argument.as_integer().unwrap_or(0)
}

/// A recovery point of a charge.
#[derive(Serialize, Deserialize)]
enum Step {
    /// With the time on the wall clock. The record contains the client's key.
    Started(Arc<Request>, u64),
    Captured(usize),
    Posted(usize),
    /// The key of a charge, in the variant `key_elsewhere`.
    Key(usize),
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Client(Idempotency),
    Content(SmolStr, Value),
}

struct Payment {
    charge: Arc<Request>,
    started_ns: u64,
}

struct Charges {
    rules: Rules,
    payments: BTreeMap<usize, Payment>,
    keys: BTreeMap<Key, usize>,
    uncaptured: BTreeSet<usize>,
    unposted: BTreeSet<usize>,
    /// The total of each customer.
    paid: BTreeMap<SmolStr, i64>,
}

impl Charges {
    fn charge(&self, number: usize) -> Arc<Request> {
        Arc::clone(&self.payments[&number].charge)
    }

    fn key(&self, charge: &Request) -> Option<Key> {
        match self.rules.variant {
            Variant::CollidingKey => {
                Some(Key::Content(charge.key.clone(), charge.argument.clone()))
            }
            Variant::NoKey => None,
            _ => charge.idempotency.map(Key::Client),
        }
    }

    /// The number of the charge that this one repeats.
    fn recognise(&self, charge: &Request, wall_ns: u64) -> Option<usize> {
        let number = *self.keys.get(&self.key(charge)?)?;
        let age_ns = wall_ns.saturating_sub(self.payments[&number].started_ns);
        (self.rules.variant != Variant::ShortKeyTtl || age_ns < self.rules.key_ttl)
            .then_some(number)
    }

    fn remember(&mut self, number: usize) {
        self.keys.extend(self.key(&self.charge(number)).map(|key| (key, number)));
    }
}

impl State for Charges {
    type Record = Step;
    /// The number of the charge, unless it had taken this step before.
    type Outcome = Option<usize>;

    fn apply(&mut self, step: Step, node: &Node) -> Option<usize> {
        match step {
            Step::Started(charge, started_ns) => {
                self.recognise(&charge, started_ns).is_none().then_some(())?;
                let number = self.payments.len() + 1;
                self.payments.insert(number, Payment { charge, started_ns });
                self.uncaptured.insert(number);
                if self.rules.variant != Variant::KeyElsewhere {
                    self.remember(number);
                }
                Some(number)
            }
            Step::Captured(number) => {
                self.unposted.insert(self.uncaptured.take(&number)?);
                let charge = self.charge(number);
                *self.paid.entry(charge.key.clone()).or_default() += amount(&charge);
                node.note(Fact::Queued { queue: QUEUE, operation: charge.tag.operation() });
                Some(number)
            }
            Step::Posted(number) => {
                self.unposted.take(&number)?;
                node.note(Fact::Taken {
                    queue: QUEUE,
                    operation: self.charge(number).tag.operation(),
                });
                Some(number)
            }
            Step::Key(number) => {
                self.remember(number);
                Some(number)
            }
        }
    }
}

async fn service(node: &Node, rules: Rules) {
    let (payments, keys, uncaptured, unposted, paid) = Default::default();
    let new = Charges { rules, payments, keys, uncaptured, unposted, paid };
    let log = GroupCommit::recover(node, new).with_failpoint("payments.appended");
    // The requests that wait for the capture of each charge.
    let waiting = RefCell::new(BTreeMap::<usize, Vec<Arc<Request>>>::new());
    let capture =
        |number| node.tell(GATEWAY, &Capture { number, charge: log.get().charge(number) });
    let post = |number| node.tell(LEDGER, &Post { number, charge: log.get().charge(number) });
    let serve = async |request: Arc<Request>| {
        if is_read(&request.function) {
            return Some(Reply::Ok(log.get().paid.get(&request.key).copied().unwrap_or(0).into()));
        }
        let known = log.get().recognise(&request, node.wall());
        let number = match known {
            Some(number) if !log.get().uncaptured.contains(&number) => return Some(DONE),
            Some(number) => number,
            None => {
                node.failpoint("payments.received");
                let number = log.write(Step::Started(Arc::clone(&request), node.wall())).await??;
                node.failpoint("payments.started_before_capture");
                number
            }
        };
        waiting.borrow_mut().entry(number).or_default().push(request);
        capture(number);
        None
    };
    let captured = async |Captured { number }, _| {
        log.get().uncaptured.get(&number)?;
        log.write(Step::Captured(number)).await??;
        node.failpoint("payments.captured");
        if rules.variant == Variant::KeyElsewhere {
            log.write(Step::Key(number)).await?;
        }
        for request in waiting.borrow_mut().remove(&number).unwrap_or_default() {
            node.respond(&request, DONE);
        }
        node.failpoint("payments.answered_before_post");
        post(number);
        None
    };
    let posted = async |Posted { number }, _| {
        log.get().unposted.get(&number)?;
        log.write(Step::Posted(number)).await.map(drop)
    };
    let oldest = Cell::new([None; 2]);
    let reconcile = async || {
        let Charges { uncaptured, unposted, .. } = &*log.get();
        if rules.variant != Variant::NoReconcile && uncaptured.len() + unposted.len() > 0 {
            node.sometimes("a charge is found unfinished by the reconciler");
            // While the oldest charge is stuck, so are the others. Repeating them all would be a storm of retries.
            let before = oldest.replace([uncaptured, unposted].map(|all| all.first().copied()));
            let count = |all: &BTreeSet<usize>, before| {
                if all.first().copied() == before { PROBES_MAX } else { all.len() }
            };
            uncaptured.iter().take(count(uncaptured, before[0])).copied().for_each(capture);
            unposted.iter().take(count(unposted, before[1])).copied().for_each(post);
        }
    };
    join!(
        node.serve(serve),
        node.on(captured),
        node.on(posted),
        node.every(rules.reconcile, reconcile)
    );
}

enum Book {
    Gateway,
    Ledger,
}

/// An entry and the number of its charge are one record, so each charge is entered once.
struct Entries {
    book: Book,
    numbers: BTreeSet<usize>,
}

impl State for Entries {
    type Record = (usize, Arc<Request>);
    type Outcome = ();

    fn apply(&mut self, (number, charge): Self::Record, node: &Node) {
        if !self.numbers.insert(number) {
            return;
        }
        let (book, account) = match self.book {
            Book::Gateway => ("gateway", "card of"),
            Book::Ledger => ("ledger", "sales to"),
        };
        // Both books have the money that the gateway has captured and owes to the merchant.
        let settlement = ("settlement".into(), amount(&charge));
        let amounts =
            vec![settlement, (format!("{account} {}", charge.key).into(), -amount(&charge))];
        let (entry, operation) = (self.numbers.len() as u64, charge.tag.operation());
        node.note(Fact::Posted { book: book.into(), entry, operation, amounts });
        if let Book::Gateway = self.book {
            node.effect(charge.tag, &charge.key, &amount(&charge).into(), entry);
        }
    }
}

/// Makes an entry durable, unless the book has it.
async fn enter(book: &GroupCommit<'_, Entries>, number: usize, charge: Arc<Request>) -> Option<()> {
    let is_entered = book.get().numbers.contains(&number);
    if is_entered { Some(()) } else { book.write((number, charge)).await }
}

/// An external service: it keeps its contract, but it throttles, and its answer may be lost after the capture.
async fn gateway(node: &Node, _: Rules) {
    let new = Entries { book: Book::Gateway, numbers: BTreeSet::new() };
    let book = GroupCommit::recover(node, new).with_failpoint("gateway.appended");
    let front = Front::with_failpoint("gateway.captured_before_answer");
    node.on(async |Capture { number, charge }, _| {
        let capture = async {
            node.failpoint("gateway.asked");
            enter(&book, number, charge).await
        };
        front.admit(node, capture).await?;
        node.tell(SERVICE, &Captured { number });
        None
    })
    .await;
}

async fn ledger(node: &Node, _: Rules) {
    let new = Entries { book: Book::Ledger, numbers: BTreeSet::new() };
    let book = GroupCommit::recover(node, new).with_failpoint("ledger.appended");
    node.on(async |Post { number, charge }, _| {
        let failing = node.control(FAILURE).and_then(|failure| failure.per_million("share"));
        if failing.is_some_and(|share| node.random(|stream| stream.chance(share))) {
            node.touched(FAILURE, 1);
            return None;
        }
        node.failpoint("ledger.asked");
        enter(&book, number, charge).await?;
        node.failpoint("ledger.posted_before_answer");
        node.tell(SERVICE, &Posted { number });
        None
    })
    .await;
}

#[cfg(test)]
mod tests;
