//! A repair job: it finds the differences between a source and a derived store, and removes them.
//!
//! ```text
//!   client ── write ──▶ source { rows } ── Put, once and without an answer ──▶ index { rows } ◀── read
//!                          └── Scan ──▶ reconciler ◀── Dump ──────────────────────┘
//!                                           └ workers: Put for each difference
//! ```
//! | rule | without it |
//! |---|---|
//! | a repair carries the version that it read, and never replaces a newer one | `stomp` |
//! | a repair sets a value, so it can be repeated | `non_idempotent_repair` |
//! | the workers repair faster than differences arise | `single_worker` |
//!
//! # Limits
//! Each round reads both stores in full. Rows are never deleted.

use std::cell::RefCell;

use wrack_design_kit::database::{self, Commits, Database, Feed, Row, Rows, Scan};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, State, calls, crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::Reply;

design! {
    pub struct Reconciler = DesignInfo {
        name: "reconciler",
        codes: &["P26"],
        title: "Reconciler: a job that repairs a derived store without harming live writes",
        doc: "Clients write to a source and read from an index. The source sends each change to the \
              index once, so some are lost. In each round, a reconciler compares both stores, and its \
              workers write the rows that the index lacks. The index accepts a row only if it is newer \
              than its own, from any sender.\n\n\
              The guarantees: reads return only values that were written, never go back in time, and \
              show every acknowledged write in the end. They hold through crashes, pauses, any network \
              fault, slow workers, and a job that is run twice. A write counts as queued until a round \
              has verified it, so `reconciliation` and `backlog` measure the job; `event-lag` ends \
              when the index has the write.",
        failpoints: &[database::COMMITTED, NamedDoc::new("reconciler.compared", "the differences are known; none is repaired")],
        messages: &NamedDoc::all([("put", "changes and repairs for the index"), ("adjust", "repairs by a difference")]),
        controls: &NamedDoc::all([("replay", "the last repairs are made again"), ("slow-worker", "repairs take longer")]),
        functions: &["read", "write", "cas"],
        guarantees: &["ASSERT", "LIVE", "LOST", "MR", "PHANTOM"],
        tolerates: crash_recovery!("bandwidth", "replay", "slow-worker"),
        sources: &["DeCandia et al.: Dynamo, SOSP 2007, section 4.7 (anti-entropy)"],
        ..DesignInfo::BLANK
    };
    variants {
        /// A repair adds the difference that the job saw, like a correcting entry. If the job runs twice, or a write comes in
        /// between, the row gets a value that no client wrote.
        NonIdempotentRepair = "non_idempotent_repair",
        /// One worker makes all repairs. When many changes are lost, differences arise faster than it removes them.
        SingleWorker = "single_worker",
        /// A repair overwrites the row with what the job read at the beginning of its round, also if a newer write has arrived.
        Stomp = "stomp",
    }
    parameters {
        /// number of repairs at a time
        workers: usize = integer((1, 1_000), 8).drawn_from(2, 8),
        /// time that a worker needs for a repair
        work: u64 = duration(25 * MILLISECOND).drawn_from(5_000_000, 50_000_000),
    }
    nodes { SOURCE = "source" => source, INDEX = "index" => index, RECONCILER = "reconciler" => reconciler }
    clients = SOURCE;
}

calls! {
    Get { key: SmolStr } -> Value;
    Dump {} -> Rows;
    Put { key: SmolStr, row: Row, overwrites: bool } -> ();
    Adjust { key: SmolStr, by: i64, version: u64 } -> ();
}

async fn source(node: &Node, _: Rules) {
    let database = Database::recover(node, Commits::AreBoth);
    join!(
        database.answer_calls(),
        node.serve(async |request| {
            let key = request.key.clone();
            if is_read(&request.function) {
                return node.call(INDEX, Get { key }).await.map(Reply::Ok);
            }
            let reply = database.execute(request).await?;
            node.tell(INDEX, &Put { row: database.row(&key), key, overwrites: false });
            Some(reply)
        }),
    );
}

