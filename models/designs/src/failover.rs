//! Failover: a primary streams its log to replicas, and a monitor promotes one of them when the primary is gone.
//!
//! ```text
//!   client ── write ──▶ db-1 (primary) ── Stream ──▶ db-2, db-3        on two of three disks: committed
//!          ◀── ok ───        │         ◀─ Joined ──
//!   monitor ── Lead 1 ──▶ db-1                                          the health check, no answer for a second
//!           ── Fence 2 ─▶ db-2, db-3 ── Joined 2, their last entries ─▶ monitor
//!           ── Lead 2 ──▶ db-2                                          the most advanced one
//!                         db-1 ◀── Stream ── db-2                       rejoins, and discards what it alone had
//! ```
//! This is semi-synchronous replication with an external monitor, as many companies run MySQL or PostgreSQL. A monitor
//! cannot distinguish a primary that has failed from one that is slow or cut off. So each promotion begins a new epoch,
//! and the databases that join it refuse the earlier primary.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `database` | answer a write once a majority has it on disk | `async_failover` |
//! | `database` | wait for this majority, however long it takes | `falls_back_to_async` |
//! | `database` | only the primary answers, also reads | `replica_as_authority` |
//! | `monitor` | reports and other long queries go to a replica | `analytics_on_primary` |
//! | `monitor` | a majority joins the new epoch before another node leads | two primaries accept writes |
//! | `database` | store a command and its idempotency key in one entry | retries take effect twice |
//!
//! The scenarios `network-maintenance`, `permission-from-a-replica` and `primary-cut-off` also run on Redis or
//! PostgreSQL, and show there what the variants do here.
//!
//! # Limits
//! The monitor is a single point of failure for failovers, not for data: without it, the last primary continues. Reads
//! cost as much as writes. Read replicas for sessions are a design of their own, `replicas`.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod database;
mod log;
mod message;
mod monitor;
mod primary;
mod state;

/// The design of a primary whose replicas take over.
pub struct Failover;

const INFO: DesignInfo = DesignInfo {
    name: "failover",
    codes: &["P17"],
    title: "Failover: replicas follow a primary, and one of them replaces it",
    doc: "A primary writes all requests into its log and streams the log to its replicas. It answers \
          a request once a majority of the databases has it on disk (semi-synchronous replication). \
          A monitor checks the health of the primary. If there is no answer for the time `patience`, \
          the monitor begins a new epoch, makes a majority join it, and promotes the most advanced of \
          these databases. They refuse the former primary from then on. When it is back, it follows \
          the new one, and discards the entries that only its own log has. At regular intervals a \
          report reads all rows of one replica, which does nothing else meanwhile.\n\n\
          The guarantees: clients see a single state machine (linearizability), no acknowledged \
          command is lost, no command takes effect twice, and no update overwrites another. They hold \
          through crashes and restarts of any node, pauses of any length, clocks that step or drift, \
          and any network fault, also if the monitor is wrong about the primary. Disks must keep what \
          they synced.",
    roles: &["leader", "follower"],
    failpoints: &NamedDoc::all([
        ("database.synced", "the log is durable; no other node is notified"),
        ("primary.committed", "a majority has the entries; no client has an answer"),
    ]),
    messages: &[NamedDoc::new("replication", "the log on its way to a replica")],
    facts: &NamedDoc::all([
        ("effect", "a command took effect"),
        ("replicated", "a database has applied all entries up to a position"),
    ]),
    situations: &NamedDoc::all([
        (
            "a former primary discards what was never acknowledged",
            "Its log has entries that the log of the new primary does not have.",
        ),
        ("a retried command is recognised", "It is in the log twice, and takes effect once."),
        ("the primary is gone", "It has not answered the monitor for the time `patience`."),
    ]),
    functions: wrack_design_kit::FUNCTIONS,
    guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM"],
    tolerates: crate::crash_recovery!("replica-lag"),
    sources: &[
        "MySQL: Semisynchronous Replication; PostgreSQL: Log-Shipping Standby Servers, pg_rewind",
        "Apache Kafka, KIP-101: leader epochs in place of high watermarks for truncation",
        "Oki and Liskov: Viewstamped Replication, PODC 1988",
        "GitHub: October 21 post-incident analysis, 2018; GitHub availability this week, 2012",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// Reports run on the primary, because its data are always current. It is too busy to
        /// answer the health check and is replaced. The report starts again on the next primary,
        /// which is replaced, too. At GitHub in September 2012, the load of a schema change moved
        /// from one MySQL server to the other in this way.
        AnalyticsOnPrimary = "analytics_on_primary",
        /// The primary answers once a write is on its own disk, and replicas follow later. If it
        /// fails, the best replica lacks the last writes, and they are lost. This is the default of
        /// MySQL, PostgreSQL and Redis. GitHub's failover of October 2018 left such writes behind.
        AsyncFailover = "async_failover",
        /// If no replica reports for a second, the primary continues alone, to stay available. But
        /// a primary that is cut off has already been replaced, so there are two. MySQL's
        /// semi-synchronous replication does this after `rpl_semi_sync_source_timeout`, by default
        /// ten seconds.
        FallsBackToAsync = "falls_back_to_async",
        /// Replicas answer reads from their own copy, to relieve the primary. An application that
        /// reads a balance or a permission there decides by a value that was replaced long ago. So
        /// do applications that use secondaries of MongoDB or hot standbys of PostgreSQL for such
        /// reads.
        ReplicaAsAuthority = "replica_as_authority",
    }
    parameters {
        /// number of databases, named db-1, db-2 …
        databases: usize = integer((3, 99), 3).drawn_from(3, 5),
        /// time without an answer after which the monitor replaces the primary
        patience: u64 = duration(SECOND).drawn_from(500 * MILLISECOND as i64, SECOND as i64),
        /// time that a report takes, every five seconds; 0s for no reports
        report: u64 = duration(2 * SECOND).drawn_from(0, 2 * SECOND as i64),
    }
    nodes { "db" * databases, "monitor" }
}

impl Rules {
    fn database_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.databases as u16).map(NodeId)
    }
}

impl Design for Failover {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        match id.index() < rules.databases {
            true => Flow::new(move |cx| database::database(cx, rules)),
            false => Flow::new(move |cx| monitor::monitor(cx, rules)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Stream { .. } => "replication",
            _ => "",
        }
    }

    /// Clients talk to the databases only.
    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        Rules::of(cluster).database_ids().collect()
    }
}

#[cfg(test)]
mod tests;
