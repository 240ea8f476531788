//! Saga: a trip is booked at three services, or all of its steps are undone.
//!
//! ```text
//!   client ── buy 2 ──▶ orchestrator { booking } fsync
//!                          │ ── Book ──▶ flight ── booked ──▶ hotel ── booked ──▶ car
//!                          │                                                       │ no car left
//!          ◀── false ──    │ { undoing } fsync
//!                          │ ── Cancel ──▶ car ── cancelled ──▶ hotel ── cancelled ──▶ flight
//!                          │ { cancelled }
//! ```
//! The services belong to different companies, which hold no locks for each other. So each step takes effect at once, and
//! is undone by another step if a later one fails. In between everybody can see half of a trip. What counts is that it
//! does not stay like that.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `orchestrator` | the decision to undo is durable, and its steps are repeated after a crash | `lossy_compensation` |
//! | `service` | a cancelled step can never be booked again | `non_commutative` |
//! | `service` | recognise a step by the order, so that it can be repeated | a trip is booked twice |
//! | `orchestrator` | cancel all steps, also those without an answer | a booking that nobody knows |
//!
//! # Limits
//! Steps are visible before the saga ends: there is no isolation. Every step can be undone, and undoing it never fails for
//! good. The orchestrator is one node with a disk, and never forgets an order.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Group, GroupCommit, MILLISECOND, Node, SECOND, State, calls, crash_recovery, design, is_read,
    join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::{Idempotency, Reply, Request};

design! {
    pub struct Saga = DesignInfo {
        name: "saga",
        codes: &["P27"],
        title: "Saga: book a flight, a hotel and a car, or cancel what was booked",
        doc: "An orchestrator books a trip at three services, one after the other. If one of them \
              refuses, or does not answer within `patience`, the orchestrator cancels all steps in \
              reverse order, also those without an answer. It logs when a trip begins, when \
              it decides to cancel, and when everything is done. After a crash it continues from its \
              log, and repeats steps. The services recognise a step by its order, and remember \
              cancelled ones, so that a late request cannot book them.\n\n\
              The guarantees: each trip ends with all steps booked or all cancelled, as its client was \
              told (all-or-nothing, conservation), and none is booked twice (no-duplicate-effects) \
              or forgotten (no-missing-effects). They hold through \
              crashes and restarts of any node, pauses, any clock and any network fault. Disks must \
              keep what they synced. While a trip is being booked, others see a part of it.",
        failpoints: &NamedDoc::all([
            ("orchestrator.began", "the trip is logged; nothing is booked"),
            ("orchestrator.undoing", "the decision to cancel is durable; nothing is cancelled"),
            ("orchestrator.undone_one", "one step is cancelled, and others are not"),
            ("service.written", "a step is booked or cancelled; the orchestrator does not know it"),
        ]),
        messages: &NamedDoc::all([
            ("book", "steps, and their results"),
            ("cancel", "compensations, and their acknowledgements"),
        ]),
        facts: &NamedDoc::all([
            ("effect", "all steps of a trip are booked"),
            ("posted", "a service booked or cancelled its step"),
            ("queued", "a trip has begun"),
            ("taken", "all steps of a trip are booked, or all are cancelled"),
        ]),
        situations: &NamedDoc::all([
            ("a service refuses a step", "It has nothing left, so the trip is cancelled."),
            ("a service takes too long", "The orchestrator cancels without knowing what happened."),
            (
                "a service cancels a step that it does not know",
                "The request was never sent, or it is still on its way.",
            ),
            ("an orchestrator that comes back continues to cancel", "It crashed in the middle."),
        ]),
        functions: &["buy", "read"],
        guarantees: &["ASSERT", "CONS", "DUP", "LIVE", "MISS", "SAGA"],
        tolerates: crash_recovery!(),
        sources: &[
            "Garcia-Molina and Salem: Sagas, SIGMOD 1987",
            "Helland: Life beyond Distributed Transactions, CIDR 2007",
            "Apache Seata: TCC Mode (idempotence, empty rollback, hanging)",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// The order is marked as cancelled, and then a list in memory is cancelled step by step. A
        /// deployment restarts the orchestrator in between. The same happens to listeners that
        /// Spring calls after a commit, unless a registry stores their events.
        LossyCompensation = "lossy_compensation",
        /// A service acknowledges the cancellation of a step that it does not know, and forgets it.
        /// The request that was cancelled is still on its way, arrives later and books. Seata, a
        /// framework for such transactions, calls this a hanging branch.
        NonCommutative = "non_commutative",
    }
    parameters {
        /// seats and rooms for each trip; must match the workload's value
        stock: i64 = integer((0, 1_000_000), 10),
        /// cars for each trip; if there are fewer than seats, trips fail at the last step
        cars: i64 = integer((0, 1_000_000), 5),
        /// how long a trip may take before the orchestrator cancels it
        patience: u64 = duration(SECOND).drawn_from(100 * MILLISECOND as i64, SECOND as i64),
    }
    nodes {
        ORCHESTRATOR = "orchestrator" => orchestrator,
        FLIGHT = "flight" => service,
        HOTEL = "hotel" => service,
        CAR = "car" => service,
    }
    clients = ORCHESTRATOR;
    call_timeout_ns = None;
}

calls! {
    /// Returns whether the step is booked.
    Book { order: Arc<Request> } -> bool;
    /// Afterwards the step is not booked, and never will be.
    Cancel { order: Arc<Request> } -> ();
}

const STEPS: [Group; 3] = [FLIGHT, HOTEL, CAR];
/// The interval at which a call or a write is repeated.
const REPEAT_NS: u64 = 100 * MILLISECOND;
/// How many trips are cancelled side by side.
const CANCELLATIONS_MAX: usize = 100;
/// The queue in the facts `queued` and `taken`.
const QUEUE: SmolStr = SmolStr::new_static("trips");

fn trip(order: &Request) -> Idempotency {
    order.idempotency.expect("`serve` gives each request a key")
}

fn pieces(order: &Request) -> i64 {
    order.argument.as_integer().unwrap_or(0)
}

/// The log has the direction of a trip, and not its steps. They can be repeated, so a restart begins them again.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Phase {
    Booking,
    Booked,
    Undoing,
    Cancelled,
}

