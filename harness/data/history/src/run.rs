//! A run: the complete result of one scenario with one seed, as plain data.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::MetricId;
use crate::account::Account;
use crate::action::outcome::ActionOutcome;
use crate::alert::Alert;
use crate::anomaly::Anomaly;
use crate::call_graph::CallGraph;
use crate::capacity::Usage;
use crate::derived_timer::DerivedTimer;
use crate::event::Event;
use crate::fact::FactRecord;
use crate::fault::ResolvedFault;
use crate::function::Functions;
use crate::gate::Measured;
use crate::history::{Counts, History};
use crate::picture::Picture;
use crate::refusal::Refusal;
use crate::region::Regions;
use crate::seed::{Branch, Seed};
use crate::served::Demand;
use crate::service_map::ServiceMap;
use crate::slo_terms::SloTerms;
use crate::trace::Trace;
use crate::verdict::{Judgement, Verdict};

/// The names of the clients that read the final state begin with this.
pub const FINAL_READER: &str = "final-reader";
/// The name of the host that runs the test suite of a system.
pub const TEST_RUNNER: &str = "test-runner";
/// The name of an empty file in each folder that Wrack has created for its results.
pub const OUTPUT_MARKER: &str = ".wrack-output";
/// The version of `result.json`.
pub const RESULT_FORMAT: u32 = 1;
/// The engine of results of running systems in real time.
pub const EXTERNAL: &str = "external";
/// The engine of results of running systems in virtual time.
pub const VIRTUAL: &str = "virtual";

/// What a scenario is. Its path and name have no bearing on that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScenarioKind {
    /// An ordinary scenario file: a user's, or one that comes with Wrack.
    #[default]
    File,
    /// The general search that Wrack generates for a design or a system.
    Search,
    /// A file that pins a seed which once showed a bug.
    Regression,
}

