//! Decides which failures of a test suite are anomalies. Ordinary tests fail while their service is down, so by default
//! only a failure that outlasts the faults counts.

use wrack_driver::Doubt;
use wrack_history::event::{EventKind, TestFailure, TestOutcome};
use wrack_history::{Fact, FactRecord};
use wrack_plain_text::text::short_duration;
use wrack_scenario::system::DuringFaults;

use super::{Ended, has_failed};
use crate::testbed::Testbed;

/// The number of failed tests of one run that a result keeps.
const FAILURES_MAX: usize = 5;

/// What the verdict depends on, beside the runs.
struct Circumstances {
    during_faults: DuringFaults,
    first_fault_ns: Option<u64>,
    /// The end of the fault phase.
    heal_ns: u64,
    /// Whether a member is down for good, or an action of an operator is unfinished.
    cannot_recover: bool,
}

#[derive(Debug, PartialEq)]
enum Verdict {
    Passed,
    Unknown(String),
    /// These tests of the last run have failed, and this says for how long.
    Failed(Vec<TestFailure>, String),
}

/// Records the runs on the host of the tests, and the anomalies or the doubt that follow from them.
pub(crate) fn record(mut runs: Vec<Ended>, host: usize, testbed: &mut Testbed) {
    let shared = &testbed.shared;
    let is_down = |member: usize| !testbed.is_free(member);
    let circumstances = Circumstances {
        during_faults: testbed
            .context
            .system
            .tests
            .as_ref()
            .map(|suite| suite.during_faults)
            .unwrap_or_default(),
        first_fault_ns: shared.lock().history().nemesis.first().map(|event| event.at.ns),
        heal_ns: testbed.restarts.patience.heal_ns,
        cannot_recover: testbed.cannot_recover() || (0..testbed.context.names.len()).any(is_down),
    };
    match decide(&runs, &circumstances) {
        Verdict::Passed => {}
        Verdict::Unknown(why) => _ = testbed.doubts.insert(Doubt::Untested(why)),
        Verdict::Failed(failures, remark) => {
            // The anomaly begins with the first failure that no fault excuses.
            let first = runs.iter().find(|(_, run)| run.is_after_faults);
            let (ended_ns, _) = *first.or(runs.last()).expect("a run has failed");
            let (_, last) = runs.last_mut().expect("a run has failed");
            // An anomaly finds its test by its time.
            for (ns, TestFailure { name, message, .. }) in
                (ended_ns..).zip(failures.iter().take(FAILURES_MAX))
            {
                let fact = Fact::AssertionFailed {
                    name: name.clone(),
                    message: format!("{message}{remark}").into(),
                };
                shared.lock().fact(FactRecord { ns, node: host as u16, fact });
            }
            last.failures = failures;
        }
    }
    let first_failed = runs.iter().position(has_failed);
    let last = runs.len().checked_sub(1);
    for (index, (ended_ns, mut run)) in runs.into_iter().enumerate() {
        let is_shown = [first_failed, last].contains(&Some(index));
        run.failures.truncate(if is_shown { FAILURES_MAX } else { 0 });
        testbed.shared.observe_at(ended_ns, host, EventKind::TestRun(run));
    }
}

fn decide(runs: &[Ended], circumstances: &Circumstances) -> Verdict {
    let Some((_, last)) = runs.last() else {
        return Verdict::Unknown("the tests did not run".into());
    };
    let is_before_faults =
        |ended_ns: u64| circumstances.first_fault_ns.is_none_or(|ns| ended_ns < ns);
    if let Some((_, run)) = runs.iter().find(|run| has_failed(run) && is_before_faults(run.0)) {
        let TestFailure { name, message, .. } = &run.failures[0];
        return Verdict::Unknown(format!(
            "{name} failed without any fault, although it had passed in the smoke test. It is flaky, or has found a race: {message}"
        ));
    }
    match last.outcome {
        TestOutcome::Passed if last.is_after_faults => Verdict::Passed,
        TestOutcome::Passed => Verdict::Unknown("the tests did not run after the faults".into()),
        TestOutcome::Skipped => Verdict::Unknown(
            "tests that pass without faults were still skipped after the faults had ended".into(),
        ),
        TestOutcome::Failed if circumstances.during_faults == DuringFaults::MustPass => {
            Verdict::Failed(last.failures.clone(), String::new())
        }
        TestOutcome::Failed if circumstances.cannot_recover => {
            let TestFailure { name, message, .. } = &last.failures[0];
            Verdict::Unknown(format!(
                "{name} still fails, but the system could not recover completely: {message}"
            ))
        }
        TestOutcome::Failed => lasting_failures(runs, circumstances.heal_ns),
    }
}

