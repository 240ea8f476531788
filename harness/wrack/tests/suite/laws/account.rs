//! Green means tested: an input that asks for something which no run tests does not pass, whichever command runs it.

use std::path::Path;

use serde_json::Value;

use super::check_law;
use super::operated::Choices;
use crate::program::{Ran, run_in, write};

wrack_cases::tests!("account.cases");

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

/// Lost invalidations leave entries stale for their whole `ttl`, so only the `ttl` may decide whether the bound can pass.
#[test]
#[ignore = "slow"]
fn the_end_of_the_load_never_makes_a_staleness_bound_pass() {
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
