//! Laws about the gate and its baseline.

mod draw;

use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use wrack_history::gate::Level;

use self::draw::{Case, architecture_before_and_after};
use super::{Coverage, check_partial_law};
use crate::program::{Ran, read_json, run_in, write, write_scenario};

const IMPROVEMENT: &str = "improvement";

fn wrack(folder: &Path, line: &str) -> Ran {
    run_in(folder, &Vec::from_iter(line.split(' ').chain(["--jobs", "1"])))
}

/// The metrics that a sweep of the case shows.
fn sweep(folder: &Path, case: &str, out: &str) -> Vec<Value> {
    write(folder, "case.toml", case);
    let summary =
        wrack(folder, &format!("sweep case.toml --seeds 0..4 --format json --out {out}")).json();
    summary["groups"][0]["metrics"].as_array().unwrap().clone()
}

/// Whether the median seed or the worst seed is twice as bad. Of an availability, the share that failed counts.
fn is_twice_as_bad(before: &Value, after: &Value) -> bool {
    let is_share = before["higher_is_better"] == true;
    let cost = |all: &Value, column: &str| {
        let number = all[column]["number"].as_u64()?;
        Some(if is_share { 1_000_000 - number } else { number })
    };
    let smallest = if before["unit"] == "ns" { 1_000 } else { 1 };
    ["median", if is_share { "min" } else { "max" }].into_iter().any(|column| {
        let costs = cost(before, column).zip(cost(after, column));
        costs.is_some_and(|(before, after)| after >= 2 * before.max(smallest))
    })
}

/// The names by which the gate may call a metric of a sweep.
fn names_in_the_gate(metric: &str) -> Vec<&str> {
    match metric {
        "availability" => vec![metric, "ok-share"],
        "latency p50 of all" => vec!["latency p50", "latency-p50"],
        "latency p99 of all" => vec!["latency p99", "latency-p99"],
        "service-time p99 of all" => vec!["service-time p99", "service-time-p99"],
        "retry-amplification" => vec!["attempts"],
        "dual-belief" => vec!["time with two leaders"],
        _ => vec![metric],
    }
}

/// If a metric that `sweep` shows gets twice as bad, the gate fails or names it, and does not speak of an improvement.
/// All metrics that got worse share one finding. Half of the cases judge a stored sweep against a live baseline, and the others
/// a live run against the baseline of a stored sweep.
///
/// It does not apply to a variant that is only there to show a bug, to the general search of a system, to a
/// baseline of another release, or to the worst seed if more seeds ran than for the baseline.
#[test]
fn the_gate_fails_or_names_a_metric_that_is_twice_as_bad() {
    check_partial_law(0..14, |number, folder| {
        let [before, after] = Case::before_and_after(number);
        check_doubled(folder, &before.text(), &after.text(), number)
    });
}

#[test]
fn the_gate_fails_or_names_a_metric_of_an_architecture_that_is_twice_as_bad() {
    check_partial_law(0..6, |number, folder| {
        let [before, after] = architecture_before_and_after(number);
        check_doubled(folder, &before, &after, number)
    });
}

