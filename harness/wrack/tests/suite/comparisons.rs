//! The figures of sweeps, `--set`, and comparisons.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{Ran, TWO_SERVICES, read_json, run_in, write};

wrack_cases::tests!("comparisons.cases");

/// Reads take two trips of a client, and some milliseconds more.
const OBJECTIVE: &str =
    "[[slo]]\nmetric = 'latency'\nfunction = 'read'\nquantile = 'p50'\nat_most = '50ms'\n";
const DISTANCES: &str = "sweep case.toml --set network.client_latency=40ms,1ms,10ms";

/// A folder with the scenario `case.toml`.
struct Project(TempDir);

impl Project {
    fn with(sections: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let reading =
            TWO_SERVICES.replace("increment = 3", "increment = 1").replace("keys = 2", "keys = 8");
        write(
            &folder,
            "case.toml",
            format!("{reading}[minimum]\noverlapping_pairs = 0\n{sections}"),
        );
        Self(folder)
    }

    fn run(&self, command: &str) -> Ran {
        run_in(&self.0, &Vec::from_iter(command.trim_start_matches("wrack ").split(' ')))
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn comparison(&self) -> Value {
        read_json(self.0.path().join("wrack-sweep/summary.json"))["comparison"].take()
    }
}

fn each(list: &Value, pointer: &str) -> Value {
    list.as_array().unwrap().iter().map(|one| one.pointer(pointer).unwrap().clone()).collect()
}

#[test]
#[ignore = "slow"]
fn a_sweep_has_the_distribution_of_the_figures_of_single_runs() {
    let project = Project::with(OBJECTIVE);
    let runs = project.run("run case.toml --seeds 0..7 --keep none --format json").json();
    let mut numbers: Vec<u64> =
        serde_json::from_value(each(&runs["runs"], "/slos/0/measured/number")).unwrap();
    numbers.sort_unstable();
    let sweep =
        format!("sweep case.toml --seeds 0..7 --format json --set slo.0.at_most={}ns", numbers[4]);
    let metric = project.run(&sweep).exits(1).json()["groups"][0]["metrics"][0].take();
    for (name, rank) in [("min", 0), ("median", 3), ("p95", 6)] {
        assert_eq!(metric["distribution"][name]["number"], numbers[rank]);
    }
    assert_eq!(metric["objective"]["share"], 5.0 / 7.0);
    let command = metric["command"].as_str().unwrap();
    let worst = project.run(&format!("{command} --format json")).exits(1).json();
    assert_eq!(worst["runs"][0]["slos"][0]["measured"]["number"], numbers[6]);
    let table = project.read("wrack-sweep/figures.csv");
    assert!(
        table.contains(&format!(",{},", numbers[3] as f64 / 1e9)) && table.contains(command),
        "{table}"
    );
    assert!(project.read("wrack-sweep/report.html").contains(command));
}

#[test]
#[ignore = "slow"]
fn a_setting_is_part_of_the_result() {
    let project = Project::with("");
    let hash = |command: &str| {
        project.run(&format!("{command} --format json")).json()["runs"][0]["trace_hash"].take()
    };
    write(
        &project.0,
        "edited.toml",
        project.read("case.toml").replace("services = 2", "services = 3"),
    );
    let edited = hash("run edited.toml");
    assert_ne!(hash("run case.toml"), edited);
    assert_eq!(hash("run case.toml --set design.services=3"), edited);
    let result = read_json(project.0.path().join("wrack-out/case/reference/0/result.json"));
    assert_eq!(hash(result["replay"].as_str().unwrap()), edited);
    for flag in ["", " --force"] {
        let replay = project.run(&format!("replay wrack-out/case/reference/0{flag}"));
        assert_eq!(replay.exits(0).prints("design.services=3").err, "");
    }
    write(&project.0, "policy.toml", "twice = 1");
    project
        .run("gate case.toml --policy policy.toml --seeds 0..2 --set design.services=3")
        .exits(0);
}

#[test]
#[ignore = "slow"]
fn a_wrong_comparison_is_refused_before_it_starts() {
    let project = Project::with("");
    let many = Vec::from_iter((1..=17).map(|number| number.to_string())).join(",");
    for (settings, code, said) in [
        ("design.servises=2,3", 65, "did you mean `services`?"),
        ("client.timeout=1s,soon", 65, "case.toml (--set):1:18"),
        ("client.timeout=1s,1000ms", 65, "repeats another value"),
        (
            &format!("workload.keys={many} --set workload.clients={many}"),
            65,
            "at most 256 configurations",
        ),
        ("tier=1,2 --set owner=a,b --set story=a,b", 65, "at most 2 keys"),
        ("tier=1 --set tier=2", 64, "given twice"),
        ("tier=1,2 --guided", 64, "the same seeds"),
    ] {
        project.run(&format!("sweep case.toml --set {settings}")).exits(code).eprints(said);
    }
    project.run("run case.toml --set tier=1,2").exits(64).eprints("only `sweep` compares");
    assert!(!project.0.path().join("wrack-sweep").exists());
}

#[test]
#[ignore = "slow"]
fn a_comparison_names_what_meets_everything_and_is_the_same_in_parts() {
    let (project, sweep) = (Project::with(OBJECTIVE), format!("{DISTANCES} --seeds 0..12"));
    let whole = project.run(&sweep);
    whole
        .exits(0)
        .prints("Every SLO is met with a client latency of 1ms or 10ms, but not with 40ms.");
    whole.prints("latency p50 of read: best with client latency 1ms");
    project.run(project.comparison()["points"][2]["command"].as_str().unwrap()).exits(1);

    project.run(&format!("{sweep} --shard 1/2 --out a")).prints("seeds to show that a difference");
    project.run(&format!("{sweep} --shard 2/2 --out b"));
    let runs = project.read("b/runs.jsonl");
    write(&project.0, "b/runs.jsonl", &runs[..runs.len() / 2]);
    project.run("merge b a --out partial").exits(2).prints("seeds did not run");
    project.run(&format!("{sweep} --shard 2/2 --out b --resume --set tier=1")).exits(64);
    project.run(&format!("{sweep} --shard 2/2 --out b --resume")).exits(0);
    project.run("merge b a --out merged").exits(0);
    for file in ["summary.json", "figures.csv", "report.html"] {
        assert!(
            project.read(&format!("merged/{file}")) == project.read(&format!("wrack-sweep/{file}")),
            "{file}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn other_random_draws_are_no_difference() {
    // `id` is only the key of the fault's random numbers.
    let project = Project::with(
        "[[fault]]\nkind = 'latency'\ntarget = { some = 'all' }\nat = '400ms'\nfor = '200ms'\njitter = '300ms'",
    );
    project.run("sweep case.toml --set fault.0.id=1,2,3,4 --seeds 0..20").exits(0);
    let comparison = project.comparison();
    assert_eq!(each(&comparison["points"], "/same_runs_as"), json!([null, null, null, null]));
    let rankings = comparison["rankings"].as_array().unwrap();
    assert!(
        rankings.len() > 3 && rankings.iter().all(|it| it["worse"] == json!([])),
        "{rankings:?}"
    );
}

#[test]
#[ignore = "slow"]
fn an_alternative_can_be_a_broken_variant_and_its_name_stays_text() {
    let alternative = "[alternatives.'=../<i>']\ntitle = '<u>'\nvariant = 'blind_rmw'";
    let project = Project::with(&format!("{OBJECTIVE}{alternative}"));
    let sweep = project.run("sweep case.toml --set tier=1,2 --seeds 0..2");
    sweep
        .exits(0)
        .prints("--set alternative='=../<i>'")
        .prints("the runs were identical for base,");
    let points = project.comparison()["points"].take();
    assert_eq!(each(&points, "/meets_everything"), json!([true, true, false, false]));
    assert_eq!(each(&points, "/metrics/0/objective/met"), json!([2, 2, 2, 2]));
    let page = project.read("wrack-sweep/report.html");
    assert!(!page.contains("../<i>") && !page.contains("<u>"));
    assert!(project.read("wrack-sweep/figures.csv").contains("\n'=../<i>,1,"));
    project
        .run("replay wrack-sweep/case/alternative==..__i_,tier=1/blind_rmw/0")
        .exits(0)
        .prints("invalid");
}

#[test]
#[ignore = "slow"]
fn figures_that_flatter_a_point_get_a_note_or_are_left_out() {
    let project = Project::with(OBJECTIVE);
    let sweep =
        |settings: &str| project.run(&format!("sweep case.toml --seeds 0..2 --set {settings}"));
    sweep("workload.pace=open,closed --out pace").prints("an outage (with pace set to closed)");
    let raft = "design={name='raft'} --set workload={} --set workload.name=register --set client.attempts=1";
    sweep(&format!("{raft} --out start")).prints("failed before the system first served");
    sweep("budget.events=1000,1000000").exits(2).prints("1 configuration is inconclusive");
    assert_eq!(each(&project.comparison()["points"][0]["metrics"], "/distribution"), json!([null]));
}
