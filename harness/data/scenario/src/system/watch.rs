//! A stream that reports changes: what it promises, and where its messages have their parts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::event::WatchPromise;

/// The name of the request that opens a stream.
pub const WATCH: &str = "watch";
/// The name of the request that continues one.
pub const RESUME: &str = "watch.resume";
/// The placeholder of that request for the position of the last event.
pub const POSITION: &str = "position";
/// The one for the number that follows.
pub const NEXT_POSITION: &str = "next_position";
/// The models of the workloads whose changes have unique values.
pub const MODELS_WITH_VALUES: [&str; 4] = ["cas-register", "log", "set", "unordered-queue"];
/// The functions that store such a value, each with its workload.
pub const STORING: [(&str, &str); 4] =
    [("write", "register"), ("add", "append-set"), ("append", "log"), ("publish", "queue")];

/// `[system.client.watch]` without its requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watch {
    /// What it must deliver.
    pub promise: WatchPromise,
    /// The path of the events in a message; if absent, the message is one.
    pub events: Option<String>,
    /// The path of the value in an event.
    pub value: String,
    /// The path of its key.
    pub key: Option<String>,
    /// The path of its position, if the stream can be resumed.
    pub position: Option<String>,
    /// The events that report a delete.
    pub deleted: Option<Pattern>,
    /// The message after which the stream reports every change.
    pub ready: Option<Pattern>,
    /// The answer to a position that is no longer available.
    pub compacted: Option<Pattern>,
}

/// What tells one kind of message from the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pattern {
    /// The response has this status.
    Status(SmolStr),
    /// This path has a value other than `false`, 0 or nothing.
    Present(String),
    /// These paths have these values.
    Equal(BTreeMap<String, String>),
}
