//! What an operator does: joins and leaves in a scenario, and the actions that a search draws.

use std::fs;

use tempfile::TempDir;

use super::{Need, RESULT, RUN, check, lacks, project, store, store_in_python};

wrack_cases::tests!("operators.cases");

const COMMAND: &str = "python3 {here}/store.py";
const SEARCH: [&str; 8] =
    ["sweep", "--system", "system.toml", "--jobs", "1", "--until-found", "--seeds", "0..12"];

/// Two stores that do not know of each other. n3 joins, and then n1 leaves.
fn changing(keys: &str) -> TempDir {
    let faults = "[[fault]]\nkind = 'join'\ntarget = 'n3'\nat = '200ms'\n\
                  [[fault]]\nkind = 'leave'\ntarget = 'n1'\nat = '300ms'\n";
    two_stores(keys, faults)
}

fn two_stores(keys: &str, sections: &str) -> TempDir {
    let keys = format!(
        "nodes = 2\npromises = ['liveness']\nready = 'http://{{address}}:8080/k'\nstarts_within = '5s'\n{keys}"
    );
    let system = store(COMMAND).replace("nodes = 1", &keys);
    let system = system.split_once("read = ").unwrap().0.to_owned()
        + "look = { request = 'GET /k', weight = 1 }";
    let folder = project(&system, &store_in_python(), "");
    let scenario = format!(
        "title = 't'\nstory = 's'\nhypothesis = 'h'\nworkload = {{ name = 'own', rate = '20/s' }}\n\
         phases = {{ faults = '3s', quiet = '2s' }}\nminimum = {{ ok_operations = 10, reads = 0, overlapping_pairs = 0 }}\n{sections}"
    );
    fs::write(folder.path().join("faults.toml"), scenario).unwrap();
    folder
}

/// One store, whose search draws only these faults.
fn searched(keys: &str, faults: &str, python: &str) -> TempDir {
    let keys = format!("nodes = 1\nsearch.faults = [{faults}]\n{keys}");
    project(&store(COMMAND).replace("nodes = 1", &keys), python, "")
}

#[test]
#[ignore = "slow"]
fn changes_happen_in_order_and_a_failed_step_is_repeated_with_the_next_peer() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = changing(
        "leave = 'true {host} {peers}'\njoin = { before = 'test {peer} = 10.77.0.2', after = 'true {host}' }",
    );
    check(folder.path(), &RUN, 0, "n3 joined from ").says("n1 left from ");
    let log = fs::read_to_string(folder.path().join(RESULT).join("members/operator.log")).unwrap();
    let commands = Vec::from_iter(log.lines().filter_map(|line| Some(line.split_once("$ ")?.1)));
    assert_eq!(
        commands,
        [
            "test 10.77.0.1 = 10.77.0.2",
            "test 10.77.0.2 = 10.77.0.2",
            "true n3",
            "true n1 10.77.0.2 10.77.0.3"
        ]
    );
}

#[test]
#[ignore = "slow"]
fn a_command_that_never_succeeds_has_no_effect_and_gives_no_verdict() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = searched("faults.tidy.inject = 'false'", "'tidy', 'crash'", &store_in_python());
    let ran = check(
        folder.path(),
        &[&SEARCH[..7], &["1..2"]].concat(),
        2,
        "`inject` of tidy succeeded in no seed",
    );
    ran.says("`inject` of tidy failed in ").says("without effect: tidy");
    let tried = "tried:";
    ran.prints(tried);
    assert!(!ran.out.lines().any(|line| line.contains(tried) && line.contains("tidy")), "{ran}");
}

#[test]
#[ignore = "slow"]
fn a_runbook_acts_on_a_real_program_and_an_action_that_never_happens_gives_no_verdict() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system = store(COMMAND).replace("nodes = 1", "nodes = 1\npromises = ['liveness']")
        + "[system.faults.flush]\ninject = 'true flushed {host}'\n";
    let with = |actions: &str| project(&system, &store_in_python(), actions);
    let folder = with(
        "[[action]]\nkind = 'restart'\ntarget = 'n1'\nat = '500ms'\ntakes = '500ms'\n\
         [[action]]\nkind = 'flush'\ntarget = 'n1'\nat = '2s'\ntakes = '700ms'\n",
    );
    check(folder.path(), &RUN, 0, "valid");
    let result = fs::read_to_string(folder.path().join(RESULT).join("result.json")).unwrap();
    let result: serde_json::Value = serde_json::from_str(&result).unwrap();
    let started_ms =
        |index: usize| result["faults"][index]["injected_ns"].as_u64().unwrap() / 1_000_000;
    assert_eq!(started_ms(0), 1_000);
    // The command itself takes a moment.
    assert!((2_700..2_750).contains(&started_ms(1)), "{}", started_ms(1));
    let never = "[[action]]\nkind = 'restart'\ntarget = 'n1'\non = { fact = 'paused' }\n";
    check(with(never).path(), &RUN, 2, "never took place");
    check(with(&format!("{never}optional = true")).path(), &RUN, 0, "valid");
}

