//! Writes and deletes single files.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use serde::Serialize;
use tempfile::NamedTempFile;

use super::target::{Target, folder_of};
use super::terminal::{print, stream};
use super::{Kind, platform};
use crate::exit::Failure;

/// The names of temporary files start with this.
pub const TEMPORARY: &str = ".wrack-";

/// The files that this command has deleted. If it writes one of them again, the file gets its owner and permissions back.
static REMOVED: Mutex<BTreeMap<PathBuf, Metadata>> = Mutex::new(BTreeMap::new());

/// Writes bytes, as [`write_with`] does.
pub fn write(path: &Path, kind: Kind, bytes: impl AsRef<[u8]>) -> Result<(), Failure> {
    write_with(path, kind, |to| to.write_all(bytes.as_ref()))
}

/// Writes an indented JSON document, as [`write_with`] does.
pub fn write_json(path: &Path, kind: Kind, content: &impl Serialize) -> Result<(), Failure> {
    write_with(path, kind, |to| {
        serde_json::to_writer_pretty(&mut *to, content)?;
        to.write_all(b"\n")
    })
}

/// Writes to whatever the path leads to. A regular file is written under a temporary name and renamed, so a killed process
/// leaves the old file or the new one.
///
/// Errors: the file exists, and is neither empty nor of this kind.
pub fn write_with(
    path: &Path,
    kind: Kind,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<(), Failure> {
    let written = replaceable(path, kind).and_then(|target| match target {
        Target::Free(path) => create(&path, content),
        Target::File(path, metadata) => replace(&path, &metadata, content),
        Target::StandardOutput => stream(io::stdout().lock(), content),
        Target::StandardError => stream(io::stderr().lock(), content),
        Target::Stream => stream(File::options().append(true).open(path)?, content),
    });
    written.map_err(|error| Failure::file(path.display(), error))
}

/// Writes a new file. Returns `false`, and writes nothing, if the path is taken.
pub fn write_new_file(path: &Path, text: &str) -> Result<bool, Failure> {
    let failed = |error: io::Error| Failure::file(path.display(), error);
    let mut file = temporary(folder_of(path), None).map_err(failed)?;
    file.write_all(text.as_bytes()).map_err(failed)?;
    match file.persist_noclobber(path) {
        Ok(_) => Ok(true),
        Err(error) if error.error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(failed(error.error)),
    }
}

/// Prints `wrote PATH`, unless that line would become part of the output itself.
pub fn announce(path: &Path) -> Result<(), Failure> {
    if matches!(Target::of(path), Ok(Target::StandardOutput)) {
        return Ok(());
    }
    print(format!("wrote {}\n", path.display()))
}

/// Deletes a regular file if it is of this kind, and leaves anything else alone. A symbolic link to the file stays, so that
/// the next output goes to the same place.
pub fn remove(path: &Path, kind: Kind) -> Result<(), Failure> {
    let Ok(Target::File(file, metadata)) = Target::of(path) else { return Ok(()) };
    if !kind.describes(&file).unwrap_or(false) {
        return Ok(());
    }
    let removed = match fs::remove_file(&file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) if is_fixed_in_place(&error) => File::create(&file).map(drop),
        other => other,
    };
    REMOVED.lock().unwrap_or_else(PoisonError::into_inner).insert(file, metadata);
    removed.map_err(|error| Failure::file(path.display(), error))
}

/// Fails if an output of this kind may not replace what is at the path.
pub fn verify_replaceable(path: &Path, kind: Kind) -> Result<(), Failure> {
    replaceable(path, kind).map(drop).map_err(|error| Failure::file(path.display(), error))
}

/// Fails if [`write_with`] would be refused. It creates nothing, and opens no pipe: the reader would see the end of its input.
pub fn verify(path: &Path, kind: Kind) -> Result<(), Failure> {
    match replaceable(path, kind).map_err(|error| Failure::file(path.display(), error))? {
        Target::Free(path) => verify_folder(folder_of(&path)),
        Target::File(path, _) if File::options().append(true).open(&path).is_err() => {
            verify_folder(folder_of(&path))
        }
        _ => Ok(()),
    }
}

/// Fails if no file can be created in this folder, which need not exist yet.
pub fn verify_folder(folder: &Path) -> Result<(), Failure> {
    let nearest = folder.ancestors().find(|ancestor| ancestor.symlink_metadata().is_ok());
    let probe = tempfile::tempfile_in(nearest.unwrap_or(Path::new(".")));
    // The byte finds a full disk.
    probe.and_then(|mut file| file.write_all(b"\n")).map_err(|error| {
        Failure::file(folder.display(), format!("cannot write to this folder: {}", error.kind()))
    })
}

fn replaceable(path: &Path, kind: Kind) -> io::Result<Target> {
    let target = Target::of(path)?;
    let Target::File(file, metadata) = &target else { return Ok(target) };
    if metadata.len() > 0 && !kind.describes(file)? {
        return Err(io::Error::other(format!(
            "refusing to overwrite this file, because it is not {}: write the output elsewhere, or move the file",
            kind.noun()
        )));
    }
    Ok(target)
}

fn create(path: &Path, content: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let earlier = REMOVED.lock().unwrap_or_else(PoisonError::into_inner).remove(path);
    let file = temporary(folder_of(path), earlier.as_ref())?;
    stream(file.as_file(), content)?;
    file.persist(path)?;
    Ok(())
}

fn replace(
    path: &Path,
    earlier: &Metadata,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let file = match temporary(folder_of(path), Some(earlier)) {
        Err(error) if is_fixed_in_place(&error) => return stream(File::create(path)?, content),
        other => other?,
    };
    stream(file.as_file(), content)?;
    let Err(mut refused) = file.persist(path) else { return Ok(()) };
    if !is_fixed_in_place(&refused.error) {
        return Err(refused.error);
    }
    refused.file.rewind()?;
    io::copy(&mut refused.file, &mut File::create(path)?).map(drop)
}

/// Whether a file may still be writable although its folder cannot be changed, as when the file is mounted into a container.
fn is_fixed_in_place(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem | ErrorKind::ResourceBusy
    )
}

/// A temporary file that can replace the earlier file. Creates the folder if needed.
pub fn temporary(folder: &Path, earlier: Option<&Metadata>) -> io::Result<NamedTempFile> {
    fs::create_dir_all(folder)?;
    platform::temporary(folder, TEMPORARY, earlier)
}
