//! Figures against a baseline, and baselines of other versions.

use std::collections::BTreeMap;

use wrack_history::gate::{Class, Level, Measured, Unit};
use wrack_scenario::{Policy, Tolerance};

use super::{against, allowing, bad, baseline, check, default, gate, good, seen};
use crate::gate::{Baseline, Meaning, Observed};

const IMPROVEMENT: &str = "improvement";

#[test]
fn a_metric_that_is_worse_is_a_regression() {
    let before = baseline(&[good()]);
    let with = |name: &str, number| {
        let mut now = good();
        now.metrics.get_mut(name).unwrap().number = number;
        gate(&default(), Some(&before), &[now])
    };
    check(&with("latency-p99", 1_001), Level::Regression, Class::Metric, "was 1 us, now 1.001 us");
    check(&with("ok-share", 989_999), Level::Regression, Class::Metric, "was 99%, now 98.9999%");
    check(&with("latency-p99", 999), Level::Note, Class::Metric, "update the baseline");
    check(&with("latency-p99", 999), Level::Note, Class::Metric, IMPROVEMENT);
}

#[test]
fn a_metric_may_be_worse_by_ratio_and_floor_together() {
    let tolerance =
        |metric: &str| Tolerance { metric: metric.into(), ratio_per_million: 100_000, floor: 50 };
    let tolerances = vec![tolerance("latency-p99"), tolerance("ok-share")];
    let policy = Policy { tolerances, ..Policy::default() };
    let before = baseline(&[good()]);
    let level = |name: &str, number| {
        let mut now = good();
        now.metrics.get_mut(name).unwrap().number = number;
        gate(&policy, Some(&before), &[now]).level
    };
    assert_eq!(level("latency-p99", 1_150), Level::Note);
    assert_eq!(level("latency-p99", 1_151), Level::Regression);
    assert_eq!(level("ok-share", 990_000 - 99_050), Level::Note);
    assert_eq!(level("ok-share", 990_000 - 99_051), Level::Regression);
}

#[test]
fn a_metric_that_cannot_be_compared_is_unknown() {
    let before = baseline(&[good()]);
    let mut gone = good();
    gone.metrics.remove("ok-share");
    let now = gate(&default(), Some(&before), &[gone]);
    check(&now, Level::Unknown, Class::Baseline, "no longer measured: availability");
}

/// A group of other runs, whose seeds have these latencies in milliseconds.
fn with_seeds(latencies: &[u64]) -> Observed {
    let figure = |ms: &u64| Measured { number: ms * 1_000_000, ..good().metrics["latency-p99"] };
    let by_seed = Vec::from_iter(
        latencies.iter().map(|ms| BTreeMap::from([("latency-p99".into(), figure(ms))])),
    );
    Observed { metrics: by_seed[0].clone(), by_seed, traces: format!("{latencies:?}"), ..good() }
}

#[test]
fn other_runs_fail_beyond_their_spread_or_beyond_the_tolerance_if_there_is_one() {
    let before = baseline(&[with_seeds(&[100, 98, 103])]);
    let [alike, slower] = [[102, 104, 99], [120, 123, 118]].map(|all| with_seeds(&all));
    assert_eq!(against(&before, alike.clone()).all().len(), 0);
    let values = "was 100 ms, now 120 ms: worse than seed-to-seed noise";
    check(&against(&before, slower.clone()), Level::Regression, Class::Metric, values);
    for (now, ratio_per_million, level) in
        [(alike, 10_000, Level::Regression), (slower, 300_000, Level::Note)]
    {
        let tolerances =
            vec![Tolerance { metric: "latency-p99".into(), ratio_per_million, floor: 0 }];
        assert_eq!(gate(&Policy { tolerances, ..default() }, Some(&before), &[now]).level, level);
    }
    let one_seed = |ms| Observed { seeds: 1, found: 1, ..with_seeds(&[ms]) };
    let single = against(&baseline(&[one_seed(100)]), one_seed(120));
    check(&single, Level::Unknown, Class::Metric, "run more seeds");
}

