//! What an architecture takes from other files: a shared scenario, configuration values and measured latencies.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use tempfile::{TempDir, tempdir};

use crate::program::{Ran, inside, read_json, run_in, write};

wrack_cases::tests!("imports.cases");

const SHARED: &str = r#"title = "Shared"

[workload]
rate = "100/s"

[service.api]
calls = ["payments"]
to.payments = { timeout = "1s", attempts = 1 }

[external.payments]
time = "50ms"

[phases]
faults = "2s"
quiet = "2s"

[[slo]]
metric = "availability"
at_least = "99%"

[[slo]]
metric = "latency"
at_most = "100ms"
"#;
const SCENARIO: &str = "tests/own.toml";
const RESULT: &str = "wrack-out/tests/own/reference/0";
const PASSWORD: &str = "hunter2-xyz";

/// A folder with `base/shared.toml`, and a scenario with these lines that builds on it.
fn project(lines: &str) -> TempDir {
    let folder = tempdir().unwrap();
    write(&folder, "base/shared.toml", SHARED);
    write(&folder, SCENARIO, format!("architecture = \"../base/shared.toml\"\n{lines}\n"));
    folder
}

fn with_timeout(reference: &str) -> TempDir {
    project(&format!("[service.api]\nto.payments.timeout = {{ {reference} }}"))
}

fn run(folder: &TempDir) -> Ran {
    run_in(folder, &["run", SCENARIO])
}

fn result(folder: &TempDir) -> serde_json::Value {
    read_json(folder.path().join(RESULT).join("result.json"))
}

fn values(timeout: &str) -> String {
    format!("api:\n  password: {PASSWORD}\n  payments:\n    timeout: {timeout}\n")
}

