//! Finds the folders that need an overlay, because the user may write to them.
//!
//! In a user namespace, an overlay cannot change anything below a folder of another user: it would have to copy that
//! folder with its owner. So an overlay of `/var` does not help with `/var/tmp`, which needs its own.

use std::collections::{BTreeSet, VecDeque};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::mount::MsFlags;
use nix::unistd::{AccessFlags, access, getegid, geteuid};

use crate::mounts::{self, Mount};

/// Programs on hosts get others in the place of these.
pub(crate) const REPLACED: [&str; 4] = ["/dev", "/proc", "/run", "/sys"];
/// These contain many folders, and seldom one that matters. The search does not list them.
const UNLISTED: [&str; 4] = ["/etc", "/nix", "/tmp", "/usr"];
/// How types of file systems begin that may wait for a server.
const REMOTE: [&str; 6] = ["autofs", "ceph", "cifs", "fuse.", "nfs", "smb"];
/// The search lists at most this many folders, the upper ones first.
const LISTED_MAX: usize = 400;

/// A folder that the search has reached.
struct Reached {
    path: PathBuf,
    /// Whether the folder that contains it has an overlay.
    is_covered: bool,
}

/// Searches all mounts, and the folders `named`.
pub(crate) fn find(named: impl Iterator<Item = PathBuf>) -> io::Result<BTreeSet<PathBuf>> {
    let mounts = mounts::list()?;
    let is_entered = |path: &Path| !REPLACED.iter().any(|folder| path.starts_with(folder));
    let starts = mounts.iter().filter(|(path, mount)| is_entered(path) && is_searched(mount));
    let starts = starts.map(|(path, _)| path.clone()).chain(named);
    let mut queue: VecDeque<_> = starts.map(|path| Reached { path, is_covered: false }).collect();
    let (mut found, mut listed) = (BTreeSet::new(), 0);
    let user = (geteuid().as_raw(), getegid().as_raw());
    while let Some(Reached { path, is_covered }) = queue.pop_front() {
        let Some(status) = path.metadata().ok().filter(fs::Metadata::is_dir) else { continue };
        let is_own = (status.uid(), status.gid()) == user;
        let is_writable = access(&path, AccessFlags::W_OK).is_ok();
        if !is_own && listed < LISTED_MAX && !UNLISTED.iter().any(|one| path == Path::new(one)) {
            listed += 1;
            let below =
                folders_in(&path).filter(|one| is_entered(one) && !mounts.contains_key(one));
            queue.extend(below.map(|path| Reached { path, is_covered: is_writable }));
        }
        if is_writable && !(is_own && is_covered) {
            found.insert(path);
        }
    }
    Ok(found)
}

fn is_searched(Mount { flags, kind }: &Mount) -> bool {
    !flags.contains(MsFlags::MS_RDONLY) && !REMOTE.iter().any(|remote| kind.starts_with(remote))
}

pub(crate) fn folders_in(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    folders.map(|entry| entry.path())
}
