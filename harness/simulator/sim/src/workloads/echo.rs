//! `echo`: each operation returns its argument.

use wrack_history::catalogue::WorkloadInfo;
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question, start_at_nil};

/// The workload `echo`.
pub const ENTRY: Entry = Entry {
    info: &WorkloadInfo {
        name: "echo",
        doc: "`echo` sends a text that no other operation of the run sends, and expects the same text as its result. It \
              shows whether requests and responses get through, for example in the first program that you write.",
        functions: &["echo"],
        model: "echo",
        parameters: &[],
    },
    argument,
    initial: start_at_nil,
    last_read,
};

fn last_read(_: &Settings) -> (&'static str, Value) {
    ("echo", "the end".into())
}

fn argument(question: &Question<'_>, _: &mut Stream) -> Argument {
    Argument::Value(Value::Text(format!("Please echo {}", question.unique).into()))
}
