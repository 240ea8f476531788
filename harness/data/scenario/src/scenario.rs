//! A scenario, validated and with every default filled in.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_architecture::Architecture;
use wrack_history::capacity::Capacity;
use wrack_history::duration::SECOND;
use wrack_history::load::{Environment, ExplicitOperation, RetryPolicy, Workload};
use wrack_history::load_shape::{LoadShape, RateCurve};
use wrack_history::region::Regions;
use wrack_history::setting::Delay;
use wrack_history::{Branch, ScenarioKind, ScheduledFault, Seed, Settings, SmolStr, Swarm, Target};

use crate::delay::typical_ns;
use crate::overrides::Override;
use crate::regression::{Notice, Regression};
use crate::slo::{Alerting, Objective};
use crate::system::{Subject, System};

/// The content of a scenario file, with every default filled in.
///
/// Its serialized form tells another process what to execute. It lacks what only reports, verdicts
/// and swarms read. It contains the secrets of its system, so it must never be written to a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Scenario {
    /// `<family>/<event>`, from the last two parts of the path without `.toml`.
    pub name: String,
    /// The path of the file, as the caller gave it.
    pub path: String,
    /// Whether it is a file, the general search or a regression. Only the code that generated a search can mark it as one.
    #[serde(skip)]
    pub kind: ScenarioKind,
    /// A digest of the file's bytes, 16 hexadecimal digits.
    pub hash: String,
    /// The text of the file.
    #[serde(skip)]
    pub source: String,
    /// The settings that it takes from other files, with paths from the working folder. Only the command line fills them in.
    pub imported_values: Vec<wrack_history::gate::ImportedValue>,
    /// The title, one line.
    pub title: String,
    /// What happens, in a paragraph.
    pub story: String,
    /// What should hold.
    pub hypothesis: String,
    /// The person or team responsible for the scenario; empty if the file does not set it.
    pub owner: String,
    /// The tier of the data, 1 to 3.
    pub tier: Option<u8>,
    /// The pinned seed, which shows the behaviour that the scenario is about.
    pub seed: Option<u64>,
    /// The revision of the engine with which the pinned seed showed that behaviour.
    pub revision: Option<u32>,
    /// What is known about its bug, if it was kept.
    #[serde(skip)]
    pub regression: Regression,
    /// What its variations have shown, if any were tried. No file contains it.
    #[serde(skip)]
    pub notices: Vec<Notice>,
    /// Moments from which other seeds determine a run.
    pub branches: Vec<Branch>,
    pub design: SmolStr,
    /// The running system that is tested in the place of a design.
    pub subject: Option<Arc<Subject>>,
    /// The architecture that is tested in the place of a design.
    #[serde(skip)]
    pub architecture: Option<Arc<Architecture>>,
    pub parameters: Settings,
    /// The names of its nodes.
    pub nodes: Vec<SmolStr>,
    /// The expected result of each variant, in the order of the file.
    pub variants: Vec<Expectation>,
    /// The variant that runs in the place of `reference`, and of `all`.
    pub chosen_variant: Option<SmolStr>,
    /// The alternatives of the file, in its order.
    pub alternatives: Vec<Alternative>,
    /// The settings from the command line, without secrets. They are applied.
    #[serde(skip)]
    pub overrides: Vec<Override>,
    /// How links and disks behave without faults.
    pub environment: Environment,
    /// What a power failure can take back in a running system.
    pub disk_model: DiskModel,
    /// Where the nodes and clients are.
    pub regions: Regions,
    /// The regions that state no `clients`, and so share the remaining ones.
    pub regions_sharing_clients: Vec<SmolStr>,
    /// Links that are slower than the others.
    pub routes: Vec<Route>,
    /// The capacity of nodes. The last entry that targets a node applies.
    pub capacities: Vec<(Target, Capacity)>,
    /// How operations are generated.
    pub workload: Workload,
    /// How they are spread over time and keys.
    pub load_shape: LoadShape,
    /// Explicit operations in order of time, instead of generated ones.
    pub operations: Option<Vec<ExplicitOperation>>,
    /// Whether every key is read at the end of the run.
    pub final_reads: bool,
    /// The cap on the sessions of a client, if one is stated; see [`Self::sessions_max`].
    pub sessions: Option<u32>,
    /// How clients retry.
    pub client: RetryPolicy,
    /// Clients that wait longer than the others.
    pub patience: Patience,
    /// How long a first attempt may take before clients hedge it.
    pub hedge_after_ns: Option<u64>,
    /// The faults to inject, followed by the [actions](wrack_history::action) of operators.
    pub faults: Vec<ScheduledFault>,
    /// What is additionally drawn for every seed.
    #[serde(skip)]
    pub swarm: Option<Swarm>,
    /// Whether a swarm has drawn it for one seed. No file contains this.
    #[serde(skip)]
    pub is_drawn: bool,
    /// Other loads, which the swarm draws with the same probability as `workload` and `client`.
    #[serde(skip)]
    pub loads: Vec<Load>,
    /// The share of seeds for which the swarm also draws settings of clients, workload, network and
    /// disk, in millionths. In the scenario that a seed has drawn, it is all or none.
    pub vary_per_million: u32,
    /// How long the phases last.
    pub phases: PhaseLengths,
    /// Whether the clients of a running system read everything after each recovery, and end the quiet period early.
    pub follows_recovery: bool,
    /// The share of the fault phase for which threads of each member stall in memory, in millionths, if it is stated or drawn.
    pub stalls_per_million: Option<u32>,
    /// Names of nodes whose crash is not healed.
    pub stays_down: Vec<SmolStr>,
    /// Whether faults may exceed what the design tolerates. Any variant can then expect an anomaly.
    pub beyond_model: bool,
    /// Guarantees, with their bounds, in addition to those of the design.
    pub guarantees: Vec<Promise>,
    /// Service level objectives.
    #[serde(skip)]
    pub slos: Vec<Objective>,
    /// The error budget, and the assumed traffic before the run for alerts.
    #[serde(skip)]
    pub alert: Option<Alerting>,
    /// Below these a valid verdict becomes unknown.
    #[serde(skip)]
    pub minimum: Minimum,
    /// Limits on events and memory of one run.
    pub budget: Budget,
    /// Defaults that were filled in: the path of the key, and the value as text.
    #[serde(skip)]
    pub defaults: Vec<(String, String)>,
}

