//! Regions in designs: distances, and faults that name a region.

use wrack_history::Run;
use wrack_history::duration::{MILLISECOND, SECOND};

use super::capacity::simulate;
use crate::program::{root, run_in, write};

/// Raft with one node and one client in each of three regions.
fn three_regions(leader: &str, fault: &str) -> Run {
    simulate(&format!(
        "design = {{ name = 'raft', nodes = 3, first_leader = '{leader}' }}
        workload = {{ name = 'register', clients = 3, mix = {{ write = 1 }} }}
        network = {{ peer_latency = '1us', client_latency = '1us' }}
        disk.sync_latency = '1us'
        regions = {{ us.nodes = ['n1'], eu.nodes = ['n2'], asia.nodes = ['n3'] }}
        route = [
            {{ between = 'us', and = 'eu', latency = '20ms' }},
            {{ between = 'asia', and = ['us', 'eu'], latency = '50ms' }},
        ]
        phases = {{ faults = '9s', quiet = '1s' }}
        fault = [{fault}]"
    ))
}

/// For each client, the shortest latency of the successful writes that began between 5 s and 7 s.
fn fastest_ms(run: &Run) -> [Option<u64>; 3] {
    [0, 1, 2].map(|client| {
        let own = run.history.operations.iter().filter(|one| one.session % run.clients == client);
        let served = own.filter(|one| one.is_ok() && (5..7).contains(&(one.invoke.ns / SECOND)));
        served.map(|one| (one.complete.ns - one.invoke.ns) / MILLISECOND).min()
    })
}

#[test]
#[ignore = "slow"]
fn a_write_takes_a_round_trip_to_the_leader_and_one_to_its_nearest_follower() {
    assert_eq!(fastest_ms(&three_regions("us", "")), [Some(40), Some(80), Some(140)]);
    assert_eq!(fastest_ms(&three_regions("asia", "")), [Some(200), Some(200), Some(100)]);
}

#[test]
#[ignore = "slow"]
fn a_partition_cuts_off_the_clients_of_a_region_but_a_crash_does_not() {
    let with = |fault: &str| fastest_ms(&three_regions("us", &format!("{{ {fault}, at = '3s' }}")));
    assert_eq!(with("kind = 'partition', target = 'eu'"), [Some(100), None, Some(200)]);
    assert_eq!(with("kind = 'crash', target = 'eu'"), [Some(100), Some(140), Some(200)]);
    assert_eq!(with("kind = 'pause', target = 'eu'"), [Some(100), Some(140), Some(200)]);
    // Europe is in neither group, so its client still reaches the leader.
    assert_eq!(with("kind = 'partition', groups = [['asia'], ['us']]"), [Some(40), Some(80), None]);
}

#[test]
#[ignore = "slow"]
fn the_example_in_the_manual_meets_its_slo() {
    let page = std::fs::read_to_string(root().join("docs/concepts/regions.md")).unwrap();
    let example = page.split("```").nth(1).unwrap().strip_prefix("toml").unwrap();
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "example.toml", example);
    run_in(&folder, &["run", "example.toml"]).exits(0).prints("availability in us");
    run_in(&folder, &["run", "example.toml", "--set", "slo.0.region=eu"]).exits(1);
}
