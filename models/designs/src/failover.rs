//! Failover: a primary streams its log to replicas, and a monitor promotes one of them when the primary is gone.
//!
//! ```text
//!   client ── write ──▶ db-1 (primary) ── Stream ──▶ db-2, db-3        on two of three disks: committed
//!          ◀── ok ───        │         ◀─ history ─
//!   monitor ── Lead 1 ──▶ db-1                                          the health check, no answer for a second
//!           ── Fence 2 ─▶ db-2, db-3 ── their last entries ─▶ monitor
//!           ── Lead 2 ──▶ db-2                                          the most advanced one
//!                         db-1 ◀── Stream ── db-2                       rejoins, and discards what it alone had
//! ```
//! This is semi-synchronous replication with an external monitor, as many companies run MySQL or PostgreSQL. A monitor
//! cannot distinguish a primary that has failed from one that is slow or cut off. So each promotion begins a new epoch,
//! and the databases that join it refuse the earlier primary.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `database` | answer a write once a majority has it on disk | `async_failover` |
//! | `database` | wait for this majority, however long it takes | `falls_back_to_async` |
//! | `database` | only the primary answers, also reads | `replica_as_authority` |
//! | `monitor` | reports and other long queries go to a replica | `analytics_on_primary` |
//! | `monitor` | a majority joins the new epoch before another node leads | two primaries accept writes |
//! | `database` | store a command and its idempotency key in one entry | retries take effect twice |
//!
//! The scenarios `network-maintenance`, `permission-from-a-replica` and `primary-cut-off` also run on Redis or
//! PostgreSQL, and show there what the variants do here.
//!
//! # Limits
//! The monitor is a single point of failure for automatic failovers, not for data: without it, the last primary continues,
//! and an operator can still promote a replica. That replica then fences the others itself. Reads
//! cost as much as writes. Read replicas for sessions are a design of their own, `replicas`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_design_kit::declare::Parameter;
use wrack_design_kit::{MILLISECOND, Node, SECOND, calls, crash_recovery, design, join};
use wrack_history::Setting;
use wrack_history::catalogue::{NamedDoc, ParameterKind};
use wrack_sim::NodeId;

use self::log::{Entry, Place};
use crate::promote;

mod database;
mod log;
pub mod primary_replica;

