//! Operational features of the central designs.

use crate::program::{Ran, run, write_scenario};

const RAFTS: [&str; 2] = ["raft", "raft-tikv"];

/// Runs a scenario of six seconds. `design` are the keys of `[design]`, which may be followed by other sections.
fn run_design(design: &str, workload: &str, rest: &str) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let sections = format!(
        "[design]\n{design}\n[workload]\nname = '{workload}'\nrate = '100/s'\n\
         [phases]\nfaults = '4s'\nquiet = '2s'\n[minimum]\noverlapping_pairs = 0\n{rest}"
    );
    let path = write_scenario(&folder, "case.toml", &sections);
    run(&["run", &path, "-v", "--jobs", "1", "--out", folder.path().to_str().unwrap()])
}

fn raft(name: &str, keys: &str) -> String {
    format!("name = '{name}'\nnodes = 3\nfirst_leader = 'n2'\n{keys}")
}

fn rafts() -> impl Iterator<Item = &'static str> {
    let designs = wrack_runner::Catalogue::builtin().names().designs;
    RAFTS.into_iter().filter(move |name| designs.iter().any(|design| design.name == *name))
}

fn fault(kind: &str, keys: &str) -> String {
    format!("[[fault]]\nkind = '{kind}'\nat = '1s'\nfor = '2s'\n{keys}\n")
}

fn slo(metric: &str, limit: &str) -> String {
    format!("[[slo]]\nmetric = '{metric}'\nat_most = {limit}\n")
}

#[test]
fn the_first_leader_is_in_the_region_that_the_scenario_names() {
    let design = "name = 'raft'\nnodes = 3\nfirst_leader = 'eu'\n\
                  [regions.us]\nnodes = ['n1', 'n2']\n[regions.eu]\nnodes = ['n3']";
    let stop = fault("graceful-stop", "target = { role = 'leader' }");
    run_design(design, "register", &stop).exits(0).prints("SIGTERM to n3");
}

#[test]
fn settings_that_cannot_take_effect_are_refused() {
    let cases = [
        ("name = 'raft'\nfirst_leader = 'n6'", "must name a member"),
        ("name = 'raft'\nmembers = 3\nfirst_leader = 'n4'", "must name a member"),
        ("name = 'raft'\nfirst_leader = { role = 'leader' }", "must name a member"),
        ("name = 'single-writer'\nfirst_leader = 'store'", "must name one of the owners"),
        ("name = 'outbox'\nbackoff_max = '1s'", "no effect without `backoff`"),
        ("name = 'crdt'\nobjects = 'set'\ntombstone_ttl = '1s'", "add `form = \"states\"`"),
    ];
    for (design, message) in cases {
        run_design(design, "append-set", "").exits(65).says(message);
    }
}

#[test]
fn raft_survives_the_crash_of_all_its_nodes() {
    for name in rafts() {
        run_design(&raft(name, ""), "register", &fault("crash", "target = { some = 'all' }"))
            .exits(0);
    }
}

#[test]
fn a_leader_hands_over_unless_it_gets_no_time_to() {
    let owner = "name = 'single-writer'\nlease = '3s'\nfirst_leader = 'owner-2'".to_owned();
    let rafts = rafts().map(|name| (raft(name, "election_timeout = '500ms..1s'"), "n2"));
    for (design, node) in rafts.chain([(owner, "owner-2")]) {
        for (grace, code) in [("1s", 0), ("0s", 1)] {
            let stop = fault("graceful-stop", &format!("target = '{node}'\ngrace = '{grace}'"));
            run_design(&design, "register", &(stop + &slo("leaderless", "'250ms'"))).exits(code);
        }
    }
}

#[test]
fn only_local_reads_of_a_follower_that_is_cut_off_are_stale() {
    // Without a home region, clients would leave n3 as soon as one of their writes fails.
    let regions = "[regions.us]\nnodes = ['n1', 'n2']\n[regions.eu]\nnodes = ['n3']\n";
    let cut = fault("partition", "target = 'n3'\nmessages = 'peers'") + regions;
    let strict = format!("{cut}[[guarantee]]\ncode = 'linearizable'");
    for name in rafts() {
        run_design(&raft(name, "follower_reads = 'index'"), "register", &strict).exits(0);
        let local = raft(name, "follower_reads = 'local'");
        run_design(&local, "register", &strict).exits(1);
        run_design(&local, "register", &cut).exits(0).prints("allows stale reads");
    }
}

#[test]
fn a_relay_uses_late_answers_of_the_broker_and_of_the_order_service() {
    let slow_broker = fault("slow-disk", "target = 'broker'\ndelay = '250ms'");
    let slow_links = "[network]\npeer_latency = '110ms'\n".to_owned();
    for slow in [slow_broker, slow_links] {
        let rest = slow + &slo("backlog-age", "'1500ms'");
        run_design("name = 'outbox'\ntimeout = '200ms'", "append-set", &rest).exits(0);
    }
}

#[test]
fn rows_become_dead_letters_unless_their_back_off_outlasts_the_outage() {
    let rest = fault("bus-outage", "target = 'broker'") + &slo("dead-letters", "0");
    let outbox = |backoff| format!("name = 'outbox'\nattempts = 3\nbackoff = '{backoff}'");
    run_design(&outbox("100ms"), "append-set", &rest).exits(1).prints("became a dead letter");
    run_design(&outbox("700ms"), "append-set", &rest).exits(0);
}

#[test]
fn retransmissions_do_not_swamp_a_node_that_works_through_its_backlog() {
    let cases = [
        ("name = 'outbox'", "broker", "consumer", "10ms"),
        ("name = 'outbox'", "broker", "broker", "10ms"),
        ("name = 'crdt'\nobjects = 'set'", "region-3", "region-3", "5ms"),
    ];
    for (design, cut_off, limited, service_time) in cases {
        let folder = tempfile::tempdir().unwrap();
        let sections = format!(
            "[design]\n{design}\n[workload]\nname = 'append-set'\nmix = {{ add = 1 }}\nrate = '40/s'\n\
             [[fault]]\nkind = 'partition'\ntarget = '{cut_off}'\nmessages = 'peers'\nat = '2s'\nfor = '8s'\n\
             [[capacity]]\ntarget = '{limited}'\nservice_time = '{service_time}'\n\
             [phases]\nfaults = '10s'\nquiet = '18s'\n{}",
            slo("drain-time", "'16s'")
        );
        let path = write_scenario(&folder, "case.toml", &sections);
        run(&["run", &path, "--keep", "none", "--out", folder.path().to_str().unwrap()]).exits(0);
    }
}

#[test]
fn replicas_with_queues_agree_although_states_are_lost() {
    let design = "name = 'crdt'\nform = 'states'\nreplicas = 5\ngossip = '20ms'";
    let loss = fault("loss", "messages = 'peers'\nshare = '30%'");
    run_design(design, "cart", &(loss + "[[capacity]]\nservice_time = '100us'")).exits(0);
}