/// One scenario with one seed, run and checked.
///
/// `wrack-store` stores it as `result.json`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Run {
    /// Version of this format.
    pub format: u32,
    /// The version of Wrack that ran it.
    pub wrack_version: String,
    /// Revision of all code that influences a run: with another one, a seed can give another run.
    pub revision: u32,
    /// The scenario's name: `raft/leader-isolated`.
    pub scenario: String,
    /// A digest of the scenario file.
    pub scenario_hash: String,
    /// The path of the scenario file, as given.
    pub scenario_path: String,
    /// Whether the scenario is a file, the general search or a regression.
    pub scenario_kind: ScenarioKind,
    /// The scenario's title.
    pub title: String,
    /// The scenario's story.
    pub story: String,
    /// The hypothesis of the scenario: what should hold in spite of the faults.
    pub hypothesis: String,
    /// The content of the scenario file.
    pub scenario_source: String,
    /// The settings from the command line, which that text ends with: `design.lease=5s`.
    pub overrides: Vec<String>,
    /// The description of the running system, unless the scenario file contains it.
    pub system_source: String,
    /// The design's name.
    pub design: String,
    /// The variant's name.
    pub variant: String,
    /// The seed, below 2^53.
    pub seed: u64,
    /// Moments from which other seeds determine the run.
    pub branches: Vec<Branch>,
    /// The engine's name.
    pub engine: String,
    /// Whether the engine can give another run for the same seed.
    pub not_deterministic: bool,
    /// `valid`, or the code of the anomaly that is expected.
    pub expected: String,
    /// What became of each thing that the scenario asks for.
    pub account: Account,
    /// The verdict over all judgements and guards.
    pub verdict: Verdict,
    /// The reasons for an unknown verdict, one line each.
    pub doubts: Vec<String>,
    /// The doubts that arose while it ran, which its history cannot reproduce. Results of earlier releases do not say.
    pub recorded_doubts: Option<Vec<String>>,
    /// What the scenario says and a running system cannot have, one line each.
    pub left_out: Vec<String>,
    /// Whether the run agrees with the expectation of the scenario for the variant.
    pub as_expected: bool,
    /// Codes of unexpected anomalies that do not follow from the expected one.
    pub foreign: Vec<SmolStr>,
    /// The judgement of each checker.
    pub judgements: Vec<Judgement>,
    /// The faults as they were injected.
    pub faults: Vec<ResolvedFault>,
    /// How each action among them ended.
    pub actions: Vec<ActionOutcome>,
    /// The timers that Wrack derived or raised.
    pub derived_timers: Vec<DerivedTimer>,
    /// The service level objectives.
    pub slos: Vec<Slo>,
    /// The alerts that the run would have fired, if the scenario asks for them.
    pub alerts: Vec<Alert>,
    /// How the operations ended.
    pub counts: Counts,
    /// The phases of the run.
    pub phases: Phases,
    /// Names of nodes, then of clients, in order of their index.
    pub nodes: Vec<SmolStr>,
    /// Number of clients, which are the last entries of `nodes`.
    pub clients: u32,
    /// Where the nodes and clients are.
    pub regions: Regions,
    /// How busy the nodes were.
    pub usage: Usage,
    /// The calls between the parts of an architecture. A stored result does not have them.
    pub call_graph: Option<Arc<CallGraph>>,
    /// The summary of those calls, which a stored result has. Every run of an architecture has one.
    pub service_map: Option<Arc<ServiceMap>>,
    /// Situations that tests should reach, and how often the run reached each.
    pub sometimes: BTreeMap<SmolStr, u64>,
    /// Facts that the report needs: roles, boots, crashes, pauses.
    pub facts: Vec<FactRecord>,
    /// What the charts need. Only a long run measures it, because a short run is cheap to repeat. A stored result does not have it.
    pub chart_data: Option<Arc<ChartData>>,
    /// What Wrack observed of real programs.
    pub events: Vec<Event>,
    /// What the functions of the workload do.
    pub functions: Functions,
    /// The load that the workload asked for. Recorded histories and results before release 0.2 have none.
    pub demand: Option<Demand>,
    /// The names of the objectives that the scenario expects the run to miss.
    pub expected_misses: Vec<String>,
    /// How the SLOs of the scenario apply to the variant.
    pub slo_terms: SloTerms,
    /// Whether the run had too few reads or overlaps to test consistency, in a scenario that only asks about SLOs.
    pub is_barely_tested: bool,
    /// Whether the run was given more time for its end.
    pub had_overtime: bool,
    /// Why the run did not begin, if it did not.
    pub refusal: Option<Refusal>,
    /// Messages sent. Of a running system or a tokio service, only the requests of clients count.
    pub messages: u64,
    /// Messages between nodes, if the engine counts them.
    pub peer_messages: Option<u64>,
    /// Number of records and cells written to disks.
    pub writes: u64,
    /// A digest of all events of the engine, 16 hexadecimal digits.
    pub trace_hash: String,
    /// The command that replays the run.
    pub replay: String,
    /// The history, stored in its own file.
    pub history: History,
    /// Data for the charts of a report, stored in its own file.
    pub picture: Picture,
    /// The trace, if it was requested.
    pub trace: Option<Trace>,
}

/// What a run has measured for the charts of its report.
#[derive(Debug, Default, PartialEq)]
pub struct ChartData {
    /// The facts that the nodes recorded.
    pub facts: Vec<FactRecord>,
    /// For each node: times, and the offset of its wall clock from true time.
    pub clocks: Vec<Vec<(u64, i64)>>,
    /// For each node: times, and the highest index that it knew to be committed.
    pub commits: Vec<Vec<(u64, i64)>>,
}

impl Run {
    /// All anomalies of all checkers.
    pub fn anomalies(&self) -> impl Iterator<Item = &Anomaly> {
        self.judgements.iter().flat_map(|judgement| &judgement.anomalies)
    }

