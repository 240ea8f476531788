//! Deletes, large values and watches. The system is `watched.py`.

use std::fs;

use super::needs::{Need, lacks};
use super::{program, run};

wrack_cases::tests!("watched.cases");

const SCENARIO: &str = "title = 't'\nstory = 's'\nhypothesis = 'h'
workload = { name = 'register', clients = 2, keys = 1, rate = '30/s' }
phases = { faults = '4s', quiet = '1s' }
minimum = { ok_operations = 10, reads = 0, overlapping_pairs = 0, open_in_fault = 0 }
fault = [{ kind = 'crash', target = 'n1', at = '3s', for = '200ms' }]
[system]\ntime = 'virtual'\nnodes = 1\ncommand = 'python3 -S {here}/watched.py BUG'
[system.client]\n";
const REQUESTS: &str = "url = 'http://{address}:8080'
read = { request = 'GET /kv/{key}' }
write = { request = 'PUT /kv/{key}', body = '{value}' }
delete = { request = 'DELETE /kv/{key}' }\n";
const WATCH: &str = "[system.client.watch]\ndelivery = 'exactly-once'
value = 'event'\ndeleted = 'deleted'\nready = 'ready'
resume.headers.Last-Event-ID = '{position}'\n";
const EVENTS: &str = "request = 'GET /events/{key}'\nposition = 'sse:id'\n";

fn case(bug: &str, client: &[&str]) -> String {
    SCENARIO.replace("BUG", bug) + &client.concat()
}

#[track_caller]
fn check(case: &str, code: i32, part: &str) {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("case.toml"), case).unwrap();
    fs::write(folder.path().join("watched.py"), include_str!("watched.py")).unwrap();
    let ran = run(program(folder.path(), false), &["run", "./case.toml"]);
    let all = format!("{}{}", ran.out, ran.err);
    let words = Vec::from_iter(all.split_whitespace()).join(" ");
    assert!(ran.code == code && words.contains(part), "{}: {all}", ran.code);
}

#[test]
#[ignore = "slow"]
fn a_wrong_description_is_refused() {
    let case = case("none", &[REQUESTS, WATCH, EVENTS]);
    check(&case.replace("'event'", "'value'"), 65, "the stream reports no change");
    check(&case.replace("Last-Event-ID", "After"), 65, "correct `position` or `resume`");
    let miscounted = case.replace("'DELETE /kv/{key}'", "'DELETE /kv/{key}', value = 'header:n'");
    check(&miscounted, 65, "although the value is gone");
    check(&case.replace("deleted = 'deleted'", ""), 65, "does not say how it reports a delete");
}