/// The tests that failed in every run after the faults.
fn lasting_failures(runs: &[Ended], heal_ns: u64) -> Verdict {
    let after = Vec::from_iter(runs.iter().map(|(_, run)| run).filter(|run| run.is_after_faults));
    let Some((ended_ns, last)) = runs.last().filter(|_| !after.is_empty()) else {
        return Verdict::Unknown("the tests did not run after the faults".into());
    };
    // A run without a report does not say which tests passed.
    let never_passed = |failure: &&TestFailure| {
        after.iter().all(|run| {
            let has_it = run.failures.iter().any(|other| other.name == failure.name);
            has_it || run.passed.is_none() || last.passed.is_none()
        })
    };
    let lasting = Vec::from_iter(last.failures.iter().filter(never_passed).cloned());
    if lasting.is_empty() {
        return Verdict::Unknown(
            "no run of the tests passed after the faults, but different tests failed each time"
                .into(),
        );
    }
    let waited = short_duration(ended_ns.saturating_sub(heal_ns));
    Verdict::Failed(lasting, format!("; it still failed {waited} after the faults had ended"))
}

#[cfg(test)]
mod tests {
    use wrack_history::event::TestRun;

    use super::*;

    /// Each word is a run that takes a second: `.` passes, `s` skips, and other letters are failed tests. The faults
    /// begin during the second run, and end at `|`.
    fn verdict(words: &str, during_faults: DuringFaults, cannot_recover: bool) -> String {
        let (during, after) = words.split_once('|').unwrap_or((words, ""));
        let all = during
            .split_whitespace()
            .map(|word| (word, false))
            .chain(after.split_whitespace().map(|word| (word, true)));
        let runs = Vec::from_iter((0..).zip(all).map(|(began_ns, (word, is_after_faults))| {
            let outcome = match word {
                "." => TestOutcome::Passed,
                "s" => TestOutcome::Skipped,
                _ => TestOutcome::Failed,
            };
            let names = word.chars().filter(|_| outcome == TestOutcome::Failed);
            let failure = |name: char| TestFailure {
                name: name.to_string().into(),
                message: "".into(),
                lines: vec![],
            };
            (
                began_ns + 1,
                TestRun {
                    began_ns,
                    is_after_faults,
                    outcome,
                    passed: Some(0),
                    failures: names.map(failure).collect(),
                },
            )
        }));
        match decide(
            &runs,
            &Circumstances { during_faults, first_fault_ns: Some(2), heal_ns: 2, cannot_recover },
        ) {
            Verdict::Passed => "valid".into(),
            Verdict::Unknown(_) => "unknown".into(),
            Verdict::Failed(failures, _) => {
                failures.iter().map(|failure| failure.name.as_str()).collect()
            }
        }
    }

    #[test]
    fn by_default_only_a_test_that_never_passes_after_the_faults_is_an_anomaly() {
        for (runs, expected) in [
            (". a ab | .", "valid"),
            (". a | a a .", "valid"),
            (". . | ab ac ab", "a"),
            (". . | a b", "unknown"),
            (". . | a s", "unknown"),
            ("a . | .", "unknown"),
            ("a a | a a", "unknown"),
            (". .", "unknown"),
            ("", "unknown"),
        ] {
            assert_eq!(verdict(runs, DuringFaults::MayFail, false), expected, "{runs}");
        }
        assert_eq!(verdict(". a | a a", DuringFaults::MayFail, true), "unknown");
    }

    #[test]
    fn tests_that_must_pass_may_be_skipped_but_may_not_fail() {
        for (runs, expected) in
            [(". ab", "ab"), (". s | .", "valid"), (". . | a", "a"), ("a", "unknown")]
        {
            assert_eq!(verdict(runs, DuringFaults::MustPass, false), expected, "{runs}");
        }
    }
}
