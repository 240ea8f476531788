//! Compares the groups of a sweep that are one scenario with several settings.

mod ranking;
mod sign_test;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_history::comparison::{
    Boundary, ComparedKey, Comparison, GuaranteeCounts, Point, has_solution,
};
use wrack_history::figure::{Attainment, MetricSummary};
use wrack_history::gameday::Standing;
use wrack_history::slo_terms::LOST;
use wrack_history::{Seed, SmolStr, Verdict};
use wrack_plain_text::text::{counted, names_of};
use wrack_scenario::metric_of;
use wrack_sim::chance::Digest;

use super::{RunRecord, Tally};

/// What a sweep compares. Its points are the groups of the sweep, in their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grid {
    /// The title of the scenario.
    pub title: String,
    /// Its story.
    pub story: String,
    /// One or two.
    pub axes: Vec<ComparedKey>,
    /// Each combination of their values. The last axis changes fastest.
    pub points: Vec<GridPoint>,
    /// What a reader must know about the settings, one line each.
    pub notes: Vec<String>,
}

/// One combination of values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GridPoint {
    /// Its value on each axis.
    pub values: Vec<String>,
    /// The title of its alternative.
    pub title: Option<String>,
    /// Whether the variant is broken on purpose.
    pub may_break: bool,
    /// Whether the faults exceed the design's failure model.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub beyond_model: bool,
    /// Whether it runs a real system instead of a design.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_real: bool,
}

impl GridPoint {
    /// Whether an anomaly that the scenario does not list is an answer here, and not a bug. Beyond its failure model,
    /// a design may stop serving, just as it may miss an SLO. A safety violation must be declared with `expect`.
    pub fn permits(&self, code: &str) -> bool {
        self.may_break || self.beyond_model && wrack_checkers::profile(code).is_liveness
    }
}

/// What a comparison needs of the runs of a group, beside their figures.
#[derive(Clone, Debug, Default)]
pub(super) struct Verdicts {
    guarantees: BTreeMap<SmolStr, GuaranteeCounts>,
    /// The number of unknown runs, and the first of them with its reason.
    pub unknown: u64,
    pub first_unknown: Option<(Seed, String)>,
    /// A digest of all runs that does not depend on their order.
    digest: u64,
}

impl Verdicts {
    pub fn add(&mut self, record: &RunRecord) {
        let RunRecord { seed, trace_hash, ok_operations, .. } = record;
        for (code, verdict) in &record.guarantees {
            let counts = self.guarantees.entry(code.clone()).or_default();
            match verdict {
                Verdict::Invalid => {
                    counts.broken += 1;
                    counts.first_broken = counts.first_broken.iter().chain([seed]).min().cloned();
                }
                Verdict::Valid if record.verdict != Verdict::Unknown => counts.kept += 1,
                _ => counts.unknown += 1,
            }
        }
        if record.verdict == Verdict::Unknown {
            let this = (seed.clone(), record.doubts.first().cloned().unwrap_or_default());
            self.unknown += 1;
            self.first_unknown = self.first_unknown.take().into_iter().chain([this]).min();
        }
        self.digest =
            self.digest.wrapping_add(Digest::of(&(seed.first, trace_hash, ok_operations)));
    }
}

impl Grid {
    /// Whether it has a point for each combination, and this number of them.
    pub fn has_points(&self, count: usize) -> bool {
        let is_whole =
            |axis: &ComparedKey| axis.magnitudes.iter().all(|all| all.len() == axis.values.len());
        (1..=2).contains(&self.axes.len())
            && self.axes.iter().all(is_whole)
            && self.points.iter().all(|point| point.values.len() == self.axes.len())
            && [self.points.len(), self.axes.iter().map(|axis| axis.values.len()).product()]
                == [count.max(1); 2]
    }

    /// Compares the tallies of its points.
    pub fn compare(&self, tallies: &[Tally]) -> Comparison {
        let planned = self.points.iter().enumerate();
        let points = Vec::from_iter(
            planned.map(|(index, one)| point(one, &tallies[index], &tallies[..index])),
        );
        let (rankings, seeds_needed) = ranking::all(&points, tallies);
        Comparison {
            title: self.title.clone(),
            story: self.story.clone(),
            axes: self.axes.clone(),
            boundaries: self.boundaries(&points),
            standing: self.standing(&points, tallies),
            notes: self.notes.clone(),
            points,
            rankings,
            seeds_needed,
        }
    }

    /// That some points miss objectives is the answer, and no failure. A bug is one.
    fn standing(&self, points: &[Point], tallies: &[Tally]) -> Standing {
        let has_bug = |(point, tally): (&GridPoint, &Tally)| {
            tally.group.foreign.keys().any(|code| !point.permits(code))
        };
        let is_incomplete =
            |tally: &Tally| tally.group.absent > 0 || tally.missing_shards.is_some();
        let is_inconclusive = points.iter().any(|point| point.meets_everything.is_none());
        if self.points.iter().zip(tallies).any(has_bug) {
            Standing::NotAsExpected
        } else if is_inconclusive || tallies.iter().any(is_incomplete) {
            Standing::Unknown
        } else if has_solution(points) {
            Standing::AsExpected
        } else {
            Standing::NotAsExpected
        }
    }