#[derive(Default)]
struct Trips {
    phases: BTreeMap<Idempotency, Phase>,
    booking: BTreeMap<Idempotency, Arc<Request>>,
    undoing: BTreeMap<Idempotency, Arc<Request>>,
    /// The pieces of each item in booked trips.
    sold: BTreeMap<SmolStr, i64>,
    booked: u64,
}

impl State for Trips {
    type Record = (Arc<Request>, Phase);
    /// Whether the record is new.
    type Outcome = bool;

    fn apply(&mut self, (order, phase): Self::Record, node: &Node) -> bool {
        let (trip, operation) = (trip(&order), order.tag.operation());
        if phase == Phase::Booking && self.phases.contains_key(&trip) {
            return false;
        }
        self.phases.insert(trip, phase);
        self.booking.remove(&trip);
        self.undoing.remove(&trip);
        match phase {
            Phase::Booking => {
                node.note(Fact::Queued { queue: QUEUE, operation });
                self.booking.insert(trip, order);
            }
            Phase::Booked => {
                self.booked += 1;
                *self.sold.entry(order.key.clone()).or_default() += pieces(&order);
                node.note(Fact::Taken { queue: QUEUE, operation });
                node.effect(order.tag, &order.key, &order.argument, self.booked);
            }
            Phase::Undoing => _ = self.undoing.insert(trip, order),
            Phase::Cancelled => node.note(Fact::Taken { queue: QUEUE, operation }),
        }
        true
    }
}

struct Orchestrator<'a> {
    node: &'a Node,
    rules: Rules,
    trips: GroupCommit<'a, Trips>,
}

async fn orchestrator(node: &Node, rules: Rules) {
    let this = Orchestrator { node, rules, trips: GroupCommit::recover(node, Trips::default()) };
    for order in this.undoing() {
        node.sometimes("an orchestrator that comes back continues to cancel");
        if rules.variant == Variant::LossyCompensation {
            this.trips.write_unsynced((order, Phase::Cancelled));
        }
    }
    let interrupted = Vec::from_iter(this.trips.get().booking.values().cloned());
    let cancel_all = async {
        loop {
            node.until(|| !this.trips.get().undoing.is_empty()).await;
            let orders = this.undoing();
            let workers = orders.len().min(CANCELLATIONS_MAX);
            node.share(orders, workers, async |order| this.cancel(order).await).await;
        }
    };
    join!(
        node.serve(async |request| this.serve(request).await),
        node.share(&interrupted, interrupted.len(), async |order| this.book(order).await),
        cancel_all,
    );
}

