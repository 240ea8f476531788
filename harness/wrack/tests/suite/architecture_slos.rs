//! SLOs that select an endpoint, a part or a call of an architecture, compared with values that follow from formulas.

use std::ops::RangeInclusive;

use serde_json::Value;

use crate::program::{Ran, inside, run, write};

wrack_cases::tests!("architecture_slos.cases");

/// The keys of an SLO, and the range in which its value must be: a percentage, seconds or a count.
type Expected = (&'static str, RangeInclusive<f64>);

/// Each key gets 0.9 reads and 0.1 writes a second.
const SHOP: &str = "
workload = { rate = '100/s', keys = 100, mix = { product = 9, order = 1 } }
phases = { faults = '35s', quiet = '5s' }
balancer.lb.to = 'api'
service.api.replicas = 2
service.api.workers = 4
service.api.time = '2ms'
service.api.endpoint.product.calls = [{ read = 'db', cache = 'redis' }]
service.api.endpoint.order.calls = ['payments', { write = 'db' }, { invalidate = 'redis' }]
service.indexer = { consumes = 'orders', time = '30ms', calls = [{ write = 'db2' }] }
cache.redis = { time = '1ms', ttl = '3s' }
external.payments = { time = '50ms', effects = true }
store.db = { time = '5ms', replicas = 1, lag = '200ms', outbox = 'orders' }
store.db2 = {}
queue.orders = {}
";

fn command(words: &[&str], sections: &str, slos: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let slos = Vec::from_iter(slos.iter().map(|keys| format!("{{ {keys} }}")));
    let path = write(&folder, "scenario.toml", format!("slo = [{}]\n{sections}", slos.join(", ")));
    let out = inside(&folder, "out");
    run(&[words, &[&path, "--keep", "none", "--format", "json", "--out", &out]].concat())
}

fn slos(sections: &str, slos: &[&str]) -> Vec<Value> {
    command(&["run"], sections, slos).json()["runs"][0]["slos"].as_array().unwrap().clone()
}

#[track_caller]
fn check(sections: &str, expected: &[Expected]) -> Vec<Value> {
    let all = slos(sections, &Vec::from_iter(expected.iter().map(|(keys, _)| *keys)));
    assert_eq!(all.len(), expected.len());
    let mistakes = all.iter().zip(expected).filter_map(|(slo, (_, range))| {
        let scale = match slo["measured"]["unit"].as_str() {
            Some("ns") => 1e9,
            Some("count") => 1.0,
            _ => 1e4,
        };
        let value = slo["measured"]["number"].as_f64().unwrap_or(f64::NAN) / scale;
        (!range.contains(&value) || slo["met"] != true).then(|| format!("not in {range:?}: {slo}"))
    });
    let mistakes = Vec::from_iter(mistakes);
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
    all
}

#[test]
#[ignore = "slow"]
fn each_part_of_a_shop_has_its_own_values() {
    let all = check(
        SHOP,
        &[
            // An entry lives for (1 - e^-0.3) / 0.1 = 2.59 s, and the next read comes 1.11 s later.
            ("metric = 'cache-hits', at_least = '1%', after = '5s'", 67.0..=73.0),
            ("metric = 'throughput', at_least = '1/s', endpoint = 'product'", 86.0..=93.0),
            ("metric = 'throughput', at_least = '1/s', call = 'api->payments'", 8.0..=12.0),
            ("metric = 'throughput', at_least = '1/s', service = 'lb'", 96.0..=103.0),
            ("metric = 'latency', at_most = '1s', service = 'payments'", 0.05..=0.052),
            ("metric = 'latency', at_most = '1s', call = 'indexer -> orders'", 0.03..=0.05),
            ("metric = 'slow-requests', at_most = '50%', deadline = '45ms'", 8.0..=12.0),
            // Neither the primary nor `db2` is a replica of `db`.
            ("metric = 'replica-lag', at_most = '1s', quantile = 'p5'", 0.2..=0.22),
            ("metric = 'replica-lag', at_most = '1s', quantile = 'p100', after = '2s'", 0.2..=0.27),
            // Half a poll, and the consumer's own work.
            ("metric = 'event-lag', at_most = '1s', quantile = 'p50'", 0.07..=0.13),
            ("metric = 'dead-letters', at_most = 0", 0.0..=0.0),
            // Reads take 90 * 5.5 ms and writes 10 * 61 ms of the 8 s that the workers have in a second.
            ("metric = 'utilisation', at_most = '90%', service = 'api'", 11.0..=17.0),
            ("metric = 'duplicate-effects', at_most = '0%', service = 'payments'", 0.0..=0.0),
        ],
    );
    let names = [0, 2, 4].map(|index| all[index]["name"].as_str().unwrap());
    let expected = [
        "cache-hits at redis after 5s",
        "throughput of api -> payments",
        "latency p99 at payments",
    ];
    assert_eq!(names, expected);
}

#[test]
#[ignore = "slow"]
fn three_tiers_of_three_attempts_make_twenty_seven_calls() {
    let tiers = "
workload = { rate = '50/s' }
client.attempts = 3
phases = { faults = '12s', quiet = '4s' }
balancer.lb = { to = 'api', attempts = 3 }
service.api = { attempts = 3, calls = [{ write = 'db' }] }
store.db = {}
fault = [{ kind = 'downstream-failure', target = 'db', share = '100%', at = '2s', for = '10s' }]
";
    check(
        tiers,
        &[
            (
                "metric = 'retry-amplification', at_most = 9999, call = 'api -> db', during = '3s..8s'",
                2700.0..=2700.0,
            ),
            (
                "metric = 'retry-amplification', at_most = 9999, service = 'api', during = '3s..8s'",
                900.0..=900.0,
            ),
            ("metric = 'retry-amplification', at_most = 9999, during = '3s..8s'", 300.0..=300.0),
            ("metric = 'availability', at_least = '0%', service = 'db', window = '2s'", 0.0..=0.0),
            (
                "metric = 'availability', at_least = '0%', endpoint = 'api', after = '13s'",
                100.0..=100.0,
            ),
        ],
    );
}

#[test]
#[ignore = "slow"]
fn a_hedge_trades_a_few_calls_for_the_slow_pages() {
    let page = |policy: &str| {
        format!(
            "workload.rate = '100/s'\nphases = {{ faults = '14s', quiet = '1s' }}\n\
             service.page.calls = [{{ call = 'leaf', fan_out = 20{policy} }}]\n\
             service.leaf = {{ replicas = 2, time = '10ms', slow = {{ share = '1%', time = '1s' }} }}"
        )
    };
    let slow = "metric = 'slow-requests', at_most = '50%', deadline = '500ms'";
    let calls = "metric = 'retry-amplification', at_most = 200, call = 'page -> leaf'";
    // 1 - 0.99^20 and 1 - 0.9999^20.
    check(&page(""), &[(slow, 15.5..=21.0), (calls, 100.0..=100.0)]);
    check(&page(", hedge = '50ms'"), &[(slow, 0.0..=0.6), (calls, 101.0..=102.0)]);
}

#[test]
#[ignore = "slow"]
fn a_fill_from_a_replica_is_stale_for_as_long_as_the_entry_lives() {
    let staleness = "metric = 'staleness', at_most = '1m', quantile = 'p100'";
    let is_fresh = "metric = 'staleness', at_most = '0s', quantile = 'p100'";
    let stays_fresh = "metric = 'staleness', at_most = '0s', window = '5s'";
    let from_primary = SHOP.replace(", cache = 'redis'", "");
    check(&from_primary, &[(is_fresh, 0.0..=0.0), (stays_fresh, 0.0..=0.0)]);
    check(&SHOP.replace("cache = 'redis'", "from = 'replica'"), &[(staleness, 0.15..=0.27)]);
    let filled = SHOP.replace("cache = 'redis'", "cache = 'redis', from = 'replica'");
    check(&filled, &[(staleness, 2.5..=3.3)]);
}

#[test]
#[ignore = "slow"]
fn retries_without_a_key_repeat_the_effects_of_one_part() {
    let orders = "
workload.rate = '100/s'
phases = { faults = '9s', quiet = '1s' }
service.api.calls = [{ call = 'payments', timeout = '100ms', attempts = 2 }, { write = 'db' }]
external.payments = { effects = true, slow = { share = '10%', time = '200ms' } }
store.db = {}
";
    check(
        orders,
        &[
            // 0.1 of 1.1 effects for each request.
            ("metric = 'duplicate-effects', at_most = '50%', service = 'payments'", 7.0..=11.5),
            ("metric = 'duplicate-effects', at_most = '0%', service = 'db'", 0.0..=0.0),
        ],
    );
}

#[test]
#[ignore = "slow"]
fn a_failover_loses_the_writes_of_one_store() {
    let stores = "
workload.rate = '100/s'
phases = { faults = '6s', quiet = '4s' }
service.api = { timeout = '500ms', calls = [{ write = 'audit' }, { write = 'db' }], promises.no-lost-writes = true }
store.db = { replicas = 1, lag = '200ms', failover_after = '1s' }
store.audit = { design = 'raft', nodes = 3 }
fault = [{ kind = 'crash', target = 'db-1', at = '3s', for = '3s' }]
";
    check(
        stores,
        &[
            // The writes of 200 ms.
            ("metric = 'lost-writes', at_most = 99, service = 'db'", 10.0..=30.0),
            ("metric = 'lost-writes', at_most = 0, service = 'audit'", 0.0..=0.0),
            ("metric = 'leader-churn', at_most = 9, service = 'db'", 1.0..=1.0),
            ("metric = 'leaderless', at_most = '9s', service = 'db'", 0.7..=2.5),
            ("metric = 'leaderless', at_most = '9s', service = 'audit'", 0.0..=0.0),
            ("metric = 'dual-belief', at_most = '9s', service = 'audit'", 0.0..=0.0),
            ("metric = 'replica-lag', at_most = '9s', service = 'audit'", 0.0..=0.15),
            ("metric = 'failover-time', at_most = '9s'", 0.7..=3.0),
        ],
    );
}

#[test]
#[ignore = "slow"]
fn a_lease_has_no_holder_from_a_crash_until_it_expires() {
    let control_plane = "
workload.rate = '10/s'
phases = { faults = '15s', quiet = '3s' }
service.api.calls = [{ write = 'etcd' }]
store.etcd = { design = 'raft', nodes = 3 }
fault = [{ kind = 'crash', target = { role = 'controller.holder' }, at = '5s', for = '9s' }]
[service.controller]
replicas = 2
lease = { store = 'etcd', duration = '4s', renew_within = '3s', every = '200ms' }
every = '1s'
";
    check(
        control_plane,
        &[
            ("metric = 'leaderless', at_most = '9s', service = 'controller'", 3.7..=4.6),
            ("metric = 'leader-churn', at_most = 9, service = 'controller'", 1.0..=1.0),
            ("metric = 'leader-churn', at_most = 9, service = 'etcd'", 0.0..=0.0),
        ],
    );
}

#[test]
#[ignore = "slow"]
fn an_slo_that_selects_nothing_is_unknown() {
    let only_reads = SHOP.replace(", order = 1", "").replace("'35s'", "'1s'");
    let all = slos(
        &only_reads,
        &[
            "metric = 'availability', at_least = '1%', endpoint = 'order'",
            "metric = 'availability', at_least = '1%', call = 'api -> payments'",
            "metric = 'latency', at_most = '1s', service = 'payments', window = '1s'",
            "metric = 'retry-amplification', at_most = 100, service = 'payments'",
            "metric = 'duplicate-effects', at_most = '0%', service = 'payments'",
            "metric = 'staleness', at_most = '1s'",
            "metric = 'backlog', at_most = 1",
        ],
    );
    assert!(all.iter().all(|slo| slo["met"].is_null()), "{all:?}");
}

#[test]
#[ignore = "slow"]
fn the_selections_survive_writing_a_scenario() {
    let catalogue = wrack_runner::Catalogue::builtin().names();
    let slos = "slo = [
        { metric = 'availability', at_least = '1%', endpoint = 'order' },
        { metric = 'availability', at_least = '1%', service = 'db' },
        { metric = 'slow-requests', at_most = '1%', call = 'api -> db', deadline = '1s' },
        { metric = 'cache-hits', at_least = '1%' },
        { metric = 'staleness', at_most = '1s' },
    ]";
    let read = |text: &str| {
        wrack_scenario::read("shop", text, &catalogue)
            .unwrap_or_else(|mistakes| panic!("{mistakes}"))
    };
    let scenario = read(&format!("{slos}\n{SHOP}"));
    let written = wrack_scenario::write(&scenario, &catalogue, &wrack_scenario::Remarks::default());
    assert_eq!(read(&written).slos, scenario.slos);
}
