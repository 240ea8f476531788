//! Shows how the first operation of a file was read, so that the user can notice a wrong guess.

use smol_str::SmolStr;
use wrack_history::duration;
use wrack_history::operation::{Moment, Operation, Outcome};
use wrack_history::value::{Value, short};

use super::source::Place;
use super::{Assumption, cut};

/// The operation at this place, with the meaning of each part.
pub fn assumption(
    (operation, place): (&Operation, &Place),
    clients: &[(u32, SmolStr)],
    has_times: bool,
) -> Assumption {
    let Operation { session, key, function, argument, result, invoke, complete, .. } = operation;
    let name = clients.iter().find(|(number, _)| number == session).map(|(_, name)| cut(name));
    let value = |part, value: &Value| format!("{part} {}", cut(&short(value)));
    let time = |part, at: &Moment| {
        (has_times && *at != Moment::NEVER).then(|| format!("{part} {}", duration::format(at.ns)))
    };
    let outcome = match operation.outcome {
        Outcome::Ok => "ok",
        Outcome::Fail => "fail",
        Outcome::Info => "info",
    };
    let parts = [
        Some(format!("process {}", name.unwrap_or_else(|| session.to_string()))),
        Some(format!("f {}", cut(function))),
        (!key.is_empty()).then(|| format!("key {}", cut(key))),
        (!argument.is_nil()).then(|| value("argument", argument)),
        (!result.is_nil() || argument.is_nil()).then(|| value("result", result)),
        Some(format!("outcome {outcome}")),
        time("call", invoke),
        time("return", complete),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    let words = format!("line {} is read as {}", place.line, parts.join(", "));
    Assumption { name: "example", value: words.as_str().into(), words }
}
