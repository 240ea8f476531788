//! Operations as text, for tests: `write 1; cas [1, 2] = true; 2: read = ?`.
//!
//! A step has an optional session, a function, an argument and a result. Values are EDN, and omitted
//! ones are nil. The result `?` is an unknown outcome, and `fail` a failure.

use wrack_history::{Moment, Operation, Outcome, Value};

use crate::sequential::{Model, replay};

fn value(text: &str) -> Value {
    wrack_importers::value("a value", text).unwrap()
}

pub fn operation(step: &str) -> Operation {
    let (session, step) = step.split_once(": ").unwrap_or(("0", step));
    let (call, result) = step.split_once(" = ").unwrap_or((step, "nil"));
    let (function, argument) = call.split_once(' ').unwrap_or((call, "nil"));
    let (outcome, result) = match result {
        "?" => (Outcome::Info, Value::Nil),
        "fail" => (Outcome::Fail, Value::Nil),
        result => (Outcome::Ok, value(result)),
    };
    Operation {
        session: session.parse().unwrap(),
        key: "k".into(),
        function: function.into(),
        argument: value(argument),
        result,
        outcome,
        invoke: Moment { index: 0, ns: 0 },
        complete: if outcome == Outcome::Info { Moment::NEVER } else { Moment { index: 1, ns: 1 } },
        ..Operation::default()
    }
}

fn operations(steps: &str) -> Vec<Operation> {
    steps.split("; ").map(operation).collect()
}

/// The step of an ok transaction with these accesses.
pub fn txn(accesses: &str) -> String {
    format!("txn {accesses} = {accesses}")
}

/// The model with this initial value, or the message with which it refuses the value.
pub fn started<M: Model + Default>(initial: &str) -> Result<M, String> {
    let mut model = M::default();
    model.start_at(&value(initial)).map_err(|error| error.to_string())?;
    Ok(model)
}

pub fn check<M: Model + Default>(steps: &str, legal: bool) {
    assert_eq!(replay(M::default(), &operations(steps)), Ok(legal), "{steps}");
}

pub(crate) fn check_from<M: Model + Default>(initial: &str, steps: &str, legal: bool) {
    assert_eq!(replay(started::<M>(initial).unwrap(), &operations(steps)), Ok(legal), "{steps}");
}

pub fn check_refused<M: Model + Default>(step: &str, message: &str) {
    let error = replay(M::default(), [&operation(step)]).expect_err("it is refused");
    assert_eq!(error.to_string(), format!("operation 0: {message}"));
}
