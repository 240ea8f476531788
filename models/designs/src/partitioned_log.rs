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

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    DONE, GroupCommit, MILLISECOND, Node, Recall, SECOND, Sessions, State, Table, calls,
    crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::chance::Digest;
use wrack_sim::{NodeId, Reply, Request};

design! {
    pub struct PartitionedLog = DesignInfo {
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
              of its key (order-per-key), however often partitions move between consumers. This holds through \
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
        tolerates: crash_recovery!(),
        sources: &[
            "Kreps, Narkhede, Rao: Kafka: a Distributed Messaging System for Log Processing, NetDB 2011",
            "Wang et al.: Consistency and Completeness: Rethinking Distributed Stream Processing in Apache \
             Kafka, SIGMOD 2021",
            "Helland: Life beyond Distributed Transactions, CIDR 2007",
        ],
        ..DesignInfo::BLANK
    };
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
    nodes {
        SERVICE = "service" => service,
        LOG = "log" => log,
        DATABASE = "database" => database,
        CONSUMERS = "consumer" * consumers => consumer,
    }
    clients = SERVICE;
}

/// Consecutive events of one partition.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Batch {
    partition: usize,
    /// The offset of the event before them. Offsets begin at 1.
    after: usize,
    events: Vec<Arc<Request>>,
}

calls! {
    /// The log answers the client.
    Append { partition: usize, event: Arc<Request> } -> ();
    /// The database answers the client.
    Read { request: Arc<Request> } -> ();
    /// Keeps the caller in the group, and returns the events of its partitions after the committed offsets.
    Fetch {} -> Vec<Batch>;
    /// Returns once the effects are durable.
    Apply { batch: Batch } -> ();
    /// The events up to this offset are processed.
    Commit { partition: usize, offset: usize } -> ();
}

/// The queue in the facts `queued` and `taken`.
const QUEUE: SmolStr = SmolStr::new_static("log");
const BATCH_EVENTS_MAX: usize = 100;

async fn service(node: &Node, rules: Rules) {
    node.serve(async |request| {
        if is_read(&request.function) {
            node.tell(DATABASE, &Read { request });
            return None;
        }
        let hash = match rules.variant {
            Variant::RandomPartition => node.random(|stream| stream.word()),
            _ => Digest::of(&request.key),
        };
        let partition = (hash % rules.partitions as u64) as usize;
        node.tell(LOG, &Append { partition, event: request });
        None
    })
    .await;
}

#[derive(Serialize, Deserialize)]
enum Record {
    Appended(Append),
    /// It needs no sync: if a crash loses it, events are fetched once more.
    Committed(Commit),
}

#[derive(Clone, Default)]
struct Partition {
    committed: usize,
    /// The events after that offset, each with the time of its arrival.
    events: VecDeque<(Arc<Request>, u64)>,
}

struct Topic {
    partitions: Vec<Partition>,
    sessions: Sessions,
}

impl Topic {
    fn batch(&self, partition: usize) -> Option<Batch> {
        let Partition { committed, events } = &self.partitions[partition];
        let next = events.iter().take(BATCH_EVENTS_MAX).map(|(event, _)| Arc::clone(event));
        (!events.is_empty()).then(|| Batch { partition, after: *committed, events: next.collect() })
    }

    /// The commit by which `short_retention` skips the events that arrived until then, if there are any.
    fn expiry(&self, partition: usize, until_ns: u64) -> Option<Commit> {
        let Partition { committed, events } = &self.partitions[partition];
        let old = events.partition_point(|(_, arrived_ns)| *arrived_ns <= until_ns);
        (old > 0).then_some(Commit { partition, offset: committed + old })
    }
}

impl State for Topic {
    type Record = Record;
    type Outcome = ();

    fn apply(&mut self, record: Record, node: &Node) {
        match record {
            Record::Appended(Append { partition, event }) => {
                if self.sessions.recall(event.idempotency) == Recall::New {
                    self.sessions.remember(event.idempotency, &DONE);
                    node.note(Fact::Queued { queue: QUEUE, operation: event.tag.operation() });
                    self.partitions[partition].events.push_back((event, node.now()));
                }
            }
            Record::Committed(Commit { partition, offset }) => {
                let Partition { committed, events } = &mut self.partitions[partition];
                while *committed < offset
                    && let Some((event, _)) = events.pop_front()
                {
                    *committed += 1;
                    node.note(Fact::Taken { queue: QUEUE, operation: event.tag.operation() });
                }
            }
        }
    }
}

/// The consumers. One that has lost its partitions may only be slow, so two may process the same events for a moment.
#[derive(Default)]
struct Group {
    /// When each member last fetched.
    members: BTreeMap<NodeId, u64>,
    /// The consumer that last fetched from each partition.
    owners: BTreeMap<usize, NodeId>,
}

