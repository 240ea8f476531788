//! Searches many runs of a scenario for anomalies, and shrinks what it finds.
//!
//! | step | modules |
//! |---|---|
//! | plan and execute many runs | [`pipeline`] |
//! | choose the next seed | [`guide`] |
//! | compare the runs of many seeds with what is expected | [`group`], [`gameday`] |
//! | sum up what they have found and reached | [`sweep`] |
//! | reduce a failing run, and keep it as a scenario | [`shrink`], [`regression`] |
//!
//! The command line adds progress, signals and files.

pub mod gameday;
pub mod group;
pub mod guide;
pub mod pipeline;
pub mod regression;
pub mod shrink;
pub mod sweep;
