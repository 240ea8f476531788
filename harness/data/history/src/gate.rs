//! The decision of a gate: the results of all groups, compared with the baseline and the policy.
//!
//! `wrack gate` creates this data, reports show it, and `gate.json` contains it.

mod imported;
mod problem;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use self::imported::{ChangedValue, ImportedValue};
pub use self::problem::Problem;
use crate::account::{Account, Conclusion};

/// The version of `gate.json`.
pub const GATE_FORMAT: u32 = 1;

/// Severity. The most severe level of several decides, in the order of the exit codes.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// As expected, or information that cannot affect the result.
    #[default]
    Note,
    /// A problem that the policy or the scenario accepts.
    Warning,
    /// Inconclusive: the gate never passes.
    Unknown,
    /// A metric is worse than the baseline.
    Regression,
    /// A guarantee or an expectation is violated.
    Failure,
}

impl Level {
    /// Whether the gate passes at this level.
    pub fn passes(self) -> bool {
        self <= Self::Warning
    }
}

impl From<Conclusion> for Level {
    fn from(conclusion: Conclusion) -> Self {
        match conclusion {
            Conclusion::Pass => Self::Note,
            Conclusion::Unknown => Self::Unknown,
            Conclusion::Regression => Self::Regression,
            Conclusion::Fail => Self::Failure,
        }
    }
}

/// How a finding compares with the baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Class {
    /// Not in the baseline.
    New,
    /// In the baseline, and still observed.
    Ongoing,
    /// In the baseline, but not observed in enough seeds to be considered fixed.
    Resolved,
    /// In the baseline and not observed, but the number of seeds is too low to consider it fixed.
    Rare,
    /// The same seed gave two different runs.
    Nondeterminism,
    /// A metric that changed.
    Metric,
    /// Inconclusive.
    Unknown,
    /// Information about the policy, or about what a scenario accepts.
    Policy,
    /// Something was not tested. The policy can accept that.
    Untested,
    /// The results cannot be compared with the baseline until it is written again.
    Baseline,
}

impl Class {
    /// The value in `gate.json`.
    pub fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Ongoing => "ongoing",
            Self::Resolved => "resolved",
            Self::Rare => "rare",
            Self::Nondeterminism => "nondeterminism",
            Self::Metric => "metric",
            Self::Unknown => "unknown",
            Self::Policy => "policy",
            Self::Untested => "untested",
            Self::Baseline => "baseline",
        }
    }
}

/// A finding of the gate about one group, or about all of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Its severity.
    pub level: Level,
    /// How it compares with the baseline.
    pub class: Class,
    /// Its subject, by which tools group findings: `LIN`, `missed LIN`, `slo availability`,
    /// `latency-p99`. For the other classes it is the name of the class.
    pub name: String,
    /// What is wrong, and why.
    pub text: String,
    /// The headline of the anomaly that it reports, which identifies that anomaly in the stored run.
    #[serde(skip)]
    pub headline: Option<String>,
    /// Number of seeds that show it.
    pub seeds: u64,
    /// The first seed that shows it.
    pub first_seed: Option<u64>,
    /// The command that replays it. For the class `baseline`, the command that renews the baseline.
    pub replay: Option<String>,
    /// The folder of that run, relative to the gate's folder.
    pub result: Option<String>,
}

/// One group: a variant of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Case {
    /// The scenario's name.
    pub scenario: String,
    /// The variant's name.
    pub variant: String,
    /// The path of the scenario file, as it was given.
    pub path: String,
    /// The line of the scenario file that sets the expectation of the variant, from 1.
    pub line: usize,
    /// The settings in manifests and configuration files that have changed since the baseline.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ChangedValue>,
    /// `valid`, or the code of the anomaly that is expected.
    pub expected: String,
    /// Number of seeds whose run is as expected.
    pub found: u64,
    /// Number of seeds.
    pub seeds: u64,
    /// The conclusion of its account, or a warning if it passes with an accepted finding.
    pub level: Level,
    /// What became of each thing that the scenario, the policy and the baseline ask for. Empty before release 0.6.
    #[serde(default)]
    pub account: Account,
    /// The findings, the most severe first.
    pub findings: Vec<Finding>,
    /// Metrics over all seeds, by name.
    pub metrics: BTreeMap<String, Measured>,
}

impl Case {
    /// The changed settings, if the finding is one that they can have caused.
    pub fn changes_behind(&self, finding: &Finding) -> &[ChangedValue] {
        let is_news = match finding.class {
            Class::New | Class::Metric | Class::Unknown => !finding.level.passes(),
            Class::Ongoing => finding.level == Level::Regression,
            _ => false,
        };
        if is_news { &self.changes } else { &[] }
    }
}

/// A measured value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measured {
    /// The value, in `unit`.
    pub number: u64,
    /// The unit of `number`.
    pub unit: Unit,
    /// Whether a higher value is better.
    pub higher_is_better: bool,
    /// Number of events that it was measured from.
    pub events: u64,
}

/// The unit of a measured value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// Virtual nanoseconds.
    Ns,
    /// Millionths of a whole.
    PerMillion,
    /// A number of items.
    Count,
}

/// The complete decision of a gate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gate {
    /// The version of this format.
    pub format: u32,
    /// The version of Wrack that made the decision.
    pub wrack_version: String,
    /// The most severe level of its own account and of all groups.
    pub level: Level,
    /// The entries that belong to no group.
    #[serde(default)]
    pub account: Account,
    /// Findings about the whole, the most severe first.
    pub findings: Vec<Finding>,
    /// All groups, in the order in which they ran.
    pub cases: Vec<Case>,
}

impl Gate {
    /// The gate's own entries, followed by every group's entries.
    pub fn whole_account(&self) -> Account {
        let of_cases = self.cases.iter().flat_map(|case| &case.account.entries);
        self.account.entries.iter().chain(of_cases).cloned().collect()
    }

    /// All findings with their groups, the most severe first; equal ones keep their order.
    pub fn all(&self) -> Vec<(Option<&Case>, &Finding)> {
        let whole = self.findings.iter().map(|finding| (None, finding));
        let cases = self.cases.iter();
        let of_cases =
            cases.flat_map(|case| case.findings.iter().map(move |finding| (Some(case), finding)));
        let mut all: Vec<_> = whole.chain(of_cases).collect();
        all.sort_by_key(|(_, finding)| std::cmp::Reverse(finding.level));
        all
    }
}
