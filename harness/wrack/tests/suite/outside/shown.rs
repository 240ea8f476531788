//! What the terminal, the report and the exports show of runs whose true figures are known.

use std::collections::BTreeMap;

use super::{PHASES, assert_none, errors, fault, measure, of};
use crate::program::{run_in, write_scenario};

/// Runs one scenario with these sections as a user would. Returns the exit code, the output, and the folder of the result.
fn shown(sections: &str) -> (i32, String, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(&folder, "case.toml", sections);
    let ran = run_in(&folder, &["run", "./case.toml", "-v"]);
    (ran.code, ran.out, folder)
}

const RESULT: &str = "wrack-out/case/reference/0";
const AVAILABLE: &str = "[[slo]]\nmetric = 'availability'\nat_least = '90%'\n";

fn raft(workload: &str, rest: &str) -> String {
    of("'raft'\nnodes = 3", "reference", &format!("'register'\n{workload}"), PHASES) + rest
}

/// The number behind the first occurrence of some words.
#[track_caller]
fn behind(text: &str, words: &str) -> f64 {
    let (_, rest) = text.split_once(words).unwrap_or_else(|| panic!("no `{words}` in {text}"));
    let end = rest.find(|letter: char| !letter.is_ascii_digit() && letter != '.').unwrap();
    rest[..end].parse().unwrap()
}

#[test]
fn terminal_report_and_exports_have_the_same_figures() {
    let lost = fault("loss", "messages = 'requests'\nshare = '100%'");
    let (code, out, folder) =
        shown(&raft("arrivals = 'even'", &format!("{lost}{AVAILABLE}[alert]\nobjective = '90%'")));
    let (share, recovery) = (behind(&out, "at least 90%: "), behind(&out, "recovery      "));
    assert!(code == 1 && (60.0..=66.0).contains(&share) && recovery < 700.0, "{out}");
    assert!(out.contains(" ms after the fault ended"), "{out}");
    assert_eq!(behind(&out, "observed recovery "), recovery);
    assert!((behind(&out, "(objective 90%): ") - (100.0 - share) * 10.0).abs() <= 1.5, "{out}");
    let page = std::fs::read_to_string(folder.path().join(RESULT).join("report.html")).unwrap();
    assert!((behind(&page, "Unsuccessful requests</dt><dd><b>") + share - 100.0).abs() < 0.11);
    let told = out.lines().find_map(|line| line.strip_prefix("  recovery      ")).unwrap();
    assert!(told.contains("after the fault ended at 8.000 s") && page.contains(told), "{told}");
    let exported = run_in(&folder, &["export", "openmetrics", RESULT]);
    let total = |served: &str| -> f64 {
        let of = exported
            .out
            .lines()
            .filter(|line| line.starts_with("wrack_operations_due") && line.contains(served));
        let last = BTreeMap::from_iter(of.filter_map(|line| line.split_once(' ')));
        last.values().map(|sample| behind(sample, "")).sum()
    };
    let [served, all] = ["served=\"true\"", "served="].map(total);
    assert!((100.0 * served / all - share).abs() < 0.051, "{served} of {all}");
}

#[test]
fn surges_and_the_clocks_of_clients_move_the_times_at_which_operations_are_due() {
    let cases = [
        ("load-surge", "multiplier = 3"),
        ("drift", "target = { some = 'clients' }\nppm = -300000"),
        ("drift", "target = 'client-2'\nppm = 400000"),
        ("pause", "target = 'client-2'\nclock = 'stops'"),
    ];
    let names = (0..).map(|place| format!("case-{place}"));
    let all =
        measure(names.zip(cases.map(|(kind, keys)| raft("rate = '20/s'", &fault(kind, keys)))));
    let truths = [("availability", 100.0..=100.0), ("latency", 0.005..=0.5)];
    assert_none(all.iter().flat_map(|(name, figures)| errors(name, figures, &truths)));
    // Of 14 + 2 × 6 seconds' worth of operations, those of the first five seconds of the surge fail, and some later cas.
    let frozen = fault("load-surge", "multiplier = 3")
        + &fault("loss", "messages = 'requests'\nshare = '100%'");
    let all = measure([("surge".into(), raft("clients = 20\nrate = '20/s'", &frozen))]);
    assert_none(errors("surge", &all["surge"], &[("availability", 37.0..=45.0)]));
}

