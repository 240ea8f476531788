//! `wrack shrink`, `replay`, `keep` and `diff`: runs are repeated, reduced, saved and compared.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;

use crate::program::{Ran, read_json, run, short_results, short_scenario, wrack};

wrack_cases::tests!("shrink.cases");

pub(crate) const ANOTHER_RUN: &str = "not the run of the result";

/// Runs a variant of a scenario of the repository, and returns the folder of its result.
fn result(folder: &Path, scenario: &str, variant: &str, seed: u64) -> PathBuf {
    let (path, seed) = (format!("scenarios/{scenario}.toml"), seed.to_string());
    let words = ["run", &path, "--variant", variant, "--seed", &seed, "--out"];
    let ran = run(&[&words[..], &[folder.to_str().unwrap()]].concat());
    ran.exits(0);
    folder.join(scenario).join(variant).join(seed)
}

fn shrink(result: &Path, out: &Path, more: &[&str]) -> Ran {
    let words = ["shrink", result.to_str().unwrap(), "--out", out.to_str().unwrap()];
    run(&[&words[..], &["--format", "json"], more].concat())
}

/// Runs the command in the first lines of a scenario file, and returns the run.
fn run_command_of(path: &Path, out: &Path) -> Value {
    let text = std::fs::read_to_string(path).unwrap();
    let command = text.lines().find_map(|line| line.strip_prefix("# Run it: wrack ")).unwrap();
    let words: Vec<&str> = command.split(' ').collect();
    let more = ["--format", "json", "--keep", "none", "--out", out.to_str().unwrap()];
    let ran = run(&[&words[..], &more].concat());
    ran.exits(0);
    ran.json()["runs"][0].clone()
}

fn codes(run: &Value) -> Vec<&str> {
    let anomalies = run["anomalies"].as_array().unwrap();
    anomalies.iter().map(|anomaly| anomaly["code"].as_str().unwrap()).collect()
}

/// Shrinks a run, and verifies that the written scenario shows the same anomaly.
#[track_caller]
fn check(scenario: &str, variant: &str, code: &str, seed: u64) {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let result = result(folder.path(), scenario, variant, seed);
    let ran = shrink(&result, &out, &["--max-runs", "3000"]);
    ran.exits(0);
    let json = ran.json();
    let size = |what: &str, when: &str| json[what][when].as_u64().unwrap();
    assert!(size("operations", "before") > 500, "{json}");
    assert!(size("operations", "after") <= 8, "{json}");
    assert!(size("faults", "after") <= 2, "{json}");
    let again = run_command_of(Path::new(json["scenario"].as_str().unwrap()), &out);
    assert!(codes(&again).contains(&code), "{again:#}");
    assert_eq!(again["as_expected"], true, "{again:#}");
    let counts = &again["operations"];
    let count = |outcome: &str| counts[outcome].as_u64().unwrap();
    assert_eq!(count("ok") + count("fail") + count("info"), size("operations", "after"));
}

#[test]
#[ignore = "slow"]
fn the_story_of_a_stale_read_is_a_write_and_a_read() {
    check("raft/leader-isolated", "stale_local_read", "LIN", 2);
}

#[test]
#[ignore = "slow"]
fn the_story_of_a_split_brain_is_one_pause() {
    check("single-writer/lease-expires-in-a-pause", "no_fencing", "SPLIT", 3);
}

#[test]
#[ignore = "slow"]
fn the_story_of_a_lost_message_is_one_that_was_marked_too_soon() {
    check("outbox/bus-outage", "mark_before_publish", "MISS", 0);
}

#[test]
#[ignore = "slow"]
fn the_story_of_a_stale_cache_needs_no_fault() {
    check("cache/deploy-serves-stale", "no_invalidation", "STALE", 0);
}

#[test]
#[ignore = "slow"]
fn tier_all_the_story_of_half_a_transfer_is_a_transfer() {
    check("two-phase-commit/coordinator-dies", "heuristic_abort", "ATOM", 0);
}

#[test]
#[ignore = "slow"]
fn the_story_of_a_write_skew_is_one_of_transactions() {
    check("snapshot-store/gateways-pause-before-they-commit", "write_skew", "SER", 0);
}

