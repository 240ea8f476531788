//! `log`: clients append entries to logs, and read them in order.

use wrack_history::catalogue::WorkloadInfo;
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question, start_at_nil};

/// The workload `log`.
pub const ENTRY: Entry = Entry {
    info: &WorkloadInfo {
        name: "log",
        doc: "A log under each key. `append` adds an entry that no other operation of the run adds, and returns its \
              offset. `poll` returns the next entries after those that its client received last, as pairs of offset and \
              entry. At the end, every log is read from its first entry, so that lost entries are detected even behind \
              the position of all consumers.",
        functions: &["append", "poll"],
        model: "log",
        parameters: &[],
    },
    argument,
    initial: start_at_nil,
    last_read,
};

fn argument(question: &Question<'_>, _: &mut Stream) -> Argument {
    Argument::Value(match question.function {
        "append" => Value::Integer(question.unique),
        _ => Value::Nil,
    })
}

/// A poll with an offset returns all entries from there on.
fn last_read(_: &Settings) -> (&'static str, Value) {
    ("poll", Value::Integer(0))
}
