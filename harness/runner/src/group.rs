//! The runs of one scenario and variant with many seeds, and the expected result.

use std::collections::BTreeMap;

use serde::Serialize;
use wrack_history::gameday::Standing;
use wrack_history::run::Pooled;
use wrack_history::setting::percent;
use wrack_history::{Run, Seed, SmolStr, Verdict};
use wrack_plain_text::text;
use wrack_scenario::Expectation;

/// The part of a run that a group needs.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// Its seed.
    pub seed: Seed,
    /// Its verdict.
    pub verdict: Verdict,
    /// Whether the expected anomaly was found.
    pub found: bool,
    /// Whether nothing contradicts what the scenario expects.
    pub as_expected: bool,
    /// Codes of unexpected anomalies, each once.
    pub foreign: Vec<SmolStr>,
    /// Measurements that are judged over all seeds together.
    pub pooled: Option<Pooled>,
    /// The first reason for an unknown verdict.
    pub doubt: Option<String>,
    /// The first objective that it missed, with its value.
    pub missed: Option<String>,
    /// The objectives that it cannot judge, each with the reason.
    pub undecided: BTreeMap<String, String>,
}

impl From<&Run> for Outcome {
    fn from(run: &Run) -> Self {
        let missed = run.slos.iter().find(|slo| slo.met == Some(false));
        let undecided = run.slos.iter().filter(|slo| slo.met.is_none() && slo.pooled.is_none());
        Self {
            seed: run.whole_seed(),
            undecided: undecided.map(|slo| (slo.name.clone(), slo.observed.clone())).collect(),
            doubt: run.doubts.first().cloned(),
            missed: missed.map(|slo| {
                format!("{} is {}, and must be {}", slo.name, slo.observed, slo.objective)
            }),
            verdict: run.verdict,
            found: run.found(),
            as_expected: run.as_expected,
            foreign: run.foreign.clone(),
            pooled: run.pooled(),
        }
    }
}

/// The outcome of a variant over many seeds.
#[derive(Clone, Debug)]
pub struct Group {
    /// The scenario's name.
    pub scenario: String,
    /// The variant's name.
    pub variant: String,
    /// `valid`, or the code of the expected anomaly.
    pub expected: String,
    /// The number of seeds with the expected result.
    pub found: u64,
    /// The total number of seeds.
    pub seeds: u64,
    /// The result of the group.
    pub standing: Standing,
    /// Unexpected anomalies, and the number of seeds that show them.
    pub foreign: BTreeMap<SmolStr, u64>,
    /// Measurements that are judged over all seeds together.
    pub pooled: Option<Pooled>,
    required_per_million: u64,
    worst: Standing,
    unknown: Seeds,
    missed: Seeds,
    /// The number of seeds that did not run, because the command was interrupted.
    absent: u64,
    /// The objectives that no seed could judge, each with the reason of the first.
    undecided: BTreeMap<String, String>,
}

/// Seeds that fall short in the same way.
#[derive(Clone, Debug, Default)]
struct Seeds {
    count: u64,
    /// The lowest one, and its reason.
    first: Option<(Seed, String)>,
}

impl Seeds {
    fn add(&mut self, seed: Seed, why: String) {
        self.count += 1;
        if self.first.as_ref().is_none_or(|(first, _)| seed < *first) {
            self.first = Some((seed, why));
        }
    }

    fn line(&self, what: &str) -> Option<String> {
        let (seed, why) = self.first.as_ref()?;
        Some(format!("{} {what}, the first with seed {seed}: {why}", self.count))
    }
}

impl Group {
    /// An empty group.
    pub fn new(scenario: &str, variant: &Expectation) -> Self {
        let required = u64::from(variant.share_per_million);
        Self::of(scenario, &variant.variant, variant.expected(), required)
    }

    /// An empty group, and the share of seeds in millionths that must show its expected result.
    pub fn of(scenario: &str, variant: &str, expected: &str, required_per_million: u64) -> Self {
        Self {
            scenario: scenario.into(),
            variant: variant.into(),
            expected: expected.into(),
            found: 0,
            seeds: 0,
            standing: Standing::Unknown,
            foreign: BTreeMap::new(),
            pooled: None,
            required_per_million,
            worst: Standing::AsExpected,
            unknown: Seeds::default(),
            missed: Seeds::default(),
            absent: 0,
            undecided: BTreeMap::new(),
        }
    }