/// A named set of changes to a scenario. [`Override::alternative`] chooses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alternative {
    pub name: String,
    /// Its title, or else its name.
    pub title: String,
}

/// The rules of a power failure in virtual time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskModel {
    /// What ext4 or XFS may do with their default mounts.
    #[default]
    Linux,
    /// All that POSIX permits.
    Posix,
}

impl Scenario {
    /// The number of zones, if its regions are the zones of an architecture.
    pub fn zones(&self) -> Option<usize> {
        self.architecture.as_ref()?.zones
    }

    /// The system in the place of its design.
    pub fn system(&self) -> Option<&System> {
        self.subject.as_ref().map(|subject| &subject.system)
    }

    /// Whether its seeds draw stalls in memory unless it states their share.
    ///
    /// They would change a recorded run and the course of scripted faults, and distort what is judged or compared by time.
    pub fn draws_stalls(&self) -> bool {
        let is_recorded = self.seed.is_some() || self.operations.is_some();
        let is_measured = self.has_objectives() || !self.alternatives.is_empty();
        !is_recorded && !is_measured && (self.swarm.is_some() || self.faults.is_empty())
    }

    /// The name of the variant to run if a command asks for this one.
    pub fn variant_for<'a>(&'a self, asked: &'a str) -> &'a str {
        self.chosen_variant
            .as_deref()
            .filter(|_| matches!(asked, "reference" | "all"))
            .unwrap_or(asked)
    }

