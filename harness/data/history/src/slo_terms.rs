//! How the SLOs of a scenario apply to one of its variants. Results and stored sweeps contain these terms.

use serde::{Deserialize, Serialize};

/// The code of the guarantee whose violations the metric `lost-writes` counts.
pub const LOST: &str = "LOST";

/// The SLOs of a variant, and how they count for its result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SloTerms {
    /// Every SLO, in the order of the scenario.
    pub targets: Vec<SloTarget>,
    /// Why the SLOs do not decide the result, if they do not.
    pub exemption: Option<SloExemption>,
    /// Whether the expected loss of writes is allowed, but not required, because an SLO limits it.
    pub is_loss_optional: bool,
    /// Where to declare the loss, if an SLO allows lost writes although the variant must be valid.
    pub loss_remedy: Option<LossRemedy>,
}

/// What one SLO demands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SloTarget {
    /// The name of the SLO.
    pub name: String,
    /// Its limit in words: `at most 2s`.
    pub bound: String,
    /// The share of seeds that must meet the limit, in millionths, unless every seed must.
    pub share_per_million: Option<u32>,
}

/// Why SLOs do not decide the result of a variant that expects an anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SloExemption {
    /// The scenario is about another variant, and this one only shows that the bug would be found. Its SLOs are not measured.
    Control,
    /// The expected anomaly contradicts the SLOs, so the scenario reproduces an incident. Misses are warnings.
    Incident,
    /// A system file or a regression expects the anomaly. Misses are warnings.
    KnownBug,
    /// The sweep is from a release in which such SLOs never decided. Misses are warnings.
    EarlierRelease,
}

/// What has to change so that lost writes are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LossRemedy {
    /// The section of the variant.
    Variant,
    /// That section and `beyond_model`, because the variant is not a broken one.
    VariantBeyondModel,
    /// The description of the running system.
    System,
}

impl SloTerms {
    /// The share of seeds that must meet this SLO, if it is judged over all seeds together.
    pub fn share_of(&self, name: &str) -> Option<u32> {
        self.targets.iter().find(|target| target.name == name)?.share_per_million
    }

    /// Whether runs measure the SLOs.
    pub fn are_measured(&self) -> bool {
        self.exemption != Some(SloExemption::Control)
    }
}

/// The result of an SLO that a share of all seeds must meet. Shares are in millionths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct SeedShare {
    /// The share of seeds that must meet the limit.
    pub required_per_million: u32,
    /// The lower end of the 95% confidence interval for the true share. Seeds that cannot judge the SLO count as misses.
    pub low_per_million: u32,
    /// The upper end. Seeds that cannot judge the SLO count as having met it.
    pub high_per_million: u32,
    /// Whether the SLO is met; `None` if the seeds do not decide that.
    pub met: Option<bool>,
}
