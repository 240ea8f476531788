//! Writes `[[slo]]` and `[alert]`.

use std::borrow::Cow;

use wrack_history::duration::format as time;
use wrack_history::setting::{Setting, Settings, percent};

use super::values::{inline, list, quoted};
use super::{Lines, section};
use crate::scenario::Scenario;
use crate::scope::client_number;
use crate::sections::slo::has_quantile;
use crate::sections::slo::selection;
use crate::sections::{alert, slo};
use crate::slo::selection::{Selection, TimeSpan};
use crate::slo::{Alerting, Bound, Imported, Objective};

pub(crate) fn objective(objective: &Objective) -> String {
    let lines = Lines::array_table(&[slo::SECTION.name])
        .key(slo::METRIC.name, quoted(objective.metric.name()));
    let lines = lines.optional(selection::FUNCTION.name, objective.function.as_deref().map(quoted));
    let lines = selection(lines, &objective.selection);
    let target = objective.budget.map(|budget| quoted(&percent(budget.objective_per_million)));
    let lines = lines.optional(slo::OBJECTIVE.name, target);
    let lines =
        lines.optional(slo::PERIOD.name, objective.period_days.map(|days| format!("\"{days}d\"")));
    let (key, bound, quantile) = match objective.bound {
        Bound::AtLeast(share) => (slo::AT_LEAST.name, quoted(&percent(share)), false),
        Bound::AtMost(ns) => (slo::AT_MOST.name, quoted(&time(ns)), has_quantile(objective.metric)),
        Bound::AtMostShare(share) => (slo::AT_MOST.name, quoted(&percent(share)), false),
        Bound::AtMostCount(count) => (slo::AT_MOST.name, count.to_string(), false),
        Bound::AtLeastRate(rate) => (slo::AT_LEAST.name, format!("\"{rate}/s\""), false),
    };
    let quantile = quantile.then(|| {
        let share = percent(objective.quantile_per_million);
        quoted(&format!("p{}", share.trim_end_matches('%')))
    });
    let lines =
        lines.optional(slo::DEADLINE.name, objective.deadline_ns.map(|ns| quoted(&time(ns))));
    let lines =
        lines.optional(slo::SLICE.name, objective.slices.map(|one| quoted(&time(one.length_ns))));
    let good = objective.slices.and_then(|slices| slices.good_per_million);
    let lines = lines.optional(slo::GOOD_SLICE.name, good.map(|share| quoted(&percent(share))));
    let share = objective.share_per_million.map(|share| quoted(&percent(share)));
    let lines = lines.optional(slo::IMPORTED.name, objective.imported.as_ref().map(imported));
    lines.optional(slo::QUANTILE.name, quantile).key(key, bound).optional(slo::SHARE.name, share).0
}

fn imported(imported: &Imported) -> String {
    let mut entries = vec![(slo::NAME.name, quoted(&imported.name))];
    for (key, texts) in [
        (slo::SELECTORS.name, &imported.selectors),
        (slo::REGION_SELECTORS.name, &imported.region_selectors),
        (slo::UNSUPPORTED_SELECTORS.name, &imported.unsupported_selectors),
        (slo::SUCCESS_SELECTORS.name, &imported.success_selectors),
        (slo::ANNOTATED_SELECTORS.name, &imported.annotated_selectors),
    ] {
        if !texts.is_empty() {
            entries.push((key, list(texts.iter().map(|text| quoted(text)))));
        }
    }
    inline(&entries)
}

fn selection(lines: Lines, selection: &Selection) -> Lines {
    let mut lines = lines.optional(selection::REGION.name, selection.region.as_deref().map(quoted));
    if let Some(place) = &selection.place {
        lines = lines.key(place.key(), quoted(&place.to_string()));
    }
    if !selection.clients.is_empty() {
        lines = lines
            .key(selection::CLIENTS.name, list(selection.clients.iter().map(|name| quoted(name))));
    }
    if let Some(span) = &selection.span {
        lines = lines.key(span.key(), quoted(&span.to_string()));
    }
    lines.optional(selection::WINDOW.name, selection.window_ns.map(|ns| quoted(&time(ns))))
}

/// The scenario without the SLOs that the reader would reject, because shrinking or a swarm has removed what they select.
pub(super) fn without_dangling(scenario: &Scenario) -> Cow<'_, Scenario> {
    let end_ns = scenario.phases.faults_ns.saturating_add(scenario.phases.quiet_ns);
    let is_intact = |slo: &Objective| {
        let Selection { clients, span, window_ns, .. } = &slo.selection;
        let faults = span.as_ref().and_then(TimeSpan::faults);
        faults.is_none_or(|faults| scenario.swarm.is_some() || faults.occur_in(&scenario.faults))
            && span.as_ref().is_none_or(|span| span.starts_before(end_ns))
            && window_ns.is_none_or(|ns| ns <= end_ns)
            && clients.iter().all(|name| client_number(name) <= Some(scenario.workload.clients))
    };
    if scenario.slos.iter().all(is_intact) {
        return Cow::Borrowed(scenario);
    }
    let mut scenario = scenario.clone();
    scenario.slos.retain(is_intact);
    let names = scenario.objective_names();
    for variant in &mut scenario.variants {
        variant.misses.retain(|name| names.contains(name));
    }
    Cow::Owned(scenario)
}

pub(super) fn alert(alert: &Alerting) -> String {
    let mut settings = Settings::default()
        .with(alert::OBJECTIVE.name, Setting::PerMillion(alert.objective_per_million))
        .with(alert::BASELINE_ERRORS.name, Setting::PerMillion(alert.baseline_errors_per_million))
        .with(alert::EVENTS.name, Setting::Integer(alert.events_min as i64));
    if let Some(days) = alert.period_days {
        settings = settings.with(alert::PERIOD.name, Setting::Choice(format!("{days}d").into()));
    }
    section(alert::SECTION, &settings)
}
