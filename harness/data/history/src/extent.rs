//! How often a guarantee was violated, and when.
//!
//! A judgement describes only a few anomalies, often the first one of each key. An extent counts all violations.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The violations of one guarantee in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extent {
    /// The code of the guarantee.
    pub code: SmolStr,
    /// The number of violations that are proven.
    pub count: u64,
    /// How many of them are stale reads.
    pub stale_reads: u64,
    /// Whether there are no others. Otherwise all counts are lower bounds.
    pub is_complete: bool,
    /// Whether it counts only the anomalies that the checker described.
    pub counts_anomalies: bool,
    /// The violations whose time is known, in order of time.
    pub marks: Vec<Mark>,
    /// For each fault of the run, the violations while it was active.
    pub during_faults: Vec<u64>,
    /// The violations while no fault was active.
    pub outside_faults: u64,
}

/// One violation, or several at nearly the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// When the first of them happened.
    pub ns: u64,
    /// The id of its operation, if it has one.
    pub operation: Option<u64>,
    /// The number of violations.
    pub count: u64,
}
