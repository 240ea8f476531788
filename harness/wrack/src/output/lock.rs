//! Keeps two commands from writing the same files at the same time.
//!
//! The kernel releases these locks however a process ends, so there is never a stale lock to delete. On a file system
//! without locks, commands run unprotected.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, BufReader, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wrack_history::run::OUTPUT_MARKER;
use wrack_plain_text::text;
use wrack_runner::Case;

use super::file::{TEMPORARY, temporary, verify_folder};
use super::platform::{self, FolderId};
use crate::exit::Failure;

/// A command that was just killed needs a moment to release its lock, so the next one tries for a second.
const ATTEMPTS: u32 = 20;
const PAUSE: Duration = Duration::from_millis(50);

const CLAIM_EXTENSION: &str = "claim";
const ADVICE: &str = "wait for it to finish, or choose another --out";

/// The folders that this process has locked.
static LOCKED: Mutex<BTreeMap<FolderId, File>> = Mutex::new(BTreeMap::new());

/// Creates a folder, and keeps all other commands out of it until this process ends.
pub fn lock_folder(path: &Path) -> Result<(), Failure> {
    let failed = |error: io::Error| Failure::file(path.display(), error);
    let folder = open(path).map_err(failed)?;
    let identity = platform::folder_id(path).map_err(failed)?;
    let mut locked = LOCKED.lock().unwrap_or_else(PoisonError::into_inner);
    if locked.contains_key(&identity) {
        return Ok(());
    }
    acquire(|| folder.try_lock()).map_err(failed)?;
    locked.insert(identity, folder);
    Ok(())
}

/// The right to write the results of some seeds, until it is dropped.
pub struct Claim {
    /// The file that lists the seeds. It counts only while it is locked.
    path: PathBuf,
    _file: File,
    _folder: File,
}

impl Drop for Claim {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

#[derive(Deserialize, Serialize)]
struct ClaimedSeeds {
    process: u32,
    case: String,
    /// The name of seed 0. Different branches of a seed have different folders.
    branches: String,
    seeds: Range<u64>,
}

impl ClaimedSeeds {
    fn first_shared(&self, other: &Self) -> Option<u64> {
        if self.case != other.case || self.branches != other.branches {
            return None;
        }
        let first = self.seeds.start.max(other.seeds.start);
        (first < self.seeds.end.min(other.seeds.end)).then_some(first)
    }
}

/// Reserves the result folders of these seeds. Commands that run other scenarios, variants or seeds can share the folder.
pub fn claim_seeds<'a>(
    out: &Path,
    cases: impl IntoIterator<Item = (Case<'a>, Range<u64>)>,
) -> Result<Claim, Failure> {
    let mut wanted = Vec::new();
    for (Case { scenario, variant, .. }, seeds) in cases {
        verify_folder(&out.join(&scenario.name).join(variant.variant.as_str()))?;
        wanted.push(ClaimedSeeds {
            process: std::process::id(),
            case: text::case(&scenario.name, &variant.variant),
            branches: scenario.whole_seed(0).file_name(),
            seeds,
        });
    }
    claim(out, &wanted).map_err(|error| Failure::file(out.display(), error))
}

/// Publishes the claim before it reads the others, so two commands cannot miss each other.
fn claim(out: &Path, wanted: &[ClaimedSeeds]) -> io::Result<Claim> {
    let folder = open(out)?;
    acquire(|| folder.try_lock_shared())?;
    let mut file = temporary(out, None)?;
    file.write_all(&serde_json::to_vec(wanted)?)?;
    acquire(|| platform::hold(file.as_file()))?;
    let path = file.path().with_extension(CLAIM_EXTENSION);
    let claim = Claim { _file: file.persist(&path)?, _folder: folder, path };
    for entry in fs::read_dir(out)? {
        let path = entry?.path();
        if !is_claim(&path) || path.file_name() == claim.path.file_name() {
            continue;
        }
        for taken in read_active(&path) {
            if let Some(seed) = wanted.iter().find_map(|seeds| seeds.first_shared(&taken)) {
                let ClaimedSeeds { process, case, .. } = taken;
                return Err(io::Error::other(format!(
                    "another Wrack command (process {process}) is using this folder for seed {seed} of {case}: {ADVICE}"
                )));
            }
        }
    }
    Ok(claim)
}

fn is_claim(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(TEMPORARY))
        && path.extension().is_some_and(|extension| extension == CLAIM_EXTENSION)
}

/// The seeds of another command. The claim of a command that was killed is deleted.
fn read_active(path: &Path) -> Vec<ClaimedSeeds> {
    let Ok(file) = File::open(path) else { return Vec::new() };
    if !platform::is_held(&file) {
        let _ = fs::remove_file(path);
        return Vec::new();
    }
    serde_json::from_reader(BufReader::new(file)).unwrap_or_default()
}

/// Marks a new folder, so that programs in virtual time do not see the results and run differently because of them.
fn open(folder: &Path) -> io::Result<File> {
    if !folder.exists() {
        fs::create_dir_all(folder)?;
        File::create(folder.join(OUTPUT_MARKER))?;
    }
    platform::open_folder_lock(folder)
}

#[expect(
    clippy::disallowed_methods,
    reason = "other processes end in real time; no run waits here"
)]
fn acquire(try_lock: impl Fn() -> Result<(), TryLockError>) -> io::Result<()> {
    for _ in 0..ATTEMPTS {
        if !matches!(try_lock(), Err(TryLockError::WouldBlock)) {
            return Ok(());
        }
        std::thread::sleep(PAUSE);
    }
    Err(io::Error::other(format!("another Wrack command is using this folder: {ADVICE}")))
}
