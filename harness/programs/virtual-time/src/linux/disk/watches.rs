//! Follows the files that a power failure has changed or spared, until programs replace them.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use rustix::fs::{lstat, stat};
use wrack_history::event::{FileAccess, LaterRead, LostChange};

use super::{Disk, id_of, renumber_keys};
use crate::PowerFailure;
use crate::linux::snapshot::{FileId, Renumbered};

#[derive(Default)]
pub struct Watches {
    /// By a file, or by a folder and a path from there.
    all: BTreeMap<(FileId, PathBuf), Vec<Watch>>,
    /// A path without any of these names needs no closer look.
    names: BTreeSet<OsString>,
}

/// `failure` is a position in the report, and `change` one in that failure.
#[derive(Clone)]
enum Watch {
    Lost { failure: usize, change: usize },
    Spared { failure: usize, path: String },
}

/// What a program does with a file, or with a path below a folder.
pub struct Access<'a> {
    pub file: FileId,
    pub below: &'a Path,
    pub kind: FileAccess,
    pub shows_contents: bool,
}

/// The innermost folder above a path that exists, and the path from there.
pub fn nearest_folder(path: &Path) -> Option<(FileId, &Path)> {
    let mut folders = path.ancestors().skip(1);
    folders.find_map(|folder| Some((id_of(&stat(folder).ok()?), path.strip_prefix(folder).ok()?)))
}

impl Watches {
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(crate) fn may_concern(&self, path: &Path) -> bool {
        path.iter().any(|name| self.names.contains(name))
    }

    /// Nothing is left of the contents of a file.
    pub(crate) fn note_replaced(&mut self, file: FileId) {
        self.all.remove(&(file, PathBuf::new()));
    }

    /// A name has changed. If a program has `created` it anew, it may yet look for lost data there.
    pub(crate) fn note_name(&mut self, folder: FileId, name: &OsStr, created: Option<FileId>) {
        // It can have the inode of a removed file.
        created.into_iter().for_each(|file| self.note_replaced(file));
        let paths = self.below(folder, name.as_ref()).map(|(path, _)| path.to_owned());
        for path in Vec::from_iter(paths) {
            let rest = PathBuf::from_iter(path.iter().skip(1));
            for watch in self.all.remove(&(folder, path)).unwrap_or_default() {
                if let (Some(file), Watch::Lost { .. }) = (created, &watch) {
                    self.add(file, &rest, watch);
                }
            }
        }
    }

    pub(super) fn renumber(&mut self, renumbered: &Renumbered) {
        renumber_keys(&mut self.all, |(file, path)| (renumbered.of(file), path));
    }

    pub(super) fn forget(&mut self, device: u64) {
        self.all.retain(|(file, _), _| file.0 != device);
    }

    fn add(&mut self, file: FileId, below: &Path, watch: Watch) {
        self.names.extend(below.iter().map(OsStr::to_owned));
        self.all.entry((file, below.into())).or_default().push(watch);
    }

    fn below(&self, file: FileId, start: &Path) -> impl Iterator<Item = (&Path, &[Watch])> {
        (self.all.range((file, start.to_owned())..))
            .take_while(move |((other, path), _)| *other == file && path.starts_with(start))
            .map(|((_, path), watches)| (path.as_path(), &watches[..]))
    }

    fn add_lost(&mut self, path: &Path, lost: &LostChange, watch: &Watch) {
        self.names.extend(path.file_name().map(OsStr::to_owned));
        if let Ok(file) = lstat(path) {
            self.add(id_of(&file), Path::new(""), watch.clone());
        }
        if let Some((folder, below)) = nearest_folder(path).filter(|_| lost.change.is_of_names()) {
            self.add(folder, below, watch.clone());
        }
    }
}

impl Disk {
    /// To be called after a power failure, with its position in the report.
    pub fn watch(&mut self, failure: usize, losses: &[LostChange]) {
        let Some(mount) = &self.mount else { return };
        for (change, lost) in losses.iter().enumerate() {
            for file in &lost.files {
                let path = mount.folder.join(file.as_str());
                self.watches.add_lost(&path, lost, &Watch::Lost { failure, change });
            }
        }
        for spared in std::mem::take(&mut self.elsewhere).into_spared() {
            self.watches.names.extend(spared.path.file_name().map(OsStr::to_owned));
            let watch = Watch::Spared { failure, path: spared.path.display().to_string() };
            self.watches.add(spared.file, spared.name.as_ref(), watch);
        }
    }

    /// Adds an access to the failures that it concerns.
    pub fn note_access(&self, access: &Access<'_>, failures: &mut [PowerFailure]) {
        for (below, watches) in self.watches.below(access.file, access.below) {
            let is_seen = access.shows_contents || !below.as_os_str().is_empty();
            for watch in watches {
                match watch {
                    Watch::Lost { failure, change } => {
                        let read = &mut failures[*failure].taken_back[*change].read;
                        if read.is_none_or(|earlier| earlier.access < access.kind) {
                            *read = Some(LaterRead { ns: self.now.ns, access: access.kind });
                        }
                    }
                    Watch::Spared { failure, path } => {
                        let spared = &mut failures[*failure].spared;
                        if let (true, Err(place)) = (is_seen, spared.binary_search(path)) {
                            spared.insert(place, path.clone());
                        }
                    }
                }
            }
        }
    }
}
