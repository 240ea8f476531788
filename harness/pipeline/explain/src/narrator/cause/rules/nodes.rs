//! The rule for a member of a running system that exited.

use wrack_checkers::EXIT;
use wrack_history::{Fact, FactRecord, FaultKind};
use wrack_plain_text::fault;
use wrack_plain_text::text::moment;

use super::{Explanation, members, timed};
use crate::narrator::cause::context::AnomalyContext;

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
