//! Decides which failures of a test suite are anomalies. Ordinary tests fail while their service is down, so by default
//! a failure counts only if the tests got a wrong answer, or if it outlasts the faults.

use wrack_history::event::{EventKind, Note, TestFailure, TestOutcome};
use wrack_history::{Fact, FactRecord};
use wrack_plain_text::text::{counted, first_few, list, moment, short_duration};
use wrack_scenario::system::{ControlRun, DuringFaults, Untested};
use wrack_sim::driver::Doubt;

use super::excuse::Excuse;
use super::reach::{self, Participants};
use super::recovery::{has_recovered, longest_pause_ns, most_broken};
use super::usual_errors::while_passing;
use super::{Baseline, Ended, SuiteRuns};
use crate::testbed::Testbed;

/// A result keeps the output of this many failed tests of one run, and only the names and errors of the others.
const OUTPUTS_MAX: usize = 5;
/// A doubt names this many skipped tests, and counts the others.
const SKIPPED_NAMED_MAX: usize = 3;
/// A test that also passes after the faults is an anomaly only if it fails this often.
const RELAPSES_MIN: usize = 3;
const DID_NOT_RUN: &str = "the tests did not run often enough after the faults";
const NO_OUTAGE: &str = "and Wrack cannot tie that to an outage";
const ACCEPT: &str =
    "If such failures are acceptable, set `during_faults = \"may-fail\"` in `[system.tests]`";

/// What the verdict depends on, beside the runs.
struct Circumstances {
    during_faults: DuringFaults,
    first_fault_ns: Option<u64>,
    /// The end of the fault phase.
    heal_ns: u64,
    /// Whether a member is down for good, or an action of an operator is unfinished.
    cannot_recover: bool,
    /// See [`SuiteRuns::may_need_requests`].
    may_need_requests: bool,
}

#[derive(Debug, PartialEq)]
enum Verdict {
    Passed,
    Unknown(String),
    /// These tests of the last run have failed, and this says for how long.
    Failed(Vec<TestFailure>, String),
}

/// Records the runs on the host of the tests, and the anomalies or the doubt that follow from them. An anomaly lists
/// the errors that members also logged while the tests passed.
pub(crate) fn record(
    SuiteRuns { mut runs, may_need_requests }: SuiteRuns,
    baseline: Baseline,
    host: usize,
    testbed: &mut Testbed,
) {
    let shared = &testbed.shared;
    let suite = testbed.context.system.tests.as_ref().expect("the tests have run");
    let is_down = |member: usize| !testbed.is_free(member);
    let circumstances = Circumstances {
        during_faults: suite.during_faults,
        first_fault_ns: shared.lock().history().nemesis.first().map(|event| event.at.ns),
        heal_ns: testbed.restarts.patience.heal_ns,
        cannot_recover: testbed.cannot_recover() || (0..testbed.context.names.len()).any(is_down),
        may_need_requests,
    };
    match decide(&runs, &circumstances) {
        Verdict::Passed => {
            let excuse = runs.iter().find_map(unproven_excuse);
            let pause =
                longest_pause_ns(&runs).map(|pause_ns| Note::RecoveredDuringPause { pause_ns });
            for note in excuse.into_iter().chain(pause) {
                shared.observe(host, EventKind::Note(note));
            }
        }
        Verdict::Unknown(why) => _ = testbed.doubts.insert(Doubt::Untested(why)),
        Verdict::Failed(failures, remark) => {
            // The anomaly begins with the first failure that no fault excuses.
            let first = runs.iter().position(|it| it.run.is_after_faults && it.has_failed());
            let first = first.unwrap_or(runs.len() - 1);
            let mut silent = runs[first].silent_workers.clone();
            silent.retain(|member| {
                runs[first].run.is_after_faults
                    && runs[first..].iter().all(|later| later.silent_workers.contains(member))
            });
            runs[first].run.silent_members = silent.into_iter().map(|member| member.0).collect();
            runs[first].run.usual_errors =
                [baseline.errors.clone(), while_passing(&testbed.context, &runs)].concat();
            // Outputs list only the first few anomalies.
            let mut total =
                (failures.len() > 1).then(|| format!("; {} tests failed in all", failures.len()));
            // An anomaly finds its test by its time.
            for (ns, TestFailure { name, message, .. }) in (runs[first].ended_ns..).zip(&failures) {
                let fact = Fact::assertion_failed(
                    name.clone(),
                    format!("{message}{remark}{}", total.take().unwrap_or_default()),
                );
                shared.lock().fact(FactRecord { ns, node: host as u16, fact });
            }
            runs.last_mut().expect("a run has failed").run.failures = failures;
        }
    }
    let passed = runs.iter().filter(|ended| ended.has_passed());
    let participants = passed.filter_map(|ended| ended.participants.clone());
    let participants =
        Vec::from_iter(baseline.traffic.iter().map(Participants::from).chain(participants));
    let unreached = reach::doubts(&participants, testbed);
    testbed.doubts.extend(unreached);
    if !testbed.context.system.accepted_untested.contains(&Untested::SkippedTests) {
        testbed.doubts.extend(skipped_tests(&baseline.skipped));
    }
    let first_failed = runs.iter().position(Ended::has_failed);
    let last = runs.len().checked_sub(1);
    for (index, Ended { ended_ns, mut run, .. }) in runs.into_iter().enumerate() {
        if suite.control != Some(ControlRun::WithoutFaults) {
            let is_shown = [first_failed, last].contains(&Some(index));
            if !is_shown {
                run.failures.clear();
            }
            run.failures.iter_mut().skip(OUTPUTS_MAX).for_each(|failure| failure.lines.clear());
        }
        testbed.shared.observe_at(ended_ns, host, EventKind::TestRun(run));
    }
}

