//! The values that operations find in a register and write to it, as far as clients know them.

use wrack_history::{Operation, Value};

use crate::phrase::is_read;

pub(crate) fn is_ok_read(operation: &Operation) -> bool {
    operation.is_ok() && is_read(operation)
}

/// The value of the register after the operation, if it takes effect.
pub(crate) fn left(operation: &Operation) -> Option<&Value> {
    match operation.function.as_str() {
        "write" => Some(&operation.argument),
        "delete" => Some(&Value::Nil),
        "cas" if is_refused(operation) => None,
        "cas" => operation.argument.as_pair().map(|(_, new)| new),
        _ => None,
    }
}

/// The value that the operation is known to have found.
pub(crate) fn found(operation: &Operation) -> Option<&Value> {
    match operation.function.as_str() {
        _ if !operation.is_ok() || is_refused(operation) => None,
        _ if is_read(operation) => Some(&operation.result),
        "cas" => operation.argument.as_pair().map(|(expected, _)| expected),
        _ => None,
    }
}

/// Whether a register without `delete` has the operation.
pub(crate) fn is_plain(operation: &Operation) -> bool {
    is_read(operation) || matches!(operation.function.as_str(), "write" | "cas")
}

/// Whether the operation is a cas that was refused because it found another value.
pub(crate) fn is_refused(operation: &Operation) -> bool {
    operation.is_ok() && operation.function == "cas" && operation.result == Value::Bool(false)
}
