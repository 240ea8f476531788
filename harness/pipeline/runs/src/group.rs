//! The runs of one scenario and variant with many seeds, and the expected result. All commands take their answer from here.

mod account;
pub mod objective;
mod share;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use wrack_history::account::{Account, Conclusion, Subject};
use wrack_history::action::outcome::ActionStatus;
use wrack_history::gameday::Standing;
use wrack_history::run::{Pooled, Slo};
use wrack_history::setting::percent;
use wrack_history::slo_terms::{SloExemption, SloTerms};
use wrack_history::{Seed, SmolStr, Verdict};
use wrack_plain_text::objective::terms;
use wrack_plain_text::text;
use wrack_runner::result::objective_standing;

use self::account::Ledger;
use self::objective::Demand;
pub use self::objective::ObjectiveSummary;
use crate::tally::RunRecord;

/// The outcome of a variant over many seeds.
#[derive(Clone, Debug, Default)]
pub struct Group {
    pub scenario: String,
    pub variant: String,
    /// `valid`, or the code of the expected anomaly.
    pub expected: String,
    /// The number of seeds with the expected result.
    pub found: u64,
    /// The number of seeds with the expected verdict, whatever became of their objectives.
    pub verdicts: u64,
    /// The total number of seeds.
    pub seeds: u64,
    /// Unexpected anomalies, and the number of seeds that show them.
    pub foreign: BTreeMap<SmolStr, u64>,
    /// The names of the objectives that must be missed.
    pub misses: BTreeSet<String>,
    /// Whether objectives count for the result. Otherwise they are warnings.
    pub objectives_decide: bool,
    /// How the SLOs of the scenario apply to the variant.
    pub slo_terms: SloTerms,
    /// Whether a guide chose the seeds, or the scenario fixes its seed: then shares of seeds have no statistical meaning.
    pub(crate) is_guided: bool,
    /// The number of valid seeds that had too few reads or overlaps to test consistency.
    barely_tested: u64,
    /// The measurements of the first objective that is judged over all seeds together.
    pub pooled: Option<Pooled>,
    required_per_million: u64,
    ledger: Ledger,
    unknown: Seeds,
    /// The number of unknown seeds that only missed something by chance, such as a fault that dropped no message.
    unknown_by_chance: u64,
    /// The invalid seeds without an unexpected anomaly, if the variant must be valid.
    invalid: Seeds,
    missed: Seeds,
    /// The seeds in which an action failed or stayed pending, by its id, kind and status.
    unsuccessful_actions: BTreeMap<(u32, SmolStr, ActionStatus), Seeds>,
    /// The number of seeds that were planned, but did not run.
    pub(crate) absent: u64,
    /// What the tally found missing, one line each.
    pub(crate) missing: Vec<String>,
    objectives: Vec<objective::Tally>,
}

/// The seeds of a group, and the share of them that must show an expected result.
#[derive(Clone, Copy)]
struct Quota {
    seeds: u64,
    per_million: u64,
    /// Whether the expected result is an anomaly.
    is_of_anomaly: bool,
}

impl Quota {
    fn all(seeds: u64) -> Self {
        Self { seeds, per_million: 1_000_000, is_of_anomaly: false }
    }

    fn is_reached_by(self, count: u64) -> bool {
        count * 1_000_000 >= self.seeds * self.per_million
    }

    /// With fewer seeds, none needs to show the result.
    fn seeds_min(self) -> u64 {
        1_000_000u64.div_ceil(self.per_million)
    }

    /// The result if this number of seeds shows an expected anomaly or miss.
    fn standing(self, count: u64) -> Standing {
        if self.is_reached_by(count) {
            Standing::AsExpected
        } else if self.seeds < self.seeds_min() {
            Standing::Unknown
        } else {
            Standing::NotAsExpected
        }
    }
}

/// Seeds that fall short in the same way.
#[derive(Clone, Debug, Default)]
struct Seeds {
    count: u64,
    /// The lowest one, and its reason.
    first: Option<(Seed, String)>,
}

impl Seeds {
    fn add(&mut self, seed: &Seed, why: &str) {
        self.count += 1;
        if self.first.as_ref().is_none_or(|(first, _)| seed < first) {
            self.first = Some((seed.clone(), why.into()));
        }
    }

