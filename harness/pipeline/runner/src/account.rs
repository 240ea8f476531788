//! Builds the account of a run. Its verdict, its doubts and whether it is as expected all follow from that account.

use wrack_history::account::{
    Account, Conclusion, Entry, Outcome, Subject, Waiver, is_tested_enough,
};
use wrack_history::action::outcome::{ActionOutcome, ActionStatus};
use wrack_history::event::{EventKind, TestFailure, TestOutcome};
use wrack_history::fault::ResolvedFault;
use wrack_history::run::Slo;
use wrack_history::{Judgement, Run, ScheduledFault, Verdict};
use wrack_plain_text::text;
use wrack_scenario::regression::Notice;
use wrack_scenario::{Expectation, Scenario};

use crate::judge::undecided;
use crate::vacuity::{self, Vacuity};
use crate::watch::ASSERT;
use crate::{actions, architecture};

/// The name of an entry for a doubt about the run as a whole.
const WHOLE_RUN: &str = "a complete run";
/// The name of an entry for too few operations.
pub(crate) const LOAD: &str = "the load";

/// Opens the account of a judged run with everything but its SLOs. `is_whole` is false if the run ended early or never began.
pub(crate) fn open(scenario: &Scenario, run: &mut Run, is_whole: bool) {
    let of_run = |reason: &String| Entry::not_tested(Subject::Run, WHOLE_RUN, reason);
    let mut entries = Vec::from_iter(run.recorded_doubts.iter().flatten().map(of_run));
    entries.extend(run.judgements.iter().map(promise));
    entries.extend(tests(run));
    if is_whole {
        entries.extend(architecture::untested_promises(scenario));
        let vacuity = Vacuity::assess(scenario, &run.history, &run.faults, &run.sometimes);
        run.is_barely_tested |= vacuity.is_barely_tested;
        let of_load = |reason| Entry::not_tested(Subject::Run, LOAD, reason);
        entries.extend(vacuity.too_little().into_iter().map(of_load));
        entries.extend(schedule(scenario, run, &vacuity));
    }
    for notice in scenario.notices.iter().filter(|notice| matches!(notice, Notice::Doubt(_))) {
        entries.push(Entry::not_tested(Subject::Run, "the regression", notice.text()));
    }
    run.account = Account { entries };
    derive_verdict(run);
}

/// Adds the SLOs, and accepts what the variant expects.
pub(crate) fn close(run: &mut Run, variant: &Expectation) {
    derive_verdict(run);
    let mut entries = std::mem::take(&mut run.account.entries);
    if variant.anomaly.is_some() {
        let is_unexpected = |entry: &Entry| {
            let mut named =
                run.judgements.iter().filter(|one| text::name_of(&one.code) == entry.name);
            named.any(|one| one.anomalies.iter().any(|anomaly| run.foreign.contains(&anomaly.code)))
        };
        let accept = |entry: Entry| {
            let is_expected = !is_unexpected(&entry) && !entry.is_unreachable_promise();
            entry.accepted(is_expected.then_some(Waiver::Expect))
        };
        entries = entries.into_iter().map(accept).collect();
    }
    let is_exempt = run.slo_terms.exemption.is_some();
    for slo in &run.slos {
        let is_miss_expected = slo.met == Some(false) && run.expects_miss(slo);
        let is_shared = run.slo_terms.share_of(&slo.name).is_some()
            || slo.met.is_none() && slo.pooled.is_some();
        let entry = objective(slo)
            .accepted(is_miss_expected.then_some(Waiver::Misses))
            .accepted(is_shared.then_some(Waiver::Share))
            .accepted(is_exempt.then_some(Waiver::Expect));
        entries.push(entry);
    }
    run.account = Account { entries };
    run.as_expected = run.account.conclusion() == Conclusion::Pass;
}

fn derive_verdict(run: &mut Run) {
    run.verdict = run.account.verdict();
    run.doubts = run.account.doubts().filter_map(|entry| entry.reason.clone()).collect();
}

/// Makes the judgement at this position unknown, in the account as well.
pub(crate) fn withdraw_promise(run: &mut Run, index: usize, reason: &str) {
    let judgement = &mut run.judgements[index];
    let judged = promise(judgement);
    *judgement = undecided(&judgement.code, reason);
    for entry in run.account.entries.iter_mut().filter(|entry| **entry == judged) {
        *entry = promise(judgement);
    }
}

pub(crate) fn promise(judgement: &Judgement) -> Entry {
    let name = text::name_of(&judgement.code);
    if judgement.verdict != Verdict::Unknown {
        return Entry::new(Subject::Promise, name, judgement.verdict.into());
    }
    let reason = judgement.reason.as_deref().unwrap_or("a limit was reached");
    Entry::not_tested(Subject::Promise, &name, format!("{name}: {reason}"))
}

