//! A case: a variant of a scenario, with its design.

use std::fmt::Debug;
use std::sync::Arc;

use wrack_history::figure::Figure;
use wrack_history::{Run, Seed};
use wrack_scenario::{Expectation, Scenario};
use wrack_sim::TraceLevel;

use crate::catalogue::DesignEntry;
use crate::coverage::FunctionCoverage;
use crate::drive::LAG_CHART_OPERATIONS_MAX;
use crate::judge::{JudgedRecord, promises};
use crate::request::{RunRequest, Sampling, phases};
use crate::result::{command, describe_with_figures, is_cut_short};
use crate::states::Moment;
use crate::watch::Samples;
use crate::{early, swarm};

/// A longer run measures for its charts at once, which costs less than a second run.
const MEASURED_OPERATIONS_MIN: u64 = 2 * LAG_CHART_OPERATIONS_MAX as u64;

/// A variant of a scenario, over the design that the scenario names.
#[derive(Clone, Copy)]
pub struct Case<'a> {
    pub scenario: &'a Scenario,
    /// Its design, and the engine that runs the nodes.
    pub design: &'a DesignEntry,
    pub variant: &'a Expectation,
}

/// What a run produces beside its result.
#[derive(Debug, Default)]
pub struct Reached {
    /// The states of the cluster.
    pub states: Vec<Moment>,
    /// The functions of a system in virtual time.
    pub functions: FunctionCoverage,
    /// The figures of its objectives and of the usual metrics.
    pub figures: Vec<Figure>,
    /// The names and texts of the logs of members, if a run in virtual time was traced.
    pub logs: Vec<(String, String)>,
    /// Whether the run exceeded its budget before the load ended.
    pub is_cut_short: bool,
    /// The findings that [`Case::execute_unconfirmed`] has left for [`Case::confirm`].
    pub unconfirmed: Option<Arc<dyn Unconfirmed>>,
}

/// The findings of a run that continued from a snapshot. The restore itself could have caused them.
pub trait Unconfirmed: Debug + Send + Sync {
    /// Repeats the run's request from a cold start, and returns the record that counts.
    fn confirm(&self, request: &RunRequest<'_>) -> JudgedRecord;
}

impl Case<'_> {
    /// Runs the case with a seed, on the engine of the design's entry, and judges the run.
    ///
    /// # Panics
    /// If this build does not include the engine. The command line rejects such engines.
    pub fn execute(self, seed: u64, purpose: Purpose) -> (Run, Reached) {
        let (run, reached) = self.execute_unconfirmed(seed, purpose);
        match &reached.unconfirmed {
            Some(findings) => self.confirm(seed, purpose, findings.as_ref()),
            None => (run, reached),
        }
    }

    /// Like [`Self::execute`], but the caller decides whether findings after a restore are worth a cold start.
    pub fn execute_unconfirmed(self, seed: u64, purpose: Purpose) -> (Run, Reached) {
        self.execute_with(seed, purpose, &|request| request.execute_and_judge())
    }

    /// Repeats the run that had these findings from a cold start.
    pub fn confirm(
        self,
        seed: u64,
        purpose: Purpose,
        findings: &dyn Unconfirmed,
    ) -> (Run, Reached) {
        self.execute_with(seed, purpose, &|request| findings.confirm(request))
    }

