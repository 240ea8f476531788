//! Transactions: lists of micro-operations that take effect atomically.
//!
//! A transaction is one operation, `txn`, without a key. Its argument is a list of `[function, key,
//! value]` in execution order. The function is `"r"` (with the value nil), `"w"` or `"append"`. Its
//! result is the same list with the results of the reads. In the model `list-append`, a read
//! returns a list, which is empty if the key has no value. In the model `rw-register`, it returns a
//! value or nil.

use std::collections::BTreeSet;

use wrack_history::history::History;
use wrack_history::operation::{Moment, Operation};
use wrack_history::value::Value;

use super::Assumption;
use super::recorder::blank;

/// The type of the objects that a transaction accesses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Objects {
    /// Lists that are read as a whole and appended to.
    Lists,
    /// Registers that are read and written.
    Registers,
}

/// Converts an argument: micro-operations with canonical function names, and reads without results.
///
/// Errors: a value that is not a micro-operation on such objects.
pub fn asked(objects: Objects, value: &Value) -> Result<Value, String> {
    let micro = |micro| {
        let Micro { function, key, value } = Micro::of(objects, micro)?;
        Ok(written(micro, function, key, if function == READ { &Value::Nil } else { value }))
    };
    let list = value.as_list().ok_or_else(|| wrong(objects, value))?;
    list.iter().map(micro).collect::<Result<Vec<_>, _>>().map(Value::list)
}

/// Converts a result: the invoked micro-operations with the results of the reads.
///
/// Errors: the result does not match the argument.
pub fn answered(objects: Objects, asked: &Value, answer: &Value) -> Result<Value, String> {
    let none =
        || format!("the result {answer} does not match the invoked micro-operations {asked}");
    let list = answer.as_list().ok_or_else(none)?;
    let questions = asked.as_list().expect("the argument is a list");
    if list.len() != questions.len() {
        return Err(none());
    }
    let micro = |(question, micro): (&Value, &Value)| {
        let Micro { function, key, value } = Micro::of(objects, micro)?;
        let empty = Value::list([]);
        let found = match (objects, value) {
            _ if function != READ => value,
            (Objects::Lists, Value::Nil) => &empty,
            (Objects::Lists, Value::List(_)) | (Objects::Registers, _) => value,
            (Objects::Lists, _) => {
                return Err(format!("a read of a list returned {value}, which is not a list"));
            }
        };
        match question.as_list() {
            Some([asked, on, with])
                if *asked == Value::from(function)
                    && on == key
                    && (function == READ || with == value) =>
            {
                Ok(written(micro, function, key, found))
            }
            _ => Err(none()),
        }
    };
    let micros = questions.iter().zip(list).map(micro);
    micros.collect::<Result<Vec<_>, _>>().map(Value::list)
}

/// Adds the writes that a history of the long-fork workload omits. For each value that was read and
/// never written, it adds an indeterminate write that is open during the whole history and has its
/// own process.
///
/// Such a history writes each key once, in a separate transaction, and some recorders keep only the
/// reads. In any other history, a read of a value that was never written is an anomaly.
pub(crate) fn imply_writes(history: &mut History) -> Option<Assumption> {
    let operations = &mut history.operations;
    let of = |value: &Value, wanted: &str| {
        let micros = value.as_list().unwrap_or_default().iter();
        let parts = micros.filter_map(|micro| match micro.as_list() {
            Some([Value::Text(name), key, value]) if name == wanted && !value.is_nil() => {
                Some((key.clone(), value.clone()))
            }
            _ => None,
        });
        parts.collect::<Vec<_>>()
    };
    let written = operations.iter().flat_map(|operation| of(&operation.argument, "w"));
    let written = written.collect::<BTreeSet<_>>();
    let found = operations.iter().flat_map(|operation| of(&operation.result, READ));
    let found = found.collect::<BTreeSet<_>>();
    let missing = found.difference(&written).collect::<Vec<_>>();
    if missing.is_empty() {
        return None;
    }
    let count = missing.len() as u64;
    let last = operations.iter().map(|operation| operation.process).max().unwrap_or(0);
    history.nemesis.iter_mut().for_each(|event| event.at.index += count);
    for operation in &mut *operations {
        operation.id += count;
        operation.invoke.index += count;
        if operation.complete != Moment::NEVER {
            operation.complete.index += count;
        }
    }
    let implied = missing.into_iter().zip(0_u32..).map(|((key, value), number)| {
        let process = last.saturating_add(1).saturating_add(number);
        let write = Value::list(["w".into(), key.clone(), value.clone()]);
        let (id, operation) =
            (u64::from(number), blank(process, "txn".into(), Value::list([write])));
        Operation { id, invoke: Moment { index: id, ns: 0 }, ..operation }
    });
    operations.splice(0..0, implied.collect::<Vec<_>>());
    Some(Assumption {
        name: "writes",
        value: "implied".into(),
        words: format!(
            "{count} values were read, but the file omits their writes: each was written in a separate \
             transaction at an unknown time"
        ),
    })
}

