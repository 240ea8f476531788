//! Read replicas: one node accepts the writes, replicas serve the reads, and sessions read their own writes.
//!
//! ```text
//!   client ── write ─▶ gateway ── Ask ──▶ primary ── fsync ──▶ Replicate 7 ─▶ replica-1, replica-2
//!          ◀── ok ───     ◀── Answer, 7 ──                           the session has seen 7
//!   client ── read ──▶ gateway ── Ask, at least 7 ──▶ replica-2      it has 5: Behind
//!                         ── Ask ──▶ primary ── Answer, 9 ──▶        the session has seen 9
//!          ◀─ value ──
//!   replica-2 ── Pull after 5 ──▶ primary                            at regular intervals
//! ```
//! Replicas always lag, and the question is which clients notice. One position for each session covers all keys
//! and all four session guarantees, because replicas apply writes in the primary's order: a replica that has a
//! write also has everything that its writer had seen.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `gateway` | a replica serves a session only if it has reached the session's position | `random_replica` |
//! | `gateway` | check this even if a session always uses the same replica | `sticky_only` |
//! | `gateway` | reads advance a session's position like writes | `forgets_what_it_read` |
//! | `replica` | apply in the primary's order, and wait for missing writes | `unordered_replication` |
//!
//! # Limits
//! There is no failover: while the primary is down, writes fail, and so do reads of sessions that have seen more
//! than the replicas have. Writes of other sessions may be seen late, by as much as the replicas lag.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_sim::{Cluster, Design, NodeId};

use self::gateway::Gateway;
use self::message::{Message, Peer};
use self::primary::Primary;
use self::replica::Replica;

mod gateway;
mod message;
mod primary;
mod replica;

/// The design of a primary with read replicas and session tokens.
pub struct Replicas;

const INFO: DesignInfo = DesignInfo {
    name: "replicas",
    codes: &["P17", "P31"],
    title: "Read replicas: sessions read from any replica, and never an older state than before",
    doc: "One primary orders all writes and makes them durable; replicas follow it and serve \
          reads. A gateway keeps for each session the position that it has seen: that of its last \
          write, or that of the state from which it last read. A read goes to any replica, which \
          serves it if it has reached this position; otherwise it goes to the primary. Replicas \
          apply writes only in the primary's order, and request those that they have missed.\n\n\
          The guarantees are given to each session: it reads its own writes (RYW), and never an \
          older state than before (MR). All clients see its writes in their order (MW), and after \
          the writes that it had read (WFR). Writes of other sessions may be seen late. The \
          guarantees hold through crashes and restarts of any node, pauses, any clock and any \
          network fault. A gateway that has lost its sessions in a restart sends their next \
          requests to the primary, and ignores answers to requests from before.",
    failpoints: &[NamedDoc::new(
        "primary.committed",
        "the write is durable; no replica or client is notified",
    )],
    messages: &[NamedDoc::new("replication", "writes on their way to a replica")],
    facts: &NamedDoc::all([
        ("effect", "a write is durable at the primary"),
        ("replicated", "a replica has reached a new position"),
    ]),
    situations: &NamedDoc::all([
        ("a replica is behind the session", "The primary serves the read instead."),
        (
            "a write came before the one in front of it",
            "The replica ignores it, and requests both later.",
        ),
    ]),
    functions: &["read", "write"],
    guarantees: &["ASSERT", "LIVE", "MR", "MW", "PHANTOM", "RYW", "WFR"],
    tolerates: crate::crash_recovery!("replica-lag"),
    sources: &[
        "Terry, Demers, Petersen, Spreitzer, Theimer and Welch: Session Guarantees for Weakly Consistent \
         Replicated Data, PDIS 1994",
        "MongoDB: Causal Consistency and Read and Write Concerns",
        "MySQL: WAIT_FOR_EXECUTED_GTID_SET; replica_preserve_commit_order",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A session's token is the position of its last write, like a cookie that is set by POST
        /// and not by GET. A user reads an answer on one replica, and then misses the question on
        /// another.
        ForgetsWhatItRead = "forgets_what_it_read",
        /// A load balancer picks a random replica for every read. A comment that a user has just
        /// written appears, disappears and appears again.
        RandomReplica = "random_replica",
        /// Every session has a replica of its own, so it never reads an older state than before.
        /// Its writes go to the primary, and it may read from its replica before they arrive there.
        StickyOnly = "sticky_only",
        /// A replica applies writes as they arrive, and reports the last position as reached, like
        /// parallel appliers without commit order. It may have the second write of a session and
        /// not the first.
        UnorderedReplication = "unordered_replication",
    }
    parameters {
        /// number of replicas, named replica-1, replica-2 …
        replicas: usize = integer((1, 100), 2).drawn_from(1, 4),
    }
    nodes { "gateway", "primary", "replica" * replicas }
}

const GATEWAY: NodeId = NodeId(0);
const PRIMARY: NodeId = NodeId(1);

impl Design for Replicas {
    type Peer = Peer;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        let variant = Rules::of(cluster).variant;
        let replicas = cluster.servers().skip(2).collect();
        match id {
            GATEWAY => Server::Gateway(Gateway::new(variant, replicas)),
            PRIMARY => Server::Primary(Primary::new(replicas)),
            _ => Server::Replica(Replica::new(variant)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Replicate { .. } => "replication",
            _ => "",
        }
    }

    /// Only the gateway, which has the sessions.
    fn entries(_: &Cluster) -> Vec<NodeId> {
        vec![GATEWAY]
    }
}

wrack_sim::nodes! {
    /// A node of the design.
    pub enum Server: Message {
        /// Keeps the sessions.
        Gateway(Gateway),
        /// Accepts the writes.
        Primary(Primary),
        /// Serves reads.
        Replica(Replica),
    }
}

#[cfg(test)]
mod tests;
