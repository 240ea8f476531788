//! Regions: each key has one home that takes its writes, and the other regions follow.
//!
//! ```text
//!   client ──▶ region-2 ── Commit ──▶ region-1, the home of the key { rows }
//!                 ▲                      │
//!                 └──────── Feed ────────┴──▶ region-3
//! ```
//! | rule | without it |
//! |---|---|
//! | a key whose home cannot be reached is not served | `two_homes` |
//! | a home answers without waiting for other regions | `sync_everywhere` |
//!
//! # Limits
//! Homes never move. The copies in other regions are in memory, and only `two_homes` serves from them.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::database::{self, Batch, Commits, Database, Transaction};
use wrack_design_kit::{Mirror, Node, calls, crash_recovery, design, is_read, join};
use wrack_history::fact::Incident;
use wrack_sim::{NodeId, Reply, Request};

design! {
    pub struct Regions = DesignInfo {
        name: "regions",
        codes: &["P41"],
        title: "Regions: one home for each key, and copies everywhere else",
        doc: "Clients talk to their own region. It forwards each command to the home of the key, \
              which commits it and answers. The other regions follow each home by its feed. While a \
              home cannot be reached, its keys are not served. A scenario sets the distances with \
              `[[route]]`.\n\n\
              The guarantees: clients see a single counter for each key, and no update is lost. They \
              hold through partitions, crashes, pauses and any network fault. The metric \
              `region-conflicts` counts the changes to a key outside of its home.",
        failpoints: &[database::COMMITTED],
        facts: &[Incident::RegionConflict.declared()],
        functions: &["increment", "read"],
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD"],
        tolerates: crash_recovery!("bandwidth"),
        sources: &["Cooper et al.: PNUTS, VLDB 2008 (a master for each record)"],
        ..DesignInfo::BLANK
    };
    variants {
        /// A home answers a write only when every other region has confirmed it. That is correct, but each write takes the
        /// longest round trip once more, and clients give up.
        SyncEverywhere = "sync_everywhere",
        /// A region that cannot reach a key's home region serves the key from its own copy, while
        /// the home region keeps serving it too.
        TwoHomes = "two_homes",
    }
    parameters {
        /// number of regions, named region-1, region-2 …
        regions: usize = integer((2, 20), 3).drawn_from(2, 3),
    }
    nodes { REGIONS = "region" * regions => region }
    clients = REGIONS;
}

calls! {
    Forward { request: Arc<Request> } -> Reply;
    Confirm {} -> ();
}

async fn region(node: &Node, rules: Rules) {
    let (database, regions) = (Database::recover(node, Commits::AreEffects), node.all(REGIONS));
    let home = |key: &str| regions[key.bytes().map(usize::from).sum::<usize>() % regions.len()];
    let others = regions.iter().filter(|other| **other != node.id());
    let copies: BTreeMap<NodeId, Mirror> =
        others.map(|other| (*other, Mirror::default())).collect();
    let at_home = async |request: Arc<Request>| {
        let waits = rules.variant == Variant::SyncEverywhere && !is_read(&request.function);
        let reply = database.execute(request).await?;
        if waits {
            node.share(copies.keys(), copies.len(), async |other| {
                node.insist(*other, Confirm {}).await
            })
            .await;
        }
        Some(reply)
    };
    let take_over = async |request: Arc<Request>| {
        let key = &request.key;
        let copy = Transaction::default()
            .when(key.clone(), 0)
            .write(key.clone(), copies[&home(key)].row(key).value);
        database.commit(copy).await?;
        database.execute(request).await
    };
    let count_conflicts = |batch: &Batch| {
        let own = batch
            .changes
            .iter()
            .filter(|change| change.request.is_some() && home(&change.key) == node.id());
        own.for_each(|_| node.count(Incident::RegionConflict));
    };
    join!(
        database.answer_calls(),
        node.share(&copies, copies.len(), async |(other, copy)| copy
            .follow(node, *other, count_conflicts)
            .await),
        node.on(async |Forward { request }, _| at_home(request).await),
        node.on(async |Confirm {}, _| Some(())),
        node.serve(async |request| {
            if home(&request.key) == node.id() {
                return at_home(request).await;
            }
            match node.call(home(&request.key), Forward { request: Arc::clone(&request) }).await {
                None if rules.variant == Variant::TwoHomes => take_over(request).await,
                reply => reply,
            }
        }),
    );
}
