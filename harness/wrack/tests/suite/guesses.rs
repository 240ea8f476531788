//! What a file leaves open never decides an SLO or a promise: the tail of a latency, and the latency that counts as recovered.

use crate::program::{Ran, run_in, write};

fn run(text: &str, seeds: &str) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "case.toml", text);
    run_in(&folder, &["run", "case.toml", "--keep", "none", "--jobs", "1", "--seeds", seeds, "-v"])
}

/// A search that waits for this many indexes, with an SLO on its p99.
fn search(time: &str, fan_out: u32, at_most: &str) -> String {
    format!(
        "workload.rate = '100/s'
        phases = {{ faults = '2s', quiet = '2s' }}
        service.search.time = {{ p50 = '10us', p99 = '20us' }}
        service.search.calls = [{{ call = 'index', fan_out = {fan_out}, timeout = '5s' }}]
        service.index.time = {{ {time} }}
        slo = [{{ metric = 'latency', at_most = '{at_most}' }}, {{ metric = 'availability', at_least = '99%' }}]"
    )
}

#[test]
fn an_slo_that_depends_on_the_unmeasured_tail_is_unknown_and_names_the_key() {
    let given = "p50 = '5ms', p95 = '40ms'";
    for fan_out in [1, 10] {
        let ran = run(&search(given, fan_out, "55ms"), "0..2");
        ran.exits(2).prints("it depends on `service.index.time` above p95, which");
    }
    run(&search(given, 10, "30ms"), "0..2").exits(1);
    run(&search(&format!("{given}, max = '45ms'"), 10, "55ms"), "0..2").exits(0);
}

#[test]
fn an_slo_at_a_given_percentile_does_not_depend_on_the_tail() {
    run(&search("p50 = '5ms', p99 = '40ms'", 1, "55ms"), "0..20").exits(0);
}

#[test]
fn a_promise_that_a_timeout_in_the_tail_would_break_is_unknown() {
    let shop = |max: &str| {
        format!(
            "workload.rate = '100/s'
            phases = {{ faults = '2s', quiet = '2s' }}
            service.api.calls = [{{ call = 'bank', timeout = '100ms', attempts = 2 }}]
            service.api.promises.no-duplicate-effects = true
            external.bank = {{ effects = true, time = {{ p50 = '20ms', p90 = '80ms'{max} }} }}"
        )
    };
    run(&shop(""), "0..1").exits(2).prints("`external.bank.time` above p90");
    run(&shop(", max = '90ms'"), "0..1").exits(0);
}

/// A cache restarts empty in front of a database with this time, and stays cold.
fn cold_cache(time: &str, deadline: &str) -> String {
    format!(
        "workload = {{ rate = '50/s', keys = 3000 }}
        phases = {{ faults = '4s', quiet = '6s' }}
        service.api.calls = [{{ read = 'db', cache = 'redis' }}]
        cache.redis = {{ time = '1ms', ttl = '10h', warm = true }}
        store.db.time = '{time}'
        fault = [{{ kind = 'crash', target = 'redis', kills = 'process', at = '3s', for = '500ms' }}]
        slo = [{{ metric = 'recovery', at_most = '3s'{deadline} }}]"
    )
}

#[test]
fn a_service_that_stays_slow_has_recovered_only_if_a_deadline_accepts_its_latency() {
    run(&cold_cache("1ms", ""), "0..2").exits(0);
    run(&cold_cache("40ms", ""), "0..2").exits(2).prints("add a `deadline`");
    run(&cold_cache("250ms", ""), "0..2").exits(1);
    run(&cold_cache("250ms", ", deadline = '400ms'"), "0..2").exits(0);
    run(&cold_cache("40ms", ", deadline = '30ms'"), "0..2").exits(1);
}

#[test]
fn events_that_are_published_after_the_load_are_no_backlog() {
    let pipeline = "workload.rate = '50/s'
        phases = { faults = '3s', quiet = '2s' }
        service.api.calls = [{ publish = 'raw' }]
        queue = { raw = {}, parsed = {} }
        service.parser = { consumes = 'raw', concurrency = 500, time = '2s', calls = [{ publish = 'parsed' }] }
        service.indexer = { consumes = 'parsed', concurrency = 500, time = '1100ms' }
        slo = [{ metric = 'backlog', service = 'parsed', at_most = 100 }]";
    // About 55 events are in progress, and 100 more are still in the first stage.
    run(pipeline, "0..1").exits(0);
}

#[test]
fn an_slo_that_counts_on_very_patient_users_is_unknown() {
    let slow = |client: &str| {
        format!(
            "workload.rate = '20/s'
            phases = {{ faults = '10s', quiet = '10s' }}
            {client}
            service.api.time = '7s'
            slo = [{{ metric = 'availability', at_least = '99%' }}]"
        )
    };
    run(&slow(""), "0..1").exits(2).prints("for `client.timeout`, but fails with 5s");
    run(&slow("client.timeout = '10s'"), "0..1").exits(0);
    run(&slow("client.timeout = '5s'"), "0..1").exits(1);
}
