//! The request for a run: what to run, and what to keep of it.

use wrack_history::Settings;
use wrack_history::mechanism::TcpBehaviour;
use wrack_history::run::{Phases, Run};
use wrack_scenario::{Expectation, Scenario};
use wrack_sim::{Cluster, TraceLevel};

use crate::Case;
use crate::catalogue::DesignEntry;
use crate::judge::JudgedRecord;
use crate::record::Record;

#[derive(Clone, Copy)]
pub struct RunRequest<'a> {
    /// The scenario, with what its swarm drew.
    pub scenario: &'a Scenario,
    /// What is tested.
    pub design: &'a DesignEntry,
    pub variant: &'a Expectation,
    pub seed: u64,
    /// The part of the trace to keep.
    pub trace: TraceLevel,
    /// Whether to measure objectives and alerts for a broken variant, too.
    pub observed: bool,
    /// Measurements for the charts of a report, if needed.
    pub sampling: Option<&'a Sampling>,
    /// Whether the result keeps those measurements and all facts.
    pub keeps_chart_data: bool,
    /// Whether to note the states of the cluster.
    pub states: bool,
    /// Whether to note the functions that the members of a system enter.
    pub functions: bool,
    /// Whether to measure the figures that a sweep keeps.
    pub figures: bool,
    /// Whether it is one of many runs, so that a system may continue from a snapshot.
    pub is_one_of_many: bool,
    /// Whether it only guides a search, so that a finding after a restore is not confirmed from a cold start.
    pub is_trial: bool,
    /// Whether the run can stop as soon as it is not linearizable.
    pub early: bool,
    /// Whether the final reads wait for all timers of the design.
    pub has_overtime: bool,
    /// The run stops soon after this time. Only the guarantees that a part of a run can break are then judged.
    pub until_ns: Option<u64>,
    /// Whether to judge no guarantee, because only the SLOs are wanted.
    pub skips_guarantees: bool,
    /// Whether to repeat the run of an architecture if one of Wrack's guesses may have decided its result.
    pub tests_guesses: bool,
    /// What the TCP connections of a service do not do in this run.
    pub omitted_tcp: &'static [TcpBehaviour],
}

/// Measurements for the charts of a report.
#[derive(Clone, Debug, Default)]
pub struct Sampling {
    /// The time windows in which the trace is kept; if empty, it is not kept.
    pub windows: Vec<(u64, u64)>,
    /// The interval between two samples of the clocks.
    pub step_ns: u64,
    /// Whether to collect the logs, link traffic and sync times of a design.
    pub is_monitored: bool,
}

impl Sampling {
    /// The number of samples over the length of a run.
    pub const COUNT: u64 = 240;

    /// Samples a run of this length, and keeps no trace.
    pub fn over(length_ns: u64) -> Self {
        Self { step_ns: (length_ns / Self::COUNT).max(1), ..Self::default() }
    }
}

impl<'a> RunRequest<'a> {
    /// An ordinary run with this seed: it keeps no trace and continues to its end.
    pub fn new(Case { scenario, design, variant }: Case<'a>, seed: u64) -> Self {
        Self {
            scenario,
            design,
            variant,
            seed,
            trace: TraceLevel::Hash,
            observed: false,
            sampling: None,
            keeps_chart_data: false,
            states: false,
            functions: false,
            figures: false,
            is_one_of_many: false,
            is_trial: false,
            early: false,
            has_overtime: false,
            until_ns: None,
            skips_guarantees: false,
            tests_guesses: false,
            omitted_tcp: &[],
        }
    }

    /// The request that repeats a run.
    pub fn repeating(case: Case<'a>, run: &Run) -> Self {
        Self { has_overtime: run.had_overtime, ..Self::new(case, run.seed) }
    }

    /// Executes the run, and does not judge it.
    pub fn execute(&self) -> Record {
        (self.design.execute)(self)
    }

    pub fn execute_and_judge(&self) -> JudgedRecord {
        (self.design.execute_and_judge)(self)
    }

    pub fn workload(&self) -> &'static wrack_sim::workloads::Entry {
        let name = &self.scenario.workload.name;
        self.design.own.workload(name).expect("the reader knows the workload")
    }

    /// The parameters of the design that decide how long a run waits: each timer has the longest value that it ever gets.
    pub(crate) fn timers(&self) -> Settings {
        self.scenario.with_longest_timers(self.cluster().settings)
    }

    /// The cluster, as its nodes see it.
    pub fn cluster(&self) -> Cluster {
        let mut settings = self.scenario.parameters.clone();
        settings.0.extend(self.variant.parameters.0.clone());
        let variant = self.variant.variant.clone();
        Cluster {
            names: self.scenario.nodes.clone(),
            settings,
            variant,
            conditions: Default::default(),
        }
    }
}

/// The end of each phase of a scenario. The run itself ends later.
pub fn phases(scenario: &Scenario) -> Phases {
    let heal_ns = scenario.phases.faults_ns;
    let quiet_end_ns = heal_ns + scenario.phases.quiet_ns;
    Phases { heal_ns, quiet_end_ns, end_ns: quiet_end_ns }
}