/// An entry for each test that violates `assertions`, or one for a suite that passed in the end. Otherwise the run has a doubt.
fn tests(run: &Run) -> Vec<Entry> {
    let last = run.events.iter().rev().find_map(|event| match &event.kind {
        EventKind::TestRun(suite) => Some(suite),
        _ => None,
    });
    let Some(suite) = last else { return Vec::new() };
    if run.anomalies().any(|anomaly| anomaly.code == ASSERT) {
        let broken = |failure: &TestFailure| Entry {
            reason: Some(format!("{}: {}", failure.name, failure.message)),
            ..Entry::new(Subject::Test, failure.name.clone(), Outcome::Broken)
        };
        return suite.failures.iter().map(broken).collect();
    }
    let has_doubts = run.recorded_doubts.iter().flatten().next().is_some();
    let has_passed = suite.outcome == TestOutcome::Passed && !has_doubts;
    Vec::from_iter(has_passed.then(|| Entry::new(Subject::Test, "suite", Outcome::Held)))
}

fn objective(slo: &Slo) -> Entry {
    let outcome = match slo.met {
        Some(true) => return Entry::new(Subject::Slo, &slo.name, Outcome::Held),
        Some(false) => Outcome::Broken,
        None => Outcome::NotTested,
    };
    let reason = format!("{}: {}", slo.name, slo.observed);
    Entry { reason: Some(reason), ..Entry::new(Subject::Slo, &slo.name, outcome) }
}

/// An entry for each fault and action of the file. The random faults of a swarm count only over many seeds.
fn schedule(scenario: &Scenario, run: &Run, vacuity: &Vacuity<'_>) -> Vec<Entry> {
    let resolved = Vec::from_iter(vacuity::with_entries(scenario, &run.faults));
    let is_stated = |entry: &&ScheduledFault| !scenario.is_drawn || entry.min_effect > 0;
    let stated = Vec::from_iter(scenario.faults.iter().filter(is_stated));
    let kinds = Vec::from_iter(
        stated.iter().map(|entry| actions::name(scenario, entry).unwrap_or(&entry.fault.kind)),
    );
    let mut entries = Vec::new();
    for (index, (entry, kind)) in stated.iter().zip(&kinds).enumerate() {
        let is_alike = |other: &&&str| *other == kind;
        let name = match kinds.iter().filter(is_alike).count() {
            1 => (*kind).to_owned(),
            _ => format!("{kind} #{}", kinds[..=index].iter().filter(is_alike).count()),
        };
        let own = resolved.iter().filter(|(owner, _)| std::ptr::eq(*owner, *entry));
        let occurrences = Vec::from_iter(own.map(|(_, occurrence)| *occurrence));
        entries.push(match actions::name(scenario, entry) {
            Some(_) => action(&name, entry, &occurrences, run, vacuity),
            None => fault(&name, entry, &occurrences, run, vacuity),
        });
    }
    entries
}

fn fault(
    name: &str,
    entry: &ScheduledFault,
    occurrences: &[&ResolvedFault],
    run: &Run,
    vacuity: &Vacuity<'_>,
) -> Entry {
    let held = Entry::new(Subject::Fault, name, Outcome::Held);
    let weakness = |one: &&ResolvedFault| {
        architecture::idle_target(run, entry, one).or_else(|| vacuity.weakness(entry, one))
    };
    let weak = Vec::from_iter(occurrences.iter().filter_map(weakness));
    let tested = (occurrences.len() - weak.len()) as u64;
    let reason = match weak.into_iter().next() {
        Some(reason) if !is_tested_enough(tested, occurrences.len() as u64) => Some(reason),
        _ => vacuity.cut_short(entry, occurrences),
    };
    let result = match reason {
        Some(reason) => Entry::not_tested(Subject::Fault, name, reason),
        None if entry.min_effect == 0 && occurrences.iter().all(|one| one.effect == 0) => {
            Entry::not_tested(Subject::Fault, name, format!("fault {name} had no effect"))
                .accepted(Some(Waiver::MinEffect))
        }
        None => held,
    };
    Entry { depends_on_seed: true, ..result }
}

/// An action that found nothing to change was carried out all the same, and so was an autoscaler that had no reason to act.
fn action(
    name: &str,
    entry: &ScheduledFault,
    occurrences: &[&ResolvedFault],
    run: &Run,
    vacuity: &Vacuity<'_>,
) -> Entry {
    let doubt = |action: &&ResolvedFault| actions::doubt(entry, action, run.outcome_of(action)?);
    let unfinished = occurrences.iter().find_map(doubt);
    let weak = || occurrences.iter().find_map(|one| vacuity.weakness(entry, one));
    if let Some(reason) = unfinished.or_else(weak) {
        return Entry::not_tested(Subject::Action, name, reason);
    }
    let is_done = |outcome: &ActionOutcome| outcome.status == ActionStatus::Done;
    let was_done = occurrences.iter().any(|one| run.outcome_of(one).is_some_and(is_done));
    if entry.min_effect == 0 && !was_done {
        return Entry::not_tested(
            Subject::Action,
            name,
            format!("action {name} was not completed"),
        )
        .accepted(Some(Waiver::Optional));
    }
    Entry::new(Subject::Action, name, Outcome::Held)
}
