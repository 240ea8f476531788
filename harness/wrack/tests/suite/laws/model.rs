//! Laws about the simulated clients, network and faults.

use std::ops::Range;
use std::path::{Path, PathBuf};

use serde_json::Value;
use wrack_history::codec;
use wrack_history::duration::SECOND;

use super::mixed::{LOAD_SECONDS, Mixed, Wanted};
use super::{Coverage, check_law, check_partial_law};
use crate::program::{inside, read_json, run, write};

const SEEDS: &str = "0..4";
/// The seconds that contain the fault.
const FAULT_SECONDS: Range<u64> = 2..5;

/// The `runs` of `wrack run --format json`.
pub(super) fn runs(
    folder: &Path,
    name: &str,
    text: &str,
    flags: &[&str],
) -> Result<Vec<Value>, String> {
    let path = write(folder, &format!("{name}.toml"), text);
    let out = inside(folder, "out");
    let ran =
        run(&[&["run", &path, "--jobs", "1", "--format", "json", "--out", &out], flags].concat());
    if ran.code > 2 {
        return Err(format!("no result: {ran}"));
    }
    Ok(ran.json()["runs"].as_array().unwrap().clone())
}

/// One line for each event of seed 0 in these seconds, without the events that only announce a fault.
fn trace(folder: &Path, name: &str, seconds: Range<u64>) -> Vec<String> {
    let path = inside(folder, &format!("{name}.toml"));
    let is_event = |line: &&str| {
        [" ⇒ ", " → ", " notes ", " invokes ", " completes"].iter().any(|mark| line.contains(mark))
    };
    let mut lines = Vec::new();
    // A replay shows one second. No timer fires a nanosecond after a round time, so no event appears twice.
    for second in seconds {
        let until = format!("{}ns", (second + 1) * SECOND + 1);
        let ran = run(&["replay", &path, "--trace", "--until", &until]);
        lines.extend(ran.out.lines().filter(is_event).map(str::to_owned));
    }
    lines
}

/// The replay of an invalid run starts at its anomaly. Overloaded designs can miss their deadlines, and so be invalid.
fn has_whole_trace(result: &Value) -> bool {
    result["verdict"] != "invalid"
}

pub(super) fn history_path(folder: &Path, result: &Value) -> PathBuf {
    folder.join("out").join(result["history"].as_str().unwrap())
}

fn count(trace: &[String], marks: &[&str]) -> u64 {
    trace.iter().filter(|line| marks.iter().all(|mark| line.contains(mark))).count() as u64
}

/// The least and the largest value of an SLO's metric over all runs.
pub(super) fn range(runs: &[Value], slo: usize) -> Option<(f64, f64)> {
    let values = runs.iter().map(|run| run["slos"][slo]["measured"]["number"].as_f64());
    let mut values: Vec<f64> = values.collect::<Option<_>>()?;
    values.sort_by(f64::total_cmp);
    Some((values[0], values[values.len() - 1]))
}

/// Request metrics do not depend on the number of clients.
///
/// This does not apply if the scenario singles clients out: a fault that names some of them, `clients_with_target`,
/// `patient`, a cap on `sessions`, even arrivals, a closed pace, or regions among which the clients do not divide evenly.
/// Nor does it apply to real programs, whose clients each have their own connections.
#[test]
fn request_metrics_do_not_depend_on_the_number_of_clients() {
    const WANTED: Wanted = Wanted {
        rates: &[40, 120],
        faults: &[
            ("crash", ""),
            ("crash", "kills = 'process'"),
            ("pause", ""),
            ("partition", ""),
            ("loss", "share = '10%'"),
            ("latency", "delay = '700ms'\nshare = '10%'"),
        ],
        fault_lengths: &["1s", "3s"],
    };
    check_partial_law(0..16, |number, folder| {
        let case = Mixed::generate(number, WANTED);
        let few = [1, 2, 4, 5][number as usize / 8 % 4] * case.regions;
        let flags = ["--seeds", SEEDS, "--keep", "none"];
        let with_few = runs(folder, "few", &case.text(few), &flags)?;
        let with_many = runs(folder, "many", &case.text(120), &flags)?;
        // Chance alone can separate the values of four seeds, but only by a little.
        let margins = [("availability", 20_000.0), ("attempts", 3.0), ("p50", 1e6), ("p90", 2e6)];
        let mut coverage = Coverage::Skipped;
        for (slo, (name, margin)) in margins.into_iter().enumerate() {
            let (Some(one), Some(other)) = (range(&with_few, slo), range(&with_many, slo)) else {
                continue;
            };
            coverage = Coverage::Tested;
            let gap = one.0.max(other.0) - one.1.min(other.1);
            let spread = (one.1 - one.0).max(other.1 - other.0);
            if gap > margin + spread {
                let design = case.design();
                return Err(format!(
                    "{design}: {name} {one:?} with {few} clients, {other:?} with 120"
                ));
            }
        }
        Ok(coverage)
    });
}

