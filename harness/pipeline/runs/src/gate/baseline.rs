//! The baseline file: findings and metrics of an earlier run of the gate.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::gate::Measured;
use wrack_history::metric;

use crate::gate::checks::Checks;
use crate::gate::decide::Known;
use crate::gate::meaning::Meaning;
use crate::gate::observed::Observed;
use crate::gate::problem::Problem;

const FORMAT: u32 = 1;
/// The revision of the engine with which the definition of a metric last changed.
const DEFINITIONS: u32 = 27;

/// Findings and metrics of all groups at the time of writing. A group is a scenario with one variant.
///
/// Shape: one JSON document, indented by two spaces, with keys in a fixed order and a line feed at the end.
/// Reading and writing it again gives the same bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Baseline {
    format: u32,
    /// The revision of the definitions of its metrics; 0 in files of releases that did not write it.
    #[serde(default)]
    pub(crate) definitions: u32,
    /// The version of Wrack that wrote it; empty in files of releases that did not write it.
    #[serde(default)]
    pub(crate) wrack_version: String,
    /// The revision of its engine; 0 in those files.
    #[serde(default)]
    pub(crate) revision: u32,
    /// The first seed, and the end of the range, which is excluded.
    pub seeds: (u64, u64),
    /// All groups, sorted by scenario and variant.
    pub groups: Vec<BaselineGroup>,
}

/// A group of the baseline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineGroup {
    /// The scenario's name.
    pub scenario: String,
    /// A digest of the scenario file.
    pub scenario_hash: String,
    /// What the file means for runs and figures; absent in files of releases that did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub meaning: Option<Meaning>,
    /// What the scenario tests; absent in files of releases that did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checks: Option<Checks>,
    /// The variant's name.
    pub variant: String,
    /// Number of seeds that ran.
    pub seeds: u64,
    /// Unexpected findings by name, each with the number of seeds that showed it.
    pub findings: BTreeMap<String, u64>,
    /// For the findings whose violations can be counted, their number in each seed that showed the finding.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub violations: BTreeMap<String, Vec<u64>>,
    /// Whether its findings list duplicates separately from losses. Earlier releases used one name for both.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub separates_too_many: bool,
    /// Metrics over all seeds.
    pub metrics: BTreeMap<String, Measured>,
    /// Each metric in each seed, in the order of the seeds.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub by_seed: BTreeMap<String, Vec<Option<u64>>>,
    /// A digest of the runs from which they are measured.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub traces: String,
}

/// Why a text is not a valid baseline.
#[derive(Debug, thiserror::Error)]
pub enum BaselineError {
    /// The text is not JSON, or has wrong fields.
    #[error("{line}:{column}: not a baseline: {message}")]
    Json {
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// The message of the JSON parser.
        message: String,
    },
    /// The file has another version.
    #[error("1:1: format {0} is not known: this version reads {FORMAT}")]
    Format(u64),
    /// The metrics have definitions that this version does not know.
    #[error(
        "1:1: a newer version of Wrack wrote this baseline: use that version, or write it again"
    )]
    Newer,
    /// A group is listed twice, or counts do not match its seeds.
    #[error("1:1: {0}")]
    Group(String),
}

impl From<serde_json::Error> for BaselineError {
    fn from(error: serde_json::Error) -> Self {
        let (line, column) = (error.line(), error.column());
        Self::Json { line, column, message: error.to_string() }
    }
}