const READ: &str = "r";

/// A micro-operation with the canonical name of its function.
struct Micro<'a> {
    function: &'static str,
    key: &'a Value,
    value: &'a Value,
}

impl<'a> Micro<'a> {
    fn of(objects: Objects, micro: &'a Value) -> Result<Self, String> {
        let (name, key, value) = match micro.as_list() {
            Some([Value::Text(name), key, value]) => (name, key, Some(value)),
            Some([Value::Text(name), key]) => (name, key, None),
            _ => return Err(wrong(objects, micro)),
        };
        let function = match (name.as_str(), objects) {
            ("r" | "read", _) => READ,
            ("w" | "write", Objects::Registers) if value.is_some() => "w",
            ("append" | "a", Objects::Lists) if value.is_some() => "append",
            _ => return Err(wrong(objects, micro)),
        };
        Ok(Self { function, key, value: value.unwrap_or(&Value::Nil) })
    }
}

/// A micro-operation in canonical form. It reuses the recorded value if that has the same content,
/// which saves memory.
fn written(recorded: &Value, function: &'static str, key: &Value, value: &Value) -> Value {
    match recorded.as_list() {
        Some([Value::Text(name), _, same]) if name == function && same == value => recorded.clone(),
        _ => Value::list([function.into(), key.clone(), value.clone()]),
    }
}

