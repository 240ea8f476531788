//! Repeats a run from a cold start if it has a finding after a restore.
//!
//! If the runs differ, a second cold start shows whether the system or the snapshot is to blame. A
//! fresh snapshot then shows whether the old one was merely out of date, for example after a
//! package was installed.

use std::collections::BTreeSet;

use wrack_history::event::{EventKind, ExitPolicy};
use wrack_history::{SmolStr, Verdict};
use wrack_runner::judge::JudgedRecord;
use wrack_runner::{RunRequest, Unconfirmed};
use wrack_sim::TraceLevel;
use wrack_virtual_time::Report;

use super::execute;
use crate::launcher::supervised::{
    discard_snapshots, distrust_snapshots, note_outdated_snapshot, witness,
};
use crate::launcher::system::subject;

/// A broken guarantee with its code, or a member that has exited by itself, unless its description accepts that.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Finding {
    Anomaly(SmolStr),
    Exit(u16),
}

pub(super) fn findings(judged: &JudgedRecord) -> BTreeSet<Finding> {
    let broken = judged.judgements.iter().filter(|one| one.verdict == Verdict::Invalid);
    let events = &judged.record.events;
    let exited = events.iter().filter(|event| event.exit().is_some()).map(|event| event.node);
    let exits = exited.filter(|member| ExitPolicy::of(*member, events) != ExitPolicy::Accepted);
    broken.map(|one| Finding::Anomaly(one.code.clone())).chain(exits.map(Finding::Exit)).collect()
}

/// What a cold start has to reproduce.
#[derive(Debug)]
pub(super) struct Restored {
    findings: BTreeSet<Finding>,
    trace_hash: u64,
    report: Report,
}

impl Restored {
    pub fn new(judged: &JudgedRecord, report: Report) -> Self {
        Self { findings: findings(judged), trace_hash: judged.record.recording.trace_hash, report }
    }
}

impl Unconfirmed for Restored {
    fn confirm(&self, request: &RunRequest<'_>) -> JudgedRecord {
        from_cold_start(request, self)
    }
}

/// Returns the run from a cold start. If that differs, a second one tells whether the snapshot is the reason.
/// It is traced, so that its cause and its logs need no further cold start.
fn from_cold_start(request: &RunRequest<'_>, restored: &Restored) -> JudgedRecord {
    let traced = RunRequest { is_one_of_many: false, trace: TraceLevel::Texts, ..*request };
    let run = || execute(&traced, false).0;
    let hash = |judged: &JudgedRecord| judged.record.recording.trace_hash;
    let mut cold = run();
    let is_confirmed = restored.findings.is_subset(&findings(&cold));
    if is_confirmed && restored.trace_hash == hash(&cold) {
        cold.record.note([EventKind::Note(witness::matched(&restored.report).into())]);
        return cold;
    }
    let seed = request.scenario.whole_seed(request.seed);
    let difference = match is_confirmed {
        true => format!("seed {seed} took another course after a restore than from a cold start"),
        false => format!("seed {seed} had a finding only after a restore, which does not count"),
    };
    let why = match &restored.report.spoiled {
        Some(change) => format!("{difference}; {change}"),
        None if hash(&run()) != hash(&cold) => {
            format!("{difference}: the system is NOT deterministic, two cold starts differ too")
        }
        None if from_new_snapshot(request).is_some_and(|again| hash(&again) == hash(&cold)) => {
            cold.record.note([EventKind::Note(note_outdated_snapshot(seed).into())]);
            return cold;
        }
        None => format!("{difference}: this is a bug in Wrack's snapshots"),
    };
    distrust_snapshots(&subject(request).system, &why);
    // Nothing has confirmed this run. Without its logs, a search runs it again.
    cold.record.samples.logs.clear();
    cold.record.note([EventKind::Note(why.into())]);
    cold
}

/// Wrack does not watch installed packages and the contents of folders, so a snapshot can outlive the files that it saw.
/// `None` if the run got no snapshot.
fn from_new_snapshot(request: &RunRequest<'_>) -> Option<JudgedRecord> {
    discard_snapshots();
    let (judged, report) = execute(request, false);
    report?.snapshot.map(|_| judged)
}
