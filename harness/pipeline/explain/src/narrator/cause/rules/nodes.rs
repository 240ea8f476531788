//! The rule for a member of a running system that exited.

use wrack_history::duration::SECOND;
use wrack_history::event::{Event, MemberEvent};
use wrack_history::{Fact, FactRecord, FaultKind, NodeIndex};
use wrack_plain_text::fault;
use wrack_plain_text::text::{moment, short_duration};

use super::{Explanation, members};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::stop::Stop;

/// A member may not accept connections for this long after its restart.
const STARTING_NS: u64 = SECOND;

/// A member of a running system exited: it tells the stops that this needs, and since when that process had run.
pub fn exit(context: &AnomalyContext<'_>) -> Option<Explanation> {
    if !context.is_exit() {
        return None;
    }
    let node = *context.anomaly.nodes.first()?;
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
        let verb = hit.stop.verb();
        if hit.stop.node != node {
            return format!("{name} exited after {} {verb}", context.name(hit.stop.node));
        }
        let place = hit.stop.place().map(|place| format!(" {place}")).unwrap_or_default();
        format!("{name} failed to recover after it {verb}{place}")
    });
    let mut exit =
        Explanation { summary, ..Explanation::from_steps([Sentence::at(context.at_ns, words)]) };
    if let Some(index) = restart.and_then(|restart| outage_around(context, restart)) {
        let outage = fault::in_time(&context.timeline.run.faults[index]);
        let words =
            format!("{name} restarted during {outage}, and exited before that outage ended");
        if context.needed().any(|(needed, _)| needed == index) {
            exit.summary = Some(words);
        } else if context.confirmed.without.is_none() {
            // No rerun has shown that the member would also have exited without that outage.
            exit.summary = None;
            exit.known = Some(words);
        } else {
            exit.remarks.push(words);
        }
    } else if let Some((crash, words)) = missing_member(context, node, restart) {
        if context.stop(crash.node, crash.ns..=crash.ns).is_some() {
            exit.summary = Some(words);
        } else if context.confirmed.without.is_none()
            && hits.iter().all(|hit| hit.stop.node != crash.node)
        {
            // No rerun has shown that the suspected fault matters more than this crash.
            exit.summary = None;
            exit.known = Some(words);
            exit.sentences.push(context.stopped(crash));
        }
    }
    Some(members::harm(context, &hits).and(exit))
}

/// The crash of another member that was down at the exit, and a sentence that relates the two.
fn missing_member<'a>(
    context: &AnomalyContext<'a>,
    node: NodeIndex,
    restart: Option<&FactRecord>,
) -> Option<(Stop<'a>, String)> {
    let timeline = context.timeline;
    let is_back = |crash: &Stop<'_>| {
        timeline.facts.iter().any(|one| {
            one.node == crash.node
                && matches!(one.fact, Fact::Booted { .. })
                && (crash.ns..context.at_ns.saturating_sub(STARTING_NS)).contains(&one.ns)
        })
    };
    let stops = Stop::of_run(timeline);
    let crash = stops.into_iter().rfind(|stop| {
        stop.is_crash() && stop.node != node && stop.ns <= context.at_ns && !is_back(stop)
    })?;
    let name = context.name(node);
    let other = context.name(crash.node);
    if restart.is_none_or(|restart| restart.ns < crash.ns) {
        let delay = short_duration(context.at_ns - crash.ns);
        return Some((crash, format!("{name} exited {delay} after {other} {}", crash.verb())));
    }
    // Members of a cluster often restart together, and a member that never comes up was not waiting for another one.
    let stays_down = |event: &Event| {
        event.node == node && event.member_event().is_some_and(MemberEvent::is_final)
    };
    if timeline.group(node) == timeline.group(crash.node)
        || timeline.run.events.iter().any(stays_down)
    {
        return None;
    }
    Some((crash, format!("{name} restarted while {other} was down or still starting, and exited")))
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
