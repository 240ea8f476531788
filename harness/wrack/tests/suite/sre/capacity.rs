//! Nodes with a capacity: full queues, faults, peer messages, and what the output says about them.

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Fact, Outcome, Run};
use wrack_runner::{Case, Catalogue};

use crate::program::{run_in, write_scenario};

const ONE_NODE: &str = "design = { name = 'raft', nodes = 1 }
    client = { timeout = '1s', attempts = 1 }
    phases = { faults = '8s', quiet = '2s' }";

pub fn simulate(keys: &str) -> Run {
    let catalogue = Catalogue::builtin();
    let text = format!("title = 't'\nstory = 's'\nhypothesis = 'h'\n{keys}");
    let scenario = wrack_scenario::read("test", &text, &catalogue.names())
        .unwrap_or_else(|error| panic!("{error}"));
    Case { scenario: &scenario, design: catalogue.of(&scenario), variant: &scenario.variants[0] }
        .tried(0)
}

fn one_node(rate: u32, capacity: &str, faults: &str) -> Run {
    simulate(&format!(
        "{ONE_NODE}
        workload = {{ name = 'register', rate = '{rate}/s', keys = 100, mix = {{ read = 1 }}, final_reads = false }}
        capacity = [{{ {capacity} }}]
        fault = [{faults}]"
    ))
}

/// The median latency of the requests with this outcome that began in the fifth second or later.
fn median_ms(run: &Run, outcome: Outcome) -> u64 {
    let late = run
        .history
        .operations
        .iter()
        .filter(|one| one.outcome == outcome && one.invoke.ns > 4 * SECOND);
    let mut latencies = Vec::from_iter(late.map(|one| one.complete.ns - one.invoke.ns));
    latencies.sort_unstable();
    latencies[latencies.len() / 2] / MILLISECOND
}

