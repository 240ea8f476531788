//! The part of a plan that a sweep stores, so that its records can be judged without the scenario file.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::slo_terms::{SloExemption, SloTerms};
use wrack_runner::Case;
use wrack_runner::swarm::Coverage;

use crate::group::Group;
use crate::tally::Tally;

/// What a scenario expects of one variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedGroup {
    pub scenario: String,
    /// A digest of the scenario file.
    pub scenario_hash: String,
    pub variant: String,
    /// The seed in the scenario file, if there is one. Every shard runs it, and no other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    expected: String,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    misses: BTreeSet<String>,
    share_per_million: u32,
    follows: BTreeSet<SmolStr>,
    coverage: Coverage,
    /// How the SLOs apply to the variant. Absent without SLOs, and in sweeps of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slo_terms: Option<SloTerms>,
}

impl PlannedGroup {
    /// The expectations of a case.
    pub fn of(Case { scenario, design, variant }: Case<'_>) -> Self {
        Self {
            scenario: scenario.name.clone(),
            scenario_hash: scenario.hash.clone(),
            variant: variant.variant.to_string(),
            seed: scenario.seed,
            expected: variant.expected().into(),
            misses: variant.misses.clone(),
            share_per_million: variant.share_per_million,
            follows: variant.consequences(),
            coverage: Coverage::new(scenario, design.info),
            slo_terms: scenario.has_objectives().then(|| scenario.slo_terms(variant, design.info)),
        }
    }

    /// An empty tally that judges records by these expectations.
    pub fn tally(&self) -> Tally {
        let required = u64::from(self.share_per_million);
        let mut group = Group::new(&self.scenario, &self.variant, &self.expected, required);
        group.misses.clone_from(&self.misses);
        group.slo_terms = self.slo_terms.clone().unwrap_or_else(|| SloTerms {
            exemption: (self.expected != "valid").then_some(SloExemption::EarlierRelease),
            ..SloTerms::default()
        });
        group.objectives_decide = group.slo_terms.exemption.is_none();
        group.is_guided = self.seed.is_some();
        let mut codes = self.follows.clone();
        codes.insert(self.expected.as_str().into());
        Tally::new(group, codes, self.coverage.clone())
    }
}