impl Group {
    /// Renews the membership of a consumer, and returns its partitions.
    fn assign(&mut self, node: &Node, consumer: NodeId, rules: Rules) -> Vec<usize> {
        self.members.retain(|_, fetched_ns| node.now() < *fetched_ns + rules.session);
        self.members.insert(consumer, node.now());
        let place = self.members.range(..consumer).count();
        let share = Vec::from_iter((place..rules.partitions).step_by(self.members.len()));
        for partition in &share {
            if self.owners.insert(*partition, consumer).is_some_and(|owner| owner != consumer) {
                node.sometimes("a partition changes hands");
            }
        }
        share
    }
}

async fn log(node: &Node, rules: Rules) {
    let partitions = vec![Partition::default(); rules.partitions];
    let topic = GroupCommit::recover(node, Topic { partitions, sessions: Sessions::default() })
        .with_failpoint("log.appended");
    let group = RefCell::new(Group::default());
    let append = async |append: Append, _| {
        let event = Arc::clone(&append.event);
        if topic.get().sessions.recall(event.idempotency) == Recall::New {
            topic.write(Record::Appended(append)).await?;
            node.failpoint("log.synced");
        }
        node.respond(&event, topic.get().sessions.recall(event.idempotency).reply()?);
        None
    };
    let batch = |partition| {
        if rules.variant == Variant::ShortRetention {
            let expiry = topic.get().expiry(partition, node.now().saturating_sub(rules.retention));
            if let Some(commit) = expiry {
                topic.write_unsynced(Record::Committed(commit));
            }
        }
        topic.get().batch(partition)
    };
    join!(
        node.on(append),
        node.on(async |Fetch {}, consumer| {
            let share = group.borrow_mut().assign(node, consumer, rules);
            Some(share.into_iter().filter_map(batch).collect())
        }),
        node.on(async |commit: Commit, _| {
            topic.write_unsynced(Record::Committed(commit));
            Some(())
        }),
    );
}

async fn consumer(node: &Node, rules: Rules) {
    let mut wait_ns = node.phase(rules.poll);
    loop {
        let batches = node.call(LOG, Fetch {}).await.unwrap_or_default();
        if batches.is_empty() {
            node.sleep(wait_ns).await;
            wait_ns = rules.poll;
        }
        for batch in batches {
            node.failpoint("consumer.fetched");
            let commit =
                Commit { partition: batch.partition, offset: batch.after + batch.events.len() };
            if rules.variant == Variant::CommitFirst {
                node.call(LOG, commit).await;
                node.failpoint("consumer.halfway");
                node.call(DATABASE, Apply { batch }).await;
            } else if node.call(DATABASE, Apply { batch }).await.is_some() {
                node.failpoint("consumer.halfway");
                node.call(LOG, commit).await;
            }
        }
    }
}

/// Effects and offsets come from one record. With two, a crash between them would lose effects or repeat them.
#[derive(Default)]
struct Rows {
    recognises_duplicates: bool,
    table: Table,
    /// The offset of the last applied event of each partition.
    offsets: BTreeMap<usize, usize>,
    effects: u64,
}

impl Rows {
    /// How many of the first events of a batch are applied already.
    fn applied(&self, batch: &Batch) -> usize {
        self.offsets.get(&batch.partition).map_or(0, |offset| offset.saturating_sub(batch.after))
    }

    /// How many of them it skips.
    fn recognised(&self, batch: &Batch) -> usize {
        if self.recognises_duplicates { self.applied(batch) } else { 0 }
    }
}

impl State for Rows {
    type Record = Batch;
    type Outcome = ();

    fn apply(&mut self, batch: Batch, node: &Node) {
        for (offset, event) in (batch.after + 1..).zip(&batch.events).skip(self.recognised(&batch))
        {
            self.offsets.insert(batch.partition, offset);
            self.table.apply(&event.function, &event.key, &event.argument);
            self.effects += 1;
            node.effect(event.tag, &event.key, &event.argument, self.effects);
        }
    }
}

async fn database(node: &Node, rules: Rules) {
    let new = Rows { recognises_duplicates: rules.variant != Variant::NoDedupe, ..Rows::default() };
    let rows = GroupCommit::recover(node, new).with_failpoint("database.appended");
    join!(
        node.on(async |Apply { batch }, _| {
            let recognised = rows.get().recognised(&batch);
            if recognised > 0 {
                node.sometimes("an event comes again and is recognised");
            }
            if recognised < batch.events.len() {
                rows.write(batch).await?;
                node.failpoint("database.synced");
            }
            Some(())
        }),
        node.on(async |Read { request }, _| {
            node.respond(&request, Reply::Ok(rows.get().table.read(&request.key)));
            None
        }),
    );
}

#[cfg(test)]
mod tests;
