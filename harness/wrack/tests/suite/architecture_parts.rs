//! The parts of an architecture behave as the manual says, and as their formulas predict.

use serde_json::Value;

use crate::program::{Ran, run_in, write};

wrack_cases::tests!("architecture_parts.cases");

const MILLISECOND: f64 = 1e6;

/// Runs an architecture once.
pub fn run(text: &str) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "a.toml", text);
    run_in(&folder, &["run", "a.toml", "--keep", "none", "--format", "json"])
}

/// The value of an SLO. Shares are in millionths, and times in nanoseconds.
pub fn measured(ran: &Ran, slo: usize) -> f64 {
    let number = ran.json()["runs"][0]["slos"][slo]["measured"]["number"].as_f64();
    number.unwrap_or_else(|| panic!("{ran}"))
}

#[track_caller]
fn is_near(ran: &Ran, slo: usize, expected: f64, tolerance: f64) {
    let value = measured(ran, slo);
    assert!((value - expected).abs() <= tolerance, "SLO {slo} is {value}, not {expected}: {ran}");
}

#[test]
#[ignore = "slow"]
fn the_name_of_an_endpoint_has_no_meaning() {
    let observe = |reader: &str, writer: &str| {
        let ran = run(&format!(
            "workload = {{ rate = '40/s', keys = 3, mix = {{ {reader} = 1, {writer} = 1 }} }}
            client = {{ hedge = '50ms', timeout = '1s' }}
            phases = {{ faults = '4s', quiet = '2s' }}
            store.db.time = '2ms'
            fault = [{{ kind = 'slow-worker', target = 'api-1', delay = '300ms', at = '1s', for = '3s' }}]
            slo = [
                {{ metric = 'latency', endpoint = '{reader}', quantile = 'p90', at_most = '200ms' }},
                {{ metric = 'latency', endpoint = '{writer}', quantile = 'p90', at_most = '1s' }},
            ]
            [service.api]
            replicas = 2
            endpoint.{reader} = {{ calls = [{{ read = 'db' }}], promises.linearizable = true }}
            endpoint.{writer}.calls = [{{ write = 'db' }}]
            endpoint.{writer}.promises = {{ no-duplicate-effects = true, no-lost-writes = true, no-missing-effects = true }}"
        ));
        ran.exits(0);
        // Users hedge only reads, because they have a single attempt.
        assert!(measured(&ran, 1) > 300.0 * MILLISECOND, "{ran}");
    };
    for (reader, writer) in
        [("look", "store"), ("write", "read"), ("cas", "poll"), ("health", "txn")]
    {
        observe(reader, writer);
    }
}

#[test]
#[ignore = "slow"]
fn a_lost_or_late_invalidation_is_noticed_only_by_readers() {
    let with_fault = |keys: &str| {
        run(&format!(
            "workload = {{ rate = '100/s', keys = 2, mix = {{ get = 4, put = 1 }} }}
            phases = {{ faults = '7s', quiet = '2s' }}
            cache.redis.ttl = '3s'
            store.db = {{}}
            fault = [{{ kind = 'lost-invalidation', share = '100%', at = '1s', for = '6s', {keys} }}]
            slo = [
                {{ metric = 'latency', endpoint = 'put', quantile = 'p90', at_most = '50ms' }},
                {{ metric = 'staleness', endpoint = 'get', quantile = 'p100', at_most = '9s' }},
            ]
            [service.api.endpoint]
            get.calls = [{{ read = 'db', cache = 'redis' }}]
            put.calls = [{{ write = 'db' }}, {{ invalidate = 'redis' }}]"
        ))
    };
    // A lost delete leaves an entry until it expires, and a late one until it arrives.
    for (keys, expected_ms) in
        [("", 2_900.0), ("call = 'api -> redis'", 2_900.0), ("delay = '1s'", 950.0)]
    {
        let ran = with_fault(keys);
        ran.exits(0);
        is_near(&ran, 1, expected_ms * MILLISECOND, 250.0 * MILLISECOND);
    }
    with_fault("target = 'db', towards = 'redis'").exits(2);
}

