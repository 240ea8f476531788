//! A transaction across nodes that they settle in different ways, or never.

use wrack_history::slice::Finding;
use wrack_history::{Fact, Operation};

use super::content::has_number;
use super::flow::{MessageId, StepId, Trigger};
use super::tracer::{Conclude, Conclusion, Tracer};
use crate::narrator::time_of;

/// Two nodes settled a transaction in different ways, or one of them forgot it.
pub(super) fn settled(
    tracer: &mut Tracer<'_>,
    step: StepId,
    operation: &Operation,
    earlier: Option<StepId>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if let Some(conclusion) = lost_promise(tracer, Some(operation)) {
        return Some(conclusion);
    }
    [Some(step), earlier].into_iter().flatten().find_map(|step| {
        let begun = flow.begun_by(step);
        matches!(flow[begun].trigger, Trigger::Timer(_) | Trigger::Boot).then_some(())?;
        let node = flow[step].node;
        let has_committed = flow[step]
            .facts
            .iter()
            .filter(|fact| fact.operation() == Some(operation.id))
            .any(|fact| matches!(fact, Fact::Settled { committed: true, .. }));
        let prepared = flow.noting(operation.id).find(|(other, _)| flow[*other].node == node)?;
        tracer.show_fact(prepared.0, prepared.1);
        tracer.include_silence(node, prepared.0, step);
        let finding = Finding::DecidedAlone { node, operation: operation.id, has_committed };
        // At a restart, a node may only report again what it had settled before.
        Some(if flow[begun].trigger == Trigger::Boot {
            finding.unverified()
        } else {
            finding.blaming(begun)
        })
    })
}

/// A node reported its part of a transaction as prepared, crashed before that was on its disk, and never settled it.
/// Without an operation, it looks at all transactions that changed something before the anomaly.
pub(super) fn lost_promise(
    tracer: &mut Tracer<'_>,
    operation: Option<&Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let until = flow.first_step_from(time_of(flow.timeline.run, tracer.anomaly).saturating_add(1));
    let facts = (0..flow.timeline.servers()).flat_map(|node| flow.facts_of(node, ..until));
    let lost = facts.filter_map(|(step, fact)| {
        let Fact::Prepared { operation: id, .. } = *fact else { return None };
        let is_wanted = operation.map_or_else(
            || tracer.operation(id).is_some_and(|it| !tracer.only_reads(it)),
            |it| it.id == id,
        );
        (is_wanted && flow[step].has_written && flow[step].synced_by.is_none()).then_some(())?;
        let node = flow[step].node;
        let crash = flow.first(Trigger::Crash, node, step..)?;
        let mut later = flow.noting(id).filter(|(other, _)| *other > step);
        let is_committed =
            |(_, fact): (_, &Fact)| matches!(fact, Fact::Settled { committed: true, .. });
        let is_half_done =
            later.clone().any(is_committed) && later.all(|(other, _)| flow[other].node != node);
        is_half_done.then_some((step, fact, crash, id))
    });
    let (step, fact, crash, change) = lost.min_by_key(|(step, ..)| *step)?;
    tracer.show_fact(step, fact);
    tracer.show_life(crash);
    Some(Finding::NotDurable { node: flow[step].node, change, was_written: true }.blaming(step))
}

/// A node stays in doubt about a transaction that it prepared in this step.
pub(super) fn blocked(
    tracer: &mut Tracer<'_>,
    prepared: StepId,
    operation: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let node = flow[prepared].node;
    let until = flow.first_step_from(time_of(flow.timeline.run, tracer.anomaly));
    let mut requests =
        flow.carrying(operation.id).filter(|it| flow[*it].to == node && flow[*it].sent < prepared);
    let coordinator = flow[requests.next_back()?].from;
    tracer.include_operation(operation, until);
    let begun = flow.first_step_from(operation.invoke.ns);
    let boot = flow
        .first(Trigger::Boot, coordinator, begun..until)
        .and_then(|boot| tracer.show_restart(coordinator, begun, boot));
    let is_inquiry =
        |(_, it): &(StepId, MessageId)| flow[*it].from == node && flow[*it].call.is_none();
    let inquiry = flow.inbox(coordinator, boot.unwrap_or(prepared)..until).rfind(is_inquiry);
    let transaction = flow[prepared].facts.iter().find_map(|fact| match fact {
        Fact::Prepared { operation: id, transaction } if *id == operation.id => Some(*transaction),
        _ => None,
    });
    let is_news = |(_, it): &(StepId, MessageId)| {
        let message = &flow[*it];
        let is_reply = inquiry.is_some_and(|(_, inquiry)| message.call == Some(inquiry));
        let is_named = transaction.is_some_and(|number| has_number(message.term(), number));
        message.from == coordinator
            && !message.operations.contains(&operation.id)
            && (is_reply || is_named)
    };
    let finding = match flow.inbox(node, prepared..until).rfind(is_news) {
        Some((heard, _)) => {
            tracer.show_arrival(heard, None);
            Finding::StayedInDoubt { node: coordinator, participant: node, operation: operation.id }
        }
        None => Finding::NeverDecided {
            node: coordinator,
            participant: node,
            operation: operation.id,
            has_restarted: boot.is_some(),
        },
    };
    let Some((asked, _)) = inquiry else { return Some(finding.unverified()) };
    tracer.show_arrival(asked, None);
    Some(finding.blaming(asked))
}
