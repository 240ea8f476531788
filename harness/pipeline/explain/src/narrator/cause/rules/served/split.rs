//! Members that go separate ways: two accept writes on their own, or one has a change that the other lacks.

use std::ops::Range;

use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, Operation};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};
use wrack_plain_text::trail;

use super::super::{Explanation, members};
use super::missed::MissedChange;
use super::outcome;
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::observed::Answer;

/// The member that acknowledged an `add` still has it, so the element was not lost on its way there.
pub fn unshared_add(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let missed = MissedChange::find(context).filter(|missed| missed.change.function == "add")?;
    let MissedChange { change, read, writer, reader } = missed;
    let timeline = context.timeline;
    let trail = trail::of(timeline.run, context.anomaly);
    let has_arrived = trail.iter().any(|(_, one)| one.to == Some(reader.node));
    // Only a lost element has a trail. The general rule says more about a stale read, and about a stop.
    if trail.is_empty() || !members::hits(context).is_empty() {
        return None;
    }
    if writer.node == reader.node || has_arrived {
        return None;
    }
    let is_writers_read = |one: &&Operation| {
        one.is_ok()
            && one.function == read.function
            && one.key == read.key
            && timeline.served(one).is_some_and(|answer| answer.node == writer.node)
    };
    let last_read = timeline.run.history.operations.iter().rfind(is_writers_read)?;
    if !change.precedes(last_read) || context.misses(last_read, change) {
        return None;
    }
    let summary = format!(
        "{} acknowledged {} and still had it at {}, but {} did not have it",
        context.name(writer.node),
        request(change),
        moment(last_read.complete.ns),
        context.name(reader.node)
    );
    let steps = [change, read].map(|operation| outcome::step(context, operation));
    let remarks = Vec::from_iter(two_writers(context));
    Some(Explanation { remarks, ..Explanation::new(summary, steps) })
}

/// The member that acknowledged a change and the member whose read missed it took turns acknowledging changes of that
/// key, while no message passed between them. Members that forward requests or share a database do not look like this.
pub(crate) fn two_writers(context: &AnomalyContext<'_>) -> Option<String> {
    let timeline = context.timeline;
    let MissedChange { change, writer, reader, .. } = MissedChange::find(context)?;
    if writer.node == reader.node {
        return None;
    }
    let members = [writer.node, reader.node];
    let silence = silence_around(context, members, writer.sent_ns);
    let is_change = |one: &&Operation| {
        one.is_ok()
            && one.key == change.key
            && !context.only_reads(one)
            && one.result != false.into()
    };
    let is_unaided = |answer: &Answer| {
        members.contains(&answer.node)
            && silence.contains(&answer.sent_ns)
            && timeline.answered_alone(answer)
    };
    let changes = timeline.run.history.operations.iter().filter(is_change);
    let mut answers =
        Vec::from_iter(changes.filter_map(|one| timeline.served(one)).filter(is_unaided));
    answers.order_by(|answer| answer.sent_ns);
    // A clean handover changes the writer once, and a handover back changes it twice.
    let turns = answers.windows(2).filter(|pair| pair[0].node != pair[1].node);
    let turns_ns = Vec::from_iter(turns.map(|pair| pair[1].sent_ns));
    let [from_ns, _, .., to_ns] = turns_ns[..] else { return None };
    let [one, other] = members.map(|member| context.name(member));
    Some(format!(
        "{one} and {other} both accepted writes to {} from {}, while no message passed between them. \
         If only one of them should accept writes, this is a split brain",
        text::label(&change.key),
        text::span(from_ns, to_ns)
    ))
}

/// The time around a moment in which neither of two members received a message from the other.
fn silence_around(
    context: &AnomalyContext<'_>,
    [one, other]: [NodeIndex; 2],
    at_ns: u64,
) -> Range<u64> {
    let received = |node, peer| {
        let events = context.timeline.heard(node, 0..=u64::MAX);
        events.filter(move |event| event.peer == peer).map(|event| event.ns)
    };
    let times_ns = Vec::from_iter(received(one, other).chain(received(other, one)));
    let from_ns = times_ns.iter().copied().filter(|ns| *ns <= at_ns).max().unwrap_or(0);
    let to_ns = times_ns.iter().copied().filter(|ns| *ns > at_ns).min().unwrap_or(u64::MAX);
    from_ns..to_ns
}

/// Both members reported being the leader at a moment at which the old one still served on its own.
pub(crate) fn two_leaders(
    context: &AnomalyContext<'_>,
    [old, new]: [NodeIndex; 2],
    promoted_ns: u64,
) -> Option<Sentence> {
    let timeline = context.timeline;
    let leads = |member, ns| timeline.role(member, ns).is_some_and(|role| role.is_exclusive());
    let is_split = |answer: &Answer| {
        answer.node == old
            && answer.asked_ns > promoted_ns
            && leads(old, answer.sent_ns)
            && leads(new, answer.sent_ns)
            && timeline.answered_alone(answer)
    };
    let operations = timeline.run.history.operations.iter();
    let changes = operations.filter(|one| one.is_ok() && !context.only_reads(one));
    let answer = changes.filter_map(|one| timeline.served(one)).find(is_split)?;
    let words = format!(
        "{} still acted as leader and acknowledged a write at {}, so there were two leaders (split brain)",
        context.name(old),
        moment(answer.sent_ns)
    );
    Some(Sentence::at(answer.sent_ns, words))
}
