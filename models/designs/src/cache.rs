//! Cache-aside: apps cache the rows that they read, and the database announces each change to them.
//!
//! ```text
//!   client ── read ──▶ app-1 ── Fetch ───▶ database       a miss: cached, unless a newer version is known
//!          ◀─ value ──       ◀─ Fetched ──
//!   client ── read ──▶ app-1                               a hit
//!          ◀─ value ──
//!   client ── write ─▶ app-2 ── Commit ──▶ database ── fsync ─┐
//!                      app-1 ◀─ Invalidation 7 ───────────────┤     numbered, sent once
//!          ◀── ok ───  app-2 ◀─ the version ──────────────────┘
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
//! | `app` | keys whose changes are not announced get a short time to live of their own | `global_ttl` |
//! | `database` | store a write and its idempotency key in one record | retries take effect twice |
//!
//! # What it does not do
//! The database is a single point of failure: without it writes fail, and after `fresh` reads fail
//! too. A session that moves from one app to another may read older values than before, though
//! never older than the bound. Reads and writes of a session are in order only while it stays at
//! one app. So a scenario promises RYW and MR only if its clients have no reason to move. Every
//! reader that misses fetches the row by itself, so a hot key causes many fetches at once. Clocks
//! may be wrong, but they must not stop while the app runs, because a lease is a duration.

use std::cell::RefCell;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::database::Row;
use wrack_design_kit::{GroupCommit, Node, SECOND, calls, design, join};
use wrack_history::SmolStr;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::Request;

use crate::authority::Authority;

mod app;

design! {
    /// Cache-aside with versioned fill, numbered invalidation and classes of keys as a design.
    pub struct Cache = DesignInfo {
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
              (bounded-staleness), and every value read was written. This holds through crashes \
              and restarts of \
              any node, evictions, changed times to live, and any network faults. It needs monotonic \
              clocks that do not stop, and a disk that keeps synced data. A session that stays at one \
              app reads its own writes and never goes back to an older version. So a scenario whose \
              clients have no reason to move may promise read-your-writes and monotonic-reads.",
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
        ..DesignInfo::BLANK
    };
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
    nodes { APPS = "app" * apps => app::run, DATABASE = "database" => database }
    clients = APPS;
    kinds { "invalidation" = [Invalidation, Watch.answers], "row" = [Fetch.answers] }
}

calls! {
    /// Returns the version of the key once the write is durable.
    Commit { request: Arc<Request> } -> u64;
    Fetch { request: Arc<Request> } -> Fetched;
    /// A notice to every app, which is sent once. Announcements are numbered from 1.
    Invalidation { number: usize, change: Change } -> ();
    /// Returns the announcements after this number. It is `None` after a restart, when the cache is empty.
    Watch { after: Option<usize> } -> News;
}

/// The announcement that a key has a new version.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Change {
    key: SmolStr,
    version: u64,
}

#[derive(Debug, Serialize, Deserialize)]
struct Fetched {
    row: Row,
    /// The newest version of any key.
    as_of: u64,
}

#[derive(Debug, Serialize, Deserialize)]
struct News {
    changes: Vec<Change>,
    /// The number of the last announcement.
    upto: usize,
    as_of: u64,
}

impl Rules {
    /// Whether changes of a key are not announced, like those of an import job or another team.
    fn is_quiet(self, key: &str) -> bool {
        self.quiet_keys && key.bytes().last().is_some_and(|last| last % 2 == 1)
    }

    fn announces(self, change: &Change) -> bool {
        self.variant != Variant::NoInvalidation && !self.is_quiet(&change.key)
    }
}

async fn database(node: &Node, rules: Rules) {
    let authority = GroupCommit::recover(node, Authority::default());
    // Announcements are derived from the log, so a crash loses none.
    let announced = RefCell::new(announcements(&authority.get(), rules));
    let announce = |change: Change| {
        if rules.announces(&change) {
            announced.borrow_mut().push(change.clone());
            let invalidation = Invalidation { number: announced.borrow().len(), change };
            let Invalidation { number, change: Change { key, version } } = &invalidation;
            node.log(|| {
                format!("sent invalidation {number} to all apps: {key} has version {version}")
            });
            node.all(APPS).into_iter().for_each(|app| node.tell(app, &invalidation));
        }
    };
    let announces_early = rules.variant == Variant::InvalidateBeforeCommit;
    join!(
        node.on(async |Commit { request }, _| {
            let key = request.key.clone();
            if authority.get().has_executed(&request) {
                node.sometimes("a retried write is recognised");
                return Some(authority.get().row(&key).version);
            }
            if announces_early {
                // The new version is unknown yet, so the current one is announced.
                announce(Change { key: key.clone(), version: authority.get().version() });
            }
            node.failpoint("database.received");
            let version = authority.write(request).await??.version?;
            node.failpoint("database.committed");
            if !announces_early {
                announce(Change { key, version });
            }
            node.failpoint("database.announced");
            Some(version)
        }),
        node.on(async |Fetch { request }, _| {
            let authority = authority.get();
            Some(Fetched { row: authority.row(&request.key), as_of: authority.version() })
        }),
        node.on(async |Watch { after }, _| {
            let announced = announced.borrow();
            let missed = after.and_then(|after| announced.get(after..)).unwrap_or_default();
            let as_of = authority.get().version();
            Some(News { changes: missed.to_vec(), upto: announced.len(), as_of })
        }),
    );
}

fn announcements(authority: &Authority, rules: Rules) -> Vec<Change> {
    let writes = authority.changes_after(0).iter().zip(1..);
    let changes = writes.map(|(write, version)| Change { key: write.key.clone(), version });
    changes.filter(|change| rules.announces(change)).collect()
}

#[cfg(test)]
mod tests;
