//! Laws about generated architectures.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;
use wrack_history::duration::SECOND;
use wrack_history::{History, codec};

use super::check_law;
use super::generated_architecture::{Generated, WORKERS};
use super::model::{history_path, range, runs};
use crate::program::read_json;

const LOAD_SECONDS: u64 = 8;
const PHASES: &str = "[phases]\nfaults = '5s'\nquiet = '3s'\n";
const KEEP: [&str; 2] = ["--keep", "all"];

fn history(folder: &Path, result: &Value) -> History {
    let file = std::fs::File::open(history_path(folder, result)).unwrap();
    codec::read(std::io::BufReader::new(file)).unwrap().history
}

/// A fault on one of the parts that every write passes.
fn fault(case: &Generated, number: u64) -> String {
    const KINDS: [&str; 5] = [
        "kind = 'crash'",
        "kind = 'crash'\nkills = 'process'",
        "kind = 'pause'",
        "kind = 'slow-worker'\ndelay = '300ms'",
        "kind = 'downstream-failure'\nshare = '50%'",
    ];
    let kind = KINDS[number as usize % KINDS.len()];
    let part = case.path[number as usize % case.path.len()];
    format!("{PHASES}[[fault]]\n{kind}\ntarget = '{part}'\nat = '2s'\nfor = '2s'\n")
}

/// An architecture whose retries all have idempotency keys keeps its promises under random faults, and most runs say so.
#[test]
fn a_correct_architecture_raises_no_false_alarm() {
    check_law(0..16, |number, folder| {
        let search = "[swarm]\nabsent = '70%'\n[phases]\nfaults = '6s'\nquiet = '14s'";
        let text = Generated::new(number).text(4, search);
        let results = runs(folder, "case", &text, &["--seeds", "0..5", "--keep", "none"])?;
        if let Some(result) = results.iter().find(|result| result["verdict"] == "invalid") {
            return Err(format!("seed {} is invalid", result["seed"]));
        }
        let unknown =
            Vec::from_iter(results.iter().filter(|result| result["verdict"] == "unknown"));
        if unknown.len() > 2 {
            return Err(format!("{} runs are unknown: {}", unknown.len(), unknown[0]["doubts"]));
        }
        Ok(())
    });
}

/// A guarantee cannot have examined more operations or keys than a run has, unless it says which parts its counts add up.
#[test]
fn counts_that_exceed_the_run_are_labelled_as_sums() {
    check_law(0..12, |number, folder| {
        // With an indexer, every write has effects at two parts or more.
        let text = Generated::such_that(number, |case| case.has("indexer", "")).text(4, PHASES);
        let result = &runs(folder, "case", &text, &KEEP)?[0];
        let operations = history(folder, result).operations;
        let writes = operations.iter().filter(|operation| operation.function == "put").count();
        let keys = BTreeSet::from_iter(operations.iter().map(|operation| &operation.key));
        let stored = read_json(history_path(folder, result).with_file_name("result.json"));
        for judgement in stored["judgements"].as_array().unwrap() {
            let places = judgement["summed_over"].as_array().map_or(1, Vec::len);
            let is_about_effects = judgement["code"] == "DUP" || judgement["code"] == "MISS";
            let relevant = if is_about_effects { writes } else { operations.len() };
            for (what, count) in [("operations", relevant), ("keys", keys.len())] {
                if judgement["examined"][what].as_u64() > Some((places * count) as u64) {
                    return Err(format!("the run has only {count} {what}: {judgement}"));
                }
            }
        }
        Ok(())
    });
}

/// Without its idempotency keys, an architecture whose users retry repeats the payments of a slow provider.
#[test]
fn a_retry_without_a_key_is_found() {
    check_law(0..12, |number, folder| {
        let case = Generated::such_that(number, |case| {
            case.path.contains(&"payments") && case.has("api", "no-duplicate-effects")
        });
        let slow = "[[fault]]\nkind = 'slow-worker'\ntarget = 'payments'\ndelay = '3s'\nat = '2s'\nfor = '1s'";
        let text =
            case.text(4, &format!("{PHASES}{slow}")).replace("[client]", "[client]\nattempts = 3");
        for (name, text, is_expected) in [
            ("with", text.clone(), false),
            ("without", text.replace("key = true", "key = false"), true),
        ] {
            let result = &runs(folder, name, &text, &KEEP)?[0];
            let stored = read_json(history_path(folder, result).with_file_name("result.json"));
            let mut judgements = stored["judgements"].as_array().unwrap().iter();
            if judgements.any(|one| one["code"] == "DUP" && one["verdict"] == "invalid")
                != is_expected
            {
                return Err(format!("wrong verdict {name} keys"));
            }
        }
        Ok(())
    });
}

#[test]
fn request_metrics_do_not_depend_on_the_number_of_clients() {
    check_law(0..8, |number, folder| {
        let case = Generated::new(number);
        let slos = "[[slo]]\nmetric = 'availability'\nat_least = '1%'\n[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nat_most = '9s'";
        let more = fault(&case, number) + slos;
        let flags = ["--seeds", "0..4", "--keep", "none"];
        let with_few = runs(folder, "few", &case.text(6, &more), &flags)?;
        let with_many = runs(folder, "many", &case.text(120, &more), &flags)?;
        for (slo, margin) in [20_000.0, 1e6].into_iter().enumerate() {
            let (one, other) =
                range(&with_few, slo).zip(range(&with_many, slo)).ok_or("not measured")?;
            let gap = one.0.max(other.0) - one.1.min(other.1);
            if gap > margin + (one.1 - one.0).max(other.1 - other.0) {
                return Err(format!("SLO {slo}: {one:?} with 6 clients, {other:?} with 120"));
            }
        }
        Ok(())
    });
}

