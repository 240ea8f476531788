//! Counts the functions of a system's own code that runs have entered, in virtual time.
//!
//! Each run of a sweep measures all functions, so what it stores depends on its seed alone. It names
//! them by their positions in the [`Listing`] of their program.

mod lcov;
mod listing;
mod parts;
mod positions;
mod summary;

use std::collections::{BTreeMap, BTreeSet};

pub use lcov::lcov;
pub use listing::{Listed, Listing};
use positions::Positions;
use serde::{Deserialize, Serialize};
pub use summary::Summary;

/// What one run has entered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionCoverage {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    programs: Vec<Entered>,
    /// The names of the other programs, each with its reason: `a shell`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    unmeasured: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entered {
    id: u32,
    path: String,
    names: Vec<String>,
    entered: Positions,
}

/// What many runs have entered. The order in which they are added does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CoverageTally {
    /// The measured programs, by the ids of their listings.
    pub programs: BTreeMap<u32, Program>,
    /// Reasons, each with the name of a program.
    unmeasured: BTreeSet<(String, String)>,
}

/// A program or library whose functions were measured.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Program {
    /// Where its copies are.
    pub paths: BTreeSet<String>,
    /// The names by which members ran it.
    names: BTreeSet<String>,
    /// For each function of its listing, the number of runs that entered it.
    runs: Vec<u64>,
}

impl FunctionCoverage {
    /// Adds a program, with the id of its [`Listing`] and a flag for each function in it.
    pub fn add_program(&mut self, id: u32, path: String, names: Vec<String>, entered: Vec<bool>) {
        self.programs.push(Entered { id, path, names, entered: Positions(entered) });
    }

    /// Adds the names of a program whose functions were not measured.
    pub fn add_unmeasured(&mut self, names: Vec<String>, reason: &str) {
        self.unmeasured.extend(names.into_iter().map(|name| (name, reason.to_owned())));
    }

    /// Whether nothing was measured, as for a design.
    pub fn is_empty(&self) -> bool {
        self.programs.is_empty() && self.unmeasured.is_empty()
    }

    /// A key for each entered function, which is the same in all runs: its program and its position.
    pub fn keys(&self) -> BTreeSet<(u32, usize)> {
        self.programs
            .iter()
            .flat_map(|it| it.entered.iter().map(|position| (it.id, position)))
            .collect()
    }
}

impl CoverageTally {
    /// Adds a run, and returns the number of functions that it is the first to enter.
    pub fn add(&mut self, run: &FunctionCoverage) -> usize {
        self.unmeasured
            .extend(run.unmeasured.iter().map(|(name, why)| (why.clone(), name.clone())));
        for Entered { id, path, names, entered } in &run.programs {
            let program = self.programs.entry(*id).or_default();
            program.paths.insert(path.clone());
            program.names.extend(names.iter().cloned());
            program.runs.resize(program.runs.len().max(entered.0.len()), 0);
        }
        let count = |(id, position): &(u32, usize)| {
            let runs = &mut self.programs.get_mut(id).expect("it was added").runs[*position];
            *runs += 1;
            usize::from(*runs == 1)
        };
        run.keys().iter().map(count).sum()
    }

    /// Adds the runs of another tally.
    pub fn join(mut self, other: &Self) -> Self {
        self.unmeasured.extend(other.unmeasured.iter().cloned());
        for (id, Program { paths, names, runs }) in &other.programs {
            let program = self.programs.entry(*id).or_default();
            program.paths.extend(paths.iter().cloned());
            program.names.extend(names.iter().cloned());
            program.runs.resize(program.runs.len().max(runs.len()), 0);
            program.runs.iter_mut().zip(runs).for_each(|(sum, runs)| *sum += runs);
        }
        self
    }
}
