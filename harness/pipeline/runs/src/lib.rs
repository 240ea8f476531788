//! Plans and executes many runs of a scenario, and sums up their records. Every command that runs more than one seed uses
//! this crate, from `wrack run --seeds` to `wrack gate`.
//!
//! | step | modules |
//! |---|---|
//! | plan and execute the runs | [`pipeline`] |
//! | compare the runs of many seeds with what is expected | [`group`], [`gameday`] |
//! | sum up what the runs found | [`tally`] |
//!
//! The command line adds progress, signals and files.

pub mod gameday;
pub mod gate;
pub mod group;
pub mod pipeline;
pub mod search;
pub mod tally;
