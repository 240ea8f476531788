//! The same runs give the same result in every command.

use std::fs;

use wrack_history::gameday::Standing;
use wrack_history::gate::Level;
use wrack_runner::{Case, Catalogue};
use wrack_runs::gate::{Context, Known, Observer, decide};
use wrack_runs::pipeline::{Plan, PlannedGroup};
use wrack_runs::tally::RunRecord;
use wrack_runs::tally::comparison::GridPoint;
use wrack_scenario::{Date, Policy};
use wrack_sim::chance::Digest;

use crate::program::{BLIND, TWO_SERVICES, read_json, run_in, write};

const AVAILABLE: &str = "[[slo]]\nmetric = 'availability'\nat_least = '50%'\n";
const TOO_SLOW: &str = "[[slo]]\nmetric = 'latency'\nat_most = '1us'\n";
const CUT_SHORT: &str = "[budget]\nevents = 1000\n";

fn scenario(pace: &str, sections: &str) -> String {
    let load = format!("keys = 4\npace = '{pace}'");
    TWO_SERVICES.replace("200/s", "100/s").replace("keys = 2", &load) + sections
}

/// Plans two seeds of the broken variant, or else of the reference.
fn plan(text: &str) -> Plan {
    let designs = Catalogue::builtin();
    let scenario = &wrack_scenario::read("case.toml", text, &designs.names()).unwrap();
    let variant = scenario.variants.iter().max_by_key(|variant| variant.anomaly.is_some()).unwrap();
    let case = Case { scenario, design: designs.of(scenario), variant };
    Plan { measures_traffic: true, ..Plan::new(case, 0..2) }
}

fn records(plan: &Plan) -> Vec<RunRecord> {
    plan.execute().map(|executed| executed.record).collect()
}

/// The result of these records, after checking that they survive storage and that the gate agrees with the tally.
fn judge(plan: &Plan, records: &[RunRecord]) -> Standing {
    let planned = PlannedGroup::of(plan.case.get());
    let mut observer = Observer::new(&planned, Context::default(), None);
    observer.observed.is_stored = true;
    for record in records {
        let stored = serde_json::from_str(&serde_json::to_string(record).unwrap()).unwrap();
        assert_eq!(*record, stored);
        observer.add(&stored);
    }
    observer.tally.compare_with(2);
    let standing = observer.tally.conclusion().standing();
    let today = Date { year: 2027, month: 1, day: 1 };
    let known =
        Known { policy: &Policy::default(), baseline: None, seeds: (0, 2), today, revision: 1 };
    let level = match standing {
        Standing::AsExpected | Standing::Open => Level::Note,
        Standing::Unknown => Level::Unknown,
        Standing::NotAsExpected => Level::Failure,
    };
    assert_eq!(decide(&known, &[observer.finish()]).level, level);
    standing
}

fn standing(pace: &str, sections: &str) -> Standing {
    let plan = plan(&scenario(pace, sections));
    judge(&plan, &records(&plan))
}

#[test]
#[ignore = "slow"]
fn a_closed_pace_can_miss_an_slo_on_requests_but_cannot_meet_it() {
    assert_eq!(standing("open", AVAILABLE), Standing::AsExpected);
    assert_eq!(standing("closed", AVAILABLE), Standing::Unknown);
    assert_eq!(standing("closed", &TOO_SLOW.replace("1us", "9s")), Standing::Unknown);
    assert_eq!(standing("closed", TOO_SLOW), Standing::NotAsExpected);
    let service_time = "[[slo]]\nmetric = 'service-time'\nat_most = '9s'\n";
    assert_eq!(standing("closed", service_time), Standing::AsExpected);
}

#[test]
#[ignore = "slow"]
fn a_run_that_was_cut_short_never_passes() {
    assert_eq!(standing("open", CUT_SHORT), Standing::Unknown);
    assert_eq!(standing("open", BLIND), Standing::AsExpected);
    assert_eq!(standing("open", &format!("{BLIND}{CUT_SHORT}")), Standing::Unknown);
}

