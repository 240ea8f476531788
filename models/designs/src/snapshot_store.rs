//! Snapshot store: transactions read a snapshot of the past, and commit if it is still current.
//!
//! ```text
//!   client ── txn ──▶ gateway ── Begin ─────────────────▶ store
//!                        │    ◀── snapshot 7                last commit: 7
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
//! | rule | without it |
//! |---|---|
//! | reject a transaction that would overwrite a newer version | `last_writer_wins` |
//! | reject a transaction that has read an outdated version | `write_skew` |
//! | read the latest snapshot | `cached_snapshot` |
//! | after several conflicts, a transaction has priority for a short time | long transactions starve |
//!
//! # Limits
//! Versions are never deleted, and there are no predicates: a transaction names its objects. The store is a
//! single point of failure: it must return before the design can continue.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, Recall, SECOND, Sessions, State, calls, crash_recovery, design,
    join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, Value};
use wrack_sim::{Reply, Request};

use crate::micros::{Micro, micros};

design! {
    pub struct SnapshotStore = DesignInfo {
        name: "snapshot-store",
        title: "Snapshot store: transactions read a snapshot, and commit if it is still current",
        doc: "A store keeps every version of every object, numbered by commits. A gateway \
              requests the number of the last commit, and reads all objects of a transaction as \
              of that commit. It executes the transaction by itself, and asks the store to commit \
              it. The store rejects it if another transaction has committed since, and has \
              changed what this one writes (first committer wins) or has read (validation). The \
              gateway then starts again. Transactions that only read are never rejected. Retried \
              transactions are recognised by their key, which is in the record of their commit.\n\n\
              The guarantees: transactions are strictly serializable (strict-serializable), and so \
              serializable \
              (serializable) and snapshot isolated (snapshot-isolation). Each broken variant \
              violates another one of these \
              levels. They hold through crashes and restarts of any node, pauses, clocks that \
              step or drift, and any network fault. The disk must keep what it synced.",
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
        tolerates: crash_recovery!(),
        sources: &[
            "Berenson et al.: A Critique of ANSI SQL Isolation Levels, SIGMOD 1995",
            "Kung, Robinson: On Optimistic Methods for Concurrency Control, TODS 1981",
            "Fekete et al.: Making Snapshot Isolation Serializable, TODS 2005",
        ],
        ..DesignInfo::BLANK
    };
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
    nodes { GATEWAYS = "gateway" * gateways => gateway, STORE = "store" => store }
    clients = GATEWAYS;
    call_timeout_ns = None;
}

/// How long a gateway waits for the store. It sends nothing twice: its clients retry.
const STORE_NS: u64 = 3 * SECOND;
/// A transaction with this many conflicts gets priority …
const CONFLICTS: usize = 3;
/// … for at most this long.
const PRIORITY_NS: u64 = 500 * MILLISECOND;

/// Objects with their values.
type Objects = BTreeMap<Value, Value>;

calls! {
    Begin { request: Arc<Request> } -> Answer;
    /// Returns the objects of a transaction as of the commit with the number `snapshot`.
    Read { request: Arc<Request>, snapshot: u64 } -> Objects;
    Commit {
        request: Arc<Request>,
        snapshot: u64,
        /// The number of earlier attempts that the store rejected.
        conflicts: usize,
        execution: Execution,
    } -> Answer;
}

#[derive(Debug, Serialize, Deserialize)]
enum Answer {
    /// The number of the last commit.
    Snapshot(u64),
    /// Another transaction has committed newer versions, or has priority.
    Conflict,
    /// The transaction is committed. A retry gets the reply of the first time.
    Done(Reply),
}

/// What a transaction has done on its snapshot.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Execution {
    reads: Vec<Value>,
    writes: Objects,
    /// For the client: the micro-operations, with the values that the reads found.
    results: Vec<Value>,
}

