//! What a sweep has tested: the build of Wrack, the scenario files, and the settings, images and files of each system.
//!
//! `sweep.json` stores their hashes, so that `--resume`, `merge` and `gate` do not mistake the results of one program
//! for the results of another.

mod current;
mod hash;
mod programs;
mod recorder;
mod sources;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wrack_history::words::short_list;
use wrack_runner::{Case, determinism};

pub use current::{outdated, verify_current};
use programs::Programs;
pub use recorder::{Inputs, Recorder};

/// Hashes by the names of files or services.
type Hashes = BTreeMap<String, String>;

/// The number of differences that a message names.
const NAMED_MAX: usize = 4;

/// The hashes of everything that a sweep has tested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance {
    /// The revision of the engine, which determines what a seed does.
    revision: u32,
    /// Identifies the `wrack` executable.
    build: String,
    /// Whether that executable contains designs, services, workloads or checkers of the user.
    has_own_code: bool,
    /// The scenario files and their OpenSLO files, relative to the working folder.
    scenarios: Hashes,
    /// Each folder that the command line named, with the scenario files that it contained.
    #[serde(default)]
    folders: BTreeMap<String, BTreeSet<String>>,
    /// One entry for each system, in the order of the groups.
    systems: Vec<Programs>,
}

/// Something that differs between two sweeps, or between a sweep and this machine.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Difference {
    File(PathBuf),
    /// The image of the service with this name.
    Image(String),
    /// The settings of the system with this name.
    Settings(String),
    Systems,
    Executable,
}

/// What has changed. It displays as a short list of names.
#[derive(Debug, Default)]
pub struct Differences(BTreeSet<Difference>);

impl Provenance {
    /// What is known before the first run. A [`Recorder`] adds the files that runs read.
    pub fn of(cases: &[Case<'_>], arguments: &[PathBuf]) -> Self {
        let folders = arguments.iter().filter_map(|folder| {
            Some((from_working_folder(folder).display().to_string(), scenarios_in(folder)?))
        });
        let paths = BTreeSet::from_iter(cases.iter().map(|case| Path::new(&case.scenario.path)));
        let files = paths
            .into_iter()
            .flat_map(with_architecture_file)
            .flat_map(|path| with_openslo_file(&path));
        Self {
            revision: determinism::revision(),
            build: hash::of_executable(),
            has_own_code: cases.iter().any(|case| !case.design.own.is_empty()),
            scenarios: hash::of_definitions(files),
            folders: folders.collect(),
            systems: Programs::of_all(cases),
        }
    }

    /// Adds the files of the interrupted sweep that this sweep continues.
    ///
    /// Errors: something has changed or disappeared since then.
    pub fn resume(&mut self, earlier: &Self) -> Result<(), Differences> {
        let mut differences = self.join(earlier).err().unwrap_or_default();
        if self.build != earlier.build {
            differences.0.insert(Difference::Executable);
        }
        for programs in &self.systems {
            let outdated = programs.outdated_files(programs.folder.as_ref());
            differences.0.extend(outdated.into_iter().map(|file| Difference::File(file.path)));
        }
        differences.into_result()
    }

    /// Adds the files of another shard. Each machine may have its own build of Wrack, unless that contains code under test.
    ///
    /// Errors: the shard has tested something else.
    pub fn join(&mut self, other: &Self) -> Result<(), Differences> {
        let mut differences = Differences::default();
        let has_own_code = self.has_own_code || other.has_own_code;
        if self.revision != other.revision || has_own_code && self.build != other.build {
            differences.0.insert(Difference::Executable);
        }
        if self.systems.len() != other.systems.len() {
            differences.0.insert(Difference::Systems);
        }
        for (programs, others) in self.systems.iter_mut().zip(&other.systems) {
            differences.0.extend(programs.join(others));
        }
        differences.into_result()
    }
}

/// The scenario files below a folder, relative to it; `None` if there is no such folder.
fn scenarios_in(folder: &Path) -> Option<BTreeSet<String>> {
    let folder = folder.canonicalize().ok().filter(|folder| folder.is_dir())?;
    let files = wrack_scenario::folder::list(&folder).ok()?.files;
    let relative = files.iter().filter_map(|file| file.strip_prefix(&folder).ok());
    Some(relative.map(|file| file.display().to_string()).collect())
}

/// A scenario file, and the file on which it builds.
fn with_architecture_file(path: &Path) -> Vec<PathBuf> {
    let named =
        hash::read_definition(path).and_then(|text| wrack_scenario::architecture_file(&text));
    named.map(|file| path.with_file_name(file)).into_iter().chain([path.to_owned()]).collect()
}

/// A scenario file, and the OpenSLO file that it names.
fn with_openslo_file(path: &Path) -> Vec<PathBuf> {
    let table = hash::read_definition(path).and_then(|text| text.parse::<toml::Table>().ok());
    let named = table.and_then(|table| Some(path.with_file_name(table.get("openslo")?.as_str()?)));
    named.into_iter().chain([path.to_owned()]).collect()
}

/// A path relative to the working folder, if it is below that folder.
fn from_working_folder(path: &Path) -> PathBuf {
    let working = std::env::current_dir().unwrap_or_default();
    let relative = path.strip_prefix(working).or_else(|_| path.strip_prefix("."));
    relative.unwrap_or(path).components().collect()
}

impl Differences {
    fn into_result(self) -> Result<(), Self> {
        if self.0.is_empty() { Ok(()) } else { Err(self) }
    }
}

impl fmt::Display for Differences {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.0.iter().map(|difference| match difference {
            Difference::File(path) => from_working_folder(path).display().to_string(),
            Difference::Image(service) => format!("the image of {service}"),
            Difference::Settings(system) => format!("the settings of {system}"),
            Difference::Systems => "the systems under test".into(),
            Difference::Executable => "the wrack executable".into(),
        });
        to.write_str(&short_list(names, NAMED_MAX).replace(char::is_control, "?"))
    }
}
