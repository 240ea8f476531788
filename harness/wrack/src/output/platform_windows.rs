//! The Windows version of `platform.rs`, which documents the interface.

use std::fs::{File, Metadata, TryLockError};
use std::io;
use std::os::windows::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::{Builder, NamedTempFile};

/// Unlike `cmd /c start`, this does not interpret the `&` in a URL.
pub const OPENER: &str = "rundll32 url.dll,FileProtocolHandler";
pub const LIST_SEPARATOR: char = ';';

pub type FolderId = PathBuf;

pub fn folder_id(folder: &Path) -> io::Result<FolderId> {
    folder.canonicalize()
}

/// Windows cannot lock a folder. The lock file stays, because deleting it would let two commands lock different files.
pub fn open_folder_lock(folder: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(folder.join(".wrack-lock"))
}

/// On Windows, an exclusive lock would also block readers.
pub fn hold(file: &File) -> Result<(), TryLockError> {
    file.try_lock_shared()
}

pub fn is_held(file: &File) -> bool {
    matches!(file.try_lock(), Err(TryLockError::WouldBlock))
}

/// The metadata does not identify pipes and devices here, so outputs must be regular files.
pub fn is_stream(_: &Metadata) -> bool {
    false
}

/// The file inherits the folder's access rules.
pub fn temporary(folder: &Path, prefix: &str, _: Option<&Metadata>) -> io::Result<NamedTempFile> {
    Builder::new().prefix(prefix).tempfile_in(folder)
}

pub fn detach(command: &mut Command) {
    const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;
    command.creation_flags(CREATE_NEW_PROCESS_GROUP);
}