    fn line(&self, what: &str) -> Option<String> {
        let (seed, why) = self.first.as_ref()?;
        Some(format!("{} {what}; seed {seed}: {why}", text::counted(self.count, "seeds")))
    }
}

impl Group {
    /// An empty group, and the share of seeds in millionths that must show its expected result.
    pub fn new(scenario: &str, variant: &str, expected: &str, required_per_million: u64) -> Self {
        Self {
            scenario: scenario.into(),
            variant: variant.into(),
            expected: expected.into(),
            objectives_decide: true,
            required_per_million,
            ..Self::default()
        }
    }

    /// Adds a run, and returns the result of that run alone.
    pub fn add(&mut self, run: &RunRecord) -> Standing {
        self.seeds += 1;
        let mut standing =
            if run.foreign.is_empty() { Standing::AsExpected } else { Standing::NotAsExpected };
        if self.expected == "valid" {
            standing = standing.max(self.add_verdict(run)).max(self.add_objectives(run));
            self.found += u64::from(standing == Standing::AsExpected && !self.lacks_a_miss(run));
        } else {
            standing = standing.max(self.add_anomaly(run)).max(self.add_objectives(run));
        }
        self.barely_tested += u64::from(run.barely_tested && run.verdict == Verdict::Valid);
        for action in &run.unsuccessful_actions {
            let key = (action.id, action.kind.clone(), action.status);
            self.unsuccessful_actions.entry(key).or_default().add(&run.seed, &action.why);
        }
        for code in &run.foreign {
            *self.foreign.entry(code.clone()).or_default() += 1;
        }
        self.ledger.add(run);
        standing
    }

    /// Adds the verdict of a run that must be valid.
    fn add_verdict(&mut self, run: &RunRecord) -> Standing {
        match run.verdict {
            Verdict::Valid => {
                self.verdicts += 1;
                Standing::AsExpected
            }
            Verdict::Unknown => {
                self.unknown_by_chance += u64::from(run.is_unknown_by_chance);
                self.add_unknown(run)
            }
            Verdict::Invalid => {
                if run.foreign.is_empty() {
                    self.invalid.add(&run.seed, "a checker reports a violation without an anomaly");
                }
                Standing::NotAsExpected
            }
        }
    }

    /// Adds the verdict of a run that is expected to show an anomaly.
    fn add_anomaly(&mut self, run: &RunRecord) -> Standing {
        // The rest of a run that was cut short could have shown the expected anomaly, or an unexpected one.
        if run.cut_short || self.slo_terms.is_loss_optional && run.verdict == Verdict::Unknown {
            return self.add_unknown(run);
        }
        self.found += u64::from(run.found);
        self.verdicts = self.found;
        Standing::AsExpected
    }

    fn add_unknown(&mut self, run: &RunRecord) -> Standing {
        self.unknown.add(&run.seed, run.first_doubt());
        Standing::Unknown
    }

    fn add_objectives(&mut self, run: &RunRecord) -> Standing {
        if !self.slo_terms.are_measured() {
            return Standing::AsExpected;
        }
        let mut worst = Standing::AsExpected;
        for slo in run.objectives().iter() {
            let demand = self.demand(&slo.name);
            objective::add(&mut self.objectives, (&run.seed, slo), demand);
            worst = worst.max(objective_standing(slo, &self.slo_terms, demand.is_miss_expected));
        }
        self.pooled = self.objectives.iter().find_map(|one| one.pooled);
        if let Some(missed) = &run.missed
            && run.slos.is_empty()
        {
            self.missed.add(&run.seed, missed);
            worst = Standing::NotAsExpected;
        }
        if self.objectives_decide { worst } else { Standing::AsExpected }
    }

    /// What the group demands of the objective with this name.
    pub(crate) fn demand(&self, name: &str) -> Demand {
        Demand {
            is_miss_expected: self.misses.contains(name),
            share_per_million: self.slo_terms.share_of(name),
            is_guided: self.is_guided,
        }
    }

    fn lacks_a_miss(&self, run: &RunRecord) -> bool {
        let is_met = |slo: &Slo| slo.met == Some(true) && self.misses.contains(&slo.name);
        self.objectives_decide && run.slos.iter().any(is_met)
    }