    /// Adds a run, and returns the result of that run alone.
    pub fn add(&mut self, run: impl Into<Outcome>) -> Standing {
        let run = run.into();
        let must_be_valid = self.expected == "valid";
        let found = match must_be_valid {
            true => run.verdict == Verdict::Valid && run.as_expected,
            false => run.found,
        };
        match self.seeds {
            0 => self.undecided = run.undecided,
            _ => self.undecided.retain(|name, _| run.undecided.contains_key(name)),
        }
        self.seeds += 1;
        self.found += u64::from(found);
        let standing = match run.verdict {
            Verdict::Unknown if must_be_valid && run.foreign.is_empty() => Standing::Unknown,
            _ if run.as_expected => Standing::AsExpected,
            _ => Standing::NotAsExpected,
        };
        match (standing, run.missed) {
            (Standing::Unknown, _) => {
                self.unknown
                    .add(run.seed, run.doubt.unwrap_or_else(|| "a limit was reached".into()));
            }
            (Standing::NotAsExpected, Some(missed)) if must_be_valid => {
                self.missed.add(run.seed, missed)
            }
            _ => {}
        }
        for code in run.foreign {
            *self.foreign.entry(code).or_default() += 1;
        }
        self.pooled = match (self.pooled, run.pooled) {
            (Some(pooled), Some(one)) => Some(pooled.and(one)),
            (pooled, one) => pooled.or(one),
        };
        if standing != Standing::Unknown {
            self.worst = self.worst.max(standing);
        }
        let pooled = match self.pooled.and_then(|pooled| pooled.met()) {
            Some(false) => Standing::NotAsExpected,
            _ => Standing::AsExpected,
        };
        let inconclusive = match must_be_valid && !self.has_required_share() {
            true => Standing::Unknown,
            false => Standing::AsExpected,
        };
        self.standing = self.worst.max(self.share_standing()).max(inconclusive).max(pooled);
        standing
    }

    /// Ends the group, which should have this number of seeds. If some did not run, only a run
    /// that is not as expected decides it: shares and pooled objectives need all seeds.
    pub fn end(&mut self, planned: u64) {
        self.absent = planned - self.seeds;
        if self.absent > 0 {
            self.standing = self.worst.max(Standing::Unknown);
        }
    }

    /// Whether the anomaly was found in enough seeds. The result is unknown if it was not found and
    /// there are too few seeds to expect it.
    pub fn share_standing(&self) -> Standing {
        if self.expected == "valid" || self.has_required_share() {
            Standing::AsExpected
        } else if self.found == 0 && self.seeds * self.required_per_million < 1_000_000 {
            Standing::Unknown
        } else {
            Standing::NotAsExpected
        }
    }

    /// Whether enough seeds have the expected result. If they must be valid, the others may be
    /// inconclusive.
    pub fn has_required_share(&self) -> bool {
        self.found * 1_000_000 >= self.seeds * self.required_per_million
    }

    /// What falls short of the expected result, besides unexpected anomalies, one line each.
    pub fn reasons(&self) -> Vec<String> {
        let Self { found, seeds, .. } = self;
        let expected = format!("the violation of {}", text::name_of(&self.expected));
        let required = percent(self.required_per_million as u32);
        let share = match self.share_standing() {
            _ if self.absent > 0 => {
                Some(format!("{} of {} seeds did not run", self.absent, seeds + self.absent))
            }
            Standing::NotAsExpected => Some(format!(
                "{expected} was found in {found} of {seeds} seeds, but the scenario requires it in \
                 {required} (`share`)"
            )),
            Standing::Unknown => Some(format!(
                "{expected} was not found, but the scenario expects it in only {required} of the seeds: run at least {}",
                1_000_000u64.div_ceil(self.required_per_million)
            )),
            Standing::AsExpected | Standing::Open => None,
        };
        let pooled = self.pooled.filter(|pooled| self.absent == 0 && pooled.met() == Some(false));
        let pooled =
            pooled.map(|pooled| format!("all seeds together missed an objective: {pooled}"));
        let lines =
            [self.unknown.line("unknown"), self.missed.line("missed an objective"), share, pooled];
        let undecided = self.undecided.iter();
        let undecided =
            undecided.map(|(name, why)| format!("no seed could judge the objective {name}: {why}"));
        lines.into_iter().flatten().chain(undecided).collect()
    }

    /// The number of seeds that had to be valid, and whose verdict is unknown.
    pub fn unknown(&self) -> u64 {
        self.unknown.count
    }

    /// The share of seeds with the expected result.
    pub fn share(&self) -> f64 {
        self.found as f64 / self.seeds.max(1) as f64
    }
}

/// The summary of a group.
#[derive(Clone, Debug, Serialize)]
pub struct GroupSummary {
    /// The scenario's name.
    pub scenario: String,
    /// The variant's name.
    pub variant: String,
    /// `valid`, or the code of the expected anomaly.
    pub expected: String,
    /// The number of seeds with the expected result.
    pub found: u64,
    /// The total number of seeds.
    pub seeds: u64,
    /// The share of seeds with the expected result.
    pub share: f64,
    /// Whether the group is as expected.
    pub as_expected: bool,
    /// Unexpected anomalies, and the number of seeds that show them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub foreign: BTreeMap<SmolStr, u64>,
    /// Measurements that are judged over all seeds together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pooled: Option<Pooled>,
    /// What else falls short of the expected result, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<String>,
}

