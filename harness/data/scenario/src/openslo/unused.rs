//! Finds the settings of an OpenSLO file that have no effect on its objectives. Those that were meant to have one are mistakes.

use serde_json::Value;

use wrack_history::MetricId;

use super::documents::parse;
use super::selector::{Selector, Subject, selectors, texts};
use crate::parse_error::ParseError;
use crate::slo::{Bound, Objective, PERIODS};
use crate::suggestion::nearest;

/// The keys of an SLO or its objectives for which Wrack would use a default if they were misspelt.
const WITH_DEFAULTS: &[&str] = &["budgetingMethod", "target", "targetPercent", "timeWindow"];

/// The unused settings of one document.
struct Unused {
    kind: String,
    name: String,
    /// The paths of the settings; `None` if nothing in the document is used.
    paths: Option<Vec<String>>,
    is_about_a_budget: bool,
}

/// One line for each document with unused settings. `objectives` are those that were read from
/// `text`.
pub fn unused(text: &str, objectives: &[Objective]) -> Vec<String> {
    let line = |Unused { kind, name, paths, .. }| match paths {
        Some(paths) => format!("of the SLO `{name}`: {}", paths.join(", ")),
        None => format!("the {kind} `{name}`, which has no objectives"),
    };
    of_documents(text, objectives).into_iter().map(line).collect()
}

/// The unused settings that could have changed a verdict.
pub(super) fn mistakes(text: &str, objectives: &[Objective]) -> Vec<ParseError> {
    let mut mistakes = Vec::new();
    for Unused { kind, name, paths, is_about_a_budget } in of_documents(text, objectives) {
        let start = text.find(&name).unwrap_or(0);
        let Some(paths) = paths else {
            if kind == "SLO" {
                let title = format!("the SLO `{name}` has no objectives");
                let label = "add `spec.objectives`, or remove this SLO";
                mistakes.push(ParseError::new(start..start + name.len(), title, label));
            }
            continue;
        };
        for path in &paths {
            let key = path.rsplit('.').next().unwrap_or_default();
            let is_in_spec = path.starts_with("spec.") && !key.starts_with("timeSlice");
            let meant = nearest(key, WITH_DEFAULTS).filter(|meant| is_in_spec && *meant != key);
            let label = match (key, meant) {
                ("timeWindow" | "timeWindows", _) if is_about_a_budget => {
                    format!("an error budget has one of the periods {}", PERIODS.join(", "))
                }
                ("timeWindows", _) => continue,
                (_, Some(meant)) => format!("did you mean `{meant}`?"),
                _ if path.starts_with("metadata.annotations.wrack-") => {
                    "it does not apply to this metric: remove it".into()
                }
                _ => continue,
            };
            let at = text[start..].find(key).map(|at| start + at).or_else(|| text.find(key));
            let span = at.map_or(0..0, |at| at..at + key.len());
            let title = format!("Wrack cannot use `{key}` of the SLO `{name}`");
            mistakes.push(ParseError::new(span, title, label));
        }
    }
    mistakes
}

fn of_documents(text: &str, objectives: &[Objective]) -> Vec<Unused> {
    let documents = parse::<Value>(text).unwrap_or_default();
    let mut objectives = objectives.iter();
    let of_document = |document: &Value| {
        let word = |pointer| document.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        let (kind, name) = (word("/kind"), word("/metadata/name"));
        let mut unused =
            Unused { kind: kind.into(), name: name.into(), paths: None, is_about_a_budget: false };
        let targets = document["spec"]["objectives"].as_array().filter(|_| kind == "SLO");
        let Some(targets) = targets.filter(|targets| !targets.is_empty()) else {
            let is_used = kind == "SLI" && documents.iter().any(|slo| refers_to(slo, name));
            return (!is_used).then_some(unused);
        };
        let mut used =
            ["apiVersion", "kind", "metadata.name", "spec.budgetingMethod", "spec.indicator"]
                .map(String::from)
                .to_vec();
        let slis = documents.iter().filter(|sli| {
            sli["kind"] == "SLI"
                && sli["metadata"]["name"].as_str().is_some_and(|sli| refers_to(document, sli))
        });
        let mut labels = Vec::from_iter(slis.clone().chain([document]).flat_map(in_indicators));
        labels.retain(|selector| !matches!(selector.subject, Subject::Outcome(_)));
        if slis.count() > 0 {
            used.push("spec.indicatorRef".into());
        }
        for (position, (target, objective)) in targets.iter().zip(&mut objectives).enumerate() {
            // The labels of an SLO that Wrack has exported repeat its annotations.
            if objective.imported.is_none() {
                labels.clear();
            }
            unused.is_about_a_budget |= objective.metric == MetricId::BudgetSpent;
            if objective.period_days.is_some() {
                used.extend(["spec.timeWindow", "spec.timeWindows"].map(String::from));
            }
            used.extend(
                annotations(document, objective).map(|name| format!("metadata.annotations.{name}")),
            );
            used.extend(
                keys(target, objective).map(|key| format!("spec.objectives.{position}.{key}")),
            );
        }
        let mut paths = Vec::new();
        collect(document, "", &used, &mut paths);
        if !labels.is_empty() {
            paths.push(format!("the selectors {}", texts(&labels).join(", ")));
        }
        (!paths.is_empty()).then_some(Unused { paths: Some(paths), ..unused })
    };
    documents.iter().filter_map(of_document).collect()
}

