//! A regression that another revision has kept never passes in silence unless it shows its anomaly.

use wrack_runner::determinism::revision;

use crate::program::{BLIND, Ran, run};

const SCENARIO: &str = include_str!("outdated.toml");
const FIXED: &str = "[variants.reference]\nexpect = 'valid'";
const NOT_FIXED: &str = "[variants.blind_rmw]\nexpect = 'valid'";

/// Checks that `wrack run`, `wrack gate` and a test all pass or all fail, and returns what the commands printed.
fn check(heading: &str, variant: &str, passes: bool) -> [Ran; 2] {
    let folder = tempfile::tempdir().unwrap();
    let [path, out] =
        ["kept.toml", "out"].map(|name| format!("{}/{name}", folder.path().display()));
    std::fs::write(&path, format!("{heading}\n{SCENARIO}{variant}")).unwrap();
    let name = if variant == FIXED { "reference" } else { "blind_rmw" };
    assert_eq!(wrack::scenario(&path).variant(name).outcome().is_ok(), passes);
    let ran = [
        run(&["run", &path, "--variant", name, "--out", &out]),
        run(&["gate", &path, "--out", &out]),
    ];
    for ran in &ran {
        assert_eq!(ran.code, i32::from(!passes), "{}{}", ran.out, ran.err);
    }
    ran
}

fn both_say([run, gate]: [Ran; 2], notice: &str) {
    assert!(run.err.contains(notice), "{}", run.err);
    // The findings of the gate are also in its reports.
    assert!(
        gate.out.split_whitespace().collect::<Vec<_>>().join(" ").contains(notice),
        "{}",
        gate.out
    );
}

#[test]
fn a_further_seed_shows_the_expected_anomaly() {
    both_say(check("seed = 0\nrevision = 1", BLIND, true), "seed 3 does, and runs in its place");
}

#[test]
fn a_further_seed_shows_that_the_bug_is_back() {
    both_say(check("seed = 0", NOT_FIXED, false), "seed 3 does, and runs in its place");
}

#[test]
fn a_fixed_bug_passes_with_a_notice() {
    both_say(check("seed = 0", FIXED, true), "nor do the next 20 seeds");
}

#[test]
fn a_seed_that_shows_its_anomaly_or_is_of_this_revision_runs_alone() {
    let current = format!("seed = 0\nrevision = {}", revision());
    for ran in check("seed = 3", BLIND, true).into_iter().chain(check(&current, NOT_FIXED, true)) {
        assert!(!(ran.out + &ran.err).contains("revision"));
    }
}
