//! A service of an architecture went on without a change, as it does if the step is optional.

use wrack_history::Operation;
use wrack_history::call_graph::PartType;
use wrack_history::slice::Finding;

use super::conclusion::{Conclude, Conclusion};
use super::flow::MessageId;
use super::tracer::Tracer;

/// The last call to the part whose data is wrong, or to a queue, ended in an error, and its caller still answered with success.
pub(super) fn ignored_failure(tracer: &Tracer<'_>, change: &Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let parts = &flow.timeline.run.service_map.as_ref()?.parts;
    let wrong_part = tracer.anomaly.conflict.as_ref()?.part.as_ref()?;
    let callee = |call: MessageId| Some(&parts[flow.timeline.part_of(flow[call].to)?].summary);
    let is_final_error = |reply: &MessageId| {
        let Some((call, part)) = flow[*reply].call.and_then(|it| Some((it, callee(it)?))) else {
            return false;
        };
        let is_later = |other: MessageId| other > call && part.nodes.contains(&flow[other].to);
        flow[*reply].is_error()
            && (part.name == *wrong_part || part.kind == PartType::Queue)
            && !flow.carrying_anywhere(change.id).any(is_later)
    };
    let mut visits =
        flow.all_visits(change).into_iter().filter(|visit| !flow[visit.reply].is_error());
    let (error, visit) = visits
        .find_map(|visit| Some((visit.replies.iter().copied().find(is_final_error)?, visit)))?;
    let mut steps = tracer.blank();
    steps.show_sending(error, Some(change.id));
    steps.show_answer(change, &visit);
    let finding =
        Finding::FailureIgnored { node: visit.node, change: change.id, failed: flow[error].from };
    Some(finding.blaming(visit.answered).showing(steps))
}
