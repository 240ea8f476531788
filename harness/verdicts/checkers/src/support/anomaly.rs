//! The parts of an anomaly and its conflict that come from its operations and facts.

use crate::explanation::Wording;
use std::collections::BTreeSet;

use wrack_history::{Anomaly, Conflict, Exhibit, FactRecord, Operation, SmolStr};

/// The ids of the first 20 operations: an anomaly does not list more.
pub(crate) fn some_ids<'a>(operations: impl IntoIterator<Item = &'a Operation>) -> Vec<u64> {
    const NAMED_MAX: usize = 20;
    let ids: BTreeSet<u64> = operations.into_iter().map(|operation| operation.id).collect();
    ids.into_iter().take(NAMED_MAX).collect()
}

/// An anomaly of one operation and its key, at the time of its completion.
pub(crate) fn anomaly_of(operation: &Operation, explanation: Wording) -> Anomaly {
    Anomaly {
        operations: vec![operation.id],
        key: named_key(&operation.key),
        at_ns: Some(operation.complete.ns),
        ..explanation.into()
    }
}

/// An anomaly of several operations, without a key, at the time of their last completion.
pub(crate) fn anomaly_among(operations: &[&Operation], explanation: Wording) -> Anomaly {
    let (at_ns, operations) = (last_completion(operations), some_ids(operations.iter().copied()));
    Anomaly { operations, at_ns, ..explanation.into() }
}

/// The conflict of operations that no order explains. The last result completes the contradiction, so it counts as offending.
pub(crate) fn conflict_among(operations: &[&Operation]) -> Conflict {
    let Some(&last) =
        operations.iter().max_by_key(|operation| (operation.is_ok(), operation.complete))
    else {
        return Conflict::default();
    };
    let mut others = operations.iter().copied().filter(|other| other.id != last.id);
    match (others.next(), others.next()) {
        (None, _) => Conflict::alone(last),
        (Some(only), None) => Conflict::between(last, only).mutual(),
        _ => Conflict::alone(last).mutual(),
    }
}

/// The first matching fact with this time.
pub(crate) fn fact_at(
    facts: &[FactRecord],
    ns: u64,
    is_wanted: impl Fn(&FactRecord) -> bool,
) -> Option<Exhibit> {
    let later = &facts[facts.partition_point(|record| record.ns < ns)..];
    later
        .iter()
        .take_while(|record| record.ns == ns)
        .find(|record| is_wanted(record))
        .map(Exhibit::from)
}

/// The time of the last completion; `None` if none of the operations completed.
pub(crate) fn last_completion(operations: &[&Operation]) -> Option<u64> {
    operations.iter().map(|operation| operation.complete.ns).filter(|ns| *ns != u64::MAX).max()
}

/// The key of an anomaly: none in a history of a single object, whose key is empty.
pub(crate) fn named_key(key: &SmolStr) -> Option<SmolStr> {
    (!key.is_empty()).then(|| key.clone())
}
