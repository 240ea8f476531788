//! The promise that stored data always opens, tested on files that each release wrote. `stored/README.md` describes them.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;
use wrack_store::{baseline, stored};

use crate::play::server::Server;
use crate::program::{Ran, inside, read_json, root, run_in};

pub(crate) const OUT_OF_DATE: &str = "out of date";

const FIRST: &str = "0.1.0-bab2f6a";
const SECOND: &str = "0.1.0-8ee29a6";
const THIRD: &str = "0.1.0-45dada1";

/// The unpacked files of a release.
struct Release(TempDir);

impl Release {
    fn unpack(name: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let archive = root().join(format!("harness/wrack/tests/suite/stored/{name}.tar.gz"));
        Ran::of(Command::new("tar").arg("-xzf").arg(archive).current_dir(&folder)).exits(0);
        Self(folder)
    }

    fn run(&self, line: &str) -> Ran {
        run_in(&self.0, &Vec::from_iter(line.split(' ')))
    }

    fn text(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn json(&self, file: &str) -> Value {
        read_json(self.0.path().join(file))
    }
}

/// Adds `change` to the count of each value under its keys. A migration may reorder lists and reword texts, so positions and
/// words are left out.
fn count_values(value: &Value, keys: &str, change: i64, counts: &mut BTreeMap<String, i64>) {
    match value {
        Value::Null => {}
        Value::String(text) if text.is_empty() => {}
        // Notes used to be sentences, and now have keys of their own.
        Value::String(_) if keys.ends_with("/kind/note") => {}
        Value::String(_) => *counts.entry(format!("{keys}: a text")).or_default() += change,
        Value::Bool(_) | Value::Number(_) => {
            *counts.entry(format!("{keys}: {value}")).or_default() += change;
        }
        Value::Array(values) => {
            values.iter().for_each(|value| count_values(value, keys, change, counts));
        }
        Value::Object(values) => {
            for (key, value) in values {
                count_values(value, &format!("{keys}/{key}"), change, counts);
            }
        }
    }
}

/// Some of the values that a file loses when it is read and written again.
fn losses(name: &str, stored: &str, written_again: &str) -> Vec<String> {
    let mut counts = BTreeMap::new();
    count_values(&serde_json::from_str(stored).unwrap(), name, 1, &mut counts);
    count_values(&serde_json::from_str(written_again).unwrap(), name, -1, &mut counts);
    counts.into_iter().filter(|(_, count)| *count > 0).map(|(value, _)| value).take(10).collect()
}

/// The release, the folder, the verdict, the number of operations, and a detail of the anomaly or the SLO.
const RESULTS: [(&str, &str, &str, usize, &str); 12] = [
    (FIRST, "out/raft/leader-isolated/stale_local_read/3", "invalid", 3_005, "8.082 s"),
    (SECOND, "out/cut-off/reference/0", "invalid", 606, "3.914 s"),
    (
        SECOND,
        "out/search/raft/lease_outlives_transfer/3@2.770171s-339925",
        "invalid",
        603,
        "term 17",
    ),
    (THIRD, "out/cut-off/reference/7", "invalid", 606, "3.367 s"),
    (THIRD, "out/operator/restart-during-create/id_in_memory/0", "invalid", 803, "machine 21"),
    ("0.2.0", "out/outbox/stale-in-a-partition/reference/0", "valid", 605, "10.4"),
    ("0.3.0", "out/failover/reference/0", "valid", 3_005, "89.6%"),
    ("0.3.0", "sw/search/shop/reference/0", "invalid", 135, "2.380 s"),
    ("0.4.0", "out/ops/reference/0", "valid", 1_915, "92.1%"),
    ("0.5.0", "out/orders/reference/0", "valid", 279, "83.1%"),
    ("0.5.0", "real/cut-off/reference/0", "invalid", 156, "overwritten with 35"),
    ("0.5.0", "sw/counters/blind_rmw/0", "invalid", 203, "both started from 0"),
];

#[test]
fn results_and_their_pictures_are_read_without_losing_a_value() {
    let mut lost = Vec::new();
    for (name, folder, ..) in RESULTS {
        let release = Release::unpack(name);
        let result = release.text(&format!("{folder}/result.json"));
        let again = stored::result_json(&mut stored::read_result(&result).unwrap());
        lost.extend(losses(&format!("{name} {folder}/result.json"), &result, &again));
        let picture = release.text(&format!("{folder}/picture.json"));
        let again = stored::picture_json(&stored::read_picture(&picture).unwrap());
        lost.extend(losses(&format!("{name} {folder}/picture.json"), &picture, &again));
    }
    assert!(lost.is_empty(), "{lost:#?}");
}

#[test]
fn results_are_reported_replayed_and_exported() {
    for (name, folder, verdict, operations, detail) in RESULTS {
        let release = Release::unpack(name);
        release.run(&format!("report {folder} --out report.html")).exits(0);
        assert!(release.text("report.html").contains(detail), "{name} {folder} lacks {detail}");
        let replay = release.run(&format!("replay {folder}"));
        let headline = replay.exits(0).prints("stored history").out.lines().next().unwrap();
        assert!(headline.ends_with(&format!(": {verdict}")), "{replay}");
        let rows = release.run(&format!("export csv {folder}")).exits(0).out.lines().count();
        assert_eq!(rows, 1 + operations, "{name} {folder}");
    }
}

#[test]
fn a_result_of_an_earlier_revision_shows_its_faults_and_is_compared_without_a_rerun() {
    let release = Release::unpack(THIRD);
    let real = "out/cut-off/reference/7";
    let replay = release.run(&format!("replay {real} --until 1100ms"));
    replay.exits(0).prints("revision 11 of the engine wrote the result").prints("partition begins");
    let release = Release::unpack("0.5.0");
    let diff = release.run("diff out/orders/reference/0 sw/counters/blind_rmw/0");
    diff.prints("cannot repeat at least one of the runs");
}

#[test]
fn histories_are_checked_again() {
    for (name, folder, code, finding) in [
        (FIRST, "out/raft/leader-isolated/stale_local_read/3", 1, "k2 = 248"),
        (SECOND, "out/cut-off/reference/0", 1, "k1 = 97"),
        (THIRD, "out/cut-off/reference/7", 1, "k1 = 101"),
        ("0.2.0", "out/outbox/stale-in-a-partition/reference/0", 0, "605 ok"),
        ("0.3.0", "out/failover/reference/0", 0, "2,693 ok, 0 failed, 312 with unknown outcome"),
        ("0.4.0", "out/ops/reference/0", 0, "1,748 ok, 0 failed, 167 with unknown outcome"),
        ("0.5.0", "real/cut-off/reference/0", 1, "k0 = 15"),
    ] {
        let release = Release::unpack(name);
        release.run(&format!("check {folder}/history.jsonl")).exits(code).prints(finding);
    }
}

#[test]
fn certificates_are_verified() {
    let first = Release::unpack(FIRST);
    first.run("verify-certificate cert.json h.jsonl").exits(0).prints("verified: linearizable");
    let verified = Release::unpack("0.5.0").run("verify-certificate txn-cert.json txn.jsonl");
    verified.exits(0).prints("verified: strict-serializable");
}

#[test]
fn sweeps_are_merged_reported_and_gated() {
    // The release, the shards, the runs in them, the gate's exit code, and what the gate says.
    for (name, shards, runs, code, words) in [
        (FIRST, "sw1 sw2", 76, 2, "of 60 seeds did not run"),
        (SECOND, "sw", 64, 0, "PASS"),
        (THIRD, "sw", 20, 0, "PASS"),
        ("0.2.0", "sw", 3, 1, "linearizable"),
        ("0.3.0", "sw", 1, 1, "read k0 = nil at 2.380 s"),
        ("0.4.0", "sw1 sw2", 6, 0, "PASS"),
        ("0.4.0", "sw1", 3, 2, "shard 2/2 is missing"),
        ("0.5.0", "sw1 sw2", 4, 0, "PASS"),
        ("0.5.0", "sw", 3, 1, "no-lost-updates"),
    ] {
        let release = Release::unpack(name);
        release.run(&format!("merge {shards} --out merged")).exits(code);
        let stored = shards.split(' ').map(|shard| release.text(&format!("{shard}/runs.jsonl")));
        assert_eq!(String::from_iter(stored).lines().count(), runs);
        release.run("report merged --out report.html").exits(0);
        for sweep in [shards, "merged"] {
            release.run(&format!("gate {sweep}")).exits(code).prints(words);
            let gate = release.json("wrack-gate/gate.json");
            let seeds = gate["cases"].as_array().unwrap().iter().map(|case| &case["seeds"]);
            assert_eq!(seeds.filter_map(Value::as_u64).sum::<u64>(), runs as u64, "{name} {sweep}");
        }
    }
}

#[test]
fn sweeps_keep_their_metrics_and_findings() {
    for (name, worst_per_million) in [("0.4.0", 901_437), ("0.5.0", 821_167)] {
        let merged = Release::unpack(name).run("merge sw1 sw2 --out merged --format json").json();
        let availability = &merged["groups"][0]["objectives"][0];
        assert_eq!(availability["measured"]["number"], worst_per_million, "{name}");
    }
    Release::unpack(FIRST).run("report sw1").exits(0).prints("in 29 of 30 seeds");
    let release = Release::unpack("0.3.0");
    release.run("report sw").exits(0).prints("read k0 = nil at 2.380 s");
    release.run("report cmp").exits(0).prints("98.7%").prints("89.9% MISSED");
}

#[test]
fn a_sweep_of_real_programs_without_their_hashes_may_be_out_of_date() {
    Release::unpack("0.3.0").run("gate sw").prints("stored no hashes").prints(OUT_OF_DATE);
}

#[test]
fn a_sweep_of_an_earlier_release_is_not_mixed_with_new_runs() {
    let release = Release::unpack("0.4.0");
    let sweep = "sweep ./ops.toml --seeds 0..6 --jobs 1 --shard 2/2";
    release.run(&format!("{sweep} --resume --out sw2")).exits(64).eprints("--replace");
    assert_eq!(release.text("sw2/runs.jsonl").lines().count(), 3);
    release.run(&format!("{sweep} --out new"));
    release.run("merge sw1 new --out mixed").exits(65).eprints("another version of Wrack");
}

/// The release, the scenario with its seeds, and a latency in the baseline.
const BASELINES: [(&str, &str, &str); 7] = [
    (FIRST, "scenarios/optimistic-lock --seeds 0..5 --set workload.rate=20/s", "was 45 ms"),
    (SECOND, "saga/cancelled-too-early --seeds 0..3", "was 34 ms"),
    (THIRD, "cdc/commits-overtake --seeds 0..3", "was 21 ms"),
    ("0.2.0", "outbox/stale-in-a-partition --seeds 0..3", "was 5.74 ms"),
    ("0.3.0", "outbox/stale-in-a-partition --seeds 0..3", "was 5.74 ms"),
    ("0.4.0", "ops.toml --seeds 0..5", "was 80 ms"),
    ("0.5.0", "orders.toml --seeds 0..5", "was 4.85 ms"),
];

#[test]
fn baselines_are_read_without_losing_a_value() {
    for (name, ..) in BASELINES {
        let text = Release::unpack(name).text("base.json");
        let lost = losses(name, &text, &baseline::write(&baseline::read(&text).unwrap()));
        assert!(lost.is_empty(), "{lost:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_slower_system_does_not_pass_against_the_baseline_of_any_release() {
    for (name, scenario, latency) in BASELINES {
        let slower = "--set network.client_latency=40ms";
        let line = format!("gate {scenario} --baseline base.json --jobs 1 {slower}");
        Release::unpack(name).run(&line).exits(2).prints(latency);
    }
}

#[test]
#[ignore = "slow"]
fn regressions_still_show_their_bugs() {
    for (name, file, variant, code) in [
        (FIRST, "scenarios/regressions/001-relay-down.toml", "dual_write", "MISS"),
        (FIRST, "shrunk/leader-isolated-stale_local_read.toml", "stale_local_read", "LIN"),
        ("0.2.0", "small/leader-isolated-stale_local_read.toml", "stale_local_read", "LIN"),
        (
            "0.3.0",
            "scenarios/regressions/001-leader-isolated-stale_local_read.toml",
            "stale_local_read",
            "LIN",
        ),
        ("0.5.0", "kept/001-counters.toml", "blind_rmw", "LUPD"),
    ] {
        let line = format!("run {file} --variant {variant} --jobs 1 --keep none --format json");
        let ran = Release::unpack(name).run(&line);
        let summary = ran.json();
        let anomalies = summary["runs"][0]["anomalies"].as_array().unwrap();
        assert!(anomalies.iter().any(|anomaly| anomaly["code"] == code), "{name}: {ran}");
    }
    let gate = Release::unpack("0.5.0").run("gate kept --jobs 1");
    gate.exits(1).prints("no-lost-updates");
}

/// Running them would need their programs.
#[test]
fn regressions_of_real_programs_are_read() {
    let names = wrack_runner::Catalogue::builtin().names();
    for (name, file) in
        [(THIRD, "small/cut-off-reference.toml"), ("0.2.0", "kept/001-cut-off.toml")]
    {
        let scenario = wrack_scenario::read(file, &Release::unpack(name).text(file), &names);
        let scenario = scenario.unwrap_or_else(|diagnostics| panic!("{name}: {diagnostics}"));
        assert_eq!((scenario.seed, scenario.system().unwrap().name.as_str()), (Some(7), "shop"));
    }
}

#[test]
#[ignore = "slow"]
fn sessions_continue_with_their_moves() {
    for (name, day, words) in [
        ("0.4.0", "day.toml", "| 17.0 s | Deploy the release with an outbox |"),
        ("0.5.0", "broker-day.toml", "| 35.0 s | Stop broker |"),
    ] {
        let Release(folder) = Release::unpack(name);
        let flags = ["--listen", "127.0.0.1:0"];
        let server = Server::start(&inside(&folder, day), &inside(&folder, "sessions"), &flags);
        let postmortem = server.postmortem();
        assert!(postmortem.contains(words), "{name}: {postmortem}");
    }
}
