//! An SLO from an OpenSLO file is judged on the requests that its query selects, or not at all.

#![cfg(feature = "openslo")]

use serde_json::json;

use crate::program::{Ran, run_in, write, write_scenario};

/// A tenth of the requests time out after a second, and the others take a few milliseconds.
const LOSSY: &str = "openslo = 'slos.yaml'
design = { name = 'raft', nodes = 1 }
workload = { name = 'register', rate = '100/s' }
client = { timeout = '1s', attempts = 1 }
fault = [{ kind = 'loss', share = '20%', at = '1s' }]
phases = { faults = '3s', quiet = '3s' }
minimum = { overlapping_pairs = 0 }
";

/// Asks whether 99% of the selected requests take at most half a second.
fn judge(selector: &str, annotations: serde_json::Value) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let ratio = json!({
        "good": { "query": format!("request_duration_seconds_bucket{{le='0.5', {selector}}}") },
        "total": { "query": format!("request_duration_seconds_count{{{selector}}}") },
    });
    let slo = json!({
        "apiVersion": "openslo/v1",
        "kind": "SLO",
        "metadata": { "name": "checkout", "annotations": annotations },
        "spec": { "indicator": { "spec": { "ratioMetric": ratio } }, "objectives": [{ "target": 0.99 }] },
    });
    write(&folder, "slos.yaml", slo.to_string());
    write_scenario(&folder, "case.toml", LOSSY);
    run_in(&folder, &["run", "case.toml", "--keep", "none", "-v"])
}

#[test]
#[ignore = "slow"]
fn failed_requests_count_unless_the_latency_query_excludes_them() {
    for selector in ["job='shop'", "code!~'4..'", "pod=~'.*'", "app_kubernetes_io_instance='shop'"]
    {
        judge(selector, json!({})).exits(1);
    }
    for selector in [
        "code='200'",
        "code=~'2..|3..'",
        "code!~'[45]..'",
        "grpc_code='OK'",
        "error='false'",
        "status < 500",
    ] {
        judge(selector, json!({})).exits(0).says("only successful requests");
    }
}

#[test]
#[ignore = "slow"]
fn an_slo_on_one_instance_or_on_some_errors_is_unknown_until_its_label_is_ignored() {
    for (label, condition) in [
        ("instance", "='shop-1:80'"),
        ("pod", "=~'canary-.*'"),
        ("code", "=~'5..'"),
        ("code", "!='503'"),
        ("status", " >= 500"),
        ("success", "='false'"),
    ] {
        let selector = format!("{label}{condition}");
        judge(&selector, json!({})).exits(2).prints(&selector);
        judge(&selector, json!({ "wrack-function": "write" })).exits(2);
        judge(&selector, json!({ "wrack-ignore-labels": label })).exits(1);
    }
}

#[test]
#[ignore = "slow"]
fn an_annotation_that_contradicts_its_query_makes_the_slo_unknown_until_the_label_is_ignored() {
    let put = |annotations| judge("method='PUT'", annotations);
    put(json!({ "wrack-function": "read" })).exits(2).prints("wrack-ignore-labels");
    put(json!({ "wrack-function": "write" })).exits(1);
    put(json!({ "wrack-function": "read", "wrack-ignore-labels": "method" })).exits(1);
}