    /// The seeds to run if a command requests `asked`: the pinned one, if there is one.
    pub fn seeds(&self, asked: Range<u64>) -> Range<u64> {
        self.seed.map_or(asked, |seed| seed..seed + 1)
    }

    /// Takes the branches of a requested seed, and returns the seed to run: that one, or the pinned
    /// one, or 0.
    pub fn start_with(&mut self, asked: Option<&Seed>) -> u64 {
        if let Some(seed) = asked {
            self.branches.clone_from(&seed.branches);
        }
        asked.map(|seed| seed.first).or(self.seed).unwrap_or(0)
    }

    /// The seed that repeats a run: this first seed with the branches of the scenario.
    pub fn whole_seed(&self, first: u64) -> Seed {
        Seed { first, branches: self.branches.clone() }
    }

    /// The scenario for a run with this seed: it contains the branches.
    pub fn branched(&self, seed: &Seed) -> Cow<'_, Self> {
        match seed.branches == self.branches {
            true => Cow::Borrowed(self),
            false => Cow::Owned(Self { branches: seed.branches.clone(), ..self.clone() }),
        }
    }

    /// About how many operations a run has, with the final reads, and with its largest load.
    pub fn operations_expected(&self) -> u64 {
        let workloads = self.loads.iter().map(|load| &load.workload).chain([&self.workload]);
        let all = workloads.map(|one| self.operations_of(one).saturating_add(one.keys.into()));
        all.max().unwrap_or(0)
    }

    /// About how many operations the clients of this workload invoke.
    pub(crate) fn operations_of(&self, workload: &Workload) -> u64 {
        if let Some(operations) = &self.operations {
            return operations.len() as u64;
        }
        let length_ns = u128::from(self.phases.faults_ns) + u128::from(self.phases.quiet_ns);
        let drawn = self.loads.iter().find(|load| load.workload == *workload);
        let shape = drawn.map_or(&self.load_shape, |load| &load.load_shape);
        let curve = RateCurve::new(workload.rate_per_kilosecond, &shape.rate_changes);
        let load_ns = curve.load_ns(length_ns.try_into().unwrap_or(u64::MAX));
        let planned = u128::from(load_ns).saturating_mul(workload.rate_per_kilosecond.into());
        let sessions = u128::from(workload.clients) * u128::from(self.sessions_max());
        let possible = sessions * length_ns / u128::from(self.least_wait_ns());
        let most = workload.operations_max.unwrap_or(u64::MAX);
        (planned / u128::from(1_000 * SECOND)).min(possible).min(most.into()) as u64
    }

    /// About how long a session is busy with an operation that a server answers at once.
    pub(crate) fn least_wait_ns(&self) -> u64 {
        let round_trip_ns = typical_ns(&self.environment.client_latency).saturating_mul(2);
        round_trip_ns.min(self.client.timeout_ns).max(1)
    }

    /// The line of the variant's section, counted from 1; 1 if the file has no such section.
    pub fn line_of(&self, variant: &str) -> usize {
        let document = toml::de::DeTable::parse(&self.source).ok();
        let start = document.and_then(|document| {
            let variants = document.get_ref().get("variants")?.get_ref().as_table()?;
            variants.get_key_value(variant).map(|(key, _)| key.span().start)
        });
        start.map_or(1, |start| self.source[..start].matches('\n').count() + 1)
    }
}

/// The distance between members that are far apart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// The members at each end.
    pub ends: [Target; 2],
    /// What each message between them takes in addition.
    pub latency: Delay,
}

/// A load that a swarm can draw.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    /// Parameters of the design that this load needs.
    pub parameters: Settings,
    /// How operations are generated.
    pub workload: Workload,
    /// How they are spread over time and keys.
    pub load_shape: LoadShape,
    /// Whether every key is read at the end of the run.
    pub final_reads: bool,
    /// The cap on the sessions of a client, if one is stated.
    pub sessions: Option<u32>,
    /// How clients retry.
    pub client: RetryPolicy,
    /// Clients that wait longer than the others.
    pub patience: Patience,
    /// How long a first attempt may take before clients hedge it.
    pub hedge_after_ns: Option<u64>,
}

