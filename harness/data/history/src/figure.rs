//! The figure of a metric in one run, and its distribution over the seeds of a sweep.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::gate::Unit;
use crate::seed::Seed;
use crate::slo_terms::SeedShare;

/// A measured number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Amount {
    /// The number, in the unit of its metric.
    pub number: u64,
    /// Whether it is only a lower bound, such as the latency of an operation that was given up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub at_least: bool,
}

/// What one run measured for an objective or a metric.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figure {
    /// The name that its objective has, or would have: `latency p99 of all`.
    pub name: SmolStr,
    /// The result.
    pub amount: Amount,
    /// Its unit.
    pub unit: Unit,
    /// Whether a higher number is better.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub higher_is_better: bool,
}

/// An objective or a metric over the seeds of a group.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MetricSummary {
    /// As in [`Figure`].
    pub name: SmolStr,
    /// Absent if the scenario sets no limit.
    pub objective: Option<Attainment>,
    /// Absent if no seed has a figure.
    pub distribution: Option<Quantiles>,
    /// The lowest seed with the worst result.
    pub worst_seed: Seed,
    /// The command that runs this seed. Sweeps of earlier releases have none.
    pub command: Option<String>,
}

/// How many seeds meet an objective. The result of a pooled objective counts for all seeds.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Attainment {
    /// The limit in words: `at most 2s`.
    pub bound: String,
    /// The limit in the unit of the metric.
    pub limit: Option<u64>,
    /// The number of seeds that met it.
    pub met: u64,
    /// The number of seeds that missed it.
    pub missed: u64,
    /// The number of seeds that cannot judge it.
    pub unknown: u64,
    /// The share of all seeds that met it, from 0 to 1.
    pub share: f64,
    /// The result over all seeds, if only a share of them must meet it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub over_seeds: Option<SeedShare>,
}

impl Attainment {
    /// Whether more seeds missed the objective than it allows.
    pub fn is_missed(&self) -> bool {
        self.over_seeds.map_or(self.missed > 0, |share| share.met == Some(false))
    }
}

/// The distribution of a figure over seeds. Each quantile is the figure of a seed, by nearest rank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Quantiles {
    /// The unit of the amounts.
    pub unit: Unit,
    /// Whether a higher number is better.
    pub higher_is_better: bool,
    /// The number of seeds that have the figure.
    pub seeds: u64,
    /// The lowest figure.
    pub min: Amount,
    /// The 5th percentile.
    pub p5: Amount,
    /// The 50th percentile.
    pub median: Amount,
    /// The 95th percentile.
    pub p95: Amount,
    /// The highest figure.
    pub max: Amount,
}

impl Quantiles {
    /// What should be small about an amount of this metric: of a share that should be high, the rest.
    pub fn cost(&self, amount: Amount) -> Amount {
        let rest = Amount { number: 1_000_000u64.saturating_sub(amount.number), ..amount };
        if self.higher_is_better { rest } else { amount }
    }

    /// All of them, in ascending order.
    pub fn amounts(&self) -> [Amount; 5] {
        [self.min, self.p5, self.median, self.p95, self.max]
    }
}