#[test]
fn an_outage_that_lasts_to_the_end_meets_no_objective() {
    let slos = format!("{AVAILABLE}[[slo]]\nmetric = 'latency'\nat_most = '100ms'\n");
    let frozen = "[[fault]]\nkind = 'pause'\ntarget = { some = 'all' }\nat = '5s'\nfor = '5s'\n";
    let phases =
        "[client]\ntimeout = '3s'\nattempts = 1\n[phases]\nfaults = '10s'\nquiet = '1ms'\n";
    let (_, out, _) = shown(
        &(of(
            "'single-writer'\nlease = '30s'",
            "reference",
            "'register'\narrivals = 'even'",
            phases,
        ) + frozen
            + &slos),
    );
    // What is due from 5 s to 7 s fails, and the rest is answered after the end of the load.
    assert!((77.0..=81.0).contains(&behind(&out, "at least 90%: ")), "{out}");
    assert!(out.contains("MISSED  availability") && out.contains("MISSED  latency"), "{out}");
}

#[test]
fn a_closed_pace_tells_the_time_without_service() {
    let frozen = fault("pause", "target = { some = 'all' }");
    let sliced = format!("{AVAILABLE}slice = '1s'\n");
    let (_, out, _) =
        shown(&raft("pace = 'closed'", &format!("{frozen}{sliced}[client]\ntimeout = '9s'")));
    assert!(out.contains("hide outages"), "{out}");
    assert!((41.0..=46.0).contains(&behind(&out, "closed pace, ")), "six of 14 seconds: {out}");
    assert!((57.0..=65.0).contains(&behind(&out, "at least 90%: ")), "{out}");
}

#[test]
fn a_cap_on_sessions_that_is_reached_leaves_the_objective_unknown() {
    // One client starts an operation every 20 ms, and each takes a little more than 100 ms.
    let with = |cap: &str| {
        shown(&raft(
            &format!("clients = 1\n{cap}"),
            &format!("[network]\nclient_latency = '50ms'\n{AVAILABLE}"),
        ))
    };
    for cap in ["sessions = 1", "sessions = 4"] {
        let (code, out, _) = with(cap);
        assert!(
            code == 2 && out.contains("unknown availability") && out.contains("raise `sessions`"),
            "{out}"
        );
    }
    let (code, out, _) = with("");
    assert!(code == 0 && behind(&out, "at least 90%: ") == 100.0, "{out}");
}

#[test]
fn a_short_start_up_is_no_outage_but_a_fault_from_the_start_is() {
    let slow = of("'raft'\nelection_timeout = '600ms..900ms'", "reference", "'register'", PHASES);
    let down = |keys: &str| {
        raft("", &format!("[[fault]]\nkind = 'loss'\nshare = '100%'\nat = '0s'\n{keys}"))
    };
    let never = raft("", "[client]\ntimeout = '10us'\nattempts = 1");
    let cases = [
        ("slow", slow, 100.0..=100.0),
        ("down", down("for = '8s'"), 45.0..=55.0),
        ("never", never, 0.0..=0.0),
    ];
    let all = measure(cases.clone().map(|(name, sections, _)| (name.into(), sections)));
    assert_none(
        cases
            .into_iter()
            .flat_map(|(name, _, share)| errors(name, &all[name], &[("availability", share)])),
    );
}

#[test]
fn a_failover_counts_a_gap_that_begins_long_after_its_fault() {
    // The owner serves for at most the two seconds of its lease, and then waits for the heal.
    let sections = of("'single-writer'\nlease = '2s'", "reference", "'register'", PHASES)
        + &fault("crash", "target = 'lease'");
    let all = measure([("late".into(), sections)]);
    assert_none(errors("late", &all["late"], &[("failover-time", 4.0..=8.0)]));
}

#[test]
fn operations_that_clients_gave_up_meet_no_limit_on_latency() {
    let lost = fault("loss", "messages = 'requests'\nshare = '100%'");
    let (code, out, _) =
        shown(&raft("", &format!("{lost}[[slo]]\nmetric = 'latency'\nat_most = '3s'")));
    assert!(code == 2 && out.contains("clients gave up on") && out.contains("`timeout`"), "{out}");
}
