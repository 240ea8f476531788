//! The rule for any anomaly of a running system: who served its operations, and what happened between them.

mod chosen;
mod fate;

use wrack_history::Operation;
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::members::{self, Blow};
use super::{Told, trails};
use crate::narrator::why::scene::{Scene, Sentence, only_reads};

/// Tells the operations, the stops that the anomaly needs and what followed them, in order of time.
pub fn operations(scene: &Scene<'_>) -> Option<Told> {
    let blows = members::blows(scene);
    let told = chosen::operations(scene, &blows);
    let mut steps = members::damages(scene);
    steps.extend(blows.last().and_then(|blow| blow.first_error(scene)).or_else(|| outage(scene)));
    steps.extend(takeover(scene).into_iter().chain(trails::later_trace(scene)));
    steps.extend(with_blows(scene, &told, blows));
    steps.sort_by_key(|(ns, _)| *ns);
    let remark = overlaps(scene, &told).or_else(|| out_of_touch(scene, &told));
    let explains = remark.is_some() || scene.needed().next().is_some();
    let sentences = steps.into_iter().map(|(_, sentence)| sentence).chain(remark.map(Into::into));
    Some(Told { sentences: sentences.collect(), explains })
}

/// The operations and the stops. An answer and the stop of its member that comes next are one sentence.
fn with_blows(
    scene: &Scene<'_>,
    told: &[&Operation],
    mut blows: Vec<Blow<'_>>,
) -> Vec<(u64, Sentence)> {
    let answer = |one: &Operation| scene.timeline.served(one).filter(|_| one.is_ok());
    let ends_ns = |one: &Operation| answer(one).map_or(one.invoke.ns, |by| by.sent_ns);
    let mut steps = Vec::new();
    for one in told {
        let (ns, by, words) = (ends_ns(one), answer(one), fate::of(scene, one));
        let is_next = |blow: &Blow<'_>| {
            by.is_some_and(|by| by.node == blow.stop.node)
                && ns <= blow.stop.ns
                && told.iter().all(|other| !(ns + 1..=blow.stop.ns).contains(&ends_ns(other)))
        };
        let next = blows.iter().position(is_next).map(|at| blows.remove(at));
        let has_lost = |blow: &Blow<'_>| !blow.taken_back.is_empty() && !only_reads(one);
        let synced = by.filter(|_| next.as_ref().is_some_and(has_lost));
        let words = words + &synced.map(|by| fate::sync(scene, by)).unwrap_or_default();
        steps.push(match next {
            Some(blow) => (ns, blow.stop.within(format!("{words}, and {}", blow.predicate(scene)))),
            None => (ns, words.into()),
        });
    }
    steps.extend(blows.iter().map(|blow| (blow.stop.ns, blow.sentence(scene))));
    steps
}

fn is_outage(scene: &Scene<'_>) -> bool {
    wrack_checkers::profile(&scene.anomaly.code).is_liveness
}

fn first_fault_ns(scene: &Scene<'_>) -> Option<u64> {
    scene.needed().filter_map(|(_, fault)| fault.injected_ns).min()
}

/// The last new leader since the first needed fault.
fn takeover(scene: &Scene<'_>) -> Option<(u64, Sentence)> {
    let role = scene.timeline.takeovers(first_fault_ns(scene)?..=scene.at_ns).next_back()?;
    let (name, at) = (scene.name(role.node), moment(role.since_ns));
    Some((
        role.since_ns,
        format!("{name} reported being {} at {at}", text::label(role.name)).into(),
    ))
}

/// If clients waited in vain: what any member logged since the first needed fault.
fn outage(scene: &Scene<'_>) -> Option<(u64, Sentence)> {
    let from_ns = first_fault_ns(scene).unwrap_or(0);
    members::first_error(scene, |one| is_outage(scene) && one.ns >= from_ns)
}

/// The member that served a read had not heard from the one that made the change since that began.
fn out_of_touch(scene: &Scene<'_>, told: &[&Operation]) -> Option<String> {
    let (timeline, &[change, read]) = (scene.timeline, told) else { return None };
    let (writer, reader) = (timeline.served(change)?, timeline.served(read)?);
    (change.precedes(read) && only_reads(read) && !only_reads(change)).then_some(())?;
    let last = timeline.heard(reader.node, 0..=reader.sent_ns).rfind(|one| one.peer == writer.node);
    let last_ns = last.map(|one| one.ns).filter(|ns| *ns < writer.asked_ns)?;
    let [reader, writer] = [reader.node, writer.node].map(|node| scene.name(node));
    Some(format!("{reader} had last heard from {writer} at {}", moment(last_ns)))
}

/// The changes and transactions that succeeded and were open at the same time.
fn overlaps(scene: &Scene<'_>, told: &[&Operation]) -> Option<String> {
    let counts = |one: &&Operation| one.is_ok() && (one.function == "txn" || !only_reads(one));
    let all = Vec::from_iter(told.iter().copied().filter(counts).filter(|_| !is_outage(scene)));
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
