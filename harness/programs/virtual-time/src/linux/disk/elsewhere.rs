//! The unsynced changes that a host has made outside its disk, where a power failure spares them.
//!
//! A spared change matters only if the member reads the file before replacing it. Looking up or
//! listing an empty or removed file counts as reading it.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Stat};

use super::{Disk, id_of, renumber_keys};
use crate::DiskModel;
use crate::linux::snapshot::{FileId, Renumbered};

/// No sync covers the stores that are yet to come.
const MAPPED: u64 = u64::MAX;

#[derive(Default)]
pub(super) struct Elsewhere {
    contents: BTreeMap<FileId, Written>,
    /// By their folders.
    names: BTreeMap<(FileId, OsString), Named>,
}

struct Written {
    tick: u64,
    path: PathBuf,
}

struct Named {
    tick: u64,
    path: PathBuf,
    durable: Option<FileId>,
    present: Option<FileId>,
    /// Whether the name is all that a program can learn: it is gone, or names no regular file with data.
    is_bare: bool,
}

/// The contents of a file, or a name in a folder.
pub(super) struct Spared {
    pub file: FileId,
    /// Empty for contents.
    pub name: OsString,
    /// As the program sees it.
    pub path: PathBuf,
}

fn path_of(file: &OwnedFd) -> PathBuf {
    fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap_or_default()
}

/// Whether a file describes a running process, or is a cache, by the conventions of Linux, Python and Java.
fn is_disposable(path: &Path) -> bool {
    let is_cache = |name: &OsStr| {
        name == "__pycache__"
            || name == ".cache"
            || name.as_encoded_bytes().starts_with(b"hsperfdata_")
    };
    ["/proc", "/run", "/var/cache", "/var/lock", "/var/run"].iter().any(|top| path.starts_with(top))
        || path.extension().is_some_and(|end| end == "pid" || end == "lock" || end == "lck")
        || path.iter().any(is_cache)
}

impl Disk {
    fn is_elsewhere(&self, stat: &Stat) -> bool {
        self.mount.is_some() && !self.is_on(stat.st_dev) && stat.st_nlink > 0
    }

    /// Notes a change of the bytes or the length of a file, unless that is on the disk.
    pub(crate) fn write_elsewhere(&mut self, file: &OwnedFd, stat: &Stat) {
        if self.is_elsewhere(stat) && self.began_ns.is_some() {
            self.elsewhere.write(file, stat, self.now.next().tick);
        }
    }

    /// The same for a writable mapping.
    pub(crate) fn map_elsewhere(&mut self, file: &OwnedFd, stat: &Stat) {
        if self.is_elsewhere(stat) {
            self.elsewhere.write(file, stat, MAPPED);
        }
    }

    /// The same for a name in a folder. Sockets and pipes have no data, nor have new folders.
    pub(crate) fn name_elsewhere(
        &mut self,
        (folder, stat): (&OwnedFd, &Stat),
        name: &OsStr,
        [before, after]: [Option<Stat>; 2],
    ) {
        let kind = after.or(before).map(|it| FileType::from_raw_mode(it.st_mode));
        let is_data = matches!(kind, Some(FileType::RegularFile | FileType::Symlink))
            || kind == Some(FileType::Directory) && before.is_some();
        if !is_data || !self.is_elsewhere(stat) || self.began_ns.is_none() {
            return;
        }
        let (key, path) = ((id_of(stat), name.to_owned()), path_of(folder).join(name));
        let Elsewhere { contents, names } = &mut self.elsewhere;
        let durable = names.remove(&key).map_or(before.as_ref().map(id_of), |it| it.durable);
        let present = after.as_ref().map(id_of);
        if let Some(written) = present.and_then(|file| contents.get_mut(&file)) {
            written.path.clone_from(&path);
        }
        if present != durable {
            let is_bare =
                kind != Some(FileType::RegularFile) || after.is_none_or(|it| it.st_size == 0);
            names
                .insert(key, Named { tick: self.now.next().tick, path, durable, present, is_bare });
        }
    }
}

impl Elsewhere {
    fn write(&mut self, file: &OwnedFd, stat: &Stat, tick: u64) {
        let new = || Written { tick, path: path_of(file) };
        let written = self.contents.entry(id_of(stat)).or_insert_with(new);
        written.tick = written.tick.max(tick);
    }

    /// A sync of a file or folder has ended, which began at this tick.
    pub fn sync(&mut self, file: FileId, tick: u64, model: DiskModel) {
        let written = self.contents.extract_if(file..=file, |_, it| it.tick <= tick).next();
        let own = self
            .names
            .iter()
            .filter(|((folder, _), it)| *folder == file || it.present == Some(file));
        let changes = own.map(|(_, it)| it.tick).chain(written.map(|(_, it)| it.tick));
        let committed = changes.max().unwrap_or(0).min(tick);
        self.names.retain(|(folder, _), it| {
            it.tick > committed || model == DiskModel::Posix && *folder != file
        });
    }

    pub fn sync_all(&mut self, tick: u64) {
        self.contents.retain(|_, it| it.tick > tick);
        self.names.retain(|_, it| it.tick > tick);
    }

    pub(crate) fn into_spared(self) -> impl Iterator<Item = Spared> {
        let of_contents = |file, path| Spared { file, name: OsString::new(), path };
        let mut all = Vec::new();
        for ((folder, name), Named { path, present, is_bare, .. }) in self.names {
            all.push(match present.filter(|file| !is_bare || self.contents.contains_key(file)) {
                Some(file) => of_contents(file, path),
                None => Spared { file: folder, name, path },
            });
        }
        all.extend(self.contents.into_iter().map(|(file, it)| of_contents(file, it.path)));
        all.into_iter().filter(|spared| !is_disposable(&spared.path))
    }

    pub fn renumber(&mut self, renumbered: &Renumbered) {
        let new = |file| renumbered.of(file);
        renumber_keys(&mut self.contents, new);
        renumber_keys(&mut self.names, |(folder, name)| (new(folder), name));
        for Named { durable, present, .. } in self.names.values_mut() {
            (*durable, *present) = (durable.map(new), present.map(new));
        }
    }

    pub fn forget(&mut self, device: u64) {
        self.contents.retain(|file, _| file.0 != device);
        self.names.retain(|(folder, _), _| folder.0 != device);
    }
}
