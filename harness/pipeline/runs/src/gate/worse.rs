//! Where and how to look for the cause of a metric that has become worse.

use wrack_history::duration;
use wrack_history::gate::{ChangedValue, Measured, Unit};
use wrack_history::setting::percent;
use wrack_scenario::{Axis, Override, metric_of};

use crate::gate::baseline::BaselineGroup;
use crate::gate::figures::{CALL_ERRORS, CALL_LATENCY};
use crate::gate::observed::Observed;

/// The metrics that users feel, each with the keys of its SLO.
const OF_USERS: [(&str, &str); 3] = [
    ("ok-share", "metric = \"availability\""),
    ("latency-p99", "metric = \"latency\", quantile = \"p99\""),
    ("latency-p50", "metric = \"latency\", quantile = \"p50\""),
];

/// The imported settings that have other values than they had for the baseline.
pub(crate) fn changes(before: &BaselineGroup, now: &Observed) -> Vec<ChangedValue> {
    let changed = now.values.iter().filter_map(|value| {
        let before = match before.values.get(&value.owner) {
            Some(values) => values.get(&value.name)?,
            // An object that was added, unless the baseline is too old to know any.
            None if !before.values.is_empty() => &None,
            None => return None,
        };
        (*before != value.text).then(|| ChangedValue { now: value.clone(), before: before.clone() })
    });
    changed.collect()
}

/// The position of the seed in which a metric is worst.
pub fn worst_seed(name: &str, before: &BaselineGroup, now: &Observed) -> u64 {
    let higher_is_better = before.metrics.get(name).is_some_and(|it| it.higher_is_better);
    let samples =
        (0..).zip(now.samples(name)).filter_map(|(position, number)| Some((number?, position)));
    let worst = if higher_is_better { samples.min() } else { samples.max() };
    worst.map_or(0, |(_, position)| position)
}

/// Settings that each replace a scenario's SLOs by one which the baseline meets, and these results miss. The most telling is first.
pub fn slos(name: &str, before: &BaselineGroup, now: &Observed) -> Vec<Override> {
    let call = |metric: &str| name.strip_prefix(metric)?.strip_prefix(" of ");
    let own = match (call(CALL_ERRORS), call(CALL_LATENCY)) {
        (Some(call), _) => format!("metric = \"availability\", call = \"{call}\""),
        (_, Some(call)) => format!("metric = \"latency\", quantile = \"p50\", call = \"{call}\""),
        _ => format!("metric = \"{}\"", metric_of(name)),
    };
    let mut candidates = Vec::from_iter(OF_USERS.map(|(metric, keys)| (metric, keys.to_owned())));
    match candidates.iter().position(|(metric, _)| *metric == name) {
        Some(position) => candidates[..=position].rotate_right(1),
        None => candidates.insert(0, (name, own)),
    }
    let slo = |(metric, keys): (&str, String)| {
        let target = target(
            *before.metrics.get(metric)?,
            now.metrics.get(metric)?.number,
            metric_of(metric) == CALL_ERRORS,
        )?;
        format!("slo=[{{ {keys}, {target} }}]").parse::<Axis>().ok()?.values().first().cloned()
    };
    candidates.into_iter().filter_map(slo).collect()
}

/// A limit a quarter of the way from the old value to the new one, so that noise does not reach it; `None` unless that is worse.
fn target(before: Measured, now: u64, is_error_share: bool) -> Option<String> {
    let is_worse = if before.higher_is_better { now < before.number } else { now > before.number };
    let limit = before.number.midpoint(before.number.midpoint(now));
    let rounded = limit / 1_000 * 1_000;
    let limit = if before.unit == Unit::PerMillion && before.number.abs_diff(now) > 10_000 {
        rounded
    } else {
        limit
    };
    let key = if before.higher_is_better || is_error_share { "at_least" } else { "at_most" };
    let text = match before.unit {
        Unit::PerMillion if is_error_share => format!("\"{}\"", percent(1_000_000 - limit as u32)),
        Unit::PerMillion => format!("\"{}\"", percent(limit as u32)),
        Unit::Ns => {
            let step_ns = 10_u64.pow(limit.max(100).ilog10() - 2);
            format!("\"{}\"", duration::format(limit / step_ns * step_ns))
        }
        Unit::Count => limit.to_string(),
    };
    is_worse.then(|| format!("{key} = {text}"))
}
