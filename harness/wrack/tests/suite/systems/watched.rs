//! Deletes, large values and watches. The system is `watched.py`.

use std::fs;

use super::needs::{Need, lacks};
use super::{program, run};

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
const LINES: &str = "request = 'GET /events/'\nposition = 'position'\nkey = 'key'\n";
const PROGRAM: &str = "command = 'python3 -S {here}/watched.py client'
functions = ['read', 'write', 'delete', 'watch']
watch = { delivery = 'exactly-once', resume = true }\n";
const LARGE: &str = "largest_value = '64kB'\n";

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
fn a_correct_stream_is_valid_over_a_restart() {
    check(&case("none", &[REQUESTS, LARGE, WATCH, LINES]), 0, "watch-delivery");
    check(&case("none", &[PROGRAM]), 0, "watch-delivery");
}

#[test]
fn a_watch_needs_no_read_and_may_repeat_events_if_it_says_so() {
    let case = case("repeats", &[REQUESTS, WATCH, EVENTS]).replace("\nread =", "\n# read =");
    check(&case, 1, "on a resumed stream, a duplicate");
    check(&case.replace("exactly-once", "at-least-once"), 0, "watch-delivery");
}

#[test]
fn a_wrong_resumption_is_found() {
    check(&case("skips", &[REQUESTS, WATCH, EVENTS]), 1, "no event for the earlier");
}

#[test]
fn a_stream_that_falls_silent_is_found() {
    check(&case("stops", &[REQUESTS, WATCH, LINES]), 1, "waited on an open stream from n1");
}

#[test]
fn an_anomaly_that_needs_no_fault_blames_none() {
    check(
        &case("skips", &[REQUESTS, WATCH, EVENTS]).replace("clients = 2", "clients = 1"),
        1,
        "cause: Wrack could not find the cause. See the timeline from ",
    );
}

#[test]
fn streams_that_keep_ending_give_no_verdict() {
    let watch = WATCH.replace("resume.", "# resume.");
    check(
        &case("closes", &[REQUESTS, &watch, "request = 'GET /events/{key}'"]),
        2,
        "no watcher received an event after",
    );
    let refused = case("compacts", &[REQUESTS, WATCH, EVENTS]);
    check(
        &refused.replace("nodes = 1", "nodes = 1\nsettles_within = '2s'"),
        2,
        "say so with `compacted`",
    );
}

#[test]
fn tier_ci_a_client_program_that_hangs_is_named_in_the_cause() {
    let client = "command = 'python3 -S {here}/watched.py stuck'\nfunctions = ['read', 'write']";
    check(
        &case("none", &[client]).replace("quiet = '1s'", "quiet = '4s'"),
        1,
        "A client program gave no answer",
    );
}

#[test]
fn a_wrong_description_is_refused() {
    let case = case("none", &[REQUESTS, WATCH, EVENTS]);
    check(&case.replace("'event'", "'value'"), 65, "the stream reports no change");
    check(&case.replace("Last-Event-ID", "After"), 65, "correct `position` or `resume`");
    let miscounted = case.replace("'DELETE /kv/{key}'", "'DELETE /kv/{key}', value = 'header:n'");
    check(&miscounted, 65, "although the value is gone");
    check(&case.replace("deleted = 'deleted'", ""), 65, "does not say how it reports a delete");
}

#[test]
fn a_deleted_value_that_comes_back_is_found() {
    check(
        &case("revives", &[REQUESTS]).replace("keys = 1", "keys = 16"),
        1,
        "Violates linearizable",
    );
}

#[test]
fn an_upgrade_without_rollback_is_needed_long_after_its_heal() {
    let upgrade = "fault = [{ kind = 'upgrade', target = 'n1', at = '1ms', for = '300ms', rollback = false }, ";
    let case = case("none'\nupgrade = 'python3 -S {here}/watched.py revives", &[REQUESTS]);
    check(
        &case.replace("keys = 1", "keys = 16").replace("fault = [", upgrade),
        1,
        "with the upgrade fault",
    );
}

#[test]
fn a_value_that_is_cut_off_is_found() {
    check(&case("cuts", &[REQUESTS, LARGE]), 1, "cut off after 4096");
}
