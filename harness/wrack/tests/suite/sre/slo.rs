//! What an SLO selects and measures.

use std::ops::RangeInclusive;

use serde_json::Value;

use crate::program::{inside, run, write, write_scenario};

/// Half of 100 requests per second come from `eu`, which is cut off for 4 of 16 seconds.
const PARTITION: &str = "
design = { name = 'single-writer', owners = 1 }
workload = { name = 'register', clients = 2, rate = '100/s', mix = { read = 1, write = 1 } }
client = { timeout = '100ms', attempts = 1 }
phases = { faults = '10s', quiet = '6s' }
regions = { us = { nodes = ['owner-1', 'lease', 'store'], clients = 1 }, eu = { clients = 1 } }
capacity = [{ target = 'owner-1', service_time = '2ms', peer_service_time = '1us' }]
fault = [{ kind = 'partition', target = 'eu', at = '5s', for = '4s' }]
";

/// The keys of an SLO, and the range in which its value must be: a percentage, seconds or a count.
type Expected = (&'static str, RangeInclusive<f64>);

const SELECTED: [Expected; 12] = [
    ("metric = 'availability', at_least = '1%', region = 'us'", 100.0..=100.0),
    ("metric = 'availability', at_least = '1%', clients = ['client-2']", 70.0..=80.0),
    ("metric = 'availability', at_least = '1%', during = 'partition'", 43.0..=57.0),
    ("metric = 'availability', at_least = '1%', after = 'fault.0 + 1s'", 100.0..=100.0),
    ("metric = 'availability', at_least = '1%', region = 'eu', window = '8s'", 42.0..=56.0),
    ("metric = 'latency', at_most = '1s', during = '1s..4s'", 0.002..=0.05),
    ("metric = 'throughput', at_least = '1/s', during = 'faults'", 40.0..=60.0),
    ("metric = 'throughput', at_least = '1/s', function = 'read'", 38.0..=50.0),
    ("metric = 'utilisation', at_most = '90%', during = 'faults'", 8.0..=12.0),
    ("metric = 'utilisation', at_most = '90%', region = 'us'", 16.0..=19.0),
    ("metric = 'queue-length', at_most = 100, after = 'faults'", 1.0..=10.0),
    // Four nines allow 60 s of downtime in a week, and the partition is worth 2 s.
    ("metric = 'budget-spent', at_most = '9%', objective = '99.99%', period = '7d'", 2.8..=3.9),
];

fn with_slos(sections: &str, slos: &[Expected]) -> String {
    let slos = Vec::from_iter(slos.iter().map(|(keys, _)| format!("{{ {keys} }}")));
    format!("{sections}\nslo = [{}]\n", slos.join(", "))
}

fn result(folder: &tempfile::TempDir, sections: &str) -> Value {
    let path = write_scenario(folder, "scenario.toml", sections);
    let out = inside(folder, "out");
    run(&["run", &path, "--format", "json", "--out", &out]).json()["runs"][0].clone()
}

#[track_caller]
fn check(result: &Value, expected: &[Expected]) {
    for (index, (_, range)) in expected.iter().enumerate() {
        let slo = &result["slos"][index];
        let scale = match slo["measured"]["unit"].as_str() {
            Some("ns") => 1e9,
            Some("count") => 1.0,
            _ => 1e4,
        };
        let value = slo["measured"]["number"].as_f64().unwrap_or(f64::NAN) / scale;
        assert!(range.contains(&value) && slo["met"] == true, "not in {range:?}: {slo}");
    }
}

#[test]
#[ignore = "slow"]
fn each_selection_has_its_own_value_also_after_a_round_trip_through_openslo() {
    let folder = tempfile::tempdir().unwrap();
    let first = result(&folder, &with_slos(PARTITION, &SELECTED));
    check(&first, &SELECTED);
    let stored =
        inside(&folder, &format!("out/{}/reference/0", first["scenario"].as_str().unwrap()));
    write(&folder, "slos.yaml", &run(&["export", "openslo", &stored]).exits(0).out);
    let second = result(&folder, &format!("openslo = 'slos.yaml'\n{PARTITION}"));
    assert_eq!(first["slos"], second["slos"]);
}

#[test]
fn lags_and_backlogs_are_selected_by_time() {
    let outbox = "
design = { name = 'outbox' }
workload = { name = 'append-set', rate = '40/s', mix = { add = 9, read = 1 } }
phases = { faults = '8s', quiet = '10s' }
guarantee = [{ code = 'STALE', bound = '10s' }]
fault = [{ kind = 'pause', target = 'consumer', at = '3s', for = '4s' }]
";
    let expected = [
        ("metric = 'event-lag', at_most = '9s', during = 'pause'", 3.7..=5.0),
        ("metric = 'event-lag', at_most = '9s', after = 'pause + 6s'", 0.0..=0.5),
        ("metric = 'staleness', at_most = '9s', window = '1s'", 3.7..=5.0),
        ("metric = 'staleness', at_most = '9s', after = 'pause + 6s'", 0.0..=0.5),
        ("metric = 'staleness', at_most = '9s', clients = ['client-1']", 0.0..=0.1),
        ("metric = 'peak-backlog', at_most = 999, after = 'pause'", 100.0..=190.0),
        ("metric = 'drain-time', at_most = '9s'", 0.001..=6.0),
    ];
    check(&result(&tempfile::tempdir().unwrap(), &with_slos(outbox, &expected)), &expected);
}

#[test]
fn a_slow_start_counts_as_an_outage() {
    let slow = "
design = { name = 'raft', nodes = 3, election_timeout = '4s..5s' }
workload = { name = 'register', rate = '30/s' }
phases = { faults = '5s', quiet = '4s' }
";
    let expected = [("metric = 'availability', at_least = '1%'", 35.0..=70.0)];
    check(&result(&tempfile::tempdir().unwrap(), &with_slos(slow, &expected)), &expected);
}

#[test]
#[ignore = "slow"]
fn a_configuration_that_rejects_many_requests_is_not_ranked_as_faster() {
    let overloaded = "
design = { name = 'single-writer', owners = 1 }
workload = { name = 'register', rate = '100/s' }
client = { timeout = '20s', attempts = 1 }
phases = { faults = '2s', quiet = '1s' }
capacity = [{ target = 'owner-1', service_time = '11ms', peer_service_time = '1us', queue = 1 }]
";
    let folder = tempfile::tempdir().unwrap();
    let path = write_scenario(&folder, "scenario.toml", overloaded);
    let out = inside(&folder, "out");
    let queues = "capacity.0.queue=1,1000";
    let ran = run(&["sweep", &path, "--seeds", "0..7", "--set", queues, "--out", &out]);
    let with_queue = |length: u32| format!("with capacity queue {length}\n");
    ran.prints("ended in an error").prints(&format!("availability: best {}", with_queue(1_000)));
    assert!(!ran.out.contains(&with_queue(1)), "{}", ran.out);
}
