//! Backup and restore: a disk that is old, empty or damaged is completed from an archive of the log.
//!
//! ```text
//!   client ──▶ pod-1 { log } ── Archive(position, command) ──▶ archive { log }
//!                │           ◀── the records that the pod lacks ──
//!              pod-2: the same identity; it serves while it cannot reach pod-1
//! ```
//! | rule | without it |
//! |---|---|
//! | a restored pod replays the archive before it serves | `no_log_replay` |
//! | the replay restores the answers to retries, too | `no_dedupe_restore` |
//! | the archive accepts a record only at the end of its log | `two_pods_one_id` |
//! | records have checksums | `no_checksum` |
//! | a damaged log is repaired from the archive, not the other way round | `repair_bad_copy` |
//!
//! # Limits
//! The disk of the archive must not fail, and a pod finds damage only when it boots. Each read asks the archive, too.
//! A backup is a prefix of one log. A position that is older than its data is `sparse_checkpoint` of `event-sourcing`, and an
//! epoch that a restore forgets is `token_volatile` of `single-writer`.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Durable, Lock, Machine, Node, Recall, State, Table, calls, crash_recovery, design, is_read,
    join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::Reported;
use wrack_sim::{Reply, Request};

design! {
    pub struct Backup = DesignInfo {
        name: "backup",
        codes: &["P14", "P44", "P46"],
        title: "Backup and restore: an old or damaged disk is completed from an archived log",
        doc: "A pod sends each command to an archive before it applies it, with the length of its own \
              log. If the archive has more, it returns the missing records instead. So a pod whose \
              disk was restored from a backup, lost or damaged replays the rest before it serves, and \
              two pods with one identity cannot diverge. The archive is a managed \
              service, so faults that destroy data may only have the target `primary`, which is \
              pod-1.\n\n\
              The guarantees: clients see a single state machine, no write is lost or applied twice, \
              and no corrupt data is served. They also hold through crashes, pauses and any network \
              fault.",
        failpoints: &NamedDoc::all([
            ("archive.stored", "a command is in the archive; its pod does not know it"),
            ("pod.applied", "a command is applied; its client has no answer"),
        ]),
        situations: &NamedDoc::all([("a pod replays the archive", "Its log is shorter than that of the archive.")]),
        functions: &["read", "write", "cas", "increment"],
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "PHANTOM"],
        tolerates: crash_recovery!(
            "backup", "bit-rot", "disk-loss", "restore",
            "not bit-rot.target!=the primary and bit-rot.target!=pod-1",
            "not disk-loss.target!=the primary and disk-loss.target!=pod-1",
            "not restore.target!=the primary and restore.target!=pod-1",
        ),
        roles: &["primary"],
        sources: &[
            "PostgreSQL: Continuous Archiving and Point-in-Time Recovery",
            "Ganesan et al.: Redundancy Does Not Imply Fault Tolerance, FAST 2017",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// Records have no checksums. A pod that boots takes a flipped bit for data, and skips what it cannot parse.
        NoChecksum = "no_checksum",
        /// The archive restores the data, but not the table of idempotency keys. A retry across the restore is applied again.
        NoDedupeRestore = "no_dedupe_restore",
        /// A pod that boots serves from its disk as it is, and starts the archive again from there.
        NoLogReplay = "no_log_replay",
        /// A pod that finds its log damaged cuts it off there, and makes the archive match.
        RepairBadCopy = "repair_bad_copy",
        /// The archive knows a pod by its identity, and appends whatever that sends. Two pods each miss the writes of the other.
        TwoPodsOneId = "two_pods_one_id",
    }
    parameters {
        /// number of pods with the same identity, named pod-1, pod-2
        pods: usize = integer((1, 2), 2).drawn_from(1, 2),
    }
    nodes { PODS = "pod" * pods => pod, ARCHIVE = "archive" => archive }
    clients = PODS;
}

calls! {
    /// Appends the command if the archive has `length` records. It returns its records from there on.
    Archive { length: usize, command: Option<Arc<Request>> } -> Vec<Arc<Request>>;
    /// Discards the records from `length` on.
    Rewind { length: usize } -> ();
    Ping {} -> ();
}

/// What a pod has on its disk.
#[derive(Default)]
struct Volume {
    machine: Machine,
    length: usize,
}

impl State for Volume {
    /// Records of the archive, and whether their answers are kept for retries.
    type Record = (Vec<Arc<Request>>, bool);
    type Outcome = ();

