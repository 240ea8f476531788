//! Changes that must not stay green against a baseline: an upgrade that may hide a regression, a call that dies, and a test
//! that is taken out.

use std::path::Path;

use crate::program::{Ran, read_json, run_in, write};

/// Release 0.5.0 wrote the baseline from this file with `gate page.toml --seeds 0..5`.
const PAGE: &str = include_str!("page.toml");
const BASELINE_OF_RELEASE: &str = include_str!("page-0.5.0.json");

const WRITE: &str = "--write-baseline baseline.json";
const COMPARE: &str = "--baseline baseline.json";

fn gate(folder: impl AsRef<Path>, more: &str) -> Ran {
    let line = format!("gate page.toml --seeds 0..5 --jobs 1 {more}");
    run_in(folder, &Vec::from_iter(line.split(' ')))
}

/// A project whose timeout for the optional call is in a file of its own.
fn project(scenario: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "page.toml", scenario);
    write(&folder, "app.env", "REVIEWS_MS=200");
    folder
}

/// Runs the command that the last gate printed to renew its baseline.
fn renew(folder: &Path) -> Ran {
    let report = read_json(folder.join("wrack-gate/gate.json"));
    let mut findings = report["findings"].as_array().unwrap().iter();
    let command = findings.find_map(|finding| finding["replay"].as_str()).unwrap();
    run_in(folder, &Vec::from_iter(command.split(' ').skip(1).map(|word| word.trim_matches('\''))))
}

#[test]
#[ignore = "slow"]
fn the_baseline_of_an_earlier_release_is_compared_and_can_be_renewed() {
    let folder = project(PAGE);
    write(&folder, "baseline.json", BASELINE_OF_RELEASE);
    gate(&folder, COMPARE).exits(0).prints("PASS gate");
    let slower = "--set service.catalogue.time=40ms";
    let unknown = gate(&folder, &format!("{COMPARE} {slower}"));
    unknown.exits(2).prints("the upgrade or a regression").prints("renew: ");
    renew(folder.path()).exits(0);
    gate(&folder, &format!("{COMPARE} {slower}")).exits(0);

    write(&folder, "baseline.json", BASELINE_OF_RELEASE);
    write(&folder, "app.env", "REVIEWS_MS=5");
    gate(&folder, COMPARE).exits(2).prints("call-errors of web -> reviews");
    gate(&folder, &format!("{COMPARE} {WRITE}")).eprints("wrote the baseline");
    gate(&folder, COMPARE).exits(0);
}

#[test]
#[ignore = "slow"]
fn a_call_that_fails_behind_a_successful_answer_is_a_regression() {
    let optional = "optional = true";
    for cover in [optional, "fallback = 'catalogue'"] {
        let folder = project(&PAGE.replace(optional, cover));
        gate(&folder, WRITE).exits(0);
        // All calls time out, or about half of them.
        for timeout_ms in [5, 30] {
            write(&folder, "app.env", format!("REVIEWS_MS={timeout_ms}"));
            let worse = gate(&folder, COMPARE);
            worse.exits(3).prints("call-errors of web -> reviews").prints("degraded-answers");
        }
    }
}

#[test]
#[ignore = "slow"]
fn whatever_is_taken_out_of_a_scenario_is_unknown_until_the_baseline_is_renewed() {
    let parts = [
        ("promises.no-lost-writes = true\n", "promise no-lost-writes of api at db"),
        ("[[slo]]\nmetric = 'latency'\nat_most = '9s'\n", "SLO latency p99 of all"),
        ("[[slo]]\nmetric = 'availability'\nat_least = '1%'\n", "SLO availability"),
        ("[[fault]]\nkind = 'pause'\ntarget = 'db'\nat = '1s'\nfor = '1s'\n", "fault pause on db"),
        (
            "[[fault]]\nkind = 'loss'\ncall = 'api -> db'\nshare = '50%'\nat = '200ms'\nfor = '700ms'\n",
            "fault loss on api -> db",
        ),
    ];
    let start = "workload.rate = '60/s'\nphases = { faults = '3s', quiet = '2s' }\n\
                 store.db.time = '1ms'\n[service.api]\nreplicas = 2\ntimeout = '2s'\ncalls = [{ write = 'db' }]\n";
    let kept = "[[fault]]\nkind = 'pause'\ntarget = 'api'\nat = '2200ms'\nfor = '600ms'\n";
    let whole = format!("{start}{}{kept}", parts.map(|(text, _)| text).concat());
    let folder = project(&whole);
    gate(&folder, WRITE).exits(0);
    for (text, name) in parts {
        write(&folder, "page.toml", whole.replace(text, ""));
        let gone = gate(&folder, COMPARE);
        assert_ne!(gone.prints(&format!("no longer tested: {name}")).code, 0);
    }
    renew(folder.path()).exits(0);
    gate(&folder, COMPARE).exits(0);
}

#[test]
#[ignore = "slow"]
fn a_guarantee_that_a_design_gives_up_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let raft = "design.name = 'raft'\nworkload = { name = 'register', rate = '100/s', keys = 2 }\n\
                phases = { faults = '2s', quiet = '1s' }\nminimum.overlapping_pairs = 0";
    crate::program::write_scenario(&folder, "page.toml", raft);
    gate(&folder, WRITE).exits(0);
    let weaker = gate(&folder, &format!("{COMPARE} --set design.follower_reads=local"));
    assert_ne!(weaker.prints("no longer tested: guarantee linearizable").code, 0);
}

#[test]
#[ignore = "slow"]
fn a_swarm_gets_further_seeds_until_each_of_its_faults_has_had_an_effect() {
    let swarm = "swarm = { faults = ['crash', 'pause', 'latency', 'partition'], absent = '80%' }\n";
    let folder = project(&PAGE.replace("fault = []\n", swarm));
    write(&folder, "gate.toml", "seeds = '0..1'");
    let ran = run_in(&folder, &["gate", "page.toml", "--policy", "gate.toml", "--format", "json"]);
    assert!(ran.exits(0).json()["cases"][0]["seeds"].as_u64() > Some(1), "{ran}");
}