impl Orchestrator<'_> {
    fn undoing(&self) -> Vec<Arc<Request>> {
        self.trips.get().undoing.values().cloned().collect()
    }

    async fn serve(&self, order: Arc<Request>) -> Option<Reply> {
        if is_read(&order.function) {
            let sold = self.trips.get().sold.get(&order.key).copied().unwrap_or(0);
            return Some(Reply::Ok((self.rules.cars - sold).into()));
        }
        if pieces(&order) < 1 {
            return Some(Reply::Fail("an order needs a positive number".into()));
        }
        let known = self.trips.get().phases.get(&trip(&order)).copied();
        if let Some(phase) = known {
            return (phase != Phase::Booking).then(|| Reply::Ok((phase == Phase::Booked).into()));
        }
        if self.trips.write((Arc::clone(&order), Phase::Booking)).await? {
            self.node.failpoint("orchestrator.began");
            self.book(&order).await;
        }
        None
    }

    /// Books all steps or decides to cancel, and tells the client which.
    async fn book(&self, order: &Arc<Request>) {
        let node = self.node;
        let steps = async {
            for service in STEPS {
                if !node.insist_every(REPEAT_NS, service, Book { order: Arc::clone(order) }).await {
                    node.sometimes("a service refuses a step");
                    return false;
                }
            }
            true
        };
        let is_booked = node.within(self.rules.patience, steps).await.unwrap_or_else(|| {
            node.sometimes("a service takes too long");
            false
        });
        self.log(order, if is_booked { Phase::Booked } else { Phase::Undoing }).await;
        node.respond(order, Reply::Ok(is_booked.into()));
        if !is_booked {
            node.failpoint("orchestrator.undoing");
        }
    }

    async fn cancel(&self, order: Arc<Request>) {
        for (earlier_steps, service) in STEPS.into_iter().enumerate().rev() {
            self.node.insist_every(REPEAT_NS, service, Cancel { order: Arc::clone(&order) }).await;
            if earlier_steps > 0 {
                self.node.failpoint("orchestrator.undone_one");
            }
        }
        self.log(&order, Phase::Cancelled).await;
    }

    /// Writes until the disk accepts it.
    async fn log(&self, order: &Arc<Request>, phase: Phase) {
        while self.trips.write((Arc::clone(order), phase)).await.is_none() {
            self.node.sleep(REPEAT_NS).await;
        }
    }
}

/// The steps of one service.
struct Steps {
    name: &'static str,
    stock: i64,
    /// Whether each known step is booked. A cancellation that comes first is kept, too: its step may be on the way.
    known: BTreeMap<Idempotency, bool>,
    /// The booked pieces of each item.
    taken: BTreeMap<SmolStr, i64>,
    entries: u64,
}

impl State for Steps {
    /// An order, and whether to book or to cancel it.
    type Record = (Arc<Request>, bool);
    type Outcome = ();

    fn apply(&mut self, (order, books): Self::Record, node: &Node) {
        let taken = self.taken.entry(order.key.clone()).or_default();
        let before = self.known.get(&trip(&order)).copied();
        let is_booked = books && before.unwrap_or(*taken + pieces(&order) <= self.stock);
        self.known.insert(trip(&order), is_booked);
        let change = pieces(&order) * (i64::from(is_booked) - i64::from(before == Some(true)));
        *taken += change;
        self.entries += 1;
        if change != 0 {
            let (book, operation) = (SmolStr::new_static(self.name), order.tag.operation());
            let own = format!("{book} for {}", order.key).into();
            let amounts = vec![(format!("booked {}", order.key).into(), change), (own, -change)];
            node.note(Fact::Posted { book, entry: self.entries, operation, amounts });
        }
    }
}

async fn service(node: &Node, rules: Rules) {
    let services = [("flight", rules.stock), ("hotel", rules.stock), ("car", rules.cars)];
    let (name, stock) = services[node.id().index() - 1];
    let (known, taken) = Default::default();
    let steps = GroupCommit::recover(node, Steps { name, stock, known, taken, entries: 0 });
    let is_booked = |order: &Request| steps.get().known.get(&trip(order)).copied();
    let write = async |order, books| {
        steps.write((order, books)).await.map(|()| node.failpoint("service.written"))
    };
    join!(
        node.on(async |Book { order }, _| {
            if is_booked(&order).is_none() {
                write(Arc::clone(&order), true).await?;
            }
            is_booked(&order)
        }),
        node.on(async |Cancel { order }, _| {
            let before = is_booked(&order);
            if before.is_none() {
                node.sometimes("a service cancels a step that it does not know");
            }
            if before.unwrap_or(rules.variant != Variant::NonCommutative) {
                write(order, false).await?;
            }
            Some(())
        }),
    );
}

#[cfg(test)]
mod tests;
