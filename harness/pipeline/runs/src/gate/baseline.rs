//! The baseline file: findings and metrics of an earlier run of the gate.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::gate::{Measured, Problem};

use crate::gate::checks::Checks;
use crate::gate::decide::Known;
use crate::gate::meaning::Meaning;
use crate::gate::observed::Observed;

/// Findings and metrics of all groups at the time of writing. A group is a scenario with one variant.
///
/// `wrack-store` reads and writes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Baseline {
    pub format: u32,
    /// The revision of the definitions of its metrics; 0 in files of releases that did not write it.
    #[serde(default)]
    pub definitions: u32,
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

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineGroup {
    pub scenario: String,
    /// A digest of the scenario file.
    pub scenario_hash: String,
    /// What the file means for runs and figures; absent in files of releases that did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub meaning: Option<Meaning>,
    /// What the scenario tests; absent in files of releases that did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checks: Option<Checks>,
    pub variant: String,
    /// Number of seeds that ran.
    pub seeds: u64,
    /// Unexpected findings by name, each with the number of seeds that showed it.
    pub findings: BTreeMap<String, u64>,
    /// For the findings whose violations can be counted, their number in each seed that showed the finding.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub violations: BTreeMap<String, Vec<u64>>,
    /// For the findings of a review: what each reaches, with the share of bad requests in millionths.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extents: BTreeMap<String, BTreeMap<String, u64>>,
    /// Whether its findings list duplicates separately from losses. Earlier releases used one name for both.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub separates_too_many: bool,
    /// The settings that the scenario has taken from other files, by their owners and names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, BTreeMap<String, Option<String>>>,
    /// Metrics over all seeds.
    pub metrics: BTreeMap<String, Measured>,
    /// Each metric in each seed, in the order of the seeds.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub by_seed: BTreeMap<String, Vec<Option<u64>>>,
    /// A digest of the runs from which they are measured.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub traces: String,
}

impl Baseline {
    /// The version of the format that Wrack writes.
    pub const FORMAT: u32 = 1;
    /// The revision of the engine with which the definition of a metric last changed.
    pub const DEFINITIONS: u32 = 27;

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
                let reaching = group.seen.iter().filter(|(_, seen)| !seen.extent.is_empty());
                let extents = reaching.map(|(name, seen)| (name.clone(), seen.extent.clone()));
                let mut values = BTreeMap::<_, BTreeMap<_, _>>::new();
                for value in &group.values {
                    values
                        .entry(value.owner.clone())
                        .or_default()
                        .insert(value.name.clone(), value.text.clone());
                }
                BaselineGroup {
                    values,
                    scenario: group.scenario.clone(),
                    scenario_hash: group.scenario_hash.clone(),
                    meaning: Some(group.meaning.clone()),
                    checks: group.checks.clone(),
                    variant: group.variant.clone(),
                    seeds: group.seeds,
                    separates_too_many: !findings.is_empty(),
                    findings,
                    violations: violations.collect(),
                    extents: extents.collect(),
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
            format: Self::FORMAT,
            definitions: Self::DEFINITIONS,
            wrack_version: env!("CARGO_PKG_VERSION").into(),
            revision: known.revision,
            seeds: known.seeds,
            groups,
        }
    }

    pub fn group(&self, scenario: &str, variant: &str) -> Option<&BaselineGroup> {
        self.groups.iter().find(|group| group.scenario == scenario && group.variant == variant)
    }

    /// Whether it has the runs of this engine revision, and today's definitions of the metrics.
    pub(crate) fn is_current(&self, revision: u32) -> bool {
        self.revision == revision && self.definitions == Self::DEFINITIONS
    }
}

impl BaselineGroup {
    /// Whether the scenario is known to determine the same runs as that of these results.
    pub(crate) fn has_runs_of(&self, now: &Observed) -> bool {
        self.scenario_hash == now.scenario_hash
            || self.meaning.as_ref().is_some_and(|meaning| meaning.runs == now.meaning.runs)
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
    fn groups_are_sorted_and_count_the_seeds_of_each_finding() {
        let groups = baseline(&[observed("reference"), observed("another")]).groups;
        let names: Vec<_> = groups.iter().map(|group| group.variant.as_str()).collect();
        assert_eq!(names, ["another", "reference"]);
        assert_eq!(groups[0].findings["LIN"], 2);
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
}
