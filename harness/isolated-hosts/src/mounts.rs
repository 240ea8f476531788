//! Lists and makes the mounts of this thread's namespace.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nix::libc;
use nix::mount::{MsFlags, mount};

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
    let text = fs::read("/proc/thread-self/mountinfo")?;
    Ok(text.split(|byte| *byte == b'\n').filter_map(parse).collect())
}

/// Source: proc_pid_mountinfo(5).
fn parse(line: &[u8]) -> Option<(PathBuf, Mount)> {
    let mut fields = line.split(|byte| *byte == b' ');
    let (path, options) = (fields.nth(4)?, str::from_utf8(fields.next()?).ok()?);
    let mut fields = fields.skip_while(|field| *field != b"-").skip(1);
    let (kind, source) = (String::from_utf8_lossy(fields.next()?).into_owned(), fields.next()?);
    let set = OPTIONS.into_iter().filter(|(name, _)| options.split(',').any(|one| one == *name));
    let flags = set.map(|(_, flag)| flag).collect();
    (source != DISK.as_bytes()).then_some((unescaped(path)?, Mount { flags, kind }))
}

/// The path in a field of `mountinfo`, where a backslash and three octal digits stand for a byte.
pub fn unescaped(field: &[u8]) -> Option<PathBuf> {
    let mut parts = field.split(|byte| *byte == b'\\');
    let mut path = parts.next()?.to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(3)?;
        path.push(u8::from_str_radix(str::from_utf8(digits).ok()?, 8).ok()?);
        path.extend(rest);
    }
    Some(OsString::from_vec(path).into())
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
    pub fn show_at(&self, path: &Path) -> io::Result<()> {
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
    use super::{Mount, MsFlags, parse};

    #[test]
    fn a_line_has_a_path_with_escapes_and_optional_fields() {
        let line = br"36 35 98:0 /a /mnt/two\040words ro,nodev,relatime master:1 - ext4 /dev/b rw";
        let mount = Mount { flags: MsFlags::MS_RDONLY | MsFlags::MS_NODEV, kind: "ext4".into() };
        assert_eq!(parse(line), Some(("/mnt/two words".into(), mount)));
        assert_eq!(parse(b"36 35 0:9 / /data rw - tmpfs wrack-disk rw"), None);
    }
}
