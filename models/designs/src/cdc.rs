//! Change data capture: each committed change of a database reaches a consumer once, and in order.
//!
//! ```text
//!   client ── write ──▶ source: takes a number, works, commits { log }
//!                          └── Feed ──▶ connector { position } ── Publish ──▶ broker ── Fetch ──▶ consumer { seen }
//! ```
//! | rule | without it |
//! |---|---|
//! | read the log, which is in the order of commits | `late_commit_skipped` |
//! | publish only what is committed | `uncommitted_trigger` |
//! | the position is durable, and is stored after the broker has the events | `position_lost` |
//! | the consumer recognises events that it has applied | `overlap_no_dedupe` |
//!
//! # Limits
//! The log is never truncated, so there is no first snapshot. The broker has one partition.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wrack_design_kit::broker::{self, Fetch, Publish};
use wrack_design_kit::database::{self, Commits, Database, Feed, Transaction};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, State, calls, crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_sim::{Idempotency, Request};

design! {
    pub struct Cdc = DesignInfo {
        name: "cdc",
        codes: &["P45"],
        title: "Change data capture: every commit reaches the consumer, once and in order",
        doc: "A transaction of the source takes the next number of a sequence, works for a moment, \
              and commits, so numbers are not in the order of commits. A connector reads the log of \
              the source, publishes the changes to a broker, and then stores its position. A consumer \
              applies each change with its identity in one record, and commits its offset now and \
              then.\n\n\
              The guarantees: each committed change takes effect at the consumer exactly once, in the \
              order of its key. They hold through crashes, pauses, any network fault, outages of the \
              broker, rebalances and a slow consumer.",
        failpoints: &[
            database::COMMITTED,
            NamedDoc::new("connector.published", "the broker has the changes; the position is not stored"),
            broker::STORED,
            NamedDoc::new("consumer.applied", "changes are applied; the offset is not committed"),
        ],
        controls: &[
            broker::OUTAGE,
            NamedDoc::new("rebalance", "the consumer stops, and returns to its committed offset"),
            NamedDoc::new("slow-worker", "the consumer applies changes slowly"),
        ],
        functions: &["read", "write", "cas"],
        guarantees: &["ASSERT", "DUP", "LIVE", "MISS", "ORD"],
        tolerates: crash_recovery!("bandwidth", "bus-outage", "rebalance", "slow-worker", "not bus-outage.retained>-1"),
        sources: &["Kleppmann: Designing Data-Intensive Applications, 2017, chapter 11"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The connector polls for rows with a higher number than the last one that it saw. A transaction that took a lower
        /// number and commits later is never seen.
        LateCommitSkipped = "late_commit_skipped",
        /// The consumer applies all that it fetches. After a rebalance or a restart, it fetches some changes again.
        OverlapNoDedupe = "overlap_no_dedupe",
        /// The position is in memory only. After a restart, the connector begins at the end of the log.
        PositionLost = "position_lost",
        /// A trigger publishes each change inside its transaction, also if that is then refused.
        UncommittedTrigger = "uncommitted_trigger",
    }
    parameters {
        /// longest time between the beginning and the commit of a transaction
        work: u64 = duration(10 * MILLISECOND).drawn_from(1_000_000, 50_000_000),
    }
    nodes {
        SOURCE = "source" => source,
        CONNECTOR = "connector" => connector,
        BROKER = "broker" => broker::run,
        CONSUMER = "consumer" => consumer,
    }
    clients = SOURCE;
}

calls! {
    /// The committed changes with a higher number, by their numbers.
    Poll { above: u64 } -> BTreeMap<u64, Arc<Request>>;
    /// The position at the end of the log.
    End {} -> u64;
}

/// The row to which each transaction writes its number.
const NUMBER: &str = "number";
/// The number of events between two offsets that the consumer commits.
const COMMIT_EVERY: usize = 20;

async fn source(node: &Node, rules: Rules) {
    let database = Database::recover(node, Commits::AreQueued);
    // The sequence skips numbers after a restart, so that none is used twice.
    let sequence = Cell::new(database.version().cast_signed() << 20);
    // An index of the committed changes by their numbers, and the version up to which it is complete.
    let (rows, indexed) = (RefCell::new(BTreeMap::new()), Cell::new(0));
    let poll = async |Poll { above }, _| {
        while indexed.get() < database.version() {
            let batch = database.feed(indexed.get()).await;
            let numbered = batch.changes.windows(2).filter_map(|pair| {
                Some((
                    pair[1].row.value.as_integer()?.cast_unsigned(),
                    pair[0].request.clone().filter(|_| pair[0].key != NUMBER)?,
                ))
            });
            rows.borrow_mut().extend(numbered);
            indexed.set(batch.version);
        }
        Some(
            rows.borrow()
                .range(above + 1..)
                .map(|(number, row)| (*number, Arc::clone(row)))
                .collect(),
        )
    };
    join!(
        database.answer_calls(),
        node.on(poll),
        node.on(async |End {}, _| Some(database.version())),
        node.serve(async |request| {
            if is_read(&request.function) {
                return database.execute(request).await;
            }
            sequence.update(|last| last + 1);
            let mut transaction = Transaction::of(Arc::clone(&request));
            if rules.variant == Variant::LateCommitSkipped {
                transaction = transaction.write(NUMBER, sequence.get());
            }
            if rules.variant == Variant::UncommittedTrigger {
                node.tell(BROKER, &Publish { events: vec![request] });
            }
            node.sleep(node.random(|stream| stream.below(rules.work + 1))).await;
            database.commit(transaction).await?
        }),
    );
}

struct Position(u64);

impl State for Position {
    type Record = u64;
    type Outcome = ();

    fn apply(&mut self, position: u64, _: &Node) {
        self.0 = position;
    }
}

async fn connector(node: &Node, rules: Rules) {
    let position = match rules.variant {
        Variant::PositionLost => {
            let end = node.insist(SOURCE, End {}).await;
            Durable::of(node, Position(end), Vec::new())
        }
        _ => Durable::recover(node, Position(0)),
    };
    node.every(20 * MILLISECOND, async || {
        let after = position.get().0;
        let (events, next): (Vec<_>, _) = if rules.variant == Variant::LateCommitSkipped {
            let rows = node.insist(SOURCE, Poll { above: after }).await;
            let last = *rows.keys().next_back()?;
            (rows.into_values().collect(), last)
        } else {
            let batch = node.insist(SOURCE, Feed { after }).await;
            (batch.changes.into_iter().filter_map(|change| change.request).collect(), batch.version)
        };
        (next > after).then_some(())?;
        node.insist(BROKER, Publish { events }).await;
        node.failpoint("connector.published");
        position.write(next).await
    })
    .await;
}

struct Sink {
    /// The changes that it has applied.
    seen: BTreeSet<Option<Idempotency>>,
    skips_duplicates: bool,
    applied: u64,
    committed: usize,
}

impl State for Sink {
    /// Events, and the offset after them.
    type Record = (Vec<Arc<Request>>, usize);
    type Outcome = ();

    fn apply(&mut self, (events, offset): Self::Record, node: &Node) {
        for event in events {
            let is_new = self.seen.insert(event.idempotency);
            if is_new || !self.skips_duplicates {
                self.applied += 1;
                node.effect(event.tag, &event.key, &event.argument, self.applied);
                database::taken(node, event.tag);
            }
        }
        self.committed = offset - offset % COMMIT_EVERY;
    }
}

async fn consumer(node: &Node, rules: Rules) {
    let skips_duplicates = rules.variant != Variant::OverlapNoDedupe;
    let new = Sink { seen: BTreeSet::new(), skips_duplicates, applied: 0, committed: 0 };
    let sink = Durable::recover(node, new);
    let mut offset = sink.get().committed;
    node.every(10 * MILLISECOND, async || {
        if node.fault("rebalance").is_some() {
            offset = sink.get().committed;
            return None;
        }
        let (events, next) = node.insist(BROKER, Fetch { offset }).await;
        (next > offset).then_some(())?;
        node.work(MILLISECOND).await;
        sink.write((events, next)).await?;
        offset = next;
        node.failpoint("consumer.applied");
        Some(())
    })
    .await;
}
