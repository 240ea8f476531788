//! `wrack sweep` and `wrack merge`: no run is lost, and shards do not change the result.

use std::path::Path;
use std::process::{Child, Stdio};

use wrack_history::gameday::Standing;

use crate::program::{BLIND, Ran, TWO_SERVICES, ran, run, wrack};

wrack_cases::tests!("sweep.cases");

/// Writes the scenario, and returns its path.
fn scenario(folder: &Path) -> String {
    let path = folder.join("short.toml");
    std::fs::write(&path, format!("{TWO_SERVICES}{BLIND}")).unwrap();
    path.to_str().unwrap().to_owned()
}

fn sweep(out: &Path, seeds: &str, more: &[&str]) -> Ran {
    let scenario = scenario(out.parent().unwrap());
    let words = ["sweep", &scenario, "--variant", "all", "--seeds", seeds];
    run(&[&words[..], &["--out", out.to_str().unwrap()], more].concat())
}

fn merge(folders: &[&Path], out: &Path) -> Ran {
    let folders: Vec<&str> = folders.iter().map(|folder| folder.to_str().unwrap()).collect();
    run(&[&["merge", "--out", out.to_str().unwrap()], &folders[..]].concat())
}

/// The files of a sweep that do not depend on its shard.
fn bytes(folder: &Path) -> [String; 2] {
    ["runs.jsonl", "summary.json"].map(|name| std::fs::read_to_string(folder.join(name)).unwrap())
}

#[test]
#[ignore = "slow"]
fn merged_shards_equal_the_whole_sweep() {
    let folder = tempfile::tempdir().unwrap();
    let place = |name: &str| folder.path().join(name);
    let ran = sweep(&place("whole"), "0..14", &[]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    let bound = "valid in 14 of 14 seeds\n  the failure rate is at most 20%, with 95% confidence";
    assert!(ran.out.contains(bound), "{}", ran.out);
    assert!(ran.out.contains("no-lost-updates violated in 14 of 14 seeds"), "{}", ran.out);
    let whole = bytes(&place("whole"));
    for of in [1, 2, 7, 64] {
        let shards: Vec<_> = (1..=of).map(|i| place(&format!("{i}-of-{of}"))).collect();
        for (i, shard) in shards.iter().enumerate() {
            sweep(shard, "0..14", &["--shard", &format!("{}/{of}", i + 1)]);
        }
        let shards: Vec<&Path> = shards.iter().map(|shard| shard.as_path()).collect();
        let merged = place(&format!("merged-{of}"));
        assert_eq!(merge(&shards, &merged).code, 0);
        assert_eq!(bytes(&merged), whole, "{of} shards");
        let backwards: Vec<&Path> = shards.into_iter().rev().collect();
        let again = place(&format!("again-{of}"));
        // Runs that several folders contain are counted once.
        assert_eq!(merge(&[&backwards[..], &[&merged, backwards[0]]].concat(), &again).code, 0);
        assert_eq!(bytes(&again), whole, "{of} shards, merged twice");
        let summary: serde_json::Value = serde_json::from_str(&whole[1]).unwrap();
        let example = summary["signatures"][0]["example"].as_str().unwrap();
        assert!(again.join(example).join("result.json").is_file(), "{example}");
    }
    let absent = merge(&[&place("2-of-2")], &place("half"));
    assert_eq!(absent.code, 2);
    assert!(absent.err.contains("28 runs") || absent.err.contains("14 runs"), "{}", absent.err);
    assert_eq!(merge(&[&place("nowhere")], &place("nothing")).code, 2);
}

#[test]
#[ignore = "slow"]
fn a_finding_is_gone_only_if_enough_seeds_lack_it() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = scenario(folder.path());
    let swept = |variant: &str, seeds: &str| {
        let out = folder.path().join(format!("{variant}-{seeds}")).to_str().unwrap().to_owned();
        run(&["sweep", &scenario, "--variant", variant, "--seeds", seeds, "--out", &out]).exits(0);
        out
    };
    let compare = |sweep: &str, baseline: &str| run(&["report", sweep, "--compare", baseline]);
    let broken = swept("blind_rmw", "0..4");
    let (few, enough) = (swept("reference", "0..1"), swept("reference", "0..4"));
    compare(&few, &broken).exits(0).prints("  not seen: no-lost-updates").prints("too few seeds");
    compare(&enough, &broken).exits(0).prints("  gone: no-lost-updates");
    let new = compare(&broken, &enough);
    new.prints("finding 1: no-lost-updates violated (expected) in 4 of 4 seeds (100%)")
        .prints("  cause: ");
    new.prints("  new: no-lost-updates")
        .prints("in 4 of 4 seeds, and in 0 of 4 seeds of the baseline");
    assert_eq!(new.out.matches("finding ").count(), 1, "{}", new.out);
    let result = new.out.lines().find_map(|line| line.strip_prefix("  result: ")).unwrap();
    compare(&broken, result).exits(65).eprints("compare two sweeps, or two results");

    // Releases did not record sightings.
    let runs = Path::new(&broken).join("runs.jsonl");
    let old = std::fs::read_to_string(&runs).unwrap().replace("\"sightings\"", "\"unknown\"");
    std::fs::write(runs, old).unwrap();
    compare(&broken, &broken).prints("  known: no-lost-updates").prints("  smallest run: seed 0\n");
}

