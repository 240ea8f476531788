//! Regions on real programs, partitions of many clients, and exports.

use std::fs;

use tempfile::TempDir;

use crate::program::{Ran, run_in};

wrack_cases::tests!("real.cases");

const RESULT: &str = "wrack-out/question/reference/0";
const RAFT: &str =
    "design = { name = 'raft', nodes = 3 }\nworkload = { name = 'register', clients = 6 }\n";
const REGIONS: &str = "regions = { us = { nodes = ['n1', 'n2'] }, eu = { nodes = ['n3'] } }\n\
                       route = [{ between = 'us', and = 'eu', latency = '20ms' }]\n";

/// Runs a scenario of five seconds with these sections.
fn ask(sections: &str, options: &[&str]) -> (TempDir, Ran) {
    let folder = tempfile::tempdir().unwrap();
    let head = "title = 't'\nstory = 's'\nhypothesis = 'h'\nphases = { faults = '2s', quiet = '3s' }\n\
                minimum = { overlapping_pairs = 0, open_in_fault = 0 }\n";
    fs::write(folder.path().join("question.toml"), format!("{head}{sections}")).unwrap();
    let ran = run_in(&folder, &[&["run", "question.toml", "--jobs", "1"], options].concat());
    (folder, ran)
}

#[test]
#[ignore = "slow"]
fn exports_name_the_client_and_its_region() {
    let (folder, ran) = ask(&format!("{RAFT}{REGIONS}"), &[]);
    ran.exits(0);
    let export = |format| run_in(&folder, &["export", format, RESULT]);
    let table = export("csv").out;
    let in_europe = Vec::from_iter(table.lines().filter(|row| row.contains(",eu,")));
    let is_even = |row: &&str| [2, 4, 6].iter().any(|n| row.ends_with(&format!(",client-{n}")));
    assert_eq!(in_europe, Vec::from_iter(table.lines().filter(is_even)));
    assert!(!in_europe.is_empty());
    export("otlp").prints(r#""client-2"}},{"key":"wrack.region","value":{"stringValue":"eu"}}"#);
    export("openmetrics").prints(r#"function="read",region="eu",served="true""#);
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs {
    use std::process::Command;

    use super::{RAFT, REGIONS, ask};
    use crate::program::{Ran, root, wrack};
    use crate::systems::needs::{Need, lacks};

    #[test]
    #[ignore = "slow"]
    fn regions_must_place_the_members_of_the_system() {
        if lacks(&[Need::Namespaces, Need::Etcd]) {
            return;
        }
        let options = ["--system", "etcd", "--time", "virtual", "--set", "system.nodes=5"];
        let (_, ran) = ask(&format!("{RAFT}{REGIONS}"), &options);
        ran.exits(65).eprints("the regions contain n1, n2, n3, but the system's members are");
    }

    /// One seed of the comparison in `docs/results/fidelity.md`.
    #[test]
    #[ignore = "slow"]
    fn etcd_and_the_reference_raft_agree_across_regions() {
        if lacks(&[Need::Namespaces, Need::Etcd]) {
            return;
        }
        let script = root().join("tools/benchmarks/virtual/etcd-vs-raft/compare.py");
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new("python3");
        command.arg(script).arg(wrack().get_program()).arg(folder.path()).args(["1", "--json"]);
        let measured = Ran::of(&mut command).exits(0).json();
        for system in ["etcd", "raft"] {
            let check = |metric: &str, least_ms: f64, most_ms: f64| {
                let ms = measured[system][metric].as_f64().unwrap();
                assert!((least_ms..most_ms).contains(&ms), "{system}: {metric} is {ms} ms");
            };
            // A round trip to the leader, one from there to the nearest follower, and local links and syncs.
            check("median write latency, east", 60.0, 85.0);
            check("median write latency, west", 120.0, 155.0);
            check("median write latency, europe", 140.0, 175.0);
            // One election timeout, or up to three if the vote is split.
            check("median failover time", 1_000.0, 7_000.0);
        }
    }
}
