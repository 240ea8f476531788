//! A figure must not be worse than in the baseline: beyond the policy's tolerance, or else beyond the spread of its seeds.

use std::collections::BTreeMap;

use wrack_history::duration;
use wrack_history::gate::{Class, Finding, Level, Measured, Unit};
use wrack_history::setting::{percent_beside, rounded_percent};
use wrack_scenario::{Policy, Tolerance, metric_of};

use super::{Known, plain};
use crate::baseline::BaselineGroup;
use crate::figures::METRICS;
use crate::noise::{Change, Samples};
use crate::observed::Observed;

/// A metric that has the earlier definition of another one, and that one.
const FORMERLY: [(&str, &str); 5] = [
    ("failover-time", "recovery"),
    ("invoked-ok-share", "ok-share"),
    ("service-time", "latency"),
    ("service-time-p50", "latency-p50"),
    ("service-time-p99", "latency-p99"),
];

/// With fewer seeds, even a large regression can look like chance.
const SEEDS_MIN: u64 = 3;

const BETTER: &str = "an improvement; update the baseline to lock it in";

/// A group, and the same group of the baseline.
pub(super) struct Comparison<'a> {
    pub known: &'a Known<'a>,
    pub group: &'a Observed,
    pub baseline: &'a BaselineGroup,
}

/// A figure of the baseline, and the same figure now.
struct Pair<'a> {
    name: &'a str,
    before: &'a Measured,
    now: Option<&'a Measured>,
}

impl Comparison<'_> {
    pub fn findings(&self) -> Vec<Finding> {
        let all = self.baseline.metrics.iter();
        let all =
            all.map(|(name, before)| Pair { name, before, now: self.group.metrics.get(name) });
        if self.known.is_upgraded() {
            let head = "these metrics changed by 10% or more, possibly because Wrack was upgraded";
            return Vec::from_iter(side_by_side(
                Level::Note,
                head,
                &Vec::from_iter(all.filter(Pair::differs_much)),
            ));
        }
        if self.baseline.metrics.is_empty() {
            return Vec::new();
        }
        if self.group.lacks_metrics {
            let text = "the sweep has no metrics to compare with the baseline: sweep again with this version \
                        of Wrack, without --guided or --stop-early";
            return vec![plain(Level::Unknown, Class::Metric, "baseline", text)];
        }
        let (mut pairs, mut left_out) = (Vec::new(), BTreeMap::<&str, Vec<&str>>::new());
        for pair in all {
            match self.obstacle(pair.name) {
                None => pairs.push(pair),
                Some(why) => left_out.entry(why).or_default().push(pair.name),
            }
        }
        let mut findings = Vec::from_iter(pairs.iter().filter_map(|pair| self.judge(pair)));
        let seeds_min = SEEDS_MIN.min(self.baseline.seeds);
        if self.group.seeds < seeds_min && !self.group.pins_seed {
            let text = format!(
                "too few seeds to compare metrics with the baseline: run at least {seeds_min}"
            );
            findings.push(plain(Level::Unknown, Class::Metric, "baseline", &text));
        }
        if !self.baseline.has_runs_of(self.group) {
            let head = "the scenario has changed since the baseline, and so have its metrics; if they are acceptable, \
                        write the baseline again";
            findings.extend(side_by_side(Level::Warning, head, &pairs));
        }
        findings.extend(left_out.into_iter().map(|(why, names)| {
            let text = format!(
                "not compared, because {why}: {}; write the baseline again",
                names.join(", ")
            );
            plain(Level::Warning, Class::Metric, "baseline", &text)
        }));
        findings
    }

    /// Why nothing that is measured now is like this figure of the baseline.
    fn obstacle(&self, name: &str) -> Option<&'static str> {
        let Self { group, baseline, .. } = self;
        let is_declared = group.metrics.contains_key(name) || group.undecided.contains_key(name);
        let is_own = name != "pages" && METRICS.iter().any(|metric| metric.name == name);
        if !is_declared && !is_own && baseline.scenario_hash != group.scenario_hash {
            return Some("the scenario no longer has their SLO");
        }
        let are_alike = baseline.meaning.as_ref()?.terms_of(name) == group.meaning.terms_of(name);
        (!are_alike).then_some("the scenario now measures them with other settings")
    }

    fn judge(&self, pair: &Pair<'_>) -> Option<Finding> {
        let Pair { name, before, now } = *pair;
        let unknown = |text: &str| Some(plain(Level::Unknown, Class::Metric, name, text));
        let Some(now) = now else {
            return unknown(&format!("was {} and is no longer measured", formatted(before)));
        };
        if now.unit != before.unit || now.higher_is_better != before.higher_is_better {
            return unknown("the baseline has another unit for this metric: write it again");
        }
        let has_same_runs = !self.group.may_differ && self.baseline.traces == self.group.traces;
        let (level, why) = match (tolerance(self.known.policy, name), pair.loss()?) {
            (Some(tolerance), loss) if loss <= slack(tolerance, before) => return None,
            (Some(_), _) => (Level::Regression, "worse than the policy tolerates".into()),
            (None, _) if !has_same_runs => self.against_noise(name)?,
            (None, 0) => return None,
            (None, ..0) => (Level::Note, BETTER.into()),
            (None, _) => {
                (Level::Regression, "worse, and the policy has no tolerance for it".into())
            }
        };
        let [before, now] = pair.words();
        let text = format!("was {before}, now {now}: {why}");
        Some(plain(level, Class::Metric, name, &text))
    }

    fn against_noise(&self, name: &str) -> Option<(Level, String)> {
        let (Self { known, group, baseline }, whole) = (self, self.known.baseline?);
        let Some(before) = baseline.by_seed.get(name) else {
            return Some((
                Level::Unknown,
                "the baseline has no per-seed values: write it again".into(),
            ));
        };
        let example = *group.by_seed.iter().find_map(|seed| seed.get(name))?;
        let (now, are_paired) = (&group.samples(name), whole.seeds.0 == known.seeds.0);
        let figures = whole.groups.iter().map(|group| group.metrics.len()).sum();
        // Faults hardly move the median of the operations that succeed.
        let is_clustered = group.has_swarm && name != "service-time-p50";
        let samples = Samples { before, now, are_paired, is_clustered, example };
        let lacks_seeds = group.seeds < baseline.seeds || baseline.seeds < SEEDS_MIN;
        let (level, why) = match samples.change(figures) {
            Change::Noise => return None,
            Change::Better => return Some((Level::Note, BETTER.into())),
            Change::PerhapsWorse if before.len() + now.len() == 2 => {
                let level = if group.pins_seed { Level::Warning } else { Level::Unknown };
                let why = "one seed cannot tell a regression from chance; run more seeds, or set a tolerance in the policy";
                return Some((level, why.into()));
            }
            Change::PerhapsWorse if lacks_seeds => (
                Level::Unknown,
                "too few seeds to tell a regression from chance; use 3 or more, and as many as in the baseline",
            ),
            Change::PerhapsWorse => (Level::Note, "this may be noise; run more seeds to find out"),
            Change::Worse => (Level::Regression, "worse than seed-to-seed noise explains"),
        };
        Some((
            level,
            format!(
                "{why} (per seed: was {}, now {})",
                range(before, example),
                range(now, example)
            ),
        ))
    }
}

