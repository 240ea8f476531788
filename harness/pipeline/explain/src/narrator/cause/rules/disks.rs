//! What the faults that an anomaly needs did to the files of members.

use std::cmp::Reverse;

use wrack_checkers::Code;
use wrack_history::event::{
    DiskChange, FailedSync, FileAccess, LaterRead, LogLine, LossReason, LostChange,
};
use wrack_history::fault::ResolvedFault;
use wrack_history::sort::OrderBy;
use wrack_history::{FaultKind, Operation};
use wrack_plain_text::text::{self, moment};
use wrack_plain_text::{disk, operation};

use super::members::FaultHit;
use super::{Explanation, clients};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::stop::Stop;
use crate::narrator::cause::suspects::Reach;
use crate::narrator::observed::Answer;

/// The number of further files that are named.
const FILES_MAX: usize = 3;

/// A change that a power failure took back, in a file that the member read afterwards.
pub struct Loss<'a> {
    pub lost: &'a LostChange,
    read: LaterRead,
    /// Whether the name of the file contains the key of the anomaly.
    has_key: bool,
    /// Whether it began after the changes of the anomaly were answered, so that it is none of them.
    is_later: bool,
}

/// The losses of a stop that were read before the anomaly, the likeliest first.
///
/// The criteria are, in order: the file's name contains the key; it changed before the lost operation was answered; it was
/// read rather than only mapped; it was read last.
pub fn losses<'a>(context: &AnomalyContext<'a>, stop: Stop<'_>) -> Vec<Loss<'a>> {
    if clients::are_others_served(context) {
        return Vec::new();
    }
    let until_ns = Reach::new(context.timeline, context.anomaly).until_ns;
    let changes =
        context.changes.iter().filter(|one| one.invoke.ns <= stop.ns && !context.is_outage());
    let answered_ns = changes.map(|one| one.complete.ns).max().unwrap_or(u64::MAX);
    let is_key = |word: &str| context.anomaly.key.as_deref() == Some(word);
    let loss = |lost: &'a LostChange| {
        let read =
            lost.read.filter(|it| it.ns <= until_ns && !context.confirmed.is_crash_enough)?;
        let mut words = lost.files.iter().flat_map(|it| it.split(|c: char| !c.is_alphanumeric()));
        // The time of a store is only that at which Wrack noticed it.
        let is_later = lost.ns > answered_ns && lost.change != DiskChange::Store;
        Some(Loss { lost, read, has_key: words.any(is_key), is_later })
    };
    let all = context.timeline.taken_back(stop.node, stop.ns).into_iter();
    let mut all = Vec::from_iter(all.filter_map(loss));
    all.order_by(|Loss { read, has_key, is_later, .. }| {
        let can_hold_it = !is_later && read.access >= FileAccess::Mapped;
        Reverse((*has_key, can_hold_it, read.access.min(FileAccess::Missed), read.ns))
    });
    all
}

/// The likeliest loss of a stop, and when the member came upon it.
pub fn lost(context: &AnomalyContext<'_>, hit: &FaultHit<'_>) -> Option<Explanation> {
    let (loss, others) = hit.losses.split_first()?;
    let (name, access) = (context.name(hit.stop.node), loss.access());
    if loss.is_later && !loss.has_key {
        let remark = format!(
            "Of the files that {name} read afterwards, none lost a change from the time of these operations. \
             A later loss may be unrelated: {}",
            disk::lost_change(loss.lost)
        );
        return Some(Explanation { remarks: vec![remark], ..Explanation::default() });
    }
    let words = format!("The disk of {name} lost {}", disk::lost_change(loss.lost));
    // The extra nanosecond puts the loss below the power failure in the diagram.
    let anchored = Sentence::at(hit.stop.ns + 1, words)
        .mistake(hit.stop.node, format!("loses unsynced changes to {}", loss.file_name()));
    let sentences = vec![
        Sentence { ns: Some(hit.stop.ns), ..anchored },
        Sentence::at(loss.read.ns, format!("{name} {access} at {}", moment(loss.read.ns))),
    ];
    let others = other_files(loss, others)
        .map(|files| format!("{name} also used other files that had lost changes: {files}"));
    // The crash of a Rust service loses unsynced data too.
    let is_crash = context.timeline.run.faults[hit.stop.fault].kind == FaultKind::Crash;
    let stop = if is_crash { "a crash" } else { "a power failure" };
    let summary = (loss.read.access >= FileAccess::Mapped)
        .then(|| format!("{name} {access} after {stop} had {}", loss.effect()));
    let remarks = Vec::from_iter(others);
    Some(Explanation { summary, sentences, remarks, ..Explanation::default() })
}

