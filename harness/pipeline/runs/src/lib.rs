//! Plans, executes and summarises many runs of a scenario. Every command that runs more than one seed uses this crate,
//! from `wrack run --seeds` to `wrack gate`.
//!
//! | step | modules |
//! |---|---|
//! | plan and execute the runs | [`pipeline`] |
//! | choose the next run, to find an anomaly or to shrink a failure | [`search`] |
//! | compare the runs of many seeds with what is expected | [`group`], [`gameday`] |
//! | summarise what the runs found | [`tally`] |
//! | compare the results with a policy and a baseline | [`gate`] |
//!
//! The command line adds progress, signals and files.

pub mod gameday;
pub mod gate;
pub mod group;
pub mod pipeline;
pub mod search;
pub mod tally;
