//! The values in a report equal the values that a naive calculation gets from the history.

use wrack_history::{Run, Verdict};
use wrack_plain_text::text::short_duration;

use crate::actions::execute_file;

/// Writes take longer than reads, and the latencies have a long tail. Every request starts on time and succeeds.
/// The fault begins at once, so that no requests are excluded as start-up.
const SCENARIO: &str = "title = 't'
story = 's'
hypothesis = 'h'
design = { name = 'audit' }
workload = { name = 'register', rate = '200/s', mix = { read = 1, write = 1 } }
client = { timeout = '10s' }
fault = [{ kind = 'latency', delay = '10ms..900ms', share = '10%', at = '0s', for = '2s' }]
phases = { faults = '3s', quiet = '2s' }
slo = [
    { metric = 'latency', function = 'read', quantile = 'p50', at_most = '1s' },
    { metric = 'latency', function = 'write', quantile = 'p50', at_most = '1s' },
]
";

fn latency_ns(run: &Run, functions: &[&str], percent: usize) -> u64 {
    let mut latencies = Vec::new();
    for operation in &run.history.operations {
        let is_of_load = operation.invoke.ns < run.phases.quiet_end_ns;
        if is_of_load && operation.is_ok() && functions.contains(&operation.function.as_str()) {
            latencies.push(operation.complete.ns - operation.invoke.ns);
        }
    }
    latencies.sort_unstable();
    latencies[(latencies.len() * percent).div_ceil(100) - 1]
}

#[test]
fn the_latency_chart_and_the_latency_slos_have_the_quantiles_of_the_history() {
    for seed in 0..3 {
        let run = execute_file(SCENARIO, seed);
        let page = wrack_reports::html(&run);
        for (name, percent) in [("median latency", 50), ("p95", 95), ("p99", 99), ("maximum", 100)]
        {
            let (_, legend) = page.split_once(&format!("</svg>{name} <b ")).expect(name);
            let shown = legend.split(['>', '<']).nth(1).unwrap();
            assert_eq!(
                shown,
                short_duration(latency_ns(&run, &["read", "write"], percent)),
                "{name}"
            );
        }
        for (index, function) in ["read", "write"].into_iter().enumerate() {
            let measured_ns = run.slos[index].measured.unwrap().number;
            let expected_ns = latency_ns(&run, &[function], 50);
            assert!(
                measured_ns.abs_diff(expected_ns) < expected_ns / 100,
                "{function}: {measured_ns} ns, expected {expected_ns} ns"
            );
        }
    }
}

#[test]
fn only_valid_guarantees_count_as_passed() {
    let mut run = execute_file(SCENARIO, 0);
    let all = run.judgements.len();
    for (verdict, passed) in
        [(Verdict::Valid, all), (Verdict::Unknown, all - 1), (Verdict::Invalid, all - 1)]
    {
        run.judgements[0].verdict = verdict;
        let count = format!("{passed} of {all} passed");
        assert!(wrack_reports::html(&run).contains(&count), "no {count:?}");
    }
}
