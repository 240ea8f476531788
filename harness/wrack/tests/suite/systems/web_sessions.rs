//! Cookies and CSRF tokens: the example of `docs/reference/requests.md`, on Django.

use std::fs;
use std::path::Path;

use super::needs::{Need, lacks};
use super::{MINIMUM, block, program, run};
use crate::program::{Ran, root, run_in, write};

const SCENARIO: &str = r#"title = "t"
story = "s"
hypothesis = "h"
workload = { name = "register", clients = 2, keys = 2, rate = "40/s" }
phases = { faults = "1s", quiet = "1s" }
[system]
time = "virtual"
nodes = 1
command = "/usr/bin/python3 -s {here}/notes.py"
"#;

fn run_example(folder: &Path, change: impl Fn(String) -> String) -> Ran {
    let page = fs::read_to_string(root().join("docs/reference/requests.md")).unwrap();
    let client = block(&page, "This is the login of Django:");
    let modules = wrack_skip::packaged("lib/python3/dist-packages/django").unwrap();
    let path = format!("environment.PYTHONPATH = '{}'\n", modules.parent().unwrap().display());
    write(folder, "notes.toml", change(format!("{SCENARIO}{path}{client}{MINIMUM}")));
    write(folder, "notes.py", include_str!("notes.py"));
    let mut program = program(folder, false);
    program.env("NOTES_PASSWORD", "open & sesame");
    run(program, &["run", "./notes.toml"])
}

#[test]
#[ignore = "slow"]
fn clients_follow_a_changing_token_and_log_in_again_and_no_cookie_is_stored() {
    if lacks(&[Need::Namespaces, Need::Django]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    run_example(folder.path(), |text| text).exits(0);
    let log = folder.path().join("wrack-out/notes/reference/0/members/n1.log");
    let log = fs::read_to_string(log).unwrap();
    let is_logged_out = |line: &str| line.contains("/notes/") && line.contains("\" 302");
    assert!(log.lines().any(is_logged_out) && !log.contains("\" 403"), "{log}");
    let visits = log.matches("visit of {cookie}").count();
    assert!(visits > 60 && visits == log.matches("visit of").count(), "{log}");
}

#[test]
#[ignore = "slow"]
fn a_failed_login_is_named_with_the_cookie_that_was_not_sent() {
    if lacks(&[Need::Namespaces, Need::Django]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    run_example(folder.path(), |text| {
        text.replace("nodes = 1", "nodes = 1\nenvironment.SECURE = '1'")
    })
    .exits(65)
    .says("csrftoken is `Secure`")
    .says("in `login`, give credentials");
}

#[test]
#[ignore = "slow"]
fn new_refuses_a_file_that_it_cannot_use() {
    let folder = tempfile::tempdir().unwrap();
    let files =
        [("api.json", "{}", 64), ("Dockerfile", "FROM a", 64), ("api.yaml", "openapi: 3.1.0", 65)];
    for (name, text, code) in files {
        write(&folder, name, text);
        run_in(&folder, &["new", name]).exits(code).eprints(name);
        run_in(&folder, &["new", "--copy", name]).exits(code).eprints(name);
    }
    assert_eq!(fs::read_dir(&folder).unwrap().count(), files.len());
    run_in(&folder, &["new", "release-1.2"]).exits(0);
}
