//! Write-through: each change is committed to the database, and then set in a cache that serves the reads.
//!
//! ```text
//!   client ── write ─▶ app-1 ── Commit ──▶ database ── fsync
//!                            ◀─ the row as of change 7 ──
//!          ◀── ok ───        ── Set, as of 7 ─▶ cache
//!   client ── read ──▶ app-2 ── Get ──▶ cache                     a hit
//!          ◀─ value ──
//!                      cache ── Watch after 6 ──▶ database        reconciliation, at regular intervals
//!                            ◀─ Changed: the rows of 7, 8 ──      rows whose `Set` was lost
//! ```
//! The cache contains what the database had, and nothing else. So it can lose any row at any time.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `app` | write to the database, not only to the cache | `cache_only_write` |
//! | `app` | commit first, and set the row that the database returns | `set_before_commit` |
//! | `cache` | compare the age of rows, because a late one may be outdated | the old row stays |
//! | `cache` | reconcile, and serve no hits without it | rows stay outdated after a lost `Set` |
//!
//! # Limits
//! While the cache is down, reads fail. A session may read an older value than before for up to `fresh`. The design
//! `cache` is the alternative for local caches: apps cache what they read, and the database announces changes.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{GroupCommit, Node, SECOND, calls, design, is_read, join};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Reply, Request};

use crate::authority::{Authority, PATIENCE_NS};
use crate::evictable::{Entry, Evictable};

design! {
    pub struct WriteThrough = DesignInfo {
        name: "write-through",
        codes: &["P07"],
        title: "Write-through cache: changes go to the database first, and then to the cache",
        doc: "Apps serve reads from a shared cache, and request rows that it does not have from the \
              database. An app sends each change to the database. When the change is durable, the \
              response contains the new row, and the app sets it in the cache. Rows carry the number of \
              changes that the database had made, so the cache does not replace a row by an older one. \
              The cache periodically requests all rows that have changed (reconciliation). If it gets no \
              response for the time `fresh`, it serves no hits until it does.\n\n\
              The promise: no read is older than the bound, which a scenario may lower to `fresh` \
              (bounded-staleness), every value read was written and not refused \
              (no-unwritten-reads), no acknowledged change is \
              lost, and none takes effect twice. This holds through crashes and restarts of any node, \
              evictions, and any network fault. It needs monotonic clocks that do not stop, and a disk \
              that keeps synced data.",
        failpoints: &NamedDoc::all([
            ("app.committed", "the database has the change; the cache and the client have no answer"),
            ("database.committed", "the change is durable; its app has no answer yet"),
        ]),
        controls: &[NamedDoc::new("evict", "the cache drops each key with a probability")],
        facts: &NamedDoc::all([
            ("cache_read", "the cache received a read, as a hit or a miss"),
            ("effect", "a change is durable in the database"),
        ]),
        situations: &NamedDoc::all([
            ("a retried change is recognised", "The database has already committed it."),
            ("a row is too old for the cache", "The cache has learned of a newer one since."),
        ]),
        functions: wrack_design_kit::FUNCTIONS,
        guarantees: &["ASSERT", "DUP", "LIVE", "LOST", "PHANTOM", "STALE"],
        // The time `fresh` is a duration, so clocks must run, and at one rate.
        tolerates: &Tolerance::any([
            "clock-step",
            "crash",
            "disk-error",
            "disk-full",
            "duplicate",
            "eviction",
            "failpoint",
            "grey-link",
            "latency",
            "loss",
            "partition",
            "pause",
            "reorder",
            "slow-disk",
            "not client.key=colliding",
            "not client.key=none and client.attempts>1",
            "not client.key=none and duplicate.messages=all",
            "not client.key=none and duplicate.messages=requests",
            "not failpoint.clock=stops",
            "not pause.clock=stops",
        ]),
        sources: &[
            "Nishtala et al.: Scaling Memcache at Facebook, NSDI 2013",
            "Redis: Key Eviction; Memcached: User Internals",
            "Ruby on Rails Guides: Active Record Callbacks, transaction callbacks",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// Changes are made only in the cache, because a shopping cart seems too short-lived for
        /// the database. When memory is full, the cache evicts carts that customers still fill.
        /// Redis with the policy `allkeys-lru` and Memcached evict any key, also one without a
        /// copy.
        CacheOnlyWrite = "cache_only_write",
        /// An app changes the row in the cache, and then sends the change to the database. If the
        /// database refuses it, the cache shows a value that never existed. Callbacks that run
        /// before the commit do this, such as `after_save` in Rails, where `after_commit` is meant.
        SetBeforeCommit = "set_before_commit",
    }
    parameters {
        /// number of apps, named app-1, app-2 …
        apps: usize = integer((1, 100), 2).drawn_from(1, 4),
        /// how long the cache serves hits after its last answered reconciliation
        fresh: u64 = duration(3 * SECOND).drawn_from(SECOND as i64, 3 * SECOND as i64),
    }
    nodes { APPS = "app" * apps => app, CACHE = "cache" => cache, DATABASE = "database" => database }
    clients = APPS;
}

calls! {
    /// Reads from the cache. The answer is `None` on a miss.
    Get { request: Arc<Request> } -> Option<Value>;
    /// A notice to the cache, with a row from the database.
    Set { row: Row } -> ();
    /// Executes a change in the cache, in both broken variants.
    Execute { request: Arc<Request> } -> Reply;
    /// Reads from the database.
    Fetch { request: Arc<Request> } -> Row;
    /// Executes a change in the database. The answer has the row afterwards.
    Commit { request: Arc<Request> } -> (Reply, Row);
    /// Returns the rows that changed after this number of changes. It is `None` after a restart, when the cache is empty.
    Watch { after: Option<u64> } -> Changed;
}

/// The state of a key as the database had it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Row {
    key: SmolStr,
    cell: wrack_design_kit::Cell,
    /// How many changes of any key the database had made.
    as_of: u64,
}

