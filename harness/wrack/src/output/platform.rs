//! The file and process operations that differ between platforms, for Unix. `platform_windows.rs` has the same interface.

use std::fs::{self, File, Metadata, Permissions, TryLockError};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, fchown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use tempfile::{Builder, NamedTempFile};

/// The command that opens a page in the default browser.
pub const OPENER: &str = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
/// Separates the commands in `$BROWSER`.
pub const LIST_SEPARATOR: char = ':';

/// The device and the inode.
pub type FolderId = (u64, u64);

/// Identifies a folder, whichever path leads to it.
pub fn folder_id(folder: &Path) -> io::Result<FolderId> {
    let metadata = fs::metadata(folder)?;
    Ok((metadata.dev(), metadata.ino()))
}

/// Opens the file whose lock protects this folder.
pub fn open_folder_lock(folder: &Path) -> io::Result<File> {
    File::open(folder)
}

/// Marks a file as in use until it is closed. Other processes can still read it.
pub fn hold(file: &File) -> Result<(), TryLockError> {
    file.try_lock()
}

/// Whether another process [holds](hold) this file.
pub fn is_held(file: &File) -> bool {
    matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock))
}

/// Whether something that is neither a regular file nor a folder can receive output.
pub fn is_stream(metadata: &Metadata) -> bool {
    metadata.file_type().is_fifo() || metadata.file_type().is_char_device()
}

/// Creates a temporary file with the owner and the permissions of the file that it will replace.
pub fn temporary(
    folder: &Path,
    prefix: &str,
    earlier: Option<&Metadata>,
) -> io::Result<NamedTempFile> {
    let permissions =
        Permissions::from_mode(earlier.map_or(0o644, |earlier| earlier.mode() & 0o777));
    let file =
        Builder::new().prefix(prefix).permissions(permissions.clone()).tempfile_in(folder)?;
    if let Some(earlier) = earlier {
        // Only root can give a file away, and some file systems have neither owners nor permissions.
        let _ = fchown(&file, None, Some(earlier.gid()));
        let _ = file.as_file().set_permissions(permissions);
        let _ = fchown(&file, Some(earlier.uid()), None);
    }
    Ok(file)
}

/// Keeps Ctrl-C in this terminal from reaching the command.
pub fn detach(command: &mut Command) {
    command.process_group(0);
}