/// The group with another text of its scenario, and with these figures in nanoseconds.
fn edited(figures: &[(&str, u64)]) -> Observed {
    let mut group = Observed { scenario_hash: "4567".into(), ..good() };
    let time = |number| Measured { number, unit: Unit::Ns, higher_is_better: false, events: 100 };
    group.metrics.extend(figures.iter().map(|(name, ns)| ((*name).into(), time(*ns))));
    group
}

#[test]
fn after_an_edit_figures_are_judged_and_other_values_that_pass_are_a_note() {
    let before = baseline(&[good()]);
    let slower = edited(&[("latency-p99", 2_000)]);
    check(
        &against(&before, slower.clone()),
        Level::Regression,
        Class::Metric,
        "was 1 us, now 2 us",
    );
    let meaning = Meaning { runs: "89ab".into(), ..Meaning::default() };
    let other_runs = Observed { meaning: meaning.clone(), ..slower };
    assert_eq!(against(&before, other_runs).all().len(), 1);
    let faster = Observed { meaning: meaning.clone(), ..edited(&[("latency-p99", 500)]) };
    check(&against(&before, faster), Level::Note, Class::Baseline, "the scenario has changed");
    assert_eq!(against(&before, Observed { meaning, ..edited(&[]) }).all().len(), 0);
}

#[test]
fn a_figure_without_its_objective_or_with_other_terms_is_unknown() {
    let before = Observed { scenario_hash: "0123".into(), ..edited(&[("reconciliation", 5)]) };
    let gate = |now| gate(&default(), Some(&baseline(std::slice::from_ref(&before))), &[now]);
    check(&gate(edited(&[])), Level::Unknown, Class::Baseline, "measured: reconciliation");
    let mut stricter = edited(&[("reconciliation", 9)]);
    stricter.meaning.terms.insert("reconciliation".into(), "deadline 1s".into());
    check(&gate(stricter), Level::Unknown, Class::Baseline, "with other settings: reconciliation");
}

#[test]
fn a_baseline_of_another_release_with_the_same_engine_is_compared_like_any_other() {
    let mut before = baseline(&[with_seeds(&[100, 98, 103])]);
    before.wrack_version = "0.1.0".into();
    assert_eq!(against(&before, with_seeds(&[102, 104, 99])).all().len(), 0);
    assert_eq!(against(&before, with_seeds(&[120, 123, 118])).level, Level::Regression);
}

#[test]
fn after_an_upgrade_what_is_no_worse_passes_and_what_is_worse_is_unknown() {
    let upgrades: [fn(&mut Baseline); 3] = [
        |old| old.revision -= 1,
        |old| old.definitions -= 1,
        |old| {
            old.definitions = 0;
            old.groups[0].by_seed.clear();
        },
    ];
    let same = || with_seeds(&[100, 98, 103]);
    for upgrade in upgrades {
        let mut before = baseline(&[same()]);
        upgrade(&mut before);
        for latencies in [[99, 104, 101], [50, 51, 49]] {
            let passed = against(&before, with_seeds(&latencies));
            assert_eq!((passed.level, passed.cases[0].findings.len()), (Level::Note, 0));
        }
        let slower = against(&before, with_seeds(&[120, 123, 118]));
        check(&slower, Level::Unknown, Class::Metric, "the upgrade or a regression");
        let violated = Observed { seen: bad(&[3]).seen, ..same() };
        check(&against(&before, violated.clone()), Level::Failure, Class::New, "n1 read 4");
        assert_eq!(gate(&allowing(), Some(&before), &[violated]).level, Level::Unknown);
        let missed = Observed { seen: [("slo recovery p99".into(), seen(&[3]))].into(), ..same() };
        assert_eq!(against(&before, missed).level, Level::Failure);
        let another = Observed { variant: "another".into(), ..same() };
        check(&against(&before, another), Level::Unknown, Class::Baseline, "did not run");
    }
}

