//! Transactions that cannot all have committed as they did.

use wrack_checkers::phrase::is_transaction;
use wrack_history::Operation;
use wrack_history::fault::ResolvedFault;
use wrack_history::slice::Finding;

use super::behind::healthy;
use super::flow::{MessageId, StepId};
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
    if let Some(conclusion) =
        named.iter().rev().find_map(|transaction| skipped_call(tracer, transaction))
    {
        return Some(conclusion);
    }
    // A transaction that misses one which was over before it began has no conflict with it that a store could refuse.
    let mut cycle = tracer.anomaly.counterexample.iter().flat_map(|proof| &proof.cycle);
    if let Some(link) = cycle.find(|link| link.kind == "realtime" || link.kind == "process") {
        return missed_earlier(tracer, tracer.operation(link.to)?, tracer.operation(link.from)?);
    }
    if let Some((late, early)) = late.zip(early).filter(|(late, early)| early.precedes(late)) {
        return missed_earlier(tracer, late, early);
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

/// A transaction did not see one that had completed before it began.
fn missed_earlier(
    tracer: &mut Tracer<'_>,
    late: &Operation,
    early: &Operation,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let [first, second] =
        [early, late].map(|transaction| flow.visits(transaction).into_iter().next());
    let (first, second) = first.zip(second)?;
    tracer.show_answer(early, &first);
    tracer.show_answer(late, &second);
    let reads_wrong_clock =
        |step: &StepId| flow[*step].faults.iter().any(|fault| flow.timeline.is_clock_fault(*fault));
    let skewed = [first.asked, second.asked].into_iter().find(reads_wrong_clock)?;
    let finding =
        Finding::WrongClock { node: first.node, change: early.id, skewed: flow[skewed].node };
    // Serializability allows any order of timestamps, so the clock may have been wrong by coincidence.
    if tracer.anomaly.code == "SER" {
        return Some(finding.unverified());
    }
    // If only the later node's clock was wrong, either node may have had to wait.
    Some(if skewed == first.asked {
        finding.blaming(first.answered)
    } else {
        finding.without_step()
    })
}

/// The first node of a transaction left out the call with which it begins most others.
fn skipped_call<'a>(tracer: &mut Tracer<'a>, transaction: &'a Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let first_call = |operation: &Operation| flow.visits(operation).first()?.calls.first().copied();
    let visit = flow.visits(transaction).into_iter().next()?;
    let others = Vec::from_iter(healthy(tracer, transaction).into_iter().filter_map(first_call));
    let count = |call: &&MessageId| {
        others.iter().filter(|other| flow[**other].kind == flow[**call].kind).count()
    };
    let is_left_out =
        |usual: &&MessageId| visit.calls.iter().all(|call| flow[*call].kind != flow[**usual].kind);
    let usual = others
        .iter()
        .filter(is_left_out)
        .max_by_key(count)
        .filter(|call| 3 * count(call) > others.len())?;
    tracer.show_arrival(visit.asked, Some(transaction.id));
    visit.calls.first().iter().for_each(|call| tracer.show_sending(**call, Some(transaction.id)));
    let finding = Finding::SkippedCall {
        node: visit.node,
        operation: transaction.id,
        kind: flow[*usual].name().clone(),
        callee: flow[*usual].to,
    };
    Some(finding.blaming(visit.asked))
}