#[derive(Debug, Serialize, Deserialize)]
struct Changed {
    rows: Vec<Row>,
    as_of: u64,
}

async fn app(node: &Node, Rules { variant, .. }: Rules) {
    node.serve(async |request| match is_read(&request.function) {
        true => read(node, request).await,
        false => change(node, variant, request).await,
    })
    .await;
}

async fn read(node: &Node, request: Arc<Request>) -> Option<Reply> {
    let get = Get { request: Arc::clone(&request) };
    if let Some(value) = node.call_within(PATIENCE_NS, CACHE, get).await? {
        return Some(Reply::Ok(value));
    }
    let row = node.call_within(PATIENCE_NS, DATABASE, Fetch { request }).await?;
    let value = row.cell.read();
    node.tell(CACHE, &Set { row });
    Some(Reply::Ok(value))
}

async fn change(node: &Node, variant: Variant, request: Arc<Request>) -> Option<Reply> {
    if variant != Variant::Reference {
        let execute = Execute { request: Arc::clone(&request) };
        let reply = node.call_within(PATIENCE_NS, CACHE, execute).await?;
        if variant == Variant::CacheOnlyWrite {
            return Some(reply);
        }
    }
    let (reply, row) = node.call_within(PATIENCE_NS, DATABASE, Commit { request }).await?;
    node.failpoint("app.committed");
    if variant == Variant::Reference {
        node.tell(CACHE, &Set { row });
    }
    Some(reply)
}

