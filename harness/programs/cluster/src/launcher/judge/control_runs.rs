//! Rules out that a test suite is flaky, has broken itself, or has repaired the system by pausing.
//!
//! A failed test counts only if it keeps passing in a control run without faults. And if a fault keeps a test from
//! deleting the user that it has created, the test fails from then on, although the system is correct. So a lasting
//! failure must also occur when no test runs during the faults.
//!
//! A cached error that each request renews expires when the tests pause. So a recovery after a long pause counts only if it
//! also occurs under steady traffic.

mod timed_faults;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use wrack_history::event::{Event, EventKind, Note, TestFailure, TestOutcome, TestRun};
use wrack_history::load::Environment;
use wrack_history::run::TEST_RUNNER;
use wrack_history::{Fact, FactRecord, SmolStr};
use wrack_plain_text::text::{moment, short_duration};
use wrack_runner::{Record, RunRequest};
use wrack_scenario::system::{ControlRun, DuringFaults, SteadyLoad, TestSuite, Untested};
use wrack_scenario::{Scenario, System};
use wrack_sim::TraceLevel;
use wrack_sim::driver::Doubt;

use crate::launcher::system;

/// The test runs without faults that this process has made, by system and latencies.
static WITHOUT_FAULTS: Mutex<Vec<(System, Environment, Vec<TestRun>)>> = Mutex::new(Vec::new());

/// Turns the failures of tests, or their recovery after a pause, into a doubt unless control runs confirm them.
pub(super) fn rule_out(request: &RunRequest<'_>, record: &mut Record) {
    if request.is_trial {
        return;
    }
    if first_failure(record).is_none() {
        let flaky = flaky_test_behind_doubt(request, record);
        record.doubts.splice(..0, flaky.map(Doubt::Untested));
        let doubt = check_recovery_under_load(request, record);
        record.doubts.extend(doubt.map(Doubt::Untested));
        return;
    }
    let doubt = remove_flaky_tests(request, record).or_else(|| remove_leftovers(request, record));
    record.doubts.extend(doubt.map(Doubt::Untested));
}

/// Removes the failures of tests that also fail without faults. Returns a doubt if no other failure remains.
fn remove_flaky_tests(request: &RunRequest<'_>, record: &mut Record) -> Option<String> {
    let (name, message) = first_failure(record)?;
    let runs = runs_without_faults(request);
    let names = &record.names;
    let is_flaky =
        |fact: &FactRecord| failed_test(fact, names).is_some_and(|it| failures(&runs, &it.0) > 0);
    record.recording.facts.retain(|fact| !is_flaky(fact));
    first_failure(record).is_none().then(|| flaky(&runs, &name, &message))
}

/// A run is in doubt after tests have failed. If a test also fails without faults, that is the first thing to fix.
fn flaky_test_behind_doubt(request: &RunRequest<'_>, record: &Record) -> Option<String> {
    let mut own_runs = record.events.iter().filter_map(Event::test_run);
    let has_failed = own_runs.any(|run| run.outcome == TestOutcome::Failed);
    let is_in_doubt = record.doubts.iter().any(|doubt| matches!(doubt, Doubt::Untested(_)));
    if !has_failed || !is_in_doubt {
        return None;
    }
    let runs = runs_without_faults(request);
    let failure = runs.iter().find_map(|run| run.failures.first())?;
    Some(flaky(&runs, &failure.name, &failure.message))
}

/// The number of runs in which the test of this name failed.
fn failures(runs: &[TestRun], name: &str) -> usize {
    runs.iter().filter(|run| run.failures.iter().any(|failure| failure.name == name)).count()
}

fn flaky(runs: &[TestRun], name: &str, message: &str) -> String {
    format!(
        "{name} is flaky: it also failed in {} of {} runs without any fault: {message}",
        failures(runs, name),
        runs.len()
    )
}

