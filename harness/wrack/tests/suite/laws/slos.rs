//! Laws about SLOs: none is ignored in silence, and each one counts as it is written.

use std::path::Path;

use serde_json::Value;
use wrack_sim::chance::{Purpose, Stream};

use super::check_law;
use crate::program::{BLIND, Ran, TWO_SERVICES, read_json, run_in, write, write_scenario};

/// The commands that judge many seeds. `merge` joins two shards, and the last gate judges what it has merged.
const COMMANDS: [&str; 5] = ["run", "sweep", "merge", "gate", "gate of shards"];

const EXPECT_LOSS: &str = "[variants.async_failover]\nexpect = 'no-lost-writes'\n\
                           follows = [{ code = 'linearizable', because = 'writes are lost' }]\n";

fn stream(number: u64) -> Stream {
    Stream::new(number, Purpose::Swarm, 115, 0)
}

fn wrack(folder: &Path, line: &str) -> Ran {
    run_in(folder, &Vec::from_iter(line.split_whitespace()))
}

fn require(holds: bool, why: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(why()) }
}

/// The output on one line, however the terminal has wrapped it.
fn words(ran: &Ran) -> String {
    Vec::from_iter(ran.out.split_whitespace()).join(" ")
}

/// Runs every variant of `s.toml` with each of [`COMMANDS`].
fn with_every_command(folder: &Path, seeds: u64) -> Vec<(&'static str, Ran)> {
    write(folder, "policy.toml", "[minimum]\nseeds = 1\nok_operations = 1\n");
    let common = format!("s.toml --seeds 0..{seeds} --jobs 1");
    for shard in 1..=2 {
        wrack(
            folder,
            &format!("sweep {common} --variant all --shard {shard}/2 --out shard-{shard}"),
        );
    }
    let lines = [
        format!("run {common} --variant all --keep none -v"),
        format!("sweep {common} --variant all --out whole"),
        "merge shard-1 shard-2 --out merged".into(),
        format!("gate {common} --policy policy.toml --out live"),
        "gate merged --policy policy.toml --out stored".into(),
    ];
    COMMANDS.into_iter().zip(lines.map(|line| wrack(folder, &line))).collect()
}

/// The primary of an asynchronously replicated database is lost, and on-call promotes a distant replica a second later.
fn lost_primary(stream: &mut Stream) -> String {
    let latency_ms = stream.between(60, 120);
    let rate = stream.between(50, 70);
    format!(
        "variant = 'async_failover'\n\
         design = {{ name = 'failover', first_leader = 'db-1', report = '0s', patience = '60s' }}\n\
         regions.us = {{ nodes = ['db-1'], clients = 3 }}\nregions.eu.nodes = ['db-2', 'db-3', 'monitor']\n\
         route = [{{ between = 'us', and = 'eu', latency = '{latency_ms}ms' }}]\n\
         workload = {{ name = 'append-set', rate = '{rate}/s', keys = 20, mix = {{ add = 1 }} }}\n\
         fault = [{{ kind = 'crash', target = 'us', at = '2s' }}]\n\
         action = [{{ kind = 'fail-over', to = 'db-2', at = '3s' }}]\n\
         phases = {{ faults = '4s', quiet = '3s', stays_down = ['db-1'] }}\n"
    )
}

fn slo(metric: &str, limit: &str) -> String {
    format!("[[slo]]\nmetric = '{metric}'\n{limit}\n")
}

/// The result of the only run of `s.toml`.
fn first_result(folder: &Path) -> (Ran, Value) {
    let ran = wrack(folder, "run s.toml --seed 0 --jobs 1 --format json --keep all --out single");
    let stored = ran.json()["runs"][0]["report"].as_str().unwrap().to_owned();
    let result = read_json(folder.join("single").join(stored).with_file_name("result.json"));
    (ran, result)
}

