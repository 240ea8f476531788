//! A regression of a design whose exact run does not show its anomaly tries variations.

use wrack_runner::determinism::revision;

use crate::program::{BLIND, Ran, run, run_in, write};

const VARIATION: &str = "variation";

const SCENARIO: &str = include_str!("regressions.toml");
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
#[ignore = "slow"]
fn a_variation_shows_the_expected_anomaly() {
    let ran = check("seed = 0\nrevision = 1", BLIND, true);
    for command in &ran {
        command.says(VARIATION);
    }
    both_say(ran, "does, and runs in its place");
}

#[test]
#[ignore = "slow"]
fn a_variation_shows_that_the_bug_is_there_whatever_release_has_kept_it() {
    for heading in ["seed = 0", &format!("seed = 0\nrevision = {}", revision())] {
        both_say(check(heading, NOT_FIXED, false), "does, and runs in its place");
    }
}

#[test]
#[ignore = "slow"]
fn a_fixed_bug_passes_after_as_many_variations_as_its_rate_needs() {
    let kept = |failed| format!("seed = 0\nregression = {{ failed = {failed}, variations = 20 }}");
    let measured = "in 6 of 20 variations when it was kept, in 0 of 64 now";
    both_say(check(&kept(6), FIXED, true), measured);
    both_say(
        check(&kept(0), FIXED, true),
        "0 of 90 now, so this does not show that the bug is fixed",
    );
}

#[test]
#[ignore = "slow"]
fn a_regression_that_was_kept_under_other_rules_is_unknown_if_its_bug_does_not_show() {
    let folder = tempfile::tempdir().unwrap();
    for (kept, code) in [(23, 2), (24, 0)] {
        let rate = "regression = { failed = 20, variations = 20 }";
        let text = format!("seed = 0\nrevision = {kept}\n{rate}\n{SCENARIO}{FIXED}");
        write(&folder, "kept.toml", text);
        let ran = run_in(folder.path(), &["gate", "kept.toml"]);
        assert_eq!(ran.code, code, "{}{}", ran.out, ran.err);
        assert_eq!(ran.err.contains("kept with revision"), code == 2, "{}", ran.err);
    }
}

#[test]
#[ignore = "slow"]
fn a_seed_that_shows_its_anomaly_runs_alone() {
    for ran in check("seed = 3", BLIND, true) {
        assert!(!(ran.out + &ran.err).contains(VARIATION));
    }
}

#[test]
#[ignore = "slow"]
fn a_guarantee_that_is_not_checked_any_more_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let kept = "seed = 0\nregression = { anomaly = 'CONS', failed = 20, variations = 20 }";
    write(&folder, "kept.toml", format!("{kept}\n{SCENARIO}{FIXED}"));
    let ran = run_in(folder.path(), &["gate", "kept.toml"]);
    assert_eq!(ran.code, 2, "{}{}", ran.out, ran.err);
    assert!(ran.err.contains("is not checked any more"), "{}", ran.err);
}

#[test]
#[ignore = "slow"]
fn keep_looks_for_the_bug_in_at_most_max_runs_variations() {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "kept.toml", format!("seed = 0\n{SCENARIO}{FIXED}"));
    let ran = run_in(folder.path(), &["keep", "kept.toml", "--max-runs", "2"]);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    assert!(ran.err.contains("after 2 of 90 variations"), "{}", ran.err);
}
