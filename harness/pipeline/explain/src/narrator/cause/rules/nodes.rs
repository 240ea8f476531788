//! Rules for anomalies in the state of nodes, which no client sees.

use wrack_checkers::EXIT;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::fact::Reported;
use wrack_history::{Fact, FactRecord, FaultKind, TraceEvent, TraceKind};
use wrack_plain_text::fault;
use wrack_plain_text::text::{moment, short_duration};

use super::{Explanation, explanation, members, timed};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::deed::Deed;
use crate::narrator::cause::steps;
use crate::narrator::cause::stop::Stop;
use crate::narrator::cause::wording::Wording;

/// The number of events of nodes that are told.
const EVENTS_MAX: usize = 4;

/// A member of a running system exited: it tells the stops that this needs, and since when that process had run.
pub fn exit(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let node = *context.anomaly.nodes.first().filter(|_| context.anomaly.code == EXIT)?;
    let is_restart = |one: &&FactRecord| {
        one.node == node && one.ns <= context.at_ns && matches!(one.fact, Fact::Booted { .. })
    };
    let (name, at) = (context.name(node), moment(context.at_ns));
    let restart = context.timeline.facts.iter().rfind(is_restart);
    let words = match restart {
        Some(restart) => {
            format!("{name} exited at {at}, after its restart at {}", moment(restart.ns))
        }
        None => format!("{name} exited at {at}, and had been running since the run began"),
    };
    let hits = members::hits(context);
    let summary = hits.last().map(|hit| {
        let who = if hit.stop.node == node { "it".into() } else { context.name(hit.stop.node) };
        let place = hit.stop.place().map(|place| format!(" {place}")).unwrap_or_default();
        format!("{name} failed to recover after {who} {}{place}", hit.stop.verb())
    });
    let mut exit = Explanation { summary, ..Explanation::from_steps(timed(context.at_ns, words)) };
    if let Some(index) = restart.and_then(|restart| outage_around(context, restart)) {
        let outage = fault::in_time(&context.timeline.run.faults[index]);
        let words =
            format!("{name} restarted during {outage}, and exited before that outage ended");
        if context.needed().any(|(needed, _)| needed == index) {
            exit.summary = Some(words);
        } else {
            exit.remarks.push(words);
        }
    }
    Some(members::harm(context, &hits).and(exit))
}

/// The fault that kept another member out of service from this restart until the anomaly.
fn outage_around(context: &AnomalyContext<'_>, restart: &FactRecord) -> Option<usize> {
    let run = context.timeline.run;
    run.faults.iter().position(|fault| {
        [FaultKind::Crash, FaultKind::Partition, FaultKind::Pause]
            .iter()
            .any(|kind| fault.kind == *kind)
            && !fault.nodes.contains(&run.nodes[usize::from(restart.node)])
            && fault.injected_ns.is_some_and(|ns| ns < restart.ns)
            && fault.healed_ns.is_none_or(|ns| ns > context.at_ns)
    })
}

/// A resource was created, and never destroyed.
pub fn orphan(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let (timeline, owner) = (context.timeline, context.anomaly.key.as_ref()?);
    let reports = timeline.facts.iter().filter_map(|one| Some((one.ns, Reported::of(&one.fact)?)));
    let (mut created, mut released_ns) = (Vec::<(_, _, _)>::new(), None);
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
        .unwrap_or(context.at_ns)
        .max(*first_ns + 50 * MILLISECOND);
    let (name, at) = (context.name(*first), moment(*first_ns));
    let words = format!("{name} created {resource} for {owner} at {at}");
    let stop = context.stop(*first, *first_ns..=until_ns);
    let creation = Sentence::at(*first_ns, words).state(*first, format!("creates {resource}"));
    let (summary, fate) = match created.get(1) {
        Some((ns, second, other)) => {
            let rival = context.name(*second);
            let summary = match stop {
                Some(stop) => format!(
                    "{name} {} after creating {resource}, and {rival} then created a second one for {owner}",
                    stop.verb()
                ),
                None if second == first => format!(
                    "{name} created a second resource for {owner}, although it had already created {resource}"
                ),
                None => format!("{name} and {rival} each created a resource for {owner}"),
            };
            let words = format!("{rival} also created {other} for it at {}", moment(*ns));
            (summary, Sentence::at(*ns, words).mistake(*second, format!("also creates {other}")))
        }
        None => {
            let ns = released_ns?;
            let summary =
                format!("No node cleaned up {resource} after its owner {owner} was deleted");
            (summary, Sentence::at(ns, format!("{owner} was deleted at {}", moment(ns))))
        }
    };
    explanation(summary, [Some(creation), stop.map(|stop| context.stopped(stop)), Some(fate)])
}