    fn apply(&mut self, (commands, keeps_answers): Self::Record, _: &Node) {
        self.length += commands.len();
        for Request { function, key, argument, idempotency, .. } in commands.iter().map(Arc::as_ref)
        {
            let applied = self.machine.table.apply(function, key, argument);
            self.machine.sessions.remember(idempotency.filter(|_| keeps_answers), &applied.reply);
        }
    }
}

/// Reads the disk, and completes it from the archive.
async fn boot(node: &Node, variant: Variant) -> Durable<'_, Volume> {
    let is_damaged = node.recover::<<Volume as State>::Record>().torn;
    let volume = match variant {
        Variant::NoChecksum => Durable::of(
            node,
            Volume::default(),
            node.recover_unchecked().into_iter().flatten().collect(),
        ),
        _ => Durable::recover(node, Volume::default()),
    };
    let length = volume.get().length;
    node.log(|| format!("booting with {length} records on the disk"));
    if variant == Variant::NoLogReplay && node.id() == node.all(PODS)[0]
        || variant == Variant::RepairBadCopy && is_damaged
    {
        node.insist(ARCHIVE, Rewind { length }).await;
    }
    let missing = node.insist(ARCHIVE, Archive { length, command: None }).await;
    node.log(|| format!("replaying {} records from the archive", missing.len()));
    if !missing.is_empty() {
        node.sometimes("a pod replays the archive");
        volume.write((missing, variant != Variant::NoDedupeRestore)).await;
    }
    volume
}

async fn pod(node: &Node, rules: Rules) {
    let primary = node.all(PODS)[0];
    node.role(if node.id() == primary { "primary" } else { "standby" }, 0);
    let volume = boot(node, rules.variant).await;
    let busy = Lock::default();
    let execute = async |request: Arc<Request>| {
        if node.id() != primary && node.call(primary, Ping {}).await.is_some() {
            return Some(Reply::Redirect(Some(primary)));
        }
        let _busy = busy.take_or_shed(node, 0).await?;
        loop {
            match volume.get().machine.sessions.recall(request.idempotency) {
                Recall::New => {}
                Recall::Answered(reply) => return Some(reply.clone()),
                Recall::Superseded => return None,
            }
            let command = (!is_read(&request.function)).then(|| Arc::clone(&request));
            let length = volume.get().length;
            let missing = node.call(ARCHIVE, Archive { length, command }).await?;
            if !missing.is_empty() {
                volume.write((missing, true)).await?;
                node.failpoint("pod.applied");
            }
            if is_read(&request.function) {
                return Some(Reply::Ok(volume.get().machine.table.read(&request.key)));
            }
        }
    };
    join!(node.serve(execute), node.on(async |Ping {}, _| Some(())));
}

#[derive(Serialize, Deserialize)]
enum Step {
    Append(Arc<Request>),
    Rewind(usize),
}

#[derive(Default)]
struct Log {
    commands: Vec<Arc<Request>>,
    /// The commands executed, their positions, and their number including discarded ones. These serve only the facts.
    table: Table,
    positions: Vec<u64>,
    appended: u64,
}

impl State for Log {
    type Record = Step;
    type Outcome = ();

    fn apply(&mut self, step: Step, node: &Node) {
        match step {
            Step::Append(command) => {
                self.appended += 1;
                if let Some(change) =
                    self.table.apply(&command.function, &command.key, &command.argument).change
                {
                    node.effect(command.tag, &command.key, &change, self.appended);
                }
                self.commands.push(command);
                self.positions.push(self.appended);
            }
            Step::Rewind(length) => {
                self.commands.truncate(length);
                self.table = Table::default();
                self.positions.truncate(length);
                node.note(Reported::Reset.into());
                for (command, position) in self.commands.iter().zip(&self.positions) {
                    let applied =
                        self.table.apply(&command.function, &command.key, &command.argument);
                    if let Some(change) = applied.change {
                        node.effect(command.tag, &command.key, &change, *position);
                    }
                }
            }
        }
    }
}

async fn archive(node: &Node, rules: Rules) {
    let log = Durable::recover(node, Log::default());
    let append = async |Archive { mut length, command }, _| {
        let turn = log.turn().await;
        let end = log.get().commands.len();
        if length > end || rules.variant == Variant::TwoPodsOneId {
            length = end;
        }
        if let Some(command) = command.filter(|_| length == end) {
            turn.write(Step::Append(command)).await?;
            node.failpoint("archive.stored");
        }
        Some(log.get().commands[length..].to_vec())
    };
    join!(
        node.on(append),
        node.on(async |Rewind { length }, _| {
            node.log(|| {
                format!(
                    "WARN a pod has reset the log from {} to {length} records",
                    log.get().commands.len()
                )
            });
            log.write(Step::Rewind(length)).await
        })
    );
}
