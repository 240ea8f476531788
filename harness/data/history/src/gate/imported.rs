//! The settings that a scenario takes from a team's own files, and how they differ from those of a baseline.

use serde::{Deserialize, Serialize};

/// A setting in a manifest or a configuration file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedValue {
    /// The object that has it, such as `Deployment/api`, or else its file.
    pub owner: String,
    /// Its name there.
    pub name: String,
    /// Its value, unless the file omits it.
    pub text: Option<String>,
    /// The path of its file.
    pub file: String,
    /// Its line, or that of the table which lacks it.
    pub line: usize,
}

impl ImportedValue {
    /// The text of a table or an object, of which it only matters whether it exists.
    pub const PRESENT: &str = "present";

    /// Whether both are the same setting, whatever their values and places.
    pub fn is_same_setting(&self, other: &Self) -> bool {
        (&self.owner, &self.name) == (&other.owner, &other.name)
    }
}

/// A setting that has another value than it had for the baseline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedValue {
    /// The setting as it is now.
    pub now: ImportedValue,
    /// Its value then.
    pub before: Option<String>,
}
