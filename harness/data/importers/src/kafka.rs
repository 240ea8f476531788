//! Logs with sends and polls: the `kafka` workload of Jepsen and Maelstrom.
//!
//! ```text
//! {:f :send, :value [[:send "9" 2]]}   ok: [[:send "9" [1 2]]]       2 has offset 1 in log 9
//! {:f :poll, :value [[:poll]]}         ok: [[:poll {"9" [[0 1] [1 2]]}]]
//! {:f :txn,  :value [[:send "9" 3] [:poll]]}
//! {:f :assign, :value ["9"]}           {:f :crash}
//! ```
//! Each micro-operation becomes an operation. A send becomes an `append` of a value to the log that
//! is its key, with the offset as its result. A poll becomes a `poll`, whose result is `[log,
//! [[offset, value], …]]` for each log. The operations of one transaction follow each other within
//! the time of the transaction. The sends of an indeterminate transaction are indeterminate, and
//! each gets its own process. Its polls are omitted.

use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::Stop;
use super::recorder::Recorder;
use super::source::Place;
use super::unfold::{self, Part};

/// Replaces each operation with micro-operations by one operation per micro-operation.
///
/// Errors: a value that is not a micro-operation on logs.
pub fn unfold(recorder: &mut Recorder) -> Result<(), Stop> {
    let operations = &recorder.history.operations;
    if !operations.iter().any(is_micros) {
        return Ok(());
    }
    let mut process = operations.iter().map(|operation| operation.process).max().unwrap_or(0);
    let mut parts = Vec::new();
    let places = std::mem::take(&mut recorder.places);
    for (operation, place) in
        std::mem::take(&mut recorder.history.operations).into_iter().zip(places)
    {
        if is_micros(&operation) {
            parts.extend(transaction(&operation, place, &mut process)?);
        } else if matches!(operation.function.as_str(), "send" | "txn") {
            return Err(wrong(place, &operation.argument));
        } else {
            parts.push(Part { operation, place, key: Value::Nil, number: 0 });
        }
    }
    unfold::put_back(parts, recorder);
    Ok(())
}

fn is_micros(operation: &Operation) -> bool {
    let micros = operation.argument.as_list().unwrap_or_default();
    let named = |micro: &Value| match micro.as_list() {
        Some([Value::Text(name), ..]) => matches!(name.as_str(), "send" | "poll"),
        _ => false,
    };
    matches!(operation.function.as_str(), "send" | "poll" | "txn")
        && operation.argument.as_list().is_some()
        && micros.iter().all(named)
}

/// The operations of a transaction. `process` is the highest one that is in use.
fn transaction(whole: &Operation, place: Place, process: &mut u32) -> Result<Vec<Part>, Stop> {
    let asked = whole.argument.as_list().unwrap_or_default();
    let learned = match (&whole.result, whole.is_ok()) {
        (Value::List(list), true) if list.len() == asked.len() => &list[..],
        (answer, true) => {
            let reason = format!("the result {answer} does not match {}", whole.argument);
            return Err(Stop::at(place, reason));
        }
        (_, false) => asked,
    };
    let mut parts = Vec::new();
    for (micro, answer) in asked.iter().zip(learned) {
        let mut operation = Operation { argument: Value::Nil, result: Value::Nil, ..whole.clone() };
        let key = match (micro.as_list().unwrap_or_default(), answer.as_list().unwrap_or_default())
        {
            ([Value::Text(name), log, value], [.., answer]) if name == "send" => {
                (operation.function, operation.argument) = (name.clone(), value.clone());
                let offset = answer.as_pair().filter(|_| whole.is_ok());
                operation.result = offset.map_or(Value::Nil, |(at, _)| at.clone());
                named(log)
            }
            ([Value::Text(name)], _) if name == "poll" && !whole.is_ok() => continue,
            ([Value::Text(name)], answer) if name == "poll" => {
                let found = answer.get(1).unwrap_or(&Value::Nil);
                operation.function = name.clone();
                operation.result = polled(found).ok_or_else(|| wrong(place, found))?;
                Value::Nil
            }
            _ => return Err(wrong(place, micro)),
        };
        if !parts.is_empty() && whole.is_info() {
            *process += 1;
            (operation.process, operation.session) = (*process, *process);
        }
        parts.push(Part { operation, place, key, number: parts.len() });
    }
    Ok(parts)
}

