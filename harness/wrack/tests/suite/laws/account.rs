//! Green means tested: an input that asks for something which no run tests does not pass, whichever command runs it.

use std::path::Path;

use serde_json::Value;

use super::check_law;
use super::operated::Choices;
use crate::program::{Ran, run_in, write};

const SHOP: &str = "
    workload = { rate = '60/s', keys = 5, mix = { look = 3, buy = 1 } }
    phases = { faults = '4s', quiet = '3s' }
    service.api.timeout = '1s'
    service.api.idempotency_key = true
    service.api.endpoint.look.calls = [{ read = 'db' }]
    service.api.endpoint.buy = { calls = [{ write = 'db' }], promises.no-lost-writes = true }
    service.api.endpoint.refund.calls = ['bank']
    store.db.time = '2ms'
    external.bank = { time = '5ms', effects = true }
";
const BUSY_FAULT: &str = "[[fault]]\nkind = 'pause'\ntarget = 'db'\nat = '1s'\nfor = '500ms'\n";

fn wrack(folder: &Path, line: &str) -> Ran {
    run_in(folder, &Vec::from_iter(line.split(' ')))
}

/// The lines that ask for one more thing, with the kind and the outcome of its entry.
fn addition(number: u64) -> (String, &'static str, &'static str) {
    let choices = &mut Choices::new(number);
    let stop = choices.one_of(&["crash", "pause", "power-failure", "graceful-stop"]);
    let fault = |target: &str, lasts: &str| {
        format!("[[fault]]\nkind = '{stop}'\ntarget = {target}\nat = '2s'\nfor = '{lasts}'")
    };
    let slo = |keys: &str| format!("[[slo]]\nmetric = 'latency'\nquantile = 'p50'\n{keys}");
    match number % 6 {
        0 => (
            fault(if number == 0 { "'bank'" } else { "['api', 'bank']" }, "1s"),
            "fault",
            "not_tested",
        ),
        1 => (fault("'api'", choices.one_of(&["3s", "1m"])), "fault", "not_tested"),
        2 => (fault("'api'", "1s"), "fault", "held"),
        3 => (slo("at_most = '1ms'"), "slo", "broken"),
        4 => (slo("at_most = '1s'\nservice = 'bank'"), "slo", "not_tested"),
        _ => {
            let promise = choices.one_of(&["no-duplicate-effects", "no-missing-effects"]);
            let line = format!("service.api.endpoint.refund.promises.{promise} = true");
            (line, "promise", "not_tested")
        }
    }
}

/// The exit code that the manual gives for an account.
fn exit_code(account: &Value) -> i32 {
    let has = |outcome: &str| {
        let mut entries = account.as_array().unwrap().iter();
        entries.any(|entry| entry["outcome"] == outcome && entry["accepted_by"].is_null())
    };
    match () {
        () if has("broken") => 1,
        () if has("not_tested") => 2,
        () => 0,
    }
}

#[test]
fn every_command_exits_as_its_account_says() {
    check_law(0..12, |number, folder| {
        let (lines, kind, outcome) = addition(number);
        write(folder, "shop.toml", format!("{SHOP}{lines}\n{BUSY_FAULT}"));
        let wanted = match outcome {
            "held" => 0,
            "broken" => 1,
            _ => 2,
        };
        for line in [
            "run shop.toml --seeds 0..2 --keep none --format json",
            "sweep shop.toml --seeds 0..2 --out swept --format json",
            "merge swept --out merged --format json",
        ] {
            let ran = wrack(folder, line);
            let account = &ran.json()["groups"][0]["account"];
            let mut entries = account.as_array().unwrap().iter();
            let is_listed =
                entries.any(|entry| entry["kind"] == kind && entry["outcome"] == outcome);
            if ran.code != wanted || exit_code(account) != wanted || !is_listed {
                return Err(format!("expected a {kind} that is {outcome}: {ran}"));
            }
        }
        for line in ["gate shop.toml --seeds 0..2 --out live", "gate swept --out stored"] {
            let ran = wrack(folder, line);
            if ran.code != wanted {
                return Err(format!("expected {wanted}: {ran}"));
            }
        }
        let outcome = wrack::scenario(folder.join("shop.toml").display().to_string()).outcome();
        if outcome.is_ok() != (wanted == 0) {
            return Err(format!("the library disagrees: {outcome:?}"));
        }
        Ok(())
    });
}

