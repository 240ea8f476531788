//! A signal or a time limit stops any command with many runs, and a part of the work is never a pass.
#![cfg(target_os = "linux")]

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use wrack_history::run::OUTPUT_MARKER;

use crate::program::{BLIND, Ran, TWO_SERVICES, ran, short_scenario, wrack};

const DAY: &str = r#"title = "A long day"
objective = "It is interrupted."
[[step]]
title = "Short"
scenario = "two.toml"
seeds = "0..1"
[[step]]
title = "Endless"
scenario = "hours.toml"
seeds = "0..10000"
"#;

/// A command in a folder with `two.toml`, `day.toml`, and `hours.toml`, whose single run is long.
fn command(folder: &Path, words: &str) -> Command {
    fs::write(folder.join("two.toml"), format!("{TWO_SERVICES}{BLIND}")).unwrap();
    fs::write(folder.join("day.toml"), DAY).unwrap();
    short_scenario(folder, "hours", &[("faults = \"3s\"", "faults = \"4h\"")]);
    let mut command = wrack();
    command.current_dir(folder).args(words.split(' ')).args(["--jobs", "1"]);
    command
}

/// Sends a signal as soon as the command handles it, and this file or folder exists.
fn interrupt(folder: &Path, words: &str, awaited: &str, signal: &str) -> Ran {
    let mut command = command(folder, words);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let id = child.id().to_string();
    let is_ready = || handles_sigterm(&id) && folder.join(awaited).exists();
    wait_for(&mut child, |_| is_ready());
    crate::program::kill().args([signal, &id]).status().unwrap();
    wait_for(&mut child, |child| child.try_wait().unwrap().is_some());
    let ran = ran(child.wait_with_output().unwrap());
    assert_eq!(ran.code, 130, "{words}: {}", ran.err);
    let last = ran.err.lines().last().unwrap_or_default();
    assert!(last.starts_with("interrupted after "), "{words}: {}", ran.err);
    ran
}

/// Kills the child and fails, unless the condition holds within a minute.
#[expect(clippy::disallowed_methods, reason = "it waits for another process")]
fn wait_for(child: &mut Child, holds: impl Fn(&mut Child) -> bool) {
    for _ in 0..12_000 {
        if holds(child) {
            return;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    child.kill().unwrap();
    panic!("the command did not get there");
}

fn handles_sigterm(id: &str) -> bool {
    let status = fs::read_to_string(format!("/proc/{id}/status")).unwrap();
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap();
    u64::from_str_radix(caught.trim(), 16).unwrap() & 1 << (libc::SIGTERM - 1) != 0
}

fn json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

#[test]
#[ignore = "slow"]
fn interrupted_commands_give_no_verdict() {
    let commands = [
        "gate two.toml --seeds 0..1000000 --out out --write-baseline out/baseline.json",
        "matrix two.toml --seeds 0..1000000",
        "references search/raft --seeds 0..1000000 --format json",
        "scoreboard --scenarios two.toml --seeds 0..1000000",
        "scoreboard raft --unaided --searches 100000",
        "verify-determinism hours.toml",
    ];
    for (words, signal) in commands.into_iter().zip(["-INT", "-TERM"].into_iter().cycle()) {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(interrupt(folder.path(), words, ".", signal).out, "", "{words}");
        let written = fs::read_dir(folder.path().join("out")).into_iter().flatten();
        let results = written.filter(|entry| entry.as_ref().unwrap().file_name() != OUTPUT_MARKER);
        assert_eq!(results.count(), 0, "{words}");
    }
}

#[test]
#[ignore = "slow"]
fn an_interrupted_run_keeps_its_results_and_names_the_missing_seeds() {
    let folder = tempfile::tempdir().unwrap();
    let words = "run two.toml --variant all --seeds 0..1000000 --keep all --out .";
    let ran = interrupt(folder.path(), words, "two/reference/0/result.json", "-INT");
    assert!(ran.out.starts_with("UNKNOWN two: "), "{}", ran.out);
    let summary = json(&folder.path().join("summary.json"));
    let [begun, untouched] = &summary["groups"].as_array().unwrap()[..] else {
        panic!("{summary}")
    };
    let runs = summary["runs"].as_array().unwrap().len();
    assert!(runs > 0 && begun["seeds"] == runs, "{summary}");
    for (group, absent) in [(begun, 1_000_000 - runs), (untouched, 1_000_000)] {
        assert_eq!(group["as_expected"], false);
        assert_eq!(group["reasons"][0], format!("{absent} of 1000000 seeds did not run"));
    }
}

#[test]
#[ignore = "slow"]
fn an_interrupted_game_day_reports_the_steps_that_ran() {
    let folder = tempfile::tempdir().unwrap();
    interrupt(
        folder.path(),
        "gameday run day.toml --out .",
        "two/reference/0/result.json",
        "-TERM",
    );
    let day = json(&folder.path().join("gameday.json"));
    let standings = [&day["steps"][0], &day["steps"][1], &day].map(|part| &part["standing"]);
    assert_eq!(standings, ["as-expected", "open", "unknown"]);
    assert_eq!(day["stopped"]["because"], "the command was interrupted");
}

#[test]
#[ignore = "slow"]
fn a_time_limit_ends_a_guided_sweep_and_a_reduction() {
    let folder = tempfile::tempdir().unwrap();
    let run = |words| ran(command(folder.path(), words).output().unwrap());
    let sweep = run("sweep search/raft --guided --seeds 0..1000000 --time-limit 1ms");
    assert_eq!(sweep.code, 2, "{}", sweep.err);
    assert!(sweep.out.contains("\ntime limit reached after "), "{}", sweep.out);
    run("run two.toml --variant blind_rmw --out .");
    let shrink = run("shrink two/blind_rmw/0 --time-limit 1us");
    assert_eq!(
        (shrink.code, &*shrink.err),
        (1, "time limit reached before the search could begin\n")
    );
}
