//! Write-through: each change is committed to the database, and then set in a cache that serves the reads.
//!
//! ```text
//!   client ── write ─▶ app-1 ── Commit ──▶ database ── fsync
//!                            ◀─ Committed, the row as of change 7 ──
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

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc, Tolerance};
use wrack_history::duration::SECOND;
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::app::App;
use self::cache::Cache;
use self::message::{Message, Peer};
use crate::named;

mod app;
mod cache;
mod database;
mod message;

/// The design of a write-through cache.
pub struct WriteThrough;

const INFO: DesignInfo = DesignInfo {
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
          (STALE), every value read was written and not refused (PHANTOM), no acknowledged change is \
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
    ..Rules::INFO
};

declare_rules! {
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
    nodes { "app" * apps, "cache", "database" }
}

impl Design for WriteThrough {
    type Peer = Peer;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        let Rules { variant, fresh, .. } = Rules::of(cluster);
        let (cache, database) = (named(cluster, "cache"), named(cluster, "database"));
        if id == cache {
            return Server::Cache(Cache::new(database, fresh));
        }
        if id == database {
            return Server::Database(Flow::new(database::database));
        }
        Server::App(App { variant, cache, database })
    }

    /// Clients talk to the apps only.
    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().take(Rules::of(cluster).apps).collect()
    }
}

wrack_sim::nodes! {
    /// A node of the design.
    pub enum Server: Message {
        /// An app.
        App(App),
        /// The cache.
        Cache(Cache),
        /// The database.
        Database(Flow<Message>),
    }
}

#[cfg(test)]
mod tests;
