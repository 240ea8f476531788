//! A folder that programs can change, while its files on this machine stay as they are.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::mount::{MsFlags, mount};

use crate::Surroundings;
use crate::mounts::{DISK, Held};

/// Mounts a copy of a folder that stores its changes in `site`, and returns its path. `site` is created on a
/// [`Disk`](crate::Disk), with which the copy ends.
pub fn overlay(folder: &Path, site: &Path) -> io::Result<PathBuf> {
    // An overlay would not show the mounts of which an alias consists.
    let folder = &Surroundings::get()?.real(folder);
    let [upper, work, copy] = ["upper", "work", "copy"].map(|name| site.join(name));
    [&upper, &work, &copy].into_iter().try_for_each(fs::create_dir_all)?;
    fs::set_permissions(&upper, Permissions::from_mode(folder.metadata()?.mode() | 0o700))?;
    // Commas and colons in its path would have a meaning. A snapshot finds the other two by their options.
    let held = Held::open(folder)?;
    let escaped = |path: PathBuf| path.to_string_lossy().replace('\\', "\\\\").replace(',', "\\,");
    let (lower, upper, work) = (held.path(), escaped(upper), escaped(work));
    // With `xino`, the numbers of files would depend on whether Wrack runs as root.
    let options = format!("lowerdir={lower},upperdir={upper},workdir={work},xino=off");
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    let mount = |options: &str| mount(Some(DISK), &copy, Some("overlay"), flags, Some(options));
    // A user namespace needs this option, which Linux knows since 5.11.
    mount(&format!("{options},userxattr")).or_else(|_| mount(&options)).map_err(|why| {
        let folder = folder.display();
        io::Error::other(format!(
            "the kernel refuses an overlay of {folder} ({why}): that needs Linux 5.11, and a \
             folder without mounts below it"
        ))
    })?;
    Ok(copy)
}