/// A node's state went wrong when it handled a message that later ones from the same sender had overtaken.
pub fn stale_message(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let timeline = context.timeline;
    let step = context.witness().filter(|step| step.ns() == context.at_ns)?;
    let wording = Wording::alone(context);
    let message = wording.received(step)?;
    let sent_ns = timeline.sent_ns(message.event);
    let meanwhile = steps::before(context.steps, step.node(), message.event.ns)
        .take_while(|other| other.ns() > sent_ns);
    let mut deliveries = meanwhile
        .map(|other| other.trigger.event)
        .filter(|event| event.kind == TraceKind::Deliver && event.peer == message.event.peer);
    let newer = deliveries.clone().find(|event| timeline.sent_ns(event) > sent_ns)?;
    let is_duplicate = deliveries.any(|event| event.detail == message.event.detail);
    let replaces_state = |fact: &Fact| {
        matches!(
            fact,
            Fact::Truncated { .. }
                | Fact::Installed { .. }
                | Fact::Derived { .. }
                | Fact::Durable { .. }
        )
    };
    let deed = Deed::of(context, step.actions.iter().find(|act| act.is_fact(replaces_state))?)?;
    let [name, sender] = [step.node(), message.event.peer].map(|node| context.name(node));
    let title = message.title(context);
    let copy = if is_duplicate { "a late duplicate of" } else { "a delayed copy of" };
    let age = short_duration(message.event.ns - sent_ns);
    let summary = format!(
        "{name} treated {copy} {title} as current, although it was {age} old, and {}",
        deed.past
    );
    let steps = [
        Sentence::at(sent_ns, format!("{sender} sent {title} to {name} at {}", moment(sent_ns))),
        Sentence::at(
            newer.ns,
            format!("{name} received a newer message from {sender} at {}", moment(newer.ns)),
        )
        .message(timeline, newer),
        Sentence::at(
            step.ns(),
            format!("{name} handled the old message at {}, and {}", moment(step.ns()), deed.past),
        )
        .message(timeline, message.event)
        .mistake(step.node(), deed.present),
    ];
    Some(Explanation::new(summary, steps))
}

/// The anomaly is in the state of nodes: it tells what happened to them last.
pub fn of_nodes(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let (timeline, at_ns) = (context.timeline, context.at_ns);
    let witnesses = timeline
        .facts
        .iter()
        .filter(|one| one.ns == at_ns && timeline.is_server(one.node))
        .map(|one| one.node);
    let mut nodes: Vec<_> = context.anomaly.nodes.iter().copied().take(2).collect();
    nodes.first()?;
    nodes.extend(witnesses.filter(|node| !context.anomaly.nodes.contains(node)).take(1));
    let mut last = Vec::new();
    for &node in &nodes {
        let stop = context.stops(0..=at_ns.saturating_sub(1)).rfind(|stop| stop.node == node);
        last.extend(stop.map(|stop| stop_and_return(context, stop)));
        let taken = timeline.takeovers(0..=at_ns).rfind(|role| role.node == node);
        last.extend(taken.map(|role| context.became(role)));
    }
    if last.iter().all(|one| one.ns < Some(at_ns.saturating_sub(SECOND))) {
        last.extend(last_loss(context));
    }
    last.sort_by_cached_key(|sentence| (sentence.ns, sentence.words.clone()));
    last.dedup_by(|one, other| one.words == other.words);
    let earlier = last.len().saturating_sub(EVENTS_MAX);
    let sentences = last.into_iter().skip(earlier);
    let interrupted = context.changes.first().and_then(|one| context.interrupted(one));
    Some(Explanation::from_steps(interrupted.into_iter().chain(sentences)))
}

/// A stop, and how its node came back before the anomaly.
pub fn stop_and_return(context: &AnomalyContext<'_>, stop: Stop<'_>) -> Sentence {
    let later = |kind| context.timeline.first(kind, stop.node, stop.ns..=context.at_ns);
    let then = match (later(TraceKind::Resume), later(TraceKind::Boot)) {
        (Some(ns), _) if !stop.is_crash() => {
            format!(", and resumed at {}", moment(ns))
        }
        (_, Some(_)) => ", and restarted from its disk".into(),
        _ => String::new(),
    };
    stop.within(context.stopped(stop).words + &then)
}

/// The last message to a node of the anomaly that a needed fault lost.
fn last_loss(context: &AnomalyContext<'_>) -> Option<Sentence> {
    let timeline = context.timeline;
    let is_it = |one: &&TraceEvent| {
        let is_theirs = timeline.is_server(one.node) && context.anomaly.nodes.contains(&one.peer);
        one.kind == TraceKind::Drop && is_theirs && context.is_loss_needed(one)
    };
    let lost = timeline.events(0..=context.at_ns).iter().rfind(is_it)?;
    let (kind, at) = (&timeline.trace.message(lost)?.kind, moment(lost.ns));
    let [from, to] = [lost.node, lost.peer].map(|node| context.name(node));
    let words = format!("Messages to {to} were lost; the last was {kind} from {from} at {at}");
    Some(Sentence::at(lost.ns, words).message(timeline, lost))
}