/// Clients that wait longer than the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Patience {
    /// How many there are, counted from the first client.
    pub clients: u32,
    /// How long an attempt waits for its response.
    pub timeout_ns: u64,
}

/// The expected result of a variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectation {
    pub variant: SmolStr,
    /// The anomaly that must be found; `None` if the variant must be valid.
    pub anomaly: Option<SmolStr>,
    /// The names of the objectives that must be missed.
    pub misses: BTreeSet<String>,
    /// The minimum share of seeds that must show the expected result, in millionths.
    pub share_per_million: u32,
    /// Anomalies that follow from the expected one.
    #[serde(skip)]
    pub follows: Vec<Follow>,
    /// Parameters of the design that differ in this variant.
    pub parameters: Settings,
}

impl Expectation {
    /// `valid`, or the code of the expected anomaly.
    pub fn expected(&self) -> &str {
        self.anomaly.as_deref().unwrap_or("valid")
    }

    /// The codes that a run may show beside the expected one: those in `follows`, and those that follow in any design.
    pub fn consequences(&self) -> BTreeSet<SmolStr> {
        // A wrong merge can lack a write, and a lost write is missing for longer than any bound.
        const ALWAYS: [(&str, &str); 2] = [("CRDT", "LOST"), ("LOST", "STALE")];
        let mut codes = BTreeSet::from_iter(self.follows.iter().map(|follow| follow.code.clone()));
        for (cause, consequence) in ALWAYS {
            if self.expected() == cause || codes.contains(cause) {
                codes.insert(consequence.into());
            }
        }
        codes
    }
}

/// An anomaly that follows from another, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Follow {
    pub code: SmolStr,
    pub because: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PhaseLengths {
    /// The fault phase: clients run operations and faults are injected, in nanoseconds.
    pub faults_ns: u64,
    /// The quiet period: everything is healed and operations continue, in nanoseconds.
    pub quiet_ns: u64,
}

/// A guarantee with its bounds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    pub code: SmolStr,
    /// Its bounds.
    pub settings: Settings,
    /// Those of its durations that the file does not state. They are no requirements.
    pub defaults: Settings,
}

/// Below these a valid verdict becomes unknown, because too little happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Minimum {
    /// Operations that ended `ok`.
    pub ok_operations: u64,
    /// Reads that ended `ok`, if the workload reads.
    pub reads: u64,
    /// Pairs of a read and a write of one key that overlap in time.
    pub overlapping_pairs: u64,
    /// Operations open during each timed fault.
    pub open_in_fault: u64,
}

impl Default for Minimum {
    fn default() -> Self {
        Self { ok_operations: 100, reads: 30, overlapping_pairs: 10, open_in_fault: 20 }
    }
}

/// Limits of one run. A run that exceeds them is stopped, and its verdict is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Budget {
    /// The total number of events: messages, timers and syncs.
    pub events: u64,
    /// Memory, in GiB.
    pub memory_gib: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Self { events: 100_000_000, memory_gib: 4 }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::read_good;

    #[test]
    fn a_variant_is_found_in_its_file() {
        let text = "[variants.reference]\nexpect = \"valid\"\n\n[variants.stale_local_read]\nexpect = \"LIN\"\n";
        let scenario = read_good(text);
        let first = scenario.source.lines().position(|line| line.starts_with("[variants")).unwrap();
        assert_eq!(scenario.line_of("reference"), first + 1);
        assert_eq!(scenario.line_of("stale_local_read"), first + 4);
        assert_eq!(read_good("").line_of("reference"), 1);
    }

    #[test]
    fn a_pinned_seed_replaces_requested_seeds() {
        assert_eq!(read_good("seed = 7").seeds(0..20), 7..8);
        assert_eq!(read_good("").seeds(0..20), 0..20);
    }
}
