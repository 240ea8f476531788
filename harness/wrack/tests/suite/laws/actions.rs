//! Laws about the actions of operators.

use std::ops::Range;
use std::path::Path;

use serde_json::Value;
use wrack_history::duration::SECOND;
use wrack_runner::Catalogue;

use super::generated_architecture::Generated;
use super::operated::{Choices, Results, WITH_QUEUES, design_and_load};
use super::{Coverage, check_partial_law};

/// Designs with a leader: the keys that make a node the first one, that node, and a standby.
const WITH_LEADERS: &[(&str, &str, &str, &str)] = &[
    ("failover", "first_leader = 'db-1'\nreport = '0s'", "db-1", "db-2"),
    ("raft", "nodes = 3\nfirst_leader = 'n1'", "n1", "n2"),
    ("single-writer", "first_leader = 'owner-1'\nlease = '20s'", "owner-1", "owner-2"),
];
const PHASES: &str = "[phases]\nfaults = '12s'\nquiet = '2s'\n";
const ACTION_NS: u64 = 4 * SECOND;
/// The service of a generated architecture that nobody calls, so that no load can be shifted away from it.
const CONSUMER: &str = "indexer";
/// More than twice the rate of any generated architecture.
const RAISED_RATE: u64 = 150;

/// An action that is reported as done has changed what it names. One that failed or is pending is shown as such, and the
/// run is not valid unless there was nothing to change.
///
/// This does not apply to optional actions, or to real programs, whose actions are reported as faults.
#[test]
fn an_action_that_is_reported_as_done_has_changed_what_it_names() {
    check_partial_law(0..24, |number, folder| {
        let choices = &mut Choices::new(number);
        let text = if number.is_multiple_of(2) { failover(choices) } else { any_action(choices) };
        check_outcome(folder, &text, number)
    });
}

#[test]
fn an_action_on_an_architecture_that_is_reported_as_done_has_changed_what_it_names() {
    check_partial_law(0..16, |number, folder| {
        check_outcome(folder, &action_on_architecture(number), number)
    });
}

fn check_outcome(folder: &Path, text: &str, number: u64) -> Result<Coverage, String> {
    let Some(results) = Results::of(folder, "case", text, number) else {
        return Ok(Coverage::Skipped);
    };
    let action = results.result["faults"].as_array().unwrap().last().unwrap();
    let outcome = &results.result["typed"]["actions"][0];
    // Earlier releases reported only whether an action had an effect.
    let fallback = if action["effect"] == 0 { "none" } else { "done" };
    let status = outcome["status"].as_str().unwrap_or(fallback);
    if status == "done" && !has_changed(&results, action) {
        return Err(format!("{} is done, but has not changed what it names", action["kind"]));
    }
    let is_excused = status == "done" || outcome["reason"]["code"] == "nothing_to_change";
    if outcome.is_null() {
        return Ok(Coverage::Skipped);
    }
    if !is_excused && results.result["verdict"] == "valid" {
        return Err(format!("the run is valid although its action is {status}"));
    }
    let is_shown = results.ran.out.contains(&format!("actions\n  {status} "))
        && results.report.contains(&format!("Action {status}: "));
    if !is_shown {
        return Err(format!("the output or the report does not say {status}: {}", results.ran));
    }
    Ok(Coverage::Tested)
}

/// In a healthy cluster, a failover promotes the node that it names, and draining any one node loses no requests.
///
/// This does not apply to a failover in a design that has no control for it.
#[test]
fn a_healthy_cluster_survives_a_failover_or_the_drain_of_its_leader() {
    const ONLY_DRAINED: &[(&str, &str, &str, &str)] =
        &[("backup", "", "pod-1", ""), ("raft-tikv", "nodes = 3\nfirst_leader = 'n1'", "n1", "")];
    check_partial_law(0..10, |number, folder| {
        let choices = &mut Choices::new(number);
        let designs = [WITH_LEADERS, ONLY_DRAINED].concat();
        let (design, keys, leader, standby) = designs[number as usize % designs.len()];
        // A cargo feature decides whether the program has `raft-tikv`.
        if Catalogue::builtin().names().design(design).is_none() {
            return Ok(Coverage::Skipped);
        }
        let (mut text, _) = design_and_load(design, keys, "register", choices.one_of(&[20, 50]));
        let is_drain = standby.is_empty() || (number / 5).is_multiple_of(2);
        text += &if is_drain {
            action(&format!("kind = 'shift-load'\nfrom = '{leader}'"))
        } else {
            action(&format!("kind = 'fail-over'\nto = '{standby}'"))
        };
        check_survival(folder, &text, number, !is_drain)
    });
}

