//! What an output path leads to.

use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf, is_separator};

use super::platform::is_stream;

/// Linux follows as many symbolic links in one path.
const LINKS_MAX: usize = 40;

/// The end of a path, after all symbolic links.
pub enum Target {
    /// Nothing exists there yet.
    Free(PathBuf),
    /// A regular file.
    File(PathBuf, Metadata),
    StandardOutput,
    StandardError,
    /// A pipe, a device, or another descriptor that the shell has opened.
    Stream,
}

impl Target {
    /// Errors: the path is a folder, a disk or a socket, or it cannot be reached.
    pub fn of(path: &Path) -> io::Result<Self> {
        let metadata = match fs::metadata(path) {
            Ok(metadata) => Some(metadata),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        if metadata.as_ref().is_some_and(Metadata::is_dir)
            || path.to_string_lossy().ends_with(is_separator)
        {
            return Err(io::Error::other("this is a folder, but the output is a file"));
        }
        let mut path = path.to_owned();
        for _ in 0..LINKS_MAX {
            // Even if a descriptor leads to a regular file, replacing that file would cut off whoever has it open.
            match descriptor(&path).filter(|_| metadata.is_some()) {
                Some(1) => return Ok(Self::StandardOutput),
                Some(2) => return Ok(Self::StandardError),
                Some(3..) => return Ok(Self::Stream),
                Some(0) => return Err(io::Error::other("standard input cannot be an output")),
                None => {}
            }
            let Ok(next) = fs::read_link(&path) else { break };
            path = folder_of(&path).join(next);
        }
        let Some(metadata) = metadata else { return Ok(Self::Free(path)) };
        if metadata.is_file() {
            return Ok(Self::File(path, metadata));
        }
        if is_stream(&metadata) {
            return Ok(Self::Stream);
        }
        Err(io::Error::other("this is a block device or a socket: name a file or a pipe"))
    }
}

/// The folder that contains a path.
pub fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The number in a path such as `/dev/fd/63`.
fn descriptor(path: &Path) -> Option<u32> {
    let number = path.file_name()?.to_str()?.parse().ok()?;
    let folder = folder_of(path).canonicalize().ok()?;
    let is_folder = |own| fs::canonicalize(own).is_ok_and(|own| own == folder);
    ["/proc/self/fd", "/dev/fd"].into_iter().any(is_folder).then_some(number)
}
