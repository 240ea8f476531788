//! Reads that return malformed data, and epochs that go back. The system is `damaged.py`.

use std::fs;

use super::members::{Project, fault};
use super::needs::{Need, lacks};

const UNEXPLAINED: &str = "does not explain";

const RUN: [&str; 2] = ["run", "./case.toml"];
const RESULT: &str = "wrack-out/case/reference/0";
const DAMAGE: &str = "read damaged data of k";

/// A store of sets that crashes once, and promises nothing about its values.
fn project(answers: &str) -> Project {
    let project = Project::new(answers, &fault("crash", "store", "for = '100ms'"));
    fs::write(project.folder().join("members.py"), include_str!("damaged.py")).unwrap();
    project
        .change("'register'", "'append-set'")
        .change("open_in_fault = 1", "open_in_fault = 0")
        .change("[system]\n", "[system]\npromises = ['EXIT']\n")
        .change("'GET /{key}'", "'GET /read/{key}', value = 'value', absent = 404")
        .change("write = { request = 'PUT ", "add = { request = 'PUT /add");
    project
}

#[test]
fn tier_ci_damaged_data_is_an_anomaly_of_every_command() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = project("cut");
    project.change("'append-set'", "'counter'").change("add = ", "increment = ");
    project.change("/add/", "/increment/");
    let told = [DAMAGE, r#": "{\"value\": 1""#, "the last change was increment("];
    assert!(!project.check(&[&RUN[..], &["-v"]].concat(), 1, &told).out.contains(UNEXPLAINED));
    assert!(project.read(&format!("{RESULT}/report.html")).contains(DAMAGE));
    project.check(&["check", &format!("{RESULT}/history.jsonl"), "--model", "counter"], 1, &told);
    project.check(&["keep", RESULT, "--out", "kept", "--max-runs", "0"], 0, &[]);
    project.check(
        &["gate", "kept/001-case.toml"],
        1,
        &["new violation of no-unwritten-reads (PHANTOM)"],
    );
}

#[test]
fn a_message_shows_the_data_as_text_and_without_secrets() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = project("empty,zeros,secret");
    project.change("[system]\n", "[system]\nsecrets.word = { secret = 'rosebud-7f3a' }\n");
    project.change("quiet = '1s'", "quiet = '3s'");
    project.check(&[&RUN[..], &["--time", "real", "-v"]].concat(), 1, &["checked 3 damaged reads"]);
    let result = project.read(&format!("{RESULT}/result.json"));
    for data in [r#": \"\". Proof"#, r#": \"\\0\\0\\0\". Proof"#, r#"\\u{7}\". Proof"#] {
        assert!(result.contains(data) && !result.contains("rosebud"), "{data}: {result}");
    }
}

#[test]
fn errors_pages_cut_connections_and_missing_values_are_no_damage() {
    if !lacks(&[Need::Namespaces]) {
        let project = project("error,broken-off,page,status,empty,exit");
        project.change("/read/", "/read-or-blank/");
        project.check(
            &RUN,
            0,
            &[&format!("the system file {UNEXPLAINED}"), "store exited with code 1"],
        );
    }
}

#[test]
fn an_epoch_that_goes_back_is_told() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = project("error");
    let leader = "[system.leader]\nrequest = 'GET http://{address}:8080/role'\nvalue = 'leads'\n\
                  epoch = 'term'\n[system.client]";
    let told = ["epoch went back: store led with epoch 4 at 0.", "store led with epoch 1 at 1."];
    project.change("[system.client]", leader).check(&RUN, 0, &told);
    assert!(project.read(&format!("{RESULT}/report.html")).contains(told[0]));
    let summed = ["1 in 1 run: the leader's epoch went back (seed 0: store led with epoch 4"];
    project.check(&["sweep", "./case.toml", "--seeds", "0..1"], 0, &summed);
}
