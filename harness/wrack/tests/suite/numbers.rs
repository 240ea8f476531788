//! Verdicts and numbers of runs: correct designs are not accused, exit codes have reasons, and runs have limits.

use crate::program::{Ran, inside, run, write_scenario};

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
fn the_last_read_of_a_client_that_thinks_is_not_final() {
    let scenario = format!(
        "[design]\nname = 'crdt'\nobjects = 'counter'\n\
         [workload]\nname = 'counter'\npace = 'closed'\nclients = 20\nkeys = 1\nrate = '40/s'\n{SHORT}{LITTLE}"
    );
    on("run", &scenario, &["--seeds", "0..4"]).exits(0).says("valid in 4 of 4 seeds");
}

#[test]
fn final_reads_wait_for_gossip_over_slow_links() {
    let scenario = format!(
        "[design]\nname = 'crdt'\nobjects = 'counter'\n[workload]\nname = 'counter'\noperations = 15\n\
         [network]\npeer_latency = '900ms'\n[phases]\nfaults = '4s'\nquiet = '100ms'\n{LITTLE}\
         [[fault]]\nkind = 'loss'\nmessages = 'peers'\nshare = '100%'\nat = '0s'\nfor = '4s'\nmin_effect = 0\n"
    );
    on("run", &scenario, &["--seeds", "0..2"]).exits(0).says("valid in 2 of 2 seeds");
}

#[test]
fn work_that_slow_links_keep_pending_is_not_lost() {
    let scenario = format!(
        "[design]\nname = 'outbox'\n[workload]\nname = 'append-set'\n[network]\npeer_latency = '120ms'\n{SHORT}{LITTLE}"
    );
    on("run", &scenario, &[]).exits(0);
}

#[test]
fn final_reads_wait_for_a_client_that_waits_long() {
    let scenario = format!(
        "[design]\nname = 'crdt'\nobjects = 'counter'\n[workload]\nname = 'counter'\n[client]\ntimeout = '15s'\n\
         [[fault]]\nkind = 'loss'\nmessages = 'requests'\nshare = '20%'\nat = '0s'\nfor = '400ms'\nmin_effect = 0\n{SHORT}{LITTLE}"
    );
    on("run", &scenario, &["--seeds", "0..2"]).exits(0).says("valid in 2 of 2 seeds");
}

#[test]
fn settings_that_leave_no_time_for_progress_accuse_no_design() {
    let ran = |settings: &str| {
        let base = "[design]\nname = 'quorum'\n[workload]\nname = 'register'\nrate = '10/s'\nmix = { read = 1, write = 1 }\n";
        on(
            "run",
            &format!("{base}[phases]\nfaults = '1s'\nquiet = '6s'\n{settings}"),
            &["--format", "json"],
        )
    };
    ran("[client]\ntimeout = '2ms'").exits(2).says("clients wait only 2ms");
    let slow = "[client]\ntimeout = '20s'\n[network]\npeer_latency = '2s'\n";
    ran(slow).exits(2).says("links and disks may be too slow for 5s");
    // The user's own deadline is a requirement.
    ran(&format!("{slow}[[guarantee]]\ncode = 'LIVE'\nwithin = '4s'")).exits(1).says("within 4s");
}

#[test]
fn a_decrement_that_two_replicas_accepted_is_no_lost_write() {
    let scenario = format!(
        "[design]\nname = 'crdt'\nobjects = 'counter'\n[workload]\nname = 'counter'\ndecrements = '100%'\n\
         [client]\ntimeout = '50ms'\n[network]\npeer_latency = '200ms'\n{SHORT}{LITTLE}\
         [[fault]]\nkind = 'loss'\nmessages = 'responses'\nshare = '40%'\nat = '0s'\nfor = '400ms'\nmin_effect = 0\n"
    );
    on("run", &scenario, &["--seeds", "0..2"]).exits(0).says("valid in 2 of 2 seeds");
}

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

#[test]
fn a_run_that_is_too_long_or_too_large_is_refused() {
    for (workload, length, text) in [
        ("rate = '100/s'", "100h", "a run would have about 36001005 operations"),
        ("keys = 10000000", "1s", "at most 10000000 fit into 4 GiB"),
        ("operations = 10", "9000h", "the phases last longer than 366 days"),
        ("clients = 1\n[budget]\nmemory_gib = 64", "100h", "each client would have about"),
    ] {
        on("run", &large(workload, length), &[]).exits(65).says(text).exits(65).says("case.toml:");
    }
    // Clients wait for their responses, however high the rate is.
    let eager =
        large("rate = '1000000/s'\nclients = 1\n[network]\nclient_latency = '200ms'", "12s")
            + "quiet = '1s'\n"
            + LITTLE;
    on("run", &eager, &[]).exits(2).says("requests that `rate` asks for were sent");
}

#[test]
fn a_run_that_will_exceed_its_events_is_stopped_early() {
    let scenario = "[design]\nname = 'optimistic-lock'\n[workload]\nname = 'counter'\nrate = '1/m'\n\
                    [phases]\nfaults = '8000h'\n[budget]\nevents = 200000\n";
    on("run", scenario, &[]).exits(2).says("its budget is 200000 `events`");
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
