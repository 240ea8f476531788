//! What the terminal, the JSON and the report say about an architecture.

use serde_json::Value;

use crate::program::{Ran, run_in, write};

wrack_cases::tests!("architecture_reports.cases");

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

fn run(folder: &tempfile::TempDir, architecture: &str, flags: &[&str]) -> Ran {
    write(folder, "a.toml", format!("{LOAD}{architecture}"));
    run_in(folder, &[&["run", "a.toml", "--out", "out"], flags].concat())
}

#[test]
#[ignore = "slow"]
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
