//! Certificates: orders that prove that a history is linearizable, or satisfies an isolation level.
//!
//! A certificate lets a reader verify a `valid` verdict without trusting the checker. Following a
//! given order through the history takes little time, and `wrack verify-certificate` does it with
//! code that is independent of the checkers.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The format that this version writes.
pub const FORMAT: &str = "wrack-certificate-1";

/// Orders for some levels of one history, or for each of its objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// [`FORMAT`].
    pub format: SmolStr,
    /// The model that the history was checked against.
    pub model: SmolStr,
    /// One order per group of levels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub orders: Vec<Order>,
    /// One order per object; together they prove that the history is linearizable.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub linearizations: Vec<Linearization>,
}

/// An order of the operations of one object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Linearization {
    /// The object; empty if the history has only one.
    pub key: SmolStr,
    /// Ids of the operations that took effect, in an order that the model allows: all `ok`
    /// operations, and some of the indeterminate ones.
    pub operations: Vec<u64>,
}

/// An order of commits, and the levels that it proves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Order {
    /// Names of the levels.
    pub levels: Vec<SmolStr>,
    /// Ids of the transactions that took effect, in order of their commits: all `ok` transactions,
    /// and the indeterminate ones that another transaction read from.
    pub commits: Vec<u64>,
    /// For each transaction the number of commits that its snapshot contains. Absent if the
    /// transactions run serially, so that each snapshot contains all earlier commits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub snapshots: Vec<u64>,
}
