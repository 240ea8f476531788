//! `unique-ids`: clients ask for identifiers.

use wrack_history::catalogue::WorkloadInfo;
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question, start_at_nil};

/// The workload `unique-ids`.
pub const ENTRY: Entry = Entry {
    info: &WorkloadInfo {
        name: "unique-ids",
        doc: "`generate` returns an identifier, which may be any value. Two equal ones are an anomaly. Crashes and wrong \
              clocks show whether a generator depends on memory or on time.",
        functions: &["generate"],
        model: "unique-ids",
        parameters: &[],
    },
    argument,
    initial: start_at_nil,
    last_read,
};

fn last_read(_: &Settings) -> (&'static str, Value) {
    ("generate", Value::Nil)
}

fn argument(_: &Question<'_>, _: &mut Stream) -> Argument {
    Argument::Value(Value::Nil)
}
