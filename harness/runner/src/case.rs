//! A case: a variant of a scenario, with its design.

use wrack_history::picture::Picture;
use wrack_history::{Run, Seed};
use wrack_scenario::{Expectation, Scenario};
use wrack_sim::TraceLevel;

use crate::catalogue::DesignEntry;
use crate::functions::Functions;
use crate::group::Group;
use crate::judge::{Purpose, replay_command, run_case};
use crate::order::Order;
use crate::picture;
use crate::states::Moment;

/// A variant of a scenario, over the design that the scenario names.
#[derive(Clone, Copy)]
pub struct Case<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// Its design, and the engine that runs the nodes.
    pub design: &'a DesignEntry,
    /// The variant to run.
    pub variant: &'a Expectation,
}

/// What a run has reached. It guides a search, and says what a sweep has not tested.
#[derive(Debug, Default)]
pub struct Reached {
    /// The states of the cluster.
    pub states: Vec<Moment>,
    /// The functions of a system in virtual time.
    pub functions: Functions,
}

impl Case<'_> {
    /// Runs the case with a seed, on the engine of the design's entry, and judges the run.
    ///
    /// # Panics
    /// If this build does not include the engine. The command line rejects such engines.
    pub fn run(self, seed: u64) -> Run {
        self.traced(seed, TraceLevel::Hash)
    }

    /// Like [`run`](Self::run), with this part of the trace; with texts, also with all facts.
    pub fn traced(self, seed: u64, trace: TraceLevel) -> Run {
        run_case(self, seed, trace, Purpose::Result).0
    }

    /// Like [`run`](Self::run), without the second run that shows whether an anomaly in virtual time repeats.
    pub fn tried(self, seed: u64) -> Run {
        run_case(self, seed, TraceLevel::Hash, Purpose::Trial).0
    }

    /// Like [`run`](Self::run), and also measures objectives and alerts if the variant is broken.
    /// They then do not affect the result.
    pub fn observed(self, seed: u64) -> Run {
        run_case(self, seed, TraceLevel::Hash, Purpose::Observation).0
    }

    /// Runs the case to find its expected anomaly, or any anomaly of a variant that must be valid.
    /// If the anomaly is LIN, the run stops as soon as the history is not linearizable.
    ///
    /// A run that stops early is invalid with LIN, like the whole run. It contains no other
    /// guarantees, no objectives, and no later effects of faults. All other runs are complete:
    /// those without the anomaly, those with another expected anomaly, and those on other engines
    /// than `sim`.
    pub fn until_found(self, seed: u64) -> Run {
        run_case(self, seed, TraceLevel::Hash, Purpose::Finding).0
    }

    /// Like [`tried`](Self::tried), and also returns the states and functions that the run reached.
    pub fn explore(self, seed: u64) -> (Run, Reached) {
        run_case(self, seed, TraceLevel::Hash, Purpose::Search)
    }

    /// Like [`explore`](Self::explore), without the states.
    pub fn swept(self, seed: u64) -> (Run, Reached) {
        run_case(self, seed, TraceLevel::Hash, Purpose::Sweep)
    }

    /// The command that runs it with a seed.
    pub fn command(self, seed: &Seed) -> String {
        let scenario = Scenario { branches: seed.branches.clone(), ..self.scenario.clone() };
        replay_command(&Order::of(Case { scenario: &scenario, ..self }, seed.first))
    }

    /// The charts and stories for one of its runs.
    pub fn picture(self, run: &Run) -> Picture {
        picture::of(run, self)
    }

    /// An empty group for the runs of many seeds.
    pub fn group(self) -> Group {
        let mut group = Group::new(&self.scenario.name, self.variant);
        group.objectives_decide = self.design.abilities.objectives_decide;
        group
    }
}
