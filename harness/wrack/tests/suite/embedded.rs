//! Built-in scenarios, game days and the gate's policy, used in a folder without such files.

use std::path::Path;

use crate::program::{Ran, read_json, root, run, run_in};

wrack_cases::tests!("embedded.cases");

#[track_caller]
fn check(folder: &Path, words: &[&str], code: i32, contains: &str) -> Ran {
    let ran = run_in(folder, words);
    ran.exits(code).says(contains);
    ran
}

const NAME: &str = "raft/leader-isolated";
const RESULT: &str = "wrack-out/raft/leader-isolated/stale_local_read/0";

#[test]
#[ignore = "slow"]
fn every_command_that_takes_scenarios_takes_names_in_an_empty_folder() {
    let folder = tempfile::tempdir().unwrap();
    let check = |words: &[&str], code, contains: &str| check(folder.path(), words, code, contains);
    check(&["run", NAME], 0, "using the built-in raft/leader-isolated");
    check(&["replay", NAME], 0, "raft/leader-isolated, seed 0: valid");
    check(&["explain", NAME], 0, "stale_local_read: violates linearizable");
    check(&["verify-determinism", NAME], 0, "same: raft/leader-isolated stale_local_read");
    check(&["matrix", NAME, "--seeds", "0..1", "--engine", "sim"], 0, "raft/leader-isolated");
    check(&["sweep", "retries", "--seeds", "0..8"], 0, "using the 2 built-in scenarios of retries");
    check(&["gate", "retries", "--seeds", "0..1"], 0, "PASS gate");
    let strict = ["gate", "retries", "--seeds", "0..1", "--policy", "gate"];
    check(&strict, 2, "1 seeds ran: at least 20 are needed");
    check(&["scoreboard", "paxos", "--seeds", "0..1"], 0, "paxos/duelling-proposers");
    check(&["gameday", "brief", "leaders-go-away"], 0, "wrote wrack-gameday/brief.html");
    check(&["gameday", "run", "leaders-go-away"], 0, "seen: fencing violated, in 3 of 3 seeds");
    check(&["gameday", "postmortem", "leaders-go-away"], 0, "wrote wrack-gameday/postmortem.html");
    check(&["gameday", "run", "leaders-go-away", "--watch"], 64, "wrack new --copy gamedays/");
    check(&["list", "gamedays"], 0, "gamedays/leaders-go-away");
}

#[test]
#[ignore = "slow"]
fn a_built_in_scenario_runs_as_its_file_does() {
    let folder = tempfile::tempdir().unwrap();
    let words = |scenario, out| ["run", scenario, "--variant", "stale_local_read", "--out", out];
    check(folder.path(), &words(NAME, "wrack-out"), 0, "INVALID: Stale read");
    let of_file = folder.path().join("of-file");
    run(&words("scenarios/raft/leader-isolated.toml", of_file.to_str().unwrap())).exits(0);
    let built_in = read_json(folder.path().join(RESULT).join("result.json"));
    let file = read_json(of_file.join("raft/leader-isolated/stale_local_read/0/result.json"));
    for key in ["scenario", "scenario_hash", "trace_hash", "scenario_source"] {
        assert_eq!(built_in[key], file[key], "{key}");
    }
}

#[test]
#[ignore = "slow"]
fn all_scenarios_of_the_repository_are_built_in() {
    let folder = tempfile::tempdir().unwrap();
    let names = |ran: Ran| -> Vec<String> {
        let rows = ran.json();
        let name = |row: &serde_json::Value| row["name"].as_str().unwrap().to_owned();
        rows.as_array().unwrap().iter().map(name).collect()
    };
    let list = ["list", "scenarios", "--format", "json"];
    let built_in = names(run_in(folder.path(), &list));
    let files = names(run(&list));
    let path = |name: &String| format!("scenarios/{name}.toml");
    assert_eq!(built_in.iter().map(path).collect::<Vec<_>>(), files);
    assert!(files.len() >= 90, "{}", files.len());
}

