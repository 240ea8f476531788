//! The data of a sweep report: results of scenarios and variants over many seeds.

pub(crate) mod comparison;
pub(crate) mod figures;
pub(crate) mod human;
pub(crate) mod outages;

use std::collections::BTreeMap;
use std::ops::Range;

use wrack_history::comparison::Comparison;
use wrack_history::figure::MetricSummary;
use wrack_history::gameday::Standing;
use wrack_history::outage_matrix::OutageCount;
use wrack_history::picture::CauseAccount;
use wrack_history::{Seed, SmolStr};

use crate::{plain, text};

/// A sweep: scenarios and variants over many seeds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sweep {
    /// The requested seeds.
    pub seeds: Range<u64>,
    /// Every scenario and variant, in the order of the sweep.
    pub groups: Vec<SweepGroup>,
    /// The comparison whose points the groups are.
    pub comparison: Option<Comparison>,
    /// The distinct findings, the most urgent first.
    pub findings: Vec<SweepFinding>,
    /// What has changed since the baseline, if there is one, in the order of the statuses.
    pub changes: Option<Vec<SweepChange>>,
    /// Whether the page is in the folder of the sweep, so that it can link to results.
    pub is_beside_results: bool,
    /// How much of each program of a system the runs entered: a heading, and rows about the rest. A row has
    /// the name of a part, its entered functions, the size of the others, and the largest of those.
    pub functions: Vec<(String, Vec<[String; 4]>)>,
}

impl Sweep {
    /// The address of a stored run's report, if the page can link to it.
    pub(crate) fn link(&self, example: &SweepExample) -> Option<String> {
        self.is_beside_results
            .then(|| format!("./{}/report.html", plain::url_path(&example.result)))
    }
}

/// One scenario with one variant.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SweepGroup {
    pub scenario: String,
    pub variant: String,
    /// `valid`, or the code of the anomaly that is expected.
    pub expected: String,
    /// Whether the results are as expected; `None` if there is too little data.
    pub as_expected: Option<bool>,
    /// Seeds that were run.
    pub seeds: u64,
    /// Seeds with the expected result.
    pub found: u64,
    /// Seeds with an unexpected result, ascending.
    pub failures: Vec<Seed>,
    /// Seeds with an unknown verdict or objective, ascending.
    pub unknown: Vec<Seed>,
    /// The upper bound of the failure rate in millionths at 95 % confidence, if no seed failed.
    pub at_most_per_million: Option<u64>,
    /// Situations and cells of a swarm, each with the number of seeds that reached it.
    pub coverage: BTreeMap<SmolStr, u64>,
    /// The outage matrix of a running system.
    pub outages: Vec<OutageCount>,
    /// The situations that no seed reached.
    pub unreached: Vec<String>,
    /// The kinds of faults that had an effect in no seed.
    pub ineffective: Vec<String>,
    /// The kinds of faults that the search of a system can inject, but injected in no seed.
    pub never_injected: Vec<String>,
    /// Why the search of a system is incomplete, such as too few seeds.
    pub search_gaps: Vec<String>,
    /// The cells of the other kinds that no seed reached.
    pub unreached_cells: Vec<String>,
    /// What falls short of the expected result, apart from anomalies.
    pub reasons: Vec<String>,
    pub objectives: Vec<SweepObjective>,
    /// The distributions of its figures.
    pub metrics: Vec<MetricSummary>,
    /// What makes these look better than the system is.
    pub caveats: Vec<String>,
    /// A line for each group of errors of a running system.
    pub errors: Vec<String>,
    /// A line with the numbers of its places, and one for each.
    pub places: Vec<String>,
}

impl SweepGroup {
    pub(crate) fn name(&self) -> String {
        text::case(&self.scenario, &self.variant)
    }
}

/// An objective over all seeds of a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SweepObjective {
    pub name: String,
    /// Its limit: `at least 99%`.
    pub limit: String,
    /// Whether the scenario expects it to be missed.
    pub is_miss_expected: bool,
    /// Its result.
    pub standing: Standing,
    /// How many seeds met it, missed it or cannot judge it, in words.
    pub seeds: String,
    /// Its worst figure, in words.
    pub figure: String,
}

/// What is probably one bug.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SweepFinding {
    pub scenario: String,
    pub variant: String,
    /// What broke, and what tells it from other findings.
    pub title: String,
    /// Whether the scenario expects it.
    pub expected: bool,
    /// Whether the sweep was told to spend no reruns on it.
    pub skipped: bool,
    /// The seeds, ascending.
    pub seeds: Vec<Seed>,
    /// The number of all seeds of its scenario and variant.
    pub seeds_run: u64,
    /// The other guarantees that break with it, in words.
    pub with: Vec<String>,
    /// Its smallest seed, in words.
    pub smallest: String,
    /// The command that runs this seed.
    pub command: Option<String>,
    /// Its smallest stored run.
    pub example: Option<SweepExample>,
    /// For an exit that breaks no guarantee: the last lines of the member.
    pub exit_lines: Option<Vec<String>>,
    /// Whether the member that exited is a host of a Rust service.
    pub is_of_rust_service: bool,
}

impl SweepFinding {
    pub(crate) fn group(&self) -> String {
        text::case(&self.scenario, &self.variant)
    }

    /// `3 of 200 seeds (1.5%)`. Rounding gives neither 0% nor 100%.
    pub(crate) fn share(&self) -> String {
        let (seeds, all) = (self.seeds.len() as u64, self.seeds_run);
        let percent = match (1_000 * seeds + all / 2) / all.max(1) {
            0 => "below 0.1".into(),
            tenths @ ..100 => (tenths as f64 / 10.0).to_string(),
            tenths => ((tenths + 5) / 10).min(99 + u64::from(seeds == all)).to_string(),
        };
        format!("{} of {} ({percent}%)", text::count(seeds), text::counted(all, "seeds"))
    }

    pub(crate) fn cause(&self) -> Option<&CauseAccount> {
        self.example.as_ref()?.cause.as_ref()
    }
}

/// A stored run of a finding.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SweepExample {
    /// Its seed, unless that is the smallest of the finding.
    pub other_seed: Option<Seed>,
    /// The anomaly in words.
    pub anomaly: String,
    /// When it became visible, if that is known.
    pub at_ns: Option<u64>,
    /// The cause, unless the sweep ended before it was known.
    pub cause: Option<CauseAccount>,
    /// The folder of the result, relative to that of the sweep.
    pub result: String,
}

/// A finding of a sweep or of its baseline, compared with the other.
#[derive(Clone, Debug, PartialEq)]
pub struct SweepChange {
    /// What has become of it.
    pub status: SweepStatus,
    pub scenario: String,
    pub variant: String,
    /// That of the finding.
    pub title: String,
    /// The evidence for the status.
    pub reason: String,
}

impl SweepChange {
    pub(crate) fn group(&self) -> String {
        text::case(&self.scenario, &self.variant)
    }
}

/// What has become of a finding, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SweepStatus {
    /// The baseline does not have it.
    New,
    /// Both sweeps have it.
    Known,
    /// Only the baseline has it, which can be chance.
    NotSeen,
    /// Only the baseline has it, and that is no chance.
    Gone,
    /// Only one of the sweeps ran its scenario and variant.
    NotCompared,
}

impl SweepStatus {
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Known => "known",
            Self::NotSeen => "not seen",
            Self::Gone => "gone",
            Self::NotCompared => "not compared",
        }
    }
}