#[test]
#[ignore = "slow"]
fn with_max_runs_the_output_does_not_depend_on_the_number_of_jobs() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "outbox/bus-outage", "mark_before_publish", 0);
    let text = |jobs: &str, runs: &str| {
        let out = folder.path().join(format!("out-{jobs}-{runs}"));
        let ran = shrink(&result, &out, &["--max-runs", runs, "--jobs", jobs]);
        ran.exits(0);
        let path = ran.json()["scenario"].as_str().unwrap().to_owned();
        // The file contains its own path, and ends with a checksum that covers that path.
        let text = std::fs::read_to_string(&path).unwrap().replace(&path, "FILE");
        text.rsplit_once("Checksum:").unwrap().0.to_owned()
    };
    assert_eq!(text("1", "2000"), text("2", "2000"));
    assert_eq!(text("1", "17"), text("3", "17"));
}

#[test]
#[ignore = "slow"]
fn an_anomaly_that_is_not_reproduced_is_not_written() {
    let folder = tempfile::tempdir().unwrap();
    let result = short_results(folder.path(), "short", &[], &[]).join("0");
    let shrunk = folder.path().join("shrunk");
    let ran = shrink(&result, &shrunk, &[]);
    ran.exits(1).eprints("has no anomaly");
    // A result with an anomaly that its run does not show.
    let file = result.join("result.json");
    let mut claimed = read_json(&file);
    let anomaly = serde_json::json!([{ "code": "LIN", "explanation": "", "operations": [] }]);
    claimed["judgements"][0]["anomalies"] = anomaly;
    std::fs::write(&file, claimed.to_string()).unwrap();
    for command in ["shrink", "keep"] {
        run(&[command, result.to_str().unwrap(), "--out", shrunk.to_str().unwrap()])
            .exits(1)
            .eprints("the violation of linearizable was not reproduced: ");
    }
    assert!(!shrunk.exists());
}

#[test]
#[ignore = "slow"]
fn a_result_is_repeated_with_its_own_copy_of_the_scenario() {
    let folder = tempfile::tempdir().unwrap();
    let result = short_results(folder.path(), "short", &[], &[]).join("0");
    let result = result.to_str().unwrap();
    let first = run(&["replay", result]);
    assert_eq!((first.code, first.err.as_str()), (0, ""));
    short_scenario(folder.path(), "short", &[("rate = \"100/s\"", "rate = \"90/s\"")]);
    let again = run(&["replay", result]);
    assert_eq!((again.code, &again.out), (0, &first.out));
    again.eprints("short.toml has changed: using the copy in the result");
    run(&["replay", result, "--force"]).exits(1).prints(&format!("this is {ANOTHER_RUN}"));
    // The result also contains the scenario if its file was deleted.
    std::fs::remove_file(folder.path().join("short.toml")).unwrap();
    assert_eq!(run(&["replay", result]).out, first.out);
}

#[test]
#[ignore = "slow"]
fn tier_all_a_regression_repeats_the_original_run() {
    let folder = tempfile::tempdir().unwrap();
    let (scenario, variant) = ("raft/rolling-crashes", "vote_volatile");
    let result = result(folder.path(), scenario, variant, 2);
    let regressions = folder.path().join("regressions");
    let words =
        ["keep", result.to_str().unwrap(), "--max-runs=2", "--out", regressions.to_str().unwrap()];
    let ran = run(&words);
    ran.exits(0);
    let first = regressions.join("001-rolling-crashes.toml");
    let again = run_command_of(&first, folder.path());
    assert!(codes(&again).contains(&"RAFT"), "{again:#}");
    assert_eq!(again["as_expected"], true, "{again:#}");
    // The file specifies its seed, which replaces a range of seeds, but not a single one from the command line.
    let found = read_json(result.join("result.json"));
    assert_eq!(again["trace_hash"], found["trace_hash"]);
    let file = first.to_str().unwrap();
    let runs = |more: &[&str]| {
        let out = ["--format", "json", "--keep", "none", "--out", folder.path().to_str().unwrap()];
        let ran = run(&[&["run", file, "--variant", variant][..], more, &out].concat());
        let runs = ran.json()["runs"].as_array().unwrap().clone();
        (runs.iter().map(|run| run["seed"].as_u64().unwrap()).collect::<Vec<_>>(), ran.err)
    };
    assert_eq!(
        runs(&["--seeds", "5..9"]),
        (vec![2], format!("using seed 2, which {file} specifies\n"))
    );
    assert_eq!(runs(&["--seed", "5"]), (vec![5], String::new()));
    let out = folder.path().join("gate");
    let words = ["gate", regressions.to_str().unwrap(), "--seeds", "5..9", "--out"];
    run(&[&words[..], &[out.to_str().unwrap()]].concat()).exits(0);
    let words =
        ["keep", result.to_str().unwrap(), "--max-runs=2", "--out", regressions.to_str().unwrap()];
    let second = run(&[&words[..], &["--name", "votes"]].concat());
    second.prints("002-votes.toml");
}

