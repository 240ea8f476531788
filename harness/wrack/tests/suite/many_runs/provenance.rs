//! A sweep is never reused for another program, and what Wrack writes for CI systems works there.
#![cfg(all(feature = "systems", target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::program::{Ran, TWO_SERVICES, read_json, root, run_in, wrack, write, write_scenario};
use crate::stored::OUT_OF_DATE;
use crate::systems::needs::{Need, lacks};

wrack_cases::tests!("provenance.cases");

const REPLACING: &str = "replacing";

const SHORT: &str = "[phases]\nfaults = '1s'\nquiet = '1s'\n[minimum]\noverlapping_pairs = 0\nok_operations = 10\nreads = 0\n";
const MISSED_SLO: &str = "[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nat_most = '1us'\n";

const STORE: &str = r#"[system]
nodes = 1
time = "virtual"
command = "python3 -S {here}/main.py {here}/starts.log"
environment.WORD = { secret = "CANARY1" }
[system.client]
url = "http://{address}:8080"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}/{value}" }
"#;

struct Project(TempDir);

impl Project {
    fn with(files: &[(&str, &str)]) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        for (name, text) in files {
            write(&project.0, name, text);
        }
        project
    }

    /// A service in virtual time. Its script imports the store, and appends to a log beside itself.
    fn of_store() -> Self {
        let store = fs::read_to_string(root().join("tools/benchmarks/virtual/store.py")).unwrap();
        let main = "import sys\nprint(file=open(sys.argv.pop(), 'a'), flush=True)\nimport store\n";
        let project = Self::with(&[("kv.toml", STORE), ("main.py", main), ("store.py", &store)]);
        let workload = "[workload]\nname = 'register'\nclients = 2\nkeys = 2\nrate = '30/s'\n";
        write_scenario(&project.0, "calm.toml", &format!("{workload}{SHORT}"));
        project
    }

    fn run(&self, line: &str) -> Ran {
        run_in(&self.0, &Vec::from_iter(line.split(' ')))
    }

    fn edit(&self, name: &str, from: &str, to: &str) {
        let text = fs::read_to_string(self.0.path().join(name)).unwrap();
        assert!(text.contains(from), "{name} lacks {from}");
        write(&self.0, name, text.replacen(from, to, 1));
    }

    fn edit_plan(&self, sweep: &str, edit: impl FnOnce(&mut Value)) {
        let path = self.0.path().join(sweep).join("sweep.json");
        let text = fs::read_to_string(&path).unwrap();
        let mut provenance = read_json(&path)["provenance"].take();
        edit(&mut provenance);
        let edited = format!("\"provenance\": {provenance}, \"ignored\":");
        fs::write(path, text.replacen("\"provenance\":", &edited, 1)).unwrap();
    }

    /// Runs a script of `ci/`. It finds the fake programs first.
    fn script(&self, name: &str, arguments: &[&str]) -> Ran {
        let inherited = std::env::var_os("PATH").unwrap();
        let path = format!("{}/bin:{}", self.0.path().display(), inherited.display());
        let mut command = Command::new("bash");
        command.arg(root().join("ci").join(name)).args(arguments).current_dir(&self.0);
        command.env("WRACK", wrack().get_program()).env_remove("OUT");
        Ran::of(command.envs([("PATH", path.as_str()), ("SEEDS", "0..2"), ("JOBS", "1")]))
    }

    fn fake(&self, program: &str, script: &str) {
        // Another test's child process could inherit a descriptor that is open for writing, and make the file busy.
        let draft = write(&self.0, "bin/draft", format!("#!/bin/sh\n{script}\n"));
        let path = self.0.path().join("bin").join(program);
        Ran::of(Command::new("cp").arg(draft).arg(&path)).exits(0);
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn a_change_of_an_imported_module_outdates_a_sweep() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = Project::of_store();
    let sweep = "sweep calm.toml --system kv.toml --seeds 0..2 --jobs 1 --resume --shard";
    project.run(&format!("{sweep} 1/2 --out first")).exits(0);
    // Another checkout has the same programs.
    let other = Project::of_store();
    let second = project.0.path().join("second");
    other.run(&format!("{sweep} 2/2 --out {}", second.display())).exits(0);
    write(&project.0, "unrelated.py", "");
    write(&project.0, "starts.log", "");
    project.run("merge first second --out merged").exits(0);
    assert!(!project.run("gate merged").exits(0).out.contains(OUT_OF_DATE));

    project.edit("store.py", "os.fsync(log)", "pass");
    project.run("gate merged").exits(65).eprints("store.py changed");
    project.run("gate merged --system kv.toml").exits(65).eprints("store.py changed");
    project.run(&format!("{sweep} 1/2 --out first")).exits(64).eprints("store.py changed");
    project.run(&format!("{sweep} 1/2 --out first --replace")).exits(0).eprints(REPLACING);
    project.run("merge first second --out mixed").exits(65).eprints("another version of store.py");
}

