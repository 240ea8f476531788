//! `wrack check` for transactions: isolation levels, explained cycles, certificates and JSON output.

use serde_json::{Value, json};

use crate::program::{DATA, check_data, run};

wrack_cases::tests!("isolation.cases");

fn levels(file: &str, model: &str) -> Value {
    let ran = check_data(file, &["--model", model, "--format", "json"]);
    let json = ran.json();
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
    let causal =
        check_data("not-causal.awdit.txt", &["--model", "rw-register", "--format", "json"]);
    let json = causal.json();
    assert_eq!(json["levels"]["read-atomic"], true);
    assert_eq!(json["levels"]["causal"], false);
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
        late(level).exits(code);
    }
    let claimed = std::fs::read_to_string(proof).unwrap().replace("strong-session-", "strong-");
    std::fs::write(proof, claimed).unwrap();
    run(&["verify-certificate", proof, path]).exits(1);
    let skew = ["--consistency", "strong-snapshot-isolation", "--certificate", proof];
    check_data("rw-write-skew-t0.jsonl", &[&skew[..], &["--model", "rw-register"]].concat())
        .exits(0);
    run(&["verify-certificate", proof, &format!("{DATA}/rw-write-skew-t0.jsonl")]).exits(0);
    let (refused, unknown) = (late("update-serializable"), late("strong-serializabel"));
    refused.exits(64).eprints("stronger level serializable");
    let tip = "tip";
    run(&["check", path, "--consistenc"]).exits(64).eprints(tip);
    assert!(unknown.code == 64 && !unknown.err.contains(tip), "{}", unknown.err);
}

#[test]
fn a_certificate_is_verified_against_its_history() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("certificate.json");
    let path = path.to_str().unwrap();
    let skew = ["--model", "rw-register", "--certificate", path];
    check_data("rw-write-skew-t0.jsonl", &skew).exits(1);
    let history = format!("{DATA}/rw-write-skew-t0.jsonl");
    let verified = run(&["verify-certificate", path, &history]);
    verified.exits(0).prints("strong-session-snapshot-isolation");
    assert!(!verified.out.contains("serializable"), "{}", verified.out);
    run(&["verify-certificate", path, &format!("{DATA}/lost-update.plume.txt")])
        .exits(1)
        .prints("REFUSED");
    let written = std::fs::read_to_string(path).unwrap();
    let claimed = written.replace("snapshot-isolation", "serializable");
    std::fs::write(path, claimed).unwrap();
    assert_eq!(
        run(&["verify-certificate", path, &history]).code,
        1,
        "the order does not satisfy this level"
    );
    std::fs::write(path, "{\"format\": 1}").unwrap();
    run(&["verify-certificate", path, &history]).exits(65).eprints("certificate.json:1:");
}
