//! Finds the files of a disk, and gives them their durable names again.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::{DirEntryExt, FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use rustix::fs::{self as at, AtFlags, CWD, FileType, Mode, Stat};
use rustix::io::Errno;

use super::Inode;
use super::names::Entry;
use super::pages::{self, Pieces};

/// A folder of the disk in which files wait while their names change.
const ASIDE: &str = ".wrack-power-failure";

/// A path for each file and folder.
pub type Paths = BTreeMap<Inode, PathBuf>;

pub fn walk(root: &Path) -> io::Result<Paths> {
    let mut paths = Paths::from([(fs::metadata(root)?.ino(), root.to_owned())]);
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            folders.extend(entry.file_type()?.is_dir().then(|| entry.path()));
            paths.insert(entry.ino(), entry.path());
        }
    }
    Ok(paths)
}

pub fn open(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).open(path)
}

/// A copy of a file, link or folder that is being removed. To keep it open would take the space
/// that the program wants to free.
pub struct Remains {
    pub(super) inode: Inode,
    mode: u32,
    size: u64,
    pieces: Pieces,
    target: CString,
}

impl Remains {
    pub(super) fn of(file: impl AsFd, stat: &Stat) -> io::Result<Self> {
        let (size, mut pieces, mut target) = (stat.st_size as u64, Pieces::new(), <_>::default());
        match FileType::from_raw_mode(stat.st_mode) {
            FileType::RegularFile => pieces = pages::read(file, 0..size)?,
            FileType::Symlink => target = at::readlinkat(file, "", [])?,
            _ => {}
        }
        Ok(Self { inode: stat.st_ino, mode: stat.st_mode, size, pieces, target })
    }

    /// The space that it needs on the disk.
    pub(super) fn bytes(&self) -> u64 {
        self.pieces.len() as u64 * pages::PAGE
    }

    fn create(&self, path: &Path) -> io::Result<()> {
        let mode = Mode::from_raw_mode(self.mode);
        match FileType::from_raw_mode(self.mode) {
            FileType::Symlink => return Ok(at::symlink(&self.target, path)?),
            FileType::Directory => fs::create_dir(path)?,
            FileType::RegularFile => {
                let file = File::create_new(path)?;
                self.pieces.iter().try_for_each(|(start, one)| file.write_all_at(one, *start))?;
                file.set_len(self.size)?;
            }
            other => at::mknodat(CWD, path, other, mode, 0)?,
        }
        Ok(at::chmod(path, mode)?)
    }
}

/// The files of a disk during a power failure, with those that were removed.
pub struct Tree {
    aside: PathBuf,
    pub paths: Paths,
}

impl Tree {
    pub fn new<'a>(root: &Path, removed: impl Iterator<Item = &'a Remains>) -> io::Result<Self> {
        let mut tree = Self { paths: walk(root)?, aside: root.join(ASIDE) };
        fs::create_dir(&tree.aside)?;
        for remains in removed {
            remains.create(&tree.aside_of(remains.inode))?;
            tree.paths.insert(remains.inode, tree.aside_of(remains.inode));
        }
        Ok(tree)
    }

    /// Whether a path, from the root of the disk, is that of a removed file.
    pub fn is_aside(path: &Path) -> bool {
        path.starts_with(ASIDE)
    }

    fn aside_of(&self, inode: Inode) -> PathBuf {
        self.aside.join(inode.to_string())
    }

    /// Lets each entry name what it named before. All that has no name then is deleted.
    pub fn restore(self, entries: &[&Entry]) -> io::Result<()> {
        let mut folders = BTreeMap::new();
        for Entry { folder, before, .. } in entries {
            if let Some(path) = self.paths.get(folder).filter(|_| !folders.contains_key(folder)) {
                folders.insert(*folder, File::open(path)?);
            }
            if let Some((inode, path)) = before.and_then(|inode| self.paths.get_key_value(&inode))
                && !path.symlink_metadata()?.is_dir()
                && self.aside_of(*inode).symlink_metadata().is_err()
            {
                fs::hard_link(path, self.aside_of(*inode))?;
            }
        }
        // The removal of a folder can be durable without that of its files.
        let entries = entries.iter().filter_map(|entry| Some((folders.get(&entry.folder)?, entry)));
        for (folder, Entry { name, .. }) in entries.clone() {
            match at::unlinkat(folder, name, AtFlags::empty()) {
                Err(Errno::ISDIR) => {
                    let inode = at::statat(folder, name, AtFlags::empty())?.st_ino;
                    at::renameat(folder, name, CWD, self.aside_of(inode))?;
                }
                Err(Errno::NOENT) => {}
                result => result?,
            }
        }
        for (folder, Entry { name, before, .. }) in entries {
            let Some(path) = before.map(|inode| self.aside_of(inode)) else { continue };
            match path.symlink_metadata()?.is_dir() {
                true => at::renameat(CWD, path, folder, name)?,
                false => at::linkat(CWD, path, folder, name, AtFlags::empty())?,
            }
        }
        fs::remove_dir_all(&self.aside)
    }
}
