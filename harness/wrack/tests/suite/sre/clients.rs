//! Load and clients: arrivals, failover, hedging and retry budgets.

use std::ops::Range;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Operation, Outcome};
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Remarks, Scenario};

const REPLICAS: &str = "design = { name = 'crdt', objects = 'counter', replicas = 2 }";
const RAFT: &str = "design = { name = 'raft', nodes = 3 }";
const TWO_REGIONS: &str = "regions = { us.nodes = ['region-1'], eu.nodes = ['region-2'] }
    route = [{ between = 'us', and = 'eu', latency = '50ms' }]";

fn read(keys: &str) -> Result<Scenario, String> {
    let text = format!(
        "title = 't'\nstory = 's'\nhypothesis = 'h'\nphases = {{ faults = '9s', quiet = '1s', beyond_model = true }}\n{keys}"
    );
    wrack_scenario::read("clients", &text, &Catalogue::builtin().names())
        .map_err(|error| error.to_string())
}

/// The operations of the workload in a run of ten seconds, which must have no anomaly.
fn run(keys: &str) -> Vec<Operation> {
    let catalogue = Catalogue::builtin();
    let scenario = read(keys).unwrap_or_else(|error| panic!("{error}"));
    let case = Case {
        scenario: &scenario,
        design: catalogue.of(&scenario),
        variant: &scenario.variants[0],
    };
    let run = case.tried(1);
    assert!(run.anomalies().next().is_none(), "{:?}", run.anomalies().next());
    run.history.operations.iter().filter(|one| one.invoke.ns < 10 * SECOND).cloned().collect()
}

fn during(operations: &[Operation], milliseconds: Range<u64>) -> Vec<&Operation> {
    operations.iter().filter(|one| milliseconds.contains(&(one.invoke.ns / MILLISECOND))).collect()
}

fn slowest_ms(operations: &[Operation], milliseconds: Range<u64>) -> u64 {
    during(operations, milliseconds).into_iter().map(latency_ms).max().unwrap()
}

fn latency_ms(operation: &Operation) -> u64 {
    (operation.complete.ns - operation.invoke.ns) / MILLISECOND
}

fn retries(operation: &Operation) -> u32 {
    operation.details.as_ref().and_then(|details| details.attempts).map_or(0, |count| count - 1)
}

#[test]
#[ignore = "slow"]
fn arrivals_have_the_same_bursts_for_any_number_of_clients() {
    let long_gaps = |keys: &str, heading: &str| {
        let all = run(&format!(
            "{heading}\n{REPLICAS}\nworkload = {{ name = 'counter', rate = '100/s', {keys} }}"
        ));
        all.windows(2)
            .filter(|pair| pair[1].invoke.ns - pair[0].invoke.ns > 20 * MILLISECOND)
            .count()
    };
    // Of 1,000 exponential gaps, 1,000 / e² = 135 are longer than twice the mean.
    assert!((105..165).contains(&long_gaps("clients = 1", "")));
    assert!((105..165).contains(&long_gaps("clients = 200", "")));
    assert_eq!(long_gaps("clients = 1, arrivals = 'even'", ""), 0);
    assert_eq!(long_gaps("clients = 1", "seed = 1\nrevision = 21"), 0);
}

#[test]
#[ignore = "slow"]
fn a_surge_multiplies_a_ramp_and_leaves_later_steps_in_place() {
    let all = run(&format!(
        "{REPLICAS}\nfault = [{{ kind = 'load-surge', multiplier = 2, hot = '0%', at = '4s', for = '2s' }}]
        [workload]\nname = 'counter'\nclients = 1\narrivals = 'even'\ndistribution = {{ hot = '80%' }}
        rate = ['20/s', {{ at = '2s', to = '100/s', over = '4s' }}, {{ at = '8s', to = '10/s' }}]"
    ));
    for (from_ms, expected) in [(0, 40), (2_000, 80), (4_000, 320), (6_000, 200), (8_000, 20)] {
        let count = during(&all, from_ms..from_ms + 2_000).len();
        assert!(count.abs_diff(expected) <= 2, "{count} operations from {from_ms} ms");
    }
    let hot = all.iter().filter(|one| one.key == "k0").count();
    assert!((75..85).contains(&(100 * hot / all.len())), "{hot}");
}

#[test]
#[ignore = "slow"]
fn a_client_pays_for_a_dead_home_once_and_then_returns_to_it() {
    let all = run(&format!(
        "{REPLICAS}\n{TWO_REGIONS}\nworkload = {{ name = 'counter', clients = 4 }}
        fault = [{{ kind = 'crash', target = 'region-1', at = '1s', for = '6s' }}]"
    ));
    assert!(slowest_ms(&all, 0..900) < 20);
    assert!(slowest_ms(&all, 1_000..2_000) > 500);
    assert!((100..120).contains(&slowest_ms(&all, 2_000..7_000)));
    assert!(slowest_ms(&all, 7_500..10_000) < 20);
}