/// The store exits at once if it is started after the action `break`.
fn with_runbook(actions: &str) -> TempDir {
    let system = store(COMMAND).replace("nodes = 1", "nodes = 1\npromises = ['liveness']")
        + "[system.faults]\nflush.inject = 'true'\nbreak.inject = 'touch {data}/broken'\n\
           promote.inject = \"sh -c 'echo no standby >&2; exit 3'\"\n";
    let python = format!("import os\nassert not os.path.exists('broken')\n{}", store_in_python());
    let sections = actions
        .lines()
        .map(|keys| format!("[[action]]\ntarget = 'n1'\n{}\n", keys.trim().replace(", ", "\n")));
    project(&system, &python, &String::from_iter(sections))
}

/// The kind and the status of each action of the run in this folder.
fn outcomes(folder: &TempDir) -> Vec<String> {
    let summary = crate::program::read_json(folder.path().join("wrack-out/summary.json"));
    let actions = summary["runs"][0]["actions"].as_array().into_iter().flatten();
    actions
        .map(|action| format!("{} {}", action["kind"], action["status"]).replace('"', ""))
        .collect()
}

#[test]
#[ignore = "slow"]
fn every_action_on_a_real_program_is_done_failed_or_pending() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_runbook(
        "kind = 'restart', at = '200ms', down = '200ms'
         kind = 'stop', at = '1s', for = '300ms'
         kind = 'stop', at = '1100ms', for = '100ms'
         kind = 'isolate', at = '2s', for = '100ms'
         kind = 'flush', at = '2200ms'
         kind = 'flush', at = '2400ms', background = true
         kind = 'restart', on = { fact = 'crashed' }, takes = '5s', optional = true",
    );
    check(folder.path(), &RUN, 0, "no faults; 5 actions done, 1 failed, 1 pending");
    let expected = [
        "restart done",
        "stop done",
        "stop failed",
        "isolate done",
        "flush done",
        "flush done",
        "restart pending",
    ];
    assert_eq!(outcomes(&folder), expected);
}

#[test]
#[ignore = "slow"]
fn an_action_whose_command_fails_says_why_and_passes_only_if_it_is_optional() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    for is_background in [false, true] {
        for (optional, code) in [("", 2), (", optional = true", 0)] {
            let keys =
                format!("kind = 'promote', at = '1s', background = {is_background}{optional}");
            let folder = with_runbook(&keys);
            check(folder.path(), &RUN, code, "its command failed on n1").says("no standby");
            assert_eq!(outcomes(&folder), ["promote failed"]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_own_action_with_an_id_has_an_outcome() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_runbook(
        "kind = 'flush', at = '500ms', id = 7
         kind = 'promote', at = '1s', id = 123456, optional = true
         kind = 'flush', at = '2s', id = 500009",
    );
    check(folder.path(), &RUN, 0, "no faults; 2 actions done, 1 failed").says("no standby");
    assert_eq!(outcomes(&folder), ["flush done", "flush done", "promote failed"]);
}

#[test]
#[ignore = "slow"]
fn a_join_or_a_leave_is_done_failed_or_pending() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let declines = "'sh -c \"exit 77\"'";
    // In each case, a member joins and then n1 leaves.
    for (joiner, join, leave, reason, expected) in [
        ("n3", "'true'", "'true'", "2 actions done", ["join done", "leave done"]),
        ("n3", declines, "'true'", "it declined the change", ["join failed", "leave done"]),
        ("n3", "'true'", "'false'", "its command failed on n1", ["join done", "leave failed"]),
        ("n2", "'true'", "'true'", "n2: it is a member", ["join failed", "leave done"]),
        ("n3", "'sleep 3'", "'true'", "finished on 0 of 1", ["join done", "leave pending"]),
    ] {
        let actions = format!(
            "[[action]]\nkind = 'join'\ntarget = '{joiner}'\nat = '200ms'\n\
             [[action]]\nkind = 'leave'\ntarget = 'n1'\nat = '300ms'\n"
        );
        let folder = two_stores(&format!("join.before = {join}\nleave = {leave}"), &actions);
        let code = if expected == ["join done", "leave done"] { 0 } else { 2 };
        check(folder.path(), &RUN, code, "actions").says(reason);
        assert_eq!(outcomes(&folder), expected);
    }
}

#[test]
#[ignore = "slow"]
fn a_restart_that_outlasts_the_fault_phase_is_pending() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_runbook("kind = 'restart', at = '2500ms', down = '10s'");
    check(folder.path(), &RUN, 2, "lengthen `phases.faults`");
    assert_eq!(outcomes(&folder), ["restart pending"]);
}

#[test]
#[ignore = "slow"]
fn an_upgrade_is_done_only_if_the_new_version_keeps_running() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    for (command, code, outcome) in [(COMMAND, 0, "upgrade done"), ("false", 2, "upgrade failed")] {
        let keys = format!("nodes = 1\npromises = ['liveness']\nupgrade = '{command}'");
        let action = "[[action]]\nkind = 'upgrade'\ntarget = 'n1'\nat = '500ms'\n";
        let folder =
            project(&store(COMMAND).replace("nodes = 1", &keys), &store_in_python(), action);
        check(folder.path(), &RUN, code, "the action upgrade on n1");
        assert_eq!(outcomes(&folder), [outcome]);
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_a_restart_fails_if_the_program_exits_again() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_runbook("kind = 'break', at = '500ms'\nkind = 'restart', at = '1s'");
    check(folder.path(), &RUN, 1, "n1 did not come back up");
    assert_eq!(outcomes(&folder), ["break done", "restart failed"]);
}
