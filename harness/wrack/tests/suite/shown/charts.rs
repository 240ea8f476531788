//! The charts of reports.

use crate::program::{inside, run, write_scenario};

const LAGGING_REGION: &str = r#"
design = { name = "crdt", objects = "set" }
workload = { name = "append-set", clients = 6, keys = 1, rate = "40/s", mix = { add = 1, read = 1 } }
fault = [{ kind = "partition", target = "region-2", messages = "peers", at = "3s", for = "4s" }]
phases = { faults = "8s", quiet = "4s" }
minimum = { overlapping_pairs = 0 }
guarantee = [{ code = "STALE", bound = "9s" }]
slo = [{ metric = "staleness", at_most = "9s" }, { metric = "convergence", at_most = "9s" }]
"#;

const TWO_PARTITIONS: &str = r#"
design = { name = "raft", nodes = 3, check_quorum = false }
variants = { stale_local_read = { expect = "linearizable" } }
workload = { name = "register", clients = 3, keys = 1, rate = "60/s", mix = { read = 3, write = 1 } }
client = { attempts = 1 }
phases = { faults = "14s", quiet = "4s" }
[[fault]]
kind = "partition"
shape = "isolate"
target = { role = "leader" }
clients_with_target = 1
at = "2s"
for = "4s"
every = "7s"
times = 2
"#;

fn report(scenario: &str, variant: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let path = write_scenario(&folder, "case.toml", scenario);
    let ran = run(&["run", &path, "--variant", variant, "--out", &inside(&folder, "out")]);
    let report = ran.out.split_whitespace().find(|word| word.ends_with("report.html"));
    std::fs::read_to_string(report.expect(&ran.out)).unwrap()
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).expect(start).1.split_once(end).expect(end).0
}

/// The lag in seconds that a chart shows under the pointer at this time. Less than a second counts as 0.
fn lag_at(page: &str, chart: &str, second: f64) -> f64 {
    let chart = between(page, &format!("role=\"img\" aria-label=\"{chart}"), "</ul>");
    let step_ns: f64 = between(chart, "data-steps=\"0e0 ", "\"").parse().unwrap();
    let mut readings = between(chart, "data-texts=\"", "\"").split('|');
    let reading = readings.nth((second * 1e9 / step_ns) as usize).unwrap();
    reading.strip_suffix(" s").map_or(0.0, |number| number.parse().unwrap())
}

#[test]
fn lag_rises_during_a_partition_and_drops_when_it_ends() {
    let page = report(LAGGING_REGION, "reference");
    for chart in ["staleness", "convergence", "Convergence lag"] {
        for (second, expected) in [(3.1, 0.0), (4.9, 2.0), (6.4, 3.5), (9.0, 0.0)] {
            let lag = lag_at(&page, chart, second);
            assert!((lag - expected).abs() < 0.6, "{chart} shows {lag} s at {second} s");
        }
    }
}

#[test]
fn the_whole_run_marks_the_stale_reads_of_every_partition() {
    let page = report(TWO_PARTITIONS, "stale_local_read");
    let lane = between(&page, "<span>violations</span>", "</svg>");
    let marks = lane.split("<rect").skip(1);
    let percents = marks.map(|mark| between(mark, " x=\"", "%").parse::<f64>().unwrap());
    let (early, late): (Vec<_>, Vec<_>) = percents.partition(|percent| *percent < 45.0);
    assert!(early.len() > 3 && late.len() > 3, "{lane}");
}
