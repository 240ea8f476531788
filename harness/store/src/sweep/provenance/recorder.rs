//! Hashes the files that the runs of a sweep read, and notices if one of them changes while the sweep runs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use wrack_scenario::System;

use super::programs::{Programs, folder_of, hash_of, name_of};
use super::{Difference, Differences, Provenance, sources};

/// A file up to this size is not hashed if it contains a secret: its hash would help to guess the secret.
const SECRET_FILE_SIZE_MAX: u64 = 256;

/// The files of the latest runs, each with its modification time during the run.
pub type Inputs = BTreeMap<PathBuf, Option<SystemTime>>;

/// Adds the files that runs read to a [`Provenance`].
#[derive(Default)]
pub struct Recorder {
    /// The versions of files that are already hashed, each with the index of its system.
    seen: BTreeSet<(usize, PathBuf, Option<SystemTime>)>,
}

impl Recorder {
    /// Adds the files of the runs that have ended since the last call. Returns whether any of them is new.
    /// `take_inputs` returns the files of a supervised system.
    ///
    /// Errors: a file has changed, so these runs may have tested another program than the earlier runs.
    pub fn record(
        &mut self,
        provenance: &mut Provenance,
        take_inputs: fn(&System) -> Inputs,
    ) -> Result<bool, Differences> {
        let mut changed = Differences::default();
        let mut has_new = false;
        for (index, programs) in provenance.systems.iter_mut().enumerate() {
            let Programs { system, files, sources_at_start, .. } = programs;
            let Some(system) = system else { continue };
            let here = folder_of(system);
            let inputs = if system.is_supervised {
                take_inputs(system)
            } else {
                entry_points(system, &here)
            };
            for (opened, version) in inputs {
                if !self.seen.insert((index, opened.clone(), version)) {
                    continue;
                }
                let path = python_source(&opened).unwrap_or_else(|| opened.clone());
                if !is_tracked(&path, system, &here) {
                    continue;
                }
                let name = name_of(&path, &here);
                let Some(hash) = hash_of(&name, &here) else { continue };
                let has_changed = match files.get(&name) {
                    Some(known) => *known != hash,
                    None if sources_at_start.get(&name) == Some(&hash) => false,
                    None => version.is_some() && path == opened && modified(&path) > version,
                };
                if has_changed && !path.is_dir() {
                    changed.0.insert(Difference::File(path));
                    continue;
                }
                has_new |= !files.contains_key(&name);
                files.entry(name).or_insert(hash);
            }
        }
        changed.into_result().map(|()| has_new)
    }
}

/// The files that the commands of an unsupervised system name.
fn entry_points(system: &System, here: &Path) -> Inputs {
    let paths = sources::entry_points(system, here).into_iter();
    paths.map(|path| (path.clone(), modified(&path))).collect()
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

/// The source of a compiled Python module. The compiled file differs between installations of the same package.
fn python_source(path: &Path) -> Option<PathBuf> {
    let cache = path.parent().filter(|folder| folder.ends_with("__pycache__"))?;
    let (module, _) = path.file_name()?.to_str()?.split_once('.')?;
    Some(cache.with_file_name(format!("{module}.py")))
}

fn is_tracked(path: &Path, system: &System, here: &Path) -> bool {
    if path.is_relative() {
        return true;
    }
    // Interpreters list the folder of the system, which contains unrelated files, too.
    if path.is_dir() {
        return path.canonicalize().is_ok_and(|path| path.starts_with(here) && path != here);
    }
    let is_small =
        path.metadata().is_ok_and(|file| file.is_file() && file.len() <= SECRET_FILE_SIZE_MAX);
    if !is_small || sources::is_source(path) {
        return true;
    }
    let text = std::fs::read_to_string(path).unwrap_or_default();
    system.secrets.redactor().mask_known(&text) == text
}
