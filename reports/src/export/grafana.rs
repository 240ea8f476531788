//! A Grafana dashboard for the exported metrics.
//!
//! Its time range is that of the run, in virtual time that starts at the Unix epoch. Variables select the
//! Prometheus data source and the run.

use serde_json::{Value, json};
use wrack_history::Run;
use wrack_history::duration::SECOND;

use super::{metric, openmetrics};

/// Label selectors of every query.
const CHOSEN: &str = r#"scenario="$scenario",variant="$variant",seed="$seed""#;
/// The window of rates and of the last known value, in intervals between samples. A rate needs two samples.
const WINDOW: u64 = 4;

/// A Grafana dashboard in JSON for the metrics that `openmetrics` exports.
pub fn dashboard(run: &Run) -> String {
    let step_s = openmetrics::ticks(run).step_ns().div_ceil(SECOND);
    let mut panels = panels(&format!("{}s", WINDOW * step_s));
    panels.extend(gauges(step_s));
    for (number, panel) in panels.iter_mut().enumerate() {
        panel["id"] = json!(number + 1);
        panel["interval"] = json!(format!("{step_s}s"));
        panel["datasource"] = source();
        for target in panel["targets"].as_array_mut().expect("a panel has targets") {
            target["datasource"] = source();
        }
    }
    let dashboard = json!({
        "uid": format!("wrack-{}", run.trace_hash.get(..16).unwrap_or("run")),
        "title": format!("Wrack: {}", run.title),
        "description": format!("{} {}, seed {}. Times are virtual.", run.scenario, run.variant, run.whole_seed()),
        "tags": ["wrack"],
        "schemaVersion": 39,
        "version": 1,
        "editable": true,
        "timezone": "utc",
        "graphTooltip": 1,
        "time": { "from": moment(0), "to": moment(run.phases.end_ns) },
        "templating": { "list": variables(run) },
        "panels": panels,
    });
    format!("{dashboard:#}\n")
}

/// A virtual time as a timestamp after the Unix epoch. Runs are shorter than a month.
fn moment(ns: u64) -> String {
    let seconds = ns.div_ceil(SECOND);
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3_600 % 24, seconds / 60 % 60);
    let day = days.min(30) + 1;
    format!("1970-01-{day:02}T{hours:02}:{minutes:02}:{:02}.000Z", seconds % 60)
}

fn source() -> Value {
    json!({ "type": "prometheus", "uid": "${datasource}" })
}