fn wrong(objects: Objects, value: &Value) -> String {
    let write = match objects {
        Objects::Lists => "[\"append\", key, value]",
        Objects::Registers => "[\"w\", key, value]",
    };
    format!("a micro-operation must be [\"r\", key, nil] or {write}, not {value}")
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    #[test]
    fn a_transaction_is_one_operation_with_its_reads_filled_in() {
        check(
            "list-append",
            "{:type :invoke :process 0 :f :txn :value [[:r 5 nil] [:append 6 1] [:r :x]]}
             {:type :ok :process 0 :f :txn :value [[:r 5 nil] [:append 6 1] [:r :x [3 4]]]}
             {:type :invoke :process 1 :value [[:append 6 2] [:r 6 nil]]}
             {:type :fail :process 1 :value [[:append 6 2] [:r 6 [1 2]]]}",
            &[
                r#"0 txn([["r", 5, nil], ["append", 6, 1], ["r", "x", nil]]) ok [["r", 5, []], ["append", 6, 1], ["r", "x", [3, 4]]] [0, 1]"#,
                r#"1 txn([["append", 6, 2], ["r", 6, nil]]) fail nil [2, 3]"#,
            ],
        );
        check(
            "rw-register",
            r#"{"type":"invoke","process":0,"f":"txn","value":[["r","x",null],["write","y",2]]}
               {"type":"ok","process":0,"f":"txn","value":[["read","x",null],["w","y",2]]}"#,
            &[
                r#"0 txn([["r", "x", nil], ["w", "y", 2]]) ok [["r", "x", nil], ["w", "y", 2]] [0, 1]"#,
            ],
        );
    }

    #[test]
    fn omitted_writes_of_a_long_fork_history_are_added() {
        check(
            "rw-register",
            "{:type :invoke :process 3 :f :write :value [[:w 0 1]]}
             {:type :ok :process 3 :f :write :value [[:w 0 1]]}
             {:type :invoke :process 4 :f :read :value [[:r 0 nil] [:r 1 nil] [:r 2 nil]]}
             {:type :ok :process 4 :f :read :value [[:r 0 1] [:r 1 1] [:r 2 nil]]}",
            &[
                r#"5 txn([["w", 1, 1]]) info nil [0, never]"#,
                r#"3 txn([["w", 0, 1]]) ok [["w", 0, 1]] [1, 2]"#,
                r#"4 txn([["r", 0, nil], ["r", 1, nil], ["r", 2, nil]]) ok [["r", 0, 1], ["r", 1, 1], ["r", 2, nil]] [3, 4]"#,
            ],
        );
        // In any other history, no writes are added.
        check(
            "rw-register",
            "{:type :invoke :process 4 :f :txn :value [[:r 1 nil]]}
             {:type :ok :process 4 :f :txn :value [[:r 1 7]]}",
            &[r#"4 txn([["r", 1, nil]]) ok [["r", 1, 7]] [0, 1]"#],
        );
    }

    #[test]
    fn each_transaction_without_a_process_gets_its_own_if_they_do_not_overlap() {
        check(
            "rw-register",
            "{:type :invoke :f :txn :value [[:r 0 nil] [:r 1 nil]]}
             {:type :ok :f :txn :value [[:r 0 1] [:r 1 nil]]}
             {:type :invoke :value [[:w 1 1]]}",
            &[
                r#"0 txn([["r", 0, nil], ["r", 1, nil]]) ok [["r", 0, 1], ["r", 1, nil]] [0, 1]"#,
                r#"1 txn([["w", 1, 1]]) info nil [2, never]"#,
            ],
        );
        let begin = "{:type :invoke :value [[:w 1 1]]}\n";
        refused(
            "rw-register",
            &begin.repeat(2),
            "f:2:1: operations have no process, and this one begins before the last one ends: add the \
             process of each operation",
        );
        refused(
            "rw-register",
            &format!("{{:type :invoke :process 1 :value [[:w 1 1]]}}\n{begin}"),
            "f:2:1: some operations have a process, and others do not",
        );
    }

    #[test]
    fn malformed_transactions_are_refused() {
        let check = |model: &str, value: &str, expected: &str| {
            let text = format!("{{:type :invoke :process 0 :f :txn :value {value}}}");
            refused(model, &text, &format!("f:1:1: {expected}"));
        };
        check(
            "list-append",
            "[[:w 1 2]]",
            r#"a micro-operation must be ["r", key, nil] or ["append", key, value], not ["w", 1, 2]"#,
        );
        check(
            "rw-register",
            "[[:append 1 2]]",
            r#"a micro-operation must be ["r", key, nil] or ["w", key, value], not ["append", 1, 2]"#,
        );
        check(
            "rw-register",
            "nil",
            r#"a micro-operation must be ["r", key, nil] or ["w", key, value], not nil"#,
        );
        let answer = |answer: &str, expected: &str| {
            let text = format!(
                "{{:type :invoke :process 0 :f :txn :value [[:append 1 2] [:r 3 nil]]}}
                 {{:type :ok :process 0 :f :txn :value {answer}}}"
            );
            refused("list-append", &text, &format!("f:1:1: {expected}"));
        };
        answer(
            "[[:append 1 2] [:append 3 [1]]]",
            r#"the result [["append", 1, 2], ["append", 3, [1]]] does not match the invoked micro-operations [["append", 1, 2], ["r", 3, nil]]"#,
        );
        answer("[[:append 1 2] [:r 3 7]]", "a read of a list returned 7, which is not a list");
        answer(
            "nil",
            r#"the result nil does not match the invoked micro-operations [["append", 1, 2], ["r", 3, nil]]"#,
        );
    }
}
