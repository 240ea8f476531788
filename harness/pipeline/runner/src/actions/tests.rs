//! Actions that alerts and metrics start, autoscaling, and the other actions on architectures.

use wrack_history::Run;
use wrack_history::action::outcome::{ActionReason, ActionStatus};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_scenario::Remarks;
use wrack_sim::TraceLevel;
use wrack_sim::chance::Periodic;

use crate::{Case, Catalogue};

/// Each replica serves 2 / 100 ms = 20 requests a second, and the load is 30.
const OVERLOADED: &str = "workload = { rate = '30/s', arrivals = 'even', clients = 1 }
phases = { faults = '30s', quiet = '2s' }
balancer.lb = { to = 'api', health = { needs_worker = false } }
service.api = { max_replicas = 3, workers = 2, queue = 2, time = '100ms', start = '6s' }
";
const AUTOSCALER: &str = "[[action]]
kind = 'scale'
target = 'api'
by = 1
when = { metric = 'utilisation', service = 'api', above = '70%', for = '3s', window = '2s' }
";
const STORES: &str = "workload = { rate = '40/s' }
phases = { faults = '10s', quiet = '2s' }
balancer.lb = { to = 'api' }
service.api = { replicas = 2, time = '20ms', start = '2s', calls = [{ write = 'db' }, { write = 'audit' }] }
store.audit = { replicas = 1 }
store.db = { replicas = 1 }
";
/// The owner's host dies at 5 s, and its lease lasts for at least another 13 s.
const LOST_OWNER: &str = "title = 't'\nstory = 's'\nhypothesis = 'h'
design = { name = 'single-writer', lease = '20s' }
workload = { name = 'register', rate = '50/s' }
fault = [{ kind = 'crash', target = { role = 'owner' }, at = '5s' }]
phases = { faults = '25s', quiet = '2s' }
alert = { objective = '99.99%', baseline_errors = '0.005%' }
";

fn execute(sections: &[&str]) -> Run {
    let designs = Catalogue::builtin();
    let scenario = wrack_scenario::read("a.toml", &sections.concat(), &designs.names())
        .unwrap_or_else(|mistakes| panic!("{mistakes}"));
    Case { scenario: &scenario, design: designs.of(&scenario), variant: &scenario.variants[0] }
        .run(1)
}

/// When metrics are first measured over a whole second, in the seed of [`execute`].
fn first_measurement_ns() -> u64 {
    SECOND + Periodic::Metrics.phase_ns(1, SECOND)
}

fn injections(run: &Run) -> Vec<u64> {
    let actions = run.faults.iter().filter(|fault| run.outcome_of(fault).is_some());
    actions.filter_map(|action| action.injected_ns).collect()
}

fn failures_ns(run: &Run) -> Vec<u64> {
    let failed = run.history.operations.iter().filter(|operation| !operation.is_ok());
    failed.map(|operation| operation.invoke.ns).collect()
}

#[test]
fn an_overload_lasts_until_the_autoscaler_has_reacted_and_the_replica_has_started() {
    let run = execute(&[OVERLOADED, AUTOSCALER]);
    // The threshold must hold for 3 s, and the start takes 6 s.
    let joins_ns = first_measurement_ns() + 9 * SECOND;
    assert_eq!(injections(&run), [first_measurement_ns() + 3 * SECOND]);
    assert_eq!((run.actions[0].status, run.actions[0].at_ns), (ActionStatus::Done, joins_ns));
    let failures = failures_ns(&run);
    let expected = (10 * joins_ns / SECOND) as usize;
    assert!(failures.len().abs_diff(expected) <= 8, "10 a second: {}", failures.len());
    assert!(failures.last().unwrap().abs_diff(joins_ns) < 500 * MILLISECOND);
    // The third replica was never added, and the second is measured from when it joined: 15 of 20 requests a second.
    let [_, added] = &run.usage.nodes[..] else { panic!("{:?}", run.usage.nodes.len()) };
    assert_eq!(added.total.length_ns, 32 * SECOND - joins_ns);
    assert!(added.total.utilisation_per_million().abs_diff(750_000) < 20_000);
}

#[test]
fn an_autoscaler_repeats_after_its_cooldown_up_to_the_largest_size() {
    let run = execute(&[OVERLOADED, AUTOSCALER, "cooldown = '10s'"]);
    assert_eq!(injections(&run), [3, 13].map(|seconds| first_measurement_ns() + seconds * SECOND));
    assert_eq!(run.actions.len(), 2);
}

