//! Commands end with what matters, and keep details for `-v`.

use crate::program::{BLIND, TWO_SERVICES, run_in, short_scenario, write};

wrack_cases::tests!("output.cases");

#[track_caller]
fn assert_order(text: &str, parts: &[&str]) {
    let found = parts.iter().try_fold(text, |rest, part| Some(rest.split_once(part)?.1));
    assert!(found.is_some(), "{parts:?} in {text}");
}

#[test]
fn a_run_ends_with_its_verdict_and_the_next_command() {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "a.toml", format!("{TWO_SERVICES}{BLIND}"));
    let words = ["run", "a.toml", "--variant", "blind_rmw", "-v"];
    let brief = run_in(&folder, &words[..4]).out;
    assert_order(&brief, &["INVALID: ", "\n  cause: ", "\n  Add -v to see ", "\nnext\n"]);
    let valid_row = "  valid  ";
    assert!(!brief.contains(valid_row), "{brief}");
    run_in(&folder, &words).prints(valid_row).prints("\nverdict\n  INVALID, as expected.");
}

#[test]
fn a_sweep_ends_with_its_findings_and_names_the_result_to_shrink() {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "a.toml", format!("{TWO_SERVICES}{BLIND}"));
    let out =
        run_in(&folder, &["sweep", "a.toml", "--variant", "blind_rmw", "--seeds", "0..1"]).out;
    assert_order(&out, &["  metric  ", "\nPASS ", "\nfinding 1: ", "\nnext\n"]);
    let result = "wrack-sweep/a/blind_rmw/0";
    assert!(out.ends_with(&format!("wrack shrink {result}\n")), "{out}");
    run_in(&folder, &["shrink", "wrack-sweep"]).exits(74).eprints(result);
}

#[test]
fn a_sweep_that_misses_an_objective_ends_with_the_command_of_that_run() {
    let folder = tempfile::tempdir().unwrap();
    let objective = "[[slo]]\nmetric = 'latency'\nat_most = '1us'\n[[fault]]";
    short_scenario(folder.path(), "a", &[("[[fault]]", objective)]);
    let ran = run_in(&folder, &["sweep", "a.toml", "--seeds", "0..1"]);
    assert_order(
        &ran.exits(1).out,
        &[
            "FAIL a: missed the latency p99",
            "MISSED in 1 seed",
            " ms (",
            "\nnext\n",
            "wrack run a.toml",
        ],
    );
}
