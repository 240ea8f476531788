//! Rules out that a test suite has broken itself.
//!
//! If a fault keeps a test from deleting the user that it has created, the test fails from then on, although the system
//! is correct. So a lasting failure counts only if it also occurs when no test runs during the faults.

use std::sync::Arc;

use wrack_driver::Doubt;
use wrack_history::event::{Event, TestOutcome};
use wrack_history::run::TEST_RUNNER;
use wrack_history::{Fact, FactRecord, SmolStr};
use wrack_runner::{Record, RunRequest};
use wrack_scenario::system::DuringFaults;
use wrack_sim::TraceLevel;

use crate::system;

/// Turns the failures of tests into a doubt, unless a control run confirms them.
pub(super) fn rule_out(request: &RunRequest<'_>, record: &mut Record) {
    let suite = system::subject(request).system.tests.as_ref();
    let mut runs = record.events.iter().filter_map(Event::test_run);
    let was_interrupted =
        runs.any(|run| !run.is_after_faults && run.outcome != TestOutcome::Passed);
    if request.is_trial
        || !was_interrupted
        || suite.is_none_or(|it| it.during_faults != DuringFaults::Auto)
    {
        return;
    }
    let Some((name, message)) = first_failure(record) else { return };
    if first_failure(&control_run(request)).is_some() {
        return;
    }
    let names = &record.names;
    record.recording.facts.retain(|fact| failed_test(fact, names).is_none());
    record.doubts.push(Doubt::Untested(format!(
        "{name} keeps failing, but only if the tests also run during the faults: {message}. Either the system does not recover from \
         these requests, or an interrupted test has left data behind. If your tests use fresh names or clean up before they start, \
         set `during_faults = \"may-fail\"` in `[system.tests]`, and this becomes an anomaly"
    )));
}

/// The same run without tests during the faults. It logs to another folder, so that the original logs remain.
fn control_run(request: &RunRequest<'_>) -> Record {
    let mut scenario = request.scenario.clone();
    let subject = Arc::make_mut(scenario.subject.as_mut().expect("it was fitted to a system"));
    subject.system.tests.iter_mut().for_each(|suite| suite.during_faults = DuringFaults::Skip);
    let has_folder = !subject.folder.as_os_str().is_empty();
    if has_folder {
        subject.folder.push(format!(".control-run-{}-{}", std::process::id(), request.seed));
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
    let Fact::AssertionFailed { name, message } = &record.fact else { return None };
    (names.get(usize::from(record.node))? == TEST_RUNNER).then(|| (name.clone(), message.clone()))
}
