//! `transactions-registers` and `transactions-lists`: atomic reads and writes of several objects.

use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::generations::WRITES_PER_KEY;
use crate::workloads::{Entry, Question, start_at_nil};

const OBJECTS_MAX: i64 = 10_000;
const LENGTH_MAX: i64 = 20;

const PARAMETERS: &[ParameterInfo] = &[
    ParameterInfo::integer(
        "objects",
        (1, OBJECTS_MAX),
        8,
        "number of objects, numbered from 0; fewer objects cause more conflicts",
    )
    .drawn_from(2, 32),
    ParameterInfo::integer(
        "length",
        (1, LENGTH_MAX),
        4,
        "largest number of micro-operations in a transaction",
    )
    .drawn_from(1, 8),
    ParameterInfo::share("writes", 500_000, "share of writes among the micro-operations")
        .drawn_from(100_000, 900_000),
];

/// The workload `transactions-registers`.
pub const REGISTERS: Entry = Entry {
    info: &WorkloadInfo {
        name: "transactions-registers",
        doc: "A `txn` is a list of one to `length` micro-operations on `objects` registers: \
              `[\"r\", object, nil]`, or `[\"w\", object, value]` with a value that is written only \
              once. It returns the same list with the results of the reads. A transaction reads an \
              object before it writes it, so that the order of most versions is known.",
        functions: &["txn"],
        model: "rw-register",
        parameters: &[PARAMETERS[0], PARAMETERS[1], PARAMETERS[2], WRITES_PER_KEY],
    },
    argument: registers,
    initial: start_at_nil,
    last_read,
};

/// The workload `transactions-lists`.
pub const LISTS: Entry = Entry {
    info: &WorkloadInfo {
        name: "transactions-lists",
        doc: "A `txn` is a list of one to `length` micro-operations on `objects` lists: \
              `[\"r\", object, nil]`, or `[\"append\", object, value]` with a value that is appended \
              only once. It returns the same list with the results of the reads. A list shows the order \
              of its appends, so almost all anomalies are detected.",
        functions: &["txn"],
        model: "list-append",
        parameters: &[PARAMETERS[0], PARAMETERS[1], PARAMETERS[2], WRITES_PER_KEY],
    },
    argument: lists,
    initial: start_at_nil,
    last_read,
};

/// Whether the operations of this model are transactions, whose arguments contain their objects.
pub fn is_model(model: &str) -> bool {
    matches!(model, "list-append" | "rw-register")
}

fn registers(question: &Question<'_>, stream: &mut Stream) -> Argument {
    transaction("w", question, stream)
}

fn lists(question: &Question<'_>, stream: &mut Stream) -> Argument {
    transaction("append", question, stream)
}

fn transaction(write: &str, question: &Question<'_>, stream: &mut Stream) -> Argument {
    let settings = question.settings;
    let length = 1 + stream.below(length_max(settings));
    let writes = write_share(settings);
    let mut micros = Vec::new();
    for number in 0..length as i64 {
        let object = Value::from(stream.below(objects(settings) as u64) as i64);
        let writes = stream.chance(writes);
        if !writes || write == "w" {
            micros.push(read(object.clone()));
        }
        if writes {
            // This number is unique among all micro-operations of the run.
            let value = question.unique * LENGTH_MAX + number;
            micros.push(Value::list([write.into(), object, value.into()]));
        }
    }
    Argument::Value(Value::list(micros))
}

fn objects(settings: &Settings) -> i64 {
    settings.integer("objects").unwrap_or(8)
}

fn length_max(settings: &Settings) -> u64 {
    settings.integer("length").unwrap_or(4) as u64
}

fn write_share(settings: &Settings) -> u32 {
    settings.per_million("writes").unwrap_or(500_000)
}

/// The writes that one object gets on average from a number of transactions, and that number.
pub(crate) fn writes_per_object(settings: &Settings) -> (u128, u128) {
    let writes = u128::from(1 + length_max(settings)) * u128::from(write_share(settings));
    (writes, 2_000_000 * objects(settings) as u128)
}

/// The transaction on the objects of other generations. `generation` gets whether the micro-operation is a read.
pub fn moved(txn: &Value, settings: &Settings, mut generation: impl FnMut(bool) -> u32) -> Value {
    let one = |micro: &Value| match micro.as_list() {
        Some([name, Value::Integer(object), value]) => {
            let first = i64::from(generation(value.is_nil())) * objects(settings);
            Value::list([name.clone(), (first + object).into(), value.clone()])
        }
        _ => unreachable!("a micro-operation has a name, an object and a value"),
    };
    Value::list(txn.as_list().unwrap_or_default().iter().map(one))
}

fn read(object: Value) -> Value {
    Value::list(["r".into(), object, Value::Nil])
}

fn last_read(settings: &Settings) -> (&'static str, Value) {
    ("txn", Value::list((0..objects(settings)).map(|object| read(object.into()))))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use wrack_history::Value;
    use wrack_history::catalogue::defaults;

    use super::{LISTS, REGISTERS};
    use crate::client::Argument;
    use crate::workloads::plan::tests::arguments_with;

    #[test]
    fn a_transaction_reads_and_writes_values_that_are_written_once() {
        for (entry, write) in [(LISTS, "append"), (REGISTERS, "w")] {
            let settings = defaults(entry.info.parameters);
            let mut names = BTreeSet::new();
            for drawn in arguments_with(&entry, "txn", &settings) {
                let Argument::Value(value) = drawn else { panic!("a value") };
                let mut written = BTreeSet::new();
                for micro in value.as_list().unwrap() {
                    let [Value::Text(name), object, value] = micro.as_list().unwrap() else {
                        panic!("{micro}")
                    };
                    names.insert(name.to_string());
                    assert!((0..8).contains(&object.as_integer().unwrap()));
                    assert!(name == "r" && value.is_nil() || written.insert(value.clone()));
                }
            }
            assert_eq!(names, BTreeSet::from(["r".to_owned(), write.to_owned()]));
        }
    }
}
