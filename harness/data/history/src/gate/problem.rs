//! The problems that a group can have, and their names in baselines, policies and `gate.json`.

const OBJECTIVE: &str = "slo ";
const MISSED: &str = "missed ";
const INVALID: &str = "invalid";

/// What is not as the scenario expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem<'a> {
    /// An unexpected anomaly with this code.
    Anomaly(&'a str),
    /// The objective of this name was missed.
    Objective(&'a str),
    /// Too few seeds showed the expected anomaly with this code.
    Missed(&'a str),
    /// A violation without an anomaly.
    Invalid,
}

impl<'a> Problem<'a> {
    /// Its name as a finding.
    pub fn name(self) -> String {
        match self {
            Self::Anomaly(code) => code.into(),
            Self::Objective(name) => format!("{OBJECTIVE}{name}"),
            Self::Missed(code) => format!("{MISSED}{code}"),
            Self::Invalid => INVALID.into(),
        }
    }

    /// The problem of a finding with this name.
    pub fn named(name: &'a str) -> Self {
        match (name.strip_prefix(OBJECTIVE), name.strip_prefix(MISSED)) {
            (Some(objective), _) => Self::Objective(objective),
            (_, Some(code)) => Self::Missed(code),
            _ if name == INVALID => Self::Invalid,
            _ => Self::Anomaly(name),
        }
    }
}
