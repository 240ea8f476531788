//! Checks that a passed test has run its binary. A system file could name another build of it, such as a stale one.

use std::fs;
use std::path::{Path, PathBuf};

/// Results and sweeps record this many digits of the hash of each program that they have executed.
const HASH_DIGITS: usize = 16;

/// Whether the results in a folder show that the binary never ran.
pub(crate) fn never_ran(binary: &Path, out: &Path) -> bool {
    let Ok(bytes) = fs::read(binary) else { return false };
    let hash = format!("\"{}\"", &blake3::hash(&bytes).to_hex()[..HASH_DIGITS]);
    let records = records(out);
    let has_hash = |path: &PathBuf| fs::read_to_string(path).is_ok_and(|text| text.contains(&hash));
    !records.is_empty() && !records.iter().any(has_hash)
}

fn records(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            found.extend(records(&entry.path()));
        } else if entry.file_name() == "result.json" || entry.file_name() == "sweep.json" {
            found.push(entry.path());
        }
    }
    found
}