/// Every offered request is sent and ends exactly once, and a fault reports as many drops as the network made.
///
/// The count of drops does not apply to a crash, whose effect also includes lost records, or while another fault or a full
/// queue drops messages too.
#[test]
fn no_request_or_message_is_created_or_lost() {
    const WANTED: Wanted = Wanted {
        rates: &[10, 60],
        faults: &[
            ("loss", "share = '30%'"),
            ("partition", ""),
            ("partition", "mode = 'refuse'"),
            ("partition", "messages = 'peers'"),
        ],
        fault_lengths: &["300ms", "2s"],
    };
    check_partial_law(0..16, |number, folder| {
        let case = Mixed::generate(number, WANTED);
        let result = &runs(folder, "case", &case.text(6), &["--keep", "all"])?[0];
        if !has_whole_trace(result) {
            return Ok(Coverage::Skipped);
        }
        let trace = trace(folder, "case", FAULT_SECONDS);
        let design = case.design();

        let file = std::fs::File::open(history_path(folder, result)).unwrap();
        let history = codec::read(std::io::BufReader::new(file)).unwrap().history;
        let operations = &history.operations;
        let load = || operations.iter().filter(|one| one.invoke.ns < LOAD_SECONDS * SECOND);
        let sent = load().count() as u64;
        let offered = case.rate() * LOAD_SECONDS;
        if sent.abs_diff(offered) > 5 * offered.isqrt() {
            return Err(format!("{design}: {sent} of about {offered} requests were sent"));
        }
        let outcomes = ["ok", "fail", "info"].map(|outcome| &result["operations"][outcome]);
        let ended: u64 = outcomes.iter().map(|count| count.as_u64().unwrap()).sum();
        if ended != operations.len() as u64 {
            return Err(format!("{design}: {} requests, {ended} outcomes", operations.len()));
        }
        // Availability leaves out only the requests that were due before the first success.
        let successes = load().filter(|one| one.is_ok());
        let start_ns = successes.map(|one| one.complete.ns).min().unwrap_or(0);
        let least = load().filter(|one| one.invoke.ns > start_ns).count() as u64;
        let counted = result["slos"][0]["measured"]["events"].as_u64().unwrap_or(0);
        if !(least..=sent).contains(&counted) {
            return Err(format!("{design}: availability counts {counted} of {sent} requests"));
        }
        let dropped = count(&trace, &[" lost: "]);
        let reported = result["faults"][0]["effect"].as_u64().unwrap();
        if reported != dropped {
            return Err(format!("{design}: {reported} drops reported, {dropped} in the trace"));
        }
        Ok(Coverage::Tested)
    });
}

/// Little's law for the workers of a node: the mean number of busy workers is the rate of jobs times their service time.
///
/// This does not apply to a node that crashes, pauses or is slowed down, because its jobs end early or late.
#[test]
fn utilisation_is_throughput_times_service_time() {
    const WANTED: Wanted = Wanted {
        rates: &[40, 120],
        faults: &[("loss", "share = '30%'"), ("partition", ""), ("duplicate", "")],
        fault_lengths: &["2s"],
    };
    check_partial_law(0..12, |number, folder| {
        let mut case = Mixed::generate(number, WANTED);
        let service_ns = *case.service_ns.get_or_insert(5_000_000);
        let result = &runs(folder, "case", &case.text(6), &["--keep", "all"])?[0];
        if !has_whole_trace(result) {
            return Ok(Coverage::Skipped);
        }
        let stored = read_json(history_path(folder, result).with_file_name("result.json"));
        let trace = trace(folder, "case", 0..LOAD_SECONDS);
        let nodes = stored["typed"]["usage"]["nodes"].as_array().ok_or("no usage")?;
        for usage in nodes {
            let node = stored["nodes"][usage["node"].as_u64().unwrap() as usize].as_str().unwrap();
            let expected_ns =
                service_ns * count(&trace, &["deliver: client-", &format!(" → {node}: ")]);
            let busy_ns = usage["total"]["busy_ns"].as_u64().unwrap();
            // One job may be unfinished at the end, and messages from peers take a microsecond each.
            if busy_ns.abs_diff(expected_ns) > service_ns + SECOND / 100 {
                let design = case.design();
                return Err(format!(
                    "{design}: {node} was busy for {busy_ns} ns, not {expected_ns}"
                ));
            }
        }
        Ok(Coverage::Tested)
    });
}

