//! In an architecture, a cause names the wait or the call that mattered, and not one that only looks alike.

use super::printed;

const PHASES: &str = "phases = { faults = '14s', quiet = '12s' }\n";

/// Checks the first cause of a scenario with three seeds.
#[track_caller]
fn check(scenario: &str, says: &[&str], never_says: &str) {
    for seed in ["0", "1", "2"] {
        let cause = printed(&format!("{PHASES}{scenario}"), &["--seed", seed, "--keep", "none"]);
        assert!(says.iter().all(|words| cause.contains(words)), "seed {seed}: {cause}");
        assert!(!cause.contains(never_says), "seed {seed}: {cause}");
    }
}

/// A queue with two workers, whose events must not wait for more than 2 s.
fn workers(queue: &str, worker: &str, fault: &str) -> String {
    format!(
        "workload = {{ rate = '50/s', keys = 10, mix = {{ enqueue = 1 }} }}
         service.api.endpoint.enqueue.calls = [{{ publish = 'tasks' }}]
         queue.tasks = {{ {queue} }}
         service.worker = {{ replicas = 2, consumes = 'tasks', time = '60ms', {worker} }}
         store.locks = {{ design = 'raft', nodes = 3 }}
         fault = [{{ at = '4s', {fault} }}]
         slo = [{{ metric = 'event-lag', quantile = 'p100', at_most = '2s' }}]"
    )
}

const CRASH: &str = "kind = 'crash', target = 'worker-1', for = '1s'";
const BUSY: &str = "queued for a worker";

#[test]
fn an_event_that_waits_for_its_redelivery_does_not_wait_for_a_worker() {
    let scenario = workers("redeliver_after = '8s'", "", CRASH);
    check(&scenario, &["delivered again because worker-1", "`redeliver_after`"], BUSY);
}

#[test]
fn an_ordered_queue_holds_events_back_behind_an_unconfirmed_one() {
    let scenario = workers("ordered = true, redeliver_after = '8s'", "", CRASH);
    check(
        &scenario,
        &["behind an earlier event", "`redeliver_after`"],
        "tied up in calls to tasks",
    );
}

#[test]
fn a_standby_without_the_lease_is_not_short_of_workers() {
    let lease = "lease = { store = 'locks', duration = '8s', renew_within = '5s', every = '1s' }";
    let crash = "kind = 'crash', target = { role = 'worker.holder' }, for = '10s'";
    check(&workers("redeliver_after = '1s'", lease, crash), &["no working holder"], BUSY);
}

#[test]
fn slow_workers_are_short_of_workers() {
    let slow = "kind = 'slow-worker', target = 'worker', delay = '400ms', for = '8s'";
    check(&workers("", "concurrency = 4", slow), &[BUSY], "behind an earlier event");
}

#[test]
fn a_replica_that_nothing_reads_makes_no_endpoint_stale() {
    let scenario = "
        workload = { rate = '60/s', keys = 20, mix = { search = 3, post = 1 } }
        service.api.endpoint.search.calls = [{ read = 'index' }]
        service.api.endpoint.post.calls = [{ write = 'db' }]
        service.indexer = { consumes = 'feed', calls = [{ write = 'index', idempotency_key = true }] }
        store.db = { replicas = 1, lag = '3s', outbox = 'feed' }
        store.index = {}
        queue.feed.ordered = true
        fault = [{ kind = 'pause', target = 'db-relay', at = '4s', for = '5s' }]
        slo = [{ metric = 'staleness', endpoint = 'search', at_most = '1s' }]";
    check(scenario, &["db-relay, which was paused"], "db-2");
    // Neither does a replica that only another endpoint reads.
    let browse = "store.index = { replicas = 1, lag = '3s' }
        service.api.endpoint.browse.calls = [{ read = 'index', from = 'replica' }]";
    let scenario =
        scenario.replace("store.index = {}", browse).replace("post = 1", "post = 1, browse = 1");
    check(&scenario, &["db-relay, which was paused"], "index-2");
}

#[test]
fn a_rate_limit_is_among_the_settings_that_decide_an_slo() {
    let scenario = "
        workload = { rate = '100/s', mix = { get = 1 } }
        service.api.endpoint.get.calls = ['origin']
        external.origin.rate_limit = '60/s'
        slo = [{ metric = 'availability', at_least = '98%' }]";
    check(scenario, &["`rate_limit` of origin at 120/s instead of 60/s"], "`workers`");
}

#[test]
fn a_read_of_a_replica_shows_the_timeout_that_led_to_it() {
    let scenario = "
        workload = { rate = '60/s', keys = 10, mix = { get = 3, put = 1 } }
        service.api.endpoint.put.calls = [{ write = 'db' }]
        service.api.endpoint.get.calls = [{ read = 'db', timeout = '50ms', fallback = { read = 'db', from = 'replica' } }]
        service.api.endpoint.get.promises.bounded-staleness = '500ms'
        store.db = { replicas = 1, lag = '2s' }
        fault = [{ kind = 'slow-worker', target = 'db-1', delay = '100ms', at = '6s', for = '3s' }]";
    check(scenario, &["db-2 answered from its own copy", "A timer of api ran out"], "could not");
}

