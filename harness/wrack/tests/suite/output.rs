//! Commands end with what matters, and keep details for `-v`.

use crate::program::{BLIND, TWO_SERVICES, run_in, short_scenario, write};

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
fn a_sweep_names_what_it_missed_and_lists_the_rest_on_request() {
    let folder = tempfile::tempdir().unwrap();
    short_scenario(folder.path(), "a", &[]);
    let words = ["sweep", "a.toml", "--seeds", "0..1", "--resume", "-v"];
    let brief = run_in(&folder, &words[..4]).out;
    let reached_in = "reached in ";
    assert!(brief.contains("never reached: ") && !brief.contains(reached_in), "{brief}");
    run_in(&folder, &words).prints(&format!("{reached_in}0 seeds: "));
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

#[test]
fn an_objective_shows_its_quantile() {
    let folder = tempfile::tempdir().unwrap();
    let objective = "slo.0={ metric = 'event-lag', quantile = 'p50', at_most = '1h' }";
    run_in(&folder, &["run", "outbox/relay-down", "--set", objective]).prints(" events) at p50\n");
}

#[test]
fn a_system_file_is_no_scenario() {
    let folder = tempfile::tempdir().unwrap();
    run_in(&folder, &["new", "shop", "--service"]).exits(0);
    for command in ["keep", "run", "sweep", "gate"] {
        run_in(&folder, &[command, "shop.toml"])
            .exits(65)
            .eprints("wrack sweep --system shop.toml");
    }
}
