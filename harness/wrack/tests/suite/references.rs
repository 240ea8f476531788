//! `wrack references`: reference designs with other clients and networks, and settings that they do not support.

mod length;
mod limits;

use serde_json::Value;

use crate::program::run;

/// A scenario of the design `quorum` with this `[client]` section.
fn quorum(client: &str) -> String {
    format!(
        r#"title = "A register at majorities"
story = "Clients read and write."
hypothesis = "Reads see the last write."

[design]
name = "quorum"

[variants.reference]
expect = "valid"

[workload]
name = "register"
rate = "100/s"
mix = {{ read = 1, write = 1 }}

[client]
{client}

[phases]
faults = "3s"
quiet = "1s"
"#
    )
}

#[test]
fn client_settings_that_a_design_does_not_survive_are_located_errors() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("quorum.toml");
    let ran = |client: &str| {
        std::fs::write(&path, quorum(client)).unwrap();
        run(&["run", path.to_str().unwrap(), "--keep", "none"])
    };
    for (client, place) in [("attempts = 8", "17:12"), ("late_duplicates = \"5%\"", "17:19")] {
        let refused = ran(client);
        assert_eq!(refused.code, 65, "{}", refused.out);
        assert!(refused.err.contains("`quorum` does not tolerate"), "{}", refused.err);
        assert!(refused.err.contains(&format!("quorum.toml:{place}")), "{}", refused.err);
    }
    // Without the key `attempts`, clients of this design do not retry.
    assert_eq!(ran("timeout = \"60ms\"").code, 0);
}

#[test]
fn one_inconclusive_seed_does_not_fail_a_reference() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    let seeds = "835893389..835893390";
    let ran = run(&["references", "two-phase-commit", "--seeds", seeds, "--out", out]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("1 of 2 seeds\n  seed 835893389: "), "{}", ran.out);
}

#[test]
fn references_hold_with_other_clients_and_networks() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    for (design, left_out) in [("paxos", 0), ("quorum", 2)] {
        let words = ["references", design, "--seeds", "0..2", "--format", "json", "--out", out];
        let ran = run(&words);
        assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
        let output: Value = serde_json::from_str(&ran.out).unwrap();
        let cells = output["cells"].as_array().unwrap();
        let is_left_out = |cell: &&Value| cell["made_for_it"] == false;
        assert_eq!((cells.len(), cells.iter().filter(is_left_out).count()), (10, left_out));
    }
    let without = run(&["references", "sessions/server-lost", "--seeds", "0..1"]);
    assert!(
        without.code == 0 && without.out.contains("search/sessions"),
        "{}{}",
        without.out,
        without.err
    );
}