    /// The seed with its branches: `17`, `17@12.4s:903`.
    pub fn whole_seed(&self) -> Seed {
        Seed { first: self.seed, branches: self.branches.clone() }
    }

    /// When the first fault began, or the first action that disturbed the system.
    pub fn first_fault_ns(&self) -> Option<u64> {
        let disturbances = self.faults.iter().filter(|fault| !fault.is_instant_action());
        disturbances.filter_map(|fault| fault.injected_ns).min()
    }

    /// How an entry of `faults` ended, if it is an action. Results of earlier releases do not say.
    pub fn outcome_of(&self, action: &ResolvedFault) -> Option<&ActionOutcome> {
        self.actions
            .iter()
            .find(|outcome| outcome.id == action.id && outcome.occurrence == action.occurrence)
    }

    /// Whether the expected anomaly was found.
    pub fn found(&self) -> bool {
        self.anomalies().any(|anomaly| anomaly.code == self.expected)
    }

    /// Whether the scenario expects the run to miss this objective.
    pub fn expects_miss(&self, slo: &Slo) -> bool {
        self.expected_misses.contains(&slo.name)
    }

    /// The objective that is judged over all seeds of a group together, if the scenario has one.
    pub fn pooled(&self) -> Option<Pooled> {
        self.slos.iter().find_map(|slo| slo.pooled)
    }
}

/// The ends of the phases of a run, in virtual nanoseconds since it began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phases {
    /// All faults are healed, and the quiet period begins.
    pub heal_ns: u64,
    /// Clients stop their workload, and the final reads begin.
    pub quiet_end_ns: u64,
    /// The run ended.
    pub end_ns: u64,
}

/// A service level objective and its result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Slo {
    /// The metric: `write-success`, `latency p99 of read` …
    #[serde(deserialize_with = "crate::metric::stored")]
    pub name: String,
    /// The objective: `>= 99.9%`.
    pub objective: String,
    /// The observed value with the number of operations: `99.95% (3,012 operations)`.
    pub observed: String,
    /// Whether the objective is met; `None` if there are too few events.
    pub met: Option<bool>,
    /// The observed value as a number, if it is one, for comparisons with other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured: Option<Measured>,
    /// The objective as a number, in the unit of `measured`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// Counts for an objective that needs more events than one run has, over all seeds of a group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pooled: Option<Pooled>,
}

/// Duplicate effects of one run, or of several runs together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pooled {
    /// Effects beyond the first of each operation.
    pub duplicates: u64,
    /// Number of all effects.
    pub effects: u64,
    /// Largest allowed share of duplicates, in millionths.
    pub at_most_per_million: u32,
}

impl Pooled {
    /// The metric that is pooled.
    pub const METRIC: MetricId = MetricId::DuplicateEffects;
    /// With fewer effects, the measured share is not significant.
    pub const EFFECTS_MIN: u64 = 30_000;

    /// Adds the counts of other runs.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        let duplicates = self.duplicates + other.duplicates;
        Self { duplicates, effects: self.effects + other.effects, ..self }
    }

    /// Whether the objective is met; `None` if there are too few effects.
    pub fn met(&self) -> Option<bool> {
        let allowed = u128::from(self.effects) * u128::from(self.at_most_per_million);
        let met = u128::from(self.duplicates) * 1_000_000 <= allowed;
        (self.effects >= Self::EFFECTS_MIN).then_some(met)
    }
}

impl std::fmt::Display for Pooled {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { duplicates, effects, at_most_per_million } = self;
        let most = f64::from(*at_most_per_million) / 10_000.0;
        write!(
            f,
            "{}: {duplicates} duplicates in {effects} effects, at most {most}% allowed",
            Self::METRIC
        )?;
        match self.met() {
            Some(_) => Ok(()),
            None => write!(f, "; inconclusive below {} effects", Self::EFFECTS_MIN),
        }
    }
}