/// Repeats the suite without faults. All seeds use the same control seed, so they agree on which tests are flaky, and
/// can share the result unless they also have clients.
fn runs_without_faults(request: &RunRequest<'_>) -> Vec<TestRun> {
    let system = &system::subject(request).system;
    let environment = &request.scenario.environment;
    let known = || WITHOUT_FAULTS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((.., runs)) = known().iter().find(|it| it.0 == *system && it.1 == *environment) {
        return runs.clone();
    }
    let scenario = Scenario {
        faults: Vec::new(),
        branches: Vec::new(),
        stalls_per_million: None,
        ..request.scenario.clone()
    };
    let request = &RunRequest { seed: 0, ..*request };
    let repeat = |suite: &mut TestSuite| suite.control = Some(ControlRun::WithoutFaults);
    let control = control_run(request, scenario, repeat);
    let runs = Vec::from_iter(control.events.iter().filter_map(Event::test_run).cloned());
    if system.has_only_tests() && !runs.is_empty() {
        known().push((system.clone(), environment.clone(), runs.clone()));
    }
    runs
}

/// Removes lasting failures that need an interrupted test run, and returns the doubt that replaces them.
fn remove_leftovers(request: &RunRequest<'_>, record: &mut Record) -> Option<String> {
    let suite = system::subject(request).system.tests.as_ref()?;
    let runs = Vec::from_iter(record.events.iter().filter_map(Event::test_run));
    let was_interrupted =
        runs.iter().any(|run| !run.is_after_faults && run.outcome != TestOutcome::Passed);
    // A wrong answer ends the test runs before the faults end.
    let is_lasting = runs.last()?.is_after_faults;
    if !was_interrupted || !is_lasting || suite.during_faults != DuringFaults::Auto {
        return None;
    }
    let (name, message) = first_failure(record)?;
    let skip = |suite: &mut TestSuite| suite.during_faults = DuringFaults::Skip;
    let faults = timed_faults::replace_failpoints(&request.scenario.faults, record);
    let scenario = Scenario { faults, ..request.scenario.clone() };
    if first_failure(&control_run(request, scenario, skip)).is_some() {
        return None;
    }
    let names = &record.names;
    record.recording.facts.retain(|fact| failed_test(fact, names).is_none());
    Some(format!(
        "{name} keeps failing: {message}. It recovered in a control run that ran no tests during the faults, so an interrupted test \
         may have left data behind. It may also be a bug that needs a request or exact timing. If your tests use fresh names or clean \
         up before they start, set `during_faults = \"may-fail\"` in `[system.tests]`, and this becomes an anomaly"
    ))
}

/// Replaces the warning about a recovery during a pause with the result of a control run under steady traffic. Returns a
/// doubt unless the system recovers there.
fn check_recovery_under_load(request: &RunRequest<'_>, record: &mut Record) -> Option<String> {
    let pause_ns = record.events.iter().find_map(warned_pause_ns)?;
    let runs = record.events.iter().filter_map(Event::test_run);
    let after = Vec::from_iter(runs.filter(|run| run.is_after_faults));
    let passes = after.iter().rev().take_while(|run| run.outcome == TestOutcome::Passed);
    let load = SteadyLoad::for_recovery(passes.last()?.began_ns - after.first()?.began_ns);
    let steadily = |suite: &mut TestSuite| suite.control = Some(ControlRun::Steady(load));
    let control = control_run(request, request.scenario.clone(), steadily);
    let control_runs = Vec::from_iter(control.events.iter().filter_map(Event::test_run));
    let result = UnderLoad::from_runs(&control_runs, load);
    let system = &system::subject(request).system;
    if result == UnderLoad::Untested
        && system.accepted_untested.contains(&Untested::RecoveryUnderLoad)
    {
        return None;
    }
    record.events.retain(|event| warned_pause_ns(event).is_none());
    match result {
        UnderLoad::Recovered => None,
        UnderLoad::NotRecovered => {
            Some(no_recovery_under_load(pause_ns, load, control_runs.last().copied()))
        }
        UnderLoad::Untested => Some(format!(
            "the tests recovered only after Wrack had paused them for up to {}, and a control run could not test the recovery \
             under steady traffic. If that is acceptable, {}",
            short_duration(pause_ns),
            Untested::RecoveryUnderLoad.remedy()
        )),
    }
}

/// What a control run shows about a recovery under steady traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UnderLoad {
    Recovered,
    NotRecovered,
    /// The control run has paused too, or it never met the failure, which can happen in real time.
    Untested,
}