/// In an architecture, an operator fails over a store, and drains or restarts the replicas of a service.
#[test]
fn a_healthy_architecture_survives_a_failover_or_the_drain_of_a_replica() {
    check_partial_law(0..10, |number, folder| {
        let choices = &mut Choices::new(number);
        let (mut case, keys) = if number.is_multiple_of(3) {
            let case = Generated::such_that(number, Generated::has_standby);
            (case, "kind = 'fail-over'\nto = 'db-2'".to_owned())
        } else {
            let (case, service) = with_replicated_service(number, choices);
            let is_drain = number % 3 == 1 && service != CONSUMER;
            (case, if is_drain { shift_load(service) } else { rolling_restart(service) })
        };
        if case.has_standby() && case.has("db", "design") {
            case.add("db", "first_leader = 'db-1'");
        }
        // A follower that is busy with a report does not redirect requests.
        if case.has("db", "'failover'") {
            case.add("db", "report = '0s'");
        }
        check_survival(folder, &(case.text_and_nodes().0 + &action(&keys)), number, true)
    });
}

fn check_survival(
    folder: &Path,
    text: &str,
    number: u64,
    must_change: bool,
) -> Result<Coverage, String> {
    let text = format!("{text}{PHASES}[[slo]]\nmetric = 'availability'\nat_least = '0.01%'\n");
    let Some(results) = Results::of(folder, "case", &text, number) else {
        return Ok(Coverage::Skipped);
    };
    let action = &results.result["faults"][0];
    if must_change && !has_changed(&results, action) {
        return Err(format!("{} has not changed {}", action["kind"], action["nodes"]));
    }
    match results.measured(0) {
        Some(980_000..) => Ok(Coverage::Tested),
        served => Err(format!("{}: {served:?} of a million requests were served", action["kind"])),
    }
}

fn action(keys: &str) -> String {
    format!("[[action]]\nat = '4s'\n{keys}\n")
}

fn fault(choices: &mut Choices, node: &str) -> String {
    let kind = choices.one_of(&["'crash'", "'crash'\nkills = 'process'", "'pause'", "'partition'"]);
    let length = choices.one_of(&["for = '500ms'", "", ""]);
    format!("[[fault]]\nkind = {kind}\ntarget = '{node}'\nat = '3s'\n{length}\nmin_effect = 0\n")
}

/// A failover while any one node is in trouble.
fn failover(choices: &mut Choices) -> String {
    let (design, keys, leader, standby) = choices.one_of(WITH_LEADERS);
    let (text, nodes) = design_and_load(design, keys, "register", choices.one_of(&[20, 80]));
    let node = choices.one_of(&nodes);
    let to = choices.one_of(&[standby, standby, standby, leader]);
    text + &fault(choices, &node) + &action(&format!("kind = 'fail-over'\nto = '{to}'")) + PHASES
}

fn any_action(choices: &mut Choices) -> String {
    let others = [("crdt", "cart"), ("raft", "register"), ("schema-migration", "register")];
    let (design, workload) = choices.one_of(&[WITH_QUEUES, &others, &others].concat());
    let (mut text, nodes) = design_and_load(design, "", workload, 20);
    let faulty = choices.one_of(&nodes);
    let other = choices.one_of(&nodes);
    let node = choices.one_of(&[&faulty, &other]);
    if design == "schema-migration" {
        text += "[[fault]]\nkind = 'deploy'\nat = '3s'\nmin_effect = 0\n";
        return text + &action("kind = 'roll-back'") + PHASES;
    }
    let keys = choices.one_of(&[
        format!("kind = 'add-capacity'\nworkers = 2\ntarget = '{node}'"),
        format!("kind = 'isolate'\ntarget = '{node}'"),
        format!("kind = 'repair'\ntarget = '{node}'"),
        format!("kind = 'restart'\ntarget = '{node}'"),
        format!("kind = 'set'\nvariant = 'reference'\ntarget = '{node}'"),
        "kind = 'set'\nvariant = 'reference'".into(),
        "kind = 'shed-load'\nshare = '30%'".into(),
        format!("kind = 'stop'\ntarget = '{node}'"),
    ]);
    text += &format!("[[capacity]]\ntarget = '{node}'\nservice_time = '1ms'\n");
    text + &fault(choices, &faulty) + &action(&keys) + PHASES
}

/// An architecture, and one of its inner services that has several replicas.
fn with_replicated_service(number: u64, choices: &mut Choices) -> (Generated, &'static str) {
    let replicated = |case: &Generated| {
        let mut services = case.inner_services();
        services.retain(|service| !case.has(service, "replicas = 1"));
        services
    };
    let case = Generated::such_that(number, |case| !replicated(case).is_empty());
    let service = choices.one_of(&replicated(&case));
    (case, service)
}

fn shift_load(service: &str) -> String {
    format!("kind = 'shift-load'\nfrom = '{service}-1'")
}