#[test]
#[ignore = "slow"]
fn a_result_has_the_hash_of_its_files_and_replays_without_them() {
    let folder = with_timeout(r#"file = "values.yaml", key = "api.payments.timeout""#);
    write(&folder, "tests/values.yaml", values("2s"));
    run(&folder).exits(0);
    let first = result(&folder)["scenario_hash"].clone();
    write(&folder, "base/shared.toml", SHARED.replace("50ms", "60ms"));
    run(&folder).exits(0);
    assert_ne!(result(&folder)["scenario_hash"], first);
    for name in ["base", "tests"] {
        fs::remove_dir_all(folder.path().join(name)).unwrap();
    }
    let elsewhere = tempdir().unwrap();
    run_in(&elsewhere, &["replay", &inside(&folder, RESULT)]).exits(0);
}

#[test]
#[ignore = "slow"]
fn every_format_has_values_and_keeps_its_secrets() {
    for (file, text, key) in [
        ("a.yaml", values("1500"), "api.payments.timeout"),
        ("a.json", format!(r#"{{"a": [{{"t": 1500}}], "b": "{PASSWORD}"}}"#), "a[0].t"),
        ("a.toml", format!("b = '{PASSWORD}'\n[[a]]\nt = 'PT1.5S'"), "a.0.t"),
        (".env", format!("B={PASSWORD}\nURL=$UNSET\nexport T=1500 # ms"), "T"),
    ] {
        let folder = with_timeout(&format!("file = '../{file}', key = '{key}', unit = 'ms'"));
        write(&folder, file, text);
        let ran = run(&folder);
        ran.exits(0).eprints(&format!("read {key} = \"1.5s\" from ../{file}"));
        assert!(!format!("{ran}{}", result(&folder)).contains(PASSWORD));
    }
}

/// A service with this `time` that gets about 8,000 requests over a network without delay.
fn timed(time: &str) -> TempDir {
    let folder = tempdir().unwrap();
    let rest = "[workload]\nrate = '1000/s'\n[network]\nclient_latency = '1us'\n\
                [phases]\nfaults = '4s'\nquiet = '4s'";
    write(&folder, SCENARIO, format!("[service.api]\ntime = {time}\n{rest}"));
    folder
}

fn latencies_ms(result: &Path) -> Vec<f64> {
    let mut started = BTreeMap::new();
    let history = fs::read_to_string(result.join("history.jsonl")).unwrap();
    let latencies = history.lines().filter_map(|line| {
        let event: serde_json::Value = serde_json::from_str(line).unwrap();
        let ns = event["ns"].as_f64()?;
        Some((ns - started.insert(event["id"].as_u64()?, ns)?) / 1e6)
    });
    latencies.collect()
}

/// Checks the share of requests up to each time, within four standard deviations of a binomial distribution.
fn check_shares(folder: &TempDir, expected: &[(f64, f64)]) {
    run(folder).exits(0);
    let latencies = latencies_ms(&folder.path().join(RESULT));
    let count = latencies.len() as f64;
    assert!(count > 7_000.0);
    for (ms, share) in expected {
        let seen = latencies.iter().filter(|latency| **latency <= ms + 0.01).count() as f64 / count;
        let tolerance = 4.0 * (share * (1.0 - share) / count).sqrt();
        assert!((seen - share).abs() <= tolerance, "{seen} up to {ms} ms, expected {share}");
    }
}

#[test]
#[ignore = "slow"]
fn simulated_percentiles_match_the_given_ones() {
    let folder = timed("{ p50 = '10ms', p99 = '80ms', p999 = '1s', max = '2s' }");
    // The odds rise from 1 to 99 while the time doubles three times.
    let odds = 99_f64.cbrt();
    let at_20_ms = odds / (1.0 + odds);
    let given = [(10.0, 0.5), (80.0, 0.99), (1_000.0, 0.999), (2_000.0, 1.0)];
    check_shares(&folder, &[&given[..], &[(4.9, 0.0), (20.0, at_20_ms)]].concat());
}

#[test]
#[ignore = "slow"]
fn a_histogram_is_the_sum_of_its_selected_series() {
    let mut text = "# TYPE db_seconds histogram\n".to_owned();
    for (labels, counts) in [
        (r#"op="get",pod="a,\"}""#, [0, 40, 40, 50, 55]),
        (r#"op="get",pod="b""#, [0, 20, 20, 40, 45]),
        (r#"op="put",pod="a""#, [900, 900, 900, 900, 900]),
    ] {
        for (bound, count) in ["0.005", "0.01", "0.05", "1e-1", "+Inf"].iter().zip(counts) {
            text += &format!("db_seconds_bucket{{{labels},le=\"{bound}\"}} {count}\n");
        }
    }
    let with = |keys: &str| {
        let folder = timed(&format!("{{ file = 'm.txt', metric = 'db_seconds', {keys} }}"));
        write(&folder, "tests/m.txt", &text);
        folder
    };
    let shares = [(4.9, 0.0), (10.0, 0.6), (49.0, 0.6), (100.0, 0.9), (200.0, 0.95), (300.0, 1.0)];
    check_shares(&with("labels.op = 'get', max = '300ms'"), &shares);
    run(&with("labels.op = 'get'")).exits(65).eprints("has 10% above 100ms");
    run(&with("labels.op = 'list'")).exits(65).eprints("no series with these labels");
}

#[test]
#[ignore = "slow"]
fn the_simulated_mean_matches_the_sum_of_a_histogram() {
    let with = |counts: [u32; 4], mean_ms: f64| {
        let folder = timed("{ file = 'm.txt', metric = 'db_seconds', labels.op = 'get' }");
        let mut text =
            format!("db_seconds_sum{{op=\"get\"}} {mean_ms}\ndb_seconds_sum{{op=\"put\"}} 99\n");
        for (bound, count) in ["0.005", "0.01", "0.05", "+Inf"].iter().zip(counts) {
            text += &format!("db_seconds_bucket{{op=\"get\",le=\"{bound}\"}} {count}\n");
        }
        write(&folder, "tests/m.txt", &text);
        folder
    };
    let spread = [500, 800, 1_000, 1_000];
    for (counts, mean_ms) in [([1_000; 4], 0.2), ([1_000; 4], 4.5), (spread, 4.0), (spread, 14.0)] {
        let folder = with(counts, mean_ms);
        let shares = counts.map(|count| f64::from(count) / 1_000.0);
        check_shares(&folder, &[(5.0, shares[0]), (10.0, shares[1]), (50.0, shares[2])]);
        let latencies = latencies_ms(&folder.path().join(RESULT));
        let seen_ms = latencies.iter().sum::<f64>() / latencies.len() as f64;
        assert!((seen_ms / mean_ms - 1.0).abs() < 0.07, "{seen_ms} ms instead of {mean_ms} ms");
    }
    for mean_ms in [1.0, 40.0] {
        run(&with(spread, mean_ms)).exits(65).eprints("which its buckets do not allow");
    }
}
