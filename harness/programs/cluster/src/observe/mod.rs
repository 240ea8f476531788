//! What Wrack observes beside the operations of the workload: leaders, assertions, invariants, tests,
//! errors, and the state at the end of a run.

pub(crate) mod assertions;
pub(crate) mod commands;
pub(crate) mod damaged_reads;
mod divergence;
pub(crate) mod epochs;
pub(crate) mod final_reads;
pub(crate) mod hangs;
pub(crate) mod invariants;
pub(crate) mod leaders;
pub(crate) mod outages;
pub(crate) mod rows;
pub(crate) mod server_errors;
pub(crate) mod settling;
pub(crate) mod tally;
pub(crate) mod test_suite;
pub(crate) mod watchers;
