//! The hashes of one system under test.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};
use wrack_runner::Case;
use wrack_scenario::system::ImageSource;
use wrack_scenario::{Scenario, System};

use super::{Difference, Hashes, from_working_folder, hash, sources};
use crate::sweep::system;

/// The start of a name that is relative to the folder of the system.
const HERE: &str = "{here}/";
/// The folders that belong to the operating system.
const OF_DISTRIBUTION: [&str; 7] =
    ["/bin", "/etc", "/sbin", "/usr/bin", "/usr/lib", "/usr/sbin", "/usr/share"];
/// The number of source files that are hashed before a sweep, and their largest size.
const SOURCES_MAX: usize = 2_000;
const SOURCE_SIZE_MAX: u64 = 256 << 10;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Programs {
    pub name: String,
    /// The value of `{here}`, relative to the working folder if it is below that folder.
    pub folder: String,
    /// Its system, compose and environment files, relative to the working folder.
    pub definitions: Hashes,
    /// A hash of its system file with `--set` applied. If a scenario contains the system, the scenario's hash covers it.
    source: BTreeSet<String>,
    /// A hash of its members, with what compose files and environment files have added. A comparison can have several.
    members: BTreeSet<String>,
    /// Each service with the digest of its image.
    pub images: BTreeSet<(String, String)>,
    /// What its programs executed or read: `{here}/kv.py`, `/opt/kv/server`, or a name in `PATH` such as `python3`.
    pub files: Hashes,
    /// Known only while the sweep runs.
    #[serde(skip)]
    pub system: Option<System>,
    /// The hashes of the source files in its folder before the first run. They show whether a file was only touched.
    #[serde(skip)]
    pub sources_at_start: Hashes,
}

/// A file that no longer has the hash that a sweep stored.
pub struct Outdated {
    pub path: PathBuf,
    pub is_missing: bool,
    /// Whether it is part of the machine, such as an interpreter, and not part of the project.
    pub is_installed: bool,
}

impl Programs {
    /// One entry for each system. The scenarios of a sweep usually share theirs.
    pub fn of_all(cases: &[Case<'_>]) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for mut programs in cases.iter().filter_map(|case| Self::of(case.scenario)) {
            let Some(known) = all.iter_mut().find(|known| known.is_of_same_system(&programs))
            else {
                programs.hash_sources();
                all.push(programs);
                continue;
            };
            known.definitions.append(&mut programs.definitions);
            known.source.append(&mut programs.source);
            known.members.append(&mut programs.members);
            known.images.append(&mut programs.images);
            known.files.append(&mut programs.files);
        }
        all
    }

    fn hash_sources(&mut self) {
        let Some(system) = self.system.as_ref().filter(|system| system.is_supervised) else {
            return;
        };
        let here = folder_of(system);
        let is_small = |path: &PathBuf| path.metadata().is_ok_and(|it| it.len() <= SOURCE_SIZE_MAX);
        let paths = sources::sources_below(here.clone()).into_iter().filter(is_small);
        let entry = |path: PathBuf| Some((name_of(&path, &here), hash::of_path(&path)?));
        self.sources_at_start = paths.take(SOURCES_MAX).filter_map(entry).collect();
    }

    fn is_of_same_system(&self, other: &Self) -> bool {
        self.name == other.name
            && self.system.as_ref().map(System::here) == other.system.as_ref().map(System::here)
    }

    pub fn of(scenario: &Scenario) -> Option<Self> {
        let system = scenario.system()?;
        let here = folder_of(system);
        let mut paths = sources::entry_points(system, &here);
        if !system.is_supervised {
            paths.extend(sources::likely_imports(system, &here));
        }
        let names = paths.iter().map(|path| name_of(path, &here));
        let files = names.filter_map(|name| Some((name.clone(), hash_of(&name, &here)?)));
        let source = (!system.source.is_empty()).then(|| hash_of_source(system));
        Some(Self {
            name: system.name.to_string(),
            folder: from_working_folder(&here).display().to_string(),
            definitions: hash::of_definitions(definitions(scenario, system)),
            source: source.into_iter().collect(),
            members: [hash_of_members(system, &here)].into(),
            images: images(system),
            files: files.collect(),
            system: Some(system.clone()),
            sources_at_start: Hashes::new(),
        })
    }

    /// Adds the files that only the other sweep has read, and returns what differs between the two.
    pub fn join(&mut self, other: &Self) -> Vec<Difference> {
        let mut differences = self.compare_setup(other);
        for (name, hash) in &other.files {
            if self.files.entry(name.clone()).or_insert_with(|| hash.clone()) != hash {
                differences.push(Difference::File(path_of(name, self.folder.as_ref())));
            }
        }
        differences
    }

    /// Whether `--system` named it. Otherwise a scenario contains it.
    pub(crate) fn has_own_file(&self) -> bool {
        !self.source.is_empty()
    }

