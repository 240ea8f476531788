//! All commands give one answer about objectives.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::program::{TWO_SERVICES, read_json, run_in, write};

/// Objectives for [`TWO_SERVICES`], each with a word for `misses`, and whether it is met.
const OBJECTIVES: [(&str, &str, Option<bool>); 7] = [
    ("'service-time'\nat_most = '10s'", "service-time p99 of all", Some(true)),
    ("'service-time'\nquantile = 'p50'\nat_most = '1us'", "service-time p50 of all", Some(false)),
    ("'latency'\nat_most = '10s'", "latency", Some(true)),
    ("'retry-amplification'\nat_most = 1000", "retry-amplification", Some(true)),
    ("'write-amplification'\nat_most = 0", "write-amplification", Some(false)),
    ("'recovery'\nat_most = '1s'", "recovery", None),
    ("'duplicate-effects'\nat_most = '1%'", "duplicate-effects", None),
];

fn scenario(variant: &str, objectives: &[&str]) -> String {
    let text = TWO_SERVICES.replace("expect = \"valid\"", &format!("expect = 'valid'\n{variant}"));
    let text = text.replace("200/s", "100/s").replace("keys = 2", "keys = 4");
    objectives.iter().fold(text, |text, one| format!("{text}\n[[slo]]\nmetric = {one}\n"))
}

/// A scenario with some of the objectives, and the exit code that follows from them.
fn draw(case: u64) -> (String, i32) {
    let one_in = |count: u64, purpose: &str| {
        let mut hasher = DefaultHasher::new();
        (case, purpose).hash(&mut hasher);
        hasher.finish().is_multiple_of(count)
    };
    let (mut objectives, mut misses, mut codes) = (Vec::new(), Vec::new(), Vec::new());
    for (text, name, met) in OBJECTIVES.into_iter().filter(|(text, ..)| one_in(3, text)) {
        let is_miss_expected = (met == Some(false)) != one_in(4, name);
        objectives.push(text);
        misses.extend(is_miss_expected.then_some(name));
        codes.push(met.map_or(2, |met| i32::from(met == is_miss_expected)));
    }
    let code = [1, 2].into_iter().find(|code| codes.contains(code)).unwrap_or(0);
    (scenario(&format!("misses = {misses:?}"), &objectives), code)
}

/// Asserts that all commands exit with this code, and returns the group of their summaries.
fn check(text: &str, seeds: u64, code: i32) -> serde_json::Value {
    let folder = tempfile::tempdir().unwrap();
    let path = write(&folder, "case.toml", text);
    let command = |words: &str| {
        let words = format!("{words} case.toml --seeds 0..{seeds} --jobs 1");
        run_in(&folder, &Vec::from_iter(words.split(' ')))
    };
    for words in
        ["run --keep none --out run", "sweep --out all", "sweep --resume --out all", "gate"]
    {
        let ran = command(words);
        assert_eq!(ran.code, code, "{text}\n{ran}");
    }
    command("sweep --shard 1/2 --out a");
    command("sweep --shard 2/2 --out b");
    run_in(&folder, &["merge", "b", "a", "--out", "merged"]).exits(code);
    assert_eq!(wrack::scenario(path).seeds(0..seeds).outcome().is_ok(), code == 0, "{text}");
    let group =
        |out: &str| read_json(folder.path().join(out).join("summary.json"))["groups"][0].take();
    for key in ["as_expected", "found", "objectives", "reasons"] {
        assert_eq!([&group("all")[key], &group("merged")[key]], [&group("run")[key]; 2], "{text}");
    }
    group("run")
}

#[test]
#[ignore = "slow"]
fn drawn_objectives_give_the_same_exit_code_in_all_commands() {
    for code in [0, 1, 2] {
        for (text, _) in (0..).map(draw).filter(|(_, drawn)| *drawn == code).take(3) {
            check(&text, 2, code);
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_objective_that_some_seeds_cannot_judge_is_unknown_unless_the_share_allows_it() {
    // About 100 of the 200 operations read, and a quantile needs 100.
    let text = |share| {
        scenario(share, &["'latency'\nfunction = 'read'\nat_most = '10s'"])
            .replace("increment = 3", "increment = 1")
    };
    let group = check(&text(""), 6, 2);
    assert!(group["reasons"][0].as_str().unwrap().contains("raise the `rate`"), "{group}");
    check(&text("share = '10%'"), 6, 0);
}

#[test]
#[ignore = "slow"]
fn a_result_and_a_sweep_tell_which_of_two_limits_is_expected_to_be_missed() {
    let (folder, strict) = (tempfile::tempdir().unwrap(), "latency p99 of all (at most 1us)");
    let objectives = ["'latency'\nat_most = '10s'", "'latency'\nat_most = '1us'"];
    let path =
        write(&folder, "case.toml", scenario(&format!("misses = ['{strict}']"), &objectives));
    let stored = wrack_store::stored::result_json(&mut wrack::scenario(&path).runs()[0]);
    let mut stored: serde_json::Value = serde_json::from_str(&stored).unwrap();
    // The documented keys alone must say it.
    stored["typed"].take();
    let run = wrack_store::stored::read_result(&stored.to_string()).unwrap();
    let expected = run.slos.iter().map(|slo| run.expects_miss(slo));
    assert_eq!((Vec::from_iter(expected), run.as_expected), (vec![false, true], true));
    let swept = run_in(&folder, &["sweep", &path, "--seeds", "0..2", "--out", "all"]);
    swept.exits(0).prints(strict).prints("missed as expected in 2 seeds");
    let page = std::fs::read_to_string(folder.path().join("all/report.html")).unwrap();
    assert!(page.contains("SLOs: 1 met and 1 missed as expected.") && page.contains(strict));
}