fn skipped_tests(names: &[String]) -> Option<Doubt> {
    (!names.is_empty()).then(|| {
        Doubt::Untested(format!(
            "the suite skips {} even without faults ({}): enable or deselect skipped tests, or {}",
            counted(names.len() as u64, "tests"),
            list(&first_few(names.iter().cloned(), SKIPPED_NAMED_MAX)),
            Untested::SkippedTests.remedy()
        ))
    })
}

fn decide(runs: &[Ended], circumstances: &Circumstances) -> Verdict {
    let Some(Ended { ended_ns, run: last, excuse, .. }) = runs.last() else {
        return Verdict::Unknown("the tests did not run".into());
    };
    let is_before_faults =
        |ended: &Ended| circumstances.first_fault_ns.is_none_or(|ns| ended.ended_ns < ns);
    if let Some(early) = runs.iter().find(|ended| ended.has_failed() && is_before_faults(ended)) {
        let TestFailure { name, message, .. } = &early.run.failures[0];
        return Verdict::Unknown(format!(
            "{name} failed without any fault, although it had passed in the smoke test. It is flaky, or has found a race: {message}"
        ));
    }
    if circumstances.may_need_requests
        && !circumstances.cannot_recover
        && let Some(why) = doubt_about_pools(runs, circumstances.heal_ns)
    {
        return Verdict::Unknown(why);
    }
    match last.outcome {
        TestOutcome::Passed if has_recovered(runs) => unclear_failure(runs, circumstances),
        TestOutcome::Passed => Verdict::Unknown(DID_NOT_RUN.into()),
        TestOutcome::Skipped if last.passed.is_none() => Verdict::Unknown(
            "after the faults, the test command succeeded without most of its usual requests or without its report, so \
             tests were probably skipped"
                .into(),
        ),
        TestOutcome::Skipped => Verdict::Unknown(
            "tests that pass without faults were still skipped after the faults had ended".into(),
        ),
        TestOutcome::Failed if circumstances.during_faults == DuringFaults::MustPass => {
            Verdict::Failed(last.failures.clone(), String::new())
        }
        TestOutcome::Failed if *excuse == Some(Excuse::WrongAnswer) => {
            let remark = format!(
                "; in that run of the suite, from {} to {}, no request of the tests was refused, reset or delayed, and none got a \
                 server error",
                moment(last.began_ns),
                moment(*ended_ns)
            );
            Verdict::Failed(last.failures.clone(), remark)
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

/// Says that the last failure came too late, but that broken connections in a pool can explain it.
fn doubt_about_pools(runs: &[Ended], heal_ns: u64) -> Option<String> {
    let failed = runs.iter().rfind(|ended| ended.has_failed())?;
    let (outcome, advice) = match runs.last()?.run.outcome {
        TestOutcome::Passed => ("and passed later", "To give it more time, raise `settles_within`"),
        TestOutcome::Failed => {
            ("when Wrack reached its limit on runs", "To get a verdict, make the pools smaller")
        }
        TestOutcome::Skipped => return None,
    };
    let broken = counted(most_broken(runs), "broken connections");
    let TestFailure { name, message, .. } = &failed.run.failures[0];
    Some(format!(
        "{name} still failed {} after the fault phase had ended, {outcome}: {message}. The faults had left members with at least {broken}. \
         A pool may only replace a connection when requests fail on it, so more traffic might have repaired the system in time. {advice}",
        short_duration(failed.ended_ns.saturating_sub(heal_ns))
    ))
}

/// The verdict on a suite that has recovered. By default, each of its failures needs an excuse.
fn unclear_failure(runs: &[Ended], circumstances: &Circumstances) -> Verdict {
    let is_auto = circumstances.during_faults == DuringFaults::Auto;
    for Ended { ended_ns, run, excuse, .. } in runs {
        let (failure, traffic, advice) = match *excuse {
            Some(Excuse::Unclear(failure, why)) if is_auto => {
                (failure, NO_OUTAGE, format!("{why}. {ACCEPT}"))
            }
            Some(Excuse::OnlyDelayed) if is_auto => (
                0,
                "although every request was answered without an error",
                format!(
                    "An answer was late. Either that answer was also wrong, or the test depends on timing. {ACCEPT}"
                ),
            ),
            Some(Excuse::MayHaveLostData(failure, why)) => (
                failure,
                "and Wrack cannot rule out a wrong answer",
                format!(
                    "{why}. A member restarted during that run, so data may have been lost: read the test's output. If it \
                     shows only an outage, you can set `during_faults = \"skip\"` in `[system.tests]` to check only the recovery. \
                     If the tests retry through outages, set `\"must-pass\"`, and this becomes an anomaly"
                ),
            ),
            Some(Excuse::Suspect(failure, why)) => (failure, NO_OUTAGE, why.into()),
            _ => continue,
        };
        let TestFailure { name, message, .. } = &run.failures[failure];
        return Verdict::Unknown(format!(
            "{name} failed at {}, {traffic}: {message}. {advice}",
            moment(*ended_ns)
        ));
    }
    Verdict::Passed
}

/// The note on a failure that only `during_faults` excuses.
fn unproven_excuse(Ended { ended_ns, run, excuse, .. }: &Ended) -> Option<Note> {
    let (failure, doubt) = match (*excuse)? {
        Excuse::OnlyDelayed => (0, "Its answers were late, but none reported an error"),
        Excuse::Unclear(failure, why) => (failure, why),
        _ => return None,
    };
    let TestFailure { name, message, .. } = run.failures[failure].clone();
    Some(Note::TestFailureNotChecked { test: name, ns: *ended_ns, message, doubt: doubt.into() })
}

/// The tests that failed in every run after the faults, or else those that kept failing between passes.
fn lasting_failures(runs: &[Ended], heal_ns: u64) -> Verdict {
    let after = Vec::from_iter(runs.iter().filter(|ended| ended.run.is_after_faults));
    let Some(Ended { ended_ns, run: last, .. }) = after.last() else {
        return Verdict::Unknown(DID_NOT_RUN.into());
    };
    let has_failure = |Ended { run, .. }: &Ended, failure: &TestFailure| {
        // A failed run without a report does not say which tests passed.
        let is_unnamed = run.passed.is_none() || last.passed.is_none();
        run.failures.iter().any(|other| other.name == failure.name || is_unnamed)
    };
    let count = |failure: &TestFailure| after.iter().filter(|it| has_failure(it, failure)).count();
    let failing = |least: usize| {
        Vec::from_iter(last.failures.iter().filter(|failure| count(failure) >= least).cloned())
    };
    let waited = short_duration(ended_ns.saturating_sub(heal_ns));
    let lasting = failing(after.len());
    if !lasting.is_empty() {
        let has_all = |ended: &&Ended| lasting.iter().all(|failure| has_failure(ended, failure));
        let streak = runs.iter().rev().take_while(has_all).count();
        let remark = format!(
            "; it still failed {waited} after the fault phase had ended, in {} in a row",
            counted(streak as u64, "runs")
        );
        return Verdict::Failed(lasting, remark);
    }
    let recurring = failing(RELAPSES_MIN);
    if recurring.is_empty() {
        let why =
            "the tests did not keep passing after the faults, but no single test kept failing";
        return Verdict::Unknown(why.into());
    }
    let remark =
        format!("; it still failed intermittently {waited} after the fault phase had ended");
    Verdict::Failed(recurring, remark)
}

#[cfg(test)]
mod tests {
    use wrack_history::event::TestRun;

    use super::*;

    /// Each word is a run that takes a second: `.` passes, `s` skips, and other letters are failed tests. Their failure is
    /// a wrong answer if it is `w`, probably one if it is `p` or `l`, and unclear if it is `u`. Broken connections can
    /// explain `c`. The faults begin during the second run, and end at `|`.
    fn verdict(words: &str, during_faults: DuringFaults, cannot_recover: bool) -> String {
        let (during, after) = words.split_once('|').unwrap_or((words, ""));
        let all = during
            .split_whitespace()
            .map(|word| (word, false))
            .chain(after.split_whitespace().map(|word| (word, true)));
        let runs = Vec::from_iter((0..).zip(all).map(|(began_ns, (word, is_after_faults))| {
            let (outcome, excuse) = match word {
                "." => (TestOutcome::Passed, None),
                "s" => (TestOutcome::Skipped, None),
                "w" => (TestOutcome::Failed, Some(Excuse::WrongAnswer)),
                "u" => (TestOutcome::Failed, Some(Excuse::Unclear(0, ""))),
                "p" => (TestOutcome::Failed, Some(Excuse::Suspect(0, ""))),
                "l" => (TestOutcome::Failed, Some(Excuse::MayHaveLostData(0, ""))),
                _ => (TestOutcome::Failed, Some(Excuse::Outage)),
            };
            let names = word.chars().filter(|_| outcome == TestOutcome::Failed);
            let failure = |name: char| TestFailure {
                name: name.to_string().into(),
                message: "".into(),
                lines: vec![],
            };
            let run = TestRun {
                began_ns,
                is_after_faults,
                outcome,
                passed: Some(0),
                failures: names.map(failure).collect(),
                usual_errors: Vec::new(),
                silent_members: Vec::new(),
            };
            let overlaps_fault = !is_after_faults;
            Ended {
                ended_ns: began_ns + 1,
                run,
                excuse,
                overlaps_fault,
                silent_workers: vec![],
                ended_in_fault: overlaps_fault,
                participants: None,
                requests: Some(10),
                broken: Default::default(),
            }
        }));
        let circumstances = Circumstances {
            during_faults,
            first_fault_ns: Some(2),
            heal_ns: 2,
            cannot_recover,
            may_need_requests: after.trim_end_matches(['.', ' ']).ends_with(" c"),
        };
        match decide(&runs, &circumstances) {
            Verdict::Passed => "valid".into(),
            Verdict::Unknown(_) => "unknown".into(),
            Verdict::Failed(failures, _) => {
                failures.iter().map(|failure| failure.name.as_str()).collect()
            }
        }
    }

    #[test]
    fn a_test_that_gets_a_wrong_answer_or_keeps_failing_after_the_faults_is_an_anomaly() {
        for (runs, expected) in [
            (". . | . . . .", "valid"),
            (". . | . . .", "unknown"),
            (". a ab | . . . . .", "valid"),
            (". a | a a . . . . .", "valid"),
            (". u | . . . . .", "valid"),
            (". p | . . . . .", "unknown"),
            (". l | . . . . .", "unknown"),
            (". w", "w"),
            (". . | ab ac ab", "a"),
            (". . | a . a . a", "a"),
            (". . | c c c", "unknown"),
            (". . | a c . . . . .", "unknown"),
            (". . | a a c a", "a"),
            (". . | . a", "unknown"),
            (". . | a b", "unknown"),
            (". . | a s", "unknown"),
            ("a . | . . . . .", "unknown"),
            ("a a | a a", "unknown"),
            (". .", "unknown"),
            ("", "unknown"),
        ] {
            assert_eq!(verdict(runs, DuringFaults::MayFail, false), expected, "{runs}");
        }
        assert_eq!(verdict(". a | a a", DuringFaults::MayFail, true), "unknown");
        assert_eq!(verdict(". u | . . . . .", DuringFaults::Auto, false), "unknown");
    }

    #[test]
    fn a_suite_that_fails_periodically_is_not_valid_at_any_point() {
        for (period, length) in (2..=5).flat_map(|period| (0..40).map(move |it| (period, it))) {
            let after = (1..=length).map(|nth| if nth % period == 0 { "a " } else { ". " });
            let runs = format!(". a | {}", String::from_iter(after));
            assert_ne!(verdict(&runs, DuringFaults::MayFail, false), "valid", "{runs}");
        }
    }

    #[test]
    fn tests_that_must_pass_may_be_skipped_but_may_not_fail() {
        for (runs, expected) in
            [(". ab", "ab"), (". s | . . . . .", "valid"), (". . | a", "a"), ("a", "unknown")]
        {
            assert_eq!(verdict(runs, DuringFaults::MustPass, false), expected, "{runs}");
        }
    }
}
