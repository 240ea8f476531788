//! Turns the body of a reply into the result of an operation.

use serde_json::value::RawValue;
use serde_json::{Map, Value as Json};
use wrack_history::{SmolStr, Value};
use wrack_scenario::system::Requests;
use wrack_sim::{Reply, Request};

use crate::clients::shapes::items;
use crate::maelstrom::json::normal;
use crate::maelstrom::line::Body;
use crate::maelstrom::request::{Dialect, Offsets, Step};

/// What a client learns from the reply to its last request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    /// The operation is complete.
    Done(Reply),
    /// The consumer of a log begins at this offset.
    From(i64),
    /// Entries of each log: pairs of offset and entry, in the order of the reply.
    Entries(Vec<(SmolStr, Vec<Value>)>),
}

/// Interprets a reply.
///
/// Errors: the reply does not have the form that its request asks for.
pub(crate) fn answer(
    dialect: Dialect,
    (request, step): (&Request, &Step),
    body: &Body<'_>,
) -> Result<Answer, String> {
    let requests = dialect.requests;
    if body.kind() == "error" {
        return Ok(Answer::Done(error(requests, request, &body.fields)));
    }
    let asked = dialect.kind(request, step);
    let expected = format!("{asked}_ok");
    if body.kind() != expected {
        return Err(format!("the answer to `{asked}` has the type `{expected}` or `error`"));
    }
    let missing = |name: &str| format!("`{expected}` has the field `{name}`");
    let field = |name: &str| body.fields.get(name).ok_or_else(|| missing(name));
    let list = |name: &str| {
        items(field(name)?).ok_or_else(|| format!("the field `{name}` of `{expected}` is a list"))
    };
    match step {
        Step::Committed(_) => return committed(dialect.log(&request.key), field("offsets")?),
        Step::Poll(logs) => return polled(dialect, logs, field("msgs")?),
        Step::Commit(_) => return Ok(Answer::Done(Reply::Ok(Value::Nil))),
        Step::Main => {}
    }
    let result = match (requests, request.function.as_str()) {
        (Requests::Echo, _) => {
            let echo = value(field("echo")?);
            if echo != request.argument {
                return Err(format!("`echo_ok` has the text of its request, {}", request.argument));
            }
            echo
        }
        (Requests::UniqueIds, _) => {
            match identifier(body.written("id").ok_or_else(|| missing("id"))?) {
                Value::Nil => return Err("an identifier is not null".into()),
                id => id,
            }
        }
        (Requests::Broadcast, "read") => Value::list(list("messages")?.iter().map(value)),
        (Requests::GSet, "read") => Value::list(list("value")?.iter().map(value)),
        (Requests::GCounter | Requests::PnCounter, "read") => {
            let sum = field("value")?.as_i64();
            Value::Integer(sum.ok_or("the value of a counter is an integer")?)
        }
        (Requests::LinKv, "read") => value(field("value")?),
        (Requests::LinKv, "cas") => Value::Bool(true),
        (Requests::Kafka, _) => {
            Value::Integer(field("offset")?.as_i64().ok_or("an offset is an integer")?)
        }
        (Requests::TxnListAppend | Requests::TxnRwRegister, _) => {
            let done = Value::list(list("txn")?.iter().map(value));
            check_transaction(&request.argument, &done, requests == Requests::TxnListAppend)?;
            done
        }
        _ => Value::Nil,
    };
    Ok(Answer::Done(Reply::Ok(result)))
}

/// The result of an operation that ended with an error. Some errors are answers: there is no such key, or it has
/// another value.
fn error(requests: Requests, request: &Request, body: &Map<String, Json>) -> Reply {
    // Go omits the code 0, a timeout. Like that, every code that the protocol does not have leaves the outcome open.
    let code = body.get("code").and_then(Json::as_i64).unwrap_or(0);
    let text = body.get("text").and_then(Json::as_str).unwrap_or_default();
    let why = format!("error {code}: {text}").trim_end_matches([':', ' ']).into();
    let is_nil = |value: &Value| value.as_pair().is_some_and(|(from, _)| from.is_nil());
    match (request.function.as_str(), code) {
        ("read", 20) if requests == Requests::LinKv => Reply::Ok(Value::Nil),
        // The request compared with a value that no key has, so it does not show whether there is a value.
        ("cas", 20) if is_nil(&request.argument) => Reply::Fail(why),
        ("cas", 20 | 22) => Reply::Ok(Value::Bool(false)),
        // An observation without a result is no observation.
        ("read" | "poll", _) | (_, 1 | 10 | 11 | 12 | 14 | 20 | 21 | 22 | 30) => Reply::Fail(why),
        _ => Reply::Unknown(why),
    }
}