#[test]
#[ignore = "slow"]
fn a_write_to_a_cache_is_a_call_even_if_the_request_has_no_value_to_store() {
    let ran = run("workload.rate = '40/s'
        phases = { faults = '3s', quiet = '2s' }
        cache.redis.ttl = '300ms'
        store.db = {}
        fault = [{ kind = 'crash', target = 'redis', at = '0s', for = '3s' }]
        slo = [{ metric = 'availability', at_least = '90%', endpoint = 'get' }]
        [service.api.endpoint]
        fill.calls = [{ read = 'db', cache = 'redis' }]
        get.calls = [{ write = 'redis', timeout = '50ms' }, { read = 'db' }]");
    ran.exits(1);
    is_near(&ran, 0, 400_000.0, 150_000.0);
}

/// A synchronous commit waits for the delay in sending, reads see both delays, and a failover loses what was not sent.
#[test]
#[ignore = "slow"]
fn a_replica_is_late_in_receiving_and_in_replaying() {
    for (keys, commit_ms, stale_ms, loses_writes) in [
        ("send_lag = '600ms'", 0.0, 600.0, true),
        ("lag = '600ms'", 0.0, 600.0, true),
        ("send_lag = '400ms', replay_lag = '500ms'", 0.0, 900.0, true),
        ("replication = 'sync', lag = '600ms'", 0.0, 600.0, false),
        ("replication = 'sync', send_lag = '300ms', replay_lag = '600ms'", 300.0, 600.0, false),
    ] {
        let ran = run(&format!(
            "workload = {{ rate = '80/s', keys = 2, mix = {{ get = 1, put = 1 }} }}
            phases = {{ faults = '8s', quiet = '4s' }}
            store.db = {{ replicas = 2, failover_after = '1s', data = 'set', {keys} }}
            fault = [{{ kind = 'crash', target = 'db-1', at = '5s', for = '3s' }}]
            slo = [
                {{ metric = 'latency', endpoint = 'put', quantile = 'p50', during = '0s..4s', at_most = '9s' }},
                {{ metric = 'staleness', endpoint = 'get', quantile = 'p100', during = '0s..4s', at_most = '9s' }},
            ]
            [service.api]
            timeout = '1s'
            endpoint.get.calls = [{{ read = 'db', from = 'replica' }}]
            endpoint.put = {{ calls = [{{ write = 'db' }}], promises.no-lost-writes = true }}"
        ));
        ran.exits(i32::from(loses_writes));
        is_near(&ran, 0, commit_ms * MILLISECOND, 50.0 * MILLISECOND);
        is_near(&ran, 1, stale_ms * MILLISECOND, 70.0 * MILLISECOND);
    }
}

#[test]
#[ignore = "slow"]
fn no_backlog_hides_the_writes_that_a_failover_has_lost() {
    for consumer in ["time = '1ms'", "errors = '100%'"] {
        let ran = run(&format!(
            "workload.rate = '30/s'
            phases = {{ faults = '7s', quiet = '3s' }}
            service.api = {{ timeout = '1s', calls = [{{ write = 'db' }}], promises.no-lost-writes = true }}
            store.db = {{ replicas = 1, lag = '800ms', outbox = 'events', poll = '1s', relay_timeout = '1s' }}
            queue.events = {{ backoff = '20s', redeliver_after = '5s' }}
            service.mailer = {{ consumes = 'events', concurrency = 5, {consumer} }}
            fault = [{{ kind = 'crash', target = 'db-1', at = '3s', for = '4s' }}]
            action = [{{ kind = 'fail-over', to = 'db-2', at = '4s' }}]"
        ));
        ran.exits(1);
        let doubts = ran.json()["runs"][0]["doubts"].clone();
        let is_settled = doubts.as_array().is_none_or(Vec::<Value>::is_empty);
        assert_eq!(is_settled, !consumer.contains("errors"), "{ran}");
    }
}
