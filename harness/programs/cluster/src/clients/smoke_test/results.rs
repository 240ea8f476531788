//! What the results of the smoke test must look like, and what to change in the system file if they do not.

use wrack_history::Value;
use wrack_scenario::system::Shape;

use super::spaced;
use crate::clients::ask::Gap;

fn wrong(why: String, advice: &str) -> Result<(), Gap> {
    Err(Gap::passing(why, advice))
}

/// Whether a result shows no data: nothing, zero, an empty list, or micro-operations that read such.
pub(crate) fn is_empty(result: &Value) -> bool {
    let reads_nothing = |micro: &Value| matches!(micro.as_list(), Some([Value::Text(_), _, found]) if is_empty(found));
    match result {
        Value::List(items) => items.iter().all(reads_nothing),
        value => matches!(value, Value::Nil | Value::Integer(0)),
    }
}

pub(super) fn as_initial(result: &Value, initial: &Value) -> Result<(), Gap> {
    match result == initial || is_empty(result) && is_empty(initial) {
        true => Ok(()),
        false => wrong(
            format!(
                "the read returns{}, and the workload begins with{}",
                or_nothing(result),
                or_nothing(initial)
            ),
            "correct `value`, or make the data in `setup` or `prepare` agree with the settings of the workload",
        ),
    }
}

fn or_nothing(value: &Value) -> String {
    if value.is_nil() { " nothing".to_owned() } else { spaced(value) }
}

pub(super) fn as_wanted(result: &Value, wanted: Option<bool>, is_program: bool) -> Result<(), Gap> {
    const FOR_PROGRAM: &str = "answer `{\"ok\": false}` for a mismatch, and only then; if the program does, the system's cas is broken";
    let advice = |for_requests| if is_program { FOR_PROGRAM } else { for_requests };
    match wanted {
        Some(true) if *result == false.into() => wrong(
            "that means a mismatch, although the expected value was just written".into(),
            advice("correct `request` or `value`"),
        ),
        Some(false) if *result != false.into() => wrong(
            "that means a success, although nobody wrote the expected value".into(),
            advice("set `mismatch` or `value`, so that a mismatch can be recognised"),
        ),
        _ => Ok(()),
    }
}

/// Whether a read shows one of the changes with these arguments.
pub(super) fn as_changed(
    result: &Value,
    shape: Shape,
    written: &[&Value],
    initial: &Value,
) -> Result<(), Gap> {
    fn numbers(value: &Value) -> Vec<i64> {
        value.as_list().map_or(value.as_integer().into_iter().collect(), |all| {
            all.iter().flat_map(numbers).collect()
        })
    }
    // Offsets and objects have small numbers, and the values of the smoke test large ones.
    let largest = written.iter().filter_map(|argument| numbers(argument).into_iter().max());
    let is_changed = match shape {
        Shape::Any => true,
        Shape::Number | Shape::Balances => as_initial(result, initial).is_err() && !result.is_nil(),
        _ => { largest }.any(|value| numbers(result).contains(&value)),
    };
    let why = || {
        format!(
            "the read still returns{}, which does not show the changes before it",
            or_nothing(result)
        )
    };
    if is_changed {
        Ok(())
    } else {
        wrong(
            why(),
            "correct `request` or `value`, or the request of the change; or raise `settles_within`",
        )
    }
}
