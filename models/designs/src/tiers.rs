//! Data in tiers: one application reads from a primary, a replica or a cache, as each read requires.
//!
//! ```text
//!   client ── write, read ───▶ app ─────────────── far ───────────────▶ primary { rows }
//!          ── read-bounded ──▶ app ── near ──▶ replica ◀──── Feed ────────┘
//!          ── read-cached ───▶ app ──▶ cache; after a miss, the replica
//! ```
//! The latency of each tier is that of its links, which a scenario sets with `[[route]]`.
//!
//! | rule | without it |
//! |---|---|
//! | strong reads go to the primary | `t1_on_replica` |
//! | the replica answers only while it knows that it is recent | `unbounded_replica` |
//! | only reads that ask for it use the cache | `cache_for_all` |
//!
//! # Limits
//! The primary is one node, which stands for a consensus group. Nothing invalidates the cache.

use std::sync::Arc;

use wrack_design_kit::cache::{self, Fill, Lookup};
use wrack_design_kit::database::{self, Commit, Read, Row, Transaction};
use wrack_design_kit::{Mirror, Node, SECOND, calls, crash_recovery, design, join};
use wrack_history::SmolStr;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::{Reply, Request};

design! {
    pub struct Tiers = DesignInfo {
        name: "tiers",
        codes: &["P05"],
        title: "Tiers: strong, bounded and cached reads, each with its own promise and latency",
        doc: "Writes and strong reads go to a primary. Bounded reads go to a replica, which answers \
              only if it was current two seconds ago; otherwise the application asks the primary. \
              Cached reads go to a cache that keeps each row for `ttl`, and after a miss to the \
              replica.\n\n\
              The guarantee: strong reads are linearizable, bounded ones at most five seconds behind, \
              and cached ones at most a minute. It holds through crashes, pauses, evictions and any \
              network fault, as long as clocks go on and are at most 40% slow.",
        roles: &["replica"],
        failpoints: &[database::COMMITTED],
        messages: &NamedDoc::all([("feed", "the replication")]),
        controls: &[cache::EVICT, database::WATCH_GAP],
        functions: &["read", "read-bounded", "read-cached", "write"],
        guarantees: &["ASSERT", "LIVE", "TIER"],
        tolerates: crash_recovery!(
            "eviction", "watch-gap", "not pause.clock=stops", "not failpoint.clock=stops", "not drift.ppm<-400000",
            "not workload.name=register",
        ),
        sources: &["Terry: Replicated Data Consistency Explained Through Baseball, CACM 2013"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The cache was put in front of bounded reads, too, to take load from the replica. Its time to live is longer than
        /// their bound.
        CacheForAll = "cache_for_all",
        /// A pool of connections sends all reads to the replica, also the strong ones.
        T1OnReplica = "t1_on_replica",
        /// The replica answers however long it has been cut off from the primary.
        UnboundedReplica = "unbounded_replica",
    }
    parameters {
        /// how long the cache keeps a row
        ttl: u64 = duration(20 * SECOND).drawn_from(1_000_000_000, 30_000_000_000),
    }
    nodes { APP = "app" => app, CACHE = "cache" => cache::run, REPLICA = "replica" => replica, PRIMARY = "primary" => database::run }
    clients = APP;
}

calls! {
    /// A row of the replica; `None` if that may be too old.
    ReadRecent { key: SmolStr } -> Option<Row>;
}

/// The age from which the replica does not answer.
const RECENT_NS: u64 = 2 * SECOND;

async fn replica(node: &Node, rules: Rules) {
    let copy = Mirror::default();
    let age_ns = if rules.variant == Variant::UnboundedReplica { u64::MAX } else { RECENT_NS };
    node.role("replica", 0);
    join!(
        copy.replicate(node, PRIMARY),
        node.on(async |ReadRecent { key }, _| {
            let answers = copy.is_within(node, age_ns);
            Some(answers.then(|| copy.row(&key)))
        }),
    );
}

async fn app(node: &Node, rules: Rules) {
    let strong =
        async |key: &SmolStr| node.call(PRIMARY, Read { keys: vec![key.clone()] }).await?.pop();
    let bounded = async |key: &SmolStr| match node
        .call(REPLICA, ReadRecent { key: key.clone() })
        .await
        .flatten()
    {
        Some(row) => Some(row),
        None => strong(key).await,
    };
    let cached = async |Request { key, tag, .. }: &Request| {
        if let Some(row) = node.call(CACHE, Lookup { key: key.clone(), tag: *tag }).await.flatten()
        {
            return Some(row);
        }
        let row = bounded(key).await?;
        node.tell(CACHE, &Fill { key: key.clone(), row: row.clone(), ttl_ns: rules.ttl });
        Some(row)
    };
    node.serve(async |request: Arc<Request>| {
        let route = (request.function.as_str(), rules.variant);
        let row = match route {
            ("read-cached", _) | ("read-bounded", Variant::CacheForAll) => cached(&request).await,
            ("read-bounded", _) | ("read", Variant::T1OnReplica) => bounded(&request.key).await,
            ("read", _) => strong(&request.key).await,
            _ => {
                return node
                    .call(PRIMARY, Commit { transaction: Transaction::of(request) })
                    .await?;
            }
        };
        Some(Reply::Ok(row?.value))
    })
    .await;
}
