//! The parts of an anomaly that come from its operations.

use wrack_history::{Anomaly, Operation, SmolStr};

/// An anomaly of one operation and its key, at the time of its completion.
pub(crate) fn anomaly_of(operation: &Operation, explanation: String) -> Anomaly {
    Anomaly {
        explanation,
        operations: vec![operation.id],
        key: named_key(&operation.key),
        at_ns: Some(operation.complete.ns),
        ..Anomaly::default()
    }
}

/// The key of an anomaly: none in a history of a single object, whose key is empty.
pub(crate) fn named_key(key: &SmolStr) -> Option<SmolStr> {
    (!key.is_empty()).then(|| key.clone())
}
