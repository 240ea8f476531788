//! The events of a [trace](crate::Trace), without their contents.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;

/// The kind of an event of the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[repr(u8)]
pub enum TraceKind {
    /// A message left `node` for `peer`.
    Send,
    /// A message from `peer` reached `node`.
    Deliver,
    /// A message from `node` to `peer` was lost.
    Drop,
    /// A timer of `node` fired.
    Timer,
    /// A disk sync of `node` completed.
    Synced,
    /// `node` booted.
    Boot,
    /// `node` crashed.
    Crash,
    /// `node` was paused.
    Pause,
    /// `node` resumed.
    Resume,
    /// A client invoked an operation.
    Invoke,
    /// A client completed an operation.
    Complete,
    /// `node` reported a fact.
    Note,
    /// The nemesis injected or healed a fault.
    Nemesis,
    /// An operator invoked a control of `node`.
    Control,
}

/// One event of a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceEvent {
    /// Virtual nanoseconds since the run began.
    pub ns: u64,
    /// Identifies the content: the number of a message or timer, the digest of a fact.
    pub detail: u64,
    /// What happened.
    pub kind: TraceKind,
    /// The affected node.
    pub node: NodeIndex,
    /// The other node of a message, else `node`.
    pub peer: NodeIndex,
}

/// What a message is about.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TracedMessage {
    /// `Request`, `Response`, or the name that the design's type gives to it.
    pub kind: SmolStr,
    /// Ids of the operations whose tags it carries.
    pub operations: Vec<u64>,
}

impl TracedMessage {
    /// Reads the `Debug` text of a message. That is the fallback for stored results, and for messages
    /// whose serialised form hides their kind or their tags.
    pub fn in_text(text: &str) -> Self {
        crate::term::summary_of_debug(text)
    }
}
