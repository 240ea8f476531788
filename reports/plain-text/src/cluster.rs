//! What a node holds, in the few words that fit into its box in the cluster view.

use wrack_guarantees::phrase;
use wrack_history::Run;
use wrack_history::cluster::{Content, Progress, Reading, Stage};

use crate::text;

const KEY_CHARS_MAX: usize = 10;

/// A node's value of a key: `k1 = 249`. Empty if it is unknown.
pub fn value(key: &str, reading: &Reading) -> String {
    let (Reading::Held(content)
    | Reading::Inferred(content)
    | Reading::Seen(content)
    | Reading::OutOfOrder(content)) = reading
    else {
        return String::new();
    };
    let words = match content {
        Content::Whole(value) => text::label(&value.to_string()),
        Content::Long { length, last } => format!("{length} items […, {last}]"),
        Content::Digest { digest } => format!("(hash {:06x})", digest >> 40),
    };
    phrase::binding(&text::clip(key, KEY_CHARS_MAX), &words)
}

/// Why a reading from this time may differ from what the node holds. Empty if it is certain.
pub fn caveat(ns: u64, reading: &Reading, is_compact: bool) -> String {
    match reading {
        Reading::Held(_) | Reading::Unknown => String::new(),
        Reading::Inferred(_) => "by log position".into(),
        Reading::OutOfOrder(_) => "out of order".into(),
        Reading::Seen(_) if is_compact => "last seen".into(),
        Reading::Seen(_) => format!("last seen at {}", text::moment(ns)),
    }
}

/// What a node did with a write: `applied 2× add(416)`.
pub fn progress(run: &Run, step: &Progress) -> Option<String> {
    let verb = match step.stage {
        Stage::Acknowledged => "acked",
        Stage::Queued => "queued",
        Stage::Dequeued => "dequeued",
        Stage::Applied(..=1) => "applied",
        Stage::Applied(times) => &format!("applied {times}×"),
        Stage::Prepared => "prepared",
        Stage::Committed => "committed",
        Stage::Aborted => "aborted",
    };
    let call = phrase::call(run.history.operation(step.operation)?);
    Some(format!("{verb} {}", text::label(&call)))
}
