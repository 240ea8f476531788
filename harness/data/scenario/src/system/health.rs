//! A command that shows when a member with an image is ready.

use serde::{Deserialize, Serialize};

/// A health check as Docker has it. What is absent comes from the image, or else from Docker's defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Health {
    /// The words of the command; none if there is no check.
    pub test: Option<Vec<String>>,
    /// The time before each check, in nanoseconds.
    pub interval_ns: Option<u64>,
    /// The time after which a check has failed, in nanoseconds.
    pub timeout_ns: Option<u64>,
    /// The time from the start in which failures do not count, in nanoseconds.
    pub start_period_ns: Option<u64>,
    /// The time before each check in that period, in nanoseconds.
    pub start_interval_ns: Option<u64>,
    /// The number of failures after which the member is unhealthy.
    pub retries: Option<u32>,
}

impl Health {
    /// This check, with what it lacks from another one.
    #[must_use]
    pub fn over(&self, other: &Self) -> Self {
        Self {
            test: self.test.clone().or(other.test.clone()),
            interval_ns: self.interval_ns.or(other.interval_ns),
            timeout_ns: self.timeout_ns.or(other.timeout_ns),
            start_period_ns: self.start_period_ns.or(other.start_period_ns),
            start_interval_ns: self.start_interval_ns.or(other.start_interval_ns),
            retries: self.retries.or(other.retries),
        }
    }
}
