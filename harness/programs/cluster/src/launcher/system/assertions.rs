//! Judges what a running system asserts: its tests, its invariants, its forbidden texts, and the assertions inside its programs.

use std::collections::BTreeSet;

use wrack_checkers::{Evidence, by_code};
use wrack_history::event::{Event, EventKind, TestOutcome};
use wrack_history::{Fact, Judgement, Settings, Verdict};
use wrack_runner::states::Moment;
use wrack_runner::{Record, RunRequest};
use wrack_scenario::System;
use wrack_sim::chance::Digest;

const ASSERT: &str = "ASSERT";

/// Replaces the judgement that was made during the run by one of all facts. Programs that assert need not promise that.
pub(crate) fn judge_assertions(
    system: &System,
    record: &mut Record,
    judgements: &mut Vec<Judgement>,
) {
    if system.programs.is_some() {
        return;
    }
    let facts = &record.recording.facts;
    let (mut samples, mut evaluated) = (0, BTreeSet::new());
    for event in &record.events {
        match &event.kind {
            EventKind::Sampled(sampled) => samples += sampled.samples,
            EventKind::Assertion(one) if !one.is_situation => {
                evaluated.extend((one.is_reached || !one.is_required).then_some(&one.name));
            }
            _ => {}
        }
    }
    let is_promised = judgements.extract_if(.., |one| one.code == ASSERT).count() > 0;
    let has_failed = facts.iter().any(|one| matches!(one.fact, Fact::AssertionFailed { .. }));
    if !is_promised && !has_failed && evaluated.is_empty() {
        return;
    }
    let evidence = Evidence {
        facts,
        nodes: &record.names,
        ..Evidence::of_history(&record.recording.history, "")
    };
    let guarantee = by_code(ASSERT).expect("it is built in");
    let mut judgement = guarantee.judge(&evidence, &Settings::default());
    judgement.examined.clear();
    let counts = [
        ("test runs", record.events.iter().filter_map(Event::test_run).count() as u64),
        ("invariant samples", samples),
        ("program assertions", evaluated.len() as u64),
        ("forbidden texts", system.forbidden.len() as u64),
    ];
    for (what, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
        judgement.examine(what, count);
    }
    // A result of an earlier version has no counts of samples.
    let is_vacuous = judgement.examined.is_empty() && system.invariants.is_empty();
    if is_vacuous && judgement.verdict == Verdict::Valid {
        judgement.doubt("the system file has no invariant, and no program evaluated an assertion");
    }
    let last_test_run = record.events.iter().rev().find_map(Event::test_run);
    if judgement.verdict == Verdict::Valid
        && last_test_run.is_some_and(|run| run.outcome != TestOutcome::Passed)
    {
        judgement.doubt("the last run of the tests did not pass");
    }
    judgements.insert(judgements.partition_point(|one| one.code.as_str() < ASSERT), judgement);
}

/// Notes the assertions that the run has reached, for sweeps. A search continues from the situations among them.
pub(super) fn note_reached(request: &RunRequest<'_>, record: &mut Record) {
    let mut known = BTreeSet::new();
    for event in &record.events {
        let EventKind::Assertion(one) = &event.kind else { continue };
        if one.is_reached && one.is_required {
            *record.recording.sometimes.entry(one.name.clone()).or_default() += 1;
            let state = Digest::of(&one.name) as u32;
            if request.states && one.is_situation && known.insert(state) {
                record.samples.states.push(Moment { state, us: event.ns / 1_000 });
            }
        }
    }
}