#[test]
#[ignore = "slow"]
fn clients_spread_over_servers_with_a_capacity_during_and_after_a_rolling_restart() {
    // Each server can take 100/s: half of the load, but not two thirds.
    let all = run("design = { name = 'crdt', objects = 'counter', replicas = 3 }
        workload = { name = 'counter', clients = 6, rate = '174/s', arrivals = 'even' }
        capacity = [{ service_time = '10ms', peer_service_time = '1us' }]
        fault = [{ kind = 'crash', kills = 'process', target = 'region-1', at = '1s', for = '3s' },
                 { kind = 'crash', kills = 'process', target = 'region-2', at = '5s', for = '2s' }]");
    assert!(slowest_ms(&all, 0..10_000) < 200);
}

#[test]
#[ignore = "slow"]
fn a_client_does_not_ask_its_local_follower_every_time() {
    // Each client is 20 ms from one node and 30 ms from the others, so a redirect would add 40 ms.
    let all = run(&format!(
        "{RAFT}\nworkload = {{ name = 'register', clients = 2 }}\nnetwork.client_latency = '20ms'
        route = [{{ between = 'client-1', and = ['n2', 'n3'], latency = '10ms' }},
                 {{ between = 'client-2', and = ['n1', 'n3'], latency = '10ms' }}]"
    ));
    let redirected = during(&all, 2_000..10_000).into_iter().filter(|one| latency_ms(one) >= 100);
    assert!(redirected.count() <= 8);
}

#[test]
#[ignore = "slow"]
fn refused_clients_do_not_wait_for_their_timeout() {
    for (fault, is_silent) in [
        ("kind = 'crash'", true),
        ("kind = 'crash', kills = 'process'", false),
        ("kind = 'partition', mode = 'refuse'", false),
    ] {
        let all = run(&format!(
            "{RAFT}\nworkload.name = 'register'\nclient.timeout = '3s'\ndisk.sync_latency = '10ms'
            fault = [{{ {fault}, target = {{ role = 'leader' }}, at = '2s', for = '4s' }}]"
        ));
        assert_eq!(slowest_ms(&all, 0..10_000) >= 3_000, is_silent, "{fault}");
    }
}

#[test]
#[ignore = "slow"]
fn a_refusal_has_no_effect_but_a_reset_or_a_duplicate_may_have() {
    for (duplicates, refused) in [("0%", Outcome::Fail), ("50%", Outcome::Info)] {
        let all = run(&format!(
            "{RAFT}\nworkload.name = 'register'\nnetwork.client_latency = '100ms'
            client = {{ attempts = 1, late_duplicates = '{duplicates}' }}
            fault = [{{ kind = 'crash', kills = 'process', target = {{ some = 'all' }}, at = '3s', for = '2s' }}]"
        ));
        for (milliseconds, outcome, error) in [
            (2_900..3_000, Outcome::Info, "connection reset"),
            (3_100..4_000, refused, "connection refused"),
        ] {
            let affected = during(&all, milliseconds);
            assert!(!affected.is_empty());
            for one in affected {
                assert_eq!(one.outcome, outcome);
                assert_eq!(one.details.as_ref().unwrap().error.as_deref(), Some(error));
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_hedge_hides_a_paused_server_but_repeats_no_write_without_retries() {
    let with_attempts = |attempts| {
        run(&format!(
        "{REPLICAS}\nworkload.name = 'counter'\nclient = {{ hedge = '20ms', attempts = {attempts} }}
        fault = [{{ kind = 'pause', target = 'region-1', at = '2s', for = '2s' }}]"
    ))
    };
    assert!((20..45).contains(&slowest_ms(&with_attempts(3), 0..10_000)));
    for one in with_attempts(1) {
        assert!(if one.function == "read" { latency_ms(&one) < 45 } else { retries(&one) == 0 });
    }
}

#[test]
#[ignore = "slow"]
fn the_retry_budget_depends_neither_on_the_time_nor_on_the_clients() {
    for (clients, at) in [(1, "0s"), (1, "6s"), (300, "6s")] {
        let all = run(&format!(
            "{REPLICAS}\nworkload = {{ name = 'counter', clients = {clients} }}\nclient = {{ budget = '10%', timeout = '100ms' }}
            fault = [{{ kind = 'loss', messages = 'requests', share = '100%', at = '{at}', for = '2s' }}]"
        ));
        // The full bucket, and a tenth of 100 requests.
        let count: u32 = all.iter().map(retries).sum();
        assert!((17..=23).contains(&count), "{count} retries of {clients} clients at {at}");
    }
}

#[test]
#[ignore = "slow"]
fn a_written_scenario_keeps_its_load_and_hedge() {
    let scenario = read(&format!(
        "{RAFT}\nclient.hedge = '20ms'\n[workload]\nname = 'register'\narrivals = 'even'\ndistribution = {{ hot = '80%' }}
        rate = ['20/s', {{ at = '2s', to = '100/s', over = '4s' }}, {{ at = '8s', to = '10/s' }}]"
    )).unwrap();
    let names = Catalogue::builtin().names();
    let text = wrack_scenario::write(&scenario, &names, &Remarks::default());
    let again = wrack_scenario::read("again", &text, &names).unwrap();
    assert_eq!(again.load_shape, scenario.load_shape);
    assert_eq!(again.hedge_after_ns, Some(20 * MILLISECOND));
}

#[test]
#[ignore = "slow"]
fn settings_that_cannot_work_are_errors() {
    for (keys, expected) in [
        ("rate = []", "begins with the starting rate"),
        ("rate = ['1/s', '2/s']", "a step or a ramp"),
        (
            "rate = ['1/s', { at = '5s', to = '2/s' }, { at = '4s', to = '3/s' }]",
            "must be 5s or later",
        ),
        ("rate = ['1/s', { at = '5s', to = '2/s', over = '6s' }]", "clients stop at 10s"),
        ("pace = 'closed'\nrate = ['1/s', { at = '5s', to = '2/s' }]", "needs an open pace"),
        ("pace = 'closed'\narrivals = 'poisson'", "needs an open pace"),
        ("keys = 1\ndistribution = { hot = '9%' }", "needs other keys"),
        ("distribution = { hot = '9%', zipf = 1 }", "cannot be combined"),
        ("[client]\nhedge = '1s'", "shorter than `timeout`"),
        (
            "mix = { write = 1 }\n[client]\nhedge = '1ms'\nattempts = 1",
            "no operation can be hedged",
        ),
    ] {
        let error = read(&format!("{RAFT}\n[workload]\nname = 'register'\n{keys}")).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