/// Starts a sweep, and returns as soon as its first runs are stored.
fn start(folder: &Path, seeds: &str, out: &Path) -> Child {
    let scenario = scenario(folder);
    let words = ["sweep", &scenario, "--variant", "all", "--seeds", seeds, "--out"];
    let mut command = wrack();
    command.args(words).arg(out).stdout(Stdio::piped()).stderr(Stdio::null());
    let child = command.spawn().unwrap();
    let runs = out.join("runs.jsonl");
    while std::fs::metadata(&runs).map_or(0, |file| file.len()) == 0 {
        std::thread::yield_now();
    }
    child
}

#[test]
#[ignore = "slow"]
fn an_interrupted_sweep_reports_missing_seeds_and_how_to_continue() {
    let folder = tempfile::tempdir().unwrap();
    for signal in ["-INT", "-TERM"] {
        let out = folder.path().join(signal);
        let child = start(folder.path(), "0..1000000", &out);
        crate::program::kill().args([signal, &child.id().to_string()]).status().unwrap();
        let ran = ran(child.wait_with_output().unwrap());
        assert_eq!(ran.code, 130, "{}", ran.out);
        let last = ran.out.lines().last().unwrap();
        assert!(last.starts_with("interrupted after "), "{}", ran.out);
        assert!(last.ends_with(" of 2000000 runs: continue with --resume"), "{}", ran.out);
        assert!(ran.out.contains(" of 1000000 seeds did not run"), "{}", ran.out);
        assert!(!ran.out.contains(&Standing::AsExpected.to_string()), "{}", ran.out);
    }
}

#[test]
#[ignore = "slow"]
fn a_sweep_fails_if_its_folder_is_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("deleted");
    let child = start(folder.path(), "0..1000000", &out);
    std::fs::rename(&out, folder.path().join("elsewhere")).unwrap();
    let ran = ran(child.wait_with_output().unwrap());
    assert_eq!(ran.code, 74, "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn a_killed_sweep_can_be_resumed() {
    let folder = tempfile::tempdir().unwrap();
    let (whole, killed) = (folder.path().join("whole"), folder.path().join("killed"));
    sweep(&whole, "0..200", &[]);
    let mut child = start(folder.path(), "0..200", &killed);
    child.kill().unwrap();
    child.wait().unwrap();
    let runs = killed.join("runs.jsonl");
    // As if the process had been killed while it wrote the last line.
    let left = std::fs::read(&runs).unwrap();
    std::fs::write(&runs, &left[..left.len() - 20]).unwrap();
    let refused = sweep(&killed, "0..200", &[]);
    assert_eq!(refused.code, 64);
    assert!(refused.err.contains("--resume"), "{}", refused.err);
    assert_eq!(sweep(&killed, "0..201", &["--resume"]).code, 64);
    assert_eq!(sweep(&killed, "0..200", &["--resume"]).code, 0);
    assert_eq!(bytes(&killed), bytes(&whole));
}