impl From<&Group> for GroupSummary {
    fn from(group: &Group) -> Self {
        Self {
            scenario: group.scenario.clone(),
            variant: group.variant.clone(),
            expected: group.expected.clone(),
            found: group.found,
            seeds: group.seeds,
            share: group.share(),
            as_expected: group.standing == Standing::AsExpected,
            foreign: group.foreign.clone(),
            pooled: group.pooled,
            reasons: group.reasons(),
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Verdict;
    use wrack_history::run::Pooled;

    use super::{Group, Outcome, Standing};

    #[test]
    fn a_group_names_the_objectives_that_no_seed_could_judge() {
        let mut group = Group::of("s", "reference", "valid", 1_000_000);
        for names in [&["latency", "recovery"][..], &["recovery"]] {
            let undecided = names.iter().map(|name| ((*name).into(), "no fault".into())).collect();
            group.add(Outcome { as_expected: true, undecided, ..Outcome::default() });
        }
        assert_eq!(group.reasons(), ["no seed could judge the objective recovery: no fault"]);
    }

    #[test]
    fn an_expected_anomaly_counts_as_found_beside_an_unexpected_one() {
        let mut group = Group::of("s", "broken", "DUP", 1_000_000);
        let (verdict, found) = (Verdict::Invalid, true);
        let foreign = vec!["LIN".into()];
        group.add(Outcome { verdict, found, foreign, ..Outcome::default() });
        assert_eq!((group.found, group.share_standing()), (1, Standing::AsExpected));
        assert_eq!(group.standing, Standing::NotAsExpected);
    }

    #[test]
    fn the_share_of_valid_seeds_limits_the_inconclusive_ones() {
        let mut group = Group::of("s", "reference", "valid", 900_000);
        let outcome = |verdict| Outcome { verdict, as_expected: true, ..Outcome::default() };
        assert_eq!(group.add(outcome(Verdict::Unknown)), Standing::Unknown);
        assert_eq!(group.standing, Standing::Unknown);
        for _ in 0..9 {
            group.add(outcome(Verdict::Valid));
        }
        assert_eq!(group.standing, Standing::AsExpected);
        group.add(outcome(Verdict::Unknown));
        assert_eq!(group.standing, Standing::Unknown);
    }

    #[test]
    fn a_group_that_is_not_as_expected_says_why() {
        let run = |verdict, found, as_expected| Outcome {
            verdict,
            found,
            as_expected,
            ..Outcome::default()
        };
        let missed =
            Outcome { missed: Some("latency".into()), ..run(Verdict::Valid, false, false) };
        let foreign =
            Outcome { foreign: vec!["DUP".into()], ..run(Verdict::Invalid, false, false) };
        let pooled = Some(Pooled { duplicates: 9, effects: 30_000, at_most_per_million: 1 });
        let pooled = Outcome { pooled, ..run(Verdict::Valid, false, true) };
        let valid = [
            run(Verdict::Valid, false, true),
            run(Verdict::Unknown, false, false),
            missed,
            pooled,
            foreign.clone(),
        ];
        let broken = [
            run(Verdict::Invalid, true, true),
            run(Verdict::Valid, false, true),
            run(Verdict::Unknown, false, true),
            foreign,
        ];
        for (expected, runs) in [("valid", &valid[..]), ("LIN", &broken[..])] {
            let pairs = runs.iter().flat_map(|one| runs.iter().map(move |other| [one, other]));
            for (pair, required) in
                pairs.flat_map(|pair| [0, 100_000, 500_000, 1_000_000].map(|share| (pair, share)))
            {
                let mut group = Group::of("s", "v", expected, required);
                pair.into_iter().for_each(|one| _ = group.add(one.clone()));
                let says_why = !group.reasons().is_empty() || !group.foreign.is_empty();
                assert!(says_why || group.standing == Standing::AsExpected, "{group:?}");
            }
        }
    }

    #[test]
    fn duplicates_of_all_seeds_are_judged_together() {
        let mut group = Group::of("s", "reference", "valid", 0);
        let mut add = |duplicates| {
            let pooled = Pooled { duplicates, effects: 15_000, at_most_per_million: 100 };
            group.add(Outcome { as_expected: true, pooled: Some(pooled), ..Outcome::default() });
            (group.standing, group.pooled.and_then(|pooled| pooled.met()))
        };
        assert_eq!(add(3), (Standing::AsExpected, None), "15,000 effects are too few");
        assert_eq!(
            add(0),
            (Standing::AsExpected, Some(true)),
            "3 duplicates in 30,000 are allowed"
        );
        assert_eq!(add(2), (Standing::NotAsExpected, Some(false)), "4 in 45,000 are allowed");
        assert_eq!(add(0), (Standing::AsExpected, Some(true)), "6 in 60,000 are allowed");
    }
}
