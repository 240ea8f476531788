//! The results of a group over all its seeds, which are the input of the decision.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::account::Account;
use wrack_history::gate::{ImportedValue, Level, Measured};
use wrack_scenario::regression::Notice;

use crate::gate::checks::Checks;
use crate::gate::meaning::Meaning;

/// An unexpected finding with its seeds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    /// The seeds that show it, in the order in which they ran.
    pub seeds: Vec<u64>,
    /// The number of violations in each of them; empty if they were not counted.
    pub violations: Vec<u64>,
    /// For a finding of a review: what it reaches, each with the share of bad requests in millionths.
    pub extent: BTreeMap<String, u64>,
    /// The explanation from the first of them.
    pub text: String,
    /// The command that replays the first of them.
    pub replay: Option<String>,
    /// For an anomaly: when it first became visible in the first of them.
    pub at_ns: Option<u64>,
    /// The name of its folder, if that is not just the seed.
    pub folder: Option<String>,
}

/// Something that a group has not tested, and that a team can reasonably do without.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// No seed reached a required situation or fault, or a search did not try all its fault patterns.
    Coverage,
    /// The variations of a regression show that its bug is fixed, but neither they nor its exact run have a verdict.
    ExactRun,
    /// The files that a stored sweep tested are not here, so it may be out of date.
    Provenance,
    /// Liveness is unknown in some runs, because the machine stalled.
    Stalled,
}

impl Gap {
    /// The name by which a policy accepts it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Coverage => "coverage",
            Self::ExactRun => "exact run",
            Self::Provenance => "provenance",
            Self::Stalled => "stalled",
        }
    }

    /// Whether it stands for runs whose verdict is unknown.
    pub(crate) fn is_of_runs(self) -> bool {
        matches!(self, Self::ExactRun | Self::Stalled)
    }
}

/// The results of a group: one scenario with one variant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observed {
    pub scenario: String,
    /// A digest of the scenario file.
    pub scenario_hash: String,
    /// What the scenario tests; absent for a sweep of an earlier release.
    pub checks: Option<Checks>,
    /// Whether the scenario comes with Wrack, so that only an upgrade changes it.
    pub is_built_in: bool,
    /// What the file means for runs and figures.
    pub meaning: Meaning,
    /// The path of the scenario file, as it was given.
    pub path: String,
    /// The line in the scenario file with the expected result of the variant.
    pub line: usize,
    /// The settings that the scenario takes from other files.
    pub values: Vec<ImportedValue>,
    pub variant: String,
    /// `valid`, or the code of the anomaly that is expected.
    pub expected: String,
    /// What became of each thing that the scenario asks for, before the policy applies.
    pub account: Account,
    /// Number of seeds that ran.
    pub seeds: u64,
    /// Seeds with the expected result.
    pub found: u64,
    /// Whether enough seeds showed the expected anomaly: `Note` if so, `Unknown` if there were too few
    /// seeds to expect it, else `Failure`.
    pub share: Level,
    /// Operations that ended ok.
    pub ok_operations: u64,
    /// Whether the scenario lists its operations. It then defines its own minimum of successful ones.
    pub names_operations: bool,
    /// Whether each seed draws its faults.
    pub has_swarm: bool,
    /// Whether the file has faults or actions.
    pub has_faults: bool,
    /// Whether the scenario has a fixed seed, so that only one seed runs.
    pub pins_seed: bool,
    /// What the variations of a regression have shown.
    pub notices: Vec<Notice>,
    /// Unexpected findings by name: codes of anomalies, or `slo NAME`.
    pub seen: BTreeMap<String, Seen>,
    /// Runs with an unknown verdict, with the reason of the first one.
    pub unknown: Option<Seen>,
    /// Objectives that cannot be judged, each with the reason.
    pub undecided: BTreeMap<String, String>,
    /// The names of objectives that need more than their short name to differ, each with that short name.
    pub short_names: BTreeMap<String, String>,
    /// The names of imported SLOs that differ only by a number, each with the title that readers see instead.
    pub titles: BTreeMap<String, String>,
    /// Whether two runs of one seed may differ, so that none runs twice.
    pub may_differ: bool,
    /// Whether missed and unknown objectives are only warnings.
    pub excuses_objectives: bool,
    /// Whether the scenario has SLOs that are not judged for this variant.
    pub skips_slos: bool,
    /// What a reader must know about the SLOs, besides the findings.
    pub slo_notes: Vec<String>,
    /// Whether the metrics also measure the machine, so that a worse value does not prove a regression.
    pub depends_on_machine: bool,
    /// Whether clients could not keep the rate, so that nothing is measured from due times.
    pub is_too_fast: bool,
    /// How many seeds ran twice.
    pub twice: u64,
    /// Seeds with two different runs, with the first difference.
    pub different: Option<Seen>,
    /// Metrics over all seeds.
    pub metrics: BTreeMap<String, Measured>,
    /// The metrics that a sweep shows although the scenario has no SLO on them.
    pub metrics_without_slo: BTreeSet<String>,
    /// The metrics that are only a lower bound in some seed.
    pub lower_bounds: BTreeSet<String>,
    /// The metrics of each seed, in their order.
    pub by_seed: Vec<BTreeMap<String, Measured>>,
    /// A digest of the runs from which they are measured.
    pub traces: String,
    /// Whether this is the general search of a system, whose findings are named by their causes.
    pub is_search: bool,
    /// Whether the records come from a stored sweep, so that no seed ran twice.
    pub is_stored: bool,
    /// Whether some runs branch off from others, so that the seeds are not a random sample.
    pub is_guided: bool,
    /// Whether a record has no metrics, so that the group has none.
    pub lacks_metrics: bool,
    /// The seeds, situations and effects that the group lacks.
    pub missing: Vec<String>,
    /// What `[system.search]` has kept from a search.
    pub limits: Option<String>,
    /// What was not tested, although every run may have a verdict.
    pub gaps: BTreeMap<Gap, Seen>,
    /// What a person may want to know although it breaks nothing, by name.
    pub notes: BTreeMap<String, Seen>,
}

impl Observed {
    /// One metric in each seed.
    pub(crate) fn samples(&self, name: &str) -> Vec<Option<u64>> {
        self.by_seed.iter().map(|seed| Some(seed.get(name)?.number)).collect()
    }
}