#[test]
#[ignore = "slow"]
fn while_seeds_are_missing_only_a_failing_run_decides() {
    let plan = plan(&scenario("open", BLIND));
    let found = RunRecord { found: true, ..RunRecord::default() };
    let unexpected = RunRecord { foreign: vec!["DUP".into()], ..found.clone() };
    assert_eq!(judge(&plan, &[found]), Standing::Unknown);
    assert_eq!(judge(&plan, &[RunRecord::default()]), Standing::Unknown);
    assert_eq!(judge(&plan, &[unexpected]), Standing::NotAsExpected);
}

#[test]
#[ignore = "slow"]
fn beyond_its_model_a_design_may_stall_but_may_not_break_safety() {
    let point = GridPoint {
        values: Vec::new(),
        title: None,
        may_break: false,
        beyond_model: true,
        is_real: false,
    };
    assert!(point.permits("LIVE") && !point.permits("LIN") && !point.permits("LOST"));
}

#[test]
#[ignore = "slow"]
fn a_run_repeats_only_with_the_same_trace_and_history() {
    let plan = plan(&scenario("open", ""));
    let mut executed = plan.run(&0.into());
    assert!(executed.confirm(plan.case.get()));
    executed.run.history.operations.pop();
    assert!(!executed.confirm(plan.case.get()));
}

#[test]
#[ignore = "slow"]
fn drawn_scenarios_give_the_same_result_with_and_without_shards() {
    for case in 0..6_u64 {
        let pick = |choices: &[&'static str]| {
            choices[Digest::of(&(case, choices)) as usize % choices.len()]
        };
        let undeclared = "[variants.blind_rmw]\nexpect = 'LUPD'\n";
        let sections = [
            pick(&["", AVAILABLE, AVAILABLE, TOO_SLOW]),
            pick(&["", "", BLIND, undeclared]),
            pick(&["", "", "", CUT_SHORT]),
        ];
        let text = scenario(pick(&["open", "open", "closed"]), &sections.concat());
        let folder = tempfile::tempdir().unwrap();
        write(&folder, "case.toml", &text);
        let wrack = |words: &str| run_in(&folder, &Vec::from_iter(words.split(' ')));
        let live = |words: &str| wrack(&format!("{words} case.toml --seeds 0..2 --jobs 1"));
        let code = live("run --variant all --keep none").code;
        live("matrix --engine sim --seeds-max 2").exits(code);
        live("gate --out live --write-baseline live.json").exits(code);
        live("sweep --variant all --shard 1/2 --out a");
        live("sweep --variant all --shard 2/2 --out b");
        wrack("merge b a --out merged").exits(code);
        wrack("gate merged --out stored --write-baseline stored.json").exits(code);
        let baseline = |name: &str| fs::read_to_string(folder.path().join(name)).ok();
        assert_eq!(baseline("live.json"), baseline("stored.json"), "{text}");
        let cases = |out: &str| {
            let mut cases = read_json(folder.path().join(out).join("gate.json"))["cases"].take();
            // A sweep stores complete results only for anomalies.
            for case in cases.as_array_mut().unwrap() {
                for finding in case["findings"].as_array_mut().into_iter().flatten() {
                    finding["result"].take();
                }
            }
            cases
        };
        assert_eq!(cases("live"), cases("stored"), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn shards_fail_on_the_same_regression_as_a_live_run() {
    let folder = tempfile::tempdir().unwrap();
    let wrack = |words: &str| run_in(&folder, &Vec::from_iter(words.split(' ')));
    write(&folder, "case.toml", scenario("open", ""));
    wrack("gate case.toml --seeds 0..3 --write-baseline old.json").exits(0);
    wrack("gate case.toml --seeds 0..1 --baseline old.json").exits(2).prints("too few seeds");
    write(&folder, "case.toml", scenario("open", "[network]\nclient_latency = '30ms'\n"));
    wrack("sweep case.toml --seeds 0..3 --shard 1/2 --out a").exits(0);
    wrack("sweep case.toml --seeds 0..3 --shard 2/2 --out b").exits(0);
    let live = wrack("gate case.toml --seeds 0..3 --baseline old.json");
    assert_eq!(wrack("gate b a --baseline old.json").exits(3).out, live.exits(3).out);
}
