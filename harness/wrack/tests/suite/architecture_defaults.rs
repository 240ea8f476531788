//! No value that an architecture's file leaves to Wrack decides its result.

use crate::architecture_parts::{measured, run};
use crate::program::{run_in, write};

/// Payments take one of the workers that products need, too.
fn shop(policy: &str, fault: &str) -> String {
    format!(
        "workload = {{ rate = '40/s', mix = {{ product = 3, order = 1 }} }}
        client.timeout = '1s'
        phases = {{ faults = '16s', quiet = '8s' }}
        external.payments.time = '20ms'
        fault = [{{ {fault}, at = '1s', for = '15s' }}]
        slo = [
            {{ metric = 'availability', endpoint = 'product', during = '11s..15s', at_least = '99%' }},
            {{ metric = 'availability', after = '20s', at_least = '100%' }},
        ]
        [service.api]
        workers = 70
        max_wait = '1s'
        endpoint = {{ product = {{}}, order.calls = ['payments'] }}
        {policy}"
    )
}

/// By Little's law, ten orders a second hold 30 workers with a timeout of 3 s. Without one, they hold all 70 after about 7 s.
#[test]
fn a_call_without_a_timeout_waits_until_the_fault_is_over() {
    for fault in [
        "kind = 'pause', target = 'payments'",
        "kind = 'crash', target = 'payments'",
        "kind = 'slow-worker', target = 'payments', stopped = true",
        "kind = 'external-api', target = 'payments', timeout = '100%'",
        "kind = 'loss', call = 'api -> payments', messages = 'responses', share = '100%'",
    ] {
        run(&shop("timeout = '3s'", fault)).exits(0);
        for policy in ["", "timeout = '3s'\nto.payments.timeout = 'none'"] {
            let ran = run(&shop(policy, fault));
            assert!(measured(&ran, 0) < 700_000.0 && measured(&ran, 1) == 1_000_000.0, "{ran}");
        }
    }
}

