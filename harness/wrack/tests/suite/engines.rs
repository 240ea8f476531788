//! `--engine`: every engine runs the same scenarios, and refuses those that it does not support.

use std::path::Path;

use crate::program::{Ran, read_json, run, short_scenario};

fn on(engine: &str, path: &Path, more: &[&str]) -> Ran {
    let path = path.to_str().unwrap();
    run(&[&["run", path, "--engine", engine][..], more].concat())
}

/// The deterministic engines in this program, other than `sim`.
const OTHERS: &[&str] = if cfg!(madsim) { &["turmoil", "madsim"] } else { &["turmoil"] };

fn result(out: &Path, path: &Path) -> serde_json::Value {
    let folder = path.parent().unwrap().file_name().unwrap();
    read_json(out.join(folder).join("short/reference/0/result.json"))
}

#[test]
#[ignore = "slow"]
fn tier_all_isolated_leaders_give_the_expected_verdicts_and_reports_on_every_engine() {
    let path = Path::new("scenarios/raft/leader-isolated.toml");
    for engine in OTHERS {
        let folder = tempfile::tempdir().unwrap();
        let out = folder.path().to_str().unwrap();
        let good = on(engine, path, &["--out", out]);
        good.exits(0);
        assert!(good.out.starts_with("valid: 1 seed"), "{engine}: {}", good.out);
        good.prints("3 of 3 faults had an effect");
        let broken = on(engine, path, &["--out", out, "--variant", "stale_local_read"]);
        broken.exits(0);
        let expected = "INVALID: Stale read";
        assert!(broken.out.starts_with(expected), "{engine}: {}", broken.out);
        for variant in ["reference", "stale_local_read"] {
            let kept = folder.path().join("raft/leader-isolated").join(variant).join("0");
            let report = std::fs::read_to_string(kept.join("report.html")).unwrap();
            assert!(report.contains("</html>") && report.contains(engine), "{engine} {variant}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_run_has_the_same_kinds_of_results_and_is_replayed_on_its_engine() {
    for engine in OTHERS {
        let folder = tempfile::tempdir().unwrap();
        let path = short_scenario(folder.path(), "short", &[]);
        let out = folder.path().join("out");
        on(engine, &path, &["--out", out.to_str().unwrap()])
            .exits(0)
            .prints(&format!("--engine {engine}"));
        let result = result(&out, &path);
        assert_eq!(result["engine"], *engine);
        assert_eq!(result["not_deterministic"], serde_json::Value::Null);
        assert!(result["counts"]["ok"].as_u64().unwrap() > 200);
        assert!(result["faults"][0]["effect"].as_u64().unwrap() > 100);
        let name = folder.path().file_name().unwrap();
        let kept = out.join(name).join("short/reference/0");
        assert!(kept.join("report.html").exists() && kept.join("history.jsonl").exists());
        run(&["replay", kept.to_str().unwrap()]).exits(0);
        run(&["replay", kept.to_str().unwrap(), "--engine", "sim"])
            .exits(1)
            .prints("this is not the run of the result");
    }
}

#[test]
#[ignore = "slow"]
fn real_sockets_give_the_same_verdict_but_are_not_deterministic() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let out = folder.path().join("out");
    let ran = on("tokio", &path, &["--out", out.to_str().unwrap()]);
    ran.exits(0).prints("engine tokio is not deterministic");
    let result = result(&out, &path);
    assert_eq!((&result["engine"], &result["not_deterministic"]), (&"tokio".into(), &true.into()));
    let shown = path.to_str().unwrap();
    for words in [["verify-determinism", shown], ["gate", shown]] {
        run(&[&words[..], &["--engine", "tokio"]].concat()).exits(64).eprints("not deterministic");
    }
}

#[test]
#[ignore = "slow"]
fn a_seed_gives_the_same_run_in_another_process() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    for engine in OTHERS {
        let ran = run(&["verify-determinism", path.to_str().unwrap(), "--engine", engine]);
        ran.exits(0);
        assert!(ran.out.starts_with("same: "), "{engine}: {}", ran.out);
    }
}

#[test]
#[ignore = "slow"]
fn an_unknown_engine_exits_64() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    on("turmiol", &path, &[]).exits(64).eprints("turmoil");
}

#[cfg(not(madsim))]
#[test]
#[ignore = "slow"]
fn a_build_without_madsim_names_the_command_that_adds_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let shown = path.to_str().unwrap();
    let words: [&[&str]; 6] = [
        &["run", shown],
        &["sweep", shown],
        &["gate", shown],
        &["matrix", shown],
        &["verify-determinism", shown],
        &["gameday", "run", "scenarios/gamedays/leaders-go-away.toml"],
    ];
    for words in words {
        run(&[words, &["--engine", "madsim"]].concat())
            .exits(64)
            .eprints("cargo mad run --release -p wrack -- run");
    }
    run(&["list", "engines"]).prints("cargo mad run");
}

#[test]
#[ignore = "slow"]
fn more_nodes_than_turmoil_supports_are_a_located_error() {
    let folder = tempfile::tempdir().unwrap();
    let replace = [("nodes = 3", "nodes = 25")];
    let path = short_scenario(folder.path(), "many-nodes", &replace);
    on("turmoil", &path, &[])
        .exits(65)
        .eprints("25 nodes are too many for turmoil")
        .eprints("many-nodes.toml:7:");
}

#[test]
#[ignore = "slow"]
fn the_matrix_shows_whether_a_verdict_depends_on_the_engine() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let engines = format!("sim,{}", OTHERS.join(","));
    let ran = run(&["matrix", path.to_str().unwrap(), "--engine", &engines, "--seeds", "0..2"]);
    ran.exits(0);
    let expected = format!("on all {} engines", 1 + OTHERS.len());
    ran.prints("reference  valid     2 of 2  2 of 2").prints(&expected);
    let vague = [("open_in_fault = 5", "open_in_fault = 5000")];
    let path = short_scenario(folder.path(), "vague", &vague);
    run(&["matrix", path.to_str().unwrap(), "--seeds", "0..1"])
        .exits(2)
        .prints("0 of 1 verdicts are the expected ones");
}