fn check_doubled(
    folder: &Path,
    before: &str,
    after: &str,
    number: u64,
) -> Result<Coverage, String> {
    let live = "case.toml --seeds 0..4";
    let [first, second] = if number % 4 < 2 { [live, "after"] } else { ["before", live] };
    let metrics_before = sweep(folder, before, "before");
    let baseline = wrack(folder, &format!("gate {first} --write-baseline baseline.json"));
    if baseline.code != 0 {
        println!("case {number} does not pass before the change: {}", baseline.out);
        return Ok(Coverage::Skipped);
    }
    let metrics_after = sweep(folder, after, "after");
    let gate = wrack(folder, &format!("gate {second} --baseline baseline.json"));
    let has_doubled = |now: &&Value| {
        let old = metrics_before.iter().find(|old| old["name"] == now["name"]);
        old.is_some_and(|old| is_twice_as_bad(&old["distribution"], &now["distribution"]))
    };
    // A table of all old and new values does not single out any of them.
    let lines = Vec::from_iter(gate.out.lines().filter(|line| !line.starts_with("    ")));
    for metric in metrics_after.iter().filter(has_doubled) {
        let metric = metric["name"].as_str().unwrap();
        println!("case {number}: {metric} has doubled, and the gate exits with {}", gate.code);
        let is_named = |name: &&str| lines.iter().any(|line| line.contains(*name));
        if ![1, 3].contains(&gate.code) && !names_in_the_gate(metric).iter().any(is_named) {
            return Err(format!("the gate does not name {metric}:\n{}", gate.out));
        }
        if gate.out.contains(IMPROVEMENT) {
            return Err(format!("{metric} is worse, but the gate praises:\n{}", gate.out));
        }
    }
    let report = read_json(folder.join("wrack-gate/gate.json"));
    let findings = report["cases"][0]["findings"].as_array().unwrap().iter();
    let levels = findings.map(|finding| Level::deserialize(&finding["level"]).unwrap());
    if levels.filter(|level| *level == Level::Regression).count() > 1 {
        return Err(format!("one change gives several findings:\n{}", gate.out));
    }
    Ok(Coverage::Tested)
}

/// The law above looks for this word, so this test fails if the gate stops using it.
#[test]
fn a_shorter_delay_is_called_an_improvement() {
    let folder = tempfile::tempdir().unwrap();
    let gate = |delay: &str, option: &str| {
        let network = format!("network.client_latency = '{delay}'");
        let rest = "design.name = 'audit'
workload.name = 'register'
phases = { faults = '3s', quiet = '1s' }";
        write_scenario(
            &folder,
            "case.toml",
            &format!(
                "{network}
{rest}"
            ),
        );
        wrack(folder.path(), &format!("gate case.toml --seeds 0..5 {option} baseline.json"))
    };
    gate("60ms", "--write-baseline").exits(0);
    gate("30ms", "--baseline").exits(0).prints(IMPROVEMENT);
}

/// An unchanged scenario on other seeds does not fail against its baseline. That may happen by chance to 5 of 100 gates,
/// so only two failures in a row, each with a new baseline, break the law.
///
/// It does not apply to findings and unknown verdicts, which other seeds may reveal, or to tolerances in a policy.
#[test]
fn other_seeds_do_not_fail_the_gate() {
    check_partial_law(0..10, |number, folder| {
        check_other_seeds(folder, &Case::before_and_after(number)[0].text(), number)
    });
}

#[test]
fn other_seeds_of_an_architecture_do_not_fail_the_gate() {
    check_partial_law(0..4, |number, folder| {
        check_other_seeds(folder, &architecture_before_and_after(number)[0], number)
    });
}

fn check_other_seeds(folder: &Path, case: &str, number: u64) -> Result<Coverage, String> {
    write(folder, "case.toml", case);
    let gate = |first_seed: u64, more: &str| {
        wrack(folder, &format!("gate case.toml --seeds {first_seed}..{} {more}", first_seed + 4))
    };
    let has_baseline = |first_seed| gate(first_seed, "--write-baseline baseline.json").code == 0;
    let false_alarm = |first_seed: u64| {
        let decision = gate(first_seed + 4, "--baseline baseline.json --format json").json();
        let findings = decision["cases"][0]["findings"].as_array().unwrap();
        let fails = |finding: &&Value| finding["class"] == "metric" && finding["level"] != "note";
        let alarm = findings.iter().find(fails)?.to_string();
        println!("case {number} fails by chance: {alarm}");
        Some(alarm)
    };
    let mut alarm = String::new();
    for first_seed in [0, 8] {
        if !has_baseline(first_seed) {
            return Ok(Coverage::Skipped);
        }
        let Some(found) = false_alarm(first_seed) else { return Ok(Coverage::Tested) };
        alarm = found;
    }
    Err(alarm)
}