    /// For each guarantee, those along the last axis that has any.
    fn boundaries(&self, points: &[Point]) -> Vec<Boundary> {
        let codes = BTreeSet::from_iter(points.iter().flat_map(|point| point.guarantees.keys()));
        let of_guarantee = |code| {
            let ordered =
                (0..self.axes.len()).rev().filter(|axis| self.axes[*axis].magnitudes.is_some());
            ordered
                .map(|axis| self.boundaries_along(axis, code, points))
                .find(|all| !all.is_empty())
        };
        codes.into_iter().filter_map(of_guarantee).flatten().collect()
    }

    fn boundaries_along(&self, axis: usize, code: &SmolStr, points: &[Point]) -> Vec<Boundary> {
        let stride: usize = self.axes[axis + 1..].iter().map(|later| later.values.len()).product();
        let has_lower =
            |index: &usize| !(index / stride).is_multiple_of(self.axes[axis].values.len());
        let neighbours = (0..points.len())
            .filter(has_lower)
            .flat_map(|it| [(it - stride, it), (it, it - stride)]);
        let boundary = |(kept, broken): (usize, usize)| {
            let (one, other) =
                (points[kept].guarantees.get(code)?, points[broken].guarantees.get(code)?);
            (one.kept > 0 && one.broken == 0 && other.broken > 0).then(|| Boundary {
                guarantee: code.clone(),
                axis,
                kept,
                broken,
            })
        };
        neighbours.filter_map(boundary).collect()
    }
}

fn point(planned: &GridPoint, tally: &Tally, earlier: &[Tally]) -> Point {
    let metrics = tally.metrics();
    let digest = tally.verdicts.digest;
    let mut guarantees = tally.verdicts.guarantees.clone();
    let mut caveats = tally.figures.caveats();
    caveats.extend(tally.group.barely_tested());
    caveats.extend(tally.group.action_notes());
    if accepts_loss(tally, &metrics) {
        let accepted = guarantees.keys().filter(|code| tally.expected.contains(*code));
        let names = names_of(&Vec::from_iter(accepted));
        caveats.push(format!(
            "violations of {names} are expected and not shown; the lost-writes SLO limits the loss"
        ));
        guarantees.retain(|code, _| !tally.expected.contains(code));
    }
    let broken = guarantees.values().filter_map(|counts| counts.first_broken.as_ref()).min();
    let missed =
        metrics.iter().find(|one| one.objective.as_ref().is_some_and(Attainment::is_missed));
    let failing = broken.or(missed.map(|metric| &metric.worst_seed));
    let is_failing = failing.is_some();
    let unknown = tally.verdicts.first_unknown.as_ref().map(|(seed, _)| seed);
    let undecided = |metric: &&MetricSummary| {
        metric.objective.as_ref().is_some_and(|objective| objective.unknown > 0)
    };
    let unmeasured = metrics.iter().filter(undecided).find_map(|metric| {
        let mut seeds = tally.figures.by_seed(&metric.name);
        seeds.find(|(_, amount)| amount.is_none_or(|it| it.at_least)).map(|(seed, _)| seed)
    });
    let shown =
        failing.or(unknown).or(unmeasured).or(metrics.first().map(|metric| &metric.worst_seed));
    let command = shown.and_then(|seed| tally.command(seed));
    let doubts = doubts(tally, &metrics);
    Point {
        scenario: tally.group.scenario.clone(),
        values: planned.values.clone(),
        title: planned.title.clone(),
        is_real: planned.is_real,
        seeds: tally.seeds(),
        meets_everything: if is_failing { Some(false) } else { doubts.is_empty().then_some(true) },
        doubts,
        caveats,
        guarantees,
        same_runs_as: earlier.iter().position(|it| it.seeds() > 0 && it.verdicts.digest == digest),
        command,
        metrics,
    }
}

/// Whether the variant is expected to lose writes, and an SLO allows some. The SLO then decides, and not the guarantee.
fn accepts_loss(tally: &Tally, metrics: &[MetricSummary]) -> bool {
    let allows_some = |metric: &MetricSummary| {
        let limit = metric.objective.as_ref().and_then(|objective| objective.limit);
        metric_of(&metric.name) == "lost-writes" && limit.is_some_and(|limit| limit > 0)
    };
    tally.expected.contains(LOST) && metrics.iter().any(allows_some)
}

/// Why a point without a failure may still not meet everything. The `share` of a valid variant permits unknown seeds.
fn doubts(tally: &Tally, metrics: &[MetricSummary]) -> Vec<String> {
    if tally.seeds() == 0 {
        return vec!["no seed ran".into()];
    }
    let mut doubts = tally.missing();
    let Verdicts { unknown, first_unknown, .. } = &tally.verdicts;
    if let Some((seed, why)) = first_unknown
        .as_ref()
        .filter(|_| !tally.group.permits_unknown(tally.group.unexcused(*unknown)))
    {
        doubts.push(format!(
            "no verdict in {}, first in seed {seed}: {why}",
            counted(*unknown, "seeds")
        ));
    }
    for MetricSummary { name, objective, .. } in metrics {
        let Some(objective) = objective else { continue };
        if let Some(share) = objective.over_seeds {
            if share.met.is_none() {
                doubts.extend(tally.figures.doubt(name));
            }
        } else if !tally.group.permits_unknown(objective.unknown) {
            let why = tally.figures.doubt(name).map(|why| format!(": {why}")).unwrap_or_default();
            doubts.push(format!(
                "{name} could not be measured in {}{why}",
                counted(objective.unknown, "seeds")
            ));
        }
    }
    doubts
}