design! {
    /// The design of a primary whose replicas take over.
    pub struct Failover = DesignInfo {
        name: "failover",
        codes: &["P17"],
        title: "Failover: replicas follow a primary, and one of them replaces it",
        doc: "A primary writes all requests into its log and streams the log to its replicas. It answers \
              a request once a majority of the databases has it on disk (semi-synchronous replication). \
              A monitor checks the health of the primary. If there is no answer for the time `patience`, \
              the monitor begins a new epoch, makes a majority join it, and promotes the most advanced of \
              these databases. They refuse the former primary from then on. When it is back, it follows \
              the new one, and discards the entries that only its own log has. At regular intervals a \
              report reads all rows of one replica, which does nothing else meanwhile.\n\n\
              The guarantees: clients see a single state machine (linearizability), no acknowledged \
              command is lost, no command takes effect twice, and no update overwrites another. They hold \
              through crashes and restarts of any node, pauses of any length, clocks that step or drift, \
              and any network fault, also if the monitor is wrong about the primary. Disks must keep what \
              they synced.",
        roles: &["leader", "follower"],
        failpoints: &NamedDoc::all([
            ("database.synced", "the log is durable; no other node is notified"),
            ("primary.committed", "a majority has the entries; no client has an answer"),
        ]),
        messages: &[NamedDoc::new("replication", "the log on its way to a replica")],
        controls: &[promote::CONTROL],
        facts: &NamedDoc::all([
            ("effect", "a command took effect"),
            ("replicated", "a database has applied all entries up to a position"),
        ]),
        situations: &NamedDoc::all([
            (
                "a former primary discards what was never acknowledged",
                "Its log has entries that the log of the new primary does not have.",
            ),
            ("a retried command is recognised", "It is in the log twice, and takes effect once."),
            ("the primary is gone", "It has not answered the monitor for the time `patience`."),
        ]),
        functions: wrack_design_kit::FUNCTIONS,
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM"],
        tolerates: crash_recovery!("replica-lag"),
        sources: &[
            "MySQL: Semisynchronous Replication; PostgreSQL: Log-Shipping Standby Servers, pg_rewind",
            "Apache Kafka, KIP-101: leader epochs in place of high watermarks for truncation",
            "Oki and Liskov: Viewstamped Replication, PODC 1988",
            "GitHub: October 21 post-incident analysis, 2018; GitHub availability this week, 2012",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// Reports run on the primary, because its data are always current. It is too busy to
        /// answer the health check and is replaced. The report starts again on the next primary,
        /// which is replaced, too. At GitHub in September 2012, the load of a schema change moved
        /// from one MySQL server to the other in this way.
        AnalyticsOnPrimary = "analytics_on_primary",
        /// The primary answers once a write is on its own disk, and replicas follow later. If it
        /// fails, the best replica lacks the last writes, and they are lost. This is the default of
        /// MySQL, PostgreSQL and Redis. GitHub's failover of October 2018 left such writes behind.
        AsyncFailover = "async_failover",
        /// If no replica reports for a second, the primary continues alone, to stay available. But
        /// a primary that is cut off has already been replaced, so there are two. MySQL's
        /// semi-synchronous replication does this after `rpl_semi_sync_source_timeout`, by default
        /// ten seconds.
        FallsBackToAsync = "falls_back_to_async",
        /// Replicas answer reads from their own copy, to relieve the primary. An application that
        /// reads a balance or a permission there decides by a value that was replaced long ago. So
        /// do applications that use secondaries of MongoDB or hot standbys of PostgreSQL for such
        /// reads.
        ReplicaAsAuthority = "replica_as_authority",
    }
    parameters {
        /// number of databases, named db-1, db-2 …
        databases: usize = integer((3, 99), 3).drawn_from(3, 5),
        /// the database that is the first primary, or its region; by default, the monitor chooses
        first_leader: Option<FirstPrimary> = optional(ParameterKind::Target)
            .contradicted_by(crate::first_leader::check_failover),
        /// time without an answer after which the monitor replaces the primary
        patience: u64 = duration(SECOND).drawn_from(500 * MILLISECOND as i64, SECOND as i64),
        /// time that a report takes, every five seconds; 0s for no reports
        report: u64 = duration(2 * SECOND).drawn_from(0, 2 * SECOND as i64),
    }
    nodes { DATABASES = "db" * databases => database::run, MONITOR = "monitor" => monitor }
    clients = DATABASES;
    call_timeout_ns = Some(ANSWER_NS);
    kinds { "replication" = [Stream] }
}

/// The database that the parameter `first_leader` names.
#[derive(Clone, Copy, Debug)]
struct FirstPrimary(NodeId);

impl Parameter for FirstPrimary {
    fn of(setting: Setting) -> Option<Self> {
        let Setting::Target(target) = setting else { return None };
        Some(Self(crate::first_leader::candidates(&target, "db-").next().unwrap_or_default()))
    }
}

calls! {
    /// Joins this epoch, to accept nothing from earlier ones. Only the first caller of an epoch succeeds, so that the
    /// monitor and an operator cannot promote two databases in the same epoch.
    Fence { epoch: u64 } -> Fenced;
    /// Returns where a log with this history parts from the own log, and the entries from there on.
    Fetch { epoch: u64, history: Vec<Place> } -> (usize, Vec<Entry>);
    /// The log of the primary after a position; the entries up to `committed` are on enough disks. Returns the history of
    /// the durable log.
    Stream { epoch: u64, after: usize, entries: Vec<Entry>, committed: usize } -> Vec<Place>;
    /// A database of this epoch has refused the stream of an earlier primary.
    Superseded { epoch: u64 } -> ();
    /// Makes a database the primary of its epoch. Repeated as the health check.
    Lead { epoch: u64 } -> ();
    /// Reads all rows, once for each epoch and due time: a failover closes the connection, so the report starts again.
    Report { epoch: u64, due_ns: u64 } -> ();
}

/// The cell with the last epoch of the monitor.
const EPOCH: &str = "epoch";
/// How long the monitor waits for a majority, and for any other answer.
const FENCE_NS: u64 = 500 * MILLISECOND;
const ANSWER_NS: u64 = 200 * MILLISECOND;
/// The time between two checks of the primary, and between two reports.
const CHECK_NS: u64 = 100 * MILLISECOND;
const REPORTS_NS: u64 = 5 * SECOND;

/// Which rules the nodes follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// Those of this design.
    Design,
    /// Those of a [`primary_replica`] store.
    PrimaryReplica { has_monitor: bool, is_first_boot: bool, send_lag_ns: u64, replay_lag_ns: u64 },
}

impl Rules {
    /// The number of databases that must join an epoch before it begins.
    fn fencing_quorum(&self) -> usize {
        if self.databases == 2 { 1 } else { self.databases / 2 + 1 }
    }

    /// The epoch that this node tries next. Two quorums of a pair need not overlap, so each of its nodes has epochs of its own.
    fn next_epoch(&self, after: u64, node: NodeId) -> u64 {
        const NODES: u64 = 3;
        if self.databases != 2 {
            return after + 1;
        }
        let is_own = |epoch: &u64| (epoch + 1) % NODES == u64::from(node.0);
        (after + 1..).find(is_own).expect("every third epoch belongs to this node")
    }
}

