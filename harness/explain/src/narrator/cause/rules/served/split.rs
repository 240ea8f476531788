//! Members that go separate ways: two accept writes on their own, or one has a change that the other lacks.

use wrack_history::{NodeIndex, Operation};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};
use wrack_plain_text::trail;

use super::super::{Explanation, members};
use super::missed::MissedChange;
use super::outcome;
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::paths::Answer;

/// The member that acknowledged an `add` still has it, so the element was not lost on its way there.
pub fn unshared_add(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let missed = MissedChange::find(context).filter(|missed| missed.change.function == "add")?;
    let MissedChange { change, read, writer, reader } = missed;
    let timeline = context.timeline;
    let has_arrived =
        trail::of(timeline.run, context.anomaly).iter().any(|(_, one)| one.to == Some(reader.node));
    if writer.node == reader.node || has_arrived || !members::hits(context).is_empty() {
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
    let mut explanation = Explanation::new(summary, steps);
    if let Some(writers) = TwoWriters::find(context, &missed) {
        explanation.remarks.push(format!(
            "{}. If only one of them should accept writes, this is a split brain",
            writers.describe(context)
        ));
    }
    Some(explanation)
}

/// Two members that took turns acknowledging changes of one key, each without hearing from any other member. Members
/// that forward requests, or that share a database, do not look like this.
pub struct TwoWriters<'a> {
    members: [NodeIndex; 2],
    key: &'a str,
    /// The first and the last time that the other member acknowledged the next change.
    from_ns: u64,
    to_ns: u64,
}

impl<'a> TwoWriters<'a> {
    /// For the member that acknowledged a change, and the member whose read missed it.
    pub fn find(context: &AnomalyContext<'_>, missed: &MissedChange<'a>) -> Option<Self> {
        let timeline = context.timeline;
        if !timeline.has_messages() {
            return None;
        }
        let members = [missed.writer.node, missed.reader.node];
        let key = missed.change.key.as_str();
        let is_change = |one: &&Operation| {
            one.is_ok() && one.key == key && !context.only_reads(one) && one.result != false.into()
        };
        let is_unaided = |answer: &Answer| {
            members.contains(&answer.node)
                && timeline.heard(answer.node, answer.asked_ns..=answer.sent_ns).next().is_none()
        };
        let changes = timeline.run.history.operations.iter().filter(is_change);
        let mut answers =
            Vec::from_iter(changes.filter_map(|one| timeline.served(one)).filter(is_unaided));
        answers.sort_by_key(|answer| answer.sent_ns);
        // A clean handover changes the writer once, and a handover back changes it twice.
        let turns = answers.windows(2).filter(|pair| pair[0].node != pair[1].node);
        let turns_ns = Vec::from_iter(turns.map(|pair| pair[1].sent_ns));
        let [from_ns, _, .., to_ns] = turns_ns[..] else { return None };
        let is_between = missed.writer.sent_ns <= to_ns && from_ns <= missed.reader.sent_ns;
        is_between.then_some(Self { members, key, from_ns, to_ns })
    }

    fn describe(&self, context: &AnomalyContext<'_>) -> String {
        let [one, other] = self.members.map(|member| context.name(member));
        format!(
            "{one} and {other} both accepted writes to {} from {}, without consulting each other",
            text::label(self.key),
            text::span(self.from_ns, self.to_ns)
        )
    }
}

/// Both members reported being the leader at a moment at which the old one still served on its own.
pub fn two_leaders(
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
            && timeline.heard(old, answer.asked_ns..=answer.sent_ns).next().is_none()
    };
    let operations = timeline.run.history.operations.iter();
    let changes = operations.filter(|one| one.is_ok() && !context.only_reads(one));
    let answer = changes.filter_map(|one| timeline.served(one)).find(is_split)?;
    let words = format!(
        "{} still acted as leader and acknowledged a write at {}, so there were two leaders (split brain)",
        context.name(old),
        moment(answer.sent_ns)
    );
    timeline.has_messages().then(|| Sentence::at(answer.sent_ns, words))
}
