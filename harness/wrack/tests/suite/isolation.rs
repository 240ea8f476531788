//! `wrack check` for transactions: isolation levels, explained cycles, certificates and JSON output.

use serde_json::{Value, json};

use crate::program::{Ran, run};

const DATA: &str = "harness/importers/tests/data";

fn check(file: &str, words: &[&str]) -> Ran {
    let path = format!("{DATA}/{file}");
    run(&[&["check", &path], words].concat())
}

fn levels(file: &str, model: &str) -> Value {
    let ran = check(file, &["--model", model, "--format", "json"]);
    let json: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{}", ran.err));
    json["levels"].clone()
}

#[test]
fn all_levels_are_judged_by_default() {
    let expected = json!({
        "read-uncommitted": true,
        "read-committed": true,
        "read-committed-axiomatic": true,
        "read-atomic": true,
        "causal": true,
        "prefix": true,
        "parallel-snapshot-isolation": true,
        "snapshot-isolation": true,
        "repeatable-read": false,
        "serializable": false,
        "strong-session-snapshot-isolation": true,
        "strong-session-serializable": false,
        "strict-serializable": false,
    });
    assert_eq!(levels("rw-write-skew-t0.jsonl", "rw-register"), expected);
    assert_eq!(levels("la-G1c-circular-t0-init.edn", "list-append")["read-committed"], false);
    let fractured = levels("la-fractured-read-t0-init.jsonl", "list-append");
    assert_eq!(fractured["read-committed"], true, "as Adya defines it");
    assert_eq!(fractured["read-committed-axiomatic"], false, "as Biswas and Enea define it");
}

#[test]
fn without_times_strict_levels_can_only_be_refuted() {
    let levels = levels("write-skew.plume.txt", "rw-register");
    assert_eq!(levels["strict-serializable"], false, "it is not serializable either");
    let lost = self::levels("lost-update.plume.txt", "rw-register");
    assert_eq!(lost["causal"], true);
    assert_eq!(lost["snapshot-isolation"], false);
    let causal = check("not-causal.awdit.txt", &["--model", "rw-register", "--format", "json"]);
    let json: Value = serde_json::from_str(&causal.out).unwrap();
    assert_eq!(json["levels"]["read-atomic"], true);
    assert_eq!(json["levels"]["causal"], false);
}

#[test]
fn the_selected_level_decides_the_verdict() {
    let words = |level: &'static str| ["--model", "rw-register", "--consistency", level];
    assert_eq!(check("rw-write-skew-t0.jsonl", &words("snapshot-isolation")).code, 0);
    assert_eq!(check("rw-write-skew-t0.jsonl", &words("serializable")).code, 1);
    let strict = check("not-causal.awdit.txt", &words("strict-serializable"));
    assert_eq!(strict.code, 2, "it has no times: {}", strict.out);
    let wrong = check("rw-write-skew-t0.jsonl", &words("serializeable"));
    assert_eq!(wrong.code, 64);
    assert!(wrong.err.contains("serializable"), "{}", wrong.err);
    let registers = ["--model", "register", "--consistency", "causal"];
    let registers = check("etcd-fresh.log", &registers);
    assert_eq!(registers.code, 64);
    assert!(registers.err.contains("list-append or rw-register"), "{}", registers.err);
}

