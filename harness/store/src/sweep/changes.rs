//! What has changed since an earlier sweep.
//!
//! Any change of a program gives other runs for the same seeds, so both sweeps count as random samples.

use wrack_history::sort::OrderBy;
use wrack_plain_text::text::{count, counted};
use wrack_reports::{SweepChange, SweepStatus};
use wrack_runs::pipeline::PlannedGroup;
use wrack_runs::tally::{Finding, Tally};

use super::Stored;
use super::findings::title;

/// A difference between the sweeps counts if chance gives it less often.
const CHANCE_MAX: f64 = 0.05;

/// A change for each finding of both sweeps, the most urgent first.
pub fn changes(sweep: &Stored, baseline: &Stored) -> Vec<SweepChange> {
    let mut changes = Vec::new();
    for now in groups(sweep) {
        let then = now.counterpart(baseline);
        changes.extend(now.changes(|finding| Some(present(finding, now, then))));
    }
    for then in groups(baseline) {
        let now = then.counterpart(sweep);
        changes.extend(then.changes(|finding| absent(finding, then, now)));
    }
    changes.order_by(|change| change.status);
    changes
}

/// The runs of one scenario and variant in one sweep.
#[derive(Clone, Copy)]
struct Group<'a> {
    sweep: &'a Stored,
    planned: &'a PlannedGroup,
    tally: &'a Tally,
}

fn groups(sweep: &Stored) -> impl Iterator<Item = Group<'_>> {
    let all = sweep.plan.groups.iter().zip(&sweep.tallies);
    all.map(move |(planned, tally)| Group { sweep, planned, tally })
}

/// A status, and the reason for it.
type Ruling = (SweepStatus, String);

impl<'a> Group<'a> {
    /// The same variant of the scenario in another sweep, or its only one if both sweeps have only one.
    fn counterpart(self, other: &'a Stored) -> Option<Self> {
        let is_kin = |group: &Self| group.planned.scenario == self.planned.scenario;
        let kin = |sweep| groups(sweep).filter(is_kin);
        let is_single = kin(self.sweep).count() == 1 && kin(other).count() == 1;
        kin(other).find(|group| is_single || group.planned.variant == self.planned.variant)
    }

    /// What comes with a finding has its own change only if its status differs.
    fn changes(self, rule: impl Fn(&Finding) -> Option<Ruling>) -> Vec<SweepChange> {
        let change = |finding: &Finding| {
            let (status, reason) = rule(finding)?;
            let (scenario, variant) = (self.planned.scenario.clone(), self.planned.variant.clone());
            Some(SweepChange { status, scenario, variant, title: title(finding), reason })
        };
        let mut changes = Vec::new();
        for finding in self.tally.sightings().findings() {
            let own = change(&finding);
            let status = own.as_ref().map(|own| own.status);
            changes.extend(own);
            let others = finding.with.iter().filter_map(change);
            changes.extend(others.filter(|other| Some(other.status) != status));
        }
        changes
    }

    fn share(self, seeds: u64) -> String {
        format!("{} of {}", count(seeds), counted(self.tally.judged(), "seeds"))
    }

    /// Why the absence of a finding of the other group from this one says little, if it does.
    fn doubt(self, finding: &Finding, other: Self) -> Option<String> {
        let (plan, other_plan) = (&self.sweep.plan, &other.sweep.plan);
        if self.planned.scenario_hash != other.planned.scenario_hash || !plan.runs_like(other_plan)
        {
            return Some("the sweeps differ in scenario or options".into());
        }
        if plan.is_guided() || other_plan.is_guided() {
            return Some("guided seeds are not a random sample".into());
        }
        let (found, seeds) = (finding.seeds.len() as u64, other.tally.judged());
        let is_chance = chance_of_absence(found, seeds, self.tally.judged()) >= CHANCE_MAX;
        is_chance.then(|| "there are too few seeds to tell".into())
    }
}

/// The ruling on a finding of the later sweep.
fn present(finding: &Finding, now: Group<'_>, then: Option<Group<'_>>) -> Ruling {
    let Some(then) = then else {
        return (
            SweepStatus::NotCompared,
            "the baseline did not run this scenario and variant".into(),
        );
    };
    let before = then.tally.sightings().seeds_with(finding);
    let shares = shares(then.share(before), now.share(finding.seeds.len() as u64));
    let is_ambiguous = finding.is_split && !then.tally.sightings().surely_has(finding);
    match then.doubt(finding, now) {
        _ if before > 0 && is_ambiguous => {
            let doubt = "those seeds also had the faults of another finding";
            (SweepStatus::Known, format!("{shares}; it may be new: {doubt}"))
        }
        _ if before > 0 => (SweepStatus::Known, shares),
        None => (SweepStatus::New, shares),
        Some(doubt) => (SweepStatus::New, format!("{shares}; it may be older: {doubt}")),
    }
}

/// The ruling on a finding of the baseline, unless the later sweep has it, too.
fn absent(finding: &Finding, then: Group<'_>, now: Option<Group<'_>>) -> Option<Ruling> {
    let Some(now) = now else {
        return Some((
            SweepStatus::NotCompared,
            "only the baseline ran this scenario and variant".into(),
        ));
    };
    let shares = shares(then.share(finding.seeds.len() as u64), now.share(0));
    match now.doubt(finding, then) {
        _ if now.tally.sightings().seeds_with(finding) > 0 => None,
        None => Some((SweepStatus::Gone, shares)),
        Some(doubt) => Some((SweepStatus::NotSeen, format!("{shares}; it may remain: {doubt}"))),
    }
}

fn shares(before: String, now: String) -> String {
    format!("in {now}, and in {before} of the baseline")
}

/// The probability that all `found` seeds fall among the `seeds` of one sweep, and none among the `others` of a second one, if both
/// fail equally often. Source: Fisher's exact test, one-sided.
fn chance_of_absence(found: u64, seeds: u64, others: u64) -> f64 {
    let seeds = seeds.max(found);
    (0..found).map(|drawn| (seeds - drawn) as f64 / (seeds + others - drawn) as f64).product()
}

#[cfg(test)]
mod tests {
    use super::chance_of_absence;

    #[test]
    fn a_rare_finding_needs_many_seeds_to_be_gone() {
        assert_eq!(chance_of_absence(1, 1_000, 1_000), 0.5);
        assert_eq!(chance_of_absence(1, 1_000, 19_000), 0.05);
        assert_eq!(chance_of_absence(4, 4, 0), 1.0);
        assert!((chance_of_absence(4, 4, 4) - 1.0 / 70.0).abs() < 1e-12);
    }
}
