//! Finds what a scenario asks of real programs, and a run could not test.

use wrack_history::event::{Event, LogEntry, LogLine, Note, TestOutcome};
use wrack_history::fault::ResolvedFault;
use wrack_history::{FaultKind, MetricId};
use wrack_plain_text::text::moment;
use wrack_runner::{Record, RunRequest};
use wrack_scenario::slo::selection::measures_requests;
use wrack_scenario::system::Untested;
use wrack_scenario::{Objective, Scenario};
use wrack_sim::driver::Doubt;

/// How programs report `ENOSPC`, in lower case.
const NO_SPACE: [&str; 4] = ["no space left", "enospc", "disk is full", "disk full"];

/// The doubts about a run that has taken place.
pub(super) fn doubts(request: &RunRequest<'_>, record: &Record) -> Vec<Doubt> {
    let (scenario, subject) = (request.scenario, super::subject(request));
    let of_note = |note: &Note| {
        match note {
        Note::RacesNotSearched { code } if subject.demands_races => Some(format!(
            "the scenario sets `stalls`, but Wrack cannot stall threads in {code}: remove `stalls`, or {}",
            Untested::Races.remedy()
        )),
        Note::CasNotMeasured if scenario.slos.iter().any(includes_cas) => Some(
            "an SLO includes `cas`, which was not measured because the client program reports mismatches and errors alike: \
             answer a mismatch with `{\"ok\": false}`, or limit the SLO to another `function`"
                .to_owned(),
        ),
        _ => None,
    }
    };
    let mut doubts =
        Vec::from_iter(record.events.iter().filter_map(Event::note).filter_map(of_note));
    // In virtual time, the effect of a full disk is the number of calls that it failed.
    if !subject.system.is_supervised {
        doubts.extend(
            record.faults.iter().filter_map(|fault| idle_full_disk(fault, scenario, record)),
        );
    }
    doubts.into_iter().map(Doubt::Untested).collect()
}

fn includes_cas(slo: &Objective) -> bool {
    measures_requests(slo.metric)
        && slo.metric != MetricId::Staleness
        && slo.function.as_ref().is_none_or(|function| function == "cas")
}

/// Says if nothing shows that a full disk has failed a write.
fn idle_full_disk(fault: &ResolvedFault, scenario: &Scenario, record: &Record) -> Option<String> {
    let needs_effect =
        scenario.faults.iter().any(|entry| entry.id == fault.id && entry.min_effect > 0);
    if fault.kind != FaultKind::DiskFull || !needs_effect {
        return None;
    }
    let span = fault.injected_ns?..=fault.healed_ns.unwrap_or(u64::MAX);
    let is_of_target = |node: u16, ns: u64| {
        span.contains(&ns) && fault.nodes.contains(&record.names[usize::from(node)])
    };
    let complains = |line: &LogLine| match &line.entry {
        LogEntry::Output(text) if is_of_target(line.node, line.ns) => {
            let text = text.to_lowercase();
            NO_SPACE.iter().any(|phrase| text.contains(phrase))
        }
        _ => false,
    };
    let shows_failure = |event: &Event| match event.test_run() {
        Some(run) => {
            run.outcome == TestOutcome::Failed
                && run.began_ns <= *span.end()
                && *span.start() <= event.ns
        }
        None => event.exit().is_some() && is_of_target(event.node, event.ns),
    };
    let mut operations = record.recording.history.operations.iter();
    if operations.any(|one| !one.is_ok() && span.contains(&one.invoke.ns))
        || record.events.iter().any(shows_failure)
        || record.logs.iter().any(complains)
    {
        return None;
    }
    Some(format!(
        "nothing shows that the full disk at {} failed a write: use `--time virtual`, which counts failed writes, or set \
         `min_effect = 0` for that fault",
        moment(*span.start())
    ))
}