    fn execute_with(
        self,
        seed: u64,
        purpose: Purpose,
        execute: &dyn Fn(&RunRequest<'_>) -> JudgedRecord,
    ) -> (Run, Reached) {
        let scenario = &swarm::draw(self.scenario, self.design, seed);
        let looked_for = self.variant.anomaly.as_ref().is_none_or(|code| code == early::CODE);
        let is_promised =
            || promises(scenario, self.design).iter().any(|(code, _)| code == early::CODE);
        // The expected anomaly must not end a run whose SLOs decide the result.
        let needs_slos = purpose == Purpose::EarlySweep
            && self.variant.anomaly.is_some()
            && scenario.has_objectives()
            && scenario.slo_exemption(self.variant).is_none();
        let is_swept = matches!(purpose, Purpose::Sweep | Purpose::Comparison | Purpose::Search);
        // An architecture keeps most facts anyway, and a missed SLO would need a second run for the rest.
        let expects_charts = purpose == Purpose::Result
            && scenario.architecture.is_some()
            && scenario.has_objectives();
        let keeps_chart_data = matches!(purpose, Purpose::Result | Purpose::Gate | Purpose::Sweep)
            && self.is_cheap_to_repeat()
            && !self.design.is_service
            && (expects_charts || scenario.operations_expected() > MEASURED_OPERATIONS_MIN);
        let sampling = Sampling::over(phases(scenario).quiet_end_ns);
        let request = RunRequest {
            sampling: keeps_chart_data.then_some(&sampling),
            keeps_chart_data,
            trace: if let Purpose::Trace(level) = purpose { level } else { TraceLevel::Hash },
            observed: matches!(purpose, Purpose::Observation | Purpose::Comparison),
            states: purpose == Purpose::Search,
            functions: is_swept,
            figures: is_swept || matches!(purpose, Purpose::EarlySweep | Purpose::Gate),
            is_one_of_many: !matches!(
                purpose,
                Purpose::Result | Purpose::Gate | Purpose::Trace(_) | Purpose::Observation
            ),
            is_trial: purpose == Purpose::Trial,
            tests_guesses: !matches!(
                purpose,
                Purpose::Trial | Purpose::Finding | Purpose::Observation | Purpose::Search
            ),
            early: matches!(purpose, Purpose::Finding | Purpose::EarlySweep)
                && looked_for
                && !needs_slos
                && is_promised(),
            ..RunRequest::new(Case { scenario, ..self }, seed)
        };
        let mut judged = execute(&request);
        if judged.record.ended_early && !judged.record.is_void() && !judged.is_invalid() {
            let whole = if request.figures { Purpose::Sweep } else { Purpose::Result };
            return self.execute(seed, whole);
        }
        let Samples { states, functions, logs, unconfirmed, clocks, commits, .. } =
            std::mem::take(&mut judged.record.samples);
        judged.record.samples = Samples { clocks, commits, ..Samples::default() };
        let is_cut_short = is_cut_short(&judged.record);
        let (run, figures) = describe_with_figures(&request, judged);
        (run, Reached { states, functions, figures, logs, is_cut_short, unconfirmed })
    }

    /// Short for [`Purpose::Result`].
    pub fn run(self, seed: u64) -> Run {
        self.execute(seed, Purpose::Result).0
    }

    /// Short for [`Purpose::Trace`].
    pub fn traced(self, seed: u64, trace: TraceLevel) -> Run {
        self.execute(seed, Purpose::Trace(trace)).0
    }

    /// Short for [`Purpose::Trial`].
    pub fn tried(self, seed: u64) -> Run {
        self.execute(seed, Purpose::Trial).0
    }

    /// Short for [`Purpose::Finding`].
    pub fn until_found(self, seed: u64) -> Run {
        self.execute(seed, Purpose::Finding).0
    }

    /// The command that runs it with a seed.
    pub fn command(self, seed: &Seed) -> String {
        command(self, Some(seed))
    }

    /// Whether a run of it can be repeated exactly, and at little cost.
    pub fn is_cheap_to_repeat(self) -> bool {
        self.design.abilities.repeats && !self.design.abilities.is_costly
    }
}

/// Why a case runs. This decides what is measured, and which shortcuts are allowed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// An ordinary result.
    Result,
    /// An ordinary result, with the metrics that a sweep shows.
    Gate,
    /// A result with this part of the trace. With texts, it also has all facts and the members' logs.
    Trace(TraceLevel),
    /// Also measures the SLOs and alerts of a broken variant. They do not affect the result.
    Observation,
    /// One of many runs that a search tries. A system may continue from a snapshot, and no second run confirms an anomaly.
    Trial,
    /// Looks for the expected anomaly, or for any anomaly if the variant must be valid. A search for LIN on the
    /// simulator stops at the first violation; that run has no other guarantees, no SLOs and no later fault effects.
    Finding,
    /// Like `Finding`, with the metrics of runs that complete.
    EarlySweep,
    /// Measures metrics and code coverage. An anomaly after a snapshot is confirmed from a cold start.
    Sweep,
    /// Like `Sweep`, and also measures the SLOs of a broken variant.
    Comparison,
    /// Like `Sweep`, and also records the cluster states that guide a search.
    Search,
}
