//! A metric must not be worse than in the baseline: beyond the policy's tolerance, or else beyond the spread of its seeds.

mod calls;
mod summary;
mod values;

use std::collections::BTreeMap;

use wrack_history::account::{self, Entry, Subject};
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_history::gate::{Class, Finding, Level, Measured, Problem, Unit};
use wrack_plain_text::text::metric_name;
use wrack_scenario::{Policy, Tolerance, metric_of};

use self::summary::{Difference, Outcome};
use self::values::Values;
use super::{Known, about_baseline, plain};
use crate::gate::baseline::BaselineGroup;
use crate::gate::figures::{CALL_ERRORS, CALL_LATENCY, METRICS};
use crate::gate::noise::{Change, Samples, median};
use crate::gate::observed::Observed;
use crate::tally::PAIRED_SEEDS_MAX;

/// A metric that has the earlier definition of another one, and that one.
const FORMERLY: [(&str, &str); 5] = [
    ("failover-time", "recovery"),
    ("invoked-ok-share", "ok-share"),
    ("service-time", "latency"),
    ("service-time-p50", "latency-p50"),
    ("service-time-p99", "latency-p99"),
];

/// The lengths of outages. A seed has only a few outages, which can be long or short depending on what its faults hit.
const OUTAGES: [&str; 3] = ["dual-belief", "failover-time", "recovery"];
/// An outage is measured between requests, so smaller differences are chance.
const OUTAGE_STEP_NS: u64 = 10 * MILLISECOND;

/// With fewer seeds, even a large regression can look like chance.
const SEEDS_MIN: u64 = 3;
/// This many seeds are enough, even if the baseline has more. A sweep with a time limit never has the same number twice.
const SEEDS_ENOUGH: u64 = 20;

/// A group, and the same group of the baseline.
pub(super) struct Comparison<'a> {
    pub known: &'a Known<'a>,
    pub group: &'a Observed,
    pub baseline: &'a BaselineGroup,
}

impl<'a> Comparison<'a> {
    /// What has become worse, in one finding, and what could not be compared. `earlier` are the group's other findings.
    pub fn findings(&self, earlier: &[Finding]) -> Vec<Finding> {
        if self.baseline.metrics.is_empty() {
            return Vec::new();
        }
        if self.group.lacks_metrics {
            let text = "these runs have no metrics to compare with the baseline; if they are from a sweep, sweep again \
                        with this version of Wrack, without --guided or --stop-early";
            return vec![about_baseline(Level::Unknown, text)];
        }
        let mut differences = self.differences();
        differences.retain(|difference| !has_failed_slo(earlier, difference.values.name));
        let mut findings = Vec::from_iter(summary::worse(differences));
        if let Some(text) = self.too_few_seeds() {
            findings.push(plain(Level::Unknown, Class::Metric, "baseline", &text));
        }
        let has_failed = earlier.iter().chain(&findings).any(|one| one.level >= Level::Regression);
        if !has_failed && self.has_other_values_after_an_edit() {
            let text = "the scenario has changed since the baseline, and so have its metrics";
            findings.push(about_baseline(Level::Note, text));
        }
        findings.extend(self.not_compared());
        findings.extend(self.dead_calls());
        findings
    }

    /// What became of each metric of the baseline. A metric that no seed had occasion to measure has no entry.
    pub fn entries(&self) -> Vec<Entry> {
        self.baseline.metrics.keys().filter_map(|name| self.entry(name)).collect()
    }

    fn entry(&self, name: &'a str) -> Option<Entry> {
        let entry = |outcome| Entry::new(Subject::Metric, name, outcome);
        let not_tested = |why: &str| {
            Entry::not_tested(Subject::Metric, name, format!("{}: {why}", metric_name(name)))
        };
        if let Some((level, why)) = self.obstacle(name) {
            return (!level.passes()).then(|| not_tested(&format!("not compared, because {why}")));
        }
        let difference = self.judge(self.overall(name)?);
        Some(match difference.filter(|difference| !difference.outcome.level().passes()) {
            Some(difference) if difference.outcome.level() == Level::Regression => Entry {
                reason: Some(format!("{}: {}", metric_name(name), difference.words())),
                ..entry(account::Outcome::Broken)
            },
            Some(difference) => not_tested(&difference.words()),
            None => match self.too_few_seeds() {
                Some(why) => not_tested(&why),
                None => entry(account::Outcome::Held),
            },
        })
    }

