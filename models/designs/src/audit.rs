//! An audit trail: each change has one entry, which is kept.
//!
//! ```text
//!   client ── write ──▶ store { change and its entry, in one record } ── Feed ──▶ trail { entries, position }
//! ```
//! | rule | without it |
//! |---|---|
//! | the entry is committed with its change, and the trail fetches it | `async_audit` |
//! | a hold outweighs the setting of retention | `early_rotation` |
//!
//! # Limits
//! Entries are not chained by hashes: no node of this design forges them. Reads are not audited.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::database::{self, Commits, Database, Feed};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, SECOND, State, calls, crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::Reported;
use wrack_sim::{Idempotency, Request};

design! {
    pub struct Audit = DesignInfo {
        name: "audit",
        codes: &["P39"],
        title: "Audit trail: an entry for every change, kept against a shorter retention",
        doc: "A store commits each change together with its entry. The trail fetches the entries from \
              the store, and keeps them with its position in one record. If its retention is cut, the \
              trail deletes only entries that are also older than `hold`.\n\n\
              The guarantee: each change has exactly one entry, which is kept. It holds through \
              crashes, pauses, any network fault and cuts of the retention, if `hold` is at least \
              the retention of the guarantee.",
        failpoints: &[database::COMMITTED, NamedDoc::new("trail.appended", "entries are durable")],
        messages: &NamedDoc::all([("feed", "entries that the trail fetches"), ("log", "entries that the store sends")]),
        controls: &NamedDoc::all([("retention-cut", "the trail is told to delete old entries")]),
        functions: &["read", "write"],
        guarantees: &["ASSERT", "AUD", "DUP", "LIVE"],
        tolerates: crash_recovery!("retention-cut"),
        sources: &["NIST SP 800-92: Guide to Computer Security Log Management, 2006"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The store sends each audit entry once, after the commit, and never retries. The entry is
        /// lost if the audit trail is down.
        AsyncAudit = "async_audit",
        /// The audit trail deletes entries as soon as its retention setting allows, even if they
        /// are under a hold.
        EarlyRotation = "early_rotation",
    }
    parameters {
        /// time for which an entry must not be deleted, whatever the retention is
        hold: u64 = duration(30 * 24 * 3_600 * SECOND),
    }
    nodes { STORE = "store" => store, TRAIL = "trail" => trail }
    clients = STORE;
}

calls! {
    Log { request: Arc<Request> } -> ();
}

async fn store(node: &Node, rules: Rules) {
    let database = Database::recover(node, Commits::AreBoth);
    join!(
        database.answer_calls(),
        node.serve(async |request| {
            let reply = database.execute(Arc::clone(&request)).await?;
            if rules.variant == Variant::AsyncAudit && !is_read(&request.function) {
                node.tell(TRAIL, &Log { request });
            }
            Some(reply)
        }),
    );
}

#[derive(Serialize, Deserialize)]
enum Step {
    /// Commands, the position in the feed after them, and the time.
    Append(Vec<Arc<Request>>, u64, u64),
    /// Deletes the entries up to this number.
    Purge(usize),
}

#[derive(Default)]
struct Trail {
    known: BTreeSet<Option<Idempotency>>,
    /// When each entry was written.
    written_ns: Vec<u64>,
    purged: usize,
    position: u64,
}

impl State for Trail {
    type Record = Step;
    type Outcome = ();

    fn apply(&mut self, step: Step, node: &Node) {
        match step {
            Step::Append(requests, position, now_ns) => {
                for request in
                    requests.iter().filter(|request| self.known.insert(request.idempotency))
                {
                    self.written_ns.push(now_ns);
                    let (operation, entry) =
                        (request.tag.operation(), self.written_ns.len() as u64);
                    node.note(Reported::Audited { operation, entry }.into());
                    database::taken(node, request.tag);
                }
                self.position = position;
            }
            Step::Purge(last) => {
                self.purged = last;
                node.note(Reported::Purged(last as u64).into());
            }
        }
    }
}

async fn trail(node: &Node, rules: Rules) {
    let trail = Durable::recover(node, Trail::default());
    let append = async |requests, position| {
        trail.write(Step::Append(requests, position, node.now())).await?;
        node.failpoint("trail.appended");
        Some(())
    };
    let fetch = async || {
        let after = (rules.variant != Variant::AsyncAudit).then_some(trail.get().position)?;
        let batch = node.insist(STORE, Feed { after }).await;
        (batch.version > after).then_some(())?;
        let requests = batch.changes.into_iter().filter_map(|change| change.request).collect();
        append(requests, batch.version).await
    };
    let rotate = async || {
        let retention_ns = node.fault("retention-cut")?.duration("retention")?;
        let hold_ns = if rules.variant == Variant::EarlyRotation { 0 } else { rules.hold };
        let is_old = |ns: &u64| ns.saturating_add(retention_ns.max(hold_ns)) <= node.now();
        let old = trail.get().written_ns.partition_point(is_old);
        (old > trail.get().purged).then_some(())?;
        trail.write(Step::Purge(old)).await
    };
    join!(
        node.every(20 * MILLISECOND, fetch),
        node.every(50 * MILLISECOND, rotate),
        node.on(async |Log { request }, _| append(vec![request], 0).await),
    );
}