impl Baseline {
    /// Creates a baseline from results. Findings of the known baseline that were not seen now are kept if they are
    /// `rare`, because they may be absent by chance.
    pub(crate) fn new(
        known: &Known<'_>,
        observed: &[Observed],
        rare: impl Fn(&Observed, &str) -> bool,
    ) -> Self {
        let mut groups: Vec<_> = observed
            .iter()
            .map(|group| {
                let mut findings = group.findings();
                for (name, count) in known.before(group).iter().flat_map(|before| &before.findings)
                {
                    if rare(group, name) {
                        findings.entry(name.clone()).or_insert(group.seeds.min(*count));
                    }
                }
                let counted = group.seen.iter().filter(|(_, seen)| !seen.violations.is_empty());
                let violations =
                    counted.map(|(name, seen)| (name.clone(), seen.violations.clone()));
                BaselineGroup {
                    scenario: group.scenario.clone(),
                    scenario_hash: group.scenario_hash.clone(),
                    meaning: Some(group.meaning.clone()),
                    checks: group.checks.clone(),
                    variant: group.variant.clone(),
                    seeds: group.seeds,
                    separates_too_many: !findings.is_empty(),
                    findings,
                    violations: violations.collect(),
                    metrics: group.metrics.clone(),
                    by_seed: group
                        .metrics
                        .keys()
                        .map(|name| (name.clone(), group.samples(name)))
                        .collect(),
                    traces: group.traces.clone(),
                }
            })
            .collect();
        groups.sort_by(|a, b| (&a.scenario, &a.variant).cmp(&(&b.scenario, &b.variant)));
        Self {
            format: FORMAT,
            definitions: DEFINITIONS,
            wrack_version: env!("CARGO_PKG_VERSION").into(),
            revision: known.revision,
            seeds: known.seeds,
            groups,
        }
    }

    /// Reads a baseline.
    ///
    /// Errors: the text has another version, or is not a valid baseline.
    pub fn read(text: &str) -> Result<Self, BaselineError> {
        // The version is checked first, because other versions may have other fields.
        let any: serde_json::Value = serde_json::from_str(text)?;
        if let Some(format) = any["format"].as_u64().filter(|format| *format != u64::from(FORMAT)) {
            return Err(BaselineError::Format(format));
        }
        let mut baseline: Self = serde_json::from_str(text)?;
        if baseline.definitions > DEFINITIONS {
            return Err(BaselineError::Newer);
        }
        baseline.groups.iter_mut().for_each(BaselineGroup::name_metrics);
        for (index, group) in baseline.groups.iter().enumerate() {
            let BaselineGroup { scenario, variant, seeds, .. } = group;
            let same = |one: &&BaselineGroup| {
                one.scenario == group.scenario && one.variant == group.variant
            };
            if baseline.groups[..index].iter().find(same).is_some() {
                return Err(BaselineError::Group(format!("{scenario} {variant} is listed twice")));
            }
            if group.findings.values().any(|count| count > seeds || *count == 0) {
                let message = format!(
                    "{scenario} {variant} has a finding with an impossible number of seeds"
                );
                return Err(BaselineError::Group(message));
            }
        }
        Ok(baseline)
    }

    /// The baseline as JSON.
    pub fn write(&self) -> String {
        serde_json::to_string_pretty(self).expect("a baseline is plain data") + "\n"
    }

    /// The group of this scenario and variant.
    pub fn group(&self, scenario: &str, variant: &str) -> Option<&BaselineGroup> {
        self.groups.iter().find(|group| group.scenario == scenario && group.variant == variant)
    }

    /// Whether it has the runs of this engine revision, and today's definitions of the metrics.
    pub(crate) fn is_current(&self, revision: u32) -> bool {
        self.revision == revision && self.definitions == DEFINITIONS
    }
}

impl BaselineGroup {
    /// Whether the scenario is known to determine the same runs as that of these results.
    pub(crate) fn has_runs_of(&self, now: &Observed) -> bool {
        self.scenario_hash == now.scenario_hash
            || self.meaning.as_ref().is_some_and(|meaning| meaning.runs == now.meaning.runs)
    }

    /// Replaces codes of metrics, which earlier releases wrote, by names.
    fn name_metrics(&mut self) {
        let metrics = std::mem::take(&mut self.metrics).into_iter();
        self.metrics = metrics.map(|(name, measured)| (metric::by_name(&name), measured)).collect();
        let findings = std::mem::take(&mut self.findings).into_iter();
        self.findings = findings.map(|(name, count)| (metric::finding(&name), count)).collect();
    }
}