fn wrong(place: Place, what: &Value) -> Stop {
    Stop::at(place, format!("a micro-operation must be [:send log value] or [:poll], not {what}"))
}

/// The name of a log. JSON allows only strings as keys of a map, so `9` and `"9"` are the same log.
fn named(log: &Value) -> Value {
    match log {
        Value::Text(_) => log.clone(),
        log => Value::Text(smol_str::format_smolstr!("{log}")),
    }
}

/// `[log, [[offset, value], …]]` for each log of a map.
fn polled(found: &Value) -> Option<Value> {
    if found.is_nil() {
        return Some(Value::list([]));
    }
    let logs = found.as_list()?.iter().map(|pair| {
        let (log, entries) = pair.as_pair()?;
        let entries = entries.as_list()?;
        let sound =
            |entry: &Value| entry.as_pair().is_some_and(|(at, _)| at.as_integer().is_some());
        entries.iter().all(sound).then(|| Value::pair(named(log), Value::list(entries.to_vec())))
    });
    logs.collect::<Option<Vec<_>>>().map(Value::list)
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    #[test]
    fn sends_and_polls_are_operations_on_logs() {
        check(
            "log",
            r#"{:type :invoke :process 0 :f :send :value [[:send "9" 2]]}
               {:type :invoke :process 1 :f :poll :value [[:poll]]}
               {:type :ok :process 0 :f :send :value [[:send "9" [1 2]]]}
               {:type :ok :process 1 :f :poll :value [[:poll {"9" [[0 1] [1 2]], 8 []}]]}
               {:type :invoke :process 1 :f :assign :value ["9"]}
               {:type :ok :process 1 :f :assign :value ["9"]}
               {:type :invoke :process 1 :f :crash}
               {:type :info :process 1 :f :crash}"#,
            &[
                "0 9.append(2) ok 1 [0, 2]",
                r#"1 poll(nil) ok [["8", []], ["9", [[0, 1], [1, 2]]]] [1, 3]"#,
                r#"1 assign(["9"]) ok nil [4, 5]"#,
                "1 crash(nil) info nil [6, 7]",
            ],
        );
    }

    #[test]
    fn the_micro_operations_of_a_transaction_follow_each_other() {
        check(
            "log",
            r#"{:type :invoke :process 0 :f :txn :value [[:send 9 2] [:poll] [:send 8 3]]}
               {:type :invoke :process 1 :f :txn :value [[:send 9 4] [:send 9 5] [:poll]]}
               {:type :ok :process 0 :f :txn :value [[:send 9 [1 2]] [:poll {9 [[0 1]]}] [:send 8 3]]}
               {:type :info :process 1 :f :txn :value [[:send 9 4] [:send 9 5] [:poll]]}"#,
            &[
                "0 9.append(2) ok 1 [0, 3]",
                "1 9.append(4) info nil [1, 8]",
                "2 9.append(5) info nil [2, 9]",
                r#"0 poll(nil) ok [["9", [[0, 1]]]] [4, 5]"#,
                "0 8.append(3) ok nil [6, 7]",
            ],
        );
    }

    #[test]
    fn malformed_micro_operations_are_refused() {
        let text = "{:type :invoke :process 0 :f :send :value [[:send 9]]}";
        refused(
            "log",
            text,
            "f:1:1: a micro-operation must be [:send log value] or [:poll], not [\"send\", 9]",
        );
        let text = "{:type :invoke :process 0 :f :poll :value [[:poll]]}
                    {:type :ok :process 0 :f :poll :value [[:poll {9 [1]}]]}";
        refused(
            "log",
            text,
            "f:1:1: a micro-operation must be [:send log value] or [:poll], not [[9, [1]]]",
        );
    }
}
