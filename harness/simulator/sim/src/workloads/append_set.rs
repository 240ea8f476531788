//! `append-set`: elements are added and never removed, so each lost element is detected.

use wrack_history::Value;
use wrack_history::catalogue::WorkloadInfo;

use crate::Stream;
use crate::client::Argument;
use crate::workloads::generations::WRITES_PER_KEY;
use crate::workloads::{Entry, Question};

/// The workload `append-set`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "append-set",
        doc: "A growing set under each key. `add` adds an element that no other operation of the \
              run adds, and `read` returns all elements. Elements are never removed or overwritten: if \
              an acknowledged element is missing at the end, it was lost, and if it occurs twice, it \
              was added twice. Each read returns the whole set, so a long run moves on to new keys \
              (`writes_per_key`). Some reads still go to the old ones, and all are read at the end.",
        functions: &["add", "read"],
        model: "set",
        parameters: &[WRITES_PER_KEY],
    },
    argument,
);

fn argument(question: &Question<'_>, _: &mut Stream) -> Argument {
    Argument::Value(match question.function {
        "add" => Value::Integer(question.unique),
        _ => Value::Nil,
    })
}