/// A fault has had an effect exactly if the run differs from the same run without the fault.
///
/// This does not apply to clock faults, which count the reads of a wrong clock, or to a delay that a slower message ahead
/// on the same link hides.
#[test]
fn a_fault_had_an_effect_exactly_if_it_changed_the_run() {
    const WANTED: Wanted = Wanted {
        rates: &[2, 10],
        faults: &[
            ("crash", ""),
            ("pause", ""),
            ("partition", ""),
            ("loss", "share = '30%'"),
            ("latency", "delay = '200ms'"),
            ("slow-disk", "delay = '200ms'"),
            ("bus-outage", ""),
        ],
        fault_lengths: &["30ms", "300ms", "2s"],
    };
    check_partial_law(0..32, |number, folder| {
        let mut case = Mixed::generate(number, WANTED);
        case.action.clear();
        let result = &runs(folder, "with", &case.text(6), &["--keep", "none"])?[0];
        if !has_whole_trace(result) {
            return Ok(Coverage::Skipped);
        }
        let calm = case.without_fault();
        write(folder, "without.toml", calm.text(6));
        let has_changed =
            trace(folder, "with", FAULT_SECONDS) != trace(folder, "without", FAULT_SECONDS);
        let effect = result["faults"][0]["effect"].as_u64().unwrap();
        if has_changed != (effect > 0) {
            let (design, kind) = (case.design(), case.fault_kind);
            return Err(format!(
                "{design}: {kind} reports {effect}; changed the run: {has_changed}"
            ));
        }
        Ok(Coverage::Tested)
    });
}

/// A load without writes can answer a question about latency, on any design that serves reads.
#[test]
fn a_load_without_writes_is_not_unknown() {
    const WANTED: Wanted =
        Wanted { rates: &[40], faults: &[("latency", "delay = '5ms'")], fault_lengths: &["2s"] };
    check_partial_law(0..16, |number, folder| {
        let Some(case) = Mixed::generate(number, WANTED).with_only_reads() else {
            return Ok(Coverage::Skipped);
        };
        let result = &runs(folder, "case", &case.text(6), &["--keep", "none"])?[0];
        if result["verdict"] == "unknown" {
            return Err(format!("{}: {}", case.design(), result["doubts"]));
        }
        Ok(Coverage::Tested)
    });
}

/// An asynchronous primary that dies loses the writes of its replica lag: the lag times the rate of writes.
#[test]
fn a_failover_loses_the_writes_of_the_replica_lag() {
    check_law(0..4, |number, folder| {
        let lag_ms = 300 * (number % 4 + 1);
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'\nseed = {number}
            design = {{ name = 'failover', first_leader = 'db-1', report = '0s' }}
            workload = {{ name = 'append-set', rate = '100/s', arrivals = 'even', mix = {{ add = 1 }} }}
            phases = {{ faults = '8s', quiet = '2s' }}
            fault = [
                {{ kind = 'replica-lag', delay = '{lag_ms}ms', at = '1s', for = '4s' }},
                {{ kind = 'crash', target = 'db-1', at = '4s', for = '3s' }},
            ]
            slo = [{{ metric = 'lost-writes', at_most = 1000 }}]
            [variants.async_failover]
            expect = 'no-lost-writes'
            follows = [{{ code = 'linearizable', because = 'reads miss the lost writes' }}]"
        );
        let flags = ["--variant", "async_failover", "--keep", "none"];
        let result = &runs(folder, "case", &text, &flags)?[0];
        let lost = result["slos"][0]["measured"]["number"].as_u64().unwrap_or(0);
        // The primary sends its new entries every 50 ms.
        let expected = lag_ms / 10;
        if !(expected - 5..=expected + 10).contains(&lost) {
            return Err(format!("{lost} writes are lost with a lag of {lag_ms} ms"));
        }
        Ok(())
    });
}

/// The outage of a planned failover is no relapse from a fault that had ended before it.
#[test]
fn a_planned_failover_has_a_recovery_of_its_own() {
    check_law(0..4, |number, folder| {
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'\nseed = {number}
            design = {{ name = 'failover', first_leader = 'db-1' }}
            workload = {{ name = 'register', rate = '50/s' }}
            phases = {{ faults = '20s', quiet = '3s' }}
            fault = [{{ kind = 'crash', target = 'db-3', at = '2s', for = '2s' }}]
            action = [{{ kind = 'fail-over', to = 'db-2', at = '13s', optional = true }}]
            slo = [{{ metric = 'recovery', at_most = '5s' }}]"
        );
        let slo = &runs(folder, "case", &text, &["--keep", "none"])?[0]["slos"][0];
        if slo["met"] != true {
            return Err(format!("recovery: {}", slo["observed"]));
        }
        Ok(())
    });
}

#[test]
fn a_delay_of_zero_has_no_effect() {
    check_law(0..2, |number, folder| {
        let kind = ["latency", "slow-disk"][number as usize % 2];
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'
            design.name = 'single-writer'
            workload = {{ name = 'register', rate = '50/s' }}
            phases = {{ faults = '4s', quiet = '1s' }}
            fault = [{{ kind = '{kind}', target = {{ some = 'all' }}, delay = '0s', at = '1s', for = '2s' }}]"
        );
        let effect = &runs(folder, "case", &text, &["--keep", "none"])?[0]["faults"][0]["effect"];
        if effect != 0 {
            return Err(format!("{kind} reports an effect of {effect}"));
        }
        Ok(())
    });
}
