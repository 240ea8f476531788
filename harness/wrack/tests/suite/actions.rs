//! Actions of operators: the past stays the same, their effects follow from formulas, and a runbook can be gated.

use wrack_history::action::outcome::{ActionReason, ActionStatus};
use wrack_history::duration::SECOND;
use wrack_history::{Fact, Operation, Run};
use wrack_runner::{Case, Catalogue};

wrack_cases::tests!("actions.cases");

fn execute(sections: &str, seed: u64) -> Run {
    execute_file(&format!("title = 't'\nstory = 's'\nhypothesis = 'h'\n{sections}"), seed)
}

pub(crate) fn execute_file(text: &str, seed: u64) -> Run {
    let designs = Catalogue::builtin();
    let scenario = wrack_scenario::read("a.toml", text, &designs.names())
        .unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let chosen = scenario.variant_for("reference");
    let variant = scenario.variants.iter().find(|one| one.variant == chosen).unwrap();
    Case { scenario: &scenario, design: designs.of(&scenario), variant }.run(seed)
}

fn ended_before(run: &Run, ns: u64) -> Vec<&Operation> {
    run.history.operations.iter().filter(|operation| operation.complete.ns < ns).collect()
}

#[test]
#[ignore = "slow"]
fn everything_before_an_action_stays_the_same_and_something_after_it_changes() {
    for (design, workload, node, setting) in [
        ("raft", "register", "n2", "design.heartbeat = '20ms'"),
        ("single-writer", "register", "owner-1", "design.lease = '30s'"),
        ("outbox", "append-set", "orders", "design.poll = '20ms'"),
        ("crdt", "cart", "region-1", "variant = 'reference'"),
    ] {
        let base = format!(
            "design = {{ name = '{design}' }}\nworkload = {{ name = '{workload}', rate = '100/s' }}\n\
             capacity = [{{ service_time = '4ms', peer_service_time = '10us' }}]\nphases = {{ faults = '3s', quiet = '1s', beyond_model = true }}\n\
             fault = [{{ kind = 'loss', share = '5%', at = '500ms' }}]\n"
        );
        let target = format!("target = '{node}'");
        let mut actions = Vec::from_iter(
            ["restart", "stop", "isolate"].map(|kind| format!("kind = '{kind}'\n{target}")),
        );
        actions.extend([
            "kind = 'repair'".into(),
            "kind = 'shed-load'\nshare = '50%'".into(),
            "kind = 'add-capacity'\nworkers = 3".into(),
            "kind = 'set'\nclient.timeout = '20ms'".into(),
            "kind = 'set'\nworkload.rate = '300/s'".into(),
            format!("kind = 'set'\n{setting}"),
        ]);
        for (seed, action) in (0..).zip(actions) {
            let without = execute(&base, seed);
            let with = execute(
                &format!("{base}[[action]]\nat = '1500ms'\ntakes = '500ms'\n{action}"),
                seed,
            );
            assert!(ended_before(&with, 2 * SECOND).len() > 50, "{design}: {action}");
            assert_eq!(
                ended_before(&with, 2 * SECOND),
                ended_before(&without, 2 * SECOND),
                "{design}: {action}"
            );
            assert_ne!(with.history.operations, without.history.operations, "{design}: {action}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn shedding_and_a_new_rate_have_the_stated_size() {
    let run = execute(
        "design = { name = 'raft' }\nworkload = { name = 'register', rate = '100/s' }\nphases = { faults = '20s', quiet = '1s' }\n\
         action = [{ kind = 'shed-load', share = '30%', at = '2s', for = '8s' }, { kind = 'set', workload.rate = '300/s', at = '12s' }]",
        0,
    );
    let during = |from: u64, to: u64| {
        let all = run.history.operations.iter();
        Vec::from_iter(
            all.filter(|operation| (from * SECOND..to * SECOND).contains(&operation.invoke.ns)),
        )
    };
    let failed = |from, to| {
        during(from, to)
            .iter()
            .filter(|operation| !wrack_history::answer::is_served(operation))
            .count()
    };
    // Three standard deviations of a Poisson count.
    assert!(failed(2, 10).abs_diff(240) < 47, "{}", failed(2, 10));
    assert_eq!(failed(10, 20), 0);
    assert!(during(12, 20).len().abs_diff(2_400) < 147, "{}", during(12, 20).len());
}

#[test]
#[ignore = "slow"]
fn a_forced_failover_is_safe_with_fencing_and_splits_the_brain_without_it() {
    let sections = |variant: &str| {
        format!(
            "variant = '{variant}'\ndesign = {{ name = 'single-writer', lease = '20s' }}\n\
             workload = {{ name = 'register', rate = '100/s' }}\nphases = {{ faults = '8s', quiet = '3s' }}\n\
             action = [{{ kind = 'fail-over', at = '3s' }}]\n"
        )
    };
    assert_eq!(execute(&sections("reference"), 0).anomalies().count(), 0);
    assert!(execute(&sections("no_fencing"), 0).anomalies().any(|anomaly| anomaly.code == "LIN"));
}

#[test]
#[ignore = "slow"]
fn of_overlapping_sheds_only_the_one_that_rejects_requests_has_an_effect() {
    let run = execute(
        "design = { name = 'raft' }\nworkload = { name = 'register', rate = '100/s' }\nphases = { faults = '4s', quiet = '1s' }\n\
         action = [{ kind = 'shed-load', share = '50%', at = '1s' }, { kind = 'shed-load', share = '10%', at = '2s', for = '1s' }]",
        0,
    );
    let operations =
        run.history.operations.iter().filter(|operation| operation.invoke.ns >= SECOND);
    let failed =
        operations.filter(|operation| !wrack_history::answer::is_served(operation)).count();
    assert!(failed > 100, "{failed}");
    assert_eq!(Vec::from_iter(run.faults.iter().map(|action| action.effect)), [failed as u64, 0]);
}

#[test]
#[ignore = "slow"]
fn a_rolling_restart_fails_exactly_if_one_of_its_nodes_stays_dead() {
    for node in ["n1", "n2", "n3"] {
        let outcome = |lasts: &str| {
            let sections = format!(
                "design = {{ name = 'raft', nodes = 3 }}\nworkload.name = 'register'\n\
                 phases = {{ faults = '7s', quiet = '1s', beyond_model = true }}\n\
                 action = [{{ kind = 'set', design.heartbeat = '20ms', at = '2s' }}]\n\
                 [[fault]]\nkind = 'crash'\ntarget = '{node}'\nat = '1s'\n{lasts}"
            );
            execute(&sections, 0).actions.remove(0)
        };
        let dead = outcome("");
        assert_eq!(dead.status, ActionStatus::Failed);
        assert_eq!(dead.reason, Some(ActionReason::StillDown { nodes: vec![node.into()] }));
        let revived = outcome("for = '5s'");
        assert_eq!((revived.status, revived.at_ns), (ActionStatus::Done, 6 * SECOND));
    }
}

/// This also holds for the restarts that are still due when `for` has passed, and for those of a rollback.
#[test]
#[ignore = "slow"]
fn a_deploy_keeps_one_node_at_a_time_down_for_a_second() {
    for (keys, restarts) in [
        ("", 3),
        ("for = '500ms'", 3),
        ("for = '1100ms'", 3),
        ("for = '1500ms'\nrollback = true", 4),
        ("for = '4s'\nrollback = true", 6),
    ] {
        let sections = format!(
            "design.name = 'schema-migration'\nworkload.name = 'register'\n\
             phases = {{ faults = '9s', quiet = '1s' }}\n\
             [[fault]]\nkind = 'deploy'\ntarget = ['app-1', 'app-2', 'app-3']\nat = '1s'\n{keys}"
        );
        let mut facts = execute(&sections, 0).facts;
        facts.retain(|record| matches!(record.fact, Fact::Crashed | Fact::Booted { boot: 1.. }));
        assert_eq!(facts.len(), 2 * restarts, "{keys}: {facts:?}");
        // One node can start in the same instant in which the next one stops.
        facts.sort_by_key(|record| (record.ns, record.fact == Fact::Crashed));
        for [stop, start] in facts.as_chunks().0 {
            assert_eq!((start.node, start.ns), (stop.node, stop.ns + SECOND), "{keys}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_action_after_the_recovery_never_improves_an_outage_metric() {
    let crash = "fault = [{ kind = 'crash', target = 'owner-1', at = '1s', for = '2s' }]";
    let restart = "{ kind = 'restart', target = 'owner-1', at = '1s' },";
    let shed =
        |at| format!("{{ kind = 'shed-load', share = '10%', at = '{at}s', for = '500ms' }},");
    for (seed, quantile) in (0..).zip(["p10", "p50", "p99"]) {
        for (fault, action) in [(crash, ""), ("", restart)] {
            let values = |later: &str| {
                let sections = format!(
                    "design = {{ name = 'single-writer', lease = '4s', first_leader = 'owner-1' }}
workload = {{ name = 'register' }}
phases = {{ faults = '12s', quiet = '2s' }}
{fault}
action = [{action}{later}]
slo = [
    {{ metric = 'failover-time', quantile = '{quantile}', at_most = '100ms' }},
    {{ metric = 'recovery', quantile = '{quantile}', at_most = '100ms' }},
]"
                );
                Vec::from_iter(execute(&sections, seed).slos.iter().map(|slo| slo.met))
            };
            let alone = values("");
            assert_eq!(alone[0], Some(false));
            assert_eq!(values(&(shed(8) + &shed(10))), alone, "{quantile} {fault}{action}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_rollback_is_done_only_if_the_old_version_runs_again() {
    for (bake, status) in [("60s", ActionStatus::Done), ("1s", ActionStatus::Failed)] {
        let sections = format!(
            "design = {{ name = 'schema-migration', bake = '{bake}' }}
workload = {{ name = 'register' }}
fault = [{{ kind = 'deploy', target = ['app-1', 'app-2', 'app-3'], at = '1s' }}]
action = [{{ kind = 'roll-back', at = '12s' }}]
phases = {{ faults = '18s', quiet = '2s' }}"
        );
        let outcome = &execute(&sections, 0).actions[0];
        assert_eq!(outcome.status, status, "{outcome:?}");
        let is_refused = matches!(outcome.reason, Some(ActionReason::RollbackRefused { .. }));
        assert_eq!(is_refused, status == ActionStatus::Failed);
    }
}