/// The files of the losses that the member came upon as directly as upon the first.
fn other_files(first: &Loss<'_>, others: &[Loss<'_>]) -> Option<String> {
    let mut files: Vec<String> = Vec::new();
    for other in others.iter().filter(|it| it.is_read() || it.read.access >= first.read.access) {
        if other.file() != first.file() && files.iter().all(|file| file != other.file()) {
            files.push(other.file().into());
        }
    }
    (!files.is_empty()).then(|| text::list(&text::first_few(files, FILES_MAX)))
}

impl Loss<'_> {
    /// Whether the member certainly came upon it, which a mapping does not show.
    pub fn is_read(&self) -> bool {
        self.read.access >= FileAccess::Missed
    }

    fn file(&self) -> &str {
        self.lost.files.last().map_or("a file", |file| file)
    }

    fn file_name(&self) -> &str {
        self.file().rsplit('/').next().unwrap_or_default()
    }

    fn access(&self) -> String {
        let verb = match self.read.access {
            FileAccess::Listed => "listed the folder of",
            FileAccess::Found => "looked up",
            FileAccess::Mapped => "mapped",
            FileAccess::Missed => "did not find",
            FileAccess::Read => "read",
        };
        format!("{verb} {}", self.file())
    }

    fn effect(&self) -> &'static str {
        match self.lost.change {
            DiskChange::Write { length, .. } | DiskChange::Resize(length) if length.after == 0 => {
                "left it empty"
            }
            DiskChange::Write { .. } | DiskChange::Store => {
                "wiped out data that was not yet synced to it"
            }
            DiskChange::Resize(_) => "undone a change of its length",
            DiskChange::Creation | DiskChange::Link => "undone its creation",
            DiskChange::Removal => "undone its removal",
            DiskChange::Rename if self.lost.reason == LossReason::NoSync => {
                "undone the rename that put it there: its folder was never synced"
            }
            DiskChange::Rename => "undone the rename that put it there",
        }
    }
}

/// What each of the other needed faults did to a disk before the anomaly.
pub fn damages(context: &AnomalyContext<'_>) -> Vec<Explanation> {
    let of_fault = |(at, fault)| {
        short_write(context, at, fault)
            .or_else(|| failed_sync(context, at, fault))
            .or_else(|| damage(context, fault))
    };
    context.needed().filter_map(of_fault).collect()
}

/// The first write that a full disk cut short, or else refused; preferably one during a change of the anomaly.
fn short_write(
    context: &AnomalyContext<'_>,
    at: usize,
    fault: &ResolvedFault,
) -> Option<Explanation> {
    let is_open =
        |ns| context.changes.iter().any(|it| (it.invoke.ns..=it.complete.ns).contains(&ns));
    let writes = context.timeline.short_writes(fault).filter(|(line, _)| {
        line.ns <= context.at_ns && !context.confirmed.spared.contains(&(at, line.node))
    });
    let (line, write) =
        writes.min_by_key(|(line, write)| (!is_open(line.ns), write.written == 0))?;
    let (name, what) = (context.name(line.node), disk::short_write(write));
    let result = if write.written == 0 { "failed with ENOSPC" } else { "returned a short count" };
    let step = format!("{name}'s write to {} {result} at {}", write.file, moment(line.ns));
    let summary = Some(format!("The full disk of {name} {what}"));
    Some(Explanation {
        summary,
        ..Explanation::from_steps([
            Sentence::at(line.ns, step).mistake(line.node, format!("a write {result}"))
        ])
    })
}