#[test]
fn a_cache_that_is_invalidated_first_is_refilled_from_the_other_one() {
    let scenario = "
        workload = { rate = '100/s', keys = 20, mix = { view = 9, edit = 1 } }
        service.web.endpoint.view = { calls = [{ call = 'profiles', cache = 'edge' }], promises.bounded-staleness = '1s' }
        service.web.endpoint.edit.calls = ['editor']
        service.profiles.calls = [{ read = 'db', cache = 'inner' }]
        service.editor.calls = [{ write = 'db' }, { invalidate = 'edge' }, { invalidate = 'inner' }]
        cache.edge.ttl = '20s'
        cache.inner.ttl = '20s'
        store.db = {}
        fault = [{ kind = 'latency', call = 'editor -> inner', delay = '300ms', at = '5s', for = '3s' }]";
    check(scenario, &["web filled edge from inner"], "already knew");
}

#[test]
fn an_orphan_of_a_parallel_call_shows_the_call_that_failed() {
    let scenario = "
        workload = { rate = '30/s', keys = 500, mix = { book = 1 } }
        service.api.endpoint.book = { calls = [{ parallel = [{ write = 'trips' }, 'reserver'] }], promises.no-orphans = ['airline'] }
        service.reserver.calls = ['airline']
        external.airline = { time = '30ms', effects = true }
        store.trips.data = 'set'
        fault = [{ kind = 'downstream-failure', target = 'trips', share = '30%', at = '5s', for = '1s' }]";
    check(scenario, &["The call from api to trips", "changed airline"], "had already changed");
}

#[test]
fn the_last_fault_to_end_does_not_trigger_a_lack_of_progress() {
    let scenario = "
        workload = { rate = '150/s', mix = { find = 1 } }
        service.api.endpoint.find.calls = [
            { call = 'search', timeout = '300ms', attempts = 3 },
            { call = 'ads', optional = true },
        ]
        service.search = { workers = 2, time = '10ms' }
        external.ads.time = '1ms'
        fault = [
            { kind = 'pause', target = 'search', at = '4s', for = '2s' },
            { kind = 'downstream-failure', target = 'ads', share = '30%', at = '3s', for = '9s' },
        ]";
    check(scenario, &["Triggered by the pause of search (F1)"], "downstream");
}

#[test]
fn a_fault_on_an_unrelated_call_is_no_trigger() {
    // With this seed, the read finds the replica behind only because a lost message has delayed the write.
    let scenario = "
        workload = { rate = '60/s', keys = 10, mix = { balance = 3, pay = 1 } }
        phases = { faults = '10s', quiet = '5s' }
        service.api.replicas = 2
        service.api.endpoint.balance.calls = [
            { call = 'auth', cache = 'sessions' },
            { read = 'ledger', timeout = '100ms', fallback = { read = 'ledger', from = 'replica' } },
        ]
        service.api.endpoint.balance.promises.read-your-writes = true
        service.api.endpoint.pay.calls = [{ call = 'fraud', optional = true, timeout = '50ms' }, { write = 'ledger' }]
        service.auth.time = '2ms'
        cache.sessions.ttl = '5s'
        external.fraud.time = '5ms'
        store.ledger = { replicas = 1, lag = '1500ms', time = '2ms' }
        fault = [
            { kind = 'loss', call = 'api -> fraud', share = '20%', at = '2s', for = '8s' },
            { kind = 'slow-worker', target = 'ledger-1', delay = '200ms', at = '5s', for = '3s' },
            { kind = 'eviction', target = 'sessions', at = '3s', for = '4s' },
        ]";
    let cause = printed(scenario, &["--seed", "0", "--keep", "none"]);
    assert!(cause.contains("Triggered by slow worker F2."), "{cause}");
    assert!(cause.contains("also needs the loss fault"), "{cause}");
}

#[test]
fn a_breaker_that_errors_opened_long_before_is_not_put_down_to_slow_calls() {
    let scenario = "workload.rate = '40/s'
        service.api = { calls = ['tax'], to.tax.breaker = { failures = 5, of = 10, for = '15s' } }
        external.tax.time = '15ms'
        fault = [{ kind = 'downstream-failure', target = 'tax', share = '100%', at = '3s', for = '1s' }]
        slo = [{ metric = 'availability', after = '9s', at_least = '99%' }]";
    check(scenario, &["circuit breaker was open", "before that had failed"], "finish processing");
}

#[test]
fn a_replica_that_refuses_connections_leads_to_the_health_checks_of_its_balancer() {
    let scenario = "workload.rate = '40/s'
        balancer.lb = { to = 'api', health = { every = '5s', timeout = '1s', failures = 2 } }
        service.api = { replicas = 3, time = '2ms' }
        fault = [{ kind = 'crash', target = 'api-2', kills = 'process', at = '1s', for = '12s' }]
        slo = [{ metric = 'availability', at_least = '95%' }]";
    check(scenario, &["connection refused", "`health.every` of lb -> api"], BUSY);
}

/// The law: the factor of nested retries does not depend on requests that never reach the callee. Every attempt fails here, so
/// each layer makes all of its attempts.
#[test]
fn other_endpoints_do_not_dilute_the_factor_of_nested_retries() {
    for others in [0, 1, 9] {
        let scenario = format!(
            "workload = {{ rate = '100/s', mix = {{ stock = 1, profile = {others} }} }}
            balancer.gw = {{ to = 'api', attempts = 2 }}
            service.api.to.inventory.attempts = 3
            service.api.endpoint = {{ stock.calls = ['inventory'], profile.time = '1ms' }}
            service.inventory.time = '5ms'
            fault = [{{ kind = 'downstream-failure', target = 'inventory', share = '100%', at = '1s', for = '12s' }}]
            slo = [{{ metric = 'retry-amplification', call = 'api -> inventory', at_most = 200 }}]"
        );
        check(&scenario, &["(attempts per call: 2.0 by gw and 3.0 by api)"], BUSY);
    }
}
