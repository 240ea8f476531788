//! `[swarm]`: every seed draws its own faults, runs branch, and required situations are verified.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::program::{run, short_scenario};

const SCENARIO: &str = r#"title = "A short one"
story = "A store and its services meet what they should survive."
hypothesis = "Every increment counts."

[design]
name = "optimistic-lock"

[variants.reference]
expect = "valid"

[workload]
name = "counter"
clients = 4
keys = 2
rate = "60/s"
mix = { increment = 3, read = 1 }

[minimum]
ok_operations = 1
reads = 0
overlapping_pairs = 0

[phases]
faults = "3s"
quiet = "2s"

[swarm]
without = ["clock-step", "drift"]
"#;

fn written(folder: &Path, more: &str) -> String {
    let path = folder.join("short.toml");
    std::fs::write(&path, format!("{SCENARIO}{more}")).unwrap();
    path.to_str().unwrap().to_owned()
}

/// The faults in the result of one seed.
fn faults(scenario: &str, seed: &str, out: &Path) -> Vec<Value> {
    run(&["run", scenario, "--seed", seed, "--out", out.to_str().unwrap()]).exits(0);
    let name = Path::new(scenario).parent().unwrap().file_name().unwrap().to_str().unwrap();
    let result =
        out.join(name).join("short/reference").join(seed.replace(':', "-")).join("result.json");
    let result: Value = serde_json::from_str(&std::fs::read_to_string(result).unwrap()).unwrap();
    result["faults"].as_array().unwrap().clone()
}

#[test]
#[ignore = "slow"]
fn a_branch_repeats_the_run_until_its_moment_and_draws_new_faults() {
    let folder = tempfile::tempdir().unwrap();
    let (scenario, out) = (written(folder.path(), ""), folder.path().join("out"));
    let first = faults(&scenario, "3", &out);
    assert_eq!(first, faults(&scenario, "3", &out));
    assert_ne!(first, faults(&scenario, "4", &out));
    let branch = faults(&scenario, "3@1s:9", &out);
    let before = |faults: &[Value]| {
        let begun = faults
            .iter()
            .filter(|fault| fault["injected_ns"].as_u64().is_some_and(|ns| ns < 1_000_000_000));
        let drawn = |fault: &Value| [&fault["kind"], &fault["injected_ns"]].map(Value::to_string);
        begun.map(drawn).collect::<BTreeSet<_>>()
    };
    assert!(!before(&first).is_empty());
    assert_eq!(before(&first), before(&branch));
    assert_ne!(first, branch);
    run(&["run", &scenario, "--seed", "3@1s"]).exits(64).eprints("such as 17@12.4s:903");
}

/// The first run of the general search that shows the bug, when it became likely, and the sweep in plain words.
#[test]
#[ignore = "slow"]
fn tier_all_a_design_is_searched_without_a_scenario() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let sweep = |variant: &str, out: &Path| {
        let words =
            ["sweep", "search/sharding", "--guided", "--seeds", "0..40", "--variant", variant];
        run(&[&words[..], &["--out", out.to_str().unwrap()]].concat())
    };
    sweep("reference", &folder.path().join("reference"))
        .exits(0)
        .prints("tried: append-set, counter, register")
        .prints("roles such as leader");
    let words = ["sweep", "search/single-writer", "--seeds", "0..3", "--variant", "token_volatile"];
    let not_found = "was not found";
    run(&[&words[..], &["--out", folder.path().join("few").to_str().unwrap()]].concat())
        .prints(&format!("the bug of this variant {not_found}"));
    let found = sweep("stale_map", &out);
    assert!(!found.out.contains(not_found), "{}", found.out);
    found.exits(1);
    let example = found.out.lines().find_map(|line| line.strip_prefix("  result: "));
    let result = Path::new(example.expect("the sweep names a stored run"));
    run(&["replay", result.to_str().unwrap(), "--causes"]).exits(0).prints("100% of 100");
    let report = std::fs::read_to_string(result.join("report.html")).unwrap();
    assert!(report.contains("When it became likely"));
}

