//! `tiers`: registers that are read with three levels of consistency.

use wrack_history::catalogue::WorkloadInfo;

use crate::workloads::{Entry, register};

/// The workload `tiers`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "tiers",
        doc: "One value under each key, as in `register`, and a read for each tier. `read` asks for the \
              newest value, `read-bounded` accepts one that is a few seconds old, and `read-cached` one \
              that is as old as a time to live. The guarantee `consistency-per-tier` judges each by its \
              own promise, and objectives for `latency` and `staleness` select a tier by its `function`.",
        functions: &["read", "read-bounded", "read-cached", "write"],
        model: "cas-register",
        parameters: &[],
    },
    register::ENTRY.argument,
);
