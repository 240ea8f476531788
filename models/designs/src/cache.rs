//! Cache-aside: apps cache the rows that they read, and the database announces each change to them.
//!
//! ```text
//!   client ── read ──▶ app-1 ── Fetch ───▶ database       a miss: cached, unless a newer version is known
//!          ◀─ value ──       ◀─ Fetched ──
//!   client ── read ──▶ app-1                               a hit
//!          ◀─ value ──
//!   client ── write ─▶ app-2 ── Commit ──▶ database ── fsync ─┐
//!                      app-1 ◀─ Invalidation 7 ───────────────┤     numbered, sent once
//!          ◀── ok ───  app-2 ◀─ Committed ────────────────────┘
//!                      app-1 ── Watch after 7 ──▶ database          repeated periodically
//!                            ◀─ News: 8, 9 ─────                    missed changes, and a renewed lease
//! ```
//! A cache hit can be stale, because the app does not query the database. Several rules together
//! bound that staleness, and each closes a gap that the others leave open:
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `database` | announce every commit | `no_invalidation` |
//! | `database` | announce a change after its commit, not before | `invalidate_before_commit` |
//! | `app` | cache a fetched row only if no newer version of its key is known | `unversioned_fill` |
//! | `app` | request missed invalidations, and serve no hits without a response | `lost_invalidation` |
//! | `class` | keys whose changes are not announced get a short time to live of their own | `global_ttl` |
//! | `authority` | store a write and its idempotency key in one record | retries take effect twice |
//!
//! # What it does not do
//! The database is a single point of failure: without it writes fail, and after `fresh` reads fail
//! too. A session that moves from one app to another may read older values than before, though
//! never older than the bound. Reads and writes of a session are in order only while it stays at
//! one app. So a scenario promises RYW and MR only if its clients have no reason to move. Every
//! reader that misses fetches the row by itself, so a hot key causes many fetches at once. Clocks
//! may be wrong, but they must not stop while the app runs, because a lease is a duration.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc, Tolerance};
use wrack_history::duration::SECOND;
use wrack_sim::{Cluster, Design, NodeId};

use self::app::App;
use self::database::Database;
use self::message::{Message, Peer};
use crate::named;

mod app;
mod class;
mod database;
mod message;

/// Cache-aside with versioned fill, numbered invalidation and classes of keys as a design.
pub struct Cache;