/// Responses take 300 ms, so only clients that wait for longer get them.
#[test]
#[ignore = "slow"]
fn patient_clients_wait_longer_than_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let slow = "[network]\nclient_latency = \"150ms\"\n\n\
        [client]\ntimeout = \"100ms\"\nattempts = 1\npatient = 2\n\n[minimum]\nok_operations = 1";
    let scenario = short_scenario(folder.path(), "slow", &[("[minimum]", slow)]);
    let out = folder.path().join("out");
    let words = ["run", scenario.to_str().unwrap(), "--keep", "all", "--out"];
    let ran = run(&[&words[..], &[out.to_str().unwrap()]].concat());
    let name = folder.path().file_name().unwrap();
    let history = out.join(name).join("slow/reference/0/history.jsonl");
    let history = std::fs::read_to_string(&history).unwrap_or_else(|_| panic!("{}", ran.err));
    let lines: Vec<Value> =
        history.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let of = |event: &'static str| lines.iter().filter(move |line| line["event"] == event);
    let answered = |client: u64| {
        let mut own = of("invoke").filter(|line| line["session"].as_u64().unwrap_or(0) == client);
        own.any(|line| of("ok").any(|other| other["id"] == line["id"]))
    };
    assert_eq!([0, 1, 2, 3].map(answered), [true, true, false, false], "{history}");
}

#[test]
#[ignore = "slow"]
fn a_sweep_without_a_required_situation_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let sweep = |seeds: &str, out: &str, reach: &str| {
        let scenario = written(folder.path(), reach);
        let out = folder.path().join(out);
        run(&["sweep", &scenario, "--seeds", seeds, "--out", out.to_str().unwrap()])
    };
    let reached = sweep("0..40", "a", "reach = [\"a write meets a newer version\"]\n");
    reached.exits(0).prints("combinations of fault and role occurred");
    sweep("0..3", "b", "reach = [\"a request met too many conflicts\"]\n")
        .exits(2)
        .prints("no seed reached \"a request met too many conflicts\"");
    crate::program::run_in(&folder, &["gate", "b"]).exits(2).prints("no seed reached");
    let scenario = written(folder.path(), "reach = [\"a request met too many conflicts\"]\n");
    let live = crate::program::run_in(&folder, &["gate", &scenario, "--seeds", "0..3"]);
    live.exits(2).prints("no seed reached");
    sweep("0..3", "c", "reach = [\"a write meets a newer versoin\"]\n")
        .exits(65)
        .eprints("did you mean `a write meets a newer version`?");
}

#[test]
#[ignore = "slow"]
fn a_failure_of_a_swarm_is_reduced_to_a_scenario_without_a_swarm() {
    let folder = tempfile::tempdir().unwrap();
    let (scenario, out) = (written(folder.path(), ""), folder.path().join("out"));
    let text = std::fs::read_to_string(&scenario).unwrap();
    let blind = "[variants.blind_rmw]\nexpect = \"LUPD\"\nfollows = [\n\
        { code = \"LIN\", because = \"a sum without it\" },\n\
        { code = \"LOST\", because = \"it was acknowledged\" },\n]";
    std::fs::write(&scenario, text.replace("[variants.reference]\nexpect = \"valid\"", blind))
        .unwrap();
    let (out, shrunk) = (out.to_str().unwrap(), folder.path().join("shrunk"));
    run(&["run", &scenario, "--variant", "blind_rmw", "--out", out]).exits(0);
    let name = folder.path().file_name().unwrap().to_str().unwrap();
    let result = format!("{out}/{name}/short/blind_rmw/0");
    let shrink = ["shrink", &result, "--max-runs", "100", "--out", shrunk.to_str().unwrap()];
    let output = run(&[&shrink[..], &["--format", "json"]].concat());
    output.exits(0);
    let output = output.json();
    let story = output["scenario"].as_str().unwrap();
    assert!(!std::fs::read_to_string(story).unwrap().contains("[swarm]"));
    run(&["run", story, "--variant", "blind_rmw", "--out", out])
        .exits(0)
        .prints("blind_rmw violates no-lost-updates");
}