#[test]
#[ignore = "slow"]
fn at_twice_its_capacity_a_node_with_a_bounded_queue_serves_half_of_the_requests() {
    // A request waits for 20 others. If the oldest is dropped, the queue moves at the rate of arrivals, which is twice as fast.
    let policies = [
        ("reject", 215, Outcome::Fail, 4),
        ("drop", 215, Outcome::Info, 1_000),
        ("drop-oldest", 110, Outcome::Info, 1_000),
    ];
    for (policy, served_ms, shed, shed_ms) in policies {
        let run = one_node(
            200,
            &format!("service_time = '10ms', queue = 20, when_full = '{policy}'"),
            "",
        );
        assert!((950..1_030).contains(&run.counts.ok), "{policy}: {:?}", run.counts);
        assert!(median_ms(&run, Outcome::Ok).abs_diff(served_ms) <= 15, "{policy}");
        assert!(median_ms(&run, shed).abs_diff(shed_ms) <= 1, "{policy}");
        let total = run.usage.nodes[0].total;
        assert_eq!(total.queue_max, 20);
        assert!(total.utilisation_per_million() > 990_000);
        assert!(
            total.shed.abs_diff(run.counts.fail + run.counts.info) <= 30,
            "{policy}: {total:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn faults_slow_stop_and_empty_the_workers() {
    let percent = |fault: &str| {
        let fault = format!("{{ {fault}, target = 'n1', at = '2s', for = '5s' }}");
        let run = one_node(200, "service_time = '4ms', workers = 4, queue = 10", &fault);
        assert_eq!(run.usage.nodes[0].overloads, [], "{fault}");
        run.usage.nodes[0].total.utilisation_per_million() / 10_000
    };
    // The node is 20% busy, and each fault lasts for half of the run.
    assert!(percent("kind = 'slow-worker', delay = '8ms'").abs_diff(40) <= 3);
    assert!(percent("kind = 'pause'").abs_diff(10) <= 1);
    assert!(percent("kind = 'crash'").abs_diff(10) <= 1);
}

#[test]
#[ignore = "slow"]
fn each_event_of_a_batch_costs_work() {
    let run = simulate(
        "design = { name = 'outbox', poll = '200ms' }
        workload = { name = 'append-set', rate = '100/s', mix = { add = 1 } }
        phases = { faults = '8s', quiet = '2s' }
        capacity = [{ target = 'consumer', service_time = '10ms', workers = 4 }]",
    );
    let percent = run.usage.nodes[0].total.utilisation_per_million() / 10_000;
    assert!(percent.abs_diff(25) <= 3, "{percent}");
}

#[test]
#[ignore = "slow"]
fn shedding_requests_keeps_the_goodput_of_a_node_that_depends_on_its_peers() {
    let run = simulate(
        "design = { name = 'single-writer', owners = 1 }
        workload = { name = 'register', rate = '200/s', keys = 100, mix = { write = 1 }, final_reads = false }
        client = { timeout = '2s', attempts = 1 }
        phases = { faults = '8s', quiet = '2s' }
        capacity = [{ service_time = '10ms', peer_service_time = '10us', queue = 10 }]",
    );
    assert!(run.counts.ok > 950, "{:?}", run.counts);
}

const SURGE: &str = "design = { name = 'single-writer', lease = '1s', guard = '100ms' }
    workload = { name = 'register', rate = '20/s', keys = 20 }
    fault = [{ kind = 'load-surge', multiplier = 8, at = '1s', for = '2s' }]
    phases = { faults = '3s', quiet = '8s' }
    minimum = { overlapping_pairs = 0 }\n";
const OWNERS: &str = "capacity = [{ service_time = '40ms', peer_service_time = '100us' }]";

#[test]
#[ignore = "slow"]
fn overload_costs_an_owner_its_lease() {
    let owners = |run: Run| {
        let facts = run.facts.iter();
        facts.filter(|one| matches!(&one.fact, Fact::Role { role, .. } if role == "owner")).count()
    };
    assert_eq!(owners(simulate(SURGE)), 1);
    assert!(owners(simulate(&format!("{SURGE}{OWNERS}"))) > 1);
}

#[test]
#[ignore = "slow"]
fn the_output_names_the_overloaded_node_or_says_that_nodes_are_unlimited() {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(&folder, "unlimited.toml", SURGE);
    let unlimited = "unlimited capacity";
    run_in(&folder, &["run", "unlimited.toml"]).exits(0).eprints(unlimited);
    write_scenario(&folder, "limited.toml", &format!("{SURGE}{OWNERS}"));
    let ran = run_in(&folder, &["run", "limited.toml"]);
    ran.exits(1).prints("overloaded while clients waited").prints("Retries added to the load");
    assert!(!ran.err.contains(unlimited), "{ran}");
    let report =
        std::fs::read_to_string(folder.path().join("wrack-out/limited/reference/0/report.html"))
            .unwrap();
    assert!(report.contains("Utilisation") && report.contains("Queue length"));
}

#[test]
#[ignore = "slow"]
fn a_write_that_is_stuck_in_a_queue_is_not_reported_as_lost() {
    for design in [
        "name = 'crdt', objects = 'set'",
        "name = 'outbox'",
        "name = 'raft', nodes = 3",
        "name = 'single-writer'",
    ] {
        for queue in ["", ", queue = 5", ", queue = 5, when_full = 'drop-oldest'"] {
            let run = simulate(&format!(
                "design = {{ {design} }}
                workload = {{ name = 'append-set', rate = '60/s' }}
                phases = {{ faults = '1s', quiet = '1s' }}
                capacity = [{{ service_time = '1ms', peer_service_time = {{ exponential = '150ms' }}, workers = 2 {queue} }}]"
            ));
            let unsafe_one = run.anomalies().find(|anomaly| anomaly.code != "LIVE");
            assert!(unsafe_one.is_none(), "{design}{queue}: {unsafe_one:?}");
        }
    }
}
