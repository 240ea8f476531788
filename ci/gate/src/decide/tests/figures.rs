//! Figures against a baseline, and baselines of other versions.

use std::collections::BTreeMap;

use wrack_history::gate::{Class, Level, Measured, Unit};
use wrack_scenario::{Policy, Tolerance};

use super::{against, allowing, bad, baseline, check, default, gate, good, seen};
use crate::{Baseline, Meaning, Observed, Seen};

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
    check(&now, Level::Unknown, Class::Metric, "no longer measured: availability");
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
fn after_an_edit_figures_are_judged_and_other_values_that_pass_are_a_warning() {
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
    check(&against(&before, faster), Level::Warning, Class::Metric, "the scenario has changed");
    assert_eq!(against(&before, Observed { meaning, ..edited(&[]) }).all().len(), 0);
}

#[test]
fn a_figure_without_its_objective_or_with_other_terms_is_left_out() {
    let before = Observed { scenario_hash: "0123".into(), ..edited(&[("reconciliation", 5)]) };
    let gate = |now| gate(&default(), Some(&baseline(std::slice::from_ref(&before))), &[now]);
    check(
        &gate(edited(&[])),
        Level::Warning,
        Class::Metric,
        "no longer measures them: reconciliation;",
    );
    let mut stricter = edited(&[("reconciliation", 9)]);
    stricter.meaning.terms.insert("reconciliation".into(), "deadline 1s".into());
    check(&gate(stricter), Level::Warning, Class::Metric, "with other settings: reconciliation;");
}

#[test]
fn no_difference_from_the_baseline_of_another_version_fails_but_a_new_anomaly_does() {
    let upgrades: [fn(&mut Baseline); 3] = [
        |old| old.revision -= 1,
        |old| old.wrack_version = "0.1.0".into(),
        |old| old.definitions = 12,
    ];
    for upgrade in upgrades {
        let rare = Observed { seen: [("DUP".into(), seen(&[1]))].into(), ..good() };
        let mut before = baseline(&[rare, Observed { scenario: "raft/gone".into(), ..good() }]);
        upgrade(&mut before);
        let passed = against(&before, with_seeds(&[900; 20]));
        check(&passed, Level::Warning, Class::Metric, "--write-baseline");
        assert_eq!(gate(&allowing(), Some(&before), &[bad(&[3])]).level, Level::Warning);
        check(&against(&before, bad(&[3])), Level::Failure, Class::New, "n1 read 4");
    }
}

#[test]
fn objectives_of_an_unchanged_scenario_are_warnings_until_a_baseline_has_the_corrected_metrics() {
    let mut now = good();
    now.seen.insert("slo recovery p99".into(), seen(&[3]));
    now.undecided.insert("event-lag".into(), "no events".into());
    let mut before = baseline(&[good()]);
    before.revision -= 1;
    assert_eq!(against(&before, now.clone()).level, Level::Failure);
    before.definitions = 12;
    assert_eq!(against(&before, now.clone()).level, Level::Warning);
    assert_eq!(
        against(&before, Observed { scenario_hash: "4567".into(), ..now }).level,
        Level::Failure
    );
}

#[test]
fn only_a_collapse_is_a_warning_until_the_baseline_is_renewed() {
    let collapse = Seen { collapses: 1, ..seen(&[3]) };
    let mixed = Seen { collapses: 1, ..seen(&[3, 4]) };
    let violated = Observed { seen: [("LIVE".into(), collapse.clone())].into(), ..good() };
    let unknown = Observed { unknown: Some(collapse), ..good() };
    let mut before = baseline(&[good()]);
    assert_eq!(against(&before, violated.clone()).level, Level::Failure);
    assert_eq!(against(&before, unknown.clone()).level, Level::Unknown);
    before.definitions -= 1;
    assert_eq!(against(&before, violated).level, Level::Warning);
    assert_eq!(against(&before, unknown.clone()).level, Level::Warning);
    assert_eq!(
        against(&before, Observed { unknown: Some(mixed.clone()), ..unknown }).level,
        Level::Unknown
    );
    let stalled = Observed { seen: [("LIVE".into(), mixed)].into(), ..good() };
    assert_eq!(against(&before, stalled).level, Level::Failure);
}

#[test]
fn a_scenario_that_only_the_upgrade_has_changed_counts_as_unchanged() {
    let mut before = baseline(&[good()]);
    before.definitions -= 1;
    let mut changed = Observed { scenario_hash: "4567".into(), ..good() };
    changed.seen.insert("slo availability".into(), seen(&[3]));
    let imported = Observed { former_hash: Some(good().scenario_hash), ..changed.clone() };
    assert_eq!(against(&before, imported).level, Level::Warning);
    assert_eq!(against(&before, Observed { is_built_in: true, ..changed }).level, Level::Warning);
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
    check(&against(&baseline(&[good()]), unmeasured), Level::Unknown, Class::Metric, "sweep again");
}
