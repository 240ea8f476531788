//! The reference designs and parts behave like the systems that they stand for.

use serde_json::Value;

use crate::program::{inside, run, write_scenario};

/// The records of a sweep of a scenario with these sections.
fn runs(sections: &str, seeds: usize) -> Vec<Value> {
    let folder = tempfile::tempdir().unwrap();
    let path = write_scenario(&folder, "case.toml", sections);
    let out = inside(&folder, "out");
    let ran = run(&["sweep", &path, "--seeds", &format!("0..{seeds}"), "--out", &out]);
    let records = std::fs::read_to_string(inside(&out, "runs.jsonl")).unwrap_or_default();
    assert_eq!(records.lines().count(), seeds, "{ran}");
    records.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn check(sections: &str, seeds: usize, assert: impl Fn(&Value)) {
    runs(sections, seeds).iter().for_each(assert);
}

/// The owner renews its lease after a third of it, so a crash costs between two thirds of the lease and all of it.
#[test]
#[ignore = "slow"]
fn a_crash_at_a_fixed_time_hits_every_part_of_the_renewal_cycle() {
    let sections = "design = { name = 'single-writer', lease = '3s' }
        workload = { name = 'register', rate = '20/s' }
        phases = { faults = '8s', quiet = '1s' }
        fault = [{ kind = 'crash', target = { role = 'owner' }, at = '3s', for = '5s' }]
        slo = [{ metric = 'leaderless', at_most = '1h' }]";
    let mut thirds = [0; 3];
    for run in runs(sections, 60) {
        let leaderless_ms = run["slos"][0]["measured"]["number"].as_u64().unwrap() / 1_000_000;
        assert!((1_950..3_250).contains(&leaderless_ms), "{leaderless_ms}");
        thirds[[2_400, 2_730].partition_point(|limit| *limit < leaderless_ms)] += 1;
    }
    assert!(thirds.iter().all(|count| *count >= 6), "{thirds:?}");
}

#[test]
#[ignore = "slow"]
fn clients_return_to_a_follower_that_serves_stale_reads() {
    for load in ["", ", pace = 'closed'", ", sessions = 1"] {
        let sections = format!(
            "design = {{ name = 'raft', nodes = 3, follower_reads = 'local', first_leader = 'n1' }}
            workload = {{ name = 'register', rate = '60/s', mix = {{ read = 9, write = 1 }}{load} }}
            phases = {{ faults = '12s', quiet = '2s' }}
            fault = [{{ kind = 'partition', target = 'n2', messages = 'peers', at = '1s', for = '10s' }}]
            guarantee = [{{ code = 'bounded-staleness', bound = '2s' }}]"
        );
        check(&sections, 3, |run| assert_eq!(run["verdict"], "invalid", "{load}"));
    }
}

/// Only the crash of the leader causes an election.
#[test]
#[ignore = "slow"]
fn the_first_leader_leads_with_every_kind_of_read() {
    for keys in ["reads = 'index'", "reads = 'lease'", "reads = 'lease', pre_vote = false"] {
        let sections = format!(
            "design = {{ name = 'raft', first_leader = 'n2', {keys} }}
            workload = {{ name = 'register', rate = '20/s' }}
            phases = {{ faults = '4s', quiet = '1s' }}
            fault = [{{ kind = 'crash', target = 'n2', at = '2s' }}]
            slo = [{{ metric = 'leader-churn', at_most = 0 }}]"
        );
        check(&sections, 8, |run| assert_eq!(run["slos"][0]["met"], false, "{keys}"));
    }
}

/// An early loss makes the replica reuse the numbers of all its updates, also for other keys.
#[test]
#[ignore = "slow"]
fn whole_states_converge_after_a_replica_has_lost_its_disk() {
    for (keys, at, capacity) in [(1, "4s", "1us"), (30, "300ms", "1us"), (30, "4s", "1ms")] {
        let sections = format!(
            "design = {{ name = 'crdt', objects = 'counter', form = 'states', gossip = '500ms' }}
            workload = {{ name = 'counter', rate = '40/s', keys = {keys} }}
            phases = {{ faults = '6s', quiet = '2s', beyond_model = true }}
            capacity = [{{ service_time = '{capacity}' }}]
            fault = [{{ kind = 'disk-loss', target = 'region-2', at = '{at}', for = '500ms' }}]"
        );
        check(&sections, 4, |run| assert_eq!(run["guarantees"]["CONV"], "valid", "{keys} keys"));
    }
}

/// In client-go, the deadline starts with the first attempt that fails. The last one starts 4 s later here.
#[test]
#[ignore = "slow"]
fn a_lease_holder_keeps_trying_for_its_whole_renew_deadline() {
    for (outage, stays) in [("3900ms", true), ("7100ms", false)] {
        let sections = format!(
            "workload.rate = '10/s'
            phases = {{ faults = '14s', quiet = '6s' }}
            service.api.calls = [{{ read = 'etcd' }}]
            store.etcd.time = '1ms'
            fault = [{{ kind = 'downstream-failure', target = 'etcd', share = '100%', at = '5s', for = '{outage}' }}]
            slo = [{{ metric = 'leaderless', service = 'controller', at_most = '0s' }}]
            [service.controller]
            replicas = 2
            lease = {{ store = 'etcd', duration = '8s', renew_within = '5s', every = '2s' }}
            timeout = '500ms'
            every = '1s'
            calls = [{{ write = 'etcd' }}]"
        );
        check(&sections, 8, |run| assert_eq!(run["slos"][0]["met"], stays, "{outage}"));
    }
}
