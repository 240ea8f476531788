//! Rules for changes that were repeated, lost, overtaken or made side by side.

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Fact, Operation, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::{Told, told};
use crate::why::record::{Answer, Hop};
use crate::why::scene::Scene;

/// A node that sends an operation so soon after it received it passes it on.
const PASSED_ON_NS: u64 = 100 * MILLISECOND;

/// An operation took effect twice: it looks for where its path forks.
pub fn executed_twice(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let (one, first, second) =
        scene.changes.iter().filter(|_| scene.named.len() == 1).find_map(|one| {
            let effects = record.noted(one).filter_map(|noted| match &noted.fact {
                Fact::Effect { key, position, .. } => Some((noted, key, *position)),
                _ => None,
            });
            let (first, key, position) = effects.clone().next()?;
            let mut others = effects.filter(|(_, of, at)| *of == key && *at != position);
            let second = others
                .clone()
                .find(|(other, ..)| other.node == first.node)
                .or_else(|| others.next())?
                .0;
            Some((*one, first, second))
        })?;
    let (what, name) = (request(one), scene.name(second.node));
    let again =
        if first.node == second.node { "again".into() } else { format!("{name} did so again") };
    let twice = format!(
        "{} executed {what} at {}, and {again} at {}",
        scene.name(first.node),
        moment(first.ns),
        moment(second.ns)
    );
    let path: Vec<&Hop<'_>> = record
        .path(one)
        .filter(|hop| record.is_server(hop.to) && hop.sent_ns <= second.ns)
        .collect();
    let fork = |(place, hop): (usize, &&Hop<'_>)| {
        let (from, to) = (scene.name(hop.from), scene.name(hop.to));
        if hop.arrived_ns.iter().filter(|ns| **ns <= second.ns).count() > 1 {
            return Some((
                hop.to,
                format!("The network delivered the message from {from} to {to} twice"),
            ));
        }
        let is_alike = |other: &&&Hop<'_>| {
            let steps =
                [other, hop].map(|hop| (record.group(hop.from), record.group(hop.to), hop.kind));
            steps[0] == steps[1]
                && !other.arrived_ns.is_empty()
                && (other.to == hop.to || other.sent_ns < hop.sent_ns)
        };
        let earlier = path[..place].iter().find(is_alike).filter(|_| !hop.arrived_ns.is_empty())?;
        let stop = |node| {
            Some((
                node,
                format!(
                    ", after {} {}",
                    scene.name(node),
                    scene.stop(node, earlier.sent_ns, hop.sent_ns)?.1
                ),
            ))
        };
        let (node, after) =
            stop(earlier.from).or_else(|| stop(earlier.to)).unwrap_or((hop.from, String::new()));
        let how = if earlier.from == hop.from {
            "again".into()
        } else {
            format!("as {} had", scene.name(earlier.from))
        };
        Some((node, format!("{from} sent it to {to} {how} at {}{after}", moment(hop.sent_ns))))
    };
    // From the last fork back, as long as a node only passed on what it had received again.
    let forks: Vec<_> =
        path.iter().enumerate().filter_map(|hop| Some((*hop.1, fork(hop)?))).collect();
    let upstream = |(hop, _): &&(&Hop<'_>, _)| {
        let is_passed_on = |ns: &u64| (*ns..=ns + PASSED_ON_NS).contains(&hop.sent_ns);
        forks.iter().rfind(|(one, _)| {
            one.to == hop.from
                && one.sent_ns < hop.sent_ns
                && one.arrived_ns.iter().any(is_passed_on)
        })
    };
    let last = forks.iter().rfind(|(hop, _)| hop.to == second.node).or(forks.last());
    let (node, fork) =
        std::iter::successors(last, upstream).last().map(|(_, fork)| fork.clone()).unzip();
    let forgot =
        scene.last_restart(second.node, first.ns, second.ns).filter(|_| node != Some(second.node));
    told([Some(twice), fork, forgot])
}

