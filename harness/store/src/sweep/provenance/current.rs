//! Compares what a stored sweep has tested with what is on this machine now.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use wrack_runner::Catalogue;
use wrack_scenario::Scenario;

use super::programs::Programs;
use super::{Difference, Differences, Hashes, Provenance, hash, scenarios_in};
use crate::Error;
use crate::sweep::Plan;

#[derive(Default)]
struct Comparison {
    changed: Differences,
    /// What cannot be compared on this machine.
    unverified: Differences,
}

/// Verifies that the sweep in this folder has tested the current scenarios and programs. `given` has the system of
/// `--system`. Returns a warning for each scenario whose programs could not be verified.
///
/// Errors: something has changed since the sweep.
pub fn verify_current(
    plan: &Plan,
    folder: &Path,
    given: Option<&Scenario>,
    designs: &Catalogue,
) -> Result<BTreeMap<String, String>, Error> {
    let Some(provenance) = &plan.provenance else {
        return Ok(BTreeMap::new());
    };
    let mut comparison = compare(provenance, folder, given.and_then(Programs::of).as_ref());
    if provenance.has_own_code && provenance.build != hash::of_executable() {
        // A stock Wrack does not know the user's current executable.
        comparison.add(Difference::Executable, !designs.own().is_empty());
    }
    let Comparison { changed, unverified } = comparison;
    if !changed.0.is_empty() {
        return Err(Error::Invalid(format!(
            "{} is out of date: {changed} changed after the sweep ran; repeat the sweep with --replace",
            folder.display()
        )));
    }
    let Err(unverified) = unverified.into_result() else { return Ok(BTreeMap::new()) };
    let has_image = unverified.0.iter().any(|missing| matches!(missing, Difference::Image(_)));
    let advice = if has_image { "add --system" } else { "run the gate where the sweep ran" };
    let warning =
        format!("the sweep may be out of date: could not verify {unverified}; to check, {advice}");
    Ok(plan.groups.iter().take(1).map(|group| (group.scenario.clone(), warning.clone())).collect())
}

/// What has certainly changed on this machine since the sweep in this folder ran, if anything.
pub fn outdated(plan: &Plan, folder: &Path) -> Option<Differences> {
    compare(plan.provenance.as_ref()?, folder, None).changed.into_result().err()
}

fn compare(provenance: &Provenance, folder: &Path, given: Option<&Programs>) -> Comparison {
    let root = project_root(provenance, folder);
    let mut comparison = Comparison::default();
    comparison.add_definitions(&provenance.scenarios, &root);
    for (name, then) in &provenance.folders {
        let folder = Path::new(".").join(&root).join(name);
        let Some(now) = scenarios_in(&folder) else { continue };
        for file in now.symmetric_difference(then) {
            comparison.add(Difference::File(folder.join(file)), true);
        }
    }
    for programs in &provenance.systems {
        let given = given.filter(|given| given.name == programs.name);
        if given.is_none() || !programs.has_own_file() {
            comparison.add_definitions(&programs.definitions, &root);
        }
        match given {
            Some(given) => comparison.changed.0.extend(programs.compare_setup(given)),
            None => {
                let services = programs.images.iter().map(|(service, _)| service.clone());
                comparison.unverified.0.extend(services.map(Difference::Image));
            }
        }
        let here = given.map_or(root.join(&programs.folder), |given| given.folder.clone().into());
        for file in programs.outdated_files(&here) {
            // Without --system, this machine only judges results, and need not have the same interpreter.
            let is_certain = !file.is_missing && (given.is_some() || !file.is_installed);
            comparison.add(Difference::File(file.path), is_certain);
        }
    }
    comparison
}

/// The folder that the paths of a sweep are relative to: the working folder, or else a folder above the sweep.
fn project_root(provenance: &Provenance, folder: &Path) -> PathBuf {
    let of_systems = provenance.systems.iter().flat_map(|programs| programs.definitions.keys());
    let files = Vec::from_iter(provenance.scenarios.keys().chain(of_systems));
    let folder = folder.canonicalize().unwrap_or_default();
    let candidates = [Path::new("")].into_iter().chain(folder.ancestors());
    let missing = |root: &&Path| files.iter().filter(|file| !root.join(file).is_file()).count();
    candidates.min_by_key(missing).map(Path::to_owned).unwrap_or_default()
}

impl Comparison {
    fn add(&mut self, difference: Difference, is_certain: bool) {
        let list = if is_certain { &mut self.changed } else { &mut self.unverified };
        list.0.insert(difference);
    }

    fn add_definitions(&mut self, definitions: &Hashes, root: &Path) {
        for (name, stored) in definitions {
            let path = root.join(name);
            let hash = hash::of_definition(&path);
            if hash.as_ref() != Some(stored) {
                self.add(Difference::File(path), hash.is_some());
            }
        }
    }
}
