//! The rule by which an objective passes, fails or is unknown: in one run, and over the seeds of a group.
//!
//! | the scenario expects | not as expected | unknown |
//! |---|---|---|
//! | that it is met | a seed misses it | less than the required share of seeds can judge it |
//! | that it is missed | so many seeds meet it that the required share cannot miss it | less than that share misses it |
//!
//! A pooled objective is judged by the events of all seeds together.

use std::cmp::Reverse;

use serde::Serialize;
use wrack_history::Seed;
use wrack_history::gameday::Standing;
use wrack_history::gate::Measured;
use wrack_history::run::{Pooled, Slo};
use wrack_history::setting::percent;
use wrack_plain_text::text::counted;

use super::{Quota, Seeds};

/// Collects one objective over seeds, in any order.
#[derive(Clone, Debug)]
pub(crate) struct Tally {
    is_miss_expected: bool,
    met: u64,
    missed: Seeds,
    unknown: Seeds,
    pub pooled: Option<Pooled>,
    worst: (Seed, Slo),
}

/// An objective over all seeds of a group.
#[derive(Clone, Debug, Serialize)]
pub struct ObjectiveSummary {
    /// Its name.
    pub name: String,
    /// Its limit: `at least 99%`.
    pub objective: String,
    /// Whether the scenario expects it to be missed.
    pub miss_expected: bool,
    /// Its result.
    pub standing: Standing,
    /// The number of seeds that met it. The result of a pooled objective counts for all seeds.
    pub met: u64,
    /// The number of seeds that missed it.
    pub missed: u64,
    /// The number of seeds that cannot judge it.
    pub unknown: u64,
    /// The seed with the worst result; none for a pooled objective.
    pub worst_seed: Option<Seed>,
    /// The figure of that seed in words, or that of all seeds together.
    pub observed: String,
    /// The figure of that seed.
    pub measured: Option<Measured>,
    /// Why it is not as expected, or unknown. JSON has it among the reasons of the group.
    #[serde(skip)]
    pub reason: Option<String>,
}

/// Adds an objective of a seed to the tally of its name.
pub(crate) fn add(all: &mut Vec<Tally>, (seed, slo): (&Seed, &Slo), is_miss_expected: bool) {
    let index = all.iter().position(|one| one.name() == slo.name).unwrap_or_else(|| {
        all.push(Tally::new(seed, slo, is_miss_expected));
        all.len() - 1
    });
    all[index].add(seed, slo);
}

impl Tally {
    /// An empty tally of the objective that this seed has.
    fn new(seed: &Seed, slo: &Slo, is_miss_expected: bool) -> Self {
        let (met, missed, unknown, pooled) = Default::default();
        Self { is_miss_expected, met, missed, unknown, pooled, worst: (seed.clone(), slo.clone()) }
    }

    pub fn name(&self) -> &str {
        &self.worst.1.name
    }

    pub fn limit(&self) -> Option<u64> {
        self.worst.1.limit
    }

    /// Why it could not be judged, if that happened.
    pub fn doubt(&self) -> Option<String> {
        let first = || Some(self.unknown.first.as_ref()?.1.clone());
        self.pooled.map(|pooled| pooled.to_string()).or_else(first)
    }

    /// The summary, if all of these seeds are to meet it.
    pub fn over(&self, seeds: u64) -> ObjectiveSummary {
        self.summary(Quota { seeds, per_million: 1_000_000 })
    }

    fn add(&mut self, seed: &Seed, slo: &Slo) {
        match slo.met {
            Some(true) => self.met += 1,
            Some(false) => self.missed.add(seed, &slo.observed),
            None => self.unknown.add(seed, &slo.observed),
        }
        self.pooled = self.pooled.into_iter().chain(slo.pooled).reduce(Pooled::and);
        if (badness(slo), Reverse(seed)) > (badness(&self.worst.1), Reverse(&self.worst.0)) {
            self.worst = (seed.clone(), slo.clone());
        }
    }

    /// The result with its reason, unless it is as expected.
    pub(super) fn shortfall(&self, quota: Quota) -> Option<(Standing, String)> {
        let Slo { name, objective, .. } = &self.worst.1;
        if let Some((seed, observed)) =
            self.missed.first.as_ref().filter(|_| !self.is_miss_expected)
        {
            let first = format!("seed {seed}: {name} was {observed}; the SLO is {objective}");
            return Some((
                Standing::NotAsExpected,
                format!("{} missed an SLO; {first}", counted(self.missed.count, "seeds")),
            ));
        }
        match self.pooled {
            Some(pooled) => self.of_pool(pooled, quota),
            None if self.is_miss_expected => self.of_expected_miss(quota),
            None if quota.is_reached_by(self.met) => None,
            None => self.of_unknown_seeds(quota),
        }
    }

