//! The backlog of clients in results of release 0.2, which keep their figures.
//!
//! Those clients had one session each. Their results list the operations that started late or never, and shares leave out
//! what was due within one deadline of the end.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::Run;

/// The operations that did not start when they were due.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backlog {
    /// When each operation was due that started later, by its id.
    pub late: BTreeMap<u64, u64>,
    /// The operations that never started.
    pub unstarted: Vec<Unstarted>,
}

/// An operation that never started. Of very many, a sample is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unstarted {
    /// Its client.
    pub client: u32,
    /// When it was due.
    pub due_ns: u64,
    /// Its function.
    pub function: SmolStr,
    /// The number of operations that it stands for: itself, and the next ones of its client.
    pub count: u64,
}

impl Backlog {
    /// `None` for a result of any other release.
    pub fn of(run: &Run) -> Option<&Self> {
        run.demand.as_ref()?.backlog.as_ref()
    }
}