#[test]
fn a_file_can_accept_a_fault_that_tests_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let idle = "[[fault]]\nkind = 'crash'\ntarget = 'bank'\nat = '1s'\nfor = '1s'\nmin_effect = 0";
    write(&folder, "shop.toml", format!("{SHOP}{idle}"));
    wrack(folder.path(), "run shop.toml").exits(0).prints("1 not tested: fault crash (min_effect");
}

#[test]
fn the_default_fault_phase_covers_a_long_fault() {
    let folder = tempfile::tempdir().unwrap();
    let text = "title = 't'\nstory = 's'\nhypothesis = 'h'
        design.name = 'outbox'
        workload = { name = 'append-set', rate = '3/s' }
        fault = [{ kind = 'bus-outage', at = '5s', for = '90s' }]
        slo = [{ metric = 'event-lag', at_most = '70s' }]";
    write(&folder, "broker.toml", text);
    wrack(folder.path(), "run broker.toml --keep none").exits(1).prints("MISSED: event-lag");
    let cut = wrack(folder.path(), "run broker.toml --keep none --set phases.faults=50s");
    cut.exits(2).prints("phases.faults");
}

/// The loss hits one in `share` of about a hundred messages.
#[test]
fn a_fault_that_misses_in_some_seeds_is_tested_unless_it_misses_in_most() {
    let folder = tempfile::tempdir().unwrap();
    for (share, code) in [("2%", 0), ("0.1%", 2)] {
        let loss = format!(
            "kind = 'loss'\ncall = 'api -> db'\nshare = '{share}'\nat = '1s'\nfor = '800ms'"
        );
        write(&folder, "shop.toml", format!("{SHOP}[[fault]]\n{loss}"));
        let ran = wrack(folder.path(), "run shop.toml --seeds 0..40 --keep none --format json");
        let runs = ran.exits(code).json()["runs"].as_array().unwrap().clone();
        assert!(runs.iter().any(|run| run["verdict"] == "unknown"), "no seed missed");
        assert!(runs.iter().any(|run| run["verdict"] == "valid"), "no seed hit");
        wrack(folder.path(), "gate shop.toml --seeds 0..40").exits(code);
    }
}

#[test]
fn gate_and_sweep_test_the_slos_and_the_promises_of_an_architecture_without_faults() {
    let folder = tempfile::tempdir().unwrap();
    let slow = format!("{SHOP}[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nat_most = '1ms'");
    let retries = "workload.rate = '30/s'
        phases = { faults = '10s', quiet = '10s' }
        service.api.calls = [{ call = 'bank', timeout = '100ms', attempts = 3 }]
        service.api.promises.no-duplicate-effects = true
        external.bank = { time = '20ms', effects = true }";
    write(&folder, "slow.toml", slow);
    write(&folder, "retries.toml", retries);
    for command in ["gate", "sweep"] {
        let slow =
            wrack(folder.path(), &format!("{command} slow.toml --seeds 0..2 --out {command}-1"));
        slow.exits(1).prints("FAIL slow: ");
        let line = format!("{command} retries.toml --seeds 0..12 --out {command}-2");
        wrack(folder.path(), &line).exits(1).prints("FAIL retries/random-faults: ");
    }
}

#[test]
fn tier_ci_the_gate_fails_a_store_over_however_long_it_waits() {
    for (failover_after, replication, code) in
        [("2s", "async", 1), ("1m", "async", 1), ("1m", "sync", 0)]
    {
        let folder = tempfile::tempdir().unwrap();
        let text = format!(
            "workload.rate = '20/s'
            service.api = {{ calls = [{{ write = 'db', timeout = '1s' }}], promises.no-lost-writes = true }}
            [store.db]
            replicas = 2
            send_lag = '500ms'
            replication = '{replication}'
            failover_after = '{failover_after}'"
        );
        write(&folder, "shop.toml", text);
        let gate = wrack(folder.path(), "gate shop.toml --seeds 0..2");
        gate.exits(code).prints(if code == 0 { "3 passed" } else { "FAIL shop/failover-of-db" });
    }
}

#[test]
fn a_clock_that_an_architecture_ignores_is_not_tested() {
    let folder = tempfile::tempdir().unwrap();
    for (option, code) in [("", 2), ("min_effect = 0", 0)] {
        let step =
            "[[fault]]\nkind = 'clock-step'\ntarget = 'db'\noffset = '20s'\nat = '1s'\nfor = '1s'";
        write(&folder, "shop.toml", format!("{SHOP}{step}\n{option}"));
        let ran = wrack(folder.path(), "run shop.toml --keep none");
        assert_eq!(ran.exits(code).out.contains("never read the wall clock"), code == 2, "{ran}");
    }
}

