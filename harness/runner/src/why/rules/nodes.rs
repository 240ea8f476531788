//! Rules for anomalies in the state of nodes, which no client sees.

use std::collections::BTreeSet;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::fact::Reported;
use wrack_history::{TraceEvent, TraceKind};
use wrack_plain_text::text::{self, moment};

use super::Told;
use crate::why::scene::Scene;

/// The number of events of nodes that are told.
const EVENTS_MAX: usize = 4;

/// A resource was created, and never destroyed.
pub fn orphan(scene: &Scene<'_>) -> Option<Told> {
    let (record, owner) = (scene.record, scene.anomaly.key.as_ref()?);
    let reports = record.facts.iter().filter_map(|one| Some((one.ns, Reported::of(&one.fact)?)));
    let (mut created, mut released_ns, mut sentences) = (Vec::<(_, _, _)>::new(), None, Vec::new());
    for (ns, report) in reports {
        match report {
            // A node that boots reports its resources again.
            Reported::Created { resource, .. } if created.iter().any(|one| one.2 == resource) => {}
            Reported::Created { resource, owner: of, by } if of == *owner => {
                created.push((ns, by, resource))
            }
            Reported::Released(of) if of == *owner => released_ns = released_ns.or(Some(ns)),
            _ => {}
        }
    }
    let (first_ns, first, resource) = created.first()?;
    let until_ns = created
        .get(1)
        .map(|(ns, ..)| *ns)
        .or(released_ns)
        .unwrap_or(scene.at_ns)
        .max(*first_ns + 50 * MILLISECOND);
    let stop = scene
        .stop(*first, *first_ns, until_ns)
        .map(|(_, words)| format!(", and {words}"))
        .unwrap_or_default();
    sentences.push(format!(
        "{} had {resource} created for {owner} at {}{stop}",
        scene.name(*first),
        moment(*first_ns)
    ));
    sentences.push(match (created.get(1), released_ns) {
        (Some((ns, second, other)), _) => format!(
            "{} had {other} created for it as well, at {}",
            scene.name(*second),
            moment(*ns)
        ),
        (None, Some(ns)) => format!(
            "The object was gone at {}, and no node destroyed {resource} in time",
            moment(ns)
        ),
        (None, None) => return None,
    });
    Some(Told { sentences, explains: true })
}

/// The anomaly is in the state of nodes: it tells what happened to them last.
pub fn of_nodes(scene: &Scene<'_>) -> Option<Told> {
    let (record, at_ns) = (scene.record, scene.at_ns);
    let witnesses = record
        .facts
        .iter()
        .filter(|one| one.ns == at_ns && record.is_server(one.node))
        .map(|one| one.node);
    let mut nodes: Vec<_> = scene.anomaly.nodes.iter().copied().take(2).collect();
    nodes.first()?;
    nodes.extend(witnesses.filter(|node| !scene.anomaly.nodes.contains(node)).take(1));
    let mut last = BTreeSet::new();
    for &node in &nodes {
        let name = scene.name(node);
        if let Some(stop) = scene.stops(0..=at_ns.saturating_sub(1)).rfind(|one| one.node == node) {
            let then = match record
                .first(TraceKind::Resume, node, stop.ns..=at_ns)
                .filter(|_| stop.kind == TraceKind::Pause)
            {
                Some(ns) => format!(", and went on where it was at {}", moment(ns)),
                None => record
                    .first(TraceKind::Boot, node, stop.ns..=at_ns)
                    .map(|_| ", and restarted with only what its disk had".into())
                    .unwrap_or_default(),
            };
            last.extend(
                scene
                    .stop(node, stop.ns, stop.ns)
                    .map(|(ns, stop)| (ns, format!("{name} {stop}{then}"))),
            );
        }
        let took = record.takeovers(0..=at_ns).rfind(|(one, ..)| one.node == node);
        last.extend(took.map(|(one, role, _)| {
            (one.ns, format!("{name} became {} at {}", text::label(role), moment(one.ns)))
        }));
    }
    let mut lost = record
        .events(0..=at_ns)
        .iter()
        .filter(|one| one.kind == TraceKind::Drop && scene.is_loss_needed(one));
    let is_theirs =
        |one: &&TraceEvent| record.is_server(one.node) && scene.anomaly.nodes.contains(&one.peer);
    last.extend(
        lost.rfind(is_theirs).filter(|_| last.iter().all(|(ns, _)| ns + SECOND < at_ns)).and_then(
            |one| {
                let (kind, [from, to]) = (
                    &record.trace.message(one)?.kind,
                    [one.node, one.peer].map(|node| scene.name(node)),
                );
                Some((
                    one.ns,
                    format!(
                        "Messages to {to} were lost, last {kind} from {from} at {}",
                        moment(one.ns)
                    ),
                ))
            },
        ),
    );
    let earlier = last.len().saturating_sub(EVENTS_MAX);
    let sentences = last.into_iter().skip(earlier).map(|(_, words)| words);
    let interrupted = scene.changes.first().and_then(|one| scene.interrupted(one));
    Some(Told { sentences: interrupted.into_iter().chain(sentences).collect(), explains: false })
}
