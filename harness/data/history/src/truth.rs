//! The correct verdict of a generated history.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// Whether a generated history is linearizable, and why. The first line of a history file contains
/// it, and no checker reads it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Truth {
    /// The sequential model of its objects, by name.
    pub model: SmolStr,
    /// Whether the history is linearizable.
    pub linearizable: bool,
    /// The change that makes the history not linearizable; `None` in a linearizable history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mutation: Option<Mutation>,
}

/// A result that was replaced so that the history has no linearization.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mutation {
    /// Its kind: `stale-read`, `never-written`, …
    pub kind: SmolStr,
    /// The ids of the changed operations.
    pub operations: Vec<u64>,
    /// Why no linearization exists.
    pub reason: String,
}
