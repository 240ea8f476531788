//! The runs of a system's own test suite.

use wrack_guarantees::Code;
use wrack_history::event::{Event, TestFailure, TestOutcome, TestRun};
use wrack_history::{Judgement, Run, SmolStr, Verdict};

use crate::members::Summary;
use crate::{errors, fault, text};

/// The failures of the last run with their output, a count of all runs, and the first failure that was allowed.
pub fn events(run: &Run) -> Vec<Summary> {
    let all =
        Vec::from_iter(run.events.iter().filter_map(|event| Some((event.ns, event.test_run()?))));
    let Some(((ended_ns, last), earlier)) = all.split_last() else { return Vec::new() };
    let failed = |TestFailure { name, message, lines }: &TestFailure, suite: &TestRun, ns: u64| {
        let words = format!("{name} failed {}: {message}", when(run, suite.began_ns, ns));
        Summary { words, lines: lines.clone() }
    };
    let mut events =
        Vec::from_iter(last.failures.iter().map(|failure| failed(failure, last, *ended_ns)));
    events.push(Summary { words: counts(&all, run.phases.heal_ns), lines: Vec::new() });
    let first = earlier.iter().find_map(|(ns, one)| Some(failed(one.failures.first()?, one, *ns)));
    events.extend(first.map(|Summary { words, lines }| Summary {
        words: format!("first failure: {words}"),
        lines,
    }));
    events
}

/// Wrack learns of a failure only when the suite ends, so the test may have failed during a fault that was over by then.
fn when(run: &Run, began_ns: u64, ended_ns: u64) -> String {
    let ends_ns = run.faults.iter().filter_map(errors::end_ns);
    let Some(healed_ns) = ends_ns.filter(|ns| (began_ns + 1..=ended_ns).contains(ns)).max() else {
        let circumstances = errors::circumstances(run, ended_ns, fault::in_time);
        return format!("at {} {circumstances}", text::moment(ended_ns));
    };
    let circumstances = errors::circumstances(run, healed_ns - 1, fault::in_time);
    let [from, to] = [began_ns, ended_ns].map(text::moment);
    format!("between {from} and {to}, possibly {circumstances}")
}

/// Whether this is the name of a test that failed in the last run.
pub(crate) fn has_failed(run: &Run, name: &str) -> bool {
    let last = run.events.iter().rev().find_map(Event::test_run);
    last.is_some_and(|last| last.failures.iter().any(|failure| failure.name == name))
}

/// The last lines of output of the first test that failed in the last run.
pub(crate) fn last_lines(run: &Run, count: usize) -> &[SmolStr] {
    let last = run.events.iter().rev().find_map(Event::test_run);
    let lines =
        last.and_then(|last| last.failures.first()).map_or(&[][..], |failure| &failure.lines);
    &lines[lines.len().saturating_sub(count)..]
}

/// `3 tests: 8 runs in the fault phase (5 passed, 3 failed), 1 run after the faults (1 passed)`
fn counts(all: &[(u64, &TestRun)], heal_ns: u64) -> String {
    let is_after = |run: &TestRun| run.is_after_faults || run.began_ns > heal_ns;
    let phase = |is_after_faults: bool| {
        let runs = Vec::from_iter(all.iter().filter(|(_, run)| is_after(run) == is_after_faults));
        let outcomes = [
            (TestOutcome::Passed, "passed"),
            (TestOutcome::Failed, "failed"),
            (TestOutcome::Skipped, "skipped tests"),
        ];
        let outcomes = outcomes.into_iter().filter_map(|(outcome, word)| {
            let count = runs.iter().filter(|(_, run)| run.outcome == outcome).count();
            (count > 0).then(|| format!("{count} {word}"))
        });
        let outcomes = Vec::from_iter(outcomes).join(", ");
        let when = if is_after_faults { "after the faults" } else { "in the fault phase" };
        (!runs.is_empty())
            .then(|| format!("{} {when} ({outcomes})", text::counted(runs.len() as u64, "runs")))
    };
    let mut phases = Vec::from_iter([false, true].into_iter().filter_map(phase)).join(", ");
    let has_recovered = all.last().is_some_and(|(_, run)| run.outcome == TestOutcome::Passed);
    let last_failure = all.iter().rfind(|(_, run)| run.outcome == TestOutcome::Failed);
    if let Some((ended_ns, _)) = last_failure.filter(|(_, run)| has_recovered && is_after(run)) {
        let late = text::short_duration(ended_ns.saturating_sub(heal_ns));
        phases += &format!("; the last failure was {late} after the fault phase");
    }
    if all.iter().any(|(_, run)| !is_after(run) && run.outcome == TestOutcome::Failed) {
        phases += "; tests that fail during a fault are not run again until the faults change";
    }
    match all
        .iter()
        .filter(|(_, run)| run.outcome == TestOutcome::Passed)
        .find_map(|(_, run)| run.passed)
    {
        Some(count) => format!("{}: {phases}", text::counted(count.into(), "tests")),
        None => phases,
    }
}

/// Whether a failed test may be the reason why a run is unknown. Its assertions have not passed then.
pub(crate) fn is_in_doubt(run: &Run) -> bool {
    let mut runs = run.events.iter().filter_map(Event::test_run);
    run.verdict == Verdict::Unknown && runs.any(|one| one.outcome == TestOutcome::Failed)
}

/// Whether a judgement says that the assertions have passed, although a failed test is in doubt.
pub(crate) fn undermines(run: &Run, judgement: &Judgement) -> bool {
    judgement.code == Code::Assert && judgement.verdict == Verdict::Valid && is_in_doubt(run)
}