/// A change was acknowledged while no disk had it, and its node crashed.
pub fn acknowledged_before_sync(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    scene.acknowledged().find_map(|one| {
        let answer = record.origin(one)?;
        let crash_ns = record
            .first(TraceKind::Crash, answer.node, answer.sent_ns..=scene.at_ns)
            .filter(|ns| scene.stopper(answer.node, *ns).is_some())?;
        let is_synced =
            record.first(TraceKind::Synced, answer.node, answer.asked_ns..=crash_ns).is_some();
        (!is_synced && record.consulted(&answer).is_empty()).then_some(())?;
        let (name, crashed) =
            (scene.name(answer.node), record.stopped("crashed", answer.node, crash_ns));
        told([Some(format!(
            "{name} acknowledged {} at {} without a sync of its disk, and {crashed}",
            request(one),
            moment(answer.sent_ns)
        ))])
    })
}

/// A node had an operation, and crashed before it took the usual next step.
pub fn stopped_midway(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    scene.changes.iter().rev().find_map(|one| {
        let next = record.missing_hop(one)?;
        let holders =
            record.path(one).filter(|hop| record.group(hop.to) == record.group(next.from));
        let (node, took, (stop_ns, stop)) = holders.into_iter().find_map(|hop| {
            let (ns, took) = scene.took(one, hop.to)?;
            // A node that has reported nothing about it may have ignored it long before it stopped.
            let has_reported = record.noted(one).any(|fact| fact.node == hop.to);
            let until_ns =
                scene.soon_after(ns).min(if has_reported { u64::MAX } else { ns + PASSED_ON_NS });
            // After a pause it would have gone on.
            let crash = scene
                .stops(ns..=until_ns)
                .find(|one| (one.kind, one.node) == (TraceKind::Crash, hop.to))?;
            Some((hop.to, took, scene.stop(hop.to, crash.ns, crash.ns)?))
        })?;
        record.inner_path(one).all(|hop| hop.from != node || hop.kind != next.kind).then_some(())?;
        let (kind, to) = (next.kind, record.kin(next.to));
        let retried =
            record.answer(one).filter(|answer| answer.node == node && answer.sent_ns > stop_ns);
        let after = retried
            .map(|_| format!("Afterwards it answered the retry, and never sent {kind} for it"));
        told([
            Some(format!("{took}, and {stop}, before it sent {kind} to {to}")),
            after.or_else(|| Some("No node did so later".into())),
        ])
    })
}

/// A message with a change was lost, and no later one took its place.
pub fn lost_message(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let reader = scene.read.and_then(|read| scene.answered(read));
    scene.acknowledged().find_map(|one| {
        let matters = |hop: &&Hop<'_>| match &reader {
            Some((answer, _)) => {
                hop.to == answer.node
                    && record.reached(one, hop.to).is_none_or(|ns| ns > answer.sent_ns)
            }
            None => record.reached(one, hop.to).is_none(),
        };
        let lost = record
            .inner_path(one)
            .filter(|hop| hop.arrived_ns.is_empty() && hop.sent_ns <= scene.at_ns)
            .filter(|hop| hop.dropped.is_some_and(|drop| scene.is_loss_needed(drop)))
            .find(matters)?;
        let (from, to) = (scene.name(lost.from), scene.name(lost.to));
        let later = record
            .reached(one, lost.to)
            .map_or("never reached it".into(), |ns| format!("reached it only at {}", moment(ns)));
        let words = format!(
            "{from} sent {} to {to} at {} ({}). The message was lost, and the change {later}",
            request(one),
            moment(lost.sent_ns),
            lost.kind
        );
        let acknowledged = scene.answered(one).map(|(_, words)| words);
        told([Some(words), acknowledged, reader.clone().map(|(_, words)| words)])
    })
}

/// A change did not take a step that others take.
pub fn not_passed_on(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    scene.acknowledged().find_map(|one| {
        let (next, origin) = (record.missing_hop(one)?, record.origin(one)?);
        let reader = scene.read.and_then(|read| record.origin(read));
        // Without a fault, the change may have reached the reader as part of another message.
        (reader.is_none() || scene.needed().next().is_some()).then_some(())?;
        let is_asked = |by: Answer| {
            record
                .consulted(&by)
                .into_iter()
                .chain([by.node])
                .any(|node| record.group(node) == record.group(next.to))
        };
        let has_effect = record.noted(one).any(|noted| matches!(noted.fact, Fact::Effect { .. }));
        // Between nodes of one kind, a step may be only a detour of the request.
        (record.group(next.from) != record.group(next.to) && reader.map_or(!has_effect, is_asked))
            .then_some(())?;
        let holder = record
            .path(one)
            .map(|hop| hop.to)
            .find(|node| record.group(*node) == record.group(next.from));
        let (ns, took) = scene.took(one, holder.unwrap_or(origin.node))?;
        let from = holder.map_or_else(|| record.kin(next.from), |node| scene.name(node));
        let words = format!(
            "Unlike other changes, it never went from {from} to {} ({})",
            record.kin(next.to),
            next.kind
        );
        let stop = |node| {
            Some(format!(
                "{} {}",
                scene.name(node),
                scene.stop(node, ns.saturating_sub(3 * SECOND), scene.at_ns)?.1
            ))
        };
        let stop = scene.interrupted(one).or_else(|| stop(next.to));
        told([
            Some(took),
            Some(words),
            stop,
            scene.read.and_then(|read| Some(scene.answered(read)?.1)),
        ])
    })
}