/// The answer to [`Fence`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Fenced {
    /// The database has joined the epoch, and its durable log ends here.
    Joined(Option<Place>),
    /// The database was already in this epoch or a later one, whose primary it may know.
    Taken { epoch: u64, primary: Option<NodeId> },
}

/// The result of an attempt to begin an epoch.
enum Fencing {
    /// A majority has joined it. This is the most advanced of them, so it has every acknowledged write.
    Begun(NodeId),
    /// Somebody else has begun this epoch or a later one.
    Taken {
        epoch: u64,
        primary: Option<NodeId>,
    },
    NoMajority,
}

async fn monitor(node: &Node, rules: Rules) {
    monitor_in(Mode::Design, node, rules).await;
}

/// After an operator's failover, the former primary can still pass its health check. The replicas then report the new epoch.
async fn monitor_in(mode: Mode, node: &Node, rules: Rules) {
    let newest = Cell::new(0);
    join!(
        replace_primaries(node, rules, mode, &newest),
        node.on(async |Superseded { epoch }, _| {
            newest.set(newest.get().max(epoch));
            None
        }),
    );
}

async fn replace_primaries(node: &Node, rules: Rules, mode: Mode, newest: &Cell<u64>) {
    let mut epoch: u64 = node.cell(EPOCH).expect("the disk of the monitor is sound").unwrap_or(0);
    let mut report_due_ns = node.now() + node.phase(REPORTS_NS);
    loop {
        epoch = rules.next_epoch(epoch, node.id());
        node.put(EPOCH, &epoch);
        if node.sync().await.is_err() {
            continue;
        }
        let primary = match fence(node, epoch, rules, mode).await {
            // In the first epoch all logs are empty, so any database can lead.
            Fencing::Begun(best) if epoch == 1 => {
                Some(rules.first_leader.map_or(best, |first| first.0))
            }
            Fencing::Begun(best) => Some(best),
            // An operator has promoted a database, which the monitor watches from now on.
            Fencing::Taken { epoch: later, primary } => {
                epoch = later;
                primary
            }
            Fencing::NoMajority => None,
        };
        if let Some(primary) = primary {
            let watching = watch(node, rules, Term { primary, epoch }, &mut report_due_ns);
            node.during(|| newest.get() <= epoch, watching).await;
            node.sometimes("the primary is gone");
        }
    }
}

/// Tries to make a quorum join an epoch.
async fn fence(node: &Node, epoch: u64, rules: Rules, mode: Mode) -> Fencing {
    let ends = RefCell::new(BTreeMap::new());
    let taken = Cell::new(None);
    let is_minority = || ends.borrow().len() < rules.fencing_quorum();
    let fencing = node.share(node.all(DATABASES), rules.databases, async |database| {
        match node.call_within(node.timeout_ns(FENCE_NS), database, Fence { epoch }).await? {
            Fenced::Joined(end) => _ = ends.borrow_mut().insert(database, end),
            Fenced::Taken { epoch, primary } => taken.set(taken.get().max(Some((epoch, primary)))),
        }
        Some(())
    });
    node.during(|| mode != Mode::Design || is_minority(), fencing).await;
    let is_overtaken = rules.databases == 2 && taken.get().is_some_and(|(other, _)| other > epoch);
    if is_minority() || is_overtaken {
        let taken = taken.get().map(|(epoch, primary)| Fencing::Taken { epoch, primary });
        return taken.unwrap_or(Fencing::NoMajority);
    }
    let best = ends.take().into_iter().max_by_key(|(_, end)| *end);
    Fencing::Begun(best.expect("a majority has answered").0)
}

struct Term {
    primary: NodeId,
    epoch: u64,
}

/// Returns once the primary has not answered for the time `patience`. Meanwhile it requests the reports.
async fn watch(node: &Node, rules: Rules, Term { primary, epoch }: Term, report_due_ns: &mut u64) {
    let reader = match rules.variant {
        Variant::AnalyticsOnPrimary => primary,
        _ => NodeId((primary.0 + 1) % rules.databases as u16),
    };
    let mut answered_ns = node.now();
    for wait_ns in node.periods(CHECK_NS) {
        if node.now() >= answered_ns + rules.patience {
            return;
        }
        if node.call_within(node.timeout_ns(ANSWER_NS), primary, Lead { epoch }).await.is_some() {
            answered_ns = node.now();
        }
        let report = Report { epoch, due_ns: *report_due_ns };
        if rules.report > 0
            && node.now() >= report.due_ns
            && node.call_within(node.timeout_ns(ANSWER_NS), reader, report).await.is_some()
        {
            *report_due_ns = node.now() + REPORTS_NS;
        }
        node.sleep(wait_ns).await;
    }
}

#[test]
fn each_command_takes_effect_once_after_crashes_at_any_failpoint() {
    crate::test_run::check_failpoints::<Failover>("add", 300, |_, _| {});
}
