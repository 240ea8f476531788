//! Optimistic lock: any service may write, but only if the value is unchanged since its read.
//!
//! ```text
//!   client ── increment ──▶ service ── Get ──▶ store
//!                              │    ◀── Got(5, version 7) ──
//!                           computes 6
//!                              │    ── Put(6, if version 7) ──▶ compares, writes and syncs in one step
//!          ◀────── ok ──────   │    ◀───────── Stored ─────────
//!                              │    ◀── Conflict(8, version 9) ── another write came first: recompute
//! ```
//! Conflicts are rare in most systems, so services take no lock. An `UPDATE … WHERE version = 7`,
//! an `If-Match` header and a Kubernetes resource version work like this. The store must compare
//! the version within the write, not before it.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `service` | send the version from which the value was computed | `blind_rmw` |
//! | `store` | compare and write in one step | `check_then_write` |
//! | `store` | store a write and its response in one record | a retry is rejected because of its own first attempt |
//!
//! # What it does not do
//! Under contention most of the work is repeated, and a request may fail many times in a row. After
//! too many conflicts, the service returns it to its client. The store is a single point of
//! failure: the design makes no progress until the store is back.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};
use self::service::Service;
use crate::named;

mod message;
mod service;
mod store;

/// The optimistic lock as a design.
pub struct OptimisticLock;

const INFO: DesignInfo = DesignInfo {
    name: "optimistic-lock",
    codes: &["P02"],
    title: "Optimistic lock: a write succeeds only if the value is unchanged since its read",
    doc: "Any number of services read a value with its version, compute the next value, and send \
          it to the store. The store accepts it only if the key still has that version. It \
          processes one message at a time, and compares and writes in one step. If it rejects a \
          value that was computed from an older version, the service recomputes from the current \
          value. Services are stateless. The store recognises retried commands by their \
          idempotency key, which is in the same record as the effect. So a retry is not rejected \
          because of its own first attempt.\n\n\
          The promise: operations are linearizable, no update overwrites another, no acknowledged \
          write is lost, and no command takes effect twice. This holds through crashes and \
          restarts of any node, pauses, clocks that step or drift, and any network faults. It \
          needs a disk that keeps synced data. The metric `conflicts` counts the writes that met a \
          newer version: those that the store rejected and those that overwrote it.",
    failpoints: &NamedDoc::all([
        ("service.received", "a command has arrived; nothing is read yet"),
        ("service.before_put", "the next value is computed; the store does not have it yet"),
        ("store.compared", "the version is unchanged; nothing is written yet"),
        ("store.written", "the write is durable; no node has a response yet"),
    ]),
    facts: &NamedDoc::all([
        ("acknowledged", "the store acknowledged a write"),
        (
            "compared",
            "the store compared the version on which a write was based with the current one",
        ),
        ("effect", "a command took effect in the store"),
        ("recovered", "the restarted store found these writes on its log"),
    ]),
    situations: &NamedDoc::all([
        (
            "a request met too many conflicts",
            "The service returns it to its client with an unknown outcome.",
        ),
        ("a retried command is recognised", "The store has already applied it."),
        ("a write meets a newer version", "The store rejects it."),
    ]),
    functions: wrack_design_kit::FUNCTIONS,
    guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM"],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Kung and Robinson: On Optimistic Methods for Concurrency Control, TODS 1981",
        "Herlihy: Wait-Free Synchronization, TOPLAS 1991 (compare-and-swap)",
        "Berenson et al.: A Critique of ANSI SQL Isolation Levels, SIGMOD 1995 (lost update)",
        "RFC 9110, section 13.1.1 (If-Match)",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// The service writes the computed value without checking the version: read, modify, write,
        /// like an object mapper that saves a whole row. Of two concurrent updates one is lost,
        /// although both are acknowledged.
        BlindRmw = "blind_rmw",
        /// The service checks that the version is still the same, and then writes without a
        /// condition. Another write can come between the two steps: a SELECT of the version,
        /// followed by an UPDATE without it in its WHERE clause.
        CheckThenWrite = "check_then_write",
    }
    parameters {
        /// number of services, named service-1, service-2 …
        services: usize = integer((1, 100), 3).drawn_from(2, 5),
        /// how many conflicts a request may have before the service returns it to its client
        conflicts: usize = integer((0, 1_000), 20),
    }
    nodes { "service" * services, "store" }
}

impl Design for OptimisticLock {
    type Peer = Peer;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        let store = named(cluster, "store");
        match id == store {
            true => Server::Store(Flow::new(store::store)),
            false => Server::Service(Service { store, rules: Rules::of(cluster) }),
        }
    }

    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().take(Rules::of(cluster).services).collect()
    }
}

wrack_sim::nodes! {
    /// A node of the design.
    pub enum Server: Message {
        /// A service.
        Service(Service),
        /// The store.
        Store(Flow<Message>),
    }
}

#[cfg(test)]
mod tests;