impl UnderLoad {
    fn from_runs(runs: &[&TestRun], load: SteadyLoad) -> Self {
        let has_passed = |run: &&TestRun| run.outcome == TestOutcome::Passed;
        if !runs.last().is_some_and(|last| last.is_after_faults && has_passed(last)) {
            return Self::NotRecovered;
        }
        if runs.iter().all(has_passed) || load.pause_ns > SteadyLoad::PAUSE_NS {
            return Self::Untested;
        }
        Self::Recovered
    }
}

fn warned_pause_ns(event: &Event) -> Option<u64> {
    let EventKind::Note(Note::RecoveredDuringPause { pause_ns }) = event.kind else { return None };
    Some(pause_ns)
}

/// `last` is the last test run of the control run.
fn no_recovery_under_load(pause_ns: u64, load: SteadyLoad, last: Option<&TestRun>) -> String {
    let recovery = format!(
        "the tests recovered, but Wrack had paused them for up to {}. In a control run that retried them after {}",
        short_duration(pause_ns),
        short_duration(load.pause_ns)
    );
    let Some(last) = last.filter(|run| run.outcome != TestOutcome::Passed) else {
        return format!("{recovery}, the tests did not run to the end");
    };
    let result = match last.failures.first() {
        Some(TestFailure { name, message, .. }) => {
            format!("{name} still failed at {}: {message}", moment(last.began_ns))
        }
        None => format!("tests were still skipped at {}", moment(last.began_ns)),
    };
    format!(
        "{recovery}, {result}. The system may not recover under steady traffic. Look for a cached error or a circuit breaker \
         that each request renews"
    )
}

/// Runs a scenario with a changed suite. It logs to another folder, so that the original logs remain.
fn control_run(
    request: &RunRequest<'_>,
    mut scenario: Scenario,
    change: impl Fn(&mut TestSuite),
) -> Record {
    let subject = Arc::make_mut(scenario.subject.as_mut().expect("it was fitted to a system"));
    subject.system.tests.iter_mut().for_each(change);
    let has_folder = !subject.folder.as_os_str().is_empty();
    if has_folder {
        static FOLDERS: AtomicU64 = AtomicU64::new(0);
        let number = FOLDERS.fetch_add(1, Ordering::Relaxed);
        subject.folder.push(format!(".control-run-{}-{number}", std::process::id()));
    }
    let folder = subject.folder.clone();
    let control = RunRequest {
        scenario: &scenario,
        trace: TraceLevel::Hash,
        sampling: None,
        functions: false,
        ..*request
    };
    let record = system::execute(&control).record;
    if has_folder {
        let _ = std::fs::remove_dir_all(folder);
    }
    record
}

/// The name and the message of the first test that violates `assertions`.
fn first_failure(record: &Record) -> Option<(SmolStr, SmolStr)> {
    record.recording.facts.iter().find_map(|fact| failed_test(fact, &record.names))
}

fn failed_test(record: &FactRecord, names: &[SmolStr]) -> Option<(SmolStr, SmolStr)> {
    let Fact::AssertionFailed { name, message, .. } = &record.fact else { return None };
    (names.get(usize::from(record.node))? == TEST_RUNNER).then(|| (name.clone(), message.clone()))
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;

    use super::TestOutcome::{Failed, Passed, Skipped};
    use super::*;

    fn under_load(outcomes: &[TestOutcome], recovery_ns: u64) -> UnderLoad {
        let runs = Vec::from_iter(outcomes.iter().map(|outcome| TestRun {
            began_ns: 0,
            is_after_faults: true,
            outcome: *outcome,
            passed: None,
            failures: Vec::new(),
            usual_errors: Vec::new(),
            silent_members: Vec::new(),
        }));
        UnderLoad::from_runs(&Vec::from_iter(&runs), SteadyLoad::for_recovery(recovery_ns))
    }

    #[test]
    fn only_a_failure_and_a_recovery_without_pauses_confirm_a_recovery_under_load() {
        assert_eq!(under_load(&[Failed, Passed], 500 * SECOND), UnderLoad::Recovered);
        assert_eq!(under_load(&[Failed, Passed], 501 * SECOND), UnderLoad::Untested);
        assert_eq!(under_load(&[Passed, Passed], 20 * SECOND), UnderLoad::Untested);
        for outcomes in [&[][..], &[Passed, Failed], &[Failed, Skipped]] {
            assert_eq!(under_load(outcomes, 20 * SECOND), UnderLoad::NotRecovered);
        }
    }
}
