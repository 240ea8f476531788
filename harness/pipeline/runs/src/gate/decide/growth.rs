//! Whether a finding of the baseline has grown: more seeds show it, each of them has many more violations, or it reaches further.

use wrack_history::gate::{Measured, Unit};
use wrack_plain_text::text::{count, counted, first_few, list};

use super::Known;
use crate::gate::baseline::BaselineGroup;
use crate::gate::noise::{Change, Frequency, Samples, chance_of_as_many, median};
use crate::gate::observed::Observed;

/// The significance level that all findings of a baseline share. Fisher's test is conservative, and fails less often.
const FALSE_ALARMS: f64 = 0.02;

/// A review's finding has grown if the share of bad requests anywhere has risen by this much, in millionths.
const WIDER: u64 = 300_000;

/// How a finding differs from the baseline.
pub(super) struct Growth {
    /// Whether it is worse than chance explains.
    pub is_real: bool,
    /// `was 4 of 20 seeds, now 20 of 20`.
    pub text: String,
}

/// A finding now, and its names in the baseline. A wildcard in the policy can make several of those match.
pub(super) struct Recurrence<'a> {
    pub group: &'a Observed,
    pub name: &'a str,
    /// The number of seeds that show it now.
    pub seeds: u64,
    pub baseline: &'a BaselineGroup,
    pub former_names: &'a [&'a String],
}

impl Recurrence<'_> {
    /// `None` if it is new, or has not changed.
    pub fn growth(&self, known: &Known<'_>) -> Option<Growth> {
        let Self { group, name, seeds, baseline, former_names } = *self;
        if let Some(growth) = self.reach() {
            return Some(growth);
        }
        let of_former_names = || former_names.iter().map(|old| baseline.findings[*old]).sum();
        let seeds_before = baseline.findings.get(name).copied().unwrap_or_else(of_former_names);
        let seeds_before = seeds_before.min(baseline.seeds);
        if seeds_before == 0 {
            return None;
        }
        let findings: usize = known.baseline?.groups.iter().map(|one| one.findings.len()).sum();
        let chance = chance_of_as_many(
            Frequency { hits: seeds_before, seeds: baseline.seeds },
            Frequency { hits: seeds.min(group.seeds), seeds: group.seeds },
        );
        let mut is_real = chance < FALSE_ALARMS / findings as f64;
        let mut text = format!(
            "was {} of {}, now {} of {}",
            count(seeds_before),
            counted(baseline.seeds, "seeds"),
            count(seeds),
            count(group.seeds)
        );
        match self.damage(findings) {
            Some(damage) => {
                is_real |= damage.is_real;
                text += &format!("; {}", damage.text);
            }
            None if (seeds_before, baseline.seeds) == (seeds, group.seeds) => return None,
            None => {}
        }
        // A guided search prefers the seeds that fail.
        Some(Growth { is_real: is_real && !group.is_guided, text })
    }

    /// `None` unless it is a finding of a review, and reaches much further than before. A wildcard in the policy does not make
    /// a review's new finding a known one.
    fn reach(&self) -> Option<Growth> {
        let before = self.baseline.extents.get(self.name);
        let share_before =
            |name: &String| before.and_then(|all| all.get(name)).copied().unwrap_or(0);
        let now = &self.group.seen.get(self.name)?.extent;
        let is_new = before.is_none();
        let wider =
            now.iter().filter(|(name, share)| is_new || **share >= share_before(name) + WIDER);
        let names = first_few(wider.map(|(name, _)| name.clone()), 4);
        let is_known = !self.former_names.is_empty();
        (is_known && !names.is_empty()).then(|| Growth {
            is_real: true,
            text: format!("worse than in the baseline for {}", list(&names)),
        })
    }

    /// `None` unless the median failing seed has at least twice as many violations.
    fn damage(&self, findings: usize) -> Option<Growth> {
        let samples = |all: &[u64]| Vec::from_iter(all.iter().copied().map(Some));
        let before = &samples(self.baseline.violations.get(self.name)?);
        let now = &samples(&self.group.seen.get(self.name)?.violations);
        let median_before = median(before)?;
        let median_now = median(now)?;
        if median_now < median_before.saturating_mul(2) {
            return None;
        }
        let example = Measured { number: 0, unit: Unit::Count, higher_is_better: false, events: 1 };
        let samples =
            Samples { before, now, are_paired: false, is_clustered: false, step_ns: 0, example };
        let text = format!(
            "a typical failing seed had {}, now {}",
            counted(median_before, "violations"),
            count(median_now)
        );
        Some(Growth { is_real: samples.change(2 * findings) == Change::Worse, text })
    }
}