    fn of_pool(&self, pooled: Pooled, quota: Quota) -> Option<(Standing, String)> {
        let what = match (pooled.met(), self.is_miss_expected) {
            (Some(true), false) | (Some(false), true) => return None,
            (Some(false), false) => "missed an SLO",
            (Some(true), true) => "met an SLO that the scenario expects to be missed",
            (None, _) => {
                let advice = match pooled.effects {
                    0 => "the design must report its effects".into(),
                    effects => {
                        let seeds = (Pooled::EFFECTS_MIN * quota.seeds).div_ceil(effects);
                        format!("run about {seeds} seeds or more (`--seeds`), or raise the `rate`")
                    }
                };
                let reason = format!(
                    "too little data in all seeds combined to evaluate the SLO {pooled}: {advice}"
                );
                return Some((Standing::Unknown, reason));
            }
        };
        Some((Standing::NotAsExpected, format!("all seeds combined {what}: {pooled}")))
    }

    fn of_expected_miss(&self, quota: Quota) -> Option<(Standing, String)> {
        let (name, missed) = (self.name(), self.missed.count);
        if quota.is_reached_by(missed) {
            return None;
        }
        let reason = format!(
            "the {name} SLO was missed in {missed} of {}, but the scenario expects a miss in {}",
            counted(quota.seeds, "seeds"),
            percent(quota.per_million as u32)
        );
        if quota.is_reached_by(quota.seeds - self.met) {
            return self.of_unknown_seeds(quota).or(Some((Standing::Unknown, reason)));
        }
        Some(match quota.standing(missed) {
            Standing::Unknown => {
                (Standing::Unknown, format!("{reason}: run at least {} seeds", quota.seeds_min()))
            }
            standing => (standing, format!("{reason} (`misses`, `share`)")),
        })
    }

    fn of_unknown_seeds(&self, Quota { seeds, .. }: Quota) -> Option<(Standing, String)> {
        let (name, count, (seed, why)) =
            (self.name(), self.unknown.count, self.unknown.first.as_ref()?);
        let reason = match self.met + self.missed.count {
            0 => format!("the {name} SLO could not be evaluated in any seed: {why}"),
            _ => format!(
                "the {name} SLO could not be evaluated in {count} of {seeds} seeds; seed {seed}: {why}; to \
                 accept such seeds, lower the variant's `share`"
            ),
        };
        Some((Standing::Unknown, reason))
    }

    pub(super) fn summary(&self, quota: Quota) -> ObjectiveSummary {
        let ((seed, slo), (standing, reason)) = (&self.worst, self.shortfall(quota).unzip());
        let summary = ObjectiveSummary {
            name: slo.name.clone(),
            objective: slo.objective.clone(),
            miss_expected: self.is_miss_expected,
            standing: standing.unwrap_or_default(),
            met: self.met,
            missed: self.missed.count,
            unknown: self.unknown.count,
            worst_seed: Some(seed.clone()),
            observed: slo.observed.clone(),
            measured: slo.measured,
            reason,
        };
        let is_decided_by_a_seed = self.missed.count > 0 && !self.is_miss_expected;
        let Some(pooled) = self.pooled.filter(|_| !is_decided_by_a_seed) else { return summary };
        let [met, missed, unknown] = [Some(true), Some(false), None]
            .map(|result| if pooled.met() == result { quota.seeds } else { 0 });
        let observed = format!("{} duplicates in {} effects", pooled.duplicates, pooled.effects);
        ObjectiveSummary {
            met,
            missed,
            unknown,
            observed,
            worst_seed: None,
            measured: None,
            ..summary
        }
    }
}

/// A key that is largest for the worst result: missed, then unknown, then by figure.
fn badness(slo: &Slo) -> (bool, bool, Option<u64>) {
    let figure =
        |one: Measured| if one.higher_is_better { u64::MAX - one.number } else { one.number };
    (slo.met == Some(false), slo.met.is_none(), slo.measured.map(figure))
}

impl ObjectiveSummary {
    /// `met in 18 seeds, missed in 2 seeds`.
    pub fn seeds(&self) -> String {
        let missed = if self.miss_expected { "missed as expected" } else { "MISSED" };
        let counts = [(missed, self.missed), ("unknown", self.unknown), ("met", self.met)];
        let counts = counts.into_iter().filter(|(_, count)| *count > 0);
        Vec::from_iter(counts.map(|(word, count)| format!("{word} in {}", counted(count, "seeds"))))
            .join(", ")
    }

    /// `worst in seed 3: 97% (970 of 1000)`.
    pub fn figure(&self) -> String {
        match &self.worst_seed {
            Some(seed) => format!("worst in seed {seed}: {}", self.observed),
            None => format!("all seeds combined: {}", self.observed),
        }
    }
}