impl Execution {
    fn of(micros: &[(&Value, Micro<'_>)], snapshot: &Objects) -> Self {
        let mut this = Self::default();
        for &(object, micro) in micros {
            let now = this.writes.get(object).or(snapshot.get(object)).cloned().unwrap_or_default();
            let (name, result, written) = match micro {
                Micro::Read => ("r", &now, None),
                Micro::Write(value) => ("w", value, Some(value.clone())),
                Micro::Append(value) => {
                    let list = now.as_list().unwrap_or_default().iter().chain([value]);
                    ("append", value, Some(Value::list(list.cloned())))
                }
            };
            this.results.push(Value::list([name.into(), object.clone(), result.clone()]));
            match written {
                Some(value) => _ = this.writes.insert(object.clone(), value),
                None => this.reads.push(object.clone()),
            }
        }
        this
    }

    fn reply(&self) -> Reply {
        Reply::Ok(Value::list(self.results.clone()))
    }
}

/// The last snapshot that a gateway received, and when.
#[derive(Clone, Copy)]
struct Cached {
    snapshot: u64,
    received_ns: u64,
}

async fn gateway(node: &Node, rules: Rules) {
    let cached = Cell::new(None);
    node.serve(async |request| {
        node.failpoint("gateway.received");
        let asked_ns = node.now();
        for conflicts in 0..=rules.conflicts {
            (!node.is_abandoned(asked_ns)).then_some(())?;
            let attempt = Attempt { node, rules, request: &request, conflicts };
            if let Answer::Done(reply) = attempt.run(&cached).await? {
                return Some(reply);
            }
        }
        node.sometimes("a transaction met too many conflicts");
        // Never a final failure: the network may deliver the request again.
        Some(Reply::Unknown("too many conflicts with other transactions".into()))
    })
    .await;
}

struct Attempt<'a> {
    node: &'a Node,
    rules: Rules,
    request: &'a Arc<Request>,
    conflicts: usize,
}

impl Attempt<'_> {
    async fn run(self, cached: &Cell<Option<Cached>>) -> Option<Answer> {
        let Self { node, rules, conflicts, .. } = self;
        let request = || Arc::clone(self.request);
        let Some(micros) = micros(&self.request.argument) else {
            let why = "a transaction is a list of reads, writes and appends";
            return Some(Answer::Done(Reply::Fail(why.into())));
        };
        let only_reads = micros.iter().all(|(_, micro)| *micro == Micro::Read);
        let may_reuse = only_reads && rules.variant == Variant::CachedSnapshot;
        let snapshot = match cached.get() {
            Some(last) if may_reuse && node.now() - last.received_ns < rules.cached => {
                last.snapshot
            }
            _ => match node.call_within(STORE_NS, STORE, Begin { request: request() }).await? {
                Answer::Snapshot(snapshot) => {
                    cached.set(Some(Cached { snapshot, received_ns: node.now() }));
                    snapshot
                }
                done => return Some(done),
            },
        };
        let found =
            node.call_within(STORE_NS, STORE, Read { request: request(), snapshot }).await?;
        let execution = Execution::of(&micros, &found);
        if only_reads {
            return Some(Answer::Done(execution.reply()));
        }
        // The versions that were read may be outdated by now.
        node.failpoint("gateway.before_commit");
        let commit = Commit { request: request(), snapshot, conflicts, execution };
        node.call_within(STORE_NS, STORE, commit).await
    }
}

#[derive(Default)]
struct Versions {
    /// The number of the last commit.
    last: u64,
    /// The values of each object, by the numbers of their commits.
    objects: BTreeMap<Value, BTreeMap<u64, Value>>,
    sessions: Sessions,
}

impl State for Versions {
    type Record = Commit;
    type Outcome = ();

    fn apply(&mut self, Commit { request, execution, .. }: Commit, node: &Node) {
        self.last += 1;
        self.sessions.remember(request.idempotency, &execution.reply());
        for (object, value) in execution.writes {
            self.objects.entry(object).or_default().insert(self.last, value);
        }
        node.effect(request.tag, &request.key, &Value::Nil, self.last);
    }
}

