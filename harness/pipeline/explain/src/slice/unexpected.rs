//! A read that shows what it must not: it follows a refused change back to the node that passed it on.

use wrack_history::Operation;
use wrack_history::slice::Finding;

use super::conclusion::{Conclude, Conclusion};
use super::flow::StepId;
use super::missed::COPIES_MAX;
use super::spread::{Spread, has_value_of, stored_value};
use super::tracer::Tracer;
use super::unfinished::is_refused;

/// Whether a read returned the value of a change.
pub(super) fn shows(tracer: &Tracer<'_>, read: &Operation, change: &Operation) -> bool {
    has_value_of(read, change) && stores_value(tracer, change) && tracer.only_reads(read)
}

/// Whether an operation stores its argument. In an architecture, every change does, whatever its endpoint is called.
pub(super) fn stores_value(tracer: &Tracer<'_>, change: &Operation) -> bool {
    let is_endpoint = tracer.flow.timeline.run.service_map.is_some() && !tracer.only_reads(change);
    is_endpoint || matches!(change.function.as_str(), "write" | "cas" | "add" | "append")
}

/// `change` is the operation whose value the read returned, if there is one.
pub(super) fn follow<'a>(
    tracer: &mut Tracer<'a>,
    read: &'a Operation,
    change: Option<&'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let source = flow.visits(read).pop()?;
    tracer.show_answer(read, &source);
    tracer.include_operation(read, source.answered);
    let mut writers = flow
        .timeline
        .run
        .history
        .operations
        .iter()
        .filter(|it| it.key == read.key && it.invoke < read.complete);

    let change = change
        .or_else(|| writers.rfind(|it| is_refused(it) && stored_value(it) == &read.result))?;

    tracer.include_operation(change, source.answered);
    let arrival = Spread::new(flow, change).arrival(source.node, source.answered)?;
    tracer.show_arrival(arrival, Some(change.id));
    published_early(tracer, arrival, change)
}

/// A change that was refused reached a node in this step. Finds the node that passed it on before the decision.
pub(super) fn published_early(
    tracer: &mut Tracer<'_>,
    arrival: StepId,
    change: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let decider = flow.visits(change).pop()?;
    tracer.show_answer(change, &decider);
    if !is_refused(change) {
        return None;
    }
    // The first node that passed the change on towards the copy, without waiting for the decision.
    let mut message = flow[arrival].message()?;
    for _ in 0..COPIES_MAX {
        let sender = flow[message].from;
        let is_on_its_way = flow.visits(change).iter().any(|visit| visit.node == sender);
        // A node that waits for the reply has not announced anything: it asks the receiver to take part.
        let is_awaited = flow[message]
            .replies
            .iter()
            .any(|reply| flow[*reply].arrival() == Some(decider.answered));
        if is_on_its_way && flow[message].sent <= decider.answered && !is_awaited {
            tracer.show_sending(message, Some(change.id));
            let finding =
                Finding::Premature { node: sender, copy: flow[message].to, change: change.id };
            return Some(finding.blaming(flow[message].sent));
        }
        message = flow.delivery(change.id, sender, flow[message].sent)?;
    }
    None
}
