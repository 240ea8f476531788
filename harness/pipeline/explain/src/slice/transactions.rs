//! Transactions that cannot all have committed as they did. No pattern says which of them was wrong.

use wrack_checkers::phrase::is_transaction;

use super::tracer::Tracer;
use crate::narrator::named;

/// Whether an anomaly is a conflict between transactions.
pub(super) fn are_transactions(tracer: &Tracer<'_>) -> bool {
    tracer.anomaly.operations.len() > 1
        && named(tracer.flow.timeline.run, tracer.anomaly).all(is_transaction)
}

/// Shows how each transaction was answered.
pub(super) fn show(tracer: &mut Tracer<'_>) {
    let flow = tracer.flow;
    for transaction in named(flow.timeline.run, tracer.anomaly) {
        tracer.include_operation(transaction, flow.end());
        if let Some(visit) = flow.visits(transaction).first() {
            tracer.show_answer(transaction, visit);
        }
    }
}