fn variables(run: &Run) -> Vec<Value> {
    let info = format!("{}_info", metric::RUN.name);
    let chosen = |name: &str, of: String, value: &str| {
        let query = format!("label_values({info}{of}, {name})");
        json!({
            "name": name, "type": "query", "datasource": source(), "refresh": 2,
            "query": { "query": query, "refId": name }, "definition": query,
            "current": { "text": value, "value": value },
        })
    };
    vec![
        json!({ "name": "datasource", "type": "datasource", "query": "prometheus" }),
        chosen("scenario", String::new(), &run.scenario),
        chosen("variant", r#"{scenario="$scenario"}"#.into(), &run.variant),
        chosen(
            "seed",
            r#"{scenario="$scenario",variant="$variant"}"#.into(),
            &run.whole_seed().to_string(),
        ),
    ]
}

/// All panels. The grid of Grafana has 24 columns.
fn panels(window: &str) -> Vec<Value> {
    let duration = metric::DURATION.name;
    let quantile = |q: &str| {
        let rate = format!("rate({duration}_bucket{{{CHOSEN}}}[{window}])");
        format!("histogram_quantile({q}, sum by (le) ({rate}))")
    };
    // By default Prometheus ignores samples that are more than five minutes old, which those of a long run can be.
    let last = |name: String| format!("last_over_time({name}{{{CHOSEN}}}[{window}])");
    let of = |metric: &metric::Metric| last(metric.name.into());
    let total = |metric: &metric::Metric| last(format!("{}_total", metric.name));
    let rate_by = |label: &str, metric: &metric::Metric| {
        format!("sum by ({label}) (rate({}_total{{{CHOSEN}}}[{window}]))", metric.name)
    };
    let verdict = [(format!("{} == 1", of(&metric::VERDICT)), "{{wrack_verdict}}")];
    let objectives = [(of(&metric::SLO_MET), "{{slo}} {{objective}}")];
    let operations = [(rate_by("outcome", &metric::OPERATIONS), "{{outcome}}")];
    let latency = [(quantile("0.5"), "p50"), (quantile("0.95"), "p95"), (quantile("0.99"), "p99")];
    let due = [(rate_by("served", &metric::DUE), "{{served}}")];
    let anomalies = [(total(&metric::ANOMALIES), "{{code}}")];
    let faults = [(of(&metric::FAULT), "{{fault}} {{kind}} {{occurrence}}")];
    let roles = [(format!("{} == 1", of(&metric::NODE_ROLE)), "{{node}} {{role}}")];
    let [running, epochs] =
        [metric::NODE_UP, metric::NODE_EPOCH].map(|metric| [(of(&metric), "{{node}}")]);
    let alerts = [(of(&metric::ALERT), "{{severity}} {{windows}}")];
    vec![
        panel("stat", "Verdict", [0, 0, 6, 4], &verdict),
        panel("stat", "As expected", [6, 0, 6, 4], &[(of(&metric::AS_EXPECTED), "as expected")]),
        panel("stat", "Objectives met", [12, 0, 12, 4], &objectives),
        panel("timeseries", "Operations per second by outcome", [0, 4, 12, 8], &operations),
        panel("timeseries", "Latency", [12, 4, 12, 8], &latency),
        panel(
            "timeseries",
            "Due operations per second, by whether they were served",
            [0, 12, 6, 8],
            &due,
        ),
        panel("timeseries", "Open operations", [6, 12, 6, 8], &[(of(&metric::OPEN), "open")]),
        panel("timeseries", "Anomalies", [12, 12, 12, 8], &anomalies),
        panel("state-timeline", "Faults", [0, 28, 24, 6], &faults),
        panel("state-timeline", "Node roles", [0, 34, 24, 8], &roles),
        panel("state-timeline", "Running nodes", [0, 42, 12, 6], &running),
        panel("timeseries", "Terms and epochs", [12, 42, 12, 6], &epochs),
        panel("state-timeline", "Firing alerts", [0, 48, 12, 6], &alerts),
        panel("table", "Effect of each fault", [12, 48, 12, 6], &[(of(&metric::FAULT_EFFECT), "")]),
    ]
}

/// The row of lag and staleness. Each point is the peak of its interval.
fn gauges(step_s: u64) -> impl Iterator<Item = Value> {
    let all = [
        ("Event lag", metric::EVENT_LAG, "oldest event"),
        ("Replica lag", metric::REPLICA_LAG, "lag {{node}}"),
        ("Staleness", metric::STALENESS, "{{of}}"),
        ("Backlog", metric::BACKLOG, "waiting"),
    ];
    all.into_iter().zip(0..).map(move |((title, metric, legend), column)| {
        let query = format!("max_over_time({}{{{CHOSEN}}}[{step_s}s])", metric.name);
        let mut panel = panel("timeseries", title, [6 * column, 20, 6, 8], &[(query, legend)]);
        let unit = if metric.unit == "seconds" { "s" } else { "short" };
        panel["description"] = json!(metric.help);
        panel["fieldConfig"]["defaults"] = json!({ "unit": unit, "noValue": "not measured" });
        panel
    })
}

fn panel(kind: &str, title: &str, [x, y, w, h]: [u32; 4], queries: &[(String, &str)]) -> Value {
    // These panels show the values at the end of the time range.
    let instant = matches!(kind, "stat" | "table");
    let target = |(letter, (query, legend)): (char, &(String, &str))| {
        json!({
            "refId": letter.to_string(), "expr": query, "legendFormat": legend,
            "instant": instant, "range": !instant,
        })
    };
    let targets: Vec<Value> = ('A'..='Z').zip(queries).map(target).collect();
    json!({
        "type": kind,
        "title": title,
        "gridPos": { "x": x, "y": y, "w": w, "h": h },
        "targets": targets,
        "fieldConfig": { "defaults": {}, "overrides": [] },
        "options": {},
    })
}

#[cfg(test)]
mod tests {
    use super::moment;

    #[test]
    fn a_run_begins_at_the_epoch_and_ends_after_its_last_second() {
        assert_eq!(moment(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(moment(60_500_000_000), "1970-01-01T00:01:01.000Z");
        assert_eq!(moment(90_061_000_000_000), "1970-01-02T01:01:01.000Z");
    }
}