/// Where the consumer of a log begins.
fn committed(log: &str, offsets: &Json) -> Result<Answer, String> {
    if !offsets.is_object() && !offsets.is_null() {
        return Err("`offsets` is an object: an offset for each key".into());
    }
    let offset = if offsets[log].is_null() { Some(0) } else { offsets[log].as_i64() };
    // Programs say -1 for a log without a commit, and no client of Maelstrom polls from there.
    Ok(Answer::From(offset.ok_or("an offset is an integer")?.max(0)))
}

const POLLED: &str = "`msgs` has a list of pairs of offset and message for each key";

/// The entries in the reply to a poll.
fn polled(dialect: Dialect, logs: &Offsets, messages: &Json) -> Result<Answer, String> {
    if !messages.is_null() {
        let is_asked = |name: &str| logs.iter().any(|(key, _)| dialect.log(key) == name);
        let is_empty = |list| items(list).is_some_and(<[Json]>::is_empty);
        let mut all = messages.as_object().ok_or(POLLED)?.iter();
        if let Some((other, _)) = all.find(|(name, list)| !is_asked(name) && !is_empty(*list)) {
            return Err(format!("`msgs` has only keys that were asked for, not `{other}`"));
        }
    }
    let of_log = |(key, from): &(SmolStr, i64)| {
        let entries = items(&messages[dialect.log(key)]).ok_or(POLLED)?;
        let entries = entries.iter().map(|pair| entry(pair, *from));
        Ok((key.clone(), entries.collect::<Result<_, String>>()?))
    };
    logs.iter().map(of_log).collect::<Result<_, String>>().map(Answer::Entries)
}

fn entry(pair: &Json, from: i64) -> Result<Value, String> {
    let Some([offset, message]) = items(pair) else { return Err(POLLED.into()) };
    let offset = offset.as_i64().ok_or(POLLED)?;
    if offset < from {
        return Err(format!("no offset is below the one that was asked for, {from}"));
    }
    Ok(Value::pair(offset.into(), value(message)))
}

/// Checks that the reply to a transaction is the transaction, with the results of its reads.
fn check_transaction(asked: &Value, done: &Value, has_lists: bool) -> Result<(), String> {
    let (asked, done) = (asked.as_list().unwrap_or_default(), done.as_list().unwrap_or_default());
    if asked.len() != done.len() {
        return Err(format!("`txn_ok` has as many operations as its request, {}", asked.len()));
    }
    for (place, (asked, done)) in asked.iter().zip(done).enumerate() {
        let number = place + 1;
        let [function, key, value] = asked.as_list().expect("an operation is a list") else {
            unreachable!("an operation has three parts")
        };
        let Some([same_function, same_key, result]) = done.as_list() else {
            return Err(format!("operation {number} of `txn_ok` is a list of three"));
        };
        if (function, key) != (same_function, same_key) {
            return Err(format!("operation {number} of `txn_ok` is {function} of {key}"));
        }
        let is_read = *function == Value::from("r");
        if !is_read && value != result {
            return Err(format!("operation {number} of `txn_ok` writes {value}"));
        }
        if is_read && has_lists && !result.is_nil() && result.as_list().is_none() {
            return Err(format!("operation {number} of `txn_ok` reads a list"));
        }
    }
    Ok(())
}

/// An identifier as a value that equals another one only if both are the same JSON. Wrack's values have no objects,
/// fractions or integers beyond 64 bits: such an identifier becomes a text with a prefix.
fn identifier(written: &RawValue) -> Value {
    const PREFIX: &str = "JSON ";
    let text = normal(written);
    match serde_json::from_str(&text) {
        Ok(json) if is_plain(&json) && !json.as_str().is_some_and(|id| id.starts_with(PREFIX)) => {
            value(&json)
        }
        _ => Value::Text(format!("{PREFIX}{text}").into()),
    }
}

/// Whether [`value`] keeps all of it.
fn is_plain(json: &Json) -> bool {
    match json {
        Json::Array(items) => items.iter().all(is_plain),
        Json::Number(number) => number.is_i64(),
        other => !other.is_object(),
    }
}

/// Whether a reply has a field that its type does not have. Maelstrom checks that, except for errors and `init_ok`.
pub(crate) fn has_surplus(body: &Body<'_>) -> bool {
    let results = match body.kind() {
        "add_ok" | "broadcast_ok" | "cas_ok" | "commit_offsets_ok" | "topology_ok" | "write_ok" => {
            0
        }
        "error" | "init_ok" => return false,
        _ => 1,
    };
    let is_own = |name: &&String| !["type", "msg_id", "in_reply_to"].contains(&name.as_str());
    body.fields.keys().filter(is_own).count() > results
}