#[test]
fn a_removed_replica_finishes_its_requests() {
    let service = "workload = { rate = '30/s' }\nphases = { faults = '5s', quiet = '1s' }\nbalancer.lb.to = 'api'
service.api = { replicas = 3, min_replicas = 1, workers = 30, time = '500ms' }\n";
    let run =
        execute(&[service, "action = [{ kind = 'scale', target = 'api', by = -5, at = '2s' }]"]);
    assert_eq!(run.faults[0].nodes, ["api-2", "api-3"]);
    assert_eq!(failures_ns(&run), [0; 0]);
}

#[test]
fn an_autoscaler_without_a_reason_to_act_is_no_doubt_but_an_untested_runbook_is() {
    let calm = OVERLOADED.replace("30/s", "5/s");
    let run = execute(&[&calm, AUTOSCALER]);
    assert_eq!(run.actions[0].status, ActionStatus::Skipped);
    assert_eq!(run.doubts, [""; 0]);
    let runbook = "[[action]]\nkind = 'restart'\ntarget = 'api'\nwhen = { metric = 'error-rate', above = '1%' }";
    let doubts = execute(&[&calm, runbook]).doubts;
    assert!(doubts[0].contains("the error rate was never above 1%"), "{doubts:?}");
}

#[test]
fn a_crash_of_a_service_spares_the_replicas_that_do_not_run() {
    let run = execute(&[
        OVERLOADED,
        "fault = [{ kind = 'crash', target = 'api', at = '1s', for = '1s' }]",
    ]);
    assert_eq!(run.faults[0].nodes, ["api-1"]);
}

#[test]
fn a_runbook_starts_when_the_result_says_that_the_page_fired() {
    let run = execute(&[
        LOST_OWNER,
        "action = [{ kind = 'fail-over', when = { alert = 'page', after = '2s' } }]",
    ]);
    let pages = run.alerts.iter().filter(|alert| alert.severity == "page");
    let fired_ns = pages.filter_map(|alert| alert.fired_ns).min().unwrap();
    assert_eq!(injections(&run), [fired_ns + 2 * SECOND]);
    assert_eq!(run.actions[0].status, ActionStatus::Done);
}

#[test]
fn each_metric_starts_an_action_within_seconds_of_a_slowdown() {
    let base = "workload = { rate = '50/s' }\nphases = { faults = '10s', quiet = '1s' }
service.api = { workers = 2, queue = 10, time = '10ms' }
fault = [{ kind = 'slow-worker', target = 'api', delay = '190ms', at = '5s' }]\n";
    for threshold in [
        "metric = 'availability', below = '80%', window = '1s'",
        "metric = 'error-rate', endpoint = 'api', above = '20%', window = '1s'",
        "metric = 'latency', quantile = 'p50', above = '100ms', window = '1s'",
        "metric = 'utilisation', service = 'api', above = '90%', window = '1s'",
        "metric = 'queue-length', node = 'api', above = 5",
    ] {
        let action = format!("action = [{{ kind = 'repair', when = {{ {threshold} }} }}]");
        // It is one of the first two measurements after the slowdown.
        let possible = [4, 5].map(|seconds| vec![first_measurement_ns() + seconds * SECOND]);
        assert!(possible.contains(&injections(&execute(&[base, &action]))), "{threshold}");
    }
}