#[test]
#[ignore = "slow"]
fn tier_all_a_guided_sweep_does_not_depend_on_the_number_of_jobs_and_can_be_resumed() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = written(folder.path(), "");
    let sweep = |out: &Path, jobs: &str, more: &[&str]| {
        let out = out.to_str().unwrap();
        let words = ["sweep", &scenario, "--guided", "--seeds", "0..600", "--jobs", jobs, "--out"];
        run(&[&words[..], &[out], more].concat())
    };
    let read = |out: &Path, name: &str| std::fs::read_to_string(out.join(name)).unwrap();
    let [one, two, cut] = ["one", "two", "cut"].map(|name| folder.path().join(name));
    let once = sweep(&one, "1", &[]);
    assert_eq!((once.code, sweep(&two, "2", &[]).code), (0, 0), "{}", once.err);
    let runs = read(&one, "runs.jsonl");
    assert_eq!(runs, read(&two, "runs.jsonl"));
    // The summary states no bound for all seeds, because the seeds were not chosen at random.
    once.prints("valid in 600 of 600 seeds");
    let seeds =
        runs.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["seed"].clone());
    let seeds: BTreeSet<String> = seeds.map(|seed| seed.to_string()).collect();
    assert_eq!(seeds.len(), 600);
    assert!(seeds.iter().filter(|seed| seed.contains('@')).count() > 200);

    std::fs::create_dir(&cut).unwrap();
    std::fs::copy(one.join("sweep.json"), cut.join("sweep.json")).unwrap();
    std::fs::write(cut.join("runs.jsonl"), &runs[..runs.len() / 2]).unwrap();
    sweep(&cut, "2", &["--resume"]).exits(0);
    assert_eq!(runs, read(&cut, "runs.jsonl"));
    assert_eq!(read(&one, "summary.json"), read(&cut, "summary.json"));

    run(&["sweep", "scenarios/raft/leader-isolated.toml", "--guided"])
        .exits(64)
        .eprints("there is none in raft/leader-isolated");
}

/// The designs whose general search must reach their situations. Others list theirs as `reach` in a scenario.
const SEARCHED: &str = "crdt crdts failover inventory last-writer-wins locks optimistic-lock outbox \
    partitioned-log paxos payments projection quorum replicas retries saga \
    sharding single-writer snapshot-store two-phase-commit yrs";

/// Situations of these designs that few seeds reach, or none.
const RARE: &[(&str, &str)] = &[
    ("optimistic-lock", "a request met too many conflicts"),
    ("projection", "a retried command is recognised"),
    ("replicas", "a write came before the one in front of it"),
    ("single-writer", "a command is finished from the journal"),
    ("single-writer", "an owner is fenced inside its lease"),
    ("snapshot-store", "a transaction met too many conflicts"),
    ("two-phase-commit", "a transaction met locks too often"),
];

#[test]
#[ignore = "slow"]
fn the_general_search_reaches_the_situations_of_a_design() {
    let names = wrack_runner::Catalogue::builtin().names();
    let count = if std::env::var_os("WRACK_ALL_CASES").is_some() { usize::MAX } else { 1 };
    for design in SEARCHED.split(' ').filter_map(|name| names.design(name)).take(count) {
        let mut missing = Vec::from_iter(design.situations.iter().map(|situation| situation.name));
        missing.retain(|name| !RARE.contains(&(design.name, name)));
        let mut seeds = (0..200).step_by(4);
        while !missing.is_empty()
            && let Some(first) = seeds.next()
        {
            let search = wrack::scenario(format!("search/{}", design.name));
            let runs = search.seeds(first..first + 4).runs();
            let reaches =
                |run: &wrack_history::Run, name| run.sometimes.get(name).is_some_and(|n| *n > 0);
            missing.retain(|name| !runs.iter().any(|run| reaches(run, *name)));
        }
        assert!(missing.is_empty(), "no seed of {} reaches {missing:?}", design.name);
    }
}
