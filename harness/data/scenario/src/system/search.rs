//! The limits that a system's file sets to searches.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_history::{FaultKind, SmolStr};

/// The contents of `[system.search]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchLimits {
    /// The kinds of faults that may be drawn; all if absent.
    pub faults: Option<Vec<SmolStr>>,
    /// The kinds that may not.
    pub without: Vec<SmolStr>,
    /// The members at which no fault is aimed.
    pub spared: BTreeSet<SmolStr>,
    /// By kind of fault, its longest duration or its largest size.
    pub fault_bounds_ns: BTreeMap<SmolStr, u64>,
    /// By code of a guarantee, the name of its bound and the value.
    pub guarantee_bounds_ns: BTreeMap<SmolStr, (SmolStr, u64)>,
}

impl SearchLimits {
    /// Whether faults of this kind may be drawn.
    pub fn allows(&self, kind: &str) -> bool {
        let has = |kinds: &Vec<SmolStr>| kinds.iter().any(|listed| listed == kind);
        // A file that rules out partitions does not expect its connections to break, unless it asks for that.
        if kind == FaultKind::ConnectionReset.name() && self.faults.is_none() {
            return !has(&self.without) && self.allows(FaultKind::Partition.name());
        }
        // A failpoint only decides the moment of another fault, or stalls a thread.
        !has(&self.without)
            && (kind == FaultKind::Failpoint.name() || self.faults.as_ref().is_none_or(has))
    }
}
