//! Read replicas: one node accepts the writes, replicas serve the reads, and sessions read their own writes.
//!
//! ```text
//!   client ── write ─▶ gateway ── Execute ──▶ primary ── fsync ── Replicate 7 ─▶ replica-1, replica-2
//!          ◀── ok ───          ◀─ Seen, 7 ───                        the session has seen 7
//!   client ── read ──▶ gateway ── Read, at least 7 ──▶ replica-2     it has 5: Behind
//!                              ── Execute ──▶ primary
//!          ◀─ value ──         ◀─ Seen, 9 ───                        the session has seen 9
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

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::database::{Row, Rows};
use wrack_design_kit::{
    GroupCommit, MILLISECOND, Node, calls, crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, Value};
use wrack_sim::{NodeId, Reply, Request};

use crate::authority::{Authority, PATIENCE_NS};

design! {
    /// The design of a primary with read replicas and session tokens.
    pub struct Replicas = DesignInfo {
        name: "replicas",
        codes: &["P17", "P31"],
        title: "Read replicas: sessions read from any replica, and never an older state than before",
        doc: "One primary orders all writes and makes them durable; replicas follow it and serve \
              reads. A gateway keeps for each session the position that it has seen: that of its last \
              write, or that of the state from which it last read. A read goes to any replica, which \
              serves it if it has reached this position; otherwise it goes to the primary. Replicas \
              apply writes only in the primary's order, and request those that they have missed.\n\n\
              The guarantees are given to each session: it reads its own writes \
              (read-your-writes), and never an \
              older state than before (monotonic-reads). All clients see its writes in their order \
              (monotonic-writes), and after \
              the writes that it had read (writes-follow-reads). Writes of other sessions may be \
              seen late. The \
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
        tolerates: crash_recovery!("replica-lag"),
        sources: &[
            "Terry, Demers, Petersen, Spreitzer, Theimer and Welch: Session Guarantees for Weakly Consistent \
             Replicated Data, PDIS 1994",
            "MongoDB: Causal Consistency and Read and Write Concerns",
            "MySQL: WAIT_FOR_EXECUTED_GTID_SET; replica_preserve_commit_order",
        ],
        ..DesignInfo::BLANK
    };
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
    nodes {
        GATEWAY = "gateway" => gateway,
        PRIMARY = "primary" => primary,
        REPLICAS = "replica" * replicas => replica,
    }
    clients = GATEWAY;
    call_timeout_ns = None;
    kinds { "replication" = [Replicate] }
}

/// The interval at which a replica requests missing writes.
const PULL_NS: u64 = 200 * MILLISECOND;
/// The maximum number of writes in one message to a replica.
const WRITES_MAX: usize = 1_000;

// Positions count writes from 1, in the primary's order.
calls! {
    /// Executes a read or write at the primary.
    Execute { request: Arc<Request> } -> Seen;
    /// Reads at a replica, if it has reached this position.
    Read { request: Arc<Request>, at_least: u64 } -> Result<Seen, Behind>;
    /// A notice with the writes after a position.
    Replicate { after: u64, writes: Vec<Arc<Request>> } -> ();
    /// A notice that asks for those.
    Pull { after: u64 } -> ();
}

/// The answer for a client, and the position of the state that its session has seen with it.
#[derive(Debug, Serialize, Deserialize)]
struct Seen {
    value: Value,
    position: u64,
}

#[derive(Debug, Serialize, Deserialize)]
struct Behind;

async fn gateway(node: &Node, Rules { variant, .. }: Rules) {
    let replicas = node.all(REPLICAS);
    // The position of each session, in memory only. An unknown session goes to the primary, which has every write.
    let tokens = RefCell::new(BTreeMap::<NodeId, u64>::new());
    let from_replica = async |request: Arc<Request>| {
        let any = node.random(|stream| stream.below(replicas.len() as u64)) as usize;
        let (replica, at_least) = match (variant, tokens.borrow().get(&request.client)) {
            (Variant::RandomReplica, _) => (any, 0),
            (Variant::StickyOnly, _) => (request.client.index() % replicas.len(), 0),
            (_, Some(token)) => (any, *token),
            (_, None) => return Some(Err(Behind)),
        };
        node.call_within(PATIENCE_NS, replicas[replica], Read { request, at_least }).await
    };
    node.serve(async |request| {
        let (client, is_read) = (request.client, is_read(&request.function));
        let seen = if is_read && let Ok(seen) = from_replica(Arc::clone(&request)).await? {
            seen
        } else {
            node.call_within(PATIENCE_NS, PRIMARY, Execute { request }).await?
        };
        let mut tokens = tokens.borrow_mut();
        let token = tokens.entry(client).or_default();
        if !(is_read && variant == Variant::ForgetsWhatItRead) {
            *token = seen.position.max(*token);
        }
        Some(Reply::Ok(seen.value))
    })
    .await;
}

async fn primary(node: &Node, _: Rules) {
    let authority = GroupCommit::recover(node, Authority::default());
    let replicate = |replica: NodeId, after| {
        let writes: Vec<_> =
            authority.get().changes_after(after).iter().take(WRITES_MAX).cloned().collect();
        if !writes.is_empty() {
            node.tell(replica, &Replicate { after, writes });
        }
    };
    // The writes of one sync go to the replicas in one message.
    let sent = Cell::new(authority.get().version());
    join!(
        node.on(async |Execute { request }, _| {
            let mut value = Value::Nil;
            if is_read(&request.function) {
                value = authority.get().row(&request.key).value;
            } else if authority.write(request).await??.version > Some(sent.get()) {
                node.failpoint("primary.committed");
                let after = sent.replace(authority.get().version());
                node.all(REPLICAS).into_iter().for_each(|replica| replicate(replica, after));
            }
            Some(Seen { value, position: authority.get().version() })
        }),
        node.on(async |Pull { after }, replica| {
            replicate(replica, after);
            None
        }),
    );
}

/// A replica has its rows in memory, and requests them again after a restart.
async fn replica(node: &Node, Rules { variant, .. }: Rules) {
    let (rows, position) = (RefCell::new(Rows::new()), Cell::new(0));
    join!(
        node.every(PULL_NS, async || node.tell(PRIMARY, &Pull { after: position.get() })),
        node.on(async |Replicate { after, writes }, _| {
            if after > position.get() {
                node.sometimes("a write came before the one in front of it");
                if variant != Variant::UnorderedReplication {
                    return None;
                }
            }
            for (version, write) in (after + 1..).zip(&writes) {
                if rows.borrow().get(&write.key).is_none_or(|row| row.version < version) {
                    let row = Row { value: write.argument.clone(), version };
                    rows.borrow_mut().insert(write.key.clone(), row);
                }
            }
            let last = after + writes.len() as u64;
            if last > position.get() {
                position.set(last);
                node.note(Fact::Replicated { position: last });
            }
            None
        }),
        node.on(async |Read { request, at_least }, _| {
            if position.get() < at_least {
                node.sometimes("a replica is behind the session");
                return Some(Err(Behind));
            }
            let value = rows.borrow().get(&request.key).cloned().unwrap_or_default().value;
            Some(Ok(Seen { value, position: position.get() }))
        }),
    );
}
