//! Lists and makes the mounts of this thread's namespace.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nix::libc;
use nix::mount::{MsFlags, mount};

use crate::MountInfo;

/// The source of the mounts of [`Disk`](crate::Disk).
pub(crate) const DISK: &str = "wrack-disk";

/// The options that a remount must repeat.
const OPTIONS: [(&str, MsFlags); 4] = [
    ("ro", MsFlags::MS_RDONLY),
    ("nosuid", MsFlags::MS_NOSUID),
    ("nodev", MsFlags::MS_NODEV),
    ("noexec", MsFlags::MS_NOEXEC),
];

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mount {
    pub flags: MsFlags,
    /// The type of its file system.
    pub kind: String,
}

/// The uppermost mount at each path, without the disks of runs.
pub(crate) fn list() -> io::Result<BTreeMap<PathBuf, Mount>> {
    Ok(by_path(MountInfo::all_of("thread-self")?))
}

fn by_path(mounts: Vec<MountInfo>) -> BTreeMap<PathBuf, Mount> {
    let entry = |info: MountInfo| {
        let set = OPTIONS.into_iter().filter(|(name, _)| info.has_option(name));
        let flags = set.map(|(_, flag)| flag).collect();
        (info.mount_point, Mount { flags, kind: info.kind })
    };
    mounts.into_iter().filter(|info| info.source != Path::new(DISK)).map(entry).collect()
}

/// A file or folder that can be mounted elsewhere, also after its path has been covered.
pub(crate) struct Held(File);

impl Held {
    pub fn open(path: &Path) -> io::Result<Self> {
        let file = File::options().read(true).custom_flags(libc::O_PATH).open(path);
        file.map(Self).map_err(|error| at(path, error))
    }

    pub fn path(&self) -> String {
        format!("/proc/self/fd/{}", self.0.as_raw_fd())
    }

    /// Mounts it at a path, which is created if it is missing.
    pub(crate) fn show_at(&self, path: &Path) -> io::Result<()> {
        if !path.exists() {
            make_place(path, self.0.metadata()?.is_dir()).map_err(|error| at(path, error))?;
        }
        bind(self.path().as_ref(), path)
    }
}

/// Creates an empty folder or file as a mount point.
pub(crate) fn make_place(path: &Path, is_folder: bool) -> io::Result<()> {
    if is_folder {
        return fs::create_dir_all(path);
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    File::create(path).map(drop)
}

/// Shows a path, with the mounts below it, at another one.
pub(crate) fn bind(from: &Path, to: &Path) -> io::Result<()> {
    let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
    mount(Some(from), to, None::<&str>, flags, None::<&str>).map_err(|error| at(to, error))
}

/// Covers a folder with an empty one in memory.
pub(crate) fn cover(folder: &Path, options: &str) -> io::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("tmpfs"), folder, Some("tmpfs"), flags, Some(options))
        .map_err(|error| at(folder, error))
}

/// Changes the flags or the propagation of a mount.
pub(crate) fn change(path: &Path, flags: MsFlags) -> io::Result<()> {
    mount(None::<&str>, path, None::<&str>, flags, None::<&str>).map_err(|error| at(path, error))
}

/// Makes one mount read-only. It keeps these flags.
pub(crate) fn protect(path: &Path, flags: MsFlags) -> io::Result<()> {
    change(path, flags | MsFlags::MS_REMOUNT | MsFlags::MS_BIND | MsFlags::MS_RDONLY)
}

fn at(path: &Path, error: impl Into<io::Error>) -> io::Error {
    let error = error.into();
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::{Mount, MountInfo, MsFlags, by_path};

    #[test]
    fn the_list_has_the_uppermost_mounts_with_their_flags_and_no_disks() {
        let text = b"35 1 0:8 / /mnt rw - tmpfs tmpfs rw\n\
            36 35 98:0 / /mnt ro,nodev,relatime - ext4 /dev/b rw\n\
            37 1 0:9 / /data rw - tmpfs wrack-disk rw\n";
        let mount = Mount { flags: MsFlags::MS_RDONLY | MsFlags::MS_NODEV, kind: "ext4".into() };
        assert_eq!(by_path(MountInfo::parse_all(text)), [("/mnt".into(), mount)].into());
    }
}
