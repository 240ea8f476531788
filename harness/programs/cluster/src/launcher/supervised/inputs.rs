//! Collects the files of this machine that runs in virtual time have executed or read.
//!
//! A service can import thousands of modules, and every seed imports the same ones. They are therefore collected once
//! per system, and not in each result.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use wrack_history::SmolStr;
use wrack_scenario::System;
use wrack_virtual_time::{FOLDER, Report};

use super::witness;

/// Absolute paths, each with the modification time that a run saw, and the names of programs in `PATH`.
pub type Inputs = BTreeMap<PathBuf, Option<SystemTime>>;

/// The files in these folders belong to one run.
const TRANSIENT: [&str; 3] = [FOLDER, "/proc", "/sys"];

/// By the name and the folder of the system.
static INPUTS: Mutex<BTreeMap<(SmolStr, PathBuf), Inputs>> = Mutex::new(BTreeMap::new());

/// Adds the inputs of a run. A file that the run opened for writing, such as a log, is not an input.
pub(super) fn collect(report: &Report, system: &System) {
    let uses_path =
        system.kinds.iter().any(|kind| kind.container.is_none() && kind.provider.is_none());
    let names = if uses_path { witness::executed_names(report, system) } else { Vec::new() };
    let mut by_system = INPUTS.lock().unwrap_or_else(PoisonError::into_inner);
    let inputs = by_system.entry((system.name.clone(), system.here())).or_default();
    for name in names {
        inputs.insert(name.into(), None);
    }
    let written = report.inputs.iter().filter(|input| input.is_written);
    let outputs = BTreeSet::from_iter(written.map(|input| &input.path));
    for input in &report.inputs {
        let is_transient = TRANSIENT.iter().any(|folder| input.path.starts_with(folder));
        if is_transient || outputs.contains(&input.path) || input.path.is_relative() {
            continue;
        }
        let (_, seconds, nanoseconds) = input.version;
        let modified = Duration::new(seconds.max(0).cast_unsigned(), nanoseconds as u32);
        inputs.insert(input.path.clone(), Some(SystemTime::UNIX_EPOCH + modified));
    }
}

/// Returns the inputs of all runs of this system that have ended since the last call.
pub fn take_inputs(system: &System) -> Inputs {
    let mut by_system = INPUTS.lock().unwrap_or_else(PoisonError::into_inner);
    by_system.remove(&(system.name.clone(), system.here())).unwrap_or_default()
}