/// The selectors of all indicators in a document.
fn in_indicators(value: &Value) -> Vec<Selector> {
    let of_entry = |(key, inner): (&String, &Value)| match key.as_str() {
        "ratioMetric" | "ratioMetrics" | "thresholdMetric" => selectors(inner),
        _ => in_indicators(inner),
    };
    let items = value.as_array().into_iter().flatten().flat_map(in_indicators);
    value.as_object().into_iter().flatten().flat_map(of_entry).chain(items).collect()
}

fn refers_to(slo: &Value, sli: &str) -> bool {
    let targets = slo["spec"]["objectives"].as_array().into_iter().flatten();
    targets.chain([&slo["spec"]]).any(|one| one["indicatorRef"] == sli)
}

fn annotations(document: &Value, objective: &Objective) -> impl Iterator<Item = &'static str> {
    let has_value = document["spec"]["objectives"][0].get("value").is_some();
    let is_duration = matches!(objective.bound, Bound::AtMost(_));
    let all = [
        ("wrack-metric", true),
        ("wrack-function", true),
        ("wrack-ignore-labels", true),
        ("wrack-region", true),
        ("wrack-service", true),
        ("wrack-call", true),
        ("wrack-clients", true),
        ("wrack-during", true),
        ("wrack-after", true),
        ("wrack-window", true),
        ("wrack-objective", true),
        ("wrack-share", true),
        ("wrack-deadline", objective.deadline_ns.is_some()),
        ("wrack-unit", is_duration),
        ("wrack-target", is_duration || !has_value),
    ];
    all.into_iter().filter_map(|(name, is_used)| is_used.then_some(name))
}

fn keys(target: &Value, objective: &Objective) -> impl Iterator<Item = &'static str> {
    // A query can have its own quantile, and a ratio needs no `value`.
    let share = match objective.bound {
        Bound::AtLeast(share) => Some(share),
        Bound::AtMost(_) => Some(objective.quantile_per_million),
        _ => None,
    };
    let is_share = |key: &str, scale: f64| {
        target[key].as_f64().is_some_and(|given| Some((given * scale).round() as u32) == share)
    };
    let is_least = matches!(objective.bound, Bound::AtLeast(_));
    let all = [
        ("indicator", true),
        ("indicatorRef", true),
        ("ratioMetrics", true),
        ("op", !is_least),
        ("value", !is_least || is_share("value", 1e6)),
        ("target", is_share("target", 1e6)),
        ("targetPercent", is_share("targetPercent", 1e4)),
        ("timeSliceWindow", objective.slices.is_some()),
        ("timeSliceTarget", objective.slices.is_some_and(|one| one.good_per_million.is_some())),
    ];
    all.into_iter().filter_map(|(key, is_used)| is_used.then_some(key))
}

/// Adds the shortest paths below which nothing is used. `prefix` is empty or ends with a dot.
fn collect(value: &Value, prefix: &str, used: &[String], paths: &mut Vec<String>) {
    let entries = value.as_object().into_iter().flatten().map(|(key, one)| (key.clone(), one));
    let items = value.as_array().into_iter().flatten().enumerate();
    for (key, inner) in entries.chain(items.map(|(position, one)| (position.to_string(), one))) {
        let (path, below) = (format!("{prefix}{key}"), format!("{prefix}{key}."));
        if used.iter().any(|used| used.starts_with(&below)) {
            collect(inner, &below, used, paths);
        } else if !used.contains(&path) {
            paths.push(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::unused;
    use crate::openslo::read;
    use crate::testing::catalogue;

    #[test]
    fn settings_and_documents_without_effect_are_named() {
        let text = "\
apiVersion: openslo/v1
kind: SLO
metadata:
  name: quick
  annotations: { wrack-metric: latency, team: shop }
spec:
  alertPolicies: [page]
  objectives:
    - { op: lte, value: 2, displayName: quick, timeSliceWindow: 1m }
---
apiVersion: openslo/v1
kind: SLO
metadata: { name: up, annotations: { wrack-metric: availability } }
spec: { objectives: [{ target: 0.9 }] }
---
apiVersion: openslo/v1
kind: AlertPolicy
metadata: { name: page }
";
        let lines = unused(text, &read("slos.yaml", text, &catalogue()).unwrap());
        let [first, policy] = &lines[..] else { panic!("two lines: {lines:?}") };
        let mut paths: Vec<&str> =
            first.trim_start_matches("of the SLO `quick`: ").split(", ").collect();
        paths.sort_unstable();
        let expected = [
            "metadata.annotations.team",
            "spec.alertPolicies",
            "spec.objectives.0.displayName",
            "spec.objectives.0.timeSliceWindow",
        ];
        assert_eq!(paths, expected);
        assert_eq!(policy, "the AlertPolicy `page`, which has no objectives");
    }
}