    fn too_few_seeds(&self) -> Option<String> {
        let least = SEEDS_MIN.min(self.baseline.seeds);
        (self.group.seeds < least && !self.group.pins_seed).then(|| {
            format!("too few seeds to compare metrics with the baseline: run at least {least}")
        })
    }

    /// What has become better, unless anything in the group has become worse.
    pub fn improvement(&self) -> Option<Finding> {
        let Self { known, group, baseline } = self;
        let is_more_frequent = |(name, count): (String, u64)| {
            let before = baseline.findings.get(&name).copied().unwrap_or(0);
            count.saturating_mul(baseline.seeds) > before.saturating_mul(group.seeds)
        };
        if known.is_upgraded() || group.findings().into_iter().any(is_more_frequent) {
            return None;
        }
        // Failing is faster than working, so even a rise in errors that is tolerated or may be noise can explain a gain.
        let has_more_errors = |(name, now): (&String, &Measured)| match self.overall(name) {
            Some(values) => now.unit == Unit::PerMillion && values.loss() > 0,
            None => calls::is_error_share(name) && now.number > 0,
        };
        if group.metrics.iter().any(has_more_errors) {
            return None;
        }
        summary::better(self.differences())
    }

    fn differences(&self) -> Vec<Difference<'a>> {
        let names = self.baseline.metrics.keys().filter(|name| self.obstacle(name).is_none());
        names.filter_map(|name| self.judge(self.overall(name)?)).collect()
    }

    fn has_other_values_after_an_edit(&self) -> bool {
        let names = self.baseline.metrics.keys().filter(|name| self.obstacle(name).is_none());
        let mut all = names.filter_map(|name| self.overall(name));
        !self.baseline.has_runs_of(self.group) && all.any(|values| values.loss() != 0)
    }

    /// One finding for each reason.
    fn not_compared(&self) -> impl Iterator<Item = Finding> {
        let mut by_reason = BTreeMap::<_, Vec<String>>::new();
        for name in self.baseline.metrics.keys() {
            if let Some(obstacle) = self.obstacle(name) {
                by_reason.entry(obstacle).or_default().push(metric_name(name));
            }
        }
        by_reason.into_iter().map(|((level, why), names)| {
            let class = if level == Level::Note { Class::Metric } else { Class::Baseline };
            let text = format!("not compared, because {why}: {}", names.join(", "));
            plain(level, class, "baseline", &text)
        })
    }

    /// The calls that always fail, if the baseline does not show whether they used to work.
    fn dead_calls(&self) -> Option<Finding> {
        let new = self
            .group
            .metrics
            .iter()
            .filter(|(name, _)| !self.baseline.metrics.contains_key(*name));
        let dead = new.filter(|(name, now)| calls::is_dead(name, now));
        let names = Vec::from_iter(dead.map(|(name, _)| name.as_str()));
        let text = format!("at 100%, and not in the baseline: {}", names.join(", "));
        (!names.is_empty()).then(|| about_baseline(Level::Unknown, &text))
    }

    /// Why nothing that is measured now is like this metric of the baseline.
    fn obstacle(&self, name: &str) -> Option<(Level, &'static str)> {
        let Self { group, baseline, .. } = self;
        let now = group.metrics.get(name);
        if now.is_none() && self.is_optional(name) {
            return Some((Level::Note, "none of these seeds has data for them"));
        }
        let meaning = baseline.meaning.as_ref();
        let Some(now) = now else {
            return Some((Level::Unknown, "they are no longer measured"));
        };
        if meaning.is_some_and(|meaning| meaning.terms_of(name) != group.meaning.terms_of(name)) {
            return Some((Level::Unknown, "the scenario now measures them with other settings"));
        }
        let before = &baseline.metrics[name];
        let is_alike = now.unit == before.unit && now.higher_is_better == before.higher_is_better;
        (!is_alike).then_some((Level::Unknown, "the baseline has another unit for them"))
    }

    /// Whether runs can lack this metric although the scenario would still measure it.
    fn is_optional(&self, name: &str) -> bool {
        let Self { group, baseline, .. } = self;
        if group.undecided.contains_key(name) {
            return false;
        }
        // A call that never succeeds has no latency, and its errors are compared.
        if let Some(call) = name.strip_prefix(CALL_LATENCY)
            && group.metrics.contains_key(&format!("{CALL_ERRORS}{call}"))
        {
            return true;
        }
        let is_in_every_run = METRICS.iter().any(|metric| metric.name == name);
        let is_rare = baseline.by_seed.get(name).is_some_and(|seeds| seeds.contains(&None));
        self.is_varied() || !is_in_every_run && (group.has_swarm || is_rare)
    }

    /// The values that baseline and `gate.json` have for the group as a whole.
    fn overall(&self, name: &'a str) -> Option<Values<'a>> {
        Some(Values {
            name,
            before: *self.baseline.metrics.get(name)?,
            now: *self.group.metrics.get(name)?,
            is_lower_bound: self.group.lower_bounds.contains(name),
            scope: if is_pooled(name) || self.group.seeds == 1 { "" } else { " in the worst seed" },
        })
    }

    fn judge(&self, overall: Values<'a>) -> Option<Difference<'a>> {
        let name = overall.name;
        let tolerance = tolerance(self.known.policy, name);
        let has_same_runs = !self.group.may_differ && self.baseline.traces == self.group.traces;
        let clearest = self.clearest(overall);
        let (outcome, values) = match (tolerance, overall.loss()) {
            (Some(tolerance), loss) if loss > slack(tolerance, &overall.before) => {
                (Outcome::BeyondTolerance, overall)
            }
            (Some(_), _) if clearest.is_clearly_worse() => (Outcome::Tolerated, clearest),
            (Some(_), _) => return None,
            (None, _) if calls::is_of_calls(name) && !calls::matters(&overall) => return None,
            (None, 0) if has_same_runs => return None,
            (None, ..0) if has_same_runs => (Outcome::Better, overall),
            (None, _) if has_same_runs => (Outcome::WorseInSameRuns, overall),
            (None, _) if calls::has_died(&overall) => (Outcome::BeyondNoise, overall),
            // The first releases stored no values of single seeds, so the noise is unknown.
            (None, loss) if !self.baseline.by_seed.contains_key(name) => {
                if loss <= 0 {
                    return None;
                }
                (Outcome::AfterUpgrade, overall)
            }
            (None, loss) => match self.against_noise(name)? {
                Change::Worse => (self.beyond_noise(&clearest), clearest),
                Change::PerhapsWorse if clearest.loss() > 0 => (self.in_doubt(&clearest), clearest),
                _ if clearest.is_twice_as_bad() => (Outcome::PerhapsNoise, clearest),
                Change::Better if loss < 0 => (Outcome::Better, overall),
                Change::Better | Change::PerhapsWorse | Change::Noise => return None,
            },
        };
        let is_explicable = outcome.level() == Level::Regression && self.known.is_upgraded();
        let outcome = if is_explicable { Outcome::AfterUpgrade } else { outcome };
        // More messages are a cost and fewer can be a stalled relay, but users notice neither.
        let is_mere_count = name == "messages" && tolerance.is_none();
        let outcome = if is_mere_count { Outcome::MessageCount } else { outcome };
        let has_slo = !is_pooled(name) && !self.group.metrics_without_slo.contains(name);
        Some(Difference { outcome, has_slo, values })
    }

    fn against_noise(&self, name: &str) -> Option<Change> {
        let Self { known, group, baseline } = self;
        let whole = known.baseline?;
        let is_outage = OUTAGES.contains(&metric_of(name));
        // Faults hardly move the median of the operations that succeed.
        let is_clustered = group.has_swarm && name != "service-time-p50"
            || is_outage && group.metrics_without_slo.contains(name)
            // A fault with a random target hits a call in some seeds, and spares it in others.
            || group.has_faults && calls::is_of_calls(name);
        let samples = Samples {
            before: baseline.by_seed.get(name)?,
            now: &group.samples(name),
            are_paired: whole.seeds.0 == known.seeds.0,
            is_clustered,
            step_ns: if is_outage { OUTAGE_STEP_NS } else { MICROSECOND },
            example: *group.by_seed.iter().find_map(|seed| seed.get(name))?,
        };
        let is_of_calls = calls::is_of_calls(name);
        let names = whole.groups.iter().flat_map(|group| group.metrics.keys());
        let tests = names.filter(|other| calls::is_of_calls(other) == is_of_calls).count();
        Some(samples.change(if is_of_calls { tests * calls::STRICTNESS } else { tests }))
    }

    /// What it means if a metric is worse than the spread of its seeds explains. Machines differ by more than seeds do.
    fn beyond_noise(&self, values: &Values<'_>) -> Outcome {
        if !self.group.depends_on_machine {
            return Outcome::BeyondNoise;
        }
        if values.is_twice_as_bad() { Outcome::InRealTime } else { Outcome::PerhapsNoise }
    }

    /// Whether this is a regression whose run can be any of its variations, each with another load.
    fn is_varied(&self) -> bool {
        !self.group.notices.is_empty()
    }

    /// What it means if a metric is worse, but perhaps by chance.
    fn in_doubt(&self, values: &Values<'_>) -> Outcome {
        let Self { group, baseline, .. } = self;
        let is_coarse = group.pins_seed || group.depends_on_machine;
        if self.is_varied() || is_coarse && !values.is_twice_as_bad() {
            return Outcome::PerhapsNoise;
        }
        if group.pins_seed {
            return Outcome::PinnedSeed;
        }
        if group.seeds < baseline.seeds.min(SEEDS_ENOUGH) || baseline.seeds < SEEDS_MIN {
            return Outcome::TooFewSeeds;
        }
        Outcome::PerhapsNoise
    }

    /// The overall values, unless they understate what the median or the worst seed has lost.
    fn clearest(&self, overall: Values<'a>) -> Values<'a> {
        let name = overall.name;
        let Some(before) = self.baseline.by_seed.get(name) else { return overall };
        let now = &self.group.samples(name);
        let worst = |samples: &[Option<u64>]| {
            let numbers = samples.iter().flatten().copied();
            if overall.now.higher_is_better { numbers.min() } else { numbers.max() }
        };
        // Of very many seeds, only the first are known one by one.
        let has_all_seeds = self.baseline.seeds.max(self.group.seeds) <= PAIRED_SEEDS_MAX as u64;
        let (in_median, in_worst) = if has_all_seeds {
            (" in the median seed", " in the worst seed")
        } else {
            (" in the median of the first 10,000 seeds", " in the worst of the first 10,000 seeds")
        };
        let of_median = overall.with(median(before), median(now), in_median);
        let of_worst = overall.with(worst(before), worst(now), in_worst);
        // The worst of more seeds is worse even if nothing has changed.
        let has_more_seeds = now.len() > before.len();
        let mut clearest = overall;
        if has_more_seeds && !is_pooled(name) {
            clearest = of_median.unwrap_or(overall);
        }
        for other in of_median.into_iter().chain(of_worst.filter(|_| !has_more_seeds)) {
            let grade = |values: Values<'_>| {
                (values.is_twice_as_bad(), values.is_clearly_worse(), values.loss() > 0)
            };
            if grade(other) > grade(clearest) {
                clearest = other;
            }
        }
        clearest
    }
}

/// Whether the metric is measured over all seeds together. The others have the value of their worst seed.
fn is_pooled(name: &str) -> bool {
    METRICS.iter().any(|metric| metric.name == metric_of(name))
}

/// Whether a missed SLO on this metric already fails the gate.
fn has_failed_slo(findings: &[Finding], name: &str) -> bool {
    findings.iter().any(|finding| match Problem::named(&finding.name) {
        Problem::Objective(slo) => {
            finding.level == Level::Failure && metric_name(slo) == metric_name(name)
        }
        _ => false,
    })
}

/// The tolerance of a metric. A metric that took over a definition has the tolerance of its old name, unless it has its own.
fn tolerance<'a>(policy: &'a Policy, name: &str) -> Option<&'a Tolerance> {
    let of = |metric: &str| policy.tolerances.iter().find(|one| one.metric == metric);
    let metric = metric_of(name);
    of(metric).or_else(|| of(FORMERLY.iter().find(|(now, _)| *now == metric)?.1))
}

fn slack(tolerance: &Tolerance, before: &Measured) -> i128 {
    i128::from(before.number) * i128::from(tolerance.ratio_per_million) / 1_000_000
        + i128::from(tolerance.floor)
}
