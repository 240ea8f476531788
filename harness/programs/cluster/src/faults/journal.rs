//! One file for each active fault, so that the next command can name the faults that SIGKILL left behind.
//!
//! The owner locks its file. The kernel releases the lock when the owner dies, so an unlocked file is a leftover.

use std::fs::{self, File, TryLockError};
use std::io::{self, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;

const PREFIX: &str = "wrack-active-fault-";

/// A fault at one member, and how to heal it by hand.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ActiveFault {
    pub system: SmolStr,
    pub fault: SmolStr,
    pub member: SmolStr,
    /// The heal command for a shell, with placeholders instead of secrets.
    pub heal: String,
}

/// The locked file of a fault. Dropping it leaves the file in place.
pub(super) struct JournalFile {
    pub fault: ActiveFault,
    pub path: PathBuf,
    file: File,
}

impl JournalFile {
    /// Records a fault in the working folder or, if that is read-only, in the output folder.
    pub fn create(fault: &ActiveFault, out: &Path) -> io::Result<Self> {
        Self::create_in(Path::new("."), fault).or_else(|_| Self::create_in(out, fault))
    }

    fn create_in(folder: &Path, fault: &ActiveFault) -> io::Result<Self> {
        let now_ns = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
        let path = folder.join(format!("{PREFIX}{now_ns}-{}.json", process::id()));
        let text = serde_json::to_string_pretty(fault)? + "\n";
        let mut journal = Self { fault: fault.clone(), file: File::create_new(&path)?, path };
        // On a file system without locks, a concurrent command merely warns too early.
        let _ = journal.file.lock();
        journal.file.write_all(text.as_bytes()).inspect_err(|_| journal.remove())?;
        Ok(journal)
    }

    pub fn remove(&self) {
        // The user may have deleted it already.
        let _ = fs::remove_file(&self.path);
    }
}

/// The faults that earlier commands recorded in a folder and never healed, newest first, each with its file.
pub fn leftovers(folder: &Path) -> Vec<(PathBuf, ActiveFault)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_name().to_string_lossy().starts_with(PREFIX)
            && path.is_file()
            && let Some(fault) = read_abandoned(&path)
        {
            found.push((path, fault));
        }
    }
    found.sort_by(|(left, _), (right, _)| right.cmp(left));
    found
}

fn read_abandoned(path: &Path) -> Option<ActiveFault> {
    let file = File::open(path).ok()?;
    // The owner may have healed the fault since the file was opened.
    if matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)) || !path.exists() {
        return None;
    }
    // If the file is incomplete, `inject` never started.
    serde_json::from_reader(BufReader::new(file)).ok()
}