#[test]
fn in_real_time_a_metric_is_unknown_if_it_has_doubled_and_fails_beyond_a_tolerance() {
    let real = |latencies: &[u64]| Observed {
        may_differ: true,
        depends_on_machine: true,
        ..with_seeds(latencies)
    };
    let before = baseline(&[real(&[100, 98, 103])]);
    let slower = real(&[130, 133, 128]);
    check(&against(&before, slower.clone()), Level::Note, Class::Metric, "may be noise");
    check(&against(&before, real(&[250, 260, 240])), Level::Unknown, Class::Metric, "the machine");
    let tolerance =
        Tolerance { metric: "latency-p99".into(), ratio_per_million: 200_000, floor: 0 };
    let policy = Policy { tolerances: vec![tolerance], ..default() };
    assert_eq!(gate(&policy, Some(&before), &[slower]).level, Level::Regression);
}

#[test]
fn a_pinned_seed_is_unknown_if_a_metric_has_doubled() {
    let pinned = |ms| Observed { seeds: 1, found: 1, pins_seed: true, ..with_seeds(&[ms]) };
    let before = baseline(&[pinned(100)]);
    assert_eq!(against(&before, pinned(130)).level, Level::Note);
    check(&against(&before, pinned(250)), Level::Unknown, Class::Metric, "one seed cannot tell");
}

#[test]
fn one_finding_names_all_that_is_worse_and_nothing_is_praised_beside_it() {
    let times = |lag, staleness, convergence| {
        edited(&[
            ("event-lag", lag),
            ("staleness p99", staleness),
            ("convergence p99", convergence),
        ])
    };
    let other = |group| Observed { variant: "other".into(), ..group };
    let before = baseline(&[times(2_000, 2_000, 2_000), other(times(2_000, 2_000, 2_000))]);
    let better = other(times(1_000, 2_000, 2_000));
    let now = gate(&default(), Some(&before), &[times(3_000, 9_000, 1_000), better]);
    let [(_, finding)] = now.all()[..] else { panic!("{now:?}") };
    assert_eq!((finding.level, finding.name.as_str()), (Level::Regression, "staleness p99"));
    assert!(
        finding.text.ends_with("Also worse: event-lag (was 2 us, now 3 us in the worst seed)"),
        "{finding:?}"
    );
}

#[test]
fn the_number_of_messages_is_a_note_unless_the_policy_limits_it() {
    let with_messages = |number| {
        let messages = Measured { number, unit: Unit::Count, higher_is_better: false, events: 100 };
        Observed { metrics: [("messages".into(), messages)].into(), ..good() }
    };
    let before = baseline(&[with_messages(4_020)]);
    check(&against(&before, with_messages(8_470)), Level::Note, Class::Metric, "was 4, now 8.5");
    let fewer = against(&before, with_messages(2_000));
    assert!(fewer.all().iter().all(|(_, finding)| !finding.text.contains(IMPROVEMENT)));
    let limit = Tolerance { metric: "messages".into(), ratio_per_million: 100_000, floor: 0 };
    let policy = Policy { tolerances: vec![limit], ..default() };
    assert_eq!(gate(&policy, Some(&before), &[with_messages(8_470)]).level, Level::Regression);
}

#[test]
fn too_few_seeds_or_no_metrics_never_pass_against_a_baseline() {
    let group =
        |latencies: &[u64]| Observed { seeds: latencies.len() as u64, ..with_seeds(latencies) };
    let level =
        |before: &[u64], now: &[u64]| against(&baseline(&[group(before)]), group(now)).level;
    assert_eq!(level(&[100, 101, 99, 100], &[100, 101]), Level::Unknown);
    assert_eq!(level(&[100, 101, 99, 100], &[100, 101, 99]), Level::Note);
    assert_eq!(level(&[100, 300, 100, 200], &[400, 150, 300]), Level::Unknown);
    assert_eq!(level(&[100, 300], &[600, 200]), Level::Unknown);
    assert_eq!(level(&[100, 300], &[100, 300]), Level::Note);
    let unmeasured = Observed { lacks_metrics: true, ..good() };
    check(
        &against(&baseline(&[good()]), unmeasured),
        Level::Unknown,
        Class::Baseline,
        "sweep again",
    );
}
