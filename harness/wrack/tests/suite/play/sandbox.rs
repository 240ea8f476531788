//! A sandbox: its controls work, and its saved scenario repeats the session.

use serde_json::{Value, json};
use wrack_play::Sandbox;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::Scenario;

use super::{commands, has_all_cases, part, request};
use crate::manual::scenarios;
use crate::program::{inside, run, run_in, write};

const NOT_AVAILABLE: &str = "not available";

fn open(designs: &Catalogue, scenario: &Scenario, seed: u64) -> Result<Sandbox, String> {
    let variant = scenario.variants.last().unwrap();
    Sandbox::new(Case { scenario, design: designs.of(scenario), variant }, designs.names(), seed)
}

fn send(sandbox: &mut Sandbox, command: Value) -> Value {
    serde_json::to_value(sandbox.answer(request(command), 0)).unwrap()
}

/// Asserts that `wrack run` gives the saved scenario the trace hash that the page shows.
fn is_repeated(sandbox: &mut Sandbox) {
    let saved = send(sandbox, json!({ "type": "save" }));
    let folder = tempfile::tempdir().unwrap();
    let text = saved["download"]["text"].as_str().unwrap();
    let path = write(&folder, saved["download"]["name"].as_str().unwrap(), text);
    let again = run(&["run", &path, "--format", "json", "--out", &inside(&folder, "out")]).json();
    let hash = again["runs"][0]["trace_hash"].as_str().unwrap();
    assert!(part(&saved, "summary").contains(hash), "{text}");
}

fn small(designs: &Catalogue, sections: &str) -> Sandbox {
    let text = format!(
        "title = '<b>t'\nstory = 's'\nhypothesis = 'h'\nphases = {{ faults = '5s', quiet = '3s' }}\n{sections}"
    );
    open(designs, &wrack_scenario::read("a/b.toml", &text, &designs.names()).unwrap(), 3).unwrap()
}

#[test]
#[ignore = "slow"]
fn a_retry_storm_is_provoked_cured_and_saved() {
    let designs = Catalogue::builtin();
    let mut sandbox = small(
        &designs,
        "design = { name = 'single-writer' }\ncapacity = [{ target = 'owner-1', service_time = '12ms', peer_service_time = '10us' }]\n\
         workload = { name = 'register', rate = '50/s' }\nclient = { attempts = 5, timeout = '200ms' }",
    );
    let mut act = |at_ms: u64, command: Value| {
        send(&mut sandbox, json!({ "type": "seek", "to_ms": at_ms }));
        let response = send(&mut sandbox, command);
        assert_eq!(response["problem"], Value::Null);
        assert!(!part(&response, "head").contains("<b>t"));
        part(&response, "summary").to_owned()
    };
    assert!(act(0, json!({ "type": "look" })).contains("liveness: passed"));
    act(4_000, json!({ "type": "act", "move": "surge", "multiplier": 3 }));
    assert!(act(6_000, json!({ "type": "end", "index": 0 })).contains("liveness: violated"));
    act(10_000, json!({ "type": "act", "move": "set", "key": "client.attempts", "value": "1" }));
    assert!(
        act(11_000, json!({ "type": "act", "move": "restart", "node": "owner-1" }))
            .contains("liveness: passed")
    );
    is_repeated(&mut sandbox);
}