#[test]
fn a_shared_slo_follows_its_own_fault() {
    let folder = tempfile::tempdir().unwrap();
    let slow = |target: &str, delay: &str, at: &str| {
        format!(
            "[[fault]]\nkind = 'slow-worker'\ntarget = '{target}'\ndelay = '{delay}'\nat = '{at}'\nfor = '1s'\n"
        )
    };
    let slo =
        "[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nduring = 'fault.0'\nat_most = '100ms'";
    write(&folder, "shop.toml", format!("{SHOP}{}{slo}", slow("db", "200ms", "0s")));
    write(
        &folder,
        "more.toml",
        format!("architecture = 'shop.toml'\n{}", slow("api", "1ms", "2500ms")),
    );
    wrack(folder.path(), "run more.toml --keep none --set workload.rate=200/s")
        .exits(1)
        .prints("during fault.1");
}

#[test]
fn a_staleness_bound_needs_every_writer_and_a_load_that_can_exceed_it() {
    let folder = tempfile::tempdir().unwrap();
    let text = "workload = { rate = '60/s', keys = 5, mix = { look = 3, buy = 1 } }
        phases = { faults = '4s', quiet = '3s' }
        service.api.endpoint.look.calls = [{ read = 'db', cache = 'redis' }]
        service.api.endpoint.look.promises.bounded-staleness = '30s'
        service.api.endpoint.buy.calls = [{ write = 'db' }]
        service.api.endpoint.refund.calls = [{ write = 'db' }]
        cache.redis.ttl = '1s'
        store.db.time = '2ms'";
    write(&folder, "shop.toml", text);
    let run = |more: &str| wrack(folder.path(), &format!("run shop.toml --keep none{more}"));
    run("").exits(2).prints("`refund`");
    run(" --set workload.mix.refund=0").exits(0);
    run(" --set workload.mix.refund=0 --set cache.redis.ttl=60s").exits(2).prints("phases.quiet");
}

/// Lost invalidations leave entries stale for their whole `ttl`, so only the `ttl` may decide whether the bound can pass.
#[test]
fn tier_ci_the_end_of_the_load_never_makes_a_staleness_bound_pass() {
    let folder = tempfile::tempdir().unwrap();
    for (at, quiet, bound) in [(1, 2, 12), (9, 2, 6), (9, 4, 6), (9, 8, 6), (16, 3, 12), (9, 4, 60)]
    {
        for (ttl, codes) in [("1h", &[1, 2][..]), ("1500ms", &[0])] {
            let text = format!(
                "workload = {{ rate = '60/s', keys = 100, mix = {{ look = 9, buy = 1 }} }}
                phases = {{ faults = '{}s', quiet = '{quiet}s' }}
                minimum.reads = 1
                service.api.endpoint.look.calls = [{{ read = 'db', cache = 'redis' }}]
                service.api.endpoint.look.promises.bounded-staleness = '{bound}s'
                service.api.endpoint.buy.calls = [{{ write = 'db' }}, {{ invalidate = 'redis' }}]
                cache.redis.ttl = '{ttl}'
                store.db.time = '2ms'
                fault = [{{ kind = 'lost-invalidation', share = '100%', at = '{at}s', for = '2s' }}]",
                at + 2
            );
            write(&folder, "shop.toml", &text);
            let ran = wrack(folder.path(), "run shop.toml --keep none");
            assert!(codes.contains(&ran.code), "{text}\n{ran}");
        }
    }
}

#[test]
fn a_promise_about_all_effects_needs_to_know_whether_a_dependency_has_any() {
    let folder = tempfile::tempdir().unwrap();
    let text = "workload.rate = '60/s'
        phases = { faults = '2s', quiet = '2s' }
        service.api = { calls = ['bank', { write = 'db' }], promises.no-duplicate-effects = true }
        external.bank.time = '5ms'
        store.db.time = '2ms'";
    write(&folder, "shop.toml", text);
    let run = |more: &str| wrack(folder.path(), &format!("run shop.toml --keep none{more}"));
    run("").exits(2).prints("`external.bank.effects`");
    run(" --set external.bank.effects=false").exits(0);
    run(" --set external.bank.effects=true").exits(0);
}