    /// The settings and images that differ.
    pub(crate) fn compare_setup(&self, other: &Self) -> Vec<Difference> {
        let images = self.images.symmetric_difference(&other.images);
        let mut differences =
            Vec::from_iter(images.map(|(service, _)| Difference::Image(service.clone())));
        // A scenario can change the system that it contains, so that is not compared with a system file.
        let is_comparable = self.has_own_file() == other.has_own_file();
        if is_comparable && (self.source != other.source || self.members != other.members) {
            differences.push(Difference::Settings(self.name.clone()));
        }
        differences
    }

    /// Compares the recorded hashes with the system's files in this folder.
    pub(crate) fn outdated_files(&self, here: &Path) -> Vec<Outdated> {
        let mut outdated = Vec::new();
        for (name, stored) in &self.files {
            let hash = hash_of(name, here);
            if hash.as_ref() == Some(stored) {
                continue;
            }
            let is_installed = !name.contains('/')
                || OF_DISTRIBUTION.iter().any(|folder| Path::new(name).starts_with(folder));
            let path = path_of(name, here);
            outdated.push(Outdated { path, is_missing: hash.is_none(), is_installed });
        }
        outdated
    }
}

/// The absolute folder of a system, as its programs see it.
pub fn folder_of(system: &System) -> PathBuf {
    system.here().canonicalize().unwrap_or_else(|_| system.here())
}

/// A name for a file that stays the same if the project moves. Symbolic links are kept, because their targets can change.
pub fn name_of(path: &Path, here: &Path) -> String {
    let is_installed = OF_DISTRIBUTION.iter().any(|folder| path.starts_with(folder));
    for (levels, above) in here.ancestors().enumerate() {
        if levels > 0 && (is_installed || above.parent().is_none()) {
            break;
        }
        if let Ok(rest) = path.strip_prefix(above) {
            let up = std::iter::repeat_n(Component::ParentDir, levels);
            return format!("{HERE}{}", PathBuf::from_iter(up.chain(rest.components())).display());
        }
    }
    path.display().to_string()
}

pub fn path_of(name: &str, here: &Path) -> PathBuf {
    name.strip_prefix(HERE).map_or_else(|| name.into(), |rest| here.join(rest))
}

/// The hash that the file with this name has now.
pub fn hash_of(name: &str, here: &Path) -> Option<String> {
    if name.contains('/') {
        return hash::of_path(&path_of(name, here));
    }
    let folders = std::env::var_os("PATH")?;
    let mut candidates = std::env::split_paths(&folders).map(|folder| folder.join(name));
    hash::of_path(&candidates.find(|path| sources::is_executable(path))?)
}

/// The files that Wrack reads to start a system.
fn definitions(scenario: &Scenario, system: &System) -> Vec<PathBuf> {
    let mut paths = system.files_of_variables();
    let own_text = hash::read_definition(&system.path).unwrap_or_default();
    paths.extend(wrack_scenario::system_file(&own_text).map(|to| system.path.with_file_name(to)));
    paths.push(system.path.clone());
    let source = if system.source.is_empty() { &scenario.source } else { &system.source };
    let table = source.parse::<toml::Table>().unwrap_or_default();
    let compose = match table.get("system").and_then(|section| section.get("compose")) {
        Some(toml::Value::Array(files)) => files.iter().collect(),
        file => Vec::from_iter(file),
    };
    paths.extend(compose.iter().filter_map(|file| Some(system.here().join(file.as_str()?))));
    paths
}

fn hash_of_source(system: &System) -> String {
    if !system.is_written_whole() {
        return system::digest(system);
    }
    // The source of Maelstrom programs has the absolute folder in place of `{here}`.
    let here = std::path::absolute(system.here()).unwrap_or_else(|_| system.here());
    let source = system.source.replace(&here.display().to_string(), "{here}");
    system::digest(&System { source, ..system.clone() })
}

fn hash_of_members(system: &System, here: &Path) -> String {
    let mut portable = system.clone();
    // An image counts by its digest. Its name and its folder can differ between machines.
    for container in portable.containers_mut() {
        container.source = ImageSource::Named(String::new());
        container.image = None;
    }
    let members = serde_json::to_string(&[portable.kinds, portable.jobs]).unwrap_or_default();
    let members = members.replace(&here.display().to_string(), "{here}");
    hash::of_text(&system.secrets.redactor().mask_known(&members))
}

fn images(system: &System) -> BTreeSet<(String, String)> {
    let kinds = system.kinds.iter().chain(&system.jobs);
    let images = kinds.filter_map(|kind| {
        let service = if kind.name.is_empty() { &system.name } else { &kind.name };
        Some((service.to_string(), kind.container.as_ref()?.image.as_ref()?.digest.clone()))
    });
    images.collect()
}

#[cfg(all(test, unix))]
mod tests {
    use super::name_of;

    #[test]
    fn the_files_of_a_project_are_named_relative_to_its_system() {
        for (path, name) in [
            ("/usr/src/shop/tests/./kv.py", "{here}/kv.py"),
            ("/usr/src/shop/lib/cache.py", "{here}/../lib/cache.py"),
            ("/usr/bin/python3", "/usr/bin/python3"),
            ("/opt/kv/server", "/opt/kv/server"),
            ("python3", "python3"),
        ] {
            assert_eq!(name_of(path.as_ref(), "/usr/src/shop/tests".as_ref()), name);
        }
    }
}