/// The gap allows for the health checks of the generated balancers.
fn rolling_restart(service: &str) -> String {
    format!("kind = 'rolling-restart'\ntarget = '{service}'\ndrain = '200ms'\ngap = '1400ms'")
}

/// Any action that architectures support, while one node is in trouble.
fn action_on_architecture(number: u64) -> String {
    let choices = &mut Choices::new(number);
    let (mut case, service) = with_replicated_service(number, choices);
    case.add(service, "max_replicas = 4\nstart = '300ms'");
    if service == CONSUMER {
        // Otherwise, the idle workers of the old replicas could take all remaining events.
        case.add(service, "concurrency = 2");
    }
    let (text, nodes) = case.text_and_nodes();
    let faulty = choices.one_of(&nodes);
    let other = choices.one_of(&nodes);
    let node = choices.one_of(&[&faulty, &other]);
    let mut actions = vec![
        format!("kind = 'add-capacity'\nworkers = 2\ntarget = '{service}'"),
        format!("kind = 'isolate'\ntarget = '{node}'"),
        format!("kind = 'repair'\ntarget = '{node}'"),
        format!("kind = 'restart'\ntarget = '{node}'"),
        rolling_restart(service),
        format!("kind = 'scale'\ntarget = '{service}'\nby = 1"),
        format!("kind = 'set'\nworkload.rate = '{RAISED_RATE}/s'"),
        "kind = 'shed-load'\nshare = '30%'".into(),
        format!("kind = 'stop'\ntarget = '{node}'"),
    ];
    // Callers return to a drained replica if no other is left.
    if !faulty.starts_with(service) && service != CONSUMER {
        actions.push(shift_load(service));
    }
    if case.has_standby() {
        actions
            .extend(["db-1", "db-2", "db-2"].map(|to| format!("kind = 'fail-over'\nto = '{to}'")));
    }
    text + &fault(choices, &faulty) + &action(&choices.one_of(&actions)) + PHASES
}

/// Looks for the change in what the nodes and the clients did.
fn has_changed(results: &Results, action: &Value) -> bool {
    let run = &results.result;
    let nodes = action["nodes"].as_array().unwrap();
    // The first time since the action at which a node noted a fact that contains one of these texts.
    let first_ns = |node: &Value, texts: &[&str]| {
        let mut facts = run["facts"].as_array().unwrap().iter();
        let found = facts.find(|record| {
            record["ns"].as_u64() >= Some(ACTION_NS)
                && run["nodes"][record["node"].as_u64().unwrap() as usize] == *node
                && texts.iter().any(|text| record["fact"].to_string().contains(text))
        });
        found.and_then(|record| record["ns"].as_u64())
    };
    let boot_ns = |node| first_ns(node, &["booted"]);
    let has_worked = |node: &Value, span: Range<u64>| {
        let series = results.series("utilisation").filter(|(name, _)| *name == node);
        series.flat_map(|(_, points)| points).any(|(ns, busy)| busy > 0 && span.contains(&ns))
    };
    match action["kind"].as_str().unwrap().trim_start_matches("operator-") {
        "add-capacity" => !nodes.is_empty(),
        "fail-over" => {
            first_ns(&nodes[0], &["leader", "owner"]).is_some_and(|ns| ns <= ACTION_NS + 5 * SECOND)
        }
        "isolate" => action["injected_ns"] == ACTION_NS,
        "repair" => run["faults"][0]["healed_ns"] == ACTION_NS,
        "restart" => nodes.iter().all(|node| boot_ns(node) == Some(ACTION_NS + SECOND)),
        "set" if nodes.is_empty() => {
            let counts = run["counts"].as_object().unwrap().values();
            counts.filter_map(Value::as_u64).sum::<u64>() > 9 * RAISED_RATE
        }
        // Each node is down for a second, after the one before it.
        "roll-back" | "rolling-restart" | "set" => nodes.iter().zip(1..).all(|(node, turn)| {
            let is_in_turn = |ns| ns >= ACTION_NS + turn * SECOND;
            run["facts"].as_array().unwrap().iter().any(|record| {
                run["nodes"][record["node"].as_u64().unwrap() as usize] == *node
                    && record["fact"].get("booted").is_some()
                    && record["ns"].as_u64().is_some_and(is_in_turn)
            })
        }),
        "scale" => nodes.iter().all(|node| has_worked(node, ACTION_NS..u64::MAX)),
        // By then, the node has finished the requests that it had.
        "shift-load" => nodes.iter().all(|node| {
            has_worked(node, 0..ACTION_NS) && !has_worked(node, 8 * SECOND..11 * SECOND)
        }),
        "shed-load" => run["counts"]["fail"].as_u64() >= action["effect"].as_u64(),
        "stop" => nodes.iter().all(|node| first_ns(node, &["crashed"]) == Some(ACTION_NS)),
        other => panic!("the law does not know the action {other}"),
    }
}
