//! The objectives of a run's scenario as OpenSLO documents, based on the exported metrics.
//!
//! Annotations whose names start with `wrack-` contain what OpenSLO cannot express, so that
//! `wrack_scenario::read_openslo` reads the same objectives back.
//! Source: OpenSLO v1.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use wrack_history::duration::{MINUTE, SECOND};
use wrack_history::setting::percent;
use wrack_history::{MetricId, Run};
use wrack_scenario::slo::PERIOD_DAYS;
use wrack_scenario::slo::selection::Selection;
use wrack_scenario::{Bound, Objective, Slices, objective_names};

use super::metric;
use crate::{plain, text};

/// Maximum length of a name or title in OpenSLO. A name is a DNS label.
const NAME_MAX: usize = 63;
/// The largest target that OpenSLO allows: it must be below 1.
const TARGET_MAX: f64 = 0.999_999;

/// The objectives of a scenario as OpenSLO documents in YAML, on the metrics of `openmetrics`.
pub fn documents(run: &Run, objectives: &[Objective]) -> String {
    let mut names = BTreeSet::new();
    let mut yaml = String::new();
    for (index, slo_name) in objective_names(objectives, false).iter().enumerate() {
        // The series have the names that the result has stored, also if an earlier release wrote it.
        let slo_name = run.slos.get(index).map_or(slo_name.as_str(), |slo| slo.name.as_str());
        let document = document(run, &objectives[index], slo_name, &mut names);
        yaml += "---\n";
        yaml += &serde_saphyr::to_string(&document).expect("a document is plain data");
    }
    yaml
}

/// `names` lists the names that earlier documents use.
fn document(
    run: &Run,
    objective: &Objective,
    slo_name: &str,
    names: &mut BTreeSet<String>,
) -> Value {
    let quantile = quantile(objective);
    let function = objective.function.as_deref();
    let period_days = match objective.budget {
        Some(budget) => budget.period_days.or(Some(PERIOD_DAYS)),
        None => objective.period_days,
    };
    let period = period_days.map(|days| format!("{days}d"));
    let named_period = period.as_deref().filter(|_| objective.metric == MetricId::BudgetSpent);
    let selection = objective.selection.to_string();
    let what = [Some(objective.metric.name()), function, quantile.as_deref(), named_period];
    let what = what.into_iter().flatten().chain(selection.split_whitespace()).collect::<Vec<_>>();
    let indicator_name = unique_name(&what.join("-"), names);
    let title = format!("{} {}", what.join(" "), objective.bound);
    let mut annotations = Map::new();
    annotations.insert("wrack-metric".into(), json!(objective.metric.name()));
    if let Some(function) = function {
        annotations.insert("wrack-function".into(), json!(function));
    }
    annotate_selection(&mut annotations, &objective.selection);
    if let Some(budget) = objective.budget {
        annotations.insert("wrack-objective".into(), json!(percent(budget.objective_per_million)));
    }
    if let Some(share) = objective.share_per_million {
        annotations.insert("wrack-share".into(), json!(percent(share)));
    }
    if let Some(ns) = objective.deadline_ns {
        annotations.insert("wrack-deadline".into(), json!(wrack_history::duration::format(ns)));
    }
    if matches!(objective.bound, Bound::AtMost(_)) {
        annotations.insert("wrack-unit".into(), json!("s"));
    }
    if objective.metric == MetricId::Availability && objective.bound == Bound::AtLeast(1_000_000) {
        annotations.insert("wrack-target".into(), json!("100%"));
    }
    let method = match objective.slices {
        None => "Occurrences",
        Some(Slices { good_per_million: Some(_), .. }) => "Timeslices",
        Some(Slices { good_per_million: None, .. }) => "RatioTimeslices",
    };
    let duration = period.clone().unwrap_or_else(|| window(run.phases.quiet_end_ns));
    json!({
        "apiVersion": "openslo/v1",
        "kind": "SLO",
        "metadata": {
            "name": name(&format!("{}-{indicator_name}", run.scenario)),
            "displayName": text::clip(&title, NAME_MAX - 1),
            "annotations": annotations,
        },
        "spec": {
            "description": run.hypothesis.chars().take(1_000).collect::<String>(),
            "service": name(&run.design),
            "indicator": {
                "metadata": { "name": indicator_name },
                "spec": indicator(run, objective, slo_name),
            },
            "timeWindow": [{ "duration": duration, "isRolling": true }],
            "budgetingMethod": method,
            "objectives": [bound(objective)],
        },
    })
}

/// `p99`, if the objective is a latency quantile.
fn quantile(objective: &Objective) -> Option<String> {
    let share = percent(objective.quantile_per_million);
    let is_time = matches!(objective.bound, Bound::AtMost(_))
        && !matches!(objective.metric, MetricId::DrainTime | MetricId::TimeToAlert);
    is_time.then(|| format!("p{}", share.trim_end_matches('%')))
}

