//! Writes an action as a section `[[action]]`.

use wrack_history::action::{ActionKind, FIRST_ID, RATE};
use wrack_history::catalogue::defaults;
use wrack_history::condition::{Condition, LiveMetric, Threshold};
use wrack_history::setting::percent;
use wrack_history::{ScheduledFault, Setting};

use super::Lines;
use super::values::{decimal, duration, inline, quoted};
use crate::sections::action::{self, condition};
use crate::sections::timing::OCCURRENCE;

/// `position` is its place among the actions of the file.
pub(super) fn section(kind: ActionKind, action: &ScheduledFault, position: usize) -> String {
    let mut settings = action.fault.settings.clone();
    let rate =
        settings.integer(RATE).map(|rate| quoted(&format!("{}/s", decimal(rate.unsigned_abs()))));
    settings.0.remove(RATE);
    let mut timing = defaults(action::KEYS)
        .with(action::JITTER.name, Setting::Duration(action.jitter_ns))
        .with(action::WITHIN.name, Setting::Duration(action.within_ns))
        .with(action::OPTIONAL.name, Setting::Flag(action.min_effect == 0));
    if let Some(lasts_ns) = action.lasts_ns {
        timing = timing.with(action::FOR.name, Setting::Duration(lasts_ns));
    }
    let id = action.id.saturating_sub(FIRST_ID);
    Lines::array_table(&[action::SECTION.name])
        .key(action::KIND.name, quoted(kind.name()))
        .when(&action.when)
        .settings(&settings, &defaults(kind.info().parameters))
        .optional(RATE, rate)
        .settings(&timing, &defaults(action::KEYS))
        .optional(action::ID.name, (id as usize != position).then_some(id))
        .optional(OCCURRENCE.name, (action.occurrence > 0).then_some(action.occurrence))
        .0
}

/// Adds `when` and `cooldown`.
pub(super) fn with_condition(
    lines: Lines,
    condition: &Condition,
    delay_ns: u64,
    cooldown_ns: Option<u64>,
) -> Lines {
    let mut entries = match condition {
        Condition::Alert(name) => vec![(condition::ALERT.name, quoted(name))],
        Condition::Metric(threshold) => threshold_entries(threshold),
    };
    entries.extend((delay_ns > 0).then(|| (condition::AFTER.name, duration(delay_ns))));
    lines
        .key(condition::WHEN.name, inline(&entries))
        .optional(condition::COOLDOWN.name, cooldown_ns.map(duration))
}

fn threshold_entries(threshold: &Threshold) -> Vec<(&'static str, String)> {
    let Threshold { ref metric, is_above, limit, for_ns, window_ns } = *threshold;
    let mut entries = vec![(condition::METRIC.name, quoted(metric.name()))];
    entries.extend(metric.function().map(|name| (condition::FUNCTION.name, quoted(name))));
    entries.extend(metric.group().map(|group| (condition::NODE.name, quoted(&group.name))));
    if let LiveMetric::Latency { quantile_per_million, .. } = metric {
        let quantile = format!("p{}", percent(*quantile_per_million).trim_end_matches('%'));
        entries.push((condition::QUANTILE.name, quoted(&quantile)));
    }
    let limit = match metric {
        LiveMetric::Latency { .. } => duration(limit),
        LiveMetric::QueueLength(_) => limit.to_string(),
        _ => quoted(&percent(limit as u32)),
    };
    entries.push((if is_above { condition::ABOVE.name } else { condition::BELOW.name }, limit));
    entries.extend((for_ns > 0).then(|| (condition::FOR.name, duration(for_ns))));
    if window_ns != condition::WINDOW_NS {
        entries.push((condition::WINDOW.name, duration(window_ns)));
    }
    entries
}
