//! The conclusions of `docs/guides/studies.md`, and the formulas in `docs/results/fidelity.md`, with fewer seeds.

use serde_json::{Value, json};

use crate::program::run;

/// The points of a comparison.
pub struct Study(Vec<Value>);

impl Study {
    fn sweep(name: &str, seeds: u32, settings: &[&str]) -> Self {
        Self::of_scenario(&format!("studies/{name}"), seeds, settings)
    }

    pub fn of_scenario(name: &str, seeds: u32, settings: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let seeds = format!("0..{seeds}");
        let mut words = vec!["sweep", name, "--seeds", seeds.as_str(), "--format", "json"];
        words.extend(["--out", folder.path().to_str().unwrap()]);
        words.extend(settings.iter().flat_map(|setting| ["--set", *setting]));
        let sweep = run(&words).json();
        let findings = sweep["signatures"].as_array().unwrap();
        assert!(findings.iter().all(|it| it["expected"] == true || it["variant"] != "reference"));
        let points = sweep["comparison"]["points"].as_array().unwrap().clone();
        for point in &points {
            assert_eq!(point["doubts"], json!([]), "{}", point["values"]);
        }
        Self(points)
    }

    fn point(&self, values: &[&str]) -> &Value {
        self.0.iter().find(|point| point["values"] == json!(values)).unwrap()
    }

    /// The median over the seeds: milliseconds, a share of 1, or a count.
    pub fn median(&self, values: &[&str], metric: &str) -> f64 {
        let metrics = self.point(values)["metrics"].as_array().unwrap();
        let figures = &metrics.iter().find(|one| one["name"] == metric).unwrap()["distribution"];
        let number = figures["median"]["number"].as_f64().unwrap();
        if figures["unit"] == "count" { number } else { number / 1e6 }
    }

    fn is_linearizable(&self, values: &[&str]) -> bool {
        self.point(values)["guarantees"]["LIN"]["broken"].as_u64().unwrap() == 0
    }

    fn meeting_everything(&self) -> Value {
        let points = self.0.iter().filter(|point| point["meets_everything"] == true);
        points.map(|point| point["values"].clone()).collect()
    }
}

#[test]
#[ignore = "slow"]
fn only_the_crdt_serves_both_sides_of_a_partition_and_it_is_not_linearizable() {
    let study = Study::sweep("designs", 3, &[]);
    assert_eq!(study.meeting_everything(), json!([["raft", "peers"]]));
    for design in ["single-writer", "outbox", "crdt", "raft"] {
        let point = [design, "all"];
        assert_eq!(study.median(&point, "availability") > 0.99, design == "crdt", "{design}");
        assert_eq!(study.is_linearizable(&point), design != "crdt", "{design}");
        let is_stale = study.median(&point, "staleness p99") > 4_000.0;
        assert_eq!(is_stale, matches!(design, "outbox" | "crdt"), "{design}");
    }
    let latency = |design: &str| study.median(&[design, "peers"], "latency p50 of all");
    assert!((1.5..2.5).contains(&(latency("raft") / latency("crdt"))));
}

#[test]
#[ignore = "slow"]
fn two_owners_begin_where_the_drift_exceeds_the_guard_and_fencing_makes_them_harmless() {
    let study = Study::sweep("lease", 3, &["design.lease=1s,2s,4s"]);
    assert_eq!(study.meeting_everything(), json!([["quartz", "2s"], ["slow-10", "2s"]]));
    for (lease, lease_ms) in [("1s", 1_000), ("2s", 2_000), ("4s", 4_000)] {
        let failover_ms = study.median(&["quartz", lease], "failover-time p99");
        assert!((0.6..1.1).contains(&(failover_ms / f64::from(lease_ms))), "{lease}");
        let exceeds_guard = |percent: i32| lease_ms * percent / 100 > 200;
        for (clocks, percent) in [("quartz", 0), ("slow-10", 10), ("slow-20", 20)] {
            let has_two_owners = study.median(&[clocks, lease], "dual-belief") > 0.0;
            assert_eq!(has_two_owners, exceeds_guard(percent), "{clocks}, {lease}");
            assert!(study.is_linearizable(&[clocks, lease]), "{clocks}, {lease}");
        }
        let is_safe_unfenced = study.is_linearizable(&["slow-20-unfenced", lease]);
        assert_eq!(is_safe_unfenced, !exceeds_guard(20), "{lease}");
    }
}

#[test]
#[ignore = "slow"]
fn few_slow_retries_serve_more_than_many_fast_ones_and_add_less_load() {
    let study = Study::sweep("retries", 3, &["client.backoff=20ms,400ms,5s"]);
    assert_eq!(study.meeting_everything(), json!([["4", "400ms"], ["6", "400ms"]]));
    assert!(study.median(&["6", "20ms"], "availability") < 0.95);
    assert!(study.median(&["6", "20ms"], "retry-amplification") > 170.0);
}

#[test]
#[ignore = "slow"]
fn the_lag_is_about_one_poll_while_a_batch_holds_the_orders_of_one_cycle() {
    let study = Study::sweep("outbox", 3, &["design.poll=50ms,100ms,200ms"]);
    for (poll, poll_ms) in [("50ms", 50.0), ("100ms", 100.0), ("200ms", 200.0)] {
        let orders = 50.0 * (poll_ms + 14.5) / 1_000.0;
        for (batch, rows) in [("5", 5.0), ("10", 10.0), ("20", 20.0), ("50", 50.0)] {
            let lag_ms = study.median(&[poll, batch], "event-lag");
            assert_eq!(lag_ms < poll_ms + 80.0, rows > orders, "{poll}, {batch}: {lag_ms}");
        }
    }
    let records = |poll: &str| study.median(&[poll, "50"], "write-amplification");
    assert!(records("50ms") > 1.5 * records("200ms"));
}

const FORMULA_SEEDS: u32 = 11;

/// Asserts that a median is within three standard errors of a formula. `error` is that of one seed.
#[track_caller]
fn assert_agrees(difference: f64, error: f64) {
    let tolerance = 3.0 * 1.25 * error / f64::from(FORMULA_SEEDS).sqrt();
    assert!(difference.abs() <= tolerance, "{difference} exceeds {tolerance}");
}

#[test]
#[ignore = "slow"]
fn availability_under_loss_is_that_of_independent_attempts() {
    let loss = r#"fault=[{ kind = "loss", messages = "requests", share = "50%", at = "0s" }]"#;
    let settings = [loss, "client.backoff=20ms", "workload.operations=1000", "phases.faults=25s"];
    let study = Study::sweep("retries", FORMULA_SEEDS, &settings);
    for attempts in [1, 2, 4, 6] {
        let formula = 1.0 - 0.5_f64.powi(attempts);
        let measured = study.median(&[attempts.to_string().as_str()], "availability");
        assert_agrees(measured - formula, (formula * (1.0 - formula) / 1_000.0).sqrt());
    }
}

#[test]
#[ignore = "slow"]
fn the_median_lag_is_half_a_cycle_and_the_way_to_the_consumer() {
    let study = Study::sweep("outbox", FORMULA_SEEDS, &["design.batch=100", "slo.0.quantile=p50"]);
    let (message_ms, sync_ms) = (3.0, 2.5);
    for poll_ms in [50, 100, 200, 400, 800] {
        let cycle_ms = f64::from(poll_ms) + 4.0 * message_ms + sync_ms;
        let formula = cycle_ms / 2.0 + 3.0 * message_ms + 2.0 * sync_ms;
        let measured = study.median(&[format!("{poll_ms}ms").as_str()], "event-lag");
        assert_agrees(measured - formula, 0.056 * formula);
    }
}
