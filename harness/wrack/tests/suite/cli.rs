//! The command line: exit codes, lists, descriptions, and the output of small commands.

use crate::program::{Ran, run, short_scenario, wrack};

wrack_cases::tests!("cli.cases");

#[track_caller]
fn check(words: &[&str], code: i32, contains: &str) {
    run(words).exits(code).says(contains);
}

#[test]
fn a_printed_command_begins_as_the_program_was_started() {
    let started = || {
        let mut command = wrack();
        command.env_remove("WRACK_PROGRAM");
        command
    };
    let path = started().get_program().to_str().unwrap().to_owned();
    let output = Ran::of(started().args(["explain", "raft/leader-isolated"])).out;
    let copy = output.lines().last().unwrap().trim();
    assert_eq!(copy, format!("{path} new --copy scenarios/raft/leader-isolated.toml"));
    let folder = tempfile::tempdir().unwrap();
    let scenario = short_scenario(folder.path(), "short", &[]);
    let words = ["run", scenario.to_str().unwrap(), "--out", folder.path().to_str().unwrap()];
    let output = Ran::of(started().args(words)).out;
    assert!(output.contains(&format!("replay  {path} run ")), "{output}");
}

#[test]
fn help_and_version_exit_0() {
    check(&["--help"], 0, "verify-determinism");
    check(&["run", "--version"], 0, env!("CARGO_PKG_VERSION"));
}

#[test]
fn list_shows_the_catalogue() {
    check(&["list", "designs"], 0, "raft");
    check(&["list", "variants"], 0, "raft stale_local_read");
    check(&["list", "faults"], 0, "partition");
    check(&["list", "guarantees"], 0, "LIN");
    check(&["list", "workloads"], 0, "append-set");
    check(&["list", "models"], 0, "cas-register");
    check(&["list", "metrics"], 0, "availability");
    // The repository has scenarios for designs that the build of the quick tests leaves out.
    if cfg!(feature = "library-designs") {
        check(&["list", "scenarios"], 0, "scenarios/raft/leader-isolated.toml");
    }
    for engine in ["sim", "turmoil", "madsim", "tokio"] {
        check(&["list", "engines"], 0, engine);
    }
    let json = run(&["list", "faults", "--format", "json"]).out;
    assert!(serde_json::from_str::<serde_json::Value>(&json).unwrap().is_array());
}

#[test]
#[ignore = "slow"]
fn everything_in_the_catalogue_can_be_explained() {
    for kind in ["designs", "faults", "guarantees", "workloads", "models", "metrics"] {
        let listed = run(&["list", kind, "--format", "json"]).json();
        for row in listed.as_array().unwrap() {
            let name = row["name"].as_str().unwrap();
            check(&["explain", name], 0, name);
        }
    }
    check(&["explain", "exit-codes"], 0, " 65  invalid input file");
    check(&["explain", "X01"], 0, "partition");
    for name in ["upgrade", "join", "leave", "withhold"] {
        check(&["explain", name], 0, "(fault for running systems)");
    }
    check(&["explain", "register"], 0, "register (sequential model)");
    check(&["explain", "P19"], 0, "ReadIndex");
    check(&["explain", "stale_local_read"], 0, "variant of raft)");
    check(&["explain", "stale_local_read"], 0, "variant of raft-tikv)");
}

#[test]
fn a_printed_command_quotes_a_path_that_a_shell_would_take_apart() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "my scenario", &[]);
    let (path, out) = (path.to_str().unwrap(), folder.path().join("out"));
    let replay = format!("replay  wrack run '{path}' --variant");
    check(&["run", path, "--out", out.to_str().unwrap()], 0, &replay);
    let new = folder.path().join("another one");
    let new = new.to_str().unwrap();
    check(&["new", new], 0, &format!("run it: wrack run '{new}.toml'"));
}

#[test]
fn the_broken_variant_that_a_new_scenario_offers_shows_its_anomaly() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("new.toml");
    let (file, out) = (path.to_str().unwrap(), folder.path().join("out"));
    check(&["new", file], 0, "wrote");
    let text = std::fs::read_to_string(&path).unwrap();
    let start = text.find("# [variants.").unwrap();
    let (before, block) = text.split_at(start);
    let (block, after) = block.split_once("\n\n").unwrap();
    let block = block.replace("# ", "");
    std::fs::write(&path, format!("{before}{block}\n\n{after}")).unwrap();
    let words = ["run", file, "--variant", "all", "--seeds", "0..4", "--out"];
    check(
        &[&words[..], &[out.to_str().unwrap()]].concat(),
        0,
        "linearizable violated in 4 of 4 seeds",
    );
}

/// `runner/src/schema_tests.rs` validates the repository's files against these schemas.
#[test]
fn schema_prints_the_schema_of_each_kind_of_file() {
    let names = wrack_runner::Catalogue::builtin().names();
    assert_eq!(run(&["schema"]).out.trim_end(), format!("{:#}", wrack_scenario::schema(&names)));
    assert_eq!(run(&["schema", "policy"]).out, wrack_scenario::POLICY_SCHEMA);
    assert_eq!(run(&["schema", "gameday"]).out, wrack_scenario::PLAYLIST_SCHEMA);
}

#[test]
fn a_scenario_with_ten_mistakes_prints_ten_located_diagnostics_and_exits_65() {
    let ran = run(&["run", "harness/wrack/tests/suite/ten-mistakes.toml"]);
    ran.exits(65);
    let located = ran.err.matches("--> harness/wrack/tests/suite/ten-mistakes.toml:").count();
    assert_eq!(located, 10, "{}", ran.err);
    ran.eprints("did you mean").eprints("10 errors");
}

#[test]
fn a_pipe_that_closes_is_quiet() {
    let mut child = crate::program::wrack()
        .args(["schema"])
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    drop(child.stdout.take());
    let output = child.wait_with_output().unwrap();
    assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(0));
}