/// An SLO that is missed or cannot be judged decides the exit code, unless the output says why it does not. Every command
/// names it, and all commands agree. `run`, `sweep` and `merge` also name the SLOs that are met.
///
/// It does not apply to comparisons, in which one configuration that meets all SLOs is enough.
#[test]
fn no_slo_is_ignored_in_silence() {
    const VALID: &str = "[variants.reference]\nexpect = \"valid\"\n";
    check_law(0..6, |number, folder| {
        let stream = &mut stream(number);
        let alone = TWO_SERVICES.replace(VALID, "") + BLIND;
        let (text, is_exempt) = match number % 6 {
            0 => (TWO_SERVICES.to_owned(), false),
            1 => (TWO_SERVICES.to_owned() + BLIND, true),
            2 => (format!("variant = 'blind_rmw'\n{TWO_SERVICES}{BLIND}"), false),
            3 => (alone, false),
            4 => (
                alone + "misses = ['throughput']\n" + &slo("throughput", "at_least = '9999/s'"),
                false,
            ),
            _ => (format!("{TWO_SERVICES}[budget]\nevents = 1000\n"), false),
        };
        let is_stopped = number % 6 == 5;
        let outcomes = [
            ("latency", "at_most = '1us'", 1),
            ("service-time", "at_most = '1us'", 1),
            ("recovery", "at_most = '1s'", 2),
            ("availability", "at_least = '10%'", 0),
        ];
        let (metric, limit, code) = *stream.pick(&outcomes).unwrap();
        let code = if is_stopped { 2 } else { code };
        let rate = format!("{}/s", stream.between(120, 160));
        write(folder, "s.toml", text.replace("200/s", &rate) + &slo(metric, limit));
        for (command, ran) in with_every_command(folder, 2) {
            let output = words(&ran);
            require(ran.code == code, || format!("{command} should exit with {code}: {ran}"))?;
            let may_omit_it = code == 0 && command.starts_with("gate");
            require(may_omit_it || output.contains(metric), || {
                format!("{command} omits {metric}: {ran}")
            })?;
            require(output.contains("not judged, as") == is_exempt, || {
                format!("{command} should say so exactly if it skips SLOs: {ran}")
            })?;
        }
        Ok(())
    });
}

/// A variant that may lose writes passes exactly if it loses no more than its SLO allows, and fails over in time. If the
/// loss is not declared, the output says what to write.
///
/// It does not apply to a limit of 0 in a scenario with alternatives. That reproduces an incident, and its SLOs only warn.
#[test]
#[ignore = "slow"]
fn an_accepted_loss_is_judged_by_its_slos() {
    check_law(0..3, |number, folder| {
        let stream = &mut stream(number);
        let base = lost_primary(stream);
        let with_limits = |expectation: &str, lost: u64, time: &str| {
            let slos = slo("lost-writes", &format!("at_most = {lost}"))
                + &slo("failover-time", &format!("at_most = '{time}'"));
            write_scenario(folder, "s.toml", &format!("{base}{expectation}{slos}"));
            wrack(folder, "run s.toml --seed 0 --jobs 1 --keep none")
        };
        let undeclared = with_limits("", 1_000, "3s");
        let is_told = words(&undeclared).contains("set `expect = \"no-lost-writes\"`");
        require(undeclared.code == 1 && is_told, || format!("no remedy: {undeclared}"))?;
        with_limits(EXPECT_LOSS, 1_000, "3s");
        let lost = first_result(folder).1["slos"][0]["measured"]["number"].as_u64().unwrap();
        let mut limits = vec![(lost.max(1), "3s", 0), (lost.max(1), "500ms", 1)];
        limits.extend(lost.checked_sub(1).map(|fewer| (fewer * (number % 2), "3s", 1)));
        for (limit, time, code) in limits {
            let ran = with_limits(EXPECT_LOSS, limit, time);
            require(ran.code == code, || format!("{lost} lost, limits {limit} and {time}: {ran}"))?;
        }
        with_limits(EXPECT_LOSS, lost.max(1), "3s");
        let ran = wrack(folder, "sweep s.toml --seeds 0..1 --jobs 1 --set slo.1.at_most=500ms,3s");
        require(ran.code == 0, || format!("one configuration meets all SLOs: {ran}"))?;
        Ok(())
    });
}

/// A run that meets its SLO for the time to recover does not violate the default liveness bound.
///
/// It does not apply to a bound that the scenario states: that is a requirement of its own.
#[test]
fn a_recovery_slo_extends_the_liveness_bound() {
    check_law(0..3, |number, folder| {
        let stream = &mut stream(number);
        let limit = format!("at_most = '{}s'", stream.between(20, 40));
        let text = slow_recovery(stream) + &slo("recovery", &limit);
        let liveness = |text: &str| {
            write_scenario(folder, "s.toml", text);
            let (ran, result) = first_result(folder);
            let judgements = result["judgements"].as_array().unwrap();
            let liveness = judgements.iter().find(|one| one["code"] == "LIVE").unwrap();
            (liveness["verdict"].clone(), result["slos"][0]["met"] == true, ran)
        };
        let (verdict, is_met, ran) = liveness(&text);
        require(is_met && verdict == "valid", || format!("liveness is {verdict}: {ran}"))?;
        let (verdict, _, ran) =
            liveness(&(text + "[[guarantee]]\ncode = 'liveness'\nwithin = '5s'\n"));
        require(verdict == "invalid", || format!("the stated bound was extended: {ran}"))
    });
}

/// A backend with little headroom, which needs 10 to 16 s to work off the requests that arrived during its pause.
fn slow_recovery(stream: &mut Stream) -> String {
    let pause_ms = stream.between(4_000, 5_500);
    format!(
        "design = {{ name = 'retries', gateways = 1, attempts = 1, work = '1ms' }}\n\
         capacity = [{{ target = 'backend', service_time = '40ms' }}]\n\
         workload = {{ name = 'register', keys = 5, rate = '20/s' }}\n\
         client = {{ timeout = '500ms', attempts = 1 }}\n\
         fault = [{{ kind = 'pause', target = 'backend', at = '3s', for = '{pause_ms}ms' }}]\n\
         phases = {{ faults = '9s', quiet = '26s' }}\n"
    )
}

