//! Optimistic lock: any service may write, but only if the value is unchanged since its read.
//!
//! ```text
//!   client ── increment ──▶ service ── Get ──▶ store
//!                              │    ◀── Found(5, version 7) ──
//!                           computes 6
//!                              │    ── Put(6, if version 7) ──▶ compares, writes and syncs in one step
//!          ◀────── ok ──────   │    ◀───────── Stored ─────────
//!                              │    ◀── Found(8, version 9) ── another write came first: recompute
//! ```
//! Conflicts are rare in most systems, so services take no lock. An `UPDATE … WHERE version = 7`,
//! an `If-Match` header and a Kubernetes resource version work like this. The store must compare
//! the version within the write, not before it.
//!
//! | rule | without it |
//! |---|---|
//! | send the version from which the value was computed | `blind_rmw` |
//! | compare and write in one step | `check_then_write` |
//! | store a write and its response in one record | a retry is rejected because of its own first attempt |
//!
//! # What it does not do
//! Under contention most of the work is repeated, and a request may fail many times in a row. After
//! too many conflicts, the service returns it to its client. The store is a single point of
//! failure: the design makes no progress until the store is back.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Applied, Cell, Durable, Node, Recall, SECOND, Sessions, State, calls, crash_recovery, design,
    is_read, join, recover,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::{Reply, Request};

design! {
    pub struct OptimisticLock = DesignInfo {
        name: "optimistic-lock",
        codes: &["P02"],
        title: "Optimistic lock: a write succeeds only if the value is unchanged since its read",
        doc: "Any number of services read a value with its version, compute the next value, and \
              send it to the store. The store accepts it only if the key still has that version. \
              It processes one message at a time, and compares and writes in one step. If it \
              rejects a value that was computed from an older version, the service recomputes \
              from the current value. Services are stateless. The store recognises retried \
              commands by their idempotency key, which is in the same record as the effect. So a \
              retry is not rejected because of its own first attempt.\n\n\
              The promise: operations are linearizable, no update overwrites another, no \
              acknowledged write is lost, and no command takes effect twice. This holds through \
              crashes and restarts of any node, pauses, clocks that step or drift, and any \
              network faults. It needs a disk that keeps synced data. The metric `conflicts` \
              counts the writes that met a newer version: those that the store rejected and those \
              that overwrote it.",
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
        tolerates: crash_recovery!(),
        sources: &[
            "Kung and Robinson: On Optimistic Methods for Concurrency Control, TODS 1981",
            "Herlihy: Wait-Free Synchronization, TOPLAS 1991 (compare-and-swap)",
            "Berenson et al.: A Critique of ANSI SQL Isolation Levels, SIGMOD 1995 (lost update)",
            "RFC 9110, section 13.1.1 (If-Match)",
        ],
        ..DesignInfo::BLANK
    };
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
    nodes { SERVICES = "service" * services => service, STORE = "store" => store }
    clients = SERVICES;
    call_timeout_ns = None;
}

/// How long a service waits for the store. It sends nothing twice: its clients retry.
const STORE_NS: u64 = 3 * SECOND;

calls! {
    /// Reads the key of a request.
    Get { request: Arc<Request> } -> Answer;
    /// Asks whether the key still has the version `base`.
    Check { request: Arc<Request>, base: u64 } -> Answer;
    /// Writes what a service has computed from the version `base`.
    Put { request: Arc<Request>, base: u64, is_conditional: bool, cell: Cell, applied: Applied } -> Answer;
}

#[derive(Debug, Serialize, Deserialize)]
enum Answer {
    /// The current value. In answer to a check or a write, it is newer than their base.
    Found(Versioned),
    Unchanged,
    /// The write is durable. Any call for a retry gets the reply of the first attempt.
    Stored(Reply),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Versioned {
    /// The number of changes so far.
    version: u64,
    cell: Cell,
}

async fn service(node: &Node, rules: Rules) {
    node.serve(async |request| {
        node.failpoint("service.received");
        let asked_ns = node.now();
        let get = Get { request: Arc::clone(&request) };
        let mut answer = node.call_within(STORE_NS, STORE, get).await?;
        let mut attempts = 0..=rules.conflicts;
        while let Answer::Found(found) = answer {
            if is_read(&request.function) {
                return Some(Reply::Ok(found.cell.read()));
            }
            if attempts.next().is_none() {
                node.sometimes("a request met too many conflicts");
                // The outcome is unknown, because the network may deliver the request once more.
                return Some(Reply::Unknown("too many write conflicts".into()));
            }
            (!node.is_abandoned(asked_ns)).then_some(())?;
            answer = modify(node, rules.variant, Arc::clone(&request), found).await?;
        }
        if let Answer::Stored(reply) = answer { Some(reply) } else { None }
    })
    .await;
}

/// Computes the next value from one that was read, without a lock, and writes it.
async fn modify(
    node: &Node,
    variant: Variant,
    request: Arc<Request>,
    found: Versioned,
) -> Option<Answer> {
    let Versioned { version: base, mut cell } = found;
    let applied = cell.apply(&request.function, &request.argument);
    if variant == Variant::CheckThenWrite {
        let check = Check { request: Arc::clone(&request), base };
        match node.call_within(STORE_NS, STORE, check).await? {
            Answer::Unchanged => {}
            other => return Some(other),
        }
    }
    // The value that was read may be stale by now.
    node.failpoint("service.before_put");
    let is_conditional = variant == Variant::Reference;
    node.call_within(STORE_NS, STORE, Put { request, base, is_conditional, cell, applied }).await
}

#[derive(Default)]
struct Rows {
    keys: BTreeMap<SmolStr, Versioned>,
    sessions: Sessions,
}

impl State for Rows {
    type Record = Put;
    type Outcome = ();

