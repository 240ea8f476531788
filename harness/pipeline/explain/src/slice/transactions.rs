//! Transactions that cannot all have committed as they did.

use wrack_checkers::phrase::is_transaction;
use wrack_history::Operation;
use wrack_history::fault::ResolvedFault;
use wrack_history::slice::Finding;

use super::flow::MessageId;
use super::tracer::{Conclude, Conclusion, Tracer};

/// Whether an anomaly is a conflict between transactions.
pub(super) fn are_transactions(tracer: &Tracer<'_>) -> bool {
    let mut named = tracer.anomaly.operations.iter().filter_map(|id| tracer.operation(*id));
    tracer.anomaly.operations.len() > 1 && named.all(is_transaction)
}

/// `late` is the transaction that read wrongly, and `early` the one whose write it missed.
pub(super) fn follow<'a>(
    tracer: &mut Tracer<'a>,
    late: Option<&'a Operation>,
    early: Option<&'a Operation>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let named =
        Vec::from_iter(tracer.anomaly.operations.iter().filter_map(|id| tracer.operation(*id)));
    for transaction in &named {
        tracer.include_operation(transaction, flow.first_step_from(u64::MAX));
    }
    // A transaction that misses one which was over before it began has no conflict with it that a store could refuse.
    let mut cycle = tracer.anomaly.counterexample.iter().flat_map(|proof| &proof.cycle);
    let is_ordered = cycle.any(|link| link.kind == "realtime" || link.kind == "process");
    if is_ordered || late.zip(early).is_some_and(|(late, early)| early.precedes(late)) {
        for transaction in &named {
            if let Some(visit) = flow.visits(transaction).first() {
                tracer.show_answer(transaction, visit);
            }
        }
        return None;
    }
    // The store had all the information when the last of them committed.
    let writers = named.iter().filter(|transaction| !tracer.only_reads(transaction));
    let mut commits = Vec::from_iter(writers.filter_map(|it| Some((*it, flow.visits(it).pop()?))));
    commits.sort_by_key(|(_, visit)| visit.answered);
    let [.., (other, first), (last, second)] = &commits[..] else { return None };
    tracer.show_answer(other, first);
    tracer.show_answer(last, second);
    let finding = Finding::BothCommitted { node: second.node, operation: last.id, other: other.id };
    (first.node == second.node && !other.precedes(last)).then_some(())?;
    // The store may have relied on timestamps that other nodes took from their clocks.
    let had_wrong_clock = |(index, fault): (usize, &ResolvedFault)| {
        flow.timeline.is_clock_fault(index)
            && fault.injected_ns.is_some_and(|ns| ns <= last.complete.ns)
    };
    if tracer.anomaly.code == "SSER"
        && flow.timeline.run.faults.iter().enumerate().any(had_wrong_clock)
    {
        return Some(finding.unverified());
    }
    // In a second attempt, the store may have been told another snapshot than the one that the transaction had read.
    let is_commit = |it: &MessageId| flow[*it].kind == flow[second.request].kind;
    let mut commits = flow.carrying(last.id).filter(is_commit);
    if commits.any(|it| flow[it].term() != flow[second.request].term()) {
        return Some(finding.unverified());
    }
    Some(finding.blaming(second.answered))
}
