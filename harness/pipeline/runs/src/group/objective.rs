//! The rule by which an objective passes, fails or is unknown: in one run, and over the seeds of a group.
//!
//! | the scenario expects | not as expected | unknown |
//! |---|---|---|
//! | that it is met | a seed misses it | less than the required share of seeds can judge it |
//! | that it is missed | so many seeds meet it that the required share cannot miss it | less than that share misses it |
//!
//! A pooled objective is judged by the events of all seeds together, and an objective with its own `share` by a confidence
//! interval.

use std::cmp::Reverse;

use serde::Serialize;
use wrack_history::Seed;
use wrack_history::gameday::Standing;
use wrack_history::gate::Measured;
use wrack_history::run::{Pooled, Slo};
use wrack_history::setting::percent;
use wrack_history::slo_terms::SeedShare;
use wrack_plain_text::text::counted;

use super::share::{Sample, interval};
use super::{Quota, Seeds};

/// Collects one objective over seeds, in any order.
#[derive(Clone, Debug)]
pub(crate) struct Tally {
    demand: Demand,
    met: u64,
    missed: Seeds,
    unknown: Seeds,
    pub pooled: Option<Pooled>,
    worst: (Seed, Slo),
}

/// What a group demands of an objective.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Demand {
    pub is_miss_expected: bool,
    /// The share of seeds that must meet it, unless every seed must.
    pub share_per_million: Option<u32>,
    /// Whether a guide chose the seeds. Their share then estimates nothing.
    pub is_guided: bool,
}

/// An objective over all seeds of a group.
#[derive(Clone, Debug, Serialize)]
pub struct ObjectiveSummary {
    pub name: String,
    /// Its limit: `at least 99%`.
    pub objective: String,
    /// Whether the scenario expects it to be missed.
    pub miss_expected: bool,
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
    /// The result over all seeds, if only a share of them must meet it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub over_seeds: Option<SeedShare>,
    /// Why it is not as expected, or unknown. JSON has it among the reasons of the group.
    #[serde(skip)]
    pub reason: Option<String>,
}

/// Adds an objective of a seed to the tally of its name.
pub(crate) fn add(all: &mut Vec<Tally>, (seed, slo): (&Seed, &Slo), demand: Demand) {
    let index = all.iter().position(|one| one.name() == slo.name).unwrap_or_else(|| {
        all.push(Tally::new(seed, slo, demand));
        all.len() - 1
    });
    all[index].add(seed, slo);
}

impl Tally {
    /// An empty tally of the objective that this seed has.
    fn new(seed: &Seed, slo: &Slo, demand: Demand) -> Self {
        let (met, missed, unknown, pooled) = Default::default();
        Self { demand, met, missed, unknown, pooled, worst: (seed.clone(), slo.clone()) }
    }

    pub fn name(&self) -> &str {
        &self.worst.1.name
    }

    pub fn limit(&self) -> Option<u64> {
        self.worst.1.limit
    }

    /// Why it could not be judged, if that happened.
    pub fn doubt(&self) -> Option<String> {
        if self.demand.share_per_million.is_some() {
            return Some(self.of_share()?.1);
        }
        let first = || Some(self.unknown.first.as_ref()?.1.clone());
        self.pooled.map(|pooled| pooled.to_string()).or_else(first)
    }

