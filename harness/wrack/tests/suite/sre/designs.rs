//! Operational features of the central designs.

use crate::program::{Ran, run, write_scenario};

wrack_cases::tests!("designs.cases");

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
#[ignore = "slow"]
fn raft_survives_the_crash_of_all_its_nodes() {
    for name in rafts() {
        run_design(&raft(name, ""), "register", &fault("crash", "target = { some = 'all' }"))
            .exits(0);
    }
}

#[test]
#[ignore = "slow"]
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
#[ignore = "slow"]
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
