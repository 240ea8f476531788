//! The built-in architectures, and the commands that work on any architecture.

use std::ops::RangeInclusive;

use serde_json::Value;

use crate::program::{read_json, run_in, write};

wrack_cases::tests!("architectures.cases");

/// Reads from a replica, so a user can miss their own write.
const STALE_SHOP: &str = "workload = { rate = '40/s', keys = 3, mix = { get = 3, put = 1 } }
phases = { faults = '4s', quiet = '2s' }
store.db = { replicas = 1, lag = '500ms' }
[service.api.endpoint]
get = { calls = [{ read = 'db', from = 'replica' }], promises.read-your-writes = true }
put.calls = [{ write = 'db' }]
";

#[test]
#[ignore = "slow"]
fn a_promise_that_the_mix_cannot_test_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    write(folder.path(), "shop.toml", STALE_SHOP.replace("put = 1", "put = 0"));
    let ran = run_in(&folder, &["run", "shop.toml"]);
    let words = Vec::from_iter(ran.exits(2).out.split_whitespace()).join(" ");
    assert!(
        words.contains(
            "read-your-writes of `get` was not tested, because no request of the mix writes `db`"
        ),
        "{ran}"
    );
}

/// The value of each SLO in seed 0 of a built-in scenario. Shares are in millionths, and times in nanoseconds.
fn measured(name: &str, settings: &[&str]) -> Vec<f64> {
    let folder = tempfile::tempdir().unwrap();
    let name = format!("architectures/{name}");
    let mut words = vec!["run", &name, "--format", "json", "--keep", "none"];
    words.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    let ran = run_in(&folder, &words);
    let number =
        |slo: &Value| slo["measured"]["number"].as_f64().unwrap_or_else(|| panic!("{ran}"));
    ran.json()["runs"][0]["slos"].as_array().unwrap().iter().map(number).collect()
}

/// The bands come from the formulas in `docs/results/fidelity.md`.
#[test]
#[ignore = "slow"]
fn tier_all_the_built_in_questions_have_their_expected_answers() {
    let check = |name, settings: &[&str], slo: usize, band: RangeInclusive<f64>| {
        let value = measured(name, settings)[slo];
        assert!(band.contains(&value), "{name}: {value} is not in {band:?}");
    };
    check("shop-hit-ratio", &[], 0, 820_000.0..=860_000.0);
    check("shop-retry-storm", &[], 0, 2_600.0..=2_700.0);
    check("product-page-tail", &[], 0, 160_000.0..=205_000.0);
    check("product-page-tail", &["alternative=hedged"], 0, 0.0..=5_000.0);
    check("control-plane-election", &[], 0, 0.0..=0.0);
    check("control-plane-no-quorum", &[], 1, 0.0..=0.0);
}

#[test]
#[ignore = "slow"]
fn two_hundred_services_on_a_thousand_nodes_run() {
    let mut text =
        "workload.rate = '10/s'\nphases = { faults = '4s', quiet = '2s' }\nstore.db = {}\n"
            .to_owned();
    for number in 1..=200 {
        let callees = [2 * number, 2 * number + 1].into_iter().filter(|callee| *callee <= 200);
        let callees = Vec::from_iter(callees.map(|callee| format!("'s{callee}'")));
        let step = if callees.is_empty() { "{ read = 'db' }".into() } else { callees.join(", ") };
        text += &format!(
            "service.s{number} = {{ replicas = 5, workers = 4, time = '100us', calls = [{step}] }}\n"
        );
    }
    let folder = tempfile::tempdir().unwrap();
    write(folder.path(), "large.toml", text + "minimum.ok_operations = 30");
    let ran = run_in(&folder, &["run", "large.toml"]);
    assert_eq!(ran.code, 0, "{ran}");
    let result = read_json(folder.path().join("wrack-out/large/reference/0/result.json"));
    assert!(result["nodes"].as_array().unwrap().len() > 1_000);
}