    /// The summary, if all of these seeds are to meet it.
    pub fn over(&self, seeds: u64) -> ObjectiveSummary {
        self.summary(Quota::all(seeds))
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

    fn sample(&self) -> Option<Sample> {
        Some(Sample {
            seeds: self.met + self.missed.count + self.unknown.count,
            met: self.met,
            missed: self.missed.count,
            required_per_million: self.demand.share_per_million?,
        })
    }

    fn standing_of(&self, sample: Sample) -> Standing {
        match sample.is_met() {
            _ if self.demand.is_guided => Standing::Unknown,
            None => Standing::Unknown,
            Some(is_met) if is_met == self.demand.is_miss_expected => Standing::NotAsExpected,
            Some(_) => Standing::AsExpected,
        }
    }

    fn share_of(&self, sample: Sample) -> SeedShare {
        let share = sample.share();
        if self.demand.is_guided {
            return SeedShare {
                low_per_million: 0,
                high_per_million: 1_000_000,
                met: None,
                ..share
            };
        }
        share
    }

    fn of_share(&self) -> Option<(Standing, String)> {
        let sample = self.sample()?;
        let standing = self.standing_of(sample);
        let Slo { name, objective, .. } = &self.worst.1;
        let slo = format!("the {name} SLO ({objective})");
        let reason = match (standing, &self.unknown.first) {
            (Standing::AsExpected | Standing::Open, _) => return None,
            (Standing::NotAsExpected, _) if self.demand.is_miss_expected => {
                format!("{slo} {}, but the scenario expects a miss (`misses`)", sample.words())
            }
            (Standing::NotAsExpected, _) => format!("{slo} {}", sample.words()),
            (Standing::Unknown, _) if self.demand.is_guided => {
                format!(
                    "{slo} needs a random sample of seeds, so it cannot be judged with `--guided` or a fixed `seed`"
                )
            }
            (Standing::Unknown, Some((seed, why))) => format!(
                "{slo} {}; it could not be evaluated in {}; seed {seed}: {why}; {}",
                sample.words(),
                counted(self.unknown.count, "seeds"),
                sample.advice()
            ),
            (Standing::Unknown, None) => {
                format!("too few seeds: {slo} {}; {}", sample.words(), sample.advice())
            }
        };
        Some((standing, reason))
    }

    /// The result with its reason, unless it is as expected.
    pub(super) fn shortfall(&self, quota: Quota) -> Option<(Standing, String)> {
        if self.demand.share_per_million.is_some() {
            return self.of_share();
        }
        // The `share` of an expected anomaly says how often that shows, and excuses no seed from an SLO.
        let quota = if quota.is_of_anomaly && !self.demand.is_miss_expected {
            Quota { per_million: 1_000_000, ..quota }
        } else {
            quota
        };
        let Slo { name, objective, .. } = &self.worst.1;
        if let Some((seed, observed)) =
            self.missed.first.as_ref().filter(|_| !self.demand.is_miss_expected)
        {
            let first = format!("seed {seed}: {name} was {observed}; the SLO is {objective}");
            return Some((
                Standing::NotAsExpected,
                format!("{} missed an SLO; {first}", counted(self.missed.count, "seeds")),
            ));
        }
        match self.pooled {
            Some(pooled) => self.of_pool(pooled, quota),
            None if self.demand.is_miss_expected => self.of_expected_miss(quota),
            None if quota.is_reached_by(self.met) => None,
            None => self.of_unknown_seeds(quota),
        }
    }

    fn of_pool(&self, pooled: Pooled, quota: Quota) -> Option<(Standing, String)> {
        let what = match (pooled.met(), self.demand.is_miss_expected) {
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

    fn of_unknown_seeds(
        &self,
        Quota { seeds, is_of_anomaly, .. }: Quota,
    ) -> Option<(Standing, String)> {
        let (name, count, (seed, why)) =
            (self.name(), self.unknown.count, self.unknown.first.as_ref()?);
        let remedy = if is_of_anomaly { "set the SLO's" } else { "lower the variant's" };
        let reason = match self.met + self.missed.count {
            0 => format!("the {name} SLO could not be evaluated in any seed: {why}"),
            _ => format!(
                "the {name} SLO could not be evaluated in {count} of {seeds} seeds; seed {seed}: {why}; to \
                 accept such seeds, {remedy} `share`"
            ),
        };
        Some((Standing::Unknown, reason))
    }

    pub(super) fn summary(&self, quota: Quota) -> ObjectiveSummary {
        let ((seed, slo), (standing, reason)) = (&self.worst, self.shortfall(quota).unzip());
        let required = self.demand.share_per_million;
        let in_seeds = required.map(|share| format!(" in {} of seeds", percent(share)));
        let summary = ObjectiveSummary {
            name: slo.name.clone(),
            objective: slo.objective.clone() + &in_seeds.unwrap_or_default(),
            miss_expected: self.demand.is_miss_expected,
            standing: standing.unwrap_or_default(),
            met: self.met,
            missed: self.missed.count,
            unknown: self.unknown.count,
            worst_seed: Some(seed.clone()),
            observed: slo.observed.clone(),
            measured: slo.measured,
            over_seeds: self.sample().map(|sample| self.share_of(sample)),
            reason,
        };
        let is_decided_by_a_seed = self.missed.count > 0 && !self.demand.is_miss_expected;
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
    /// Whether more seeds missed it than it allows.
    pub fn is_missed(&self) -> bool {
        self.over_seeds.map_or(self.missed > 0, |share| share.met == Some(false))
    }

    /// `met in 18 seeds, missed in 2 seeds`, and the confidence interval if it has one.
    pub fn seeds(&self) -> String {
        let missed = match (self.is_missed(), self.miss_expected) {
            (false, _) => "missed",
            (true, false) => "MISSED",
            (true, true) => "missed as expected",
        };
        let counts = [(missed, self.missed), ("unknown", self.unknown), ("met", self.met)];
        let counts = counts.into_iter().filter(|(_, count)| *count > 0);
        let counts = counts.map(|(word, count)| format!("{word} in {}", counted(count, "seeds")));
        let counts = Vec::from_iter(counts).join(", ");
        match self.over_seeds {
            Some(share) => format!("{counts} ({})", interval(share)),
            None => counts,
        }
    }

    /// `worst in seed 3: 97% (970 of 1000)`.
    pub fn figure(&self) -> String {
        match &self.worst_seed {
            Some(seed) => format!("worst in seed {seed}: {}", self.observed),
            None => format!("all seeds combined: {}", self.observed),
        }
    }
}
