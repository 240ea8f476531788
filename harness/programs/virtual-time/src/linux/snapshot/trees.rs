//! A file system in memory, which is rolled back in place: mounts of its files and folders stay valid.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{CString, OsStr};
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use rustix::fs::{
    self as at, AtFlags, Dir, FileType, Mode, OFlags, Statx, StatxAttributes, StatxFlags, Timespec,
    Timestamps,
};
use wrack_history::sort::OrderBy;

use super::attributes::Attributes;
use super::contents::Contents;
use super::descriptions::{id_of, link_of};
use super::{FileId, Renumbered, refuse};

const CHANGED: &str = "a run has changed it outside `{data}` and volumes";

pub struct Tree {
    root: OwnedFd,
    /// The overlay whose changes it stores. Names must change through that, or it would not notice.
    overlay: Option<OwnedFd>,
    /// The folders in it that belong to overlays.
    foreign: BTreeSet<FileId>,
    /// Whether it is a [`Disk`](crate::linux::disk::Disk), which treats files in the order of their inodes.
    is_disk: bool,
    /// Each folder precedes what it contains.
    entries: BTreeMap<PathBuf, Entry>,
}

struct Entry {
    status: Statx,
    /// As programs see it. An overlay hides the entries that stand for removed files.
    id: Option<FileId>,
    body: Body,
}

enum Body {
    /// A socket or a named pipe.
    Nothing,
    Folder(Attributes),
    File(Contents),
    Link(CString),
    /// A further name of the file at this path.
    Name(PathBuf),
}

fn kind(status: &Statx) -> FileType {
    FileType::from_raw_mode(status.stx_mode.into())
}

fn named<T>(path: &Path, result: io::Result<T>) -> io::Result<T> {
    let name = path.file_name().unwrap_or_default().display();
    result.or_else(|error| refuse(format!("the file {name}: {error}")))
}

/// Never leaves the file system: the user's own folders are mounted in it.
fn open_within(root: &OwnedFd, path: &Path, flags: OFlags) -> io::Result<OwnedFd> {
    let within = at::ResolveFlags::NO_XDEV | at::ResolveFlags::NO_SYMLINKS;
    Ok(at::openat2(root, path, flags | OFlags::CLOEXEC, Mode::empty(), within)?)
}

impl Tree {
    pub fn save(root: OwnedFd, foreign: BTreeSet<FileId>, is_disk: bool) -> io::Result<Self> {
        Self { root, overlay: None, foreign, is_disk, entries: BTreeMap::new() }.with_entries()
    }

    /// Saves the folder in which an overlay stores its changes.
    pub(crate) fn save_layer(root: OwnedFd, overlay: OwnedFd) -> io::Result<Self> {
        let (foreign, is_disk, entries) = Default::default();
        Self { root, overlay: Some(overlay), foreign, is_disk, entries }.with_entries()
    }

    fn with_entries(self) -> io::Result<Self> {
        let (mut tree, mut first_names) = (self, BTreeMap::new());
        for (path, status) in tree.walk()? {
            let first = first_names.entry(status.stx_ino).or_insert_with(|| path.clone());
            let body = match kind(&status) {
                _ if *first != path => Body::Name(first.clone()),
                FileType::RegularFile => {
                    Body::File(named(&path, Contents::of(&tree.open(&path, OFlags::RDONLY)?))?)
                }
                FileType::Directory => {
                    Body::Folder(Attributes::of(&tree.open(&path, OFlags::DIRECTORY)?)?)
                }
                FileType::Symlink => Body::Link(at::readlinkat(&tree.root, &path, Vec::new())?),
                _ => Body::Nothing,
            };
            let id = tree.id_at(&path);
            tree.entries.insert(path, Entry { status, id, body });
        }
        Ok(tree)
    }

    pub fn bytes(&self) -> usize {
        let of = |entry: &Entry| if let Body::File(it) = &entry.body { it.bytes() } else { 0 };
        self.entries.values().map(of).sum()
    }

