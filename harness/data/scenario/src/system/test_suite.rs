//! A team's existing tests, as the workload and the oracle of a system.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::duration::SECOND;

use super::{Carrier, System};

/// The placeholder for the file from which Wrack reads a JUnit report.
pub const JUNIT: &str = "junit";

/// The contents of `[system.tests]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestSuite {
    /// Runs all tests once.
    pub command: String,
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
    /// Present if the run only serves to check the result of another run. No key sets this.
    #[serde(default)]
    pub control: Option<ControlRun>,
}

/// The purpose of a control run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ControlRun {
    /// It repeats the suite, to find out whether its tests also fail without faults.
    WithoutFaults,
    /// It finds out whether the system also recovers if the tests do not leave it alone.
    Steady(SteadyLoad),
}

/// Traffic that continues while a system fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SteadyLoad {
    /// The longest pause after a failed run of the suite.
    pub pause_ns: u64,
    /// How long the control run waits for a recovery.
    pub within_ns: u64,
}

impl SteadyLoad {
    /// A suite that starts again after this pause counts as steady traffic.
    pub const PAUSE_NS: u64 = SECOND;
    const WITHIN_MIN_NS: u64 = 30 * SECOND;
    const RUNS_MAX: u64 = 1_000;

    /// The load that checks a recovery which took this long with pauses. A very slow recovery gets longer pauses.
    pub fn for_recovery(took_ns: u64) -> Self {
        let within_ns = Self::WITHIN_MIN_NS.max(2 * took_ns);
        Self { pause_ns: Self::PAUSE_NS.max(within_ns / Self::RUNS_MAX), within_ns }
    }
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
