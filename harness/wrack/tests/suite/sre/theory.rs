//! Compares the queue of a node with queueing theory, as `docs/results/fidelity.md` reports.

#![expect(clippy::disallowed_methods, reason = "these formulas influence no run")]

use crate::program::run;
use crate::studies::Study;

/// Requests per millisecond in `queue.toml`.
const ARRIVAL_RATE: f64 = 0.08;

/// The share of requests that an M/D/1 queue answers within `ms` (Erlang 1909).
fn deterministic(service_ms: f64, ms: f64) -> f64 {
    let wait_ms = ms - service_ms;
    let term = |k: i32| {
        let x = ARRIVAL_RATE * (f64::from(k) * service_ms - wait_ms);
        poisson_weight(x, k) * (-x).exp()
    };
    let last = (wait_ms / service_ms).floor() as i32;
    (1.0 - ARRIVAL_RATE * service_ms) * (0..=last).map(term).sum::<f64>()
}

/// The share of requests that an M/M/c queue answers within `ms`, from the Erlang C probability of waiting.
fn exponential(workers: i32, service_ms: f64, ms: f64) -> f64 {
    let load = ARRIVAL_RATE * service_ms;
    let all_busy = poisson_weight(load, workers) / (1.0 - load / f64::from(workers));
    let some_idle: f64 = (0..workers).map(|busy| poisson_weight(load, busy)).sum();
    let waits = all_busy / (all_busy + some_idle);
    let service_rate = 1.0 / service_ms;
    let drain_rate = f64::from(workers) * service_rate - ARRIVAL_RATE;
    let late_without_wait = (-service_rate * ms).exp();
    let late_after_wait = (drain_rate * late_without_wait
        - service_rate * (-drain_rate * ms).exp())
        / (drain_rate - service_rate);
    1.0 - (1.0 - waits) * late_without_wait - waits * late_after_wait
}

/// `x^k / k!`.
fn poisson_weight(x: f64, k: i32) -> f64 {
    (1..=k).map(|factor| x / f64::from(factor)).product()
}

#[test]
#[ignore = "slow"]
fn latency_is_within_a_tenth_of_queueing_theory() {
    let study = Study::of_scenario("harness/wrack/tests/theory/queue.toml", 9, &[]);
    let check = |queue: &str, share_within: fn(f64) -> f64| {
        for (metric, quantile) in [("latency p50 of all", 0.5), ("latency p99 of all", 0.99)] {
            let mut times = (0..10_000).map(|tenths| f64::from(tenths) / 10.0);
            let theory_ms = times.find(|ms| share_within(*ms) >= quantile).unwrap();
            let measured_ms = study.median(&[queue], metric);
            println!("{queue}, {metric}: {measured_ms:.1} ms, in theory {theory_ms:.1} ms");
            assert!((0.9..1.1).contains(&(measured_ms / theory_ms)), "{queue}, {metric}");
        }
    };
    check("md1", |ms| deterministic(10.0, ms));
    check("mm1", |ms| exponential(1, 10.0, ms));
    check("mm4", |ms| exponential(4, 40.0, ms));
}

/// Once every request times out, the node receives `attempts` times the load. Its queue shrinks only if that is below its capacity.
#[test]
#[ignore = "slow"]
fn an_outage_is_permanent_above_the_capacity_divided_by_the_attempts() {
    for (attempts, rate, recovers) in
        [(2, 450, true), (2, 550, false), (1, 550, true), (3, 300, true), (3, 367, false)]
    {
        let attempts = format!("client.attempts={attempts}");
        let rate = format!("workload.rate={rate}/s");
        let file = "harness/wrack/tests/theory/metastable.toml";
        let ran = run(&[
            "run", file, "--set", &attempts, "--set", &rate, "--keep", "none", "--format", "json",
        ]);
        ran.exits(if recovers { 0 } else { 1 });
        assert_eq!(
            ran.json()["runs"][0]["verdict"],
            if recovers { "valid" } else { "invalid" },
            "{ran}"
        );
    }
}