impl Pair<'_> {
    /// By how much it is worse; negative if it is better.
    fn loss(&self) -> Option<i128> {
        let rise = i128::from(self.now?.number) - i128::from(self.before.number);
        Some(if self.before.higher_is_better { -rise } else { rise })
    }

    /// The old and the new figure. Values that differ never look the same.
    fn words(&self) -> [String; 2] {
        let words = [formatted(self.before), self.now.map_or("-".into(), formatted)];
        let Some(now) = self.now.filter(|_| words[0] == words[1] && self.loss() != Some(0)) else {
            return words;
        };
        let numbers = [self.before.number, now.number];
        match now.unit {
            Unit::Ns => numbers.map(|ns| duration::beside(ns, ns)),
            Unit::PerMillion => numbers.map(|share| percent_beside(share, share)),
            Unit::Count => words,
        }
    }

    fn differs_much(&self) -> bool {
        self.loss()
            .is_some_and(|loss| loss != 0 && loss.abs() * 10 >= i128::from(self.before.number))
    }
}

/// Old and new figures, one line each; `None` if all are the same.
fn side_by_side(level: Level, head: &str, pairs: &[Pair<'_>]) -> Option<Finding> {
    pairs.iter().find(|pair| pair.loss() != Some(0))?;
    let cells = |pair: &Pair<'_>| {
        let [before, now] = pair.words();
        [pair.name.to_owned(), before, now]
    };
    let [a, b, c] =
        [0, 1, 2].map(|at| pairs.iter().map(|pair| cells(pair)[at].len()).max().unwrap_or(0));
    let mut text = format!("{head}:");
    for pair in pairs {
        let [name, before, now] = cells(pair);
        let change = match pair.loss() {
            None => "no longer measured",
            Some(0) => "",
            Some(..0) => "better",
            Some(_) => "worse",
        };
        text += format!("\n{name:a$}  was {before:b$}  now {now:c$}  {change}").trim_end();
    }
    Some(plain(level, Class::Metric, "baseline", &text))
}

/// The tolerance of a figure. A metric that took over a definition has the tolerance of its old name, unless it has its own.
fn tolerance<'a>(policy: &'a Policy, name: &str) -> Option<&'a Tolerance> {
    let of = |metric: &str| policy.tolerances.iter().find(|one| one.metric == metric);
    let metric = metric_of(name);
    of(metric).or_else(|| of(FORMERLY.iter().find(|(now, _)| *now == metric)?.1))
}

fn slack(tolerance: &Tolerance, before: &Measured) -> i128 {
    i128::from(before.number) * i128::from(tolerance.ratio_per_million) / 1_000_000
        + i128::from(tolerance.floor)
}

/// `12 ms to 14 ms`.
fn range(samples: &[Option<u64>], like: Measured) -> String {
    let ends = [samples.iter().flatten().min(), samples.iter().flatten().max()];
    let mut ends = Vec::from_iter(
        ends.into_iter().flatten().map(|&number| formatted(&Measured { number, ..like })),
    );
    ends.dedup();
    ends.join(" to ")
}

fn formatted(measured: &Measured) -> String {
    match measured.unit {
        Unit::Ns => duration::short(measured.number),
        Unit::PerMillion => rounded_percent(measured.number),
        Unit::Count => measured.number.to_string(),
    }
}