#[derive(Default)]
struct Index(Rows);

impl State for Index {
    type Record = (SmolStr, Row);
    type Outcome = ();

    fn apply(&mut self, (key, row): Self::Record, node: &Node) {
        node.note(Fact::Durable { resource: key.clone(), version: row.version });
        self.0.insert(key, row);
    }
}

async fn index(node: &Node, _: Rules) {
    let index = Durable::recover(node, Index::default());
    let row = |key: &str| index.get().0.get(key).cloned().unwrap_or_default();
    join!(
        node.on(async |Get { key }, _| Some(row(&key).value)),
        node.on(async |Dump {}, _| Some(index.get().0.clone())),
        node.on(async |put: Put, _| {
            let turn = index.turn().await;
            let is_newer = row(&put.key).version < put.row.version;
            if !is_newer && !put.overwrites {
                return Some(());
            }
            turn.write((put.key.clone(), put.row)).await
        }),
        node.on(async |Adjust { key, by, version }, _| {
            let turn = index.turn().await;
            let value: Value = (amount(&row(&key)) + by).into();
            node.log(|| {
                format!(
                    "repair of {key}: added {by} to {} (version {}), which makes {value}",
                    row(&key).value,
                    row(&key).version
                )
            });
            turn.write((key.clone(), Row { value, version })).await
        }),
    );
}

fn amount(row: &Row) -> i64 {
    row.value.as_integer().unwrap_or(0)
}

/// A row of the source, and what the index had in its place.
type Difference = (SmolStr, Row, Row);

async fn reconciler(node: &Node, rules: Rules) {
    let workers = if rules.variant == Variant::SingleWorker { 1 } else { rules.workers };
    let repair = async |(key, row, found): Difference| {
        node.work(rules.work).await;
        node.log(|| format!("repairing {key}: the source had {} (version {}), and the index had {} (version {})", row.value, row.version, found.value, found.version));
        match rules.variant {
            Variant::NonIdempotentRepair => {
                node.insist(
                    INDEX,
                    Adjust { key, by: amount(&row) - amount(&found), version: row.version },
                )
                .await;
            }
            variant => {
                node.insist(INDEX, Put { key, row, overwrites: variant == Variant::Stomp }).await
            }
        }
    };
    let (last, mut verified) = (RefCell::new(Vec::new()), 0);
    join!(
        node.every(200 * MILLISECOND, async || {
            let (version, differences) = compare(node).await;
            node.failpoint("reconciler.compared");
            if !differences.is_empty() {
                last.replace(differences.clone());
            }
            node.share(differences, workers, &repair).await;
            report(node, &mut verified, version).await;
        }),
        node.on_control("replay", async |_| {
            let again = last.borrow().clone();
            node.touched("replay", again.len() as u64);
            node.share(again, workers, &repair).await;
        }),
    );
}

/// The version of the source, and the rows up to it that the index lacks.
async fn compare(node: &Node) -> (u64, Vec<Difference>) {
    let (version, source) = node.insist(SOURCE, Scan {}).await;
    let mut index = node.insist(INDEX, Dump {}).await;
    let pairs =
        source.into_iter().map(|(key, row)| (index.remove(&key).unwrap_or_default(), key, row));
    let differences = pairs.filter(|(found, _, row)| found.version < row.version);
    (version, differences.map(|(found, key, row)| (key, row, found)).collect())
}

/// Tells the metrics that the index has all writes up to a version.
async fn report(node: &Node, verified: &mut u64, version: u64) {
    while *verified < version {
        let batch = node.insist(SOURCE, Feed { after: *verified }).await;
        let changes = batch.changes.into_iter().filter(|change| change.row.version <= version);
        changes
            .filter_map(|change| change.request)
            .for_each(|request| database::taken(node, request.tag));
        *verified = batch.version.min(version);
    }
}
