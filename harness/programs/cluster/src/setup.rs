//! Brings a system up: its hosts, its members, and the smoke test of its requests.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use wrack_history::{Operation, Settings, SmolStr, Value};
use wrack_scenario::Subject;
use wrack_sim::EngineConfig;
use wrack_sim::driver::Refusal;

use crate::clients::smoke_test::{Progress, SmokeTest};
use crate::cluster::members::Members;
use crate::cluster::net;
use crate::{Padding, Started, Startup};

/// What a system is started from.
#[derive(Debug)]
pub struct Setup {
    /// The system, and how it may be run.
    pub subject: Subject,
    /// The seed and the links. Its names are those of members, clients and final readers.
    pub config: EngineConfig,
    /// What the operations mean.
    pub workload: Workload,
    /// Whether each member gets its own disk, which faults can fill up, and which can lose power.
    pub has_disks: bool,
    /// Whether faults step the clocks of members.
    pub steps_clocks: bool,
    /// Whether faults damage the files of members.
    pub has_rot: bool,
    /// Whether the workload generates the operations. Otherwise the scenario lists them.
    pub has_generated_operations: bool,
    /// Whether clients read everything after each recovery, and stop when the system serves them after the heal.
    pub follows_recovery: bool,
    /// The members whose requests from other members a fault can affect.
    pub relayed: Vec<usize>,
    /// How long the run waits for a recovery.
    pub patience: Patience,
    /// Where members keep their data and logs.
    pub folder: PathBuf,
}

/// How long a run waits for a recovery, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Patience {
    /// The end of the fault phase. Nothing is given up before it.
    pub heal_ns: u64,
    /// The time for which a member may then keep exiting.
    pub exits_ns: u64,
    /// The time for which a restarted member must run to count as up.
    pub stays_up_ns: u64,
    /// The time for which the final reads wait for members that do not serve them.
    pub recovery_ns: u64,
    /// The bound of the guarantee LIVE, if the run is judged by it.
    pub liveness_ns: Option<u64>,
}

/// What clients must know about a workload beside its operations.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Workload {
    /// The name of its model.
    pub model: SmolStr,
    pub settings: Settings,
    /// All its keys; at least one.
    pub keys: Vec<SmolStr>,
    /// The value with which each key begins.
    pub initial: Value,
    /// The function and the argument that show the data of a key, if the system has one.
    pub read: Option<(SmolStr, Value)>,
    /// The keys and arguments with which that function shows all data.
    pub parts: Vec<(SmolStr, Value)>,
    /// The other functions for the smoke test, with values that no client writes.
    pub changes: Vec<(SmolStr, Value)>,
    /// Whether the system has a `delete` for it.
    pub deletes: bool,
    /// Whether the system has a stream of its changes.
    pub is_watched: bool,
    /// Set if its values are sent as texts.
    pub padding: Option<Padding>,
    /// Whether a guarantee depends on what reads return.
    pub judges_values: bool,
    /// Whether it writes other values than whole numbers.
    pub has_texts: bool,
    /// The timeout of an operation, in nanoseconds.
    pub timeout_ns: u64,
    /// The time for which its guarantees let reads be stale, in nanoseconds.
    pub staleness_ns: u64,
    /// The time for which reads wait for acknowledged changes, in nanoseconds; `None` if nothing depends on them.
    pub settles_within_ns: Option<u64>,
    /// The time for which they wait until replicas agree, in nanoseconds; `None` unless these must do so only in the end.
    pub converges_within_ns: Option<u64>,
    /// Whether the programs of the clients hold such replicas, and so make the final reads.
    pub has_replicas_in_clients: bool,
}

impl Workload {
    /// Whether an operation shows data as the final reads do, and changes nothing.
    pub(crate) fn only_reads(&self, Operation { function, argument, .. }: &Operation) -> bool {
        let is_part = || self.parts.iter().any(|(_, part)| part == argument);
        self.read.as_ref().is_some_and(|(read, _)| read == function)
            && (matches!(&**function, "poll" | "read") || function == "txn" && is_part())
    }

    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_nanos(self.timeout_ns)
    }
}

impl Setup {
    /// Starts the system unless it has started, and returns the exchanges of its smoke test. That adds so many elements to a set, to
    /// notice pages.
    ///
    /// Errors: why a run would not begin.
    pub fn smoke_test(&self, started: Option<Started>, elements: usize) -> Result<String, Refusal> {
        let (mut members, progress) = self.start(started)?;
        let context = &members.context.clone();
        let tested = SmokeTest::new(context, &mut members, Instant::now(), progress)
            .look_for_pages(elements);
        tested
            .map(|progress| context.mask(&progress.told))
            .map_err(|refusal| refusal.map(|why| context.mask(why)))
    }

    /// Makes the system ready for clients.
    pub(crate) fn start(&self, started: Option<Started>) -> Result<(Members, Progress), Refusal> {
        let Started { mut members, until, progress, .. } =
            started.map_or_else(|| Startup::of(self).run(|| net::create(self)), Ok)?;
        let context = &members.context.with_workload(&self.workload);
        let finish = || {
            members.admit(&self.config.names, context)?;
            SmokeTest::new(context, &mut members, until, progress).finish()
        };
        match { finish }() {
            Ok(progress) => Ok((members, progress)),
            Err(refusal) => Err(members.explain(refusal)),
        }
    }
}