const INFO: DesignInfo = DesignInfo {
    name: "cache",
    codes: &["P06", "P08"],
    title: "Cache-aside: apps cache rows, and the database announces changes",
    doc: "Apps serve reads from memory. On a miss, an app fetches the row from the database, which \
          stores a version with every key. The app caches the row unless it knows a newer version. \
          Writes go through to the database. Once a write is durable, the database sends an \
          invalidation to every app. Invalidations are numbered. When an app finds a gap in the \
          numbers, and also periodically, it requests all invalidations after the last one that it \
          knows. An app that gets no response for the time `fresh` stops serving hits until it \
          does. Keys have classes: announced keys may be cached for long. Changes of quiet keys \
          are not announced, so they are never cached for longer than `fresh`.\n\n\
          The promise: no read is older than the bound, which a scenario may lower to `fresh` \
          (STALE), and every value read was written. This holds through crashes and restarts of \
          any node, evictions, changed times to live, and any network faults. It needs monotonic \
          clocks that do not stop, and a disk that keeps synced data. A session that stays at one \
          app reads its own writes and never goes back to an older version. So a scenario whose \
          clients have no reason to move may promise RYW and MR.",
    failpoints: &NamedDoc::all([
        ("database.received", "a write has arrived; nothing is written yet"),
        ("database.committed", "the write is durable; no invalidation is sent yet"),
        ("database.announced", "the invalidations are sent; the writer has no response yet"),
    ]),
    messages: &NamedDoc::all([
        ("invalidation", "invalidations, both those sent at once and those that an app requests"),
        ("row", "a row that an app fetches"),
    ]),
    controls: &NamedDoc::all([
        ("evict", "apps drop each cached key with a probability"),
        ("ttl", "changes the time to live of a class of keys"),
    ]),
    facts: &NamedDoc::all([
        ("cache_read", "an app served a read as a hit or a miss"),
        ("cached", "an app cached a version of a row, never an older one than before"),
        ("effect", "a write is durable in the database"),
    ]),
    situations: &NamedDoc::all([
        ("a fill is too old", "A fetched row arrives after the app learned of a newer version."),
        ("a retried write is recognised", "The database has already committed it."),
        ("an invalidation was missed", "The number of the next one leaves a gap."),
    ]),
    functions: &["read", "write"],
    guarantees: &["ASSERT", "LIVE", "PHANTOM", "STALE"],
    // Any number of nodes may fail at once: all state that matters is on the database's disk, and
    // apps fetch the rest again. A lease is a duration, so clocks must run, and at one rate.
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
        "lost-invalidation",
        "partition",
        "pause",
        "reorder",
        "slow-disk",
        "ttl-change",
        "not client.key=colliding",
        "not client.key=none and client.attempts>1",
        "not client.key=none and duplicate.messages=all",
        "not client.key=none and duplicate.messages=requests",
        "not failpoint.clock=stops",
        "not pause.clock=stops",
    ]),
    sources: &[
        "Nishtala et al.: Scaling Memcache at Facebook, NSDI 2013, sections 3.2.1 and 4.1",
        "Gray and Cheriton: Leases: An Efficient Fault-Tolerant Mechanism, SOSP 1989",
        "Ports, Clements, Zhang, Madden and Liskov: Transactional Consistency and Automatic Management \
         in an Application Data Cache, OSDI 2010",
        "Lu, Meta: Cache Made Consistent, 2022",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// All keys share one time to live. An operator raises it for the announced keys, and rows
        /// of quiet keys then stay cached just as long. The price list of a partner is shown a
        /// quarter of an hour late.
        GlobalTtl = "global_ttl",
        /// The database sends the invalidation before it commits the write. An app that misses in
        /// between fetches the old row and keeps it. Most tutorials put the two lines in this
        /// order.
        InvalidateBeforeCommit = "invalidate_before_commit",
        /// Invalidations are sent once, and apps do not request missed ones. After a lost packet,
        /// or a crash between commit and send, the old value stays cached until its time to live
        /// ends. Facebook's memcache had to derive invalidations from the commit log.
        LostInvalidation = "lost_invalidation",
        /// There are no invalidations: only the time to live removes old rows. A deployment changes
        /// every row right after the caches were filled, and users see the old ones for fifteen
        /// minutes.
        NoInvalidation = "no_invalidation",
        /// An app caches every fetched row without comparing versions. A slow response of the
        /// database arrives after the invalidation of the row that it contains, and the old row
        /// stays cached. Memcache introduced lease tokens against such stale sets.
        UnversionedFill = "unversioned_fill",
    }
    parameters {
        /// number of apps, which serve clients and cache rows; named app-1, app-2 …
        apps: usize = integer((1, 100), 2).drawn_from(1, 4),
        /// how long an app caches announced keys
        ttl: u64 = duration(900 * SECOND).drawn_from(2 * SECOND as i64, 900 * SECOND as i64),
        /// how long an app caches quiet keys; never longer than `fresh`
        quiet_ttl: u64 = duration(2 * SECOND),
        /// whether keys whose name ends in an odd digit are quiet
        quiet_keys: bool = flag(false),
        /// how long an app serves hits after its last answered request for missed invalidations
        fresh: u64 = duration(3 * SECOND),
    }
    nodes { "app" * apps, "database" }
}

impl Design for Cache {
    type Peer = Peer;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        let (rules, database) = (Rules::of(cluster), named(cluster, "database"));
        match id == database {
            true => Server::Database(Database::new(rules)),
            false => Server::App(App::new(rules, database)),
        }
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Fetched { .. } => "row",
            Peer::Invalidation(..) | Peer::News(_) => "invalidation",
            _ => "",
        }
    }

    /// Clients talk to the apps only.
    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().take(Rules::of(cluster).apps).collect()
    }
}

wrack_sim::nodes! {
    /// A node of the design.
    pub enum Server: Message {
        /// An app with its cache.
        App(App),
        /// The database.
        Database(Database),
    }
}

#[cfg(test)]
mod tests;
