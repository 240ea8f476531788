//! `--set`: settings that replace those of a scenario.

use clap::Args;
use wrack_scenario::{Axis, Override};

use crate::exit::Failure;

#[derive(Debug, Default, Args)]
pub struct Overrides {
    /// Replace a setting of the scenario or its system: design.lease=5s, fault.0.for=10s, alternative=NAME
    ///
    /// The value is written as in the file; a text needs no quotes. A sweep compares several values for one or two keys:
    /// design.lease=1s,2s,5s. A comparison has at most 256 configurations.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    axes: Vec<Axis>,
}

impl Overrides {
    /// The values for each key.
    ///
    /// Errors: a key is given twice.
    pub fn axes(&self) -> Result<&[Axis], Failure> {
        let keys = Vec::from_iter(self.axes.iter().map(Axis::key));
        match keys.iter().enumerate().find(|(index, key)| keys[..*index].contains(key)) {
            Some((_, key)) => Err(Failure::usage(format!(
                "--set {key} is given twice: remove one, or compare both in a sweep with --set {key}=A,B"
            ))),
            None => Ok(&self.axes),
        }
    }

    /// The settings, for a command that compares nothing.
    ///
    /// Errors: a key has several values.
    pub fn single(&self) -> Result<Vec<Override>, Failure> {
        let single = |axis: &Axis| match (axis.values(), axis.key()) {
            ([only], _) => Ok(only.clone()),
            (_, key) => Err(Failure::usage(format!(
                "--set {key} has several values, which only `sweep` compares; a text with a comma needs quotes: '{key}=\"a,b\"'"
            ))),
        };
        self.axes()?.iter().map(single).collect()
    }
}
