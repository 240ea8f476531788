//! The calls of an architecture against a baseline.

use std::collections::BTreeMap;

use wrack_history::gate::{Class, Level, Measured, Unit};
use wrack_scenario::{Policy, Tolerance};

use super::{against, baseline, check, default, gate, good};
use crate::gate::Observed;

const ERRORS: &str = "call-errors of web -> offers";

/// A group with this latency in milliseconds, whose call has these numbers of errors in 1,000 in its seeds.
fn page(latency_ms: u64, errors: &[u64]) -> Observed {
    let metrics = |errors: u64| {
        let latency = Measured { number: latency_ms * 1_000_000, ..good().metrics["latency-p99"] };
        let share =
            Measured { number: errors * 1_000, unit: Unit::PerMillion, events: 1_000, ..latency };
        BTreeMap::from([("latency-p99".into(), latency), (ERRORS.into(), share)])
    };
    Observed {
        seeds: errors.len() as u64,
        metrics: metrics(errors.iter().sum::<u64>() / errors.len() as u64),
        by_seed: errors.iter().copied().map(metrics).collect(),
        traces: format!("{latency_ms} {errors:?}"),
        ..good()
    }
}

#[test]
fn a_call_that_fails_more_often_is_a_regression_unless_the_rise_is_tiny_or_tolerated() {
    let before = baseline(&[page(100, &[0; 5])]);
    let failing = page(100, &[190, 200, 210, 205, 195]);
    check(&against(&before, failing.clone()), Level::Regression, Class::Metric, "was 0%, now 20%");
    assert_eq!(against(&before, page(100, &[2, 3, 2, 3, 2])).all().len(), 0);
    let tolerance =
        Tolerance { metric: "call-errors".into(), ratio_per_million: 0, floor: 250_000 };
    let policy = Policy { tolerances: vec![tolerance], ..default() };
    assert_eq!(gate(&policy, Some(&before), &[failing]).level, Level::Note);
}

#[test]
fn a_call_that_has_died_needs_no_statistics() {
    let mut before = baseline(&[page(100, &[0, 300, 0])]);
    before.seeds = (7, 10);
    let dead = Observed { has_swarm: true, ..page(100, &[1_000; 3]) };
    assert_eq!(against(&before, dead.clone()).level, Level::Regression);
    before.groups[0].metrics.remove(ERRORS);
    check(&against(&before, dead), Level::Unknown, Class::Baseline, ERRORS);
    assert_eq!(against(&before, page(100, &[5; 3])).level, Level::Note);
}

#[test]
fn a_lower_latency_is_no_improvement_if_anything_fails_more_often() {
    let before = baseline(&[page(100, &[0; 5])]);
    check(&against(&before, page(50, &[0; 5])), Level::Note, Class::Metric, "improvement");
    assert_eq!(against(&before, page(50, &[2, 3, 2, 3, 2])).all().len(), 0);
}
