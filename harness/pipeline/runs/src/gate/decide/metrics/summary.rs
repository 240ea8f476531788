//! One change usually moves several metrics. They become one finding, which is named after the most telling metric.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use wrack_history::gate::{Class, Finding, Level};
use wrack_history::sort::OrderBy;
use wrack_plain_text::text::metric_name;

use super::values::Values;
use crate::gate::decide::{UPGRADED, plain};

/// Metrics that start at the invocation of a request, each with its twin that starts when the request was due.
const TWINS: [(&str, &str); 3] = [
    ("invoked-ok-share", "ok-share"),
    ("service-time-p50", "latency-p50"),
    ("service-time-p99", "latency-p99"),
];

/// What a difference from the baseline means, the most severe first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    BeyondTolerance,
    WorseInSameRuns,
    BeyondNoise,
    AfterUpgrade,
    InRealTime,
    TooFewSeeds,
    PinnedSeed,
    PerhapsNoise,
    Tolerated,
    Better,
    MessageCount,
}

impl Outcome {
    pub fn level(self) -> Level {
        match self {
            Self::BeyondTolerance | Self::WorseInSameRuns | Self::BeyondNoise => Level::Regression,
            Self::AfterUpgrade | Self::InRealTime | Self::TooFewSeeds | Self::PinnedSeed => {
                Level::Unknown
            }
            Self::PerhapsNoise | Self::Tolerated | Self::Better | Self::MessageCount => Level::Note,
        }
    }

    fn reason(self) -> &'static str {
        match self {
            Self::BeyondTolerance => "worse than the policy tolerates",
            Self::WorseInSameRuns => "worse, and the policy has no tolerance for it",
            Self::BeyondNoise => "worse than seed-to-seed noise explains",
            Self::AfterUpgrade => UPGRADED,
            Self::InRealTime => {
                "in real time, the cause can be the machine or a regression; set a tolerance in the policy, or pass --judge-times"
            }
            Self::TooFewSeeds => {
                "too few seeds to tell a regression from chance; run more seeds, here and for the baseline"
            }
            Self::PinnedSeed => {
                "one seed cannot tell a regression from chance; run more seeds, or set a tolerance in the policy"
            }
            Self::PerhapsNoise => "this may be noise; run more seeds to find out",
            Self::Tolerated => "within the policy's tolerance",
            Self::Better => "an improvement; update the baseline to lock it in",
            Self::MessageCount => "the policy sets no limit for `messages`",
        }
    }

    /// The words in front of further metrics with this outcome.
    fn label(self) -> &'static str {
        match self {
            Self::BeyondTolerance | Self::WorseInSameRuns | Self::BeyondNoise => "Also worse",
            Self::AfterUpgrade | Self::InRealTime => "Also worse",
            Self::TooFewSeeds | Self::PinnedSeed | Self::PerhapsNoise => "Possibly worse",
            Self::Tolerated => "Worse, but tolerated",
            Self::Better => "Also better",
            Self::MessageCount => "Also changed",
        }
    }
}

/// A metric that differs from the baseline.
pub(super) struct Difference<'a> {
    pub outcome: Outcome,
    pub has_slo: bool,
    pub values: Values<'a>,
}

impl Difference<'_> {
    /// `was 213 ms, now 33 s: worse than the policy tolerates`.
    pub fn words(&self) -> String {
        format!("{}: {}", self.values.words(), self.outcome.reason())
    }
}

/// The finding about all metrics that are worse, or may be. Beside a regression, it names only doubts that are large.
pub(super) fn worse(mut differences: Vec<Difference<'_>>) -> Option<Finding> {
    let is_regression =
        |difference: &Difference<'_>| difference.outcome.level() == Level::Regression;
    let has_regression = differences.iter().any(is_regression);
    differences.retain(|difference| match difference.outcome {
        Outcome::Better => false,
        _ if is_regression(difference) || difference.values.is_twice_as_bad() => true,
        Outcome::Tolerated => false,
        _ => !has_regression,
    });
    finding(differences)
}

/// The finding about all metrics that are better, unless another one is worse, or may be.
pub(super) fn better(mut differences: Vec<Difference<'_>>) -> Option<Finding> {
    differences.retain(|one| one.outcome != Outcome::MessageCount || one.values.loss() > 0);
    if differences.iter().any(|difference| difference.outcome != Outcome::Better) {
        return None;
    }
    // A lower bound can fall while the true value rises.
    differences.retain(|difference| !difference.values.is_lower_bound);
    finding(differences)
}

fn finding(mut differences: Vec<Difference<'_>>) -> Option<Finding> {
    differences.order_by(|Difference { outcome, has_slo, values }| {
        // The factor says little if the old value is 0.
        let size = (values.before.number > 0, (libm::log(values.factor()).abs() * 10.0) as u64);
        (*outcome, Reverse(*has_slo), Reverse(size))
    });
    remove_repetitions(&mut differences);
    let (first, others) = differences.split_first()?;
    let mut text = first.words();
    for alike in others.chunk_by(|one, next| one.outcome.label() == next.outcome.label()) {
        let named = |Difference { values, .. }: &Difference<'_>| {
            format!("{} ({})", metric_name(values.name), values.words())
        };
        let names = Vec::from_iter(alike.iter().map(named));
        text += &format!(". {}: {}", alike[0].outcome.label(), names.join(", "));
    }
    Some(plain(first.outcome.level(), Class::Metric, first.values.name, &text))
}

/// Keeps one of the metrics that say the same, such as an SLO on availability and `ok-share`.
fn remove_repetitions(differences: &mut Vec<Difference<'_>>) {
    let mut listed = BTreeMap::new();
    differences.retain(|Difference { outcome, values, .. }| {
        let Entry::Vacant(entry) = listed.entry(metric_name(values.name)) else { return false };
        entry.insert(*outcome);
        true
    });
    differences.retain(|Difference { outcome, values, .. }| {
        let Some((_, twin)) = TWINS.iter().find(|(name, _)| *name == values.name) else {
            return true;
        };
        let must_be_named = outcome.level().passes() && values.is_twice_as_bad();
        must_be_named || listed.get(&metric_name(twin)).is_none_or(|of_twin| of_twin > outcome)
    });
}
