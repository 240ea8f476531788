//! What a run has changed on this machine: members can write to the folder of their description.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use wrack_history::event::EventKind;
use wrack_scenario::Subject;

/// No further folder is listed when this many files are known, so that a large project does not slow a run down.
const FILES_MAX: usize = 10_000;
/// The number of changes that a note names.
const NAMED_MAX: usize = 12;
const UNCONTAINED: &str =
    "without isolated hosts, members can change any file that you can, and Wrack does not notice";

/// The folder of a description before a run.
pub(super) struct Watch {
    here: PathBuf,
    /// Wrack itself writes to these.
    skipped: Vec<PathBuf>,
    before: BTreeMap<PathBuf, Version>,
    /// The folders that were listed, and those that were not.
    listed: Vec<PathBuf>,
    unlisted: VecDeque<PathBuf>,
    is_contained: bool,
}

#[derive(PartialEq)]
enum Version {
    /// Its entries stand for its contents.
    Folder(fs::Permissions),
    File {
        length: u64,
        modified: Option<SystemTime>,
        status_changed: (i64, i64),
    },
}

impl Version {
    fn from_metadata(status: &Metadata) -> Self {
        #[cfg(unix)]
        let status_changed = {
            use std::os::unix::fs::MetadataExt;
            (status.ctime(), status.ctime_nsec())
        };
        #[cfg(not(unix))]
        let status_changed = (0, 0);
        match status.is_dir() {
            true => Self::Folder(status.permissions()),
            false => Self::File {
                length: status.len(),
                modified: status.modified().ok(),
                status_changed,
            },
        }
    }
}

impl Watch {
    /// `results` is the folder for the results of the scenario. `None` if Wrack starts no members.
    pub fn begin(subject: &Subject, results: &Path) -> Option<Self> {
        let system = &subject.system;
        if system.programs.is_some() || !system.addresses.is_empty() {
            return None;
        }
        if !subject.folder.as_os_str().is_empty() {
            let _ = fs::create_dir_all(results);
        }
        let here = system.here().canonicalize().ok().filter(|_| system.helpers.is_empty());
        let written = [&subject.folder, results, "/dev/stdout".as_ref(), "/dev/stderr".as_ref()];
        let skipped = written.into_iter().flat_map(Path::canonicalize).collect();
        Some(Self { is_contained: subject.has_isolated_hosts(), ..Self::new(here, skipped) })
    }

    fn new(here: Option<PathBuf>, skipped: Vec<PathBuf>) -> Self {
        let mut watch = Self {
            unlisted: here.iter().cloned().collect(),
            here: here.unwrap_or_default(),
            skipped,
            before: BTreeMap::new(),
            listed: Vec::new(),
            is_contained: true,
        };
        while watch.before.len() < FILES_MAX
            && let Some(folder) = watch.unlisted.pop_front()
        {
            let entries = watch.entries(&folder);
            let folders = entries.iter().filter(|(_, one)| matches!(one, Version::Folder(_)));
            watch.unlisted.extend(folders.map(|(path, _)| path.clone()));
            watch.before.extend(entries);
            watch.listed.push(folder);
        }
        watch
    }

    fn entries(&self, folder: &Path) -> BTreeMap<PathBuf, Version> {
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        let entry =
            |one: fs::DirEntry| Some((one.path(), Version::from_metadata(&one.metadata().ok()?)));
        entries.filter_map(entry).filter(|(path, _)| !self.skipped.contains(path)).collect()
    }

    /// What the result says after the run.
    pub fn notes(&self) -> impl Iterator<Item = EventKind> {
        let (changes, here) = (self.changes(), self.here.display());
        let (named, others) = changes.split_at(changes.len().min(NAMED_MAX));
        let others = (!others.is_empty()).then(|| format!(", and {} more", others.len()));
        let changed = (!named.is_empty()).then(|| {
            format!(
                "changed in {here} during the run: {}{}",
                named.join(", "),
                others.unwrap_or_default()
            )
        });
        let unseen = self.unlisted.front().and_then(|first| first.strip_prefix(&self.here).ok());
        let unseen = unseen.map(|first| {
            let depth = first.components().count();
            format!("the system file's folder has too many files: changes {depth} or more folders below it may not be named")
        });
        let uncontained = (!self.is_contained).then(|| UNCONTAINED.to_owned());
        [changed, unseen, uncontained]
            .into_iter()
            .flatten()
            .map(|note| EventKind::Note(note.into()))
    }

    /// A folder that is new or gone stands for all that it contains.
    fn changes(&self) -> Vec<String> {
        let after: BTreeMap<_, _> = self.listed.iter().flat_map(|one| self.entries(one)).collect();
        let is_there = |folder: &Path| folder == self.here || after.contains_key(folder);
        let is_gone =
            |path: &PathBuf| !after.contains_key(path) && path.parent().is_some_and(is_there);
        let removed =
            self.before.iter().filter(|(path, _)| is_gone(path)).map(|one| (one, "removed"));
        let others = after.iter().filter_map(|entry| match self.before.get(entry.0) {
            None => Some((entry, "new")),
            Some(before) => (before != entry.1).then_some((entry, "modified")),
        });
        let told = |((path, version), how): ((&PathBuf, &Version), &str)| {
            let end = if matches!(version, Version::Folder(_)) { "/" } else { "" };
            let path = path.strip_prefix(&self.here).unwrap_or(path).to_string_lossy();
            format!("{}{end} ({how})", path.replace(char::is_control, "?"))
        };
        let mut changes: Vec<_> = removed.chain(others).map(told).collect();
        changes.sort();
        changes
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::Watch;

    #[test]
    fn new_modified_and_removed_files_are_named_but_not_results() {
        let here = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = here.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap()
        };
        for path in ["kept", "a/changed", "old/one", "old/b/two", "out/result"] {
            write(path, "");
        }
        let watch = Watch::new(Some(here.path().into()), vec![here.path().join("out")]);
        assert_eq!(watch.notes().count(), 0);
        for path in ["a/changed", "a/added", "cache/c/three", "out/result"] {
            write(path, "text");
        }
        fs::remove_dir_all(here.path().join("old")).unwrap();
        let changes = ["a/added (new)", "a/changed (modified)", "cache/ (new)", "old/ (removed)"];
        assert_eq!(
            watch.changes(),
            changes.map(|one| one.replace("a/", &format!("a{}", std::path::MAIN_SEPARATOR)))
        );
    }
}
