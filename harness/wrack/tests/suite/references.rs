//! `wrack references`: reference designs with other clients and networks, and settings that they do not support.

mod length;
mod limits;

use serde_json::Value;

use crate::program::{run, write};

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
#[ignore = "slow"]
fn client_settings_that_a_design_does_not_survive_are_located_errors() {
    let folder = tempfile::tempdir().unwrap();
    let ran =
        |client| run(&["run", &write(&folder, "quorum.toml", quorum(client)), "--keep", "none"]);
    for (client, place) in [("attempts = 8", "17:12"), ("late_duplicates = \"5%\"", "17:19")] {
        ran(client)
            .exits(65)
            .eprints("`quorum` does not tolerate")
            .eprints(&format!("quorum.toml:{place}"));
    }
    // Without the key `attempts`, clients of this design do not retry.
    ran("timeout = \"60ms\"").exits(0);
}

#[test]
#[ignore = "slow"]
fn tier_all_one_inconclusive_seed_does_not_fail_a_reference() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    let seeds = "1..2";
    run(&["references", "sharding", "--seeds", seeds, "--out", out])
        .exits(0)
        .prints("1 of 2 seeds\n  seed 1: ");
}

/// With a proposal for each request, retries would overload the one key of this seed beyond the deadline of liveness.
#[test]
#[ignore = "slow"]
fn paxos_recovers_when_all_clients_use_one_key() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    run(&["references", "paxos", "--seeds", "784783348..784783349", "--out", out]).exits(0);
}

#[test]
#[ignore = "slow"]
fn references_hold_with_other_clients_and_networks() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    for (design, left_out) in [("paxos", 0), ("quorum", 2)] {
        let words = ["references", design, "--seeds", "0..2", "--format", "json", "--out", out];
        let ran = run(&words);
        ran.exits(0);
        let output = ran.json();
        let cells = output["cells"].as_array().unwrap();
        let is_left_out = |cell: &&Value| cell["made_for_it"] == false;
        assert_eq!((cells.len(), cells.iter().filter(is_left_out).count()), (10, left_out));
    }
    run(&["references", "sessions/server-lost", "--seeds", "0..1"])
        .exits(0)
        .prints("search/sessions");
}
