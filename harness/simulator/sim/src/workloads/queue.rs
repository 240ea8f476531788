//! `queue`: clients publish messages, and receive and acknowledge them.

use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};
use wrack_history::duration::SECOND;
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question, start_at_nil};

/// The workload `queue`.
pub const ENTRY: Entry = Entry {
    info: &WorkloadInfo {
        name: "queue",
        doc: "A queue under each key, for running systems. `publish` adds a message that no other operation of the run \
              adds. `receive` returns a message, which the client then acknowledges, or nil if there is none. With the \
              argument \"abandon\", the client acts like a consumer that crashes before it acknowledges. At the end, all \
              queues are drained.",
        functions: &["publish", "receive"],
        model: "unordered-queue",
        parameters: &[
            ParameterInfo::share(
                "abandoned",
                50_000,
                "share of receives that are not acknowledged",
            ),
            ParameterInfo::duration(
                "redelivery",
                10 * SECOND,
                "time for which the drain waits for a missing message to be delivered again",
            ),
        ],
    },
    argument,
    initial: start_at_nil,
    last_read,
};

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    let abandoned = question.settings.per_million("abandoned").unwrap_or(0);
    Argument::Value(match question.function {
        "publish" => Value::Integer(question.unique),
        _ if stream.chance(abandoned) => "abandon".into(),
        _ => Value::Nil,
    })
}

fn last_read(_: &Settings) -> (&'static str, Value) {
    ("receive", Value::Nil)
}
