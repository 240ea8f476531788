//! Rules for transactions and sagas that span several nodes.

use wrack_history::{Fact, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::moment;

use super::Explanation;
use super::changes::PASSED_ON_NS;
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// A node prepared its part of a transaction, and lost it in a crash before its next sync.
pub fn prepared_before_sync(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let timeline = context.timeline;
    context.changes.iter().find_map(|change| {
        let mut prepared = timeline.noted(change).filter(|record| matches!(record.fact, Fact::Prepared { .. }));
        prepared.find_map(|record| {
            let node = record.node;
            let crash = context.crashes(node, record.ns..=context.soon_after(record.ns)).next()?;
            let is_synced = timeline.first(TraceKind::Synced, node, timeline.reached(change, node)?..=crash.ns).is_some();
            if is_synced || timeline.noted(change).any(|later| later.node == node && later.ns > record.ns) {
                return None;
            }
            let summary = format!(
                "{} reported its part of {} as prepared before syncing it to disk, and lost it in a crash",
                context.name(node),
                request(change)
            );
            let (_, took) = context.took(change, node)?;
            Some(Explanation::new(summary, [took.mistake(node, "prepares without syncing"), context.stopped(crash)]))
        })
    })
}

/// A participant decided a transaction while its coordinator was down.
pub fn decided_alone(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let timeline = context.timeline;
    let change = *context.changes.first().filter(|_| context.anomaly.code == "ATOM")?;
    timeline.noted(change).find_map(|record| {
        let Fact::Settled { committed, .. } = record.fact else { return None };
        let coordinator = context.arrival(change, record.node)?.from;
        let (prepared_ns, prepared) = context.took(change, record.node)?;
        let stop = context.stop(coordinator, prepared_ns..=record.ns)?;
        if timeline
            .heard(record.node, record.ns.saturating_sub(PASSED_ON_NS)..=record.ns)
            .next()
            .is_some()
        {
            return None;
        }
        let (verb, label) = if committed {
            ("committed", "commits on its own")
        } else {
            ("aborted", "aborts on its own")
        };
        let decided =
            format!("{} {verb} its part of {}", context.name(record.node), request(change));
        let summary = format!(
            "{decided} on its own after {} {}, instead of waiting for the decision",
            context.name(coordinator),
            stop.verb()
        );
        let step = Sentence::at(record.ns, format!("{decided} at {}", moment(record.ns)));
        Some(Explanation::new(
            summary,
            [prepared, context.stopped(stop), step.mistake(record.node, label)],
        ))
    })
}

/// A later step of a saga overtook an earlier one, which then still took effect.
pub fn overtaken_step(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let timeline = context.timeline;
    let change = *context.changes.first().filter(|_| context.anomaly.code == "SAGA")?;
    timeline.inner_path(change).find_map(|slow| {
        let ns = *slow.arrived_ns.first()?;
        let fast = context.arrival(change, slow.to).filter(|fast| fast.kind != slow.kind && fast.sent_ns > slow.sent_ns)?;
        timeline.noted(change).find(|record| record.node == slow.to && record.ns >= ns)?;
        let name = context.name(slow.to);
        let summary = format!(
            "{} for {} overtook the earlier {} on the way to {name}, and {name} still acted on the late message",
            fast.kind,
            request(change),
            slow.kind
        );
        let [first, second] = [fast, slow].map(|hop| {
            let ns = hop.arrived_ns[0];
            Sentence::at(ns, format!("{name} received {} at {}", hop.kind, moment(ns))).hops([hop])
        });
        let label = format!("acts on {} after {}", slow.kind, fast.kind);
        Some(Explanation::new(summary, [first, second.mistake(slow.to, label)]))
    })
}