async fn cache(node: &Node, Rules { fresh, .. }: Rules) {
    let rows = Evictable::<Row>::new(node);
    // The number of changes at the last reconciliation, and until when that allows hits.
    let (reconciled, fresh_until_ns) = (Cell::new(None), Cell::new(0));
    let insert = |row: Row| rows.insert(&row.key.clone(), Entry { row, asked_ns: node.now() });
    // A row from before the last reconciliation is too old: the cache may have had a newer one, and dropped it.
    let set = |row: Row| {
        let cached = rows.get(&row.key).map_or(0, |entry| entry.row.as_of);
        match reconciled.get().is_some_and(|as_of| row.as_of >= cached.max(as_of)) {
            true => insert(row),
            false => node.sometimes("a row is too old for the cache"),
        }
    };
    join!(
        rows.evict_on_control(),
        node.every(fresh / 4, async || {
            let (asked_ns, after) = (node.now(), reconciled.get());
            let changed = node.insist(DATABASE, Watch { after }).await;
            reconciled.set(Some(changed.as_of));
            fresh_until_ns.set(asked_ns + fresh);
            changed.rows.into_iter().for_each(&set);
        }),
        node.on(async |Get { request }, _| {
            let entry = rows.get(&request.key).filter(|_| node.now() < fresh_until_ns.get());
            node.note(Fact::CacheRead { operation: request.tag.operation(), hit: entry.is_some() });
            Some(entry.map(|entry| entry.row.cell.read()))
        }),
        node.on(async |Set { row }, _| {
            set(row);
            None
        }),
        node.on(async |Execute { request }, _| {
            let mut row = rows.get(&request.key).map(|entry| entry.row).unwrap_or_default();
            let applied = row.cell.apply(&request.function, &request.argument);
            insert(Row { key: request.key.clone(), ..row });
            Some(applied.reply)
        }),
    );
}

async fn database(node: &Node, _: Rules) {
    let authority = GroupCommit::recover(node, Authority::default());
    let row = |key: &SmolStr| {
        let cell = authority.get().machine.table.cell(key).cloned().unwrap_or_default();
        Row { key: key.clone(), cell, as_of: authority.get().version() }
    };
    join!(
        node.on(async |Fetch { request }, _| Some(row(&request.key))),
        node.on(async |Commit { request }, _| {
            let is_retry = authority.get().has_executed(&request);
            let committed = authority.write(Arc::clone(&request)).await??;
            match is_retry {
                true => node.sometimes("a retried change is recognised"),
                false => node.failpoint("database.committed"),
            }
            Some((committed.reply, row(&request.key)))
        }),
        node.on(async |Watch { after }, _| {
            let authority = authority.get();
            let changes = authority.changes_after(after.unwrap_or(authority.version()));
            let keys: BTreeSet<_> = changes.iter().map(|change| &change.key).collect();
            Some(Changed { rows: keys.into_iter().map(row).collect(), as_of: authority.version() })
        }),
    );
}

#[cfg(test)]
mod tests {
    use wrack_design_kit::SECOND;

    use super::WriteThrough;
    use crate::bench::{Bench, read, told, write};

    const APP: u16 = 0;
    const CACHE: u16 = 2;
    const DATABASE: u16 = 3;

    #[test]
    fn a_late_row_never_replaces_a_newer_one_and_hits_end_without_reconciliation() {
        let [mut app, mut cache, mut database] =
            [APP, CACHE, DATABASE].map(|id| Bench::<WriteThrough>::new("reference", id));
        let watch = cache.restart();
        cache.deliver(DATABASE, database.deliver(CACHE, watch));
        let [older, newer] = [1, 2].map(|number| {
            let committed = database.deliver(APP, app.ask(&write(number)));
            app.deliver(DATABASE, committed)
        });
        cache.deliver(APP, newer);
        cache.deliver(APP, older);
        let mut hit_at = |now_ns| {
            cache.now_ns = now_ns;
            let answer = cache.deliver(APP, app.ask(&read(3)));
            told(&app.deliver(CACHE, answer)).pop()
        };
        assert_eq!([hit_at(3 * SECOND), hit_at(4 * SECOND)], [Some(2.into()), None]);
    }
}
