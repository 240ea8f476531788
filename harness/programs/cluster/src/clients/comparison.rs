//! Gives a cas a value to expect if its client has seen none. Systems differ in how a cas treats a missing key, so
//! Wrack does not send such a cas.

use wrack_history::{History, Operation, Value};
use wrack_sim::PlannedOperation;
use wrack_sim::client::Argument;

/// The number of recent operations that are searched for a value.
const RECENT: usize = 1_000;

/// Lets a cas expect the last value that any client has seen. If there is none, a write stores its value instead.
pub(crate) fn make_sendable(planned: &mut PlannedOperation, history: &History, can_write: bool) {
    let Argument::FromSeen(new) = planned.argument.clone() else { return };
    let recent = history.operations.iter().rev().take(RECENT);
    let last = recent.filter(|one| one.is_ok() && one.key == planned.key).find_map(value_after);
    if let Some(expected) = last.filter(|value| !value.is_nil()) {
        planned.argument = Argument::Value(Value::pair(expected, new));
    } else if can_write {
        planned.function = "write".into();
        planned.argument = Argument::Value(new);
    }
}

/// The value of a register after this operation, if the operation shows it.
fn value_after(operation: &Operation) -> Option<Value> {
    match operation.function.as_str() {
        "read" => Some(operation.result.clone()),
        "write" => Some(operation.argument.clone()),
        "cas" if operation.result != false.into() => Some(operation.argument.as_pair()?.1.clone()),
        "delete" => Some(Value::Nil),
        _ => None,
    }
}
