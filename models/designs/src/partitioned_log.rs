//! Partitioned log: events in order per key, for a group of consumers that share the work.
//!
//! ```text
//!   client ── add ──▶ service ── Append(hash of the key) ──▶ log ── fsync      partition 0: a1 a2 c1
//!          ◀───────────────── ok ─────────────────────────    │                partition 1: b1 b2 b3
//!                     consumer ── Fetch ──▶ log               │
//!                              ◀── a1 a2 c1 ──────────────────┘                one consumer per partition
//!                              ── Apply ──▶ database { effects, offset } fsync
//!                              ── Commit(offset) ──▶ log
//!   client ── read ─▶ service ── Read ──▶ database                             lacks the events in flight
//! ```
//! A queue with one order has one reader. To allow several readers, the log is split into
//! partitions, each with its own order. Events that must stay in order have the same key, which
//! chooses their partition. A new owner of a partition starts after the last committed offset,
//! which is never ahead of the completed work.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `service` | the key chooses the partition | `random_partition` |
//! | `consumer` | process the events, then commit the offset | `commit_first` |
//! | `database` | store effects and offset in one record, and process each offset once | `no_dedupe` |
//! | `log` | keep an event until it is committed | `short_retention` |
//! | `log` | recognise an event that a client retries | retries take effect twice |
//!
//! # What it does not do
//! The log is one node with a disk, while production logs are replicated (see `raft`). They also
//! keep events after they were read, for other groups and for replay; here there is only one group.
//! The log accepts commits of a consumer that it has removed from the group, because they are
//! correct: the events are processed.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod consumer;
mod database;
mod log;
mod message;
mod service;

/// The partitioned log as a design.
pub struct PartitionedLog;

const INFO: DesignInfo = DesignInfo {
    name: "partitioned-log",
    codes: &["P10"],
    title: "Partitioned log: events in order per key, for consumers that share the work",
    doc: "A service appends the clients' commands to a log like Kafka's, and the key chooses the \
          partition. A group of consumers shares the partitions. A consumer is a member of the \
          group while it fetches events, and loses its partitions when it has not done so for the \
          duration `session`. A consumer fetches events, sends them to the database, which applies \
          them, and then commits its offset to the log. The database keeps the offset of each \
          partition in the same record as the effects, and ignores events that it has already \
          applied.\n\n\
          The promise: every acknowledged event takes effect exactly once, soon, and in the order \
          of its key (ORD), however often partitions move between consumers. This holds through \
          crashes and restarts of any node, pauses of any length, clocks that step or drift, and \
          any network faults. It needs disks that keep synced data. Reads come from the database, \
          which lacks the events that are still in flight, so clients may read values from before \
          their latest writes.",
    failpoints: &NamedDoc::all([
        ("log.appended", "events are on the log, not yet synced"),
        ("log.synced", "events are durable; no client or consumer has a response yet"),
        ("consumer.fetched", "a consumer has events; it has not processed them yet"),
        (
            "consumer.halfway",
            "the events are processed; their offset is not committed yet (`commit_first`: the \
             reverse)",
        ),
        ("database.appended", "effects are on the database's log, not yet synced"),
        ("database.synced", "effects are durable; the consumer has no confirmation yet"),
    ]),
    messages: &NamedDoc::all([
        ("append", "events for the log"),
        ("read", "clients' reads for the database"),
        ("fetch", "a consumer's request for events, and the response"),
        ("apply", "events for the database, and its confirmation"),
        ("commit", "a consumer's offset, and the log's confirmation"),
    ]),
    facts: &NamedDoc::all([
        ("effect", "the database applied an event"),
        ("queued", "an event is durable in the log"),
        ("taken", "an event is committed, so no consumer needs it any more"),
    ]),
    situations: &NamedDoc::all([
        ("a partition changes hands", "A consumer joined or left the group."),
        ("an event comes again and is recognised", "The database has already applied it."),
    ]),
    functions: &["read", "add"],
    guarantees: &["ASSERT", "DUP", "LIVE", "LOST", "MISS", "ORD", "PHANTOM"],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Kreps, Narkhede, Rao: Kafka: a Distributed Messaging System for Log Processing, NetDB 2011",
        "Wang et al.: Consistency and Completeness: Rethinking Distributed Stream Processing in Apache \
         Kafka, SIGMOD 2021",
        "Helland: Life beyond Distributed Transactions, CIDR 2007",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A consumer commits its offset as soon as it has the events, and then processes them:
        /// `enable.auto.commit` with a worker thread. If it crashes in between, no consumer
        /// processes these events.
        CommitFirst = "commit_first",
        /// The database does not recognise duplicates. If a consumer crashes after its work and
        /// before its commit, or is so slow that it loses its partitions, the next consumer sends
        /// the same events again. At-least-once delivery is mistaken for exactly-once.
        NoDedupe = "no_dedupe",
        /// The service ignores the key and chooses a random partition, to spread the load evenly.
        /// The events of one entity are then in several partitions, and different consumers apply
        /// them in any order: the cancellation before the order.
        RandomPartition = "random_partition",
        /// The log deletes events after `retention`, even if consumers still need them, to save
        /// disk space. A consumer that falls further behind continues with the oldest event left
        /// (`auto.offset.reset`), and no component reports the lost events.
        ShortRetention = "short_retention",
    }
    parameters {
        /// number of partitions of the log
        partitions: usize = integer((1, 1_000), 4).drawn_from(1, 9),
        /// number of consumers, named consumer-1, consumer-2 …
        consumers: usize = integer((1, 100), 2).drawn_from(1, 5),
        /// how long a consumer that got no events waits before its next fetch
        poll: u64 = duration(20 * MILLISECOND),
        /// how long after its last fetch a consumer loses its partitions
        session: u64 = duration(SECOND).drawn_from(300 * MILLISECOND as i64, SECOND as i64),
        /// how long the variant `short_retention` keeps events
        retention: u64 = duration(SECOND),
    }
    nodes { "service", "log", "database", "consumer" * consumers }
}

const SERVICE: NodeId = NodeId(0);
const LOG: NodeId = NodeId(1);
const DATABASE: NodeId = NodeId(2);

impl Design for PartitionedLog {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        match id {
            SERVICE => Flow::new(move |cx| service::service(cx, rules)),
            LOG => Flow::new(move |cx| log::log(cx, rules)),
            DATABASE => Flow::new(move |cx| database::database(cx, rules)),
            _ => Flow::new(move |cx| consumer::consumer(cx, rules)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Append(..) => "append",
            Peer::Read(_) => "read",
            Peer::Fetch { .. } | Peer::Fetched { .. } => "fetch",
            Peer::Apply { .. } | Peer::Applied { .. } => "apply",
            Peer::Commit { .. } | Peer::Committed { .. } => "commit",
        }
    }

    fn entries(_: &Cluster) -> Vec<NodeId> {
        vec![SERVICE]
    }
}

#[cfg(test)]
mod tests;
