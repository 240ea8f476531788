//! Verdicts and numbers of runs: correct designs are not accused, exit codes have reasons, and runs have limits.

use crate::program::{Ran, inside, run, write_scenario};

wrack_cases::tests!("numbers.cases");

/// Runs a command on a scenario with these sections.
fn on(command: &str, sections: &str, words: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let (path, out) = (write_scenario(&folder, "case.toml", sections), inside(&folder, "out"));
    let mut all = vec![command, &path];
    match command {
        "run" => all.extend(["--keep", "none", "--out", &out]),
        "sweep" => all.extend(["--out", &out]),
        _ => {}
    }
    run(&[&all, words].concat())
}

const SHORT: &str = "[phases]\nfaults = '500ms'\nquiet = '500ms'\n";
const LITTLE: &str = "[minimum]\nok_operations = 1\nreads = 0\noverlapping_pairs = 0\n";

#[test]
fn all_of_many_keys_get_a_final_read() {
    let scenario = format!(
        "[design]\nname = 'optimistic-lock'\n[workload]\nname = 'counter'\nkeys = 400\n\
         [network]\nclient_latency = '100ms'\n{SHORT}{LITTLE}"
    );
    let summary = on("run", &scenario, &["--format", "json"]).json();
    assert_eq!(summary["runs"][0]["examined"]["LOST"]["final reads"], 400);
}

#[test]
fn several_seeds_that_are_not_as_expected_come_with_the_reason() {
    let base = format!("[design]\nname = 'optimistic-lock'\n[workload]\nname = 'counter'\n{SHORT}");
    let slow = format!(
        "{base}{LITTLE}[[slo]]\nmetric = 'recovery'\nat_most = '1us'\n[[fault]]\nkind = 'pause'\ntarget = {{ some = 'all' }}\nat = '0s'\nfor = '400ms'\nmin_effect = 0\n"
    );
    let missed = |share| {
        let design = "[design]\nname = 'optimistic-lock'\n[workload]\nname = 'counter'\nclients = 1\npace = 'closed'\n";
        format!("{design}{SHORT}{LITTLE}[variants.blind_rmw]\nexpect = 'LUPD'\nshare = '{share}'\n")
    };
    for command in ["run", "sweep"] {
        let ran = |scenario: &str| on(command, scenario, &["--seeds", "3..5", "--variant", "all"]);
        ran(&base).exits(2).says("2 seeds had no verdict; seed 3: only ");
        ran(&slow).exits(1).says("2 seeds missed an SLO; seed 3: recovery p99 was ");
        ran(&missed("60%"))
            .exits(1)
            .says("found in 0 of 2 seeds, but the scenario requires it in 60%");
        ran(&missed("10%")).exits(2).says("in only 10% of the seeds: run at least 10");
    }
    on("run", &missed("100%"), &["--variant", "blind_rmw"]).exits(1).says("requires it in 100%");
    let board = |scenario: &str| {
        let folder = tempfile::tempdir().unwrap();
        let path = write_scenario(&folder, "case.toml", scenario);
        run(&["scoreboard", "optimistic-lock", "--scenarios", &path, "--seeds", "0..2"])
    };
    board(&missed("60%")).exits(1).says("requires it in 60%");
    board(&base).exits(2).says("no scenario that ran expects an anomaly of blind_rmw");
}

fn large(workload: &str, length: &str) -> String {
    format!(
        "[design]\nname = 'outbox'\n[workload]\nname = 'append-set'\n{workload}\n[phases]\nfaults = '{length}'\n"
    )
}

#[cfg(target_os = "linux")]
#[test]
fn a_run_respects_the_memory_limit_of_the_process() {
    let folder = tempfile::tempdir().unwrap();
    let limited = |scenario: String| {
        write_scenario(&folder, "case.toml", &scenario);
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", "ulimit -v 500000; exec \"$0\" run case.toml --keep none"]);
        shell.arg(crate::program::wrack().get_program()).current_dir(folder.path());
        Ran::of(shell.env("RAYON_NUM_THREADS", "1"))
    };
    limited(large("rate = '100/s'", "10h")).exits(65).says("that this process can spare");
    // Few operations, but each read returns the whole set.
    limited(large("rate = '400/s'\nkeys = 1", "10m")).exits(2).says("and was stopped at");
}