impl Versions {
    fn read(&self, Read { request, snapshot }: Read) -> Objects {
        let found = |object: &Value| {
            let (_, value) = self.objects.get(object)?.range(..=snapshot).next_back()?;
            Some((object.clone(), value.clone()))
        };
        objects(&request).filter_map(found).collect()
    }

    fn has_conflict(&self, Commit { snapshot, execution, .. }: &Commit, variant: Variant) -> bool {
        let is_newer = |object| {
            self.objects.get(object).is_some_and(|all| all.range(snapshot + 1..).next().is_some())
        };
        match variant {
            Variant::LastWriterWins => false,
            Variant::WriteSkew => execution.writes.keys().any(is_newer),
            _ => execution.writes.keys().chain(&execution.reads).any(is_newer),
        }
    }
}

fn objects(request: &Request) -> impl Iterator<Item = &Value> {
    micros(&request.argument).into_iter().flatten().map(|(object, _)| object)
}

/// Until this time, or its next commit, no other transaction may write the objects of this one.
struct Priority {
    request: Arc<Request>,
    until_ns: u64,
}

async fn store(node: &Node, Rules { variant, .. }: Rules) {
    let (versions, priority) = (Durable::recover(node, Versions::default()), RefCell::new(None));
    // The answer to a transaction that is committed, or `otherwise`. One that is superseded gets none.
    let recall =
        |request: &Request, otherwise| match versions.get().sessions.recall(request.idempotency) {
            Recall::New => Some(otherwise),
            Recall::Superseded => None,
            Recall::Answered(reply) => {
                node.sometimes("a retried transaction is recognised");
                Some(Answer::Done(reply.clone()))
            }
        };
    let admits = |commit: &Commit| {
        let (request, mut priority) = (&commit.request, priority.borrow_mut());
        priority.take_if(|one: &mut Priority| {
            one.until_ns <= node.now() || one.request.idempotency == request.idempotency
        });
        if versions.get().has_conflict(commit, variant) {
            node.sometimes("a commit meets a newer version");
            if commit.conflicts >= CONFLICTS {
                let until_ns = node.now() + PRIORITY_NS;
                priority.get_or_insert(Priority { request: Arc::clone(request), until_ns });
            }
            return false;
        }
        let mut reserved = priority.iter().flat_map(|one| objects(&one.request));
        !reserved.any(|object| commit.execution.writes.contains_key(object))
    };
    join!(
        node.on(async |Begin { request }, _| {
            // A snapshot without the commit that is being synced would be outdated at once.
            let _turn = versions.turn().await;
            recall(&request, Answer::Snapshot(versions.get().last))
        }),
        node.on(async |read, _| Some(versions.get().read(read))),
        node.on(async |commit: Commit, _| {
            let turn = versions.turn().await;
            let refusal = recall(&commit.request, Answer::Conflict)?;
            if matches!(refusal, Answer::Done(_)) || !admits(&commit) {
                return Some(refusal);
            }
            let (operation, reply) = (commit.request.tag.operation(), commit.execution.reply());
            turn.write(commit).await?;
            node.failpoint("store.committed");
            node.note(Fact::Acknowledged { operation });
            Some(Answer::Done(reply))
        }),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_sees_its_snapshot_and_its_own_writes() {
        let [x, y, five] = ["x".into(), "y".into(), Value::from(5)];
        let micros = [
            (&x, Micro::Append(&five)),
            (&x, Micro::Read),
            (&y, Micro::Write(&five)),
            (&y, Micro::Read),
        ];
        let execution = Execution::of(&micros, &[(x.clone(), Value::list([4.into()]))].into());
        let results = r#"[["append", "x", 5], ["r", "x", [4, 5]], ["w", "y", 5], ["r", "y", 5]]"#;
        assert_eq!(Value::list(execution.results).to_string(), results);
    }
}