fn annotate_selection(annotations: &mut Map<String, Value>, selection: &Selection) {
    if let Some(place) = &selection.place {
        annotations.insert(format!("wrack-{}", place.key()), json!(place.to_string()));
    }
    if let Some(region) = &selection.region {
        annotations.insert("wrack-region".into(), json!(region));
    }
    if !selection.clients.is_empty() {
        annotations.insert("wrack-clients".into(), json!(selection.clients.join(", ")));
    }
    if let Some(span) = &selection.span {
        annotations.insert(format!("wrack-{}", span.key()), json!(span.to_string()));
    }
    if let Some(ns) = selection.window_ns {
        annotations.insert("wrack-window".into(), json!(wrack_history::duration::format(ns)));
    }
}

/// Whether a query on the exported counters and histograms can select the same requests.
fn can_query(objective: &Objective) -> bool {
    objective.selection == Selection::default()
}

/// The minimum availability is a ratio of events; all other bounds are limits of a value.
fn bound(objective: &Objective) -> Value {
    let ratio = |per_million: u32| f64::from(per_million) / 1e6;
    let target = |per_million| ratio(per_million).min(TARGET_MAX);
    match objective.bound {
        Bound::AtLeast(share) if objective.metric != MetricId::Availability => {
            json!({ "op": "gte", "value": ratio(share), "target": TARGET_MAX })
        }
        Bound::AtLeast(share) => {
            let mut bound = json!({ "target": target(share) });
            if !can_query(objective) {
                bound = json!({ "op": "gte", "value": ratio(share), "target": TARGET_MAX });
            }
            if let Some(Slices { length_ns, good_per_million }) = objective.slices {
                bound["timeSliceWindow"] = window(length_ns).into();
                if let Some(share) = good_per_million {
                    bound["timeSliceTarget"] = ratio(share).into();
                }
            }
            bound
        }
        Bound::AtMost(ns) => {
            let quantile = target(objective.quantile_per_million);
            json!({ "op": "lte", "value": ns as f64 / SECOND as f64, "target": quantile })
        }
        Bound::AtMostShare(share) => {
            json!({ "op": "lte", "value": ratio(share), "target": TARGET_MAX })
        }
        Bound::AtLeastRate(rate) => json!({ "op": "gte", "value": rate, "target": TARGET_MAX }),
        Bound::AtMostCount(count) => {
            json!({ "op": "lte", "value": count, "target": TARGET_MAX })
        }
    }
}

fn indicator(run: &Run, objective: &Objective, slo_name: &str) -> Value {
    let source = |query: String| json!({ "metricSource": { "type": "Prometheus", "spec": { "query": query } } });
    let label = |name: &str, value: &str| format!("{name}=\"{}\"", plain::label(value));
    let chosen = [label("scenario", &run.scenario), label("variant", &run.variant)].join(",");
    let function = objective.function.as_ref();
    let function = function.map(|name| format!(",{}", label("function", name))).unwrap_or_default();
    match (objective.metric, objective.bound) {
        (MetricId::Availability, _) if can_query(objective) => {
            let of = |served: &str| {
                source(format!("sum({}_total{{{chosen}{function}{served}}})", metric::DUE.name))
            };
            let (good, total) = (of(",served=\"true\""), of(""));
            json!({ "ratioMetric": { "counter": true, "good": good, "total": total } })
        }
        (name @ (MetricId::Latency | MetricId::ServiceTime), _) if can_query(objective) => {
            let histogram =
                if name == MetricId::Latency { metric::DURATION } else { metric::SERVICE };
            let quantile = f64::from(objective.quantile_per_million) / 1e6;
            let buckets = format!("{}_bucket{{{chosen}{function}}}", histogram.name);
            let query = format!("histogram_quantile({quantile}, sum by (le) ({buckets}))");
            json!({ "thresholdMetric": source(query) })
        }
        _ => {
            let observed = metric::SLO_OBSERVED.name;
            json!({ "thresholdMetric": source(format!("{observed}{{{chosen},{}}}", label("slo", slo_name))) })
        }
    }
}

/// A duration in whole minutes, the shortest unit of OpenSLO.
fn window(ns: u64) -> String {
    format!("{}m", ns.div_ceil(MINUTE).max(1))
}

/// Converts a text to a valid name: lower-case letters, digits and hyphens. The end of a long text is kept,
/// because it names the metric.
fn name(text: &str) -> String {
    let letter = |letter: char| match letter.to_ascii_lowercase() {
        letter if letter.is_ascii_alphanumeric() => letter,
        _ => '-',
    };
    let name: String = text.chars().map(letter).collect();
    match name[name.len().saturating_sub(NAME_MAX)..].trim_matches('-') {
        "" => "unnamed".into(),
        name => name.into(),
    }
}

/// A name that is not taken yet: `availability`, then `availability-2`. An import would overwrite an SLO of the same name.
fn unique_name(text: &str, taken: &mut BTreeSet<String>) -> String {
    let mut unique = name(text);
    let mut number = 1;
    while !taken.insert(unique.clone()) {
        number += 1;
        unique = name(&format!("{text}-{number}"));
    }
    unique
}

#[cfg(test)]
mod tests {
    use super::name;

    #[test]
    fn a_name_is_one_that_openslo_allows() {
        assert_eq!(name("raft/leader isolated"), "raft-leader-isolated");
        assert_eq!(name("…"), "unnamed");
        assert_eq!(
            name(&format!("{}-p99.9", "x".repeat(400))),
            format!("{}-p99-9", "x".repeat(57))
        );
    }
}