    fn status(&self, path: &Path) -> io::Result<Statx> {
        Ok(at::statx(&self.root, path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::BASIC_STATS)?)
    }

    fn open(&self, path: &Path, flags: OFlags) -> io::Result<File> {
        open_within(&self.root, path, flags).map(Into::into)
    }

    /// Does something with the folder of a path and its last name, as programs reach them.
    fn at<T>(
        &self,
        path: &Path,
        work: impl FnOnce(&OwnedFd, &OsStr) -> rustix::io::Result<T>,
    ) -> io::Result<T> {
        let (folder, name) =
            path.parent().zip(path.file_name()).unwrap_or((path, path.as_os_str()));
        let folder =
            open_within(self.overlay.as_ref().unwrap_or(&self.root), folder, OFlags::PATH)?;
        Ok(work(&folder, name)?)
    }

    fn id_at(&self, path: &Path) -> Option<FileId> {
        let stat =
            self.at(path, |folder, name| at::statat(folder, name, AtFlags::SYMLINK_NOFOLLOW));
        stat.ok().as_ref().map(id_of)
    }

    /// All that is in it now, apart from mounts.
    fn walk(&self) -> io::Result<BTreeMap<PathBuf, Statx>> {
        let (mut found, mut paths) = (BTreeMap::new(), vec![PathBuf::from(".")]);
        while let Some(path) = paths.pop() {
            let status = self.status(&path)?;
            let id = (at::makedev(status.stx_dev_major, status.stx_dev_minor), status.stx_ino);
            let is_mount = status.stx_attributes.contains(StatxAttributes::MOUNT_ROOT);
            if is_mount && !found.is_empty() || self.foreign.contains(&id) {
                continue;
            }
            if kind(&status) == FileType::Directory {
                for entry in Dir::new(self.open(&path, OFlags::DIRECTORY)?)? {
                    match entry?.file_name().to_bytes() {
                        b"." | b".." => {}
                        name => paths.push(path.join(OsStr::from_bytes(name))),
                    }
                }
            }
            found.insert(path, status);
        }
        Ok(found)
    }

    pub fn roll_back(&self) -> io::Result<()> {
        let mut present = self.walk()?;
        self.remove_others(&mut present)?;
        self.create_missing(&present)?;
        if self.overlay.is_some() {
            self.verify_names()?;
        }
        // Changes in a folder give it a new time, so folders come last.
        self.entries.iter().rev().try_for_each(|(path, entry)| named(path, self.fill(path, entry)))
    }

    /// An overlay keeps an entry for each file or folder of the machine that was changed.
    fn verify_names(&self) -> io::Result<()> {
        let is_saved = |(path, status): &(PathBuf, Statx)| {
            self.entries.get(path).is_some_and(|saved| kind(&saved.status) == kind(status))
        };
        match self.walk()?.into_iter().find(|entry| !is_saved(entry)) {
            Some((path, _)) => named(&path, refuse(CHANGED)),
            None => Ok(()),
        }
    }

    /// Removes what cannot become the entry with its path.
    fn remove_others(&self, present: &mut BTreeMap<PathBuf, Statx>) -> io::Result<()> {
        let mut stale = BTreeMap::new();
        for (path, status) in &*present {
            let fits = self.entries.get(path).is_some_and(|Entry { status: saved, .. }| {
                kind(saved) == kind(status)
                    && match kind(status) {
                        FileType::Directory => true,
                        FileType::RegularFile => saved.stx_nlink == 1 && status.stx_nlink == 1,
                        // An overlay marks removed files with names of one device.
                        FileType::CharacterDevice => saved.stx_ino == status.stx_ino,
                        _ => saved.stx_nlink == 1 && saved.stx_ino == status.stx_ino,
                    }
            });
            stale.extend((!fits).then_some((path, status)));
        }
        if self.is_disk {
            let mut last = 0;
            for (path, _) in self.files() {
                let kept = present.get_key_value(path).filter(|_| !stale.contains_key(path));
                let inode = kept.map_or(u64::MAX, |(_, status)| status.stx_ino);
                stale.extend(kept.filter(|_| inode < last));
                // A file that is created again gets the highest inode, so all later ones must follow it.
                last = if inode < last { u64::MAX } else { inode };
            }
        }
        let stale =
            Vec::from_iter(stale.into_iter().rev().map(|(path, it)| (path.clone(), kind(it))));
        for (path, kind) in stale {
            let flags =
                if kind == FileType::Directory { AtFlags::REMOVEDIR } else { AtFlags::empty() };
            let removed = self.at(&path, |folder, name| at::unlinkat(folder, name, flags));
            named(&path, removed.or_else(|_| refuse(CHANGED)))?;
            present.remove(&path);
        }
        Ok(())
    }

