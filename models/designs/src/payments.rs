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
//! | `book` | store a charge's number and its entry in one record | the gateway would charge twice |
//!
//! # What it does not do
//! There are no refunds, partial captures or declined cards: every charge ends captured and booked.
//! The service never deletes a key. A production service deletes the keys that no client can still
//! send. The reconciler finds unfinished charges in the service's own log, and does not read the
//! gateway's statement.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod book;
mod gateway;
mod ledger;
mod message;
mod service;

/// Payments as a design.
pub struct Payments;

const INFO: DesignInfo = DesignInfo {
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
        (
            "payments.started_before_capture",
            "the charge is durable; the gateway has no request yet",
        ),
        ("gateway.asked", "a charge has arrived at the gateway; it is not entered yet"),
        ("gateway.appended", "entries are on the gateway's log, not yet synced"),
        (
            "gateway.captured_before_answer",
            "the money is captured; the service has no response yet",
        ),
        ("payments.captured", "the service has logged the capture; the client has no response yet"),
        (
            "payments.answered_before_post",
            "the client has its response; the ledger does not have the charge yet",
        ),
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
    tolerates: crate::crash_recovery!("downstream-failure", "external-api"),
    sources: &[
        "Leach: Implementing Stripe-like Idempotency Keys in Postgres, 2017",
        "Helland: Life beyond Distributed Transactions, CIDR 2007",
        "Helland: Idempotence Is Not a Medical Condition, CACM 2012",
        "Pacioli: Summa de arithmetica, 1494 (double entry)",
    ],
    ..Rules::INFO
};

declare_rules! {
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
    nodes { "payments", "gateway", "ledger" }
}

const SERVICE: NodeId = NodeId(0);
const GATEWAY: NodeId = NodeId(1);
const LEDGER: NodeId = NodeId(2);

impl Design for Payments {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        match id {
            GATEWAY => Flow::new(gateway::gateway),
            LEDGER => Flow::new(ledger::ledger),
            _ => Flow::new(move |cx| service::service(cx, rules)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Capture(_) | Peer::Captured { .. } | Peer::Throttled { .. } => "capture",
            Peer::Post(_) | Peer::Posted { .. } => "post",
        }
    }

    fn entries(_: &Cluster) -> Vec<NodeId> {
        vec![SERVICE]
    }
}

#[cfg(test)]
mod tests;
