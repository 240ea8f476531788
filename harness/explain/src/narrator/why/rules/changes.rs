//! Rules for changes that were lost or overtaken.

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Operation, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::{Told, plain, told};
use crate::narrator::paths::{Answer, Hop};
use crate::narrator::why::scene::Scene;

/// A node that sends an operation so soon after it received it passes it on.
pub const PASSED_ON_NS: u64 = 100 * MILLISECOND;

/// A change was acknowledged while no disk had it, and its node crashed.
pub fn acknowledged_before_sync(scene: &Scene<'_>) -> Option<Told> {
    let timeline = scene.timeline;
    scene.acknowledged().find_map(|one| {
        let answer = timeline.origin(one)?;
        let crash_ns =
            timeline.first(TraceKind::Crash, answer.node, answer.sent_ns..=scene.at_ns)?;
        let crash = scene.crashes(answer.node, crash_ns..=crash_ns).next()?;
        let sync = timeline.first(TraceKind::Synced, answer.node, answer.asked_ns..=crash_ns);
        (sync.is_none() && timeline.consulted(&answer).is_empty()).then_some(())?;
        let (name, what, at) = (scene.name(answer.node), request(one), moment(answer.sent_ns));
        let words = format!("{name} acknowledged {what} at {at} before syncing its disk");
        told([Some(crash.within(format!("{words}, and {crash}")))])
    })
}

/// A node had an operation, and crashed before it took the usual next step.
pub fn stopped_midway(scene: &Scene<'_>) -> Option<Told> {
    let timeline = scene.timeline;
    scene.changes.iter().rev().find_map(|one| {
        let next = timeline.missing_hop(one)?;
        let holders =
            timeline.path(one).filter(|hop| timeline.group(hop.to) == timeline.group(next.from));
        let (took, crash) = holders.into_iter().find_map(|hop| {
            let (ns, took) = scene.took(one, hop.to)?;
            // A node that has reported nothing about it may have ignored it long before it stopped.
            let has_reported = timeline.noted(one).any(|fact| fact.node == hop.to);
            let until_ns =
                scene.soon_after(ns).min(if has_reported { u64::MAX } else { ns + PASSED_ON_NS });
            // After a pause it would have gone on.
            Some((took, scene.crashes(hop.to, ns..=until_ns).next()?))
        })?;
        let (node, kind, to) = (crash.node, next.kind, timeline.kin(next.to));
        timeline.inner_path(one).all(|hop| hop.from != node || hop.kind != kind).then_some(())?;
        let after = match timeline.answer(one) {
            Some(answer) if answer.node == node && answer.sent_ns > crash.ns => {
                format!("Afterwards it answered the retry, and never sent {kind} for it")
            }
            _ => "No node did so later".into(),
        };
        let stopped = format!("{took}, and {crash}, before it sent {kind} to {to}");
        told([Some(crash.within(stopped)), plain(after)])
    })
}

/// A message with a change was lost, and no later one took its place.
pub fn lost_message(scene: &Scene<'_>) -> Option<Told> {
    let timeline = scene.timeline;
    let reader = scene.read.and_then(|read| scene.answered(read));
    scene.acknowledged().find_map(|one| {
        let matters = |hop: &&Hop<'_>| match &reader {
            Some((answer, _)) => {
                hop.to == answer.node
                    && timeline.reached(one, hop.to).is_none_or(|ns| ns > answer.sent_ns)
            }
            None => timeline.reached(one, hop.to).is_none(),
        };
        let lost = timeline
            .inner_path(one)
            .filter(|hop| hop.arrived_ns.is_empty() && hop.sent_ns <= scene.at_ns)
            .filter(|hop| hop.dropped.is_some_and(|drop| scene.is_loss_needed(drop)))
            .find(matters)?;
        let (from, to) = (scene.name(lost.from), scene.name(lost.to));
        let later = timeline
            .reached(one, lost.to)
            .map_or("never reached it".into(), |ns| format!("reached it only at {}", moment(ns)));
        let words = format!(
            "{from} sent {} to {to} at {} ({}). The message was lost, and the change {later}",
            request(one),
            moment(lost.sent_ns),
            lost.kind
        );
        let acknowledged = scene.answered(one).map(|(_, words)| words.into());
        told([plain(words), acknowledged, reader.clone().map(|(_, words)| words.into())])
    })
}

/// A change did not take a step that others take.
pub fn not_passed_on(scene: &Scene<'_>) -> Option<Told> {
    let timeline = scene.timeline;
    scene.acknowledged().find_map(|one| {
        let (next, origin) = (timeline.missing_hop(one)?, timeline.origin(one)?);
        let reader = scene.read.and_then(|read| timeline.origin(read));
        // Without a fault, the change may have reached the reader as part of another message.
        (reader.is_none() || scene.needed().next().is_some()).then_some(())?;
        let is_asked = |by: Answer| {
            timeline
                .consulted(&by)
                .into_iter()
                .chain([by.node])
                .any(|node| timeline.group(node) == timeline.group(next.to))
        };
        // Between nodes of one kind, a step may be only a detour of the request.
        (timeline.group(next.from) != timeline.group(next.to)
            && reader.map_or(!scene.has_effect(one), is_asked))
        .then_some(())?;
        let holder = timeline
            .path(one)
            .map(|hop| hop.to)
            .find(|node| timeline.group(*node) == timeline.group(next.from));
        let (ns, took) = scene.took(one, holder.unwrap_or(origin.node))?;
        let from = holder.map_or_else(|| timeline.kin(next.from), |node| scene.name(node));
        let words = format!(
            "Unlike other changes, it never went from {from} to {} ({})",
            timeline.kin(next.to),
            next.kind
        );
        let receiver_stop = scene.stop(next.to, ns.saturating_sub(3 * SECOND)..=scene.at_ns);
        let stop = scene.interrupted(one).or(receiver_stop.map(|stop| scene.stopped(stop)));
        let read = scene.read.and_then(|read| plain(scene.answered(read)?.1));
        told([plain(took), plain(words), stop, read])
    })
}

/// Two changes reached the node of the anomaly in the wrong order.
pub fn overtaken(scene: &Scene<'_>) -> Option<Told> {
    let (&[node], [one, other]) = (&scene.anomaly.nodes[..], &scene.changes[..]) else {
        return None;
    };
    let way = |one: &Operation| {
        let ns = scene.timeline.reached(one, node)?;
        let mut way: Vec<String> = Vec::new();
        for hop in scene
            .timeline
            .inner_path(one)
            .filter(|hop| hop.arrived_ns.first().is_some_and(|at| *at <= ns))
        {
            way.extend(Some(scene.name(hop.from)).filter(|name| !way.contains(name)));
        }
        let by_way = if way.is_empty() {
            String::new()
        } else {
            format!(", by way of {}", text::list(&way))
        };
        let (name, what) = (scene.name(node), request(one));
        Some((ns, format!("{name} received {what} at {}{by_way}", moment(ns))))
    };
    let mut ways = [way(one)?, way(other)?];
    ways.sort();
    told(ways.map(|(_, words)| plain(words)))
}
