//! The general search of a system as a job of CI. The system is `gate.c`.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use super::{Need, check, lacks, project, store};
use crate::stored::OUT_OF_DATE;

/// A policy that accepts a search with too few seeds.
const FEW_SEEDS: &str = "[[allow]]\nscenario = '*'\nvariant = 'reference'\nfinding = 'coverage'\n\
    because = 'few seeds'\nuntil = 2999-01-01\n";

fn system(bug: &str) -> String {
    store(&format!("{{here}}/store {bug}"))
        .replace("time = \"virtual\"", "promises = [\"linearizable\"]")
        + "[system.search]\nfaults = [\"crash\"]\n"
}

/// A project with the compiled store.
pub(super) fn compiled(bug: &str, faults: &str) -> TempDir {
    let folder = project(&system(bug), "", faults);
    fs::write(folder.path().join("store.c"), include_str!("gate.c")).unwrap();
    let words = ["-g", "-pthread", "-o", "store", "store.c"];
    assert!(Command::new("cc").args(words).current_dir(&folder).status().unwrap().success());
    folder
}

#[track_caller]
pub(super) fn wrack(folder: &Path, words: &str, code: i32, part: &str) {
    check(folder, &Vec::from_iter(words.split(' ')), code, part);
}

#[test]
#[ignore = "slow"]
fn an_accepted_finding_passes_also_in_shards_and_hides_no_other_of_its_guarantee() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = compiled("forgets", "");
    let (folder, accepting) = (project.path(), "--policy gate.toml --baseline baseline.json");
    wrack(folder, "sweep --system system.toml --jobs 1 --until-found --seeds 0..40", 1, "cause: ");
    let found = fs::read_to_string(folder.join("wrack-sweep/findings.jsonl")).unwrap();
    let seed = serde_json::from_str::<Value>(&found).unwrap()["seed"].as_u64().unwrap();
    let gate = format!("gate --system system.toml --seeds {seed}..{}", seed + 1);
    wrack(
        folder,
        &format!("{gate} --write-baseline baseline.json"),
        1,
        "new violation of linearizable (LIN) after a restart",
    );

    let sarif = fs::read_to_string(folder.join("wrack-gate/wrack.sarif")).unwrap();
    let sarif: Value = serde_json::from_str(&sarif).unwrap();
    let place = &sarif["runs"][0]["results"][0]["locations"][0]["physicalLocation"];
    assert_eq!(place["artifactLocation"]["uri"], "store.c", "{sarif}");
    assert!(place["region"]["startLine"].as_u64() > Some(20), "{place}");
    assert!(
        folder.join(format!("wrack-gate/search/system/reference/{seed}/members/n1.log")).exists()
    );

    let allow = "[[allow]]\nscenario = 'search/system'\nvariant = 'reference'\n\
                 finding = 'LIN after a restart*'\nbecause = 'known'\nuntil = 2999-01-01\n";
    fs::write(folder.join("gate.toml"), format!("{allow}{FEW_SEEDS}")).unwrap();
    wrack(folder, &format!("{gate} {accepting}"), 0, "(allowed until 2999-01-01: known)");
    // Its finding is accepted, but it lacks seeds.
    wrack(folder, &format!("gate wrack-sweep {accepting}"), 2, "(allowed until 2999-01-01: known)");
    fs::write(folder.join("system.toml"), system("drops")).unwrap();
    // One seed can have too few writes for this bug.
    let gate = format!("gate --system system.toml --seeds {seed}..{}", seed + 3);
    wrack(
        folder,
        &format!("{gate} {accepting}"),
        1,
        "new violation of linearizable (LIN) without a fault",
    );
}

#[test]
#[ignore = "slow"]
fn the_gate_of_a_system_runs_its_regressions_and_names_those_of_others() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = compiled("none", "");
    let (folder, kept) = (project.path(), project.path().join("scenarios/regressions"));
    let scenario = fs::read_to_string(folder.join("faults.toml")).unwrap();
    fs::create_dir_all(&kept).unwrap();
    fs::write(folder.join("other.toml"), system("drops")).unwrap();
    for name in ["system.toml", "other.toml"] {
        fs::write(kept.join(name), format!("system = '../../{name}'\nseed = 1\n{scenario}"))
            .unwrap();
    }
    let words = ["gate", "--system", "system.toml", "--time-limit", "1ms", "--jobs", "1"];
    let ran = check(folder, &words, 2, "(2 runs)");
    assert!(ran.err.contains("other.toml is not about system"), "{}", ran.err);
    assert!(ran.out.contains("to try all themes"), "{}", ran.out);
    wrack(
        folder,
        "gate ./faults.toml --system system.toml --time virtual --time-limit 1m",
        64,
        "--time-limit is for",
    );
}

#[test]
#[ignore = "slow"]
fn a_file_that_appears_during_one_of_two_runs_is_no_nondeterminism() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = compiled("none", "");
    let system = store("sh -c ': >>{here}/mark; exec {here}/store none'");
    fs::write(project.path().join("system.toml"), system).unwrap();
    wrack(
        project.path(),
        "gate ./faults.toml --system system.toml --seeds 0..1",
        0,
        "gate: 1 passed",
    );
    assert!(project.path().join("mark").exists());
}

#[test]
#[ignore = "slow"]
fn the_gate_of_a_sweep_says_what_that_has_not_tested() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = compiled("none", "");
    let folder = project.path();
    wrack(folder, "sweep --system system.toml --jobs 1 --seeds 0..1", 0, "narrowed");
    for words in [&["gate", "wrack-sweep"][..], &["gate", "wrack-sweep", "--system", "system.toml"]]
    {
        let ran = check(folder, words, 2, "to try all themes");
        assert!(ran.out.contains("only crash") && !ran.out.contains(OUT_OF_DATE), "{}", ran.out);
        let report = fs::read_to_string(folder.join("wrack-gate/gate.json")).unwrap();
        assert!(report.contains("\"path\": \"system.toml\""), "{report}");
    }
    fs::write(folder.join("gate.toml"), FEW_SEEDS).unwrap();
    wrack(folder, "gate wrack-sweep --policy gate.toml", 0, "WARN gate");
    for name in ["system.toml", "other.toml"] {
        fs::write(folder.join(name), system("drops")).unwrap();
    }
    wrack(folder, "gate wrack-sweep --system system.toml", 65, "the settings of system changed");
    wrack(folder, "gate wrack-sweep --system other.toml", 64, "not of the system other");
}
