//! A sweep spends its budget on new findings: `docs/reference/sweeps.md`.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{check, fault, of_python, store_in_python};
use crate::program::Ran;

/// A store that counts its cold starts, and returns garbage after a crash. It runs `on_request` before each request.
fn corrupting(on_request: &str) -> TempDir {
    let start = "import os, sys\nrestarted = os.path.exists('log')\n\
                 if not restarted:\n    starts = os.open(sys.path[0] + '/starts', os.O_CREAT | os.O_WRONLY | os.O_APPEND)\n    \
                 os.write(starts, b'x')\n    os.close(starts)\n";
    let store = store_in_python()
        .replace("values.get(", "b'77777' if restarted else values.get(")
        .replace("with lock:\n", &format!("with lock:\n            {on_request}\n"));
    of_python(&(start.to_owned() + &store), &fault("crash", ""))
}

#[track_caller]
fn wrack(folder: &TempDir, words: &str, code: i32, part: &str) -> Ran {
    let _ = fs::remove_file(folder.path().join("starts"));
    check(folder.path(), &Vec::from_iter(words.split(' ')), code, part)
}

#[track_caller]
fn sweep(folder: &TempDir, flags: &str, part: &str) -> Ran {
    wrack(folder, &format!("sweep ./faults.toml --system system.toml --jobs 1 {flags}"), 1, part)
}

fn read(folder: &TempDir, file: &str) -> String {
    fs::read_to_string(folder.path().join(file)).unwrap()
}

#[test]
#[ignore = "slow"]
fn only_a_new_finding_costs_a_cold_start_and_records_do_not_show_which() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = &corrupting("pass");
    let found = "found: ";
    let cause = "cause: ";
    sweep(folder, "--seeds 0..2 --out first", "explained: faults, seed 0")
        .eprints(found)
        .prints(cause);
    assert_eq!(read(folder, "starts").len(), 2, "one for the snapshot, and one for seed 0");

    let ran = sweep(
        folder,
        "--seeds 0..2 --until-found --skip first --out second",
        "(skipped) in 2 of 2 seeds",
    );
    assert!(!ran.err.contains(found) && !ran.out.contains(cause), "{}{}", ran.err, ran.out);
    assert_eq!(read(folder, "starts").len(), 1);
    assert_eq!(read(folder, "first/runs.jsonl"), read(folder, "second/runs.jsonl"));

    sweep(folder, "--seeds 0..2 --resume --out second", "(skipped) in 2 of 2 seeds");
    wrack(folder, "merge first second --out merged", 1, "(skipped) in 2 of 2 seeds");
    wrack(folder, "gate second --write-baseline baseline.json", 1, "linearizable");
    sweep(folder, "--seeds 0..1 --skip baseline.json", "(skipped) in 1 of 1");
}

#[test]
#[ignore = "slow"]
fn another_finding_in_the_same_run_stops_the_search_and_a_command_continues_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = &corrupting("if restarted and not os.path.exists('a'): os.mkdir('a'); os.abort()");
    let ran = sweep(
        folder,
        "--seeds 0..2 --until-found --replace --skip linearizable",
        "(skipped) in 1 of 1",
    );
    let found = read(folder, "wrack-sweep/findings.jsonl");
    assert!(found.contains("SIGABRT") && !found.contains("LIN"), "{found}");

    let (_, command) = ran.out.split_once("search past it: wrack ").unwrap();
    wrack(folder, command.trim_end(), 1, "(skipped) in 2 of 2");
    assert_eq!(read(folder, "wrack-sweep/findings.jsonl"), found);
    let summary: Value = serde_json::from_str(&read(folder, "wrack-sweep/summary.json")).unwrap();
    assert_eq!(summary["groups"][0]["failures"], json!([0, 1]));
}

#[test]
#[ignore = "slow"]
fn a_cause_that_runs_out_of_budget_says_how_to_complete_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = &corrupting("pass");
    sweep(folder, "--cpu-limit 1ms", "in 1 of 1 seed")
        .prints("its share of the sweep's budget. Run `wrack run ");
    let misspelt = "sweep ./faults.toml --system system.toml --skip linerizable";
    wrack(folder, misspelt, 64, "did you mean linearizable?");
}
