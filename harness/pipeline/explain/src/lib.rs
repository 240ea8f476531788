//! Explains a judged run: what led to its anomalies and missed objectives. It never changes a verdict.
//!
//! [`picture`] collects the charts, stories and causes that a report shows, and [`narrator`] finds
//! their steps and words. Both may repeat the run: with its trace, with fewer faults, or on another
//! variant.

pub mod difference;
pub mod likelihood;
pub mod narrator;
pub mod picture;
mod rerun;
pub mod resolve;
mod slice;
mod tcp;
