//! Results that the model ignores, so that users do not assume that they were judged.

use wrack_checkers::blind_writes::uses_result;
use wrack_guarantees::sequential::Specification;
use wrack_history::check::Assumption;
use wrack_history::{Operation, Value};

/// Number of results of each function that are tried on the model.
const SAMPLE: usize = 100;

/// Lists the functions whose results the model ignores.
pub(super) fn ignored(
    operations: &[Operation],
    specification: Specification<'_>,
) -> Option<Assumption> {
    let mut answered: Vec<(&Operation, u64)> = Vec::new();
    for operation in operations.iter().filter(|operation| has_result(operation)) {
        match answered.iter_mut().find(|(first, _)| first.function == operation.function) {
            Some((_, count)) => *count += 1,
            None => answered.push((operation, 1)),
        }
    }
    // A single result can mean the same as none, as the 0 of a counter does.
    answered.retain(|(first, _)| {
        let same =
            operations.iter().filter(|one| one.function == first.function && has_result(one));
        let changed = with_another_result(first);
        !same.take(SAMPLE).chain([&changed]).any(|operation| uses_result(operation, specification))
    });
    let functions: Vec<String> = answered
        .iter()
        .map(|(operation, count)| format!("{} ({count})", operation.function))
        .collect();
    (!functions.is_empty()).then(|| {
        let (functions, model) = (functions.join(", "), specification.model);
        let words =
            format!("results of {functions} are not judged: the model {model} does not use them");
        Assumption { name: "answers", value: "ignored".into(), words }
    })
}

/// The operation with a different result of the same type.
fn with_another_result(operation: &Operation) -> Operation {
    let result = match &operation.result {
        Value::Bool(result) => Value::Bool(!result),
        Value::Integer(result) => Value::Integer(result.wrapping_add(1)),
        Value::List(_) => Value::pair(Value::Integer(1), Value::Integer(2)),
        other => other.clone(),
    };
    Operation { result, ..operation.clone() }
}

/// Whether the result contains more than a confirmation or the argument.
fn has_result(operation: &Operation) -> bool {
    let Operation { result, argument, .. } = operation;
    operation.is_ok() && !matches!(result, Value::Nil | Value::Bool(true)) && result != argument
}
