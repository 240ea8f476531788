//! The rule for changes that were made side by side.

use wrack_checkers::phrase::is_transaction;
use wrack_history::{Fact, Operation};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::moment;

use super::{Explanation, symptom, timed};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::paths::Answer;

/// Among more operations some always overlap.
const NAMED_MAX: usize = 3;
/// The number of earlier changes with which a single one is compared.
const RIVALS_MAX: usize = 7;

/// A node accepted a write that was based on an outdated version.
pub fn outdated_version(context: &AnomalyContext<'_>) -> Option<Explanation> {
    context.acknowledged().find_map(|change| {
        context.timeline.noted(change).find_map(|record| {
            let Fact::Compared { base, found, accepted: true, .. } = record.fact else { return None };
            let accepted = format!("{} accepted {}", context.name(record.node), request(change));
            let summary = format!(
                "{accepted}, which was computed from version {base}, although another writer had already stored version {found}"
            );
            let step = Sentence::at(record.ns, format!("{accepted} at {}", moment(record.ns)))
                .mistake(record.node, format!("overwrites version {found}, based on {base}"));
            (base < found).then(|| Explanation::new(summary, [step]).and(race(context).unwrap_or_default()))
        })
    })
}

/// Two nodes made changes without knowing of each other, or two changes overlapped.
pub fn race(context: &AnomalyContext<'_>) -> Option<Explanation> {
    pairs(context).into_iter().find_map(|pair| {
        let (summary, words) = unaware(context, pair).or_else(|| overlapped(context, pair))?;
        symptom(
            summary,
            [
                timed(pair[1].invoke.ns, words),
                pair.into_iter().find_map(|one| context.interrupted(one)),
            ],
        )
    })
}

/// The changes that may have raced, the earlier one first.
fn pairs<'s>(context: &'s AnomalyContext<'_>) -> Vec<[&'s Operation; 2]> {
    let changes =
        Vec::from_iter(context.acknowledged().filter(|_| context.named.len() <= NAMED_MAX));
    // An anomaly may name only the change that was one too many.
    if let (&[late], 1, []) = (&changes[..], context.named.len(), &context.anomaly.nodes[..]) {
        let is_rival = |other: &&Operation| {
            (&other.key, &other.function) == (&late.key, &late.function)
                && other.is_ok()
                && other.invoke < late.invoke
        };
        let rivals = context.timeline.run.history.operations.iter().rev().filter(is_rival);
        let count = if context.has_effect(late) { RIVALS_MAX } else { 0 };
        return rivals.take(count).map(|early| [early, late]).collect();
    }
    let with_earlier = |at: usize| changes[at + 1..].iter().map(move |early| (at, *early));
    (0..changes.len()).flat_map(with_earlier).map(|(at, early)| [early, changes[at]]).collect()
}

/// Two nodes acknowledged the changes, and neither had seen the other one. Returns the summary and the step.
fn unaware(context: &AnomalyContext<'_>, pair: [&Operation; 2]) -> Option<(String, String)> {
    let (timeline, [early, late]) = (context.timeline, pair);
    let mut answers = [timeline.origin(early)?, timeline.origin(late)?];
    if answers[0].node == answers[1].node {
        answers = [timeline.answer(early)?, timeline.answer(late)?];
    }
    let [first, second] = answers;
    let has_seen =
        |by: Answer, one| timeline.reached(one, by.node).is_some_and(|ns| ns <= by.sent_ns);
    if first.node == second.node || has_seen(second, early) || has_seen(first, late) {
        return None;
    }
    // News of the first change can also have come through a shared store, or in a message that does not name it.
    let has_one_store = timeline.origin(early)?.node == timeline.origin(late)?.node;
    let mut heard = timeline.heard(second.node, first.sent_ns..=second.sent_ns);
    let has_news =
        heard.any(|event| event.peer == first.node && timeline.sent_ns(event) >= first.sent_ns);
    if is_transaction(late) || early.precedes(late) && (has_one_store || has_news) {
        return None;
    }
    let both = match pair.map(request) {
        [what, same] if what == same => format!("one {what} each"),
        both => both.join(" and "),
    };
    let names = answers.map(|by| context.name(by.node)).join(" and ");
    let times = answers.map(|by| moment(by.sent_ns)).join(" and ");
    let summary = format!("{names} accepted {both}, and neither had seen the other's operation");
    Some((summary, format!("{names} acknowledged {both}, at {times}")))
}

/// Two changes of the anomaly were open at the same time.
fn overlapped(context: &AnomalyContext<'_>, pair: [&Operation; 2]) -> Option<(String, String)> {
    let [early, late] = pair;
    if early.precedes(late) || context.named.len() == 1 || !context.anomaly.nodes.is_empty() {
        return None;
    }
    let nodes =
        context.names([context.timeline.answer(early)?.node, context.timeline.answer(late)?.node]);
    let (both, from) = (pair.map(request).join(" and "), moment(late.invoke.ns));
    let summary = if is_transaction(late) {
        format!("{both} ran concurrently, and both were allowed to commit")
    } else {
        format!("Probably a race: {both} ran at the same time on {nodes}")
    };
    Some((summary, format!("Both operations were in flight from {from}")))
}
