//! `register`: one value under each key, written, read and compared-and-set.

use wrack_history::Value;
use wrack_history::catalogue::WorkloadInfo;

use crate::Stream;
use crate::client::Argument;
use crate::workloads::generations::WRITES_PER_KEY;
use crate::workloads::{Entry, Question};

/// The workload `register`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "register",
        doc: "One value under each key. `write` writes a value that no other operation of the run \
              writes, so each read identifies the write that it observed. `cas` replaces the value that \
              its client last observed under the key by such a unique value; a client that has observed \
              nothing expects nil. `read` returns the value. Few keys cause contention, and many cas \
              operations under contention fail their comparison. A lost write is visible only if no \
              other write follows, so use `append-set` to search for lost writes.",
        functions: &["read", "write", "cas"],
        model: "cas-register",
        parameters: &[WRITES_PER_KEY],
    },
    argument,
);

fn argument(question: &Question<'_>, _: &mut Stream) -> Argument {
    match question.function {
        "write" => Argument::Value(Value::Integer(question.unique)),
        "cas" => Argument::FromSeen(Value::Integer(question.unique)),
        _ => Argument::Value(Value::Nil),
    }
}
