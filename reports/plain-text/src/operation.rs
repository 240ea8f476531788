//! Operations as clauses, for stories: `client-2: write 7 under k0`.

use wrack_history::duration::seconds;
use wrack_history::value::short;
use wrack_history::{Operation, Outcome, Run};

use crate::text;

/// An operation and its result as a sentence.
pub fn sentence(operation: &Operation, run: &Run) -> String {
    format!("{}: {}.", process_invocation(operation, run), outcome(operation))
}

/// The client and its request: `client-2: write 7 under k0`.
pub fn invocation(operation: &Operation, run: &Run) -> String {
    format!("{}: {}", client(operation, run), request(operation))
}

/// Like [`invocation`], with the process number that anomalies use.
pub fn process_invocation(operation: &Operation, run: &Run) -> String {
    let (client, process) = (client(operation, run), operation.process);
    format!("{client} (process {process}): {}", request(operation))
}

fn client(operation: &Operation, run: &Run) -> String {
    text::client(run, operation).unwrap_or_else(|| format!("session {}", operation.session))
}

/// The request alone: `write 7 under k0`.
pub fn request(operation: &Operation) -> String {
    let Operation { function, key, argument, .. } = operation;
    let argument = if argument.is_nil() { String::new() } else { format!(" {}", short(argument)) };
    let under = if key.is_empty() { String::new() } else { format!(" under {key}") };
    format!("{function}{argument}{under}")
}

/// The result of an operation and its time.
pub fn outcome(operation: &Operation) -> String {
    match operation.complete.ns {
        u64::MAX => "no response".into(),
        ns => format!("{} at {}", result(operation), seconds(ns)),
    }
}

/// The result of an operation in a few words.
pub fn result(operation: &Operation) -> String {
    let error = operation.details.as_ref().and_then(|details| details.error.as_deref());
    let why = error.map(|error| format!(" ({error})")).unwrap_or_default();
    match operation.outcome {
        Outcome::Ok if operation.result.is_nil() && operation.function != "read" => "ok".into(),
        Outcome::Ok => format!("ok {}", short(&operation.result)),
        Outcome::Fail => format!("failed{why}"),
        Outcome::Info => format!("indeterminate{why}"),
    }
}
