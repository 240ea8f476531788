//! The start of a system, as far as it depends on nothing that a seed draws. In virtual time, several runs share it.
//!
//! It includes jobs, `setup`, and the part of the smoke test that does not touch the workload's
//! keys. The scenario's latencies apply only afterwards.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use wrack_history::ScheduledFault;
use wrack_scenario::Subject;
use wrack_sim::client::Operations;
use wrack_sim::driver::Refusal;

use crate::clients::protocol;
use crate::clients::smoke_test::{self, Progress, SmokeTest};
use crate::cluster::members::Members;
use crate::cluster::net::{self, Net};
use crate::context::SystemContext;
use crate::{Padding, Setup, Workload};

/// What that start depends on. [`Setup`] explains the fields.
#[derive(Debug, Serialize, Deserialize)]
pub struct Startup {
    subject: Subject,
    /// Without its keys; absent if the smoke test needs those.
    workload: Option<Workload>,
    has_disks: bool,
    relayed: Vec<usize>,
    /// Where members keep their data and logs.
    pub folder: PathBuf,
}

/// Members that have started.
pub struct Started {
    pub(crate) members: Members,
    /// The end of `starts_within`.
    pub(crate) until: Instant,
    pub(crate) progress: Progress,
    pub(crate) new_plan: NewPlan,
}

/// What runs with the same beginning can differ in.
pub struct Plan {
    /// The schedule of the nemesis.
    pub faults: Vec<ScheduledFault>,
    /// The operations of each client; empty unless they are explicit.
    pub operations: Vec<Operations>,
}

/// Returns a plan if another run continues from this moment. The nemesis calls it whenever it wakes.
pub type NewPlan = fn() -> Option<Plan>;

impl Startup {
    /// The part of a setup that the start needs.
    pub fn of(Setup { subject, workload, has_disks, relayed, folder, .. }: &Setup) -> Self {
        // The values of the smoke test have the same sizes with each seed.
        let padding = workload.padding.map(|padding| Padding { seed: 0, ..padding });
        let keyless = Workload { keys: Vec::new(), parts: Vec::new(), padding, ..workload.clone() };
        Self {
            subject: subject.clone(),
            workload: smoke_test::has_own_key(workload, &subject.system).then_some(keyless),
            has_disks: *has_disks,
            relayed: relayed.clone(),
            folder: folder.clone(),
        }
    }

    /// Starts the system in virtual time.
    ///
    /// Errors: why a run would not begin.
    pub(crate) fn run_supervised(&self, new_plan: NewPlan) -> Result<Started, Refusal> {
        Ok(Started { new_plan, ..self.run(|| net::supervised(&self.subject.system))? })
    }

    pub(crate) fn run(
        &self,
        net: impl FnOnce() -> Result<Net, String>,
    ) -> Result<Started, Refusal> {
        let system = &self.subject.system;
        if let Some(missing) = protocol::missing(system, &protocol::OPTIONAL) {
            return Err(missing.to_owned().into());
        }
        let (net, workload) = (net()?, self.workload.clone().unwrap_or_default());
        let context = &SystemContext::new(&self.subject, &workload, &*net, &self.folder);
        let mut members =
            Members::new(&net, context, self.has_disks).map_err(|why| context.mask(&why))?;
        let until = Instant::now() + Duration::from_nanos(system.starts_within_ns);
        let mut start = || {
            members.relay(&self.relayed)?;
            members.start(until)?;
            let smoke_test = SmokeTest::new(context, &mut members, until, Progress::default());
            self.workload.as_ref().map_or(Ok(Progress::default()), |_| smoke_test.begin())
        };
        match start() {
            Ok(progress) => Ok(Started { members, until, progress, new_plan: || None }),
            Err(refusal) => Err(members.explain(refusal)),
        }
    }
}