    fn quota(&self) -> Quota {
        Quota {
            seeds: self.seeds,
            per_million: self.required_per_million,
            is_of_anomaly: self.expected != "valid",
        }
    }

    /// Each objective over all seeds, in the order of the scenario. A control variant has none.
    pub fn objectives(&self) -> Vec<ObjectiveSummary> {
        let summary = |objective: &objective::Tally| {
            let mut summary = objective.summary(self.quota());
            let needs_all_seeds = summary.miss_expected
                || summary.worst_seed.is_none()
                || summary.over_seeds.is_some();
            if needs_all_seeds && self.absent > 0 {
                summary.standing = summary.standing.min(Standing::Unknown);
            }
            summary
        };
        self.objectives.iter().map(summary).collect()
    }

    /// Ends the group, which should have this number of seeds. If some did not run, only a run
    /// that is not as expected decides it: shares and pooled objectives need all seeds.
    pub(crate) fn end(&mut self, planned: u64) {
        self.absent = planned.saturating_sub(self.seeds);
    }

    /// Whether the anomaly was found in enough seeds. The result is unknown if it was not found and
    /// there are too few seeds to expect it. Seeds that are missing or were cut short do not count against it.
    pub fn share_standing(&self) -> Standing {
        if !self.requires_anomaly() || self.absent > 0 {
            return Standing::AsExpected;
        }
        self.quota().standing(self.found + self.unknown.count)
    }

    fn requires_anomaly(&self) -> bool {
        self.expected != "valid" && !self.slo_terms.is_loss_optional
    }

    /// Whether the required share of seeds is reached without the inconclusive ones.
    pub(crate) fn has_enough_verdicts(&self) -> bool {
        if self.requires_anomaly() {
            return self.unknown.count == 0 || self.quota().is_reached_by(self.found);
        }
        let unknown = self.unexcused(self.unknown.count);
        unknown == 0 || self.quota().is_reached_by(self.seeds - unknown)
    }

    /// This number of unknown seeds, without those that only missed something that other seeds have tested.
    pub(crate) fn unexcused(&self, unknown: u64) -> u64 {
        if self.ledger.has_made_up_for_chance(self.seeds) {
            return unknown.saturating_sub(self.unknown_by_chance);
        }
        unknown
    }

    /// Whether a valid variant's `share` leaves room for this number of inconclusive seeds.
    pub(crate) fn permits_unknown(&self, count: u64) -> bool {
        count == 0 || self.expected == "valid" && self.quota().is_reached_by(self.seeds - count)
    }

    /// Why the expected anomaly does not count as found, if it does not.
    fn share_shortfall(&self) -> Option<String> {
        let Self { found, seeds, .. } = self;
        let expected = format!("the violation of {}", text::name_of(&self.expected));
        let required = percent(self.required_per_million as u32);
        match self.share_standing() {
            Standing::NotAsExpected => Some(format!(
                "{expected} was found in {found} of {seeds} seeds, but the scenario requires it in \
                 {required} (`share`)"
            )),
            Standing::Unknown => Some(format!(
                "{expected} was not found, but the scenario expects it in only {required} of the seeds: run at least {}",
                self.quota().seeds_min()
            )),
            Standing::AsExpected | Standing::Open => None,
        }
    }

    /// A variant that expects an anomaly has no unknown seeds, so nothing else would name a promise that it left untested.
    fn unreachable_promise(&self) -> Option<String> {
        if self.expected == "valid" {
            return None;
        }
        let mut entries = self.account().entries.into_iter();
        entries.find(|entry| entry.kind == Subject::Promise && entry.is_open())?.reason
    }

    /// What falls short of the expected result, besides unexpected anomalies, one line each.
    pub fn reasons(&self) -> Vec<String> {
        let lines = [
            self.unknown.line("had no verdict"),
            self.missed.line("missed an SLO"),
            self.share_shortfall(),
            self.unreachable_promise(),
        ];
        let objectives =
            self.objectives.iter().filter_map(|one| Some(one.shortfall(self.quota())?.1));
        let warning = if self.objectives_decide { "" } else { "warning: " };
        lines
            .into_iter()
            .flatten()
            .chain(self.missing.iter().cloned())
            .chain(objectives.map(|line| format!("{warning}{line}")))
            .collect()
    }

