//! The results that an earlier gate has left in the output folder.

use std::fs;
use std::path::{Component, Path, PathBuf};

use wrack_history::gate::Gate;

use crate::exit::Failure;
use crate::{results, sweeps};

/// Those that its `gate.json` names. In the folder of a sweep, they belong to that.
pub fn find_results(out: &Path) -> Vec<PathBuf> {
    let text = fs::read_to_string(out.join("gate.json")).unwrap_or_default();
    let gate =
        serde_json::from_str::<Gate>(&text).ok().filter(|_| !out.join(sweeps::PLAN).exists());
    let findings = gate.into_iter().flat_map(|gate| gate.cases).flat_map(|case| case.findings);
    let named = findings.filter_map(|finding| finding.result).map(PathBuf::from);
    let is_below =
        |path: &PathBuf| path.components().all(|part| matches!(part, Component::Normal(_)));
    let folders = named.filter(is_below).map(|path| out.join(path));
    folders.filter(|folder| folder.join("result.json").is_file()).collect()
}

/// Removes one with the logs of its members.
pub fn remove_result(folder: &Path) -> Result<(), Failure> {
    let logs = folder.join("members");
    if logs.is_dir() {
        fs::remove_dir_all(&logs).map_err(|error| Failure::file(logs.display(), error))?;
    }
    results::remove(folder)
}
