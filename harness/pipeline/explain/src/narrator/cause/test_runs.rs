//! What the runs of a system's own test suite say about an anomaly.

use std::ops::RangeInclusive;

use wrack_history::event::{Event, TestOutcome, TestRun};
use wrack_history::run::TEST_RUNNER;
use wrack_history::{Anomaly, Fact, Run, SmolStr};

use crate::narrator::time_of;

/// The run of the suite with which the anomaly begins, if it is a failed test.
pub(super) fn of_anomaly<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a TestRun> {
    let host = *anomaly.nodes.first()?;
    if run.nodes.get(usize::from(host))? != TEST_RUNNER {
        return None;
    }
    let at_ns = time_of(run, anomaly);
    run.events.iter().filter(|event| event.ns <= at_ns).rev().find_map(Event::test_run)
}

/// The name of the test, if the anomaly is a failed test.
pub(super) fn test_name(run: &Run, anomaly: &Anomaly) -> Option<SmolStr> {
    of_anomaly(run, anomaly)?;
    run.facts.iter().find_map(|record| match &record.fact {
        Fact::AssertionFailed { name, .. } if Some(record.ns) == anomaly.at_ns => {
            Some(name.clone())
        }
        _ => None,
    })
}

/// When the last run that passed before this one began and ended.
pub(super) fn last_pass_before(run: &Run, later: &TestRun) -> Option<RangeInclusive<u64>> {
    last(run, |one| one.outcome == TestOutcome::Passed && one.began_ns < later.began_ns)
}

/// When the last failed run began and ended.
pub(super) fn last_failure(run: &Run) -> Option<RangeInclusive<u64>> {
    last(run, |one| one.outcome == TestOutcome::Failed)
}

/// The names of the tests that failed before any fault began. Such failures make a run unknown instead of invalid.
pub(super) fn failed_without_faults(run: &Run) -> Vec<SmolStr> {
    let fault_ns = run.faults.iter().filter_map(|fault| fault.injected_ns).min();
    let earlier = run.events.iter().filter(|event| fault_ns.is_none_or(|ns| event.ns < ns));
    let failures = earlier.filter_map(Event::test_run).flat_map(|one| &one.failures);
    failures.map(|failure| failure.name.clone()).collect()
}

fn last(run: &Run, is_wanted: impl Fn(&TestRun) -> bool) -> Option<RangeInclusive<u64>> {
    run.events.iter().rev().find_map(|event| {
        let found = event.test_run().filter(|one| is_wanted(one))?;
        Some(found.began_ns..=event.ns)
    })
}
