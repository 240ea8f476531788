//! Searches whose runs take seconds: they tell what they find at once, and end when they are told to.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::CommandExt;
use std::process::Stdio;

use super::members::{Project, fault};
use super::needs::{Need, lacks};
use super::{patiently, program, wait_for_processes};

const EXAMPLE: &str = "wrack-sweep/case/reference/0";

/// A store that cannot start after its crash, in every seed.
fn project() -> Project {
    let project = Project::new("locks", &fault("crash", "store", "for = '100ms'"));
    project.change("nodes = 1", "nodes = 1\nrestart = 'no'");
    project
}

/// Signals the group of a command, as Ctrl-C does, as soon as it writes a line with this beginning to standard error. Returns all its output.
fn interrupt(project: &Project, words: &str, awaited: &str) -> String {
    let mut command = program(project.folder(), true);
    command.args(words.split(' ')).process_group(0).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = patiently(|| command.spawn());
    let (mut err, mut all) = (BufReader::new(child.stderr.take().unwrap()), String::new());
    while !all.lines().last().is_some_and(|line| line.starts_with(awaited)) {
        assert!(err.read_line(&mut all).unwrap() > 0, "{all}");
    }
    crate::program::kill().args(["-INT", "--", &format!("-{}", child.id())]).status().unwrap();
    err.chain(child.stdout.take().unwrap()).read_to_string(&mut all).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(130), "{all}");
    wait_for_processes(project.folder(), |processes| processes == 0);
    all
}

#[test]
#[ignore = "slow"]
fn a_finding_is_told_before_its_cause_and_outlasts_a_signal() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = project();
    let all = interrupt(&project, "sweep ./case.toml --jobs 1", "  run it: wrack run ");
    for part in ["searching for 10 minutes", "found: case, seed 0, after 1 run and "] {
        assert!(all.contains(part), "{all}");
    }
    assert!(all.contains("before it could explain case, seed 0"), "{all}");
    assert!(project.read(&format!("{EXAMPLE}/result.json")).contains("has left a file"));
    assert_eq!(project.read("wrack-sweep/runs.jsonl").lines().count(), 1);
    let resumed = ["sweep", "./case.toml", "--jobs", "1", "--resume", "--time-limit", "1ms"];
    project.check(&resumed, 1, &["(unexpected) in 2 of 2 seeds (100%) of case", EXAMPLE]);
    assert_eq!(project.read("wrack-sweep/findings.jsonl").lines().count(), 1);
}

#[test]
#[ignore = "slow"]
fn an_example_gets_its_cause_and_the_logs_of_its_members() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (project, words) = (project(), ["sweep", "./case.toml", "--seeds", "0..2"]);
    let ran = project.check(&words, 1, &["explained: case, seed 0\n  cause: "]);
    assert_eq!(ran.err.matches("found: ").count(), 1, "{}", ran.err);
    assert!(project.read(&format!("{EXAMPLE}/members/store.log")).contains("has left a file"));
    assert!(
        project.read(&format!("{EXAMPLE}/result.json")).contains("deterministic: a rerun matched")
    );
}

#[test]
#[ignore = "slow"]
fn a_sweep_can_end_at_its_first_finding_and_tells_what_that_took() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = project();
    project.check(
        &["sweep", "./case.toml", "--until-found"],
        1,
        &["stopped at a finding after 1 run:", "explained: case, seed 0\n  cause: "],
    );
    assert!(project.read(&format!("{EXAMPLE}/members/store.log")).contains("has left a file"));
    let finding: serde_json::Value =
        serde_json::from_str(&project.read("wrack-sweep/findings.jsonl")).unwrap();
    assert_eq!((&finding["runs"], &finding["codes"][0]), (&1.into(), &"EXIT".into()));
    assert!(finding["cpu_seconds"].as_f64().unwrap() > 0.0, "{finding}");
}