#[test]
fn the_utilisation_of_a_design_starts_an_action() {
    let run = execute(&["title = 't'\nstory = 's'\nhypothesis = 'h'
design = { name = 'single-writer', first_leader = 'owner-2' }
workload = { name = 'register', rate = '100/s' }
capacity = [{ service_time = '9ms', peer_service_time = '10us' }]
phases = { faults = '8s', quiet = '1s' }
[[action]]
kind = 'add-capacity'
workers = 3
when = { metric = 'utilisation', node = 'owner-2', above = '50%', for = '2s' }"]);
    let held_ns = injections(&run)[0] - first_measurement_ns();
    assert!((2 * SECOND..=3 * SECOND).contains(&held_ns));
}

#[test]
fn a_trigger_survives_tracing_and_the_writer() {
    let designs = Catalogue::builtin();
    let read = |text: &str| wrack_scenario::read("a.toml", text, &designs.names()).unwrap();
    let scenario = read(&[OVERLOADED, AUTOSCALER, "cooldown = '10s'"].concat());
    let written = read(&wrack_scenario::write(&scenario, &designs.names(), &Remarks::default()));
    assert_eq!(written.faults, scenario.faults);
    let variant = &scenario.variants[0];
    let case = Case { scenario: &scenario, design: designs.of(&scenario), variant };
    assert_eq!(case.run(1).trace_hash, case.traced(1, TraceLevel::Texts).trace_hash);
}

#[test]
fn a_failover_concerns_only_the_store_that_it_names() {
    let run = execute(&[STORES, "action = [{ kind = 'fail-over', to = 'db-2', at = '3s' }]"]);
    assert_eq!(run.actions[0].status, ActionStatus::Done);
    let run = execute(&[STORES, "action = [{ kind = 'fail-over', to = 'db-1', at = '3s' }]"]);
    assert_eq!(run.actions[0].reason, Some(ActionReason::NothingToChange));
}

#[test]
fn a_restart_is_done_when_the_replica_serves_and_costs_nothing_after_a_drain() {
    let restart = "[[action]]\nkind = 'restart'\ntarget = 'api-1'\nat = '3s'\n";
    let run = execute(&[STORES, restart]);
    assert_eq!(run.actions[0].at_ns, 6 * SECOND);
    assert!(failures_ns(&run).len().abs_diff(60) < 20, "half of 40 a second, for 3 s");
    let drain = "[[action]]\nkind = 'shift-load'\nfrom = 'api-1'\nat = '2s'\nfor = '5s'";
    let run = execute(&[STORES, restart, drain]);
    assert_eq!(failures_ns(&run), [0; 0]);
    assert!(run.faults[1].effect.abs_diff(100) < 25, "half of 40 a second, for 5 s");
}

#[test]
fn a_rolling_restart_loses_requests_only_without_a_drain() {
    let action = "[[action]]\nkind = 'rolling-restart'\ntarget = 'api'\nat = '1s'\n";
    let run = execute(&[STORES, action, "drain = '500ms'"]);
    // Each of two replicas drains for 0.5 s, is down for 1 s and starts for 2 s, with a gap of 0.2 s between them.
    assert_eq!(
        (run.actions[0].status, run.actions[0].at_ns),
        (ActionStatus::Done, 8_200 * MILLISECOND)
    );
    assert_eq!(failures_ns(&run), [0; 0]);
    let run = execute(&[&STORES.replace("20ms", "400ms"), action, "drain = '0s'"]);
    assert!(!failures_ns(&run).is_empty());
}

#[test]
fn added_workers_and_a_lower_rate_end_an_overload_at_once() {
    for action in ["kind = 'add-capacity', workers = 2", "kind = 'set', workload.rate = '10/s'"] {
        let run = execute(&[OVERLOADED, &format!("action = [{{ {action}, at = '5s' }}]")]);
        assert_eq!(run.actions[0].status, ActionStatus::Done);
        assert!(failures_ns(&run).last().unwrap().abs_diff(5 * SECOND) < 500 * MILLISECOND);
    }
}

#[test]
fn an_action_that_could_do_nothing_is_refused() {
    let names = Catalogue::builtin().names();
    for (base, action, expected) in [
        (STORES, "kind = 'fail-over', at = '1s'", "`fail-over` needs `to`"),
        (STORES, "kind = 'fail-over', to = 'api-2', at = '1s'", "not a node that can take over"),
        (OVERLOADED, "kind = 'fail-over', at = '1s'", "no store has a node"),
        (STORES, "kind = 'scale', target = 'api', by = 1, at = '1s'", "fixed number of replicas"),
        (STORES, "kind = 'shift-load', from = 'db-1', at = '1s'", "only the replicas of services"),
        (STORES, "kind = 'add-capacity', workers = 1, at = '1s'", "unlimited capacity"),
        (
            STORES,
            "kind = 'set', variant = 'reference', at = '1s'",
            "cannot be set in an architecture",
        ),
        (STORES, "kind = 'roll-back', at = '1s'", "nothing to roll back"),
        (STORES, "kind = 'repair', when = { alert = 'page' }", "has no alerts"),
        (STORES, "kind = 'repair', at = '1s', cooldown = '1s'", "only to an action with `when`"),
        (
            STORES,
            "kind = 'repair', when = { metric = 'utilisation', service = 'api', above = '1%' }",
            "never busy",
        ),
        (
            STORES,
            "kind = 'repair', when = { metric = 'error-rate', above = '1%', for = '1m' }",
            "cannot take effect before",
        ),
    ] {
        let text = format!("{base}action = [{{ {action} }}]");
        let mistakes = wrack_scenario::read("a.toml", &text, &names).expect_err(action).to_string();
        assert!(mistakes.contains(expected), "{mistakes}");
    }
}