impl Observed {
    /// Unexpected findings by name, each with the number of seeds that showed it.
    pub fn findings(&self) -> BTreeMap<String, u64> {
        let seen = self.seen.iter().map(|(name, seen)| (name.clone(), seen.seeds.len() as u64));
        let missed = (self.share == wrack_history::gate::Level::Failure)
            .then(|| (Problem::Missed(&self.expected).name(), self.seeds - self.found));
        seen.chain(missed).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use wrack_history::gate::{Measured, Unit};

    use super::Baseline;
    use crate::gate::decide::tests::{baseline, known};
    use crate::gate::observed::{Observed, Seen};

    fn observed(variant: &str) -> Observed {
        let seen = Seen { seeds: vec![3, 4], ..Seen::default() };
        let latency =
            Measured { number: 5, unit: Unit::Ns, higher_is_better: false, events: 1_000 };
        Observed {
            scenario: "raft/a".into(),
            scenario_hash: "0123".into(),
            variant: variant.into(),
            expected: "valid".into(),
            seeds: 20,
            found: 18,
            seen: BTreeMap::from([("LIN".into(), seen)]),
            metrics: BTreeMap::from([("latency-p99".into(), latency)]),
            ..Observed::default()
        }
    }

    #[test]
    fn reading_and_writing_keeps_the_bytes() {
        let groups = [observed("reference"), observed("another")];
        let text = baseline(&groups).write();
        let read = Baseline::read(&text).unwrap();
        assert_eq!(read.write(), text);
        assert!(text.ends_with("}\n"));
        let names: Vec<_> = read.groups.iter().map(|group| group.variant.as_str()).collect();
        assert_eq!(names, ["another", "reference"]);
        assert_eq!(read.groups[0].findings["LIN"], 2);
    }

    #[test]
    fn a_baseline_of_an_earlier_release_names_metrics_by_code() {
        let text = baseline(&[observed("reference")]).write();
        let old = text.replace("latency-p99", "M2 p99").replace("\"LIN\"", "\"slo M5\"");
        let group = &Baseline::read(&old).unwrap().groups[0];
        assert!(group.metrics.contains_key("staleness p99"));
        assert_eq!(group.findings["slo duplicate-effects"], 2);
    }

    #[test]
    fn rare_findings_stay_in_the_baseline_and_resolved_ones_do_not() {
        let before = baseline(&[observed("reference")]);
        let now = Observed { seen: BTreeMap::new(), found: 20, ..observed("reference") };
        for rare in [true, false] {
            let next = Baseline::new(
                &known(&Default::default(), Some(&before)),
                std::slice::from_ref(&now),
                |_, _| rare,
            );
            assert_eq!(next.groups[0].findings.contains_key("LIN"), rare);
        }
    }

    #[test]
    fn other_versions_and_invalid_files_are_rejected() {
        let check = |text: &str, contains: &str| {
            let error = Baseline::read(text).unwrap_err().to_string();
            assert!(error.contains(contains), "{error}");
        };
        let text = baseline(&[observed("reference")]).write();
        check(&text.replace("\"format\": 1", "\"format\": 2"), "format 2 is not known");
        check("{\"format\": 2, \"what\": true}", "format 2 is not known");
        check(&text.replace("\"seeds\": 20", "\"seeds\": 1"), "impossible number of seeds");
        check(&text.replace("metrics", "metric"), "unknown field `metric`");
        check(&text.replace("\"definitions\": ", "\"definitions\": 9"), "a newer version");
        check("{", "1:1: not a baseline");
        check("[]", "not a baseline");
        let twice = baseline(&[observed("reference"), observed("reference")]);
        check(&twice.write(), "is listed twice");
    }
}
