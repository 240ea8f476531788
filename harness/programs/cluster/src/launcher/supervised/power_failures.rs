//! Says what power failures have taken back, and what they have spared.

use std::cmp::Reverse;

use wrack_checkers::{EXIT, profile};
use wrack_history::duration::seconds;
use wrack_history::event::{EventKind, LostChange};
use wrack_history::sort::OrderBy;
use wrack_history::words::short_list;
use wrack_history::{Judgement, Verdict};
use wrack_plain_text::disk;
use wrack_runner::judge::JudgedRecord;
use wrack_runner::{Record, RunRequest};
use wrack_scenario::{self as scenario, Scenario};
use wrack_sim::driver::Doubt;
use wrack_virtual_time::{DiskModel, PowerFailure, Report};

use crate::launcher::system::subject;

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
        let shown = most_relevant(failure, CHANGES_SHOWN).map(disk::lost_change).chain(more);
        notes.extend(shown.map(|what| format!("{subject} lost {what}")));
    }
    let secrets = &subject(request).system.secrets;
    record.note(notes.iter().map(|note| EventKind::Note(secrets.mask(note).into())));
}

/// Some lost changes, the latest first. Those that the member read afterwards are preferred.
pub(super) fn most_relevant(
    failure: &PowerFailure,
    count: usize,
) -> impl Iterator<Item = &LostChange> {
    let mut changes = Vec::from_iter(failure.taken_back.iter().enumerate());
    changes.order_by(|(_, lost)| Reverse(lost.read.map(|read| read.access)));
    changes.truncate(count);
    changes.order_by(|(place, _)| *place);
    changes.into_iter().map(|(_, lost)| lost)
}

/// If a member has read data that a power failure should have put at risk, no guarantee about data is known to hold.
pub(crate) fn doubt_spared(request: &RunRequest<'_>, report: &Report, judged: &mut JudgedRecord) {
    let Some(failure) = report.power_failures.iter().find(|it| !it.spared.is_empty()) else {
        return;
    };
    let (system, member) = (&subject(request).system, &judged.record.names[failure.host.index()]);
    let paths = short_list(failure.spared.iter().map(|path| path.as_str()), CHANGES_SHOWN);
    let remedy = match system.kind_of(failure.host.index()).container {
        Some(_) => "mount a volume there that no other member uses, or `tmpfs` for scratch files",
        None => "keep data in `{data}`, and scratch files in /tmp",
    };
    judged.record.doubts.push(Doubt::Untested(system.secrets.mask(&format!(
        "the power failure of {member} spared unsynced changes outside its disk, which {member} \
         then read: {paths}; {remedy}"
    ))));
    for judgement in judged.judgements.iter_mut().filter(|it| it.verdict == Verdict::Valid) {
        if judgement.code != EXIT && !profile(&judgement.code).is_liveness {
            // It then stays unknown if the stored history is judged again.
            judgement.examined.clear();
            judgement.doubt("a power failure spared unsynced data");
        }
    }
}

fn model_in_words(scenario: &Scenario, has_lost_nothing: bool) -> String {
    let model = match model(scenario) {
        DiskModel::Linux => "linux (what ext4 or XFS may do with their default mounts)",
        DiskModel::Posix => "posix (all that POSIX permits, which is more than ext4 or XFS do)",
    };
    let rest = if has_lost_nothing { "; no earlier power failure lost data" } else { "" };
    format!("the disk model is {model}{rest}")
}