#[test]
#[ignore = "slow"]
fn the_executable_counts_if_it_contains_the_design() {
    let project = Project::with(&[("short.toml", TWO_SERVICES)]);
    let sweep = "sweep short.toml --seeds 0..2 --jobs 1 --resume --shard";
    project.run(&format!("{sweep} 1/2 --out first")).exits(0);
    project.run(&format!("{sweep} 2/2 --out second")).exits(0);
    project.edit_plan("first", |provenance| provenance["build"] = "another".into());
    project.run(&format!("{sweep} 1/2 --out first")).exits(64).eprints("executable changed");
    project.run("merge first second --out built-in").exits(0);
    project.edit_plan("first", |provenance| provenance["has_own_code"] = true.into());
    project.run("merge first second --out own").exits(65).eprints("the wrack executable");
}

#[test]
#[ignore = "slow"]
fn the_scripts_judge_each_build_in_a_kept_workspace() {
    let file = "scenarios/short.toml";
    let project = Project::with(&[(file, TWO_SERVICES)]);
    project.script("shard.sh", &["1", "2"]).exits(0);
    project.script("shard.sh", &["2", "2"]).exits(0);
    project.script("merge.sh", &[]).exits(0);
    let folders = ["wrack-shards/1", "wrack-shards/2", "wrack-merged"];
    let notes = folders.map(|folder| write(&project.0, &format!("{folder}/notes.txt"), "mine"));
    let added = write(&project.0, "scenarios/added.toml", TWO_SERVICES);
    project.run("gate wrack-merged").exits(65).eprints("scenarios/added.toml");
    fs::remove_file(added).unwrap();

    project.edit(file, "title", "titel");
    project.script("shard.sh", &["2", "2"]).exits(65);
    let stale = project.script("merge.sh", &[]);
    stale.exits(65).eprints("shard 2 did not finish").eprints("scenarios/short.toml changed");

    let broken = TWO_SERVICES.replace("variants.reference", "variants.blind_rmw");
    for (text, code) in [(broken.as_str(), 1), (TWO_SERVICES, 0)] {
        write(&project.0, file, text);
        project.script("shard.sh", &["1", "1"]).exits(0);
        project.script("merge.sh", &[]).exits(code);
        for name in ["findings.jsonl", "scenarios/short/blind_rmw/0"] {
            assert_eq!(project.0.path().join("wrack-shards/1").join(name).exists(), code == 1);
        }
    }
    assert!(notes.iter().all(|path| fs::read_to_string(path).unwrap() == "mine"));
}

#[test]
#[ignore = "slow"]
fn a_nightly_issue_names_the_missed_slo_and_its_command_fails_again() {
    if Command::new("jq").arg("--version").output().is_err() {
        return wrack_skip::skip("install the package jq");
    }
    let project = Project::with(&[("tests/a/b/deep.toml", &format!("{TWO_SERVICES}{MISSED_SLO}"))]);
    project.run("sweep tests --seeds 0..1 --jobs 1").exits(1);
    project.fake("gh", r#"if [ "$2" = list ]; then echo []; else cat "$6"; fi"#);
    let issue = project.script("issues.sh", &["wrack-sweep/summary.json"]);
    issue.exits(0).prints("SLO latency");
    let command = issue.out.split('`').nth_back(1).unwrap();
    project.run(command.strip_prefix("wrack ").unwrap()).exits(1);
}

#[test]
#[ignore = "slow"]
fn a_failed_kubernetes_job_fails_the_build_and_nothing_is_merged() {
    let project = Project::with(&[]);
    for (conditions, code) in [("SuccessCriteriaMet Complete", 0), ("FailureTarget Failed", 1)] {
        project.fake("kubectl", &format!(r#"[ "$1" = get ] && echo {conditions} || echo "$@""#));
        let ran = project.script("kubernetes/run.sh", &[]);
        assert!(ran.exits(code).out.starts_with("delete job"));
        assert_eq!(ran.out.contains("merge.yaml"), code == 0);
    }
}
