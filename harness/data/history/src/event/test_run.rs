//! The runs of a team's own test suite.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// One run of the test command. The event has the time of its end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestRun {
    /// When the command started.
    pub began_ns: u64,
    /// Whether it started after the faults and the clients had ended.
    pub is_after_faults: bool,
    /// How it ended.
    pub outcome: TestOutcome,
    /// The number of tests that passed; `None` if the command wrote no JUnit report.
    pub passed: Option<u32>,
    /// The tests that failed. A result keeps them only for the first failed run and for the last run.
    pub failures: Vec<TestFailure>,
    /// In the run with which an anomaly begins: the errors that members also logged while the tests passed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub usual_errors: Vec<SmolStr>,
    /// In that run: the background workers that sent nothing in this run or in any later one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_members: Vec<crate::NodeIndex>,
}

/// How a run of the test command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TestOutcome {
    /// Nothing failed.
    Passed,
    /// Nothing failed, but tests were skipped that pass without faults.
    Skipped,
    /// A test or the command failed, or the command did not finish.
    Failed,
}

/// A failed test. Without a JUnit report, the whole command counts as one test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestFailure {
    /// Its name.
    pub name: SmolStr,
    /// Why it failed, in one line.
    pub message: SmolStr,
    /// The end of its output.
    pub lines: Vec<SmolStr>,
}