    /// What a reader must know about the actions and about how the SLOs count, one line each. None of it is a shortfall.
    pub fn notes(&self) -> Vec<String> {
        let objectives = self.objectives();
        let has_shortfall = objectives.iter().any(|slo| slo.standing != Standing::AsExpected);
        let mut notes = Vec::new();
        if let Some(reason) = self.slo_terms.exemption
            && (has_shortfall || reason == SloExemption::Control)
        {
            notes.push(terms::exemption(reason, &self.variant));
        }
        let missed = Vec::from_iter(objectives.iter().filter(|slo| slo.is_missed()));
        let is_surprise = missed.iter().any(|slo| !slo.miss_expected);
        if self.objectives_decide && self.requires_anomaly() && is_surprise {
            let names = missed.iter().map(|slo| &slo.name);
            notes.push(terms::how_to_expect_misses(&self.variant, names));
        }
        notes.extend(terms::how_to_accept_loss(
            &self.slo_terms,
            &self.variant,
            self.foreign.keys(),
        ));
        notes.extend(self.barely_tested());
        notes.extend(self.action_notes());
        notes
    }

    /// A line for each action that failed or stayed pending in some seeds.
    pub(crate) fn action_notes(&self) -> impl Iterator<Item = String> {
        self.unsuccessful_actions.iter().filter_map(|((_, kind, status), seeds)| {
            let (seed, why) = seeds.first.as_ref()?;
            let verb = match status {
                ActionStatus::Pending => "was still pending",
                ActionStatus::Skipped => "was skipped",
                ActionStatus::Done | ActionStatus::Failed => "failed",
            };
            let count = text::count(seeds.count);
            let all = text::counted(self.seeds, "seeds");
            Some(format!("the action {kind} {verb} in {count} of {all}; seed {seed}: {why}"))
        })
    }

    /// The warning that seeds were valid without testing consistency well, if any were.
    pub(crate) fn barely_tested(&self) -> Option<String> {
        if self.barely_tested == 0 {
            return None;
        }
        let seeds = text::counted(self.seeds, "seeds");
        Some(format!("in {} of {seeds}, {}", text::count(self.barely_tested), terms::BARELY_TESTED))
    }

    /// The number of seeds that could not be judged.
    pub fn unknown(&self) -> u64 {
        self.unknown.count
    }

    /// The share of seeds with the expected result.
    pub fn share(&self) -> f64 {
        self.found as f64 / self.seeds.max(1) as f64
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct GroupSummary {
    pub scenario: String,
    pub variant: String,
    /// `valid`, or the code of the expected anomaly.
    pub expected: String,
    /// The number of seeds with the expected result.
    pub found: u64,
    /// The number of seeds with the expected verdict, whatever became of their objectives.
    #[serde(skip)]
    pub verdicts: u64,
    /// The number of seeds without a verdict.
    #[serde(skip)]
    pub unknown: u64,
    /// The total number of seeds.
    pub seeds: u64,
    /// The share of seeds with the expected result.
    pub share: f64,
    pub as_expected: bool,
    /// What became of each thing that the scenario asks for.
    pub account: Account,
    /// Unexpected anomalies, and the number of seeds that show them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub foreign: BTreeMap<SmolStr, u64>,
    /// Measurements that are judged over all seeds together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pooled: Option<Pooled>,
    /// Each objective over all seeds.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub objectives: Vec<ObjectiveSummary>,
    /// What else falls short of the expected result, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<String>,
    /// What a reader must know about the actions and about how the SLOs count, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl From<&Group> for GroupSummary {
    fn from(group: &Group) -> Self {
        let account = group.account();
        Self {
            scenario: group.scenario.clone(),
            variant: group.variant.clone(),
            expected: group.expected.clone(),
            found: group.found,
            verdicts: group.verdicts,
            unknown: group.unknown(),
            seeds: group.seeds,
            share: group.share(),
            as_expected: account.conclusion() == Conclusion::Pass,
            account,
            foreign: group.foreign.clone(),
            pooled: group.pooled,
            objectives: group.objectives(),
            reasons: group.reasons(),
            notes: group.notes(),
        }
    }
}
