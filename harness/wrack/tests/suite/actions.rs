//! Actions of operators: the past stays the same, their effects follow from formulas, and a runbook can be gated.

use wrack_history::duration::SECOND;
use wrack_history::{Operation, Run};
use wrack_runner::{Case, Catalogue};

use crate::program::{inside, run, write_scenario};

/// The owner's host dies at 5 s, and its lease lasts for at least another 13 s.
const LOST_OWNER: &str = "design = { name = 'single-writer', lease = '20s' }
workload = { name = 'register', rate = '50/s', mix = { read = 1, write = 1 } }
client = { attempts = 3 }
fault = [{ kind = 'crash', target = { role = 'owner' }, at = '5s' }]
phases = { faults = '30s', quiet = '3s' }
slo = [{ metric = 'availability', at_least = '80%' }]
";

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
fn a_gate_tells_whether_a_runbook_is_fast_enough() {
    let folder = tempfile::tempdir().unwrap();
    let runbook = "[[action]]\nkind = 'fail-over'\non = { fact = 'crashed' }\ntakes = '2s'";
    let path = write_scenario(&folder, "runbook.toml", &format!("{LOST_OWNER}{runbook}"));
    run(&["gate", &path, "--seeds", "0..3", "--out", &inside(&folder, "gate")]).exits(0);
    let out = inside(&folder, "sweep");
    let compared =
        run(&["sweep", &path, "--seeds", "0..3", "--set", "action.0.takes=2s,12s", "--out", &out]);
    compared.prints("action.0.takes");
    let slow = write_scenario(
        &folder,
        "slow.toml",
        &format!("{LOST_OWNER}{}", runbook.replace("2s", "12s")),
    );
    run(&["gate", &slow, "--seeds", "0..3", "--out", &inside(&folder, "slow")])
        .exits(1)
        .prints("availability");
}

#[test]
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