/// A fault neither holds users back nor leaves a request without an end. It has an effect, and the history shows one.
#[test]
fn every_request_is_sent_and_ends_within_its_timeout() {
    check_law(0..16, |number, folder| {
        let case = Generated::new(number);
        let calm = &runs(folder, "calm", &case.text(6, PHASES), &KEEP)?[0];
        let result = &runs(folder, "case", &case.text(6, &fault(&case, number)), &KEEP)?[0];
        let (calm, faulty) = (history(folder, calm), history(folder, result));
        let starts = |history: &History| {
            let starts = history.operations.iter().map(|one| one.invoke.ns);
            Vec::from_iter(starts.filter(|ns| *ns < LOAD_SECONDS * SECOND))
        };
        let offered = case.rate * LOAD_SECONDS;
        if starts(&calm) != starts(&faulty)
            || (starts(&calm).len() as u64).abs_diff(offered) > 5 * offered.isqrt()
        {
            return Err(format!("{} of about {offered} requests were sent", starts(&faulty).len()));
        }
        let mut requests = faulty.operations.iter().filter(|one| one.function != "read");
        if let Some(late) = requests.find(|one| one.complete.ns - one.invoke.ns > 2 * SECOND) {
            return Err(format!("request {} outlasted its timeout", late.id));
        }
        if result["faults"][0]["effect"] == 0 || calm.operations == faulty.operations {
            return Err("the fault had no effect".into());
        }
        Ok(())
    });
}

/// Little's law: a worker is held until its request is answered, so the workers of the first service are busy for as long
/// as its users wait.
#[test]
fn workers_are_busy_while_their_requests_wait() {
    check_law(0..16, |number, folder| {
        let case = Generated::such_that(number, |case| !case.path.contains(&"lb"));
        let text = case.text(6, &format!("{PHASES}[network]\nclient_latency = '0s'"));
        let result = &runs(folder, "case", &text, &KEEP)?[0];
        let stored = read_json(history_path(folder, result).with_file_name("result.json"));
        let is_of_api = |usage: &&Value| {
            stored["nodes"][usage["node"].as_u64().unwrap() as usize]
                .as_str()
                .unwrap()
                .starts_with("api")
        };
        let nodes = stored["typed"]["usage"]["nodes"].as_array().ok_or("no usage")?;
        let mean_ns: u64 = nodes
            .iter()
            .filter(is_of_api)
            .map(|usage| usage["total"]["busy_ns"].as_u64().unwrap())
            .sum();
        let busy_ns = mean_ns * WORKERS;
        let history = history(folder, result);
        let requests = history.operations.iter().filter(|one| one.function != "read");
        let waited_ns: u64 =
            requests.map(|one| one.complete.ns.min(LOAD_SECONDS * SECOND) - one.invoke.ns).sum();
        if busy_ns.abs_diff(waited_ns) > waited_ns / 100 {
            return Err(format!(
                "workers were busy for {busy_ns} ns, and users waited for {waited_ns} ns"
            ));
        }
        Ok(())
    });
}

#[test]
fn the_order_of_sections_does_not_change_a_run() {
    check_law(0..8, |number, folder| {
        let mut case = Generated::new(number);
        let more = fault(&case, number);
        let first = &runs(folder, "first", &case.text(6, &more), &KEEP)?[0];
        case.sections.reverse();
        let second = &runs(folder, "second", &case.text(6, &more), &KEEP)?[0];
        if history(folder, first) != history(folder, second) {
            return Err("the histories differ".into());
        }
        Ok(())
    });
}

/// A replica is behind by its `lag` from the first request on, and a switchover loses nothing whatever that lag is.
#[test]
fn a_replica_lags_as_stated_and_a_switchover_loses_nothing() {
    check_law(0..4, |number, folder| {
        let lag_ms = 100 + 700 * (number % 4);
        let text = format!(
            "seed = {number}
            workload = {{ rate = '80/s', keys = 2, mix = {{ get = 1, put = 1 }} }}
            phases = {{ faults = '8s', quiet = '4s' }}
            store.db = {{ replicas = 1, lag = '{lag_ms}ms' }}
            action = [{{ kind = 'fail-over', to = 'db-2', at = '7s' }}]
            slo = [{{ metric = 'staleness', endpoint = 'get', quantile = 'p100', during = '0s..7s', at_most = '9s' }}]
            [service.api.endpoint]
            get.calls = [{{ read = 'db', from = 'replica' }}]
            put = {{ calls = [{{ write = 'db', idempotency_key = true }}], promises.no-lost-writes = true }}"
        );
        let result = &runs(folder, "case", &text, &["--keep", "none"])?[0];
        let staleness_ms =
            result["slos"][0]["measured"]["number"].as_u64().unwrap_or(0) / 1_000_000;
        if result["verdict"] != "valid" || staleness_ms.abs_diff(lag_ms) > 40 {
            return Err(format!(
                "{}, and {staleness_ms} ms stale with a lag of {lag_ms} ms",
                result["verdict"]
            ));
        }
        Ok(())
    });
}
