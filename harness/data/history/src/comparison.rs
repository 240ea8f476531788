//! A comparison: one scenario with several settings or alternatives, each over the same seeds.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::figure::MetricSummary;
use crate::gameday::Standing;
use crate::seed::Seed;

/// The result of a comparison.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Comparison {
    /// The title of the scenario.
    pub title: String,
    /// Its story.
    pub story: String,
    /// One or two.
    pub axes: Vec<ComparedKey>,
    /// Each combination of their values. The last axis changes fastest.
    pub points: Vec<Point>,
    /// Where guarantees begin to break.
    pub boundaries: Vec<Boundary>,
    /// The differences that the seeds support.
    pub rankings: Vec<Ranking>,
    /// With fewer seeds, no difference can be shown.
    pub seeds_needed: u64,
    /// What a reader must know about the settings, one line each.
    pub notes: Vec<String>,
    /// The result, for the exit code.
    pub standing: Standing,
}

/// A key with the values that were tried.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComparedKey {
    /// The dotted key: `design.lease`.
    pub key: String,
    /// The values, as `--set` reads them.
    pub values: Vec<String>,
    /// Ascending numbers in proportion to the values, if these are quantities.
    pub magnitudes: Option<Vec<i64>>,
    /// What the key belongs to, where the key does not say: the kind of `fault.0`, the metric of `slo.0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
}

/// One combination of values, over all seeds.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Point {
    /// The name of its group in the sweep.
    pub scenario: String,
    /// Its value on each axis.
    pub values: Vec<String>,
    /// The title of its alternative.
    pub title: Option<String>,
    /// Whether it runs a real system instead of a design.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_real: bool,
    /// The number of seeds that ran.
    pub seeds: u64,
    /// Whether all seeds keep all guarantees and meet all objectives; `None` if that is unknown.
    pub meets_everything: Option<bool>,
    /// What could not be judged, one line each.
    pub doubts: Vec<String>,
    /// The guarantees that were checked, by their codes.
    pub guarantees: BTreeMap<SmolStr, GuaranteeCounts>,
    /// Its objectives, and then other metrics.
    pub metrics: Vec<MetricSummary>,
    /// What makes these look better than the system is, one line each.
    pub caveats: Vec<String>,
    /// The index of an earlier point whose runs were the same in all seeds.
    pub same_runs_as: Option<usize>,
    /// The command of a run: the first that breaks a guarantee, or else the worst for an objective.
    pub command: Option<String>,
}

impl Point {
    /// Its objective or metric of this name.
    pub fn metric(&self, name: &str) -> Option<&MetricSummary> {
        self.metrics.iter().find(|metric| metric.name == name)
    }
}

/// Whether a point passes. A design that is compared with a real system is only its model, and does not count.
pub fn has_solution(points: &[Point]) -> bool {
    let has_real = points.iter().any(|point| point.is_real);
    points.iter().any(|point| point.is_real == has_real && point.meets_everything == Some(true))
}

/// The verdicts on one guarantee, in numbers of seeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct GuaranteeCounts {
    /// It held.
    pub kept: u64,
    /// It was violated.
    pub broken: u64,
    /// It, or the whole run, is unknown.
    pub unknown: u64,
    /// The lowest seed that violates it.
    pub first_broken: Option<Seed>,
}

/// Two neighbours on an axis of quantities, of which only one breaks a guarantee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Boundary {
    /// The code of the guarantee.
    pub guarantee: SmolStr,
    /// The index of the axis.
    pub axis: usize,
    /// The index of the point at which no seed breaks it.
    pub kept: usize,
    /// The index of the other point.
    pub broken: usize,
}

/// How the points differ in one metric. Each point is an index; those without the figure are left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Ranking {
    /// The name of the metric.
    pub metric: SmolStr,
    /// The point with the best median.
    pub best: usize,
    /// The points that the seeds show to be worse than that one.
    pub worse: Vec<usize>,
    /// The other points.
    pub undecided: Vec<usize>,
}
