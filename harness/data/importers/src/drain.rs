//! Replaces Jepsen's `:drain`, which empties a queue, by single dequeues.
//!
//! ```text
//! {:f :drain, :value [3 4]}   is   dequeue 3, dequeue 4, and a dequeue that finds the queue empty
//! ```
//! A client drains a queue until it is empty. `:exhausted` instead of the list means that the
//! history contains the dequeues separately.
//! Source: <https://github.com/jepsen-io/jepsen>, `jepsen.checker/expand-queue-drain-ops`.

use smol_str::SmolStr;
use wrack_history::operation::{Operation, Outcome};
use wrack_history::value::Value;

use super::Stop;
use super::recorder::Recorder;
use super::unfold::{self, Part};

const DRAIN: &str = "drain";

/// Replaces each drain by one dequeue per element, and a last dequeue that finds the queue empty.
///
/// Errors: an indeterminate drain, because the elements that it removed are unknown.
pub fn unfold(recorder: &mut Recorder) -> Result<(), Stop> {
    if recorder.history.operations.iter().all(|operation| operation.function != DRAIN) {
        return Ok(());
    }
    let has_keys = !recorder.keys.is_empty();
    let mut keys = std::mem::take(&mut recorder.keys);
    keys.resize(recorder.history.operations.len(), Value::Nil);
    let operations = std::mem::take(&mut recorder.history.operations);
    let mut parts = Vec::new();
    for ((mut operation, place), key) in
        operations.into_iter().zip(recorder.places.drain(..)).zip(keys)
    {
        if operation.function != DRAIN {
            parts.push(Part { operation, place, key, number: 0 });
            continue;
        }
        operation.function = SmolStr::new_static("dequeue");
        let found = match operation.outcome {
            Outcome::Ok => found(&operation),
            // A failed drain removed nothing.
            Outcome::Fail => Some(vec![Value::Nil]),
            Outcome::Info => None,
        };
        let found = found.ok_or_else(|| {
            let reason = "the elements that this drain removed are unknown";
            Stop::at(place, reason)
                .suggest("delete it if it removed nothing, else replace it by its dequeues")
        })?;
        for (number, result) in found.into_iter().enumerate() {
            let operation = Operation { result, ..operation.clone() };
            parts.push(Part { operation, place, key: key.clone(), number });
        }
    }
    unfold::put_back(parts, recorder);
    if !has_keys {
        recorder.keys.clear();
    }
    Ok(())
}

/// The results of the dequeues, the last of them `nil`. For an independent key, each result is
/// `[key value]`.
fn found(operation: &Operation) -> Option<Vec<Value>> {
    let key = operation.argument.as_pair().map(|(key, _)| key);
    let of_key = |value: Value| match key {
        Some(key) => Value::pair(key.clone(), value),
        None => value,
    };
    let list = match (key, operation.result.as_pair()) {
        (Some(_), Some((_, list))) => list,
        _ => &operation.result,
    };
    let elements = match list {
        Value::List(elements) => elements.to_vec(),
        Value::Text(text) if text == "exhausted" => Vec::new(),
        _ => return None,
    };
    Some(elements.into_iter().chain([Value::Nil]).map(of_key).collect())
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    fn drain(kind: &str, value: &str) -> String {
        format!(
            "{{:type :invoke :process 0 :f :enqueue :value 1}}
             {{:type :ok :process 0 :f :enqueue :value 1}}
             {{:type :invoke :process 1 :f :drain}}
             {{:type :{kind} :process 1 :f :drain :value {value}}}"
        )
    }

    #[test]
    fn a_drain_is_dequeues_until_nothing_is_left() {
        let enqueue = "0 enqueue(1) ok nil [0, 1]";
        let empty = "1 dequeue(nil) ok nil [2, 3]";
        check(
            "queue",
            &drain("ok", "[1]"),
            &[enqueue, "1 dequeue(nil) ok 1 [2, 3]", "1 dequeue(nil) ok nil [4, 5]"],
        );
        check("queue", &drain("ok", "[]"), &[enqueue, empty]);
        check("queue", &drain("ok", ":exhausted"), &[enqueue, empty]);
        check("queue", &drain("fail", "nil"), &[enqueue, "1 dequeue(nil) fail nil [2, 3]"]);
    }

    #[test]
    fn an_indeterminate_drain_is_refused() {
        refused(
            "queue",
            &drain("info", "nil"),
            "f:3:14: the elements that this drain removed are unknown: delete it if it removed nothing, \
             else replace it by its dequeues",
        );
    }
}
