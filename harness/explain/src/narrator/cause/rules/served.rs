//! The rule for any anomaly of a running system: who served its operations, and what happened between them.

mod chosen;
mod outcome;

use wrack_history::Operation;
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::members::{self, FaultHit};
use super::{Explanation, trails};
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// Tells the operations, the stops that the anomaly needs and what followed them, in order of time.
pub fn operations(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let hits = members::hits(context);
    let told = chosen::operations(context, &hits);
    let mut steps = members::damages(context);
    steps.extend(hits.last().and_then(|hit| hit.first_error(context)).or_else(|| outage(context)));
    steps.extend(takeover(context).into_iter().chain(trails::later_trace(context)));
    steps.extend(with_hits(context, &told, hits));
    steps.sort_by_key(|(ns, _)| *ns);
    let remark = overlaps(context, &told).or_else(|| out_of_touch(context, &told));
    let explains = remark.is_some() || context.needed().next().is_some();
    let sentences = steps.into_iter().map(|(_, sentence)| sentence).chain(remark.map(Into::into));
    Some(Explanation { sentences: sentences.collect(), explains })
}

/// The operations and the stops. An answer and the stop of its member that comes next are one sentence.
fn with_hits(
    context: &AnomalyContext<'_>,
    told: &[&Operation],
    mut hits: Vec<FaultHit<'_>>,
) -> Vec<(u64, Sentence)> {
    let answer = |one: &Operation| context.timeline.served(one).filter(|_| one.is_ok());
    let ends_ns = |one: &Operation| answer(one).map_or(one.invoke.ns, |by| by.sent_ns);
    let mut steps = Vec::new();
    for one in told {
        let (ns, by, words) = (ends_ns(one), answer(one), outcome::describe(context, one));
        let is_next = |hit: &FaultHit<'_>| {
            by.is_some_and(|by| by.node == hit.stop.node)
                && ns <= hit.stop.ns
                && told.iter().all(|other| !(ns + 1..=hit.stop.ns).contains(&ends_ns(other)))
        };
        let next = hits.iter().position(is_next).map(|at| hits.remove(at));
        let has_lost = |hit: &FaultHit<'_>| !hit.taken_back.is_empty() && !context.only_reads(one);
        let synced = by.filter(|_| next.as_ref().is_some_and(has_lost));
        let words = words + &synced.map(|by| outcome::sync(context, by)).unwrap_or_default();
        steps.push(match next {
            Some(hit) => (ns, hit.stop.within(format!("{words}, and {}", hit.predicate(context)))),
            None => (ns, words.into()),
        });
    }
    steps.extend(hits.iter().map(|hit| (hit.stop.ns, hit.sentence(context))));
    steps
}

fn is_outage(context: &AnomalyContext<'_>) -> bool {
    wrack_checkers::profile(&context.anomaly.code).is_liveness
}

fn first_fault_ns(context: &AnomalyContext<'_>) -> Option<u64> {
    context.needed().filter_map(|(_, fault)| fault.injected_ns).min()
}

/// The last new leader since the first needed fault.
fn takeover(context: &AnomalyContext<'_>) -> Option<(u64, Sentence)> {
    let role = context.timeline.takeovers(first_fault_ns(context)?..=context.at_ns).next_back()?;
    let (name, at) = (context.name(role.node), moment(role.since_ns));
    Some((
        role.since_ns,
        format!("{name} reported being {} at {at}", text::label(role.name)).into(),
    ))
}

/// If clients waited in vain: what any member logged since the first needed fault.
fn outage(context: &AnomalyContext<'_>) -> Option<(u64, Sentence)> {
    let from_ns = first_fault_ns(context).unwrap_or(0);
    members::first_error(context, |one| is_outage(context) && one.ns >= from_ns)
}

/// The member that served a read had not heard from the one that made the change since that began.
fn out_of_touch(context: &AnomalyContext<'_>, told: &[&Operation]) -> Option<String> {
    let (timeline, &[change, read]) = (context.timeline, told) else { return None };
    let (writer, reader) = (timeline.served(change)?, timeline.served(read)?);
    (change.precedes(read) && context.only_reads(read) && !context.only_reads(change))
        .then_some(())?;
    let last = timeline.heard(reader.node, 0..=reader.sent_ns).rfind(|one| one.peer == writer.node);
    let last_ns = last.map(|one| one.ns).filter(|ns| *ns < writer.asked_ns)?;
    let [reader, writer] = [reader.node, writer.node].map(|node| context.name(node));
    Some(format!("{reader} had last heard from {writer} at {}", moment(last_ns)))
}

/// The changes and transactions that succeeded and were open at the same time.
fn overlaps(context: &AnomalyContext<'_>, told: &[&Operation]) -> Option<String> {
    let counts =
        |one: &&Operation| one.is_ok() && (one.function == "txn" || !context.only_reads(one));
    let all = Vec::from_iter(told.iter().copied().filter(counts).filter(|_| !is_outage(context)));
    let pairs = (0..all.len()).flat_map(|late| (0..late).map(move |early| [early, late]));
    let overlap = |[one, other]: [&Operation; 2]| {
        let from_ns = one.invoke.ns.max(other.invoke.ns);
        let span = text::span(from_ns, one.complete.ns.min(other.complete.ns));
        let words = format!("{} overlapped {} from {span}", request(one), request(other));
        (!one.precedes(other) && !other.precedes(one)).then_some(words)
    };
    let all = Vec::from_iter(pairs.filter_map(|pair| overlap(pair.map(|at| all[at]))));
    (!all.is_empty()).then(|| format!("At their clients, {}", text::list(&all)))
}