/// Two changes reached the node of the anomaly in the wrong order.
pub fn overtaken(scene: &Scene<'_>) -> Option<Told> {
    let (&[node], [one, other]) = (&scene.anomaly.nodes[..], &scene.changes[..]) else {
        return None;
    };
    let way = |one: &Operation| {
        let ns = scene.record.reached(one, node)?;
        let mut way: Vec<String> = Vec::new();
        for hop in scene
            .record
            .inner_path(one)
            .filter(|hop| hop.arrived_ns.first().is_some_and(|at| *at <= ns))
        {
            way.extend(Some(scene.name(hop.from)).filter(|name| !way.contains(name)));
        }
        Some((
            ns,
            format!(
                "{} received {} at {}, by way of {}",
                scene.name(node),
                request(one),
                moment(ns),
                text::list(&way)
            ),
        ))
    };
    let mut ways = [way(one)?, way(other)?];
    ways.sort();
    told(ways.map(|(_, words)| Some(words)))
}

/// Two nodes made changes without knowing of each other, or two changes overlapped.
pub fn race(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let mut changes: Vec<_> = scene.acknowledged().collect();
    // Among many operations some always overlap.
    (scene.named.len() <= 3).then_some(())?;
    // An anomaly may name only the change that was one too many.
    let is_alone = scene.named.len() == 1 && scene.anomaly.nodes.is_empty();
    if let (&[one], true) = (&changes[..], is_alone) {
        let is_rival = |other: &&Operation| {
            other.is_ok()
                && (&other.key, &other.function) == (&one.key, &one.function)
                && other.invoke < one.invoke
        };
        let has_effect = record.noted(one).any(|noted| matches!(noted.fact, Fact::Effect { .. }));
        changes.extend(
            record.run.history.operations.iter().rev().filter(is_rival).take(if has_effect {
                7
            } else {
                0
            }),
        );
    }
    let firsts = if is_alone { 1 } else { changes.len() };
    let mut pairs =
        changes.iter().enumerate().take(firsts).flat_map(|(place, late)| {
            changes[place + 1..].iter().map(move |early| [*early, *late])
        });
    pairs.find_map(|pair @ [one, other]| {
        let (entries, origins) = ([record.answer(one)?, record.answer(other)?], [record.origin(one)?, record.origin(other)?]);
        let [first, second] = if origins[0].node == origins[1].node { entries } else { origins };
        let is_known = |one, by: Answer| record.reached(one, by.node).is_some_and(|ns| ns <= by.sent_ns);
        let both = match pair.map(request) {
            [what, same] if what == same => format!("one {what} each"),
            both => both.join(" and "),
        };
        let (names, overlaps) = ([first, second].map(|by| scene.name(by.node)).join(" and "), !one.precedes(other));
        let words = if first.node != second.node && !is_known(one, second) && !is_known(other, first) {
            let times = [first, second].map(|by| moment(by.sent_ns)).join(" and ");
            let overlap = if overlaps { "The two overlapped, and neither" } else { "Neither" };
            format!("{names} acknowledged {both}, at {times}. {overlap} node had seen the operation of the other")
        } else {
            (overlaps && !is_alone && scene.anomaly.nodes.is_empty()).then_some(())?;
            let both = pair.map(request).join(" and ");
            format!("The operations {both} overlapped at {}, from {} on", scene.names(entries.map(|by| by.node)), moment(other.invoke.ns))
        };
        told([Some(words), scene.interrupted(one).or_else(|| scene.interrupted(other))])
    })
}