#[test]
fn a_slow_call_without_a_timeout_is_not_taken_for_a_lost_one() {
    run("workload.rate = '20/s'
        client.timeout = '30s'
        phases = { faults = '4s', quiet = '4s' }
        balancer.lb.to = 'api'
        service.api = { attempts = 3, calls = ['payments', { write = 'db' }], promises.no-duplicate-effects = true }
        external.payments = { time = '1s..8s', effects = true }
        store.db = { replicas = 1, replication = 'sync', send_lag = '1500ms' }
        fault = [{ kind = 'latency', call = 'api -> payments', delay = '0s..4s', share = '50%', at = '1s', for = '3s' }]
        slo = [{ metric = 'availability', call = 'api -> payments', at_least = '100%' }]")
    .exits(0);
}

#[test]
fn calls_without_a_timeout_find_the_next_leader() {
    for store in
        ["replicas = 2, replication = 'sync', failover_after = '1s'", "design = 'raft', nodes = 3"]
    {
        run(&format!(
            "workload.rate = '45/s'
            client.timeout = '1s'
            phases = {{ faults = '12s', quiet = '4s' }}
            service.api = {{ calls = [{{ write = 'db' }}], promises.no-lost-writes = true }}
            store.db = {{ {store} }}
            fault = [{{ kind = 'crash', target = {{ role = 'leader' }}, at = '2s', for = '10s' }}]
            slo = [{{ metric = 'availability', during = '8s..12s', at_least = '100%' }}]"
        ))
        .exits(0);
    }
}

/// In each case, `KEY` stands for a key that decides the result. It is unknown until the file states that key.
#[test]
fn a_guess_that_decides_a_result_is_named() {
    const CONSUMER: &str = "service.api.calls = [{ publish = 'jobs' }]";
    let cases = [
        (
            "client.timeout",
            ["timeout = '20s'", "timeout = '5s'"],
            "client = { KEY }
            service.api.slow = { share = '20%', time = '12s' }
            slo = [{ metric = 'availability', at_least = '99%' }]"
                .to_owned(),
        ),
        (
            "queue.jobs.redeliver_after",
            ["redeliver_after = '30s'", "redeliver_after = '5s'"],
            "queue.jobs = { KEY }
            service.api = { calls = [{ publish = 'jobs' }], promises.no-duplicate-effects = true }
            service.worker = { consumes = 'jobs', concurrency = 500, time = '11s', calls = ['mail'] }
            external.mail.effects = true"
                .to_owned(),
        ),
        (
            "service.worker.concurrency",
            ["concurrency = 40", "concurrency = 8"],
            format!(
                "{CONSUMER}
                queue.jobs = {{}}
                service.worker = {{ consumes = 'jobs', time = '450ms', KEY }}
                slo = [{{ metric = 'event-lag', at_most = '1s' }}]"
            ),
        ),
        (
            "store.db.poll",
            ["poll = '50ms'", "poll = '1s'"],
            "service.api.calls = [{ write = 'db' }]
            store.db = { outbox = 'jobs', KEY }
            queue.jobs = {}
            service.worker.consumes = 'jobs'
            slo = [{ metric = 'event-lag', at_most = '160ms' }]"
                .to_owned(),
        ),
        (
            "store.db.lag",
            ["lag = '0s'", "lag = '1s'"],
            "store.db = { replicas = 1, KEY }
            service.api.endpoint.put.calls = [{ write = 'db' }]
            service.api.endpoint.get = { calls = [{ read = 'db', from = 'replica' }], promises.bounded-staleness = '40ms' }"
                .to_owned(),
        ),
        (
            "service.api.breaker.for",
            ["for = '1s'", "for = '1m'"],
            "phases.quiet = '22s'
            service.api = { calls = ['mail'], breaker = { failures = 2, KEY } }
            external.mail = {}
            fault = [{ kind = 'downstream-failure', target = 'mail', share = '100%', at = '1s', for = '1s' }]
            slo = [{ metric = 'availability', after = '20s', at_least = '99%' }]"
                .to_owned(),
        ),
    ];
    for (path, [good, bad], text) in cases {
        let quiet = if text.contains("phases.quiet") { "" } else { "phases.quiet = '4s'" };
        let text = format!(
            "workload = {{ rate = '30/s', keys = 2 }}\nphases.faults = '4s'\n{quiet}\n{text}"
        );
        run(&text.replace("KEY", good)).exits(0);
        run(&text.replace("KEY", bad)).exits(1);
        let ran = run(&text.replace("KEY", ""));
        assert!(ran.code == 2 && ran.out.contains(&format!("`{path}`")), "{path}: {ran}");
    }
}

#[test]
fn a_guess_that_decides_nothing_leaves_the_answer() {
    for (target, code) in [("50%", 0), ("100%", 1)] {
        run(&format!(
            "workload.rate = '30/s'
            phases = {{ faults = '12s', quiet = '15s' }}
            balancer.lb = {{ to = 'api', health = true }}
            service.api.replicas = 3
            fault = [{{ kind = 'crash', kills = 'process', target = 'api-1', at = '1s', for = '11s' }}]
            slo = [{{ metric = 'availability', at_least = '{target}' }}]"
        ))
        .exits(code);
    }
}

/// About every second seed loses a response, and each lost response is a duplicate, whatever the back-off is.
#[test]
fn a_rare_violation_is_not_blamed_on_a_guess() {
    let verdicts = |backoff: &str| {
        let folder = tempfile::tempdir().unwrap();
        let text = format!(
            "workload.rate = '30/s'
            phases = {{ faults = '3s', quiet = '2s' }}
            service.api = {{ calls = ['payments'], timeout = '200ms', attempts = 4, promises.no-duplicate-effects = true, {backoff} }}
            external.payments = {{ errors = '30%', effects = true }}
            fault = [{{ kind = 'loss', call = 'api -> payments', messages = 'responses', share = '1%', at = '0s', for = '3s', min_effect = 0 }}]"
        );
        write(&folder, "a.toml", text);
        let ran = run_in(
            &folder,
            &["run", "a.toml", "--seeds", "0..16", "--keep", "none", "--format", "json"],
        );
        let json = ran.json();
        Vec::from_iter(
            json["runs"].as_array().unwrap().iter().map(|run| run["verdict"] == "invalid"),
        )
    };
    let with_guess = verdicts("");
    assert!(with_guess.contains(&true) && with_guess.contains(&false), "{with_guess:?}");
    assert_eq!(with_guess, verdicts("backoff = '50ms'"));
}
