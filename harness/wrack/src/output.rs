//! Output to the terminal, and to files that are never half written.

use std::io::{ErrorKind, Write};
use std::path::Path;

use tempfile::NamedTempFile;

use crate::exit::Failure;
use crate::memory;
use crate::source;

/// Writes to standard output.
pub fn print(text: impl AsRef<str>) -> Result<(), Failure> {
    let mut out = anstream::stdout().lock();
    ignore_closed_pipe(out.write_all(text.as_ref().as_bytes()).and_then(|()| out.flush()))
}

/// Writes bytes to standard output through a buffer, without holding all of them in memory.
pub fn print_with(
    write: impl FnOnce(&mut dyn Write) -> std::io::Result<()>,
) -> Result<(), Failure> {
    let mut out = std::io::BufWriter::with_capacity(1 << 16, std::io::stdout().lock());
    ignore_closed_pipe(write(&mut out).and_then(|()| out.flush()))
}

/// A reader that closes the pipe early, such as `head`, is not an error.
fn ignore_closed_pipe(written: std::io::Result<()>) -> Result<(), Failure> {
    match written {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(Failure::file("standard output", error))
        }
        _ => Ok(()),
    }
}

/// Writes a temporary file in the same folder and renames it. A killed process thus leaves the old file or the new
/// one, never a part of it.
pub fn write_file(
    path: &Path,
    write: impl FnOnce(&mut dyn Write) -> std::io::Result<()>,
) -> Result<(), Failure> {
    let failed = |error: std::io::Error| Failure::file(path.display(), error);
    write_temporary(path, write)?.persist(path).map_err(|error| failed(error.error)).map(drop)
}

/// Writes a new file in the same way. Returns `false`, and writes nothing, if the file already exists.
pub fn write_new_file(path: &Path, text: &str) -> Result<bool, Failure> {
    let file = write_temporary(path, |to| to.write_all(text.as_bytes()))?;
    match file.persist_noclobber(path) {
        Ok(_) => Ok(true),
        Err(error) if error.error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(Failure::file(path.display(), error.error)),
    }
}

/// Fails if the file cannot be written. Commands call this before long work, whose result would be lost.
pub fn verify_writable(path: &Path) -> Result<(), Failure> {
    write_temporary(path, |_| Ok(())).map(drop)
}

fn write_temporary(
    path: &Path,
    write: impl FnOnce(&mut dyn Write) -> std::io::Result<()>,
) -> Result<NamedTempFile, Failure> {
    let failed = |error: std::io::Error| Failure::file(path.display(), error);
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let folder = folder.unwrap_or(Path::new("."));
    std::fs::create_dir_all(folder).map_err(failed)?;
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(std::fs::Permissions::from_mode(0o644));
    }
    let file = builder.prefix(".wrack-").tempfile_in(folder).map_err(failed)?;
    let mut buffered = std::io::BufWriter::with_capacity(1 << 16, file);
    write(&mut buffered).map_err(failed)?;
    buffered.into_inner().map_err(|error| failed(error.into_error()))
}

/// Reads a text file, or standard input for `-`.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    source::read_text(path).map_err(|error| unreadable(path, &error))
}

/// The error for a text that cannot be read. If the file is not text, the error contains line and column.
pub fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    match error.kind() {
        ErrorKind::InvalidData => Failure::input(format!("{}:{error}", path.display())),
        ErrorKind::OutOfMemory if let Some(failure) = memory::too_large(path) => failure,
        _ => Failure::file(path.display(), error),
    }
}