#[test]
#[ignore = "slow"]
fn every_group_runs_before_the_time_limit_ends_a_sweep() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("limited");
    let scenario = scenario(folder.path());
    let words = ["sweep", &scenario, "--variant", "all", "--time-limit", "1ms", "--format", "json"];
    let ran = run(&[&words[..], &["--jobs", "1", "--out", out.to_str().unwrap()]].concat());
    let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    let groups = json["groups"].as_array().unwrap();
    assert!(groups.iter().all(|group| group["seeds"].as_u64().unwrap() >= 1));
    let signatures = json["signatures"].as_array().unwrap();
    let lost = signatures.iter().find(|signature| signature["code"] == "LUPD").unwrap();
    assert_eq!((&lost["expected"], &lost["seeds"][0]), (&true.into(), &0.into()));
    // With a range of seeds, the summary reports those that did not run.
    let cut = sweep(&folder.path().join("cut"), "0..1000000", &["--time-limit", "100ms"]);
    assert_eq!(cut.code, 2, "{}", cut.out);
    assert!(cut.out.contains("of 1000000 seeds did not run"), "{}", cut.out);
    assert!(cut.out.contains("continue with --resume"), "{}", cut.out);
}

#[test]
#[ignore = "slow"]
fn only_an_unexpected_anomaly_is_a_finding() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(sweep(&folder.path().join("expected"), "0..3", &["--until-found"]).exits(0).err, "");
    let out = folder.path().join("unexpected");
    let words = ["sweep", "search/sharding", "--variant", "stale_map", "--until-found", "--format"];
    let ran = run(&[&words[..], &["json", "--out", out.to_str().unwrap()]].concat());
    let group = &ran.exits(1).eprints("\n  run it: ").json()["groups"][0];
    let last = group["seeds"].as_u64().unwrap() - 1;
    assert_eq!(group["failures"], serde_json::json!([last]));
    ran.eprints(&format!("found: search/sharding stale_map, seed {last}, after "));
}

#[test]
#[ignore = "slow"]
fn a_sweep_that_stops_early_finds_the_same_and_stores_complete_runs() {
    let folder = tempfile::tempdir().unwrap();
    let (whole, early) = (folder.path().join("whole"), folder.path().join("early"));
    let scenario = "scenarios/raft/leader-isolated.toml";
    let words = ["sweep", scenario, "--variant", "stale_local_read", "--seeds", "0..4", "--out"];
    let [all, found] = [(&whole, None), (&early, Some("--stop-early"))].map(|(out, more)| {
        let out = [out.to_str().unwrap()];
        let ran = run(&[&words[..], &out, more.as_slice()].concat());
        assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
        let summary = std::fs::read_to_string(Path::new(out[0]).join("summary.json")).unwrap();
        serde_json::from_str::<serde_json::Value>(&summary).unwrap()
    });
    let group = |summary: &serde_json::Value| summary["groups"][0].clone();
    for field in ["found", "seeds", "share", "as_expected", "failures", "unknown"] {
        assert_eq!(group(&all)[field], group(&found)[field], "{field}");
    }
    let simulated = |summary| group(summary)["simulated_ns"].as_u64().unwrap();
    assert!(simulated(&found) < simulated(&all));
    let example = found["signatures"][0]["example"].as_str().unwrap();
    let result = early.join(example).join("result.json");
    let result: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(result).unwrap()).unwrap();
    assert!(result["judgements"].as_array().unwrap().len() > 3, "the stored run is complete");
    // A sweep cannot be resumed with other options.
    let out = early.to_str().unwrap();
    assert_eq!(run(&[&words[..], &[out, "--resume"]].concat()).code, 64);
}
