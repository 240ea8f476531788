//! The decision of the CI gate: fail on new problems.
//!
//! [`decide`] is a pure function of policy, baseline, results and date. It runs nothing, reads no clock and
//! writes no file. There are no retries, because the same seed gives the same run. Missing data never
//! passes: too few seeds, a missing group, or no result at all are `unknown`.

mod baseline;
mod checks;
mod context;
mod decide;
mod figures;
mod meaning;
pub mod names;
mod noise;
mod observed;
mod observer;
pub mod sources;
pub mod worse;

pub use baseline::{Baseline, BaselineGroup};
pub use checks::Checks;
pub use context::Context;
pub use decide::{Known, decide};
pub use figures::METRICS;
pub use meaning::Meaning;
pub use observed::{Gap, Observed, Seen};
pub use observer::Observer;
