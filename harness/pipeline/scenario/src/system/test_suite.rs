//! A team's existing tests, as the workload and the oracle of a system.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Carrier, System};

/// The placeholder for the file from which Wrack reads a JUnit report.
pub const JUNIT: &str = "junit";

/// The contents of `[system.tests]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestSuite {
    /// Runs all tests once.
    pub command: String,
    /// Its environment variables.
    pub environment: BTreeMap<String, String>,
    /// The paths of files with further variables. A relative path begins at `{here}`.
    #[serde(default)]
    pub variable_files: Vec<String>,
    /// Its working folder; `{here}` if absent.
    pub folder: Option<String>,
    /// What it does while faults are active.
    pub during_faults: DuringFaults,
    /// The time limit of one run of the command, in nanoseconds.
    pub timeout_ns: Option<u64>,
    /// Whether the run only repeats the suite, to find out whether its tests also fail without faults. No key sets this.
    #[serde(default)]
    pub is_control: bool,
}

/// What tests do while faults are active. They must always pass after the faults have ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DuringFaults {
    /// Like [`Self::MayFail`], but the verdict is unknown if a failure is neither clearly an outage nor clearly a bug.
    #[default]
    Auto,
    /// They provide the load, and may fail unless they get a wrong answer.
    MayFail,
    /// Any failure is an anomaly.
    MustPass,
    /// They do not run.
    Skip,
}

impl DuringFaults {
    /// The values of the key `during_faults`.
    pub const NAMES: &[&str] = &["auto", "may-fail", "must-pass", "skip"];

    pub(crate) fn from_name(name: &str) -> Self {
        match name {
            "must-pass" => Self::MustPass,
            "skip" => Self::Skip,
            "may-fail" => Self::MayFail,
            _ => Self::Auto,
        }
    }
}

impl System {
    /// Whether its tests are its only workload, so that a run has no clients.
    pub fn has_only_tests(&self) -> bool {
        let has_no_requests = matches!(&self.client.by, Carrier::Requests { procedures, .. } if procedures.is_empty());
        self.tests.is_some() && has_no_requests
    }
}
