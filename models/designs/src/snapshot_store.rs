//! Snapshot store: transactions read a snapshot of the past, and commit if it is still current.
//!
//! ```text
//!   client ── txn ──▶ gateway ── Begin ─────────────────▶ store
//!                        │    ◀── Began(7) ──               last commit: 7
//!                        │    ── Read at 7 ─────────────▶   versions: x = 4 (3), 5 (7); y = 1 (6) …
//!                     executes: r x 5, w y 2
//!                        │    ── Commit(7, reads x, writes y) ──▶ compares, writes and syncs in one step
//!          ◀─── ok ───   │    ◀───────── Done ─────────       y = 2 (8)
//!                        │    ◀── Conflict ── x or y has changed since 7: start again
//! ```
//! Readers neither wait nor block other transactions: a snapshot is the number of a commit, and the versions
//! as of that commit never change. Conflicts appear only at the commit. Two transactions may read the same
//! snapshot, and each may write what the other has read. Each is correct alone, but together they violate a
//! condition that both have checked (write skew). Snapshot isolation compares only what is written, so it does
//! not detect that.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `store` | reject a transaction that would overwrite a newer version | `last_writer_wins` |
//! | `store` | reject a transaction that has read an outdated version | `write_skew` |
//! | `gateway` | read the latest snapshot | `cached_snapshot` |
//!
//! # Limits
//! Versions are never deleted, and there are no predicates: a transaction names its objects. The store is a
//! single point of failure: it must return before the design can continue.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::SECOND;
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::gateway::Gateway;
use self::message::{Message, Peer};
use crate::named;

mod gateway;
mod message;
mod store;

/// The design of the snapshot store.
pub struct SnapshotStore;

const INFO: DesignInfo = DesignInfo {
    name: "snapshot-store",
    title: "Snapshot store: transactions read a snapshot, and commit if it is still current",
    doc: "A store keeps every version of every object, numbered by commits. A gateway requests the \
          number of the last commit, and reads all objects of a transaction as of that commit. It \
          executes the transaction by itself, and asks the store to commit it. The store rejects \
          it if another transaction has committed since, and has changed what this one writes \
          (first committer wins) or has read (validation). The gateway then starts again. \
          Transactions that only read are never rejected. Retried transactions are recognised by \
          their key, which is in the record of their commit.\n\n\
          The guarantees: transactions are strictly serializable (SSER), and so serializable (SER) \
          and snapshot isolated (SI). Each broken variant violates another one of these levels. \
          They hold through crashes and restarts of any node, pauses, clocks that step or drift, \
          and any network fault. The disk must keep what it synced.",
    failpoints: &NamedDoc::all([
        ("gateway.received", "a transaction has arrived; nothing is read"),
        ("gateway.before_commit", "it is executed on its snapshot; the store has not received it"),
        ("store.committed", "the commit is durable; no gateway or client is notified"),
    ]),
    facts: &NamedDoc::all([
        ("acknowledged", "the store confirmed the commit of a transaction"),
        ("effect", "a transaction is committed"),
    ]),
    situations: &NamedDoc::all([
        ("a commit meets a newer version", "It is rejected, and starts again."),
        ("a retried transaction is recognised", "The store has committed it before."),
        ("a transaction met too many conflicts", "The gateway gives up."),
    ]),
    functions: &["txn"],
    guarantees: &["ASSERT", "DUP", "LIVE", "SER", "SI", "SSER"],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Berenson et al.: A Critique of ANSI SQL Isolation Levels, SIGMOD 1995",
        "Kung, Robinson: On Optimistic Methods for Concurrency Control, TODS 1981",
        "Fekete et al.: Making Snapshot Isolation Serializable, TODS 2005",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// For transactions that only read, a gateway reuses the last snapshot that it received,
        /// for the time `cached`. Commits that clients already know of may be missing in it.
        /// Transactions are still serializable, but not in the order of real time.
        CachedSnapshot = "cached_snapshot",
        /// The store commits every transaction. If two transactions read the same version and both
        /// write the next one, the second overwrites the first. This is a lost update, which
        /// snapshot isolation forbids.
        LastWriterWins = "last_writer_wins",
        /// The store compares only what is written. Two doctors check who else is on call, see each
        /// other, and both go home: each has changed one row, and no row was changed twice. This is
        /// plain snapshot isolation, which many databases call serializable.
        WriteSkew = "write_skew",
    }
    parameters {
        /// number of gateways, named gateway-1, gateway-2 …
        gateways: usize = integer((1, 100), 3).drawn_from(1, 4),
        /// number of conflicts after which a gateway gives up on a transaction
        conflicts: usize = integer((0, 1_000), 20).drawn_from(5, 20),
        /// how long the variant `cached_snapshot` reuses a snapshot
        cached: u64 = duration(SECOND),
    }
    nodes { "gateway" * gateways, "store" }
}

impl Design for SnapshotStore {
    type Peer = Peer;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        let (rules, store) = (Rules::of(cluster), named(cluster, "store"));
        match id == store {
            true => Server::Store(Flow::new(move |cx| store::store(cx, rules.variant))),
            false => Server::Gateway(Gateway { store, rules, cached: None }),
        }
    }

    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().take(Rules::of(cluster).gateways).collect()
    }
}

wrack_sim::nodes! {
    /// A node of the design.
    pub enum Server: Message {
        /// A gateway.
        Gateway(Gateway),
        /// The store.
        Store(Flow<Message>),
    }
}

#[cfg(test)]
mod tests;