#[test]
fn a_level_of_elle_is_judged_as_itself_or_refused_with_a_stronger_one() {
    let folder = tempfile::tempdir().unwrap();
    let (path, proof) = (folder.path().join("late.edn"), folder.path().join("proof.json"));
    let (path, proof) = (path.to_str().unwrap(), proof.to_str().unwrap());
    let txn = |process: u32, micro: &str| {
        ["invoke", "ok"]
            .map(|kind| format!("{{:type :{kind} :f :txn :process {process} :value [{micro}]}}\n"))
            .concat()
    };
    std::fs::write(path, txn(3, "[:w :x 5]") + &txn(4, "[:r :x nil]")).unwrap();
    let late = |level| run(&["check", path, "--consistency", level, "--certificate", proof]);
    for (level, code) in [
        ("PL-SS", 1),
        ("strong-snapshot-isolation", 1),
        ("consistent-view", 0),
        ("strong-session-snapshot-isolation", 0),
    ] {
        assert_eq!(late(level).code, code, "{level}");
    }
    let claimed = std::fs::read_to_string(proof).unwrap().replace("strong-session-", "strong-");
    std::fs::write(proof, claimed).unwrap();
    assert_eq!(run(&["verify-certificate", proof, path]).code, 1);
    let skew = ["--consistency", "strong-snapshot-isolation", "--certificate", proof];
    assert_eq!(
        check("rw-write-skew-t0.jsonl", &[&skew[..], &["--model", "rw-register"]].concat()).code,
        0
    );
    assert_eq!(
        run(&["verify-certificate", proof, &format!("{DATA}/rw-write-skew-t0.jsonl")]).code,
        0
    );
    let (refused, unknown) = (late("update-serializable"), late("strong-serializabel"));
    assert!(
        refused.code == 64 && refused.err.contains("stronger level serializable"),
        "{}",
        refused.err
    );
    assert!(unknown.code == 64 && !unknown.err.contains("tip"), "{}", unknown.err);
}

#[test]
fn a_lost_update_is_explained_step_by_step() {
    let ran = check("lost-update.plume.txt", &["--model", "rw-register", "--explain"]);
    assert_eq!(ran.code, 1);
    for line in ["lost-update", "both overwrote it", "snapshot-isolation                 broken"] {
        assert!(ran.out.contains(line), "{line}: {}", ran.out);
    }
    let skew = check("rw-write-skew-t0.jsonl", &["--model", "rw-register", "--explain"]);
    for line in ["write-skew: T", " rw ", "before T", "counterexample: repeatable-read"] {
        assert!(skew.out.contains(line), "{line}: {}", skew.out);
    }
}

#[test]
fn a_certificate_is_verified_against_its_history() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("certificate.json");
    let path = path.to_str().unwrap();
    let skew = ["--model", "rw-register", "--certificate", path];
    assert_eq!(check("rw-write-skew-t0.jsonl", &skew).code, 1);
    let history = format!("{DATA}/rw-write-skew-t0.jsonl");
    let verified = run(&["verify-certificate", path, &history]);
    assert_eq!(verified.code, 0, "{}{}", verified.out, verified.err);
    assert!(verified.out.contains("strong-session-snapshot-isolation"), "{}", verified.out);
    assert!(!verified.out.contains("serializable"), "{}", verified.out);
    let other = run(&["verify-certificate", path, &format!("{DATA}/lost-update.plume.txt")]);
    assert_eq!(other.code, 1, "{}{}", other.out, other.err);
    assert!(other.out.contains("REFUSED"), "{}", other.out);
    let written = std::fs::read_to_string(path).unwrap();
    let claimed = written.replace("snapshot-isolation", "serializable");
    std::fs::write(path, claimed).unwrap();
    assert_eq!(
        run(&["verify-certificate", path, &history]).code,
        1,
        "the order does not satisfy this level"
    );
    std::fs::write(path, "{\"format\": 1}").unwrap();
    let broken = run(&["verify-certificate", path, &history]);
    assert_eq!(broken.code, 65);
    assert!(broken.err.contains("certificate.json:1:"), "{}", broken.err);
}

#[test]
fn levels_and_anomalies_can_be_explained() {
    let page = |name: &str| run(&["explain", name]).out;
    assert!(page("snapshot-isolation").contains("G-nonadjacent"));
    assert!(page("G-single").contains("anomaly of transactions"));
    assert!(page("list-append").contains("--consistency"));
    assert!(run(&["list", "models"]).out.contains("rw-register"));
    assert!(run(&["list", "guarantees"]).out.contains("strong-session-snapshot-isolation"));
}