    /// The regular files, in the order of their inodes.
    fn files(&self) -> Vec<(&PathBuf, &Entry)> {
        let mut files =
            Vec::from_iter(self.entries.iter().filter(|(_, it)| matches!(it.body, Body::File(_))));
        files.order_by(|(_, entry)| entry.status.stx_ino);
        files
    }

    fn create_missing(&self, present: &BTreeMap<PathBuf, Statx>) -> io::Result<()> {
        let (names, others): (Vec<_>, Vec<_>) = (self.entries.iter())
            .filter(|(_, entry)| !matches!(entry.body, Body::File(_)))
            .partition(|(_, entry)| matches!(entry.body, Body::Name(_)));
        let all = others.into_iter().chain(self.files()).chain(names);
        for (path, Entry { status, body, .. }) in
            all.filter(|(path, _)| !present.contains_key(*path))
        {
            let root = self.overlay.as_ref().unwrap_or(&self.root);
            let created = self.at(path, |folder, name| match body {
                Body::Link(target) => at::symlinkat(target, folder, name),
                Body::Name(first) => at::linkat(root, first, folder, name, AtFlags::empty()),
                Body::Folder(_) => at::mkdirat(folder, name, Mode::RWXU),
                _ => at::mknodat(folder, name, kind(status), Mode::RUSR | Mode::WUSR, 0),
            });
            named(path, created)?;
        }
        Ok(())
    }

    /// Gives an entry its contents, its mode and its time.
    fn fill(&self, path: &Path, Entry { status, body, .. }: &Entry) -> io::Result<()> {
        if let Body::File(contents) = body {
            contents.put_back(|writes| {
                self.open(path, if writes { OFlags::RDWR } else { OFlags::RDONLY })
            })?;
        }
        if let Body::Folder(attributes) = body {
            attributes.put_back(&self.open(path, OFlags::DIRECTORY)?)?;
        }
        let present = self.status(path)?;
        if present.stx_mode != status.stx_mode {
            let mode = Mode::from_raw_mode(status.stx_mode.into());
            self.at(path, |folder, name| at::chmodat(folder, name, mode, AtFlags::empty()))?;
        }
        let [now, saved] = [&present, status].map(|it| Timespec {
            tv_sec: it.stx_mtime.tv_sec,
            tv_nsec: it.stx_mtime.tv_nsec.into(),
        });
        if now != saved {
            let times = Timestamps { last_access: saved, last_modification: saved };
            at::utimensat(&self.root, path, &times, AtFlags::SYMLINK_NOFOLLOW)?;
        }
        Ok(())
    }

    pub fn renumber(&self, renumbered: &mut Renumbered) {
        let all =
            self.entries.iter().filter_map(|(path, entry)| Some((entry.id?, self.id_at(path)?.1)));
        renumbered.0.extend(all);
    }

    /// The files that it has saved, each with a path by which the supervisor reaches it.
    pub fn paths(&self) -> impl Iterator<Item = (FileId, PathBuf)> {
        let root = link_of(self.overlay.as_ref().unwrap_or(&self.root));
        self.entries.iter().filter_map(move |(path, entry)| Some((entry.id?, root.join(path))))
    }
}

#[cfg(test)]
mod tests;
