//! Metrics must not be worse than the baseline by more than a ratio and a floor.

use std::collections::BTreeMap;

use wrack_history::duration;
use wrack_history::gate::{Class, Finding, Level, Measured, Unit};
use wrack_history::setting::percent;
use wrack_scenario::{Policy, Tolerance};

use super::{Known, plain};
use crate::baseline::{Baseline, BaselineGroup};
use crate::corrected::{formerly, metric_of};
use crate::meaning::Meaning;
use crate::observed::{METRICS, Observed};

/// A figure of the baseline, and the one with the same definition now.
struct Pair<'a> {
    /// Today's name.
    name: String,
    before: &'a Measured,
    now: Option<&'a Measured>,
}

pub(super) fn compare(
    known: &Known<'_>,
    group: &Observed,
    baseline: &BaselineGroup,
) -> Vec<Finding> {
    let base = known.baseline.expect("the group is of the baseline");
    let (mut pairs, mut left_out) = (Vec::new(), BTreeMap::<&str, Vec<&str>>::new());
    for (old, before) in &baseline.metrics {
        match counterpart(base, baseline, group, old) {
            Ok(name) => pairs.push(Pair { now: group.metrics.get(&name), name, before }),
            Err(why) => left_out.entry(why).or_default().push(old),
        }
    }
    let left_out = left_out.into_iter().map(|(why, names)| {
        let text =
            format!("not compared, because {why}: {}; write the baseline again", names.join(", "));
        plain(Level::Warning, Class::Metric, "baseline", &text)
    });
    let compared = match baseline.has_runs_of(group) {
        true => pairs.iter().filter_map(|pair| judge(known, base, pair)).collect(),
        false => Vec::from_iter(side_by_side(&pairs)),
    };
    compared.into_iter().chain(left_out).collect()
}

/// Today's name of a figure of the baseline.
///
/// Errors: why nothing that is measured now is like it.
fn counterpart(
    base: &Baseline,
    baseline: &BaselineGroup,
    group: &Observed,
    name: &str,
) -> Result<String, &'static str> {
    if let Some(correction) = base.correction(name) {
        let kept = correction.kept(name).filter(|kept| group.metrics.contains_key(kept));
        return kept.ok_or("their definition was corrected after the baseline was written");
    }
    let is_declared = group.metrics.contains_key(name) || group.undecided.contains_key(name);
    let is_own = name != "pages" && METRICS.iter().any(|metric| metric.name == name);
    if !is_declared && !is_own && baseline.scenario_hash != group.scenario_hash {
        return Err("the scenario no longer has their objective");
    }
    let terms = |meaning: &Meaning| meaning.terms.get(metric_of(name)).cloned();
    match baseline.meaning.as_ref().is_none_or(|before| terms(before) == terms(&group.meaning)) {
        true => Ok(name.into()),
        false => Err("the scenario now measures them with other settings"),
    }
}

/// Old and new figures after a change of the scenario, one line each; `None` if all are the same.
fn side_by_side(pairs: &[Pair<'_>]) -> Option<Finding> {
    let change = |Pair { before, now, .. }: &Pair<'_>| match now {
        None => "no longer measured",
        Some(now) if now.number == before.number => "",
        Some(now) if (now.number > before.number) == before.higher_is_better => "better",
        Some(_) => "worse",
    };
    pairs.iter().find(|pair| !change(pair).is_empty())?;
    let cells = |pair: &Pair<'_>| {
        [pair.name.clone(), formatted(pair.before), pair.now.map_or("-".into(), formatted)]
    };
    let [a, b, c] =
        [0, 1, 2].map(|at| pairs.iter().map(|pair| cells(pair)[at].len()).max().unwrap_or(0));
    let mut text = "the scenario has changed since the baseline, and so have its figures; if they \
                    are acceptable, write the baseline again:"
        .to_owned();
    for pair in pairs {
        let [name, before, now] = cells(pair);
        text += format!("\n{name:a$}  was {before:b$}  is {now:c$}  {}", change(pair)).trim_end();
    }
    Some(plain(Level::Unknown, Class::Metric, "baseline", &text))
}

/// The tolerance of a figure. A metric that took over a definition has the tolerance of its old name, unless it has its own.
fn tolerance<'a>(policy: &'a Policy, name: &str) -> Option<&'a Tolerance> {
    let of = |metric: &str| policy.tolerances.iter().find(|one| one.metric == metric);
    of(metric_of(name)).or_else(|| of(formerly(name)?))
}

fn judge(known: &Known<'_>, base: &Baseline, pair: &Pair<'_>) -> Option<Finding> {
    let Pair { name, before, now } = pair;
    let tolerance = tolerance(known.policy, name);
    let unknown = |text: &str| Some(plain(Level::Unknown, Class::Metric, name, text));
    let Some(now) = now else {
        return unknown(&format!("was {} and is no longer measured", formatted(before)));
    };
    if now.unit != before.unit || now.higher_is_better != before.higher_is_better {
        return unknown("the baseline has another unit for this metric: write it again");
    }
    if base.seeds != known.seeds && tolerance.is_none() {
        return unknown(
            "the baseline has other seeds, so a comparison needs a tolerance in the policy",
        );
    }
    let (ratio, floor) = tolerance.map_or((0, 0), |one| (one.ratio_per_million, one.floor));
    let slack = u128::from(before.number) * u128::from(ratio) / 1_000_000 + u128::from(floor);
    let (old, new) = (u128::from(before.number), u128::from(now.number));
    let is_worse = match before.higher_is_better {
        true => new + slack < old,
        false => new > old + slack,
    };
    let is_better = if before.higher_is_better { new > old } else { new < old };
    let text = format!("was {}, is {}", formatted(before), formatted(now));
    if is_worse {
        let allowed = match tolerance {
            Some(_) => "worse than the policy tolerates",
            None => "worse, and the policy has no tolerance for it",
        };
        let text = format!("{text}: {allowed}");
        return Some(plain(Level::Regression, Class::Metric, name, &text));
    }
    let text = format!("{text}: better, write the baseline again to keep this level");
    (is_better && tolerance.is_none()).then(|| plain(Level::Note, Class::Metric, name, &text))
}

fn formatted(measured: &Measured) -> String {
    match measured.unit {
        Unit::Ns => duration::format(measured.number),
        Unit::PerMillion => percent(u32::try_from(measured.number).unwrap_or(u32::MAX)),
        Unit::Count => measured.number.to_string(),
    }
}