/// The syncs that a needed fault failed before the anomaly.
fn failed_syncs<'a>(
    context: &AnomalyContext<'a>,
    at: usize,
    fault: &ResolvedFault,
) -> impl Iterator<Item = (&'a LogLine, &'a FailedSync)> {
    context.timeline.failed_syncs(fault).filter(move |(line, _)| {
        line.ns <= context.at_ns && !context.confirmed.spared.contains(&(at, line.node))
    })
}

/// The first sync that a fault failed; preferably one on the path of the anomaly.
fn failed_sync(
    context: &AnomalyContext<'_>,
    at: usize,
    fault: &ResolvedFault,
) -> Option<Explanation> {
    let reach = Reach::new(context.timeline, context.anomaly);
    let rank = |line: &LogLine| {
        (acknowledged_despite(context, line).is_none(), !reach.is_on_path(context.timeline, line))
    };
    let (line, sync) = failed_syncs(context, at, fault).min_by_key(|(line, _)| rank(line))?;
    let name = context.name(line.node);
    let step = format!("At {}, {name}'s {}", moment(line.ns), disk::failed_sync(sync));
    Some(Explanation::from_steps([Sentence::at(line.ns, step).mistake(line.node, "a sync fails")]))
}

/// The summary if a member acknowledged a lost change although a sync had failed since the request arrived.
pub(crate) fn ignored_sync(context: &AnomalyContext<'_>) -> Option<String> {
    let mut syncs = context.needed().flat_map(|(at, fault)| failed_syncs(context, at, fault));
    syncs.find_map(|(line, sync)| {
        let (change, answer) = acknowledged_despite(context, line)?;
        let name = context.name(line.node);
        let failure = format!("{name}'s {} failed", disk::sync_of(sync));
        let change = operation::whole(change);
        if context.timeline.has_synced(line.node, line.ns..=answer.sent_ns) {
            return Some(format!(
                "{failure}, and {name} acknowledged {change} after a later sync succeeded. \
                 A later sync does not restore the data that a failed sync has discarded"
            ));
        }
        Some(format!("{failure}, but {name} acknowledged {change} regardless"))
    })
}

/// The lost change that a member was serving when this call failed, and that it then acknowledged.
fn acknowledged_despite<'c>(
    context: &'c AnomalyContext<'_>,
    call: &LogLine,
) -> Option<(&'c Operation, Answer)> {
    let is_loss = context.anomaly.code == Code::Lost;
    let is_lost = |change: &&Operation| {
        is_loss || context.read.is_some_and(|read| context.misses(read, change))
    };
    context.acknowledged().filter(is_lost).find_map(|change| {
        let answer = context.timeline.served(change)?;
        let is_serving = (answer.asked_ns..=answer.sent_ns).contains(&call.ns);
        (answer.node == call.node && is_serving).then_some((change, answer))
    })
}

/// The last damage by a fault.
fn damage(context: &AnomalyContext<'_>, fault: &ResolvedFault) -> Option<Explanation> {
    if fault.kind == FaultKind::PowerFailure {
        return None;
    }
    let (from_ns, to_ns) = fault.effect_span_ns?;
    context.timeline.run.events.iter().rev().find_map(|one| {
        let (words, name) = (disk::damage(one.damage()?), context.name(one.node));
        let is_its = (from_ns..=to_ns.min(context.at_ns)).contains(&one.ns)
            && fault.nodes.iter().any(|node| *node == name);
        let step = Sentence::at(one.ns, format!("At {}, {name} {words}", moment(one.ns)));
        is_its.then(|| Explanation::from_steps([step]))
    })
}
