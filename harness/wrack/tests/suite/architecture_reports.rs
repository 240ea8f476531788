//! What the terminal, the JSON and the report say about an architecture.

use serde_json::Value;

use crate::program::{Ran, inside, run_in, write};

const LOAD: &str = "
[workload]
rate = '100/s'
keys = 1000

[phases]
faults = '6s'
quiet = '4s'
";

/// `broken` fails at once during three of ten seconds, and `page` then abandons its call to `steady`.
const PAGE: &str = "
[service.page]
calls = [{ parallel = ['broken', 'steady'] }]

[external.broken]

[external.steady]
time = '20ms'

[[fault]]
kind = 'downstream-failure'
target = 'broken'
share = '100%'
at = '2s'
for = '3s'
";

/// Each order has an effect in two parts, and the failover loses the last ones in the database.
const FAILOVER: &str = "
[service.order]
calls = ['payments', { write = 'db' }]
promises.no-lost-writes = true

[external.payments]
effects = true

[store.db]
replicas = 1
lag = '500ms'
failover_after = '1s'

[[fault]]
kind = 'crash'
target = 'db-1'
at = '2s'
for = '3s'
";

fn run(folder: &tempfile::TempDir, architecture: &str, flags: &[&str]) -> Ran {
    write(folder, "a.toml", format!("{LOAD}{architecture}"));
    run_in(folder, &[&["run", "a.toml", "--out", "out"], flags].concat())
}

#[test]
fn the_json_has_the_load_errors_and_latency_of_each_call() {
    let json = run(&tempfile::tempdir().unwrap(), PAGE, &["--format", "json"]).json();
    let calls = json["runs"][0]["calls"].as_array().unwrap();
    let to = |name: &str| calls.iter().find(|call| call["to"][0] == name).unwrap();
    let number = |call: &Value, key: &str| call[key].as_f64().unwrap();
    assert!(to("page")["from"].is_null());
    for call in calls {
        assert!((85.0..115.0).contains(&number(call, "per_second")), "{call}");
    }
    let failed = number(to("broken"), "failed");
    assert!((0.22..0.38).contains(&(failed / number(to("broken"), "calls"))));
    assert_eq!(to("broken")["main_error"], "error");
    assert_eq!(to("steady")["abandoned"], to("broken")["failed"]);
    assert_eq!(to("steady")["failed"], 0);
    assert!((20e6..21e6).contains(&number(to("steady"), "p99_ns")));
}

#[test]
fn the_terminal_and_a_stored_result_show_the_call_that_failed() {
    let folder = tempfile::tempdir().unwrap();
    let ran = run(&folder, PAGE, &[]);
    ran.prints("page -> broken");
    assert!(!ran.out.contains("page -> steady"), "{ran}");
    let report = inside(&folder, "out/a/reference/0/report.html");
    std::fs::remove_file(&report).unwrap();
    run_in(&folder, &["report", "out/a/reference/0"]);
    let page = std::fs::read_to_string(report).unwrap();
    for text in ["The architecture at", "page → broken", "100% errors", "F1 downstream-failure"] {
        assert!(page.contains(text), "{text}");
    }
    run(&folder, PAGE, &["-v"]).prints("page -> steady");
}

#[test]
fn effects_in_two_parts_are_not_told_as_a_duplicate() {
    let ran = run(&tempfile::tempdir().unwrap(), FAILOVER, &[]);
    ran.exits(1).prints("It occurs only with the crash of db-1");
    assert!(!ran.out.contains("a second time"), "{ran}");
}

#[test]
fn shed_requests_spare_replicas_and_the_leaders_of_two_stores_are_shown_as_they_are() {
    let folder = tempfile::tempdir().unwrap();
    let text = "workload.rate = '100/s'
        phases = { faults = '4s', quiet = '2s' }
        balancer.lb.to = 'api'
        service.api = { replicas = 2, max_replicas = 5, workers = 2, time = '10ms', calls = [{ write = 'one' }, { write = 'two' }] }
        store = { one.replicas = 1, two.replicas = 1 }
        action = [{ kind = 'shed-load', share = '50%', at = '1s', for = '2s' }]";
    write(&folder, "a.toml", text);
    run_in(&folder, &["run", "a.toml", "--out", "out", "-v"])
        .prints("errors (shed by the operator)")
        .prints("the busiest of the 2 nodes of api");
    let report =
        std::fs::read_to_string(folder.path().join("out/a/reference/0/report.html")).unwrap();
    assert!(report.contains("leader: one-1") && report.contains("leader: two-1"));
}
