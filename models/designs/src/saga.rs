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

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod message;
mod orchestrator;
mod service;

/// The saga as a design.
pub struct Saga;

const INFO: DesignInfo = DesignInfo {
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
          told (SAGA, CONS), and none is booked twice (DUP) or forgotten (MISS). They hold through \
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
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Garcia-Molina and Salem: Sagas, SIGMOD 1987",
        "Helland: Life beyond Distributed Transactions, CIDR 2007",
        "Apache Seata: TCC Mode (idempotence, empty rollback, hanging)",
    ],
    ..Rules::INFO
};

declare_rules! {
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
        /// seats and rooms for each trip; the same as that of the workload
        stock: i64 = integer((0, 1_000_000), 10),
        /// cars for each trip; if there are fewer than seats, trips fail at the last step
        cars: i64 = integer((0, 1_000_000), 5),
        /// how long a trip may take before the orchestrator cancels it
        patience: u64 = duration(SECOND).drawn_from(100 * MILLISECOND as i64, SECOND as i64),
    }
    nodes { "orchestrator", "flight", "hotel", "car" }
}

const ORCHESTRATOR: NodeId = NodeId(0);
/// The services, in the order of the steps.
const SERVICES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

impl Design for Saga {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        let (name, pieces) = match id {
            ORCHESTRATOR => return Flow::new(move |cx| orchestrator::orchestrator(cx, rules)),
            NodeId(1) => ("flight", rules.stock),
            NodeId(2) => ("hotel", rules.stock),
            _ => ("car", rules.cars),
        };
        Flow::new(move |cx| service::service(cx, name, pieces, rules.variant))
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Book(_) | Peer::Booked(..) => "book",
            Peer::Cancel(_) | Peer::Cancelled(_) => "cancel",
        }
    }

    fn entries(_: &Cluster) -> Vec<NodeId> {
        vec![ORCHESTRATOR]
    }
}

#[cfg(test)]
mod tests;