#[test]
#[ignore = "slow"]
fn parallel_keep_commands_write_separate_files() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "raft/leader-isolated", "stale_local_read", 0);
    let out = folder.path().join("regressions");
    let keep = || {
        let words =
            ["keep", result.to_str().unwrap(), "--max-runs=2", "--out", out.to_str().unwrap()];
        wrack().args(words).stdout(Stdio::null()).spawn().unwrap()
    };
    let kept: Vec<_> = (0..4).map(|_| keep()).collect();
    assert!(kept.into_iter().all(|mut kept| kept.wait().unwrap().success()));
    let files = std::fs::read_dir(&out).unwrap().map(|file| file.unwrap().file_name());
    let mut files: Vec<_> = files.map(|file| file.into_string().unwrap()).collect();
    files.sort();
    assert_eq!(files, [1, 2, 3, 4].map(|number| format!("00{number}-leader-isolated.toml")));
}

/// Saves the run of seed 0 as a regression, and verifies that it shows the same anomaly.
#[track_caller]
fn is_kept(scenario: &str, variant: &str, code: &str) {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), scenario, variant, 0);
    let out = folder.path().join("regressions");
    run(&["keep", result.to_str().unwrap(), "--max-runs=2", "--out", out.to_str().unwrap()])
        .exits(0);
    let file = std::fs::read_dir(&out).unwrap().next().unwrap().unwrap().path();
    let again = run_command_of(&file, folder.path());
    assert!(codes(&again).contains(&code), "{again:#}");
}

#[test]
#[ignore = "slow"]
fn a_run_with_an_objective_for_leadership_can_be_kept() {
    is_kept("single-writer/lease-expires-in-a-pause", "no_fencing", "SPLIT");
}

#[test]
#[ignore = "slow"]
fn a_run_with_pending_operations_at_its_end_can_be_kept() {
    is_kept("two-phase-commit/coordinator-dies", "volatile_coordinator", "BLOCK");
}

#[test]
#[ignore = "slow"]
fn the_story_of_a_delayed_duplicate_contains_its_arrival() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "ledger/late-duplicate", "short_key_ttl", 0);
    let out = folder.path().join("out");
    let words = ["shrink", result.to_str().unwrap(), "--out", out.to_str().unwrap()];
    run(&[&words[..], &["--max-runs", "500"]].concat()).exits(0).prints(" reaches payments again.");
}

#[test]
#[ignore = "slow"]
fn a_replay_shows_the_steps_around_the_anomaly_and_is_reproducible() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "raft/leader-isolated", "stale_local_read", 0);
    let result = result.to_str().unwrap();
    let first = run(&["replay", result]);
    first.exits(0);
    assert!(first.out.starts_with(
        "raft/leader-isolated, variant stale_local_read, seed 0: invalid\nStale read: "
    ));
    first.prints("partition begins: n3 and client-3 from the others");
    assert_eq!(first.out, run(&["replay", result]).out);
    let path = "scenarios/raft/leader-isolated.toml";
    let words = ["replay", path, "--variant", "stale_local_read", "--seed", "0"];
    assert_eq!(run(&words).out, first.out);

    let entity = run(&[&words[..], &["--entity", "k3", "--until", "1s"]].concat()).out;
    assert!(entity.lines().any(|line| line.contains("k3 = ")), "{entity}");
    // The anomalies above the events name every key.
    let (_, events) = entity.split_once("\n\n").unwrap();
    assert!(events.contains("k3") && !events.contains("k2"), "{entity}");
    let last = entity.lines().last().unwrap();
    assert!(last < "1.001 s", "{last}");
    let trace = run(&[&words[..], &["--trace", "--until", "200ms"]].concat()).out;
    assert!(trace.contains("send: n1 ⇒ "), "{trace}");
}