/// A value of JSON. Wrack's values have no objects and no fractions, so these become texts.
fn value(json: &Json) -> Value {
    match json {
        Json::Null => Value::Nil,
        Json::Bool(truth) => Value::Bool(*truth),
        Json::String(text) => Value::Text(text.into()),
        Json::Array(items) => Value::list(items.iter().map(value)),
        Json::Number(number) => {
            number.as_i64().map_or_else(|| Value::Text(number.to_string().into()), Value::Integer)
        }
        Json::Object(_) => Value::Text(json.to_string().into()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_history::Value;
    use wrack_scenario::system::Requests;
    use wrack_sim::Reply;

    use super::{Answer, answer, identifier};
    use crate::maelstrom::line::Body;
    use crate::maelstrom::request::tests::request;
    use crate::maelstrom::request::{Dialect, Step};

    fn read(
        requests: Requests,
        (function, argument): (&str, Value),
        body: serde_json::Value,
    ) -> Result<Answer, String> {
        let (dialect, line) = (Dialect { requests, like_maelstrom: true }, json!({"body":body}));
        let asked = (&request(function, argument), &Step::Main);
        answer(dialect, asked, &Body::of(&line.to_string()).unwrap())
    }

    #[test]
    fn errors_that_are_answers_are_judged() {
        let check = |function: &str, argument: Value, code: i64, expected: Reply| {
            let body = json!({"type":"error","code":code,"text":"t"});
            let found = read(Requests::LinKv, (function, argument), body);
            assert_eq!(found, Ok(Answer::Done(expected)));
        };
        let cas = |from: Value| Value::pair(from, 2.into());
        check("read", Value::Nil, 20, Reply::Ok(Value::Nil));
        check("cas", cas(1.into()), 20, Reply::Ok(false.into()));
        check("cas", cas(1.into()), 22, Reply::Ok(false.into()));
        check("cas", cas(Value::Nil), 20, Reply::Fail("error 20: t".into()));
        check("write", 1.into(), 11, Reply::Fail("error 11: t".into()));
        check("write", 1.into(), 13, Reply::Unknown("error 13: t".into()));
        check("write", 1.into(), 1_000, Reply::Unknown("error 1000: t".into()));
        check("read", Value::Nil, 13, Reply::Fail("error 13: t".into()));
    }

    #[test]
    fn a_reply_to_a_transaction_is_the_transaction() {
        let micro = |function: &str, value: Value| Value::list([function.into(), 1.into(), value]);
        let txn = Value::list([micro("r", Value::Nil), micro("append", 5.into())]);
        let check = |reply: serde_json::Value, expected: Result<(), &str>| {
            let body = json!({"type":"txn_ok","txn":reply});
            let found = read(Requests::TxnListAppend, ("txn", txn.clone()), body).map(drop);
            assert_eq!(found, expected.map_err(str::to_owned));
        };
        check(json!([["r", 1, [3]], ["append", 1, 5]]), Ok(()));
        check(json!([["r", 1, [3]]]), Err("`txn_ok` has as many operations as its request, 2"));
        let other = Err("operation 1 of `txn_ok` is \"r\" of 1");
        check(json!([["r", 2, [3]], ["append", 1, 5]]), other);
        check(json!([["r", 1, 3], ["append", 1, 5]]), Err("operation 1 of `txn_ok` reads a list"));
        check(json!([["r", 1, [3]], ["append", 1, 6]]), Err("operation 2 of `txn_ok` writes 5"));
    }

    #[test]
    fn null_is_an_empty_list() {
        let empty = Ok(Answer::Done(Reply::Ok(Value::list([]))));
        let body = json!({"type":"read_ok","messages":null,"value":null});
        assert_eq!(read(Requests::Broadcast, ("read", Value::Nil), body.clone()), empty);
        assert_eq!(read(Requests::GSet, ("read", Value::Nil), body), empty);
    }

    #[test]
    fn an_error_without_a_code_leaves_the_outcome_open() {
        let found = read(Requests::GSet, ("add", 1.into()), json!({"type":"error"}));
        assert_eq!(found, Ok(Answer::Done(Reply::Unknown("error 0".into()))));
    }

    #[test]
    fn identifiers_are_equal_only_if_their_json_is() {
        let of = |text: &str| identifier(serde_json::from_str(text).unwrap());
        let different = r#"1 1.0 "1" "1.0" [1] [1.0] ["1.0"] {"a":1} "{\"a\":1}" "JSON\u00201.0"
            36893488147419103232 36893488147419103233 "36893488147419103233"
            [36893488147419103232] [36893488147419103233] 18446744073709551615"#;
        let different: Vec<&str> = different.split_whitespace().collect();
        for one in &different {
            assert_eq!(different.iter().filter(|other| of(other) == of(one)).count(), 1, "{one}");
        }
        assert_eq!(of(r#"{"a": 1, "b": 2.50}"#), of(r#"{"b":2.5,"a":1}"#));
    }

    #[test]
    fn another_type_is_no_answer() {
        let found = read(Requests::Broadcast, ("read", Value::Nil), json!({"type":"ok"}));
        let expected = "the answer to `read` has the type `read_ok` or `error`";
        assert_eq!(found, Err(expected.to_owned()));
    }
}
