//! The rule for any anomaly of a running system: who served its operations, and what happened between them.

mod chosen;
mod crossed;
mod missed;
pub mod outcome;
mod overlaps;
mod split;

use wrack_history::Operation;
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use self::missed::MissedChange;
pub use self::overlaps::has_untested_overlaps;
pub use self::split::unshared_add;
use super::members::{self, FaultHit};
use super::{Explanation, clients, disks, hang, trails};
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// A read missed a change because the leader changed between the two.
pub fn failover(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let hits = members::hits(context);
    let missed = MissedChange::find(context)?;
    let failover = missed.failover(context)?;
    let operations =
        [missed.change, missed.read].map(|operation| with_sync(context, operation, &hits));
    // What a disk has lost says more than the election that followed.
    Some(members::harm(context, &hits).and(failover).and(Explanation::from_steps(operations)))
}

/// Tells the operations, the stops that the anomaly needs and what followed them, in order of time.
pub fn operations(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let hits = members::hits(context);
    let told = chosen::operations(context, &hits);
    let harm = members::harm(context, &hits);
    if harm.summary.is_none()
        && disks::damages(context).is_empty()
        && let Some(crossed) = crossed::other_keys_value(context)
    {
        return Some(crossed.and(harm));
    }
    let mut own = hang::waits(context).unwrap_or_else(|| {
        Explanation::from_steps(told.iter().map(|one| with_sync(context, one, &hits)))
    });
    // Any mechanism says more than the name of the member that went silent.
    let symptom = if own.is_symptom { own.summary.take() } else { None };
    own.is_symptom = false;
    if own.summary.is_none()
        && let Some(program) = clients::silent_program(context)
    {
        own = own.and(program);
    }
    let mut all = own.and(harm);
    let error = hits.last().and_then(|hit| hit.first_error(context)).or_else(|| outage(context));
    all.sentences
        .extend([error, takeover(context), trails::later_trace(context)].into_iter().flatten());
    let has_crash = hits.iter().any(|hit| hit.stop.is_crash());
    let mut found = overlaps::explain(context, &told).unwrap_or_default();
    found.summary = found.summary.or_else(|| out_of_touch(context, &told));
    if all.summary.is_some() || has_crash {
        all.remarks.extend(found.summary.take());
    }
    all = all.and(found);
    // If a stall is needed too, the crash may only have kept later writes from hiding a race.
    if all.summary.is_none() && context.stall.is_none() {
        all.summary = MissedChange::find(context).and_then(|missed| missed.summary(context, &hits));
    }
    all.summary = all.summary.or(symptom);
    all.remarks.extend(split::two_writers(context));
    Some(all)
}

/// An operation. Of a change whose member then lost data, it tells whether that had synced.
fn with_sync(context: &AnomalyContext<'_>, one: &Operation, hits: &[FaultHit<'_>]) -> Sentence {
    let mut step = outcome::step(context, one);
    if !one.is_ok() || context.only_reads(one) {
        return step;
    }
    let Some(by) = context.timeline.served(one) else { return step };
    let later = hits.iter().filter(|hit| hit.stop.node == by.node && by.sent_ns <= hit.stop.ns);
    if let Some(loss) = later.flat_map(|hit| &hit.losses).next() {
        step.words += &outcome::sync(context, by, loss.lost);
    }
    step
}

fn first_fault_ns(context: &AnomalyContext<'_>) -> Option<u64> {
    context.needed().filter_map(|(_, fault)| fault.injected_ns).min()
}

/// The last new leader since the first needed fault.
fn takeover(context: &AnomalyContext<'_>) -> Option<Sentence> {
    let role = context.timeline.takeovers(first_fault_ns(context)?..=context.at_ns).next_back()?;
    let (name, at) = (context.name(role.node), moment(role.since_ns));
    Some(Sentence::at(
        role.since_ns,
        format!("{name} reported being {} at {at}", text::label(role.name)),
    ))
}

/// If clients waited in vain: what any member logged since the first needed fault.
fn outage(context: &AnomalyContext<'_>) -> Option<Sentence> {
    let from_ns = first_fault_ns(context).unwrap_or(0);
    members::first_error(context, |one| context.is_outage() && one.ns >= from_ns)
}

/// The member that served a read had not heard from the one that made the change since that began.
fn out_of_touch(context: &AnomalyContext<'_>, told: &[&Operation]) -> Option<String> {
    let (timeline, &[change, read]) = (context.timeline, told) else { return None };
    let (writer, reader) = (timeline.served(change)?, timeline.served(read)?);
    if !change.precedes(read) || !context.only_reads(read) || context.only_reads(change) {
        return None;
    }
    let last = timeline.heard(reader.node, 0..=reader.sent_ns).rfind(|one| one.peer == writer.node);
    let last_ns = last.map(|one| one.ns).filter(|ns| *ns < writer.asked_ns)?;
    let is_writer_at_fault =
        timeline.answered_alone(&writer) && !timeline.consulted(&reader).is_empty();
    let [reader, writer] = [reader.node, writer.node].map(|node| context.name(node));
    let (read, change, last) = (request(read), request(change), moment(last_ns));
    if is_writer_at_fault {
        return Some(format!(
            "{writer} acknowledged {change} without waiting for another member, and {reader} had not heard from {writer} since {last}"
        ));
    }
    Some(format!(
        "{reader} answered {read} although it had not heard from {writer} since {last}, before {writer} accepted {change}"
    ))
}