#[test]
#[ignore = "slow"]
fn a_move_that_no_control_offers_or_that_is_too_costly_is_refused_and_changes_nothing() {
    let designs = Catalogue::builtin();
    let mut sandbox = small(
        &designs,
        "design = { name = 'outbox' }\nworkload = { name = 'append-set', rate = '400/s' }",
    );
    let before = send(&mut sandbox, Value::Null);
    for (what, problem) in [
        (json!({ "move": "crash", "node": "\"\n[system]" }), NOT_AVAILABLE),
        (json!({ "move": "surge", "multiplier": 1_000 }), NOT_AVAILABLE),
        (json!({ "move": "set", "key": "client.attempts", "value": "1000" }), NOT_AVAILABLE),
        (json!({ "move": "set", "key": "design.relays", "value": "1" }), NOT_AVAILABLE),
        (json!({ "move": "set", "key": "workload.rate", "value": "8000/s" }), "too long to play"),
    ] {
        let mut command = what;
        command["type"] = "act".into();
        let response = send(&mut sandbox, command);
        assert!(response["problem"].as_str().unwrap().contains(problem), "{}", response["problem"]);
        assert_eq!(response["parts"], before["parts"]);
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_ends_when_the_same_fault_of_the_scenario_begins() {
    let sections = "design = { name = 'outbox' }\nworkload = { name = 'append-set' }\nfault = [{ kind = 'crash', target = 'broker', at = '4s' }]";
    let mut sandbox = small(&Catalogue::builtin(), sections);
    let response = send(&mut sandbox, json!({ "type": "act", "move": "crash", "node": "broker" }));
    assert!(part(&response, "history").contains("until 4.0 s"), "{}", response["problem"]);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_waits_for_an_event_ends_when_it_does_in_its_scenario() {
    let sections = "design = { name = 'raft' }\nworkload = { name = 'register' }\n\
                    fault = [{ kind = 'partition', target = 'n1', on = { fact = 'role.leader' }, min_effect = 0 }]";
    let saved = send(&mut small(&Catalogue::builtin(), sections), json!({ "type": "save" }));
    let text = saved["download"]["text"].as_str().unwrap();
    let run = crate::actions::execute_file(text, 3);
    assert!(run.phases.heal_ns > 5_000_000_000);
    assert_eq!(run.faults[0].healed_ns, Some(5_000_000_000), "{text}");
}

/// Uses a few controls of a sample of the built-in scenarios, which is larger with `WRACK_ALL_CASES`.
#[test]
#[ignore = "slow"]
fn the_sessions_of_built_in_scenarios_are_repeated_by_their_saved_files() {
    let designs = Catalogue::builtin();
    let all = scenarios(&designs.names()).into_iter().filter(|scenario| scenario.subject.is_none());
    for (number, scenario) in all.enumerate().step_by(if has_all_cases() { 7 } else { 50 }) {
        let mut sandbox = match open(&designs, &scenario, number as u64 % 2) {
            Err(why) if why.contains("too long to play") => continue,
            opened => opened.unwrap_or_else(|why| panic!("{}: {why}", scenario.name)),
        };
        let node = &scenario.nodes[number % scenario.nodes.len()];
        let view = serde_json::from_value(json!({ "view": { "node": node } })).unwrap();
        let page = serde_json::to_value(sandbox.answer(view, 0)).unwrap();
        let offered = commands(part(&page, "controls"));
        for command in offered.into_iter().skip(number % 9).step_by(9) {
            let problem = &send(&mut sandbox, command.clone())["problem"];
            assert!(
                problem.as_str().is_none_or(|why| !why.contains(NOT_AVAILABLE)),
                "{}: {command}",
                scenario.name
            );
        }
        is_repeated(&mut sandbox);
    }
}

#[test]
#[ignore = "slow"]
fn a_cut_link_leaves_the_users_and_the_other_replicas_connected() {
    let parts = "workload.rate = '60/s'\nbalancer.lb = { to = 'api', timeout = '100ms' }\nservice.api.replicas = 3";
    let mut sandbox = small(&Catalogue::builtin(), parts);
    send(&mut sandbox, json!({ "type": "toggle-link", "ends": ["api-1", "lb"] }));
    let saved = send(&mut sandbox, json!({ "type": "save" }));
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "saved.toml", saved["download"]["text"].as_str().unwrap());
    run_in(&folder, &["run", "saved.toml", "--keep", "all", "--out", "out"]);
    let table = run_in(&folder, &["export", "csv", "out/saved/reference/3"]).out;
    let requests = table.lines().count() - 1;
    let served = table.lines().filter(|row| row.contains(",ok,")).count();
    assert!(served < requests && 3 * served > 2 * requests, "{served} of {requests}");
}

#[test]
#[ignore = "slow"]
fn a_setting_of_a_service_is_rolled_out() {
    let parts = "workload.rate = '40/s'\nservice.api = { replicas = 2, calls = ['pay'] }\n\
        external.pay.time = '300ms'\nslo = [{ metric = 'availability', at_least = '90%' }]";
    let mut sandbox = small(&Catalogue::builtin(), parts);
    let key = "service.api.to.pay.timeout";
    let command = json!({ "type": "act", "move": "set", "key": key, "value": "100ms" });
    assert!(part(&send(&mut sandbox, command), "summary").contains("SLO availability: missed"));
    let saved = send(&mut sandbox, json!({ "type": "save" }));
    assert!(saved["download"]["text"].as_str().unwrap().contains("rolling-restart"));
    is_repeated(&mut sandbox);
}
