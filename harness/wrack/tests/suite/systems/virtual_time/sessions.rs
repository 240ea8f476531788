//! A late packet delays only its own connection, in real time as in virtual time.

use std::fs;

use super::{Need, RUN, lacks, of_python, program, run, store_in_python};

/// With 3% of packets late, most requests are quick. On one ordered link, nearly all would wait behind a late packet.
#[test]
fn tier_ci_the_median_latency_of_one_busy_client_ignores_a_few_late_packets() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let scenario = "title = 't'\nstory = 's'\nhypothesis = 'h'
workload = { name = 'register', clients = 1, rate = '100/s', mix.read = 1 }
client.timeout = '5s'
phases = { faults = '4s', quiet = '500ms' }
fault = [{ kind = 'latency', delay = '500ms', share = '3%', at = '0s' }]
slo = [{ metric = 'service-time', quantile = 'p50', at_most = '150ms' }]
";
    for time in ["virtual", "real"] {
        let folder = of_python(&store_in_python(), "");
        fs::write(folder.path().join("faults.toml"), scenario).unwrap();
        let words = [&RUN[..], &["--time", time, "--format", "json"]].concat();
        let slo = run(program(folder.path(), true), &words).json()["runs"][0]["slos"][0].take();
        let median_ns = slo["measured"]["number"].as_u64();
        assert!(median_ns.is_some_and(|ns| ns < 150_000_000), "in {time} time: {slo}");
    }
}