    fn apply(&mut self, Put { request, cell, applied, .. }: Put, node: &Node) {
        self.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            let row = self.keys.entry(request.key.clone()).or_default();
            *row = Versioned { version: row.version + 1, cell };
            node.effect(request.tag, &request.key, &change, row.version);
        }
    }
}

struct Store<'a> {
    node: &'a Node,
    rows: Durable<'a, Rows>,
}

async fn store(node: &Node, _: Rules) {
    let log: Vec<Put> = recover(node);
    let operations = log.iter().map(|put| put.request.tag.operation()).collect();
    node.note(Fact::Recovered { operations });
    let this = Store { node, rows: Durable::of(node, Rows::default(), log) };
    join!(
        node.on(async |Get { request }, _| {
            let _turn = this.rows.turn().await;
            this.get(&request)
        }),
        node.on(async |Check { request, base }, _| {
            let _turn = this.rows.turn().await;
            this.check(&request, base)
        }),
        node.on(async |put, _| this.put(put).await),
    );
}

impl Store<'_> {
    fn row(&self, key: &str) -> Versioned {
        self.rows.get().keys.get(key).cloned().unwrap_or_default()
    }

    /// `None` if the client has sent a later command since.
    fn get(&self, request: &Request) -> Option<Answer> {
        match self.rows.get().sessions.recall(request.idempotency) {
            Recall::New => Some(Answer::Found(self.row(&request.key))),
            Recall::Superseded => None,
            Recall::Answered(reply) => {
                self.node.sometimes("a retried command is recognised");
                Some(Answer::Stored(reply.clone()))
            }
        }
    }

    fn check(&self, request: &Request, base: u64) -> Option<Answer> {
        let answer = self.get(request)?;
        match &answer {
            Answer::Found(found) if found.version == base => return Some(Answer::Unchanged),
            Answer::Found(Versioned { version, .. }) => {
                self.node.sometimes("a write meets a newer version");
                let operation = request.tag.operation();
                self.node.note(Fact::Compared {
                    operation,
                    base,
                    found: *version,
                    accepted: false,
                });
            }
            _ => {}
        }
        Some(answer)
    }

    /// Compares and writes in one turn, so no other write comes between. The whole design depends on this.
    async fn put(&self, put: Put) -> Option<Answer> {
        let turn = self.rows.turn().await;
        let (base, found) = (put.base, self.row(&put.request.key).version);
        match self.check(&put.request, if put.is_conditional { base } else { found })? {
            Answer::Unchanged => self.node.failpoint("store.compared"),
            other => return Some(other),
        }
        let (operation, reply) = (put.request.tag.operation(), put.applied.reply.clone());
        turn.write(put).await?;
        self.node.failpoint("store.written");
        self.node.note(Fact::Compared { operation, base, found, accepted: true });
        self.node.note(Fact::Acknowledged { operation });
        Some(Answer::Stored(reply))
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use super::{OptimisticLock, Reply};
    use crate::bench::{Bench, cluster, contents, replies, settle, write};

    #[test]
    fn after_too_many_conflicts_the_outcome_is_unknown() {
        let mut nodes = cluster::<OptimisticLock>("reference");
        nodes[0] = Bench::with("reference", 0, &[("conflicts", Setting::Integer(0))]);
        let get = contents(nodes[0].ask(&write(2))).remove(0);
        let outdated = contents(nodes[3].receive(0, get)).remove(0);
        let sent = nodes[1].ask(&write(1));
        settle(&mut nodes, 1, sent);
        let put = contents(nodes[0].receive(3, outdated)).remove(0);
        let newer = contents(nodes[3].receive(0, put)).remove(0);
        assert!(matches!(replies(&nodes[0].receive(3, newer))[..], [Reply::Unknown(_)]));
    }
}
