//! Repeats an action each time a file is saved.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use notify::RecursiveMode;
use notify_debouncer_full::{DebounceEventResult, new_debouncer};

use super::work::{signal, unless_interrupted};
use crate::exit::{Exit, Failure};

/// An editor saves a file in several steps. Events within this time count as one save.
const SETTLED: Duration = Duration::from_millis(100);

/// Runs the action now, and each time one of the files is saved, until the user interrupts the command.
///
/// Errors are printed, and the action runs again after the next save. The function watches folders rather than files,
/// because editors replace files by renaming. The files may be created later.
pub fn watch(
    mut action: impl FnMut() -> Result<Exit, Failure>,
    files: impl Fn() -> Vec<PathBuf>,
) -> Result<Exit, Failure> {
    let (to, from) = channel();
    let failed = |error: notify::Error| Failure::file("watching files", error);
    let mut debouncer = new_debouncer(SETTLED, None, to).map_err(failed)?;
    let mut folders = BTreeSet::new();
    loop {
        // Watching starts before the action, so that a save during the action is not missed.
        let files: BTreeSet<PathBuf> = files().iter().filter_map(|file| real_path(file)).collect();
        for folder in files.iter().filter_map(|file| file.parent()) {
            if folders.insert(folder.to_owned()) {
                debouncer.watch(folder, RecursiveMode::NonRecursive).map_err(failed)?;
            }
        }
        if let Err(failure) = unless_interrupted(action()) {
            failure.print();
        }
        signal::verify_none()?;
        errln!("watching {} files; press Ctrl-C to stop", files.len());
        wait(&from, &files)?;
    }
}

/// Waits until one of the files changes. Reading a file does not count.
fn wait(from: &Receiver<DebounceEventResult>, files: &BTreeSet<PathBuf>) -> Result<(), Failure> {
    loop {
        signal::verify_none()?;
        let events = match from.recv_timeout(signal::NOTICED_WITHIN) {
            Ok(events) => events.unwrap_or_default(),
            Err(RecvTimeoutError::Timeout) => continue,
            Err(_) => return Err(Failure::file("watching files", "the file watcher has stopped")),
        };
        let written = events.iter().filter(|event| !event.kind.is_access());
        if written.flat_map(|event| &event.paths).any(|path| files.contains(path)) {
            return Ok(());
        }
    }
}

/// The path with all links to folders resolved, as file events contain it.
fn real_path(file: &Path) -> Option<PathBuf> {
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let folder = folder.unwrap_or(Path::new(".")).canonicalize().ok()?;
    Some(folder.join(file.file_name()?))
}
