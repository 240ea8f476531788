//! Says what power failures have taken back.

use wrack_history::duration::seconds;
use wrack_history::event::EventKind;
use wrack_history::{Judgement, Verdict};
use wrack_plain_text::disk;
use wrack_runner::{Record, RunRequest};
use wrack_scenario::{self as scenario, Scenario};
use wrack_virtual_time::{DiskModel, PowerFailure, Report};

use crate::system::subject;

/// A result names this many failures, each with this many changes. The logs have more.
const FAILURES_SHOWN: usize = 4;
const CHANGES_SHOWN: usize = 3;

pub(super) fn model(scenario: &Scenario) -> DiskModel {
    match scenario.disk_model {
        scenario::DiskModel::Linux => DiskModel::Linux,
        scenario::DiskModel::Posix => DiskModel::Posix,
    }
}

/// If a run is not valid, notes the model and the last losses before its first anomaly, if it has one.
pub(crate) fn explain(
    request: &RunRequest<'_>,
    report: &Report,
    judgements: &[Judgement],
    record: &mut Record,
) {
    let broken = judgements.iter().filter(|judgement| judgement.verdict == Verdict::Invalid);
    let anomalies = broken.flat_map(|judgement| &judgement.anomalies);
    let first_ns = anomalies.map(|anomaly| anomaly.at_ns.unwrap_or(u64::MAX)).min();
    let is_open = judgements.iter().any(|judgement| judgement.verdict == Verdict::Unknown);
    let Some(end_ns) = first_ns.or(is_open.then_some(u64::MAX)) else { return };
    let time = |failure: &PowerFailure| failure.ns - report.span_ns.0;
    let mut failures = Vec::from_iter(report.power_failures.iter().filter(|it| time(it) <= end_ns));
    if failures.is_empty() {
        return;
    }
    failures.retain(|failure| !failure.taken_back.is_empty());
    let mut notes = vec![model_in_words(request.scenario, failures.is_empty())];
    for failure in &failures[failures.len().saturating_sub(FAILURES_SHOWN)..] {
        let (member, changes) = (&record.names[failure.host.index()], &failure.taken_back);
        let subject = format!("the power failure of {member} at {}", seconds(time(failure)));
        let more = match changes.len().saturating_sub(CHANGES_SHOWN) {
            0 => None,
            count => Some(format!("{count} more, which members/{member}.log lists")),
        };
        let shown = changes.iter().take(CHANGES_SHOWN).map(disk::lost_change).chain(more);
        notes.extend(shown.map(|what| format!("{subject} lost {what}")));
    }
    let secrets = &subject(request).system.secrets;
    record.note(notes.iter().map(|note| EventKind::Note(secrets.mask(note).into())));
}

fn model_in_words(scenario: &Scenario, has_lost_nothing: bool) -> String {
    let model = match model(scenario) {
        DiskModel::Linux => "linux (what ext4 or XFS may do with their default mounts)",
        DiskModel::Posix => "posix (all that POSIX permits, which is more than ext4 or XFS do)",
    };
    let rest = if has_lost_nothing { "; no earlier power failure lost data" } else { "" };
    format!("the disk model is {model}{rest}")
}
