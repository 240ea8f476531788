//! The results of a game day, as `gameday.json` contains them.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::alert::Alert;
use crate::run::Slo;

/// The version of `gameday.json`.
pub const GAMEDAY_FORMAT: u32 = 1;

/// An observation in a run, or one that participants make.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Sign {
    /// An anomaly of this code.
    Anomaly(SmolStr),
    /// The run misses the objective of this metric.
    Slo(SmolStr),
    /// An alert of this severity fires: `page` or `ticket`.
    Alert(SmolStr),
    /// A step has this result: `not-as-expected` or `unknown`.
    Standing(SmolStr),
    /// An observation that only participants can make.
    People(String),
}

impl std::fmt::Display for Sign {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Anomaly(code) => write!(f, "anomaly {code}"),
            Self::Slo(metric) => write!(f, "objective {metric} missed"),
            Self::Alert(severity) => write!(f, "{severity} fires"),
            Self::Standing(standing) => f.write_str(&standing.replace('-', " ")),
            Self::People(words) => f.write_str(words),
        }
    }
}

/// The result of a comparison with the expectation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// As expected.
    #[default]
    AsExpected,
    /// Not run, or to be judged by participants.
    Open,
    /// Inconclusive.
    Unknown,
    /// Not as expected.
    NotAsExpected,
}

impl std::fmt::Display for Standing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::AsExpected => "PASS",
            Self::Open => "open",
            Self::Unknown => "UNKNOWN",
            Self::NotAsExpected => "FAIL",
        })
    }
}

/// The results of a game day.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GameDay {
    /// The version of this format.
    pub format: u32,
    /// The version of Wrack that ran it.
    pub wrack_version: String,
    /// The engine of its runs; empty in files of versions that did not write it.
    #[serde(default)]
    pub engine: String,
    /// The path of the playlist, as it was given.
    pub playlist: String,
    /// A digest of the playlist and its scenarios.
    pub playlist_hash: String,
    /// Whether the pages are in a folder other than the default. Commands must then name it.
    #[serde(skip)]
    pub elsewhere: bool,
    /// The title of the day.
    pub title: String,
    /// The purpose of the day.
    pub objective: String,
    /// The participants.
    pub roles: Vec<Part>,
    /// Conditions that had to hold before the first fault.
    pub checks: Vec<CheckDone>,
    /// All steps in order, including those that were not run.
    pub steps: Vec<StepDone>,
    /// Conditions that end the day early.
    pub stops: Vec<StopWatched>,
    /// Why it ended early, if it did.
    pub stopped: Option<Stopped>,
    /// The worst result of all checks and steps.
    pub standing: Standing,
    /// The command that runs it again.
    pub replay: String,
}

/// A participant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The role.
    pub role: String,
    /// The task of this role.
    pub task: String,
    /// The name of the participant; empty if it is filled in by hand.
    pub person: String,
}

/// A check before the first step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckDone {
    /// The title of the check.
    pub title: String,
    /// The result; open if participants judge it.
    pub standing: Standing,
    /// The command and its result, in one line.
    pub found: String,
}

/// One step of the day.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StepDone {
    /// The title of the step.
    pub title: String,
    /// The scenario's name.
    pub scenario: String,
    /// The variant's name.
    pub variant: String,
    /// Whether the variant was hidden from the participants.
    pub hidden: bool,
    /// The question to the participants.
    pub question: String,
    /// `valid`, or the code of the anomaly that is expected.
    pub expected: String,
    /// The first seed.
    pub first_seed: u64,
    /// Number of seeds.
    pub seeds: u64,
    /// Number of seeds whose run is as expected.
    pub found: u64,
    /// The result of the step; open if it was not run.
    pub standing: Standing,
    /// The signals that participants should observe.
    pub signals: Vec<SignalSeen>,
    /// The seed of the example run: the first run with the expected anomaly, else the first run.
    pub example_seed: Option<u64>,
    /// The folder of that run, relative to this file.
    pub result: Option<String>,
    /// The objectives in that run, regardless of the expected result.
    pub slos: Vec<Slo>,
    /// The alerts in that run, regardless of the expected result.
    pub alerts: Vec<Alert>,
}

/// A signal that participants should observe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignalSeen {
    /// The expected observation.
    pub sign: Sign,
    /// Latest time, in nanoseconds.
    pub within_ns: Option<u64>,
    /// The result; open if participants judge it, or if the step was not run.
    pub standing: Standing,
    /// Number of seeds in which it was observed in time.
    pub seeds: u64,
    /// When it was first observed in the example run, in virtual nanoseconds.
    pub at_ns: Option<u64>,
}

/// A condition that ends the day early.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StopWatched {
    /// The observation that ends the day.
    pub sign: Sign,
    /// The reason for this condition.
    pub because: String,
}

/// Why the day ended early.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stopped {
    /// The last step that was run, from 1; 0 if a check failed before the first step.
    pub after_step: usize,
    /// The reason.
    pub because: String,
}