/// The probability of at least this many successes, if each seed is a success at this rate.
fn chance_of_at_least(successes: u64, seeds: u64, rate: f64) -> f64 {
    match (successes, seeds) {
        (0, _) => 1.0,
        (_, 0) => 0.0,
        _ => {
            rate * chance_of_at_least(successes - 1, seeds - 1, rate)
                + (1.0 - rate) * chance_of_at_least(successes, seeds - 1, rate)
        }
    }
}

/// An SLO with a `share` passes or fails only if chance cannot explain the seeds that met it, and is unknown otherwise.
/// All commands and comparisons agree, and show the confidence interval.
///
/// It does not apply to guided sweeps and fixed seeds, which are no random sample.
#[test]
fn a_share_of_seeds_is_decided_by_the_binomial_test() {
    const SEEDS: u64 = 8;
    check_law(0..3, |number, folder| {
        let stream = &mut stream(number);
        let base =
            TWO_SERVICES.replace("200/s", "70/s") + "[minimum]\nreads = 0\noverlapping_pairs = 0\n";
        write(folder, "s.toml", base.clone() + &slo("latency", "at_most = '1s'"));
        wrack(folder, &format!("sweep s.toml --seeds 0..{SEEDS} --jobs 1 --out measured"));
        let records = std::fs::read_to_string(folder.join("measured/runs.jsonl")).unwrap();
        let mut latencies = Vec::from_iter(records.lines().map(|line| {
            let record: Value = serde_json::from_str(line).unwrap();
            record["slos"][0]["measured"]["number"].as_u64().unwrap()
        }));
        latencies.sort_unstable();
        let (rank, percent) = match number % 3 {
            0 => (stream.between(6, 7), stream.between(20, 45)),
            1 => (stream.between(0, 3), stream.between(70, 99)),
            _ => (stream.between(3, 7), stream.between(50, 90)),
        };
        let limit_ns = latencies[rank as usize];
        let met = latencies.iter().filter(|ns| **ns <= limit_ns).count() as u64;
        let rate = percent as f64 / 100.0;
        let code = if chance_of_at_least(met, SEEDS, rate) <= 0.025 {
            0
        } else if chance_of_at_least(SEEDS - met, SEEDS, 1.0 - rate) <= 0.025 {
            1
        } else {
            2
        };
        let limit = format!("at_most = '{limit_ns}ns'\nshare = '{percent}%'");
        write(folder, "s.toml", base + &slo("latency", &limit));
        for (command, ran) in with_every_command(folder, SEEDS) {
            let output = words(&ran);
            let says_enough = output.contains("95% confidence interval")
                && output.contains("a pass needs at least") == (code == 2);
            require(ran.code == code && says_enough, || {
                format!(
                    "{met} of {SEEDS} for {percent}%, so {command} should exit with {code}: {ran}"
                )
            })?;
        }
        // Without faults, no client retries, so both configurations have the same runs.
        let compare = format!("sweep s.toml --seeds 0..{SEEDS} --jobs 1 --set client.attempts=3,4");
        let ran = wrack(folder, &compare);
        require(ran.code == code, || format!("the comparison should exit with {code}: {ran}"))
    });
}

/// A scenario that only asks about SLOs gets an answer however few operations overlap, and the output admits that
/// consistency was barely tested.
///
/// It does not apply if the scenario lists a guarantee or states the minimum: the result is then unknown.
#[test]
fn a_latency_question_needs_no_overlapping_operations() {
    check_law(0..4, |number, folder| {
        let stream = &mut stream(number);
        let designs = ["single-writer", "raft", "failover", "quorum"];
        let design = designs[number as usize % designs.len()];
        let (rate, keys) = (stream.between(40, 60), stream.between(150, 300));
        let base = format!(
            "design.name = '{design}'\nphases = {{ faults = '2s', quiet = '2s' }}\n\
             workload = {{ name = 'register', rate = '{rate}/s', keys = {keys} }}\n{}",
            slo("latency", "quantile = 'p50'\nat_most = '1s'")
        );
        write_scenario(folder, "s.toml", &base);
        for (command, ran) in with_every_command(folder, 2) {
            let admits_it = words(&ran).contains("consistency was barely tested");
            require(ran.code == 0 && admits_it, || format!("{command}: {ran}"))?;
        }
        for question in
            ["[[guarantee]]\ncode = 'linearizable'\n", "[minimum]\noverlapping_pairs = 10\n"]
        {
            write_scenario(folder, "s.toml", &format!("{base}{question}"));
            let ran = wrack(folder, "run s.toml --jobs 1 --keep none");
            require(ran.code == 2, || format!("with {question}: {ran}"))?;
        }
        Ok(())
    });
}