#[test]
#[ignore = "slow"]
fn a_misspelt_or_missing_name_gets_a_suggestion() {
    let folder = tempfile::tempdir().unwrap();
    let check = |words: &[&str], code, contains: &str| check(folder.path(), words, code, contains);
    for misspelt in
        ["raft/leader-isolatd", "leader-isolated", "scenarios/raft/leader-isolated.toml"]
    {
        check(&["run", misspelt], 74, "did you mean raft/leader-isolated? `wrack list scenarios`");
    }
    check(&["sweep", "outbx"], 74, "did you mean outbox?");
    check(&["gameday", "run", "leader-go-away"], 74, "did you mean leaders-go-away?");
    check(&["explain", "raft/leader-isolatd"], 64, "did you mean \"raft/leader-isolated\"?");
    check(&["replay", "raft"], 64, "name one, such as raft/append-retried");
    check(&["run", "leaders-go-away"], 65, "`wrack gameday run gamedays/leaders-go-away`");
    check(&["run"], 64, "`wrack list scenarios` shows all scenarios");
    check(&["gameday", "run"], 64, "`wrack list gamedays` shows all game days");
}

#[test]
#[ignore = "slow"]
fn a_copy_runs_with_the_printed_command() {
    let folder = tempfile::tempdir().unwrap();
    let check = |words: &[&str], code, contains: &str| check(folder.path(), words, code, contains);
    let copied = "wrote leader-isolated.toml\nrun it: wrack run leader-isolated.toml\n";
    check(&["new", "--copy", NAME], 0, copied);
    let read = |path: &Path| std::fs::read_to_string(path).unwrap();
    let original = read(&root().join("scenarios/raft/leader-isolated.toml"));
    assert_eq!(read(&folder.path().join("leader-isolated.toml")), original);
    check(&["run", "leader-isolated.toml"], 0, "valid");
    check(&["new", "--copy", NAME], 74, "leader-isolated.toml already exists");
    check(&["new", "--copy", NAME, "mine"], 0, "run it: wrack run mine.toml");
    check(&["new", "--copy", "leaders-go-away", "day"], 0, "run it: wrack gameday run day.toml");
    check(&["gameday", "brief", "day.toml"], 0, "wrote");
    check(&["new"], 64, "<NAME>");
}

#[test]
#[ignore = "slow"]
fn the_run_of_a_built_in_scenario_can_be_repeated_in_any_folder() {
    let (folder, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let words = ["run", NAME, "--variant", "stale_local_read"];
    let printed = "wrack run raft/leader-isolated --variant stale_local_read --seed 0";
    check(folder.path(), &words, 0, &format!("replay  {printed}\n"));
    let result = folder.path().join(RESULT);
    let result = result.to_str().unwrap();
    let check =
        |words: &[&str], code, contains: &str| check(elsewhere.path(), words, code, contains);
    check(&["replay", result], 0, "seed 0: invalid");
    check(
        &["keep", result, "--max-runs=2"],
        0,
        "run it: wrack run scenarios/regressions/001-leader-isolated.toml",
    );
    check(&["shrink", result, "--max-runs", "20"], 0, "wrote wrack-shrunk/leader-isolated-stale");
    check(&["report", result, "--out", "report.html"], 0, "wrote report.html");
    let again: Vec<&str> = printed.split(' ').skip(1).collect();
    check(&again, 0, "INVALID: Stale read");
    check(&["diff", result, RESULT], 0, "the same run");
}

#[test]
#[ignore = "slow"]
fn a_test_can_name_a_built_in_scenario() {
    wrack::scenario(NAME).variant("stale_local_read").assert_ok();
    let message = wrack::scenario("raft/leader-isolatd").outcome().unwrap_err();
    assert!(message.contains("did you mean raft/leader-isolated?"), "{message}");
}
