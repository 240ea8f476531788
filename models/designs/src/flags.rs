//! Feature flags: each instance of an application answers from its own copy, which a stream keeps current.
//!
//! ```text
//!   client ── write ──▶ app ── Commit ──▶ store { flags }
//!          ── read ───▶ app: copy ◀── Changed, version by version ──┤
//!                        └── Head, five times a second; Scan after a gap ──▶
//! ```
//! | rule | without it |
//! |---|---|
//! | a change is applied only after its predecessor | `no_version` |
//! | a copy that misses a change reads all flags again | `no_resync` |
//!
//! # Limits
//! An instance that has not reached the store for two seconds answers no reads. A real one returns defaults.

use std::cell::{Cell, RefCell};

use wrack_design_kit::database::{
    self, Change, Commit, Commits, Database, Rows, Scan, Transaction,
};
use wrack_design_kit::{MILLISECOND, Node, SECOND, calls, crash_recovery, design, is_read, join};
use wrack_history::Fact;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::Reply;

design! {
    pub struct Flags = DesignInfo {
        name: "flags",
        codes: &["P34", "P47"],
        title: "Feature flags: a kill switch reaches every instance, also after a gap in its stream",
        doc: "A store streams each change of a flag, with its version, to all instances of an \
              application. An instance answers reads from its copy. It applies only the change that \
              follows its own version, and regularly asks the store for the last version. If it is \
              behind, it reads all flags again.\n\n\
              The guarantees: a read is at most five seconds behind, and all instances agree in the \
              end. They hold through gaps in the stream, crashes, pauses and any network fault, as \
              long as clocks go on and are at most 40% slow. The metric `propagation` is the time \
              until all instances have a change.",
        failpoints: &[database::COMMITTED],
        messages: &NamedDoc::all([("changed", "the stream of changes")]),
        controls: &[database::WATCH_GAP],
        situations: &NamedDoc::all([("a copy is read again", "It had missed a change.")]),
        functions: &["read", "write", "cas"],
        guarantees: &["ASSERT", "CONV", "LIVE", "PHANTOM", "STALE"],
        tolerates: crash_recovery!(
            "bandwidth", "watch-gap", "not pause.clock=stops", "not failpoint.clock=stops", "not drift.ppm<-400000",
        ),
        sources: &["Kubernetes: API concepts (efficient detection of changes, 410 Gone)"],
        ..DesignInfo::BLANK
    };
    variants {
        /// An instance goes on with the stream after a gap. A flag that changed in the gap keeps its old value until it changes
        /// again.
        NoResync = "no_resync",
        /// An instance applies changes as they come. An old one that arrives late, or again, switches a flag back.
        NoVersion = "no_version",
    }
    parameters {
        /// number of instances, named app-1, app-2 …
        apps: usize = integer((2, 1_000), 3).drawn_from(2, 4),
    }
    nodes { STORE = "store" => store, APPS = "app" * apps => app }
    clients = APPS;
}

calls! {
    Changed { change: Change } -> ();
    /// The version of the last change.
    Head {} -> u64;
}

/// How long an instance trusts its copy without word from the store.
const TRUSTED_NS: u64 = 2 * SECOND;

async fn store(node: &Node, _: Rules) {
    let database = Database::recover(node, Commits::AreEffects);
    let stream = async {
        let mut after = database.version();
        loop {
            let batch = database.feed(after).await;
            for changed in batch.changes.into_iter().map(|change| Changed { change }) {
                node.log(|| {
                    format!(
                        "streaming version {}: {} = {}",
                        changed.change.row.version, changed.change.key, changed.change.row.value
                    )
                });
                node.all(APPS).into_iter().for_each(|app| node.tell(app, &changed));
            }
            after = batch.version;
        }
    };
    join!(database.answer_calls(), stream, node.on(async |Head {}, _| Some(database.version())));
}

async fn app(node: &Node, Rules { variant, .. }: Rules) {
    let (version, flags) = node.insist(STORE, Scan {}).await;
    let (version, flags): (_, RefCell<Rows>) = (Cell::new(version), flags.into());
    let confirmed_ns = Cell::new(None);
    let advance = |position: u64| {
        version.set(position.max(version.get()));
        node.note(Fact::Replicated { position });
    };
    advance(version.get());
    let apply = async |Changed { change: Change { key, row, .. } }, _| {
        let is_wanted = match variant {
            Variant::Reference => row.version == version.get() + 1,
            Variant::NoResync => row.version > version.get(),
            Variant::NoVersion => row.version <= version.get() + 1,
        };
        if is_wanted {
            node.log(|| {
                format!(
                    "applied version {} after version {}: {key} = {}",
                    row.version,
                    version.get(),
                    row.value
                )
            });
            advance(row.version);
            flags.borrow_mut().insert(key, row);
        }
        None
    };
    let confirm = async || {
        let asked_ns = node.now();
        let head = node.insist(STORE, Head {}).await;
        node.log(|| {
            format!(
                "heartbeat: the store is at version {head}, and this copy at version {}",
                version.get()
            )
        });
        if head > version.get() && variant != Variant::NoResync {
            let (scanned, all) = node.insist(STORE, Scan {}).await;
            if scanned > version.get() {
                node.sometimes("a copy is read again");
                node.log(|| format!("reloaded all flags at version {scanned}"));
                flags.replace(all);
                advance(scanned);
            }
        }
        confirmed_ns.set(Some(asked_ns));
    };
    join!(
        node.on(apply),
        node.every(200 * MILLISECOND, confirm),
        node.serve(async |request| {
            if !is_read(&request.function) {
                return node.call(STORE, Commit { transaction: Transaction::of(request) }).await?;
            }
            let is_trusted = || confirmed_ns.get().is_some_and(|ns| node.now() - ns <= TRUSTED_NS);
            node.within(200 * MILLISECOND, node.until(is_trusted)).await?;
            Some(Reply::Ok(flags.borrow().get(&request.key).cloned().unwrap_or_default().value))
        }),
    );
}
