//! Event sourcing: a log of deposits is the truth, balances are a view of it, and each deposit sends a mail.
//!
//! ```text
//!   client ── increment ──▶ view ── Commit ──▶ store { events }
//!          ── read ───────▶ view { position, balances } ◀── Feed ──┤
//!                           view { mailed } ◀── Feed ──────────────┘
//!                             └── Perform ──▶ mail
//! ```
//! | rule | without it |
//! |---|---|
//! | a handler uses nothing but its event | `clock_in_handler` |
//! | mails have a position of their own, which a rebuild keeps | `effects_on_replay` |
//! | position and balances are one record | `sparse_checkpoint` |
//! | a read waits until the view has all events | `early_serve` |
//!
//! # Limits
//! The log is never compacted, and there is one view.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_design_kit::database::{
    self, Change, Commit, Commits, Database, Feed, Read, Transaction,
};
use wrack_design_kit::external::{self, Perform};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, SECOND, State, crash_recovery, design, is_read, join,
};
use wrack_history::SmolStr;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::Reply;

design! {
    pub struct EventSourcing = DesignInfo {
        name: "event-sourcing",
        codes: &["P12", "P13"],
        title: "Event sourcing: a view that can be rebuilt, and mails that are sent once",
        doc: "Each deposit is an event in a store. A view folds the events into balances, and stores \
              them with its position in one record. A read asks the store for the last event of its \
              key, and waits until the view has it. A mailer with a position of its own sends one mail \
              for each event, with the version of the event as the idempotency key. The fault `replay` \
              rebuilds the view from the first event.\n\n\
              The guarantees: clients see a single counter for each key, and each deposit sends \
              exactly one mail. They hold through rebuilds, crashes, pauses, any network fault, a slow \
              view, and a mail service that withholds answers.",
        failpoints: &[
            database::COMMITTED,
            NamedDoc::new("view.folded", "events are in the view"),
            NamedDoc::new("view.mailed", "mails are sent; their position is not stored"),
            external::PERFORMED,
        ],
        controls: &[
            NamedDoc::new("replay", "the view is rebuilt"),
            NamedDoc::new("slow-worker", "the view folds slowly"),
            external::UNRELIABLE,
        ],
        functions: &["increment", "read"],
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "MISS"],
        tolerates: crash_recovery!("external-api", "replay", "slow-worker"),
        sources: &["Fowler: Event Sourcing, 2005 (external systems and replay)"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The event handler uses the current time to skip expired deposits. When the view is
        /// rebuilt later, all old deposits look expired.
        ClockInHandler = "clock_in_handler",
        /// The view answers reads while it is being rebuilt, from the events that it has so far.
        EarlyServe = "early_serve",
        /// Mails are sent by a handler of the view, so a rebuild sends them again. Their keys contain the number of the
        /// rebuild, so the mail service takes them for new ones.
        EffectsOnReplay = "effects_on_replay",
        /// The balances are stored at once, and the position only now and then. After a crash, the view adds events twice.
        SparseCheckpoint = "sparse_checkpoint",
    }
    nodes { VIEW = "view" => view, STORE = "store" => store, MAIL = "mail" => external::run }
    clients = VIEW;
}

/// The age at which `clock_in_handler` considers a deposit expired.
const EXPIRES_NS: u64 = 2 * SECOND;
/// The number of events between two positions that `sparse_checkpoint` stores.
const CHECKPOINT: u64 = 50;

async fn store(node: &Node, _: Rules) {
    Database::recover(node, Commits::AreQueued).answer_calls().await;
}

#[derive(Serialize, Deserialize)]
enum Step {
    /// Amounts for keys, and the position from which the view goes on after a crash.
    Folded(Vec<(SmolStr, i64)>, u64),
    Mailed(u64),
    /// Empties the view, and says whether mails are a part of it.
    Reset(bool),
}

#[derive(Default)]
struct View {
    balances: BTreeMap<SmolStr, i64>,
    checkpoint: u64,
    mailed: u64,
    /// How often the mails have started again.
    mail_runs: u64,
}

impl State for View {
    type Record = Step;
    type Outcome = ();

    fn apply(&mut self, step: Step, _: &Node) {
        match step {
            Step::Folded(amounts, checkpoint) => {
                amounts
                    .into_iter()
                    .for_each(|(key, amount)| *self.balances.entry(key).or_default() += amount);
                self.checkpoint = checkpoint;
            }
            Step::Mailed(position) => self.mailed = position,
            Step::Reset(false) => (self.balances, self.checkpoint) = Default::default(),
            Step::Reset(true) => *self = Self { mail_runs: self.mail_runs + 1, ..Self::default() },
        }
    }
}

async fn view(node: &Node, Rules { variant }: Rules) {
    let view = Durable::recover(node, View::default());
    let (position, is_rebuilding) = (Cell::new(view.get().checkpoint), Cell::new(false));
    let amount = |change: Change| {
        let has_expired =
            variant == Variant::ClockInHandler && node.wall() > change.committed_ns + EXPIRES_NS;
        Some((change.key, change.request?.argument.as_integer().filter(|_| !has_expired)?))
    };
    let fold = async || {
        let after = position.get();
        let batch = node.insist(STORE, Feed { after }).await;
        node.work(batch.changes.len() as u64 * MILLISECOND / 4).await;
        let turn = view.turn().await;
        // A rebuild may have begun meanwhile.
        (position.get() == after && batch.version > after).then_some(())?;
        let behind =
            if variant == Variant::SparseCheckpoint { batch.version % CHECKPOINT } else { 0 };
        turn.write(Step::Folded(
            batch.changes.into_iter().filter_map(amount).collect(),
            batch.version - behind,
        ))
        .await?;
        position.set(batch.version);
        is_rebuilding.update(|was| was && !batch.is_last);
        node.failpoint("view.folded");
        Some(())
    };
    let rebuild = async |_| {
        node.touched("replay", position.get());
        let turn = view.turn().await;
        if turn.write(Step::Reset(variant == Variant::EffectsOnReplay)).await.is_some() {
            position.set(0);
            is_rebuilding.set(true);
        }
    };
    join!(
        node.every(MILLISECOND, fold),
        node.every(50 * MILLISECOND, async || mail(node, &view).await),
        node.on_control("replay", rebuild),
        node.serve(async |request| {
            if !is_read(&request.function) {
                return node.call(STORE, Commit { transaction: Transaction::of(request) }).await?;
            }
            let last =
                node.call(STORE, Read { keys: vec![request.key.clone()] }).await?.pop()?.version;
            let is_ready =
                || position.get() >= last || variant == Variant::EarlyServe && is_rebuilding.get();
            node.within(SECOND, node.until(is_ready)).await?;
            Some(Reply::Ok(view.get().balances.get(&request.key).copied().unwrap_or(0).into()))
        }),
    );
}

/// Sends the mails of the next events.
async fn mail(node: &Node, view: &Durable<'_, View>) -> Option<()> {
    let (after, run) = (view.get().mailed, view.get().mail_runs);
    let batch = node.insist(STORE, Feed { after }).await;
    (batch.version > after).then_some(())?;
    let keyed =
        |change: Change| Some((format!("{run}.{}", change.row.version).into(), change.request?));
    node.insist(MAIL, Perform { commands: batch.changes.into_iter().filter_map(keyed).collect() })
        .await;
    node.failpoint("view.mailed");
    let turn = view.turn().await;
    (view.get().mail_runs == run).then_some(())?;
    turn.write(Step::Mailed(batch.version)).await
}
