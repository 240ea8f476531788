//! The path that every command takes through many runs.
//!
//! A [`Plan`] says what runs. Its tasks go through a [`Queue`], and come out in order as [`Executed`] runs, each with its
//! [`RunRecord`]. A [`Tally`] sums up the records. It sees nothing else, so it gives the same result for live runs and
//! for records that were read from disk.

mod executed;
mod planned_group;
mod queue;
mod shared_case;
mod sizing;

use std::borrow::Cow;
use std::convert::identity;
use std::ops::Range;
use std::sync::Arc;

use wrack_history::slo_terms::SloExemption;
use wrack_history::{Run, Seed, Verdict};
use wrack_runner::{Case, Purpose, Reached, result};

use crate::tally::{KnownFindings, RunRecord, Tally, Traffic};
pub use executed::{Executed, NOT_REPEATED};
pub use planned_group::PlannedGroup;
pub use queue::{Interruption, Queue, Task};
pub use shared_case::SharedCase;
pub use sizing::Sizing;

/// The runs of one scenario and variant.
#[derive(Clone)]
pub struct Plan {
    /// What runs.
    pub case: SharedCase,
    /// The seeds. A sweep selects its own from them, by shard or by guide.
    pub seeds: Range<u64>,
    /// What each run measures.
    pub purpose: Purpose,
    /// Whether records include the [`Traffic`] that the gate compares with a baseline.
    pub measures_traffic: bool,
    /// The index of the group in a sweep.
    pub group: u32,
    /// A run with only these findings is not confirmed from a cold start.
    pub known: Arc<KnownFindings>,
}

impl Plan {
    /// Plans ordinary runs with these seeds.
    pub fn new(case: Case<'_>, seeds: Range<u64>) -> Self {
        let case = SharedCase::of(case);
        Self {
            case,
            seeds,
            purpose: Purpose::Result,
            measures_traffic: false,
            group: 0,
            known: Arc::default(),
        }
    }

    /// An empty tally for the records of these runs.
    pub fn tally(&self) -> Tally {
        let case = self.case.get();
        PlannedGroup::of(case).tally().run_by(Some(result::command(case, None)))
    }

    /// The task that runs one seed. `then` continues on the same thread, for example to explain the run or to drop it.
    pub fn task<Done>(
        &self,
        seed: Seed,
        then: impl FnOnce(Executed) -> Done + Send + 'static,
    ) -> Task<Done> {
        let plan = self.clone();
        Box::new(move || then(plan.run(&seed)))
    }

    /// The tasks of all seeds, in order.
    pub fn tasks(&self) -> impl Iterator<Item = Task<Executed>> {
        self.seeds.clone().map(|seed| self.task(seed.into(), identity))
    }

    /// Runs all seeds on all cores, without progress or signals, and returns the runs in order.
    pub fn execute(&self) -> impl Iterator<Item = Executed> {
        Queue::for_runs(self.case.get().design.abilities).stream(self.tasks())
    }

    /// Runs one seed on this thread. A seed without branches uses the branches of the scenario.
    pub fn run(&self, seed: &Seed) -> Executed {
        let case = self.case.get();
        let scenario = if seed.branches.is_empty() {
            Cow::Borrowed(case.scenario)
        } else {
            case.scenario.branched(seed)
        };
        let case = Case { scenario: &scenario, ..case };
        let (run, mut reached) = case.execute_unconfirmed(seed.first, self.purpose);
        let unconfirmed = reached.unconfirmed.take();
        let first = self.record(case, run, reached);
        let Some(findings) = unconfirmed.filter(|_| !self.known.covers(&first.record)) else {
            return first;
        };
        let (run, reached) = case.confirm(seed.first, self.purpose, findings.as_ref());
        let mut cold = self.record(case, run, reached);
        // The cold run is traced and so has more detail, but records must not depend on which seeds were confirmed.
        if cold.record.trace_hash == first.record.trace_hash
            && cold.record.guarantees == first.record.guarantees
        {
            cold.record = first.record;
        }
        cold
    }

    fn record(&self, case: Case<'_>, run: Run, reached: Reached) -> Executed {
        let may_be_partial = self.purpose == Purpose::EarlySweep && run.verdict == Verdict::Invalid;
        // Nobody watches the metrics of a variant that is only there to show a bug.
        let is_deliberate_bug = matches!(
            case.scenario.slo_exemption(case.variant),
            Some(SloExemption::Control | SloExemption::KnownBug)
        );
        let has_traffic = self.measures_traffic && !is_deliberate_bug && !may_be_partial;
        let record = RunRecord {
            group: self.group,
            states: reached.states,
            functions: reached.functions,
            figures: reached.figures,
            cut_short: reached.is_cut_short,
            traffic: has_traffic.then(|| Traffic::of(&run)),
            ..RunRecord::new(&run, case.scenario, self.purpose)
        };
        Executed { record, run, logs: reached.logs }
    }
}
