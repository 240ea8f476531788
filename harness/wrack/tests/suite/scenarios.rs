//! The scenarios of the repository: the expected verdict of each variant, and golden trace hashes.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::program::{inside, root, run, run_in};

/// `scenarios/HASHES` contains the trace hash of every variant with seed 0. The hashes change if a change to the
/// engine, a design or a scenario changes the events of a run. If that is intended, accept the new hashes with
/// `WRACK_BLESS=1 cargo test -p wrack --test suite -- --include-ignored golden_trace_hash`. This also increments the revision that results contain.
///
/// `ci/test.sh --ci` runs more seeds through the gate.
#[test]
#[ignore = "slow"]
fn every_variant_is_as_expected_and_has_its_golden_trace_hash() {
    let hashes = hashes_of(&[&inside(root(), "scenarios")]);
    let paths =
        ["scenarios/HASHES", "harness/pipeline/runner/REVISION"].map(|path| root().join(path));
    let [golden, revision] = paths.each_ref().map(|path| std::fs::read_to_string(path).unwrap());
    let of = |hashes: &str| format!("{:016x}", wrack_sim::chance::Digest::of(&hashes));
    if std::env::var_os("WRACK_BLESS").is_some() {
        let number: u32 = revision.split(' ').next().unwrap().parse().unwrap();
        let number = number + u32::from(has_changed_runs(&golden, &hashes));
        std::fs::write(&paths[0], &hashes).unwrap();
        std::fs::write(&paths[1], format!("{number} {}\n", of(&hashes))).unwrap();
        return;
    }
    let changed: Vec<_> = hashes.lines().filter(|line| !golden.contains(line)).collect();
    assert!(
        hashes == golden,
        "if the change is intended, accept it with WRACK_BLESS=1; changed: {changed:#?}"
    );
    let digest = revision.trim_end().split(' ').nth(1);
    assert_eq!(
        digest,
        Some(&*of(&golden)),
        "HASHES changed without REVISION: update both with WRACK_BLESS=1"
    );
}

/// The quick tests check only the four central designs. Their build also lacks the designs on published libraries.
#[test]
fn the_central_designs_have_their_verdicts_and_trace_hashes() {
    let golden = std::fs::read_to_string(root().join("scenarios/HASHES")).unwrap();
    for line in hashes_of(&["single-writer", "outbox", "crdt", "raft"]).lines() {
        assert!(golden.lines().any(|known| known == line), "scenarios/HASHES lacks {line}");
    }
}

/// Runs every variant of these scenarios with seed 0, checks its verdict, and returns its line for `scenarios/HASHES`.
fn hashes_of(scenarios: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    let words = ["run", "--variant", "all", "--keep", "none", "--format", "json", "--out", out];
    // Outside the repository, the name of a family selects the scenarios that this build can run.
    let json = run_in(&folder, &[&words, scenarios].concat()).json();
    let mut hashes = String::new();
    for one in json["runs"].as_array().unwrap() {
        assert_eq!(one["as_expected"], true, "{one:#}");
        let text = |field: &str| one[field].as_str().unwrap().to_owned();
        writeln!(hashes, "{} {} {}", text("trace_hash"), text("scenario"), text("variant"))
            .unwrap();
    }
    assert!(hashes.lines().count() >= scenarios.len(), "{json:#}");
    hashes
}

/// Whether a run that both versions contain has another hash.
fn has_changed_runs(before: &str, now: &str) -> bool {
    let runs = |hashes: &'_ str| -> BTreeMap<String, String> {
        let lines = hashes.lines().filter_map(|line| line.split_once(' '));
        lines.map(|(hash, run)| (run.to_owned(), hash.to_owned())).collect()
    };
    let now = runs(now);
    runs(before).iter().any(|(run, hash)| now.get(run).is_some_and(|now| now != hash))
}

#[test]
#[ignore = "slow"]
fn a_new_scenario_does_not_increment_the_revision() {
    assert!(!has_changed_runs("1 a x\n2 a y\n", "1 a x\n3 b x\n"));
    assert!(has_changed_runs("1 a x\n2 a y\n", "1 a x\n3 a y\n"));
}

/// `ci/test.sh --all` compares the whole scoreboard with `docs/reference/generated/scoreboard.md`.
#[test]
#[ignore = "slow"]
fn the_scoreboard_shows_which_broken_variants_are_detected() {
    let words = ["scoreboard", "single-writer", "--seeds", "0..2", "--format"];
    let json = run(&[&words[..], &["json"]].concat()).json();
    let scores = json["variants"].as_array().unwrap();
    let lost = scores.iter().find(|score| score["variant"] == "ack_early").unwrap();
    assert_eq!(
        (&lost["anomaly"], &lost["found"], &lost["seeds"]),
        (&"LOST".into(), &2.into(), &2.into())
    );
    assert_eq!((&lost["first_seed"], &lost["foreign"]), (&0.into(), &serde_json::json!([])));
    let table = run(&[&words[..], &["markdown"]].concat()).out;
    assert_eq!(
        table.lines().filter(|line| line.starts_with("| single-writer")).count(),
        scores.len()
    );
    run(&["scoreboard", "single-writr"]).exits(64).eprints("choose one of ");
}

#[test]
#[ignore = "slow"]
fn unaided_searches_begin_at_the_first_seed() {
    let words = ["scoreboard", "sessions", "--unaided", "--searches", "1"];
    let json = run(&[&words[..], &["--seeds", "7000..7001", "--format", "json"]].concat()).json();
    let rows = json["variants"].as_array().unwrap();
    assert_eq!(rows.len(), 2);
    for row in rows {
        assert_eq!(row["found"], 1, "{row}");
        // The seed of a branch is a text that begins with its first seed.
        let seed = row["seed"].to_string();
        let first: u64 = seed.trim_matches('"').split('@').next().unwrap().parse().unwrap();
        assert!((7_000..7_000 + row["runs"].as_u64().unwrap()).contains(&first), "{row}");
    }
}
