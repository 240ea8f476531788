//! Each incident in `docs/guides/incidents.md` has the shape described there, and its remedy works.

use serde_json::{Value, json};

use crate::program::run;

/// Runs one seed of an incident and its remedy, checks that only the remedy passes, and returns the incident's results.
fn incident(name: &str, remedy: &str) -> Value {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    let name = format!("incidents/{name}");
    let ran = run(&["sweep", name.as_str(), "--seeds", "0..1", "--format", "json", "--out", out]);
    ran.exits(0);
    let sweep = ran.json();
    let points = sweep["comparison"]["points"].as_array().unwrap();
    let remedied = points.iter().find(|point| point["values"] == json!([remedy])).unwrap();
    assert_eq!(remedied["meets_everything"], true, "{remedied:#}");
    let outage = points.iter().find(|point| point["values"] == json!(["incident"])).unwrap();
    assert_eq!(outage["meets_everything"], false, "{outage:#}");
    outage.clone()
}

/// The value of a metric: milliseconds, a share of 1, or a count.
fn measured(outage: &Value, metric: &str) -> f64 {
    let metrics = outage["metrics"].as_array().unwrap();
    let distribution = &metrics.iter().find(|one| one["name"] == metric).unwrap()["distribution"];
    let number = distribution["median"]["number"].as_f64().unwrap();
    if distribution["unit"] == "count" { number } else { number / 1e6 }
}

#[test]
#[ignore = "slow"]
fn a_promotion_across_regions_strands_writes_and_adds_a_round_trip() {
    let outage = incident("github-2018", "stay-in-region");
    // 40 writes a second for 4.3 s, and 30 ms each way.
    assert!((130.0..220.0).contains(&measured(&outage, "lost-writes")));
    assert!((60.0..75.0).contains(&measured(&outage, "latency p50 of all after partition")));
}

#[test]
#[ignore = "slow"]
fn one_broken_link_causes_elections_until_it_is_repaired() {
    let outage = incident("cloudflare-2020", "pre-vote");
    assert!(measured(&outage, "leader-churn") >= 5.0);
    assert!(measured(&outage, "availability of write during partition") < 0.6);
    assert!(measured(&outage, "recovery p99") < 1_500.0);
}

#[test]
#[ignore = "slow"]
fn retries_keep_the_metadata_service_down_after_the_network_is_back() {
    let outage = incident("dynamodb-2015", "headroom");
    assert_eq!(outage["guarantees"]["LIVE"]["broken"], 1);
    assert!(measured(&outage, "availability after partition + 2s") < 0.01);
}

#[test]
#[ignore = "slow"]
fn overload_spreads_to_a_distant_region_and_ends_with_a_full_restart() {
    let outage = incident("app-engine-2012", "headroom");
    assert!(measured(&outage, "availability in west during 12s..16s") < 0.2);
    assert!(measured(&outage, "availability after 20s") > 0.99);
}

#[test]
#[ignore = "slow"]
fn a_backlog_outlasts_its_spike_although_no_request_fails() {
    let outage = incident("github-webhooks-2023", "headroom");
    assert!(measured(&outage, "availability") > 0.999);
    // The spike leaves 4 s x (160 - 83) events, which take 3.7 s to deliver and drain at 33 a second.
    assert!((2_000.0..5_000.0).contains(&measured(&outage, "event-lag")));
    assert!((4_000.0..13_000.0).contains(&measured(&outage, "drain-time")));
}
