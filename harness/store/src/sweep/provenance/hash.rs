//! Hashes of files. They depend only on the contents, so they are the same in every checkout.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use super::{Hashes, from_working_folder, sources};
use crate::file::read_text;

/// The type (`NT_GNU_BUILD_ID`, little-endian) and the owner of the ELF note that contains the linker's hash.
const BUILD_ID_NOTE: &[u8] = b"\x03\0\0\0GNU\0";
/// Linkers put that note directly after the program headers.
const HEADER_SIZE: u64 = 4096;

pub fn of_text(text: &str) -> String {
    shortened(blake3::hash(text.as_bytes()))
}

fn shortened(hash: blake3::Hash) -> String {
    hash.to_hex()[..16].into()
}

/// Hashes the contents of a file. For a folder, it hashes the names of the source files, so that a new migration or
/// plugin is noticed. Returns `None` for anything else, and for what cannot be read.
pub(crate) fn of_path(path: &Path) -> Option<String> {
    if path.is_dir() {
        let names = fs::read_dir(path).ok()?.flatten().map(|entry| entry.file_name());
        let names = BTreeSet::from_iter(names.filter(|name| sources::is_source(name.as_ref())));
        let lines = names.iter().map(|name| format!("{}\n", name.display()));
        return Some(of_text(&String::from_iter(lines)));
    }
    if !path.is_file() {
        return None;
    }
    let file = File::open(path).ok()?;
    Some(shortened(blake3::Hasher::new().update_reader(file).ok()?.finalize()))
}

/// Identifies the running executable. Hashing all of it would take longer than a short sweep, so a header with a
/// build ID stands for the rest.
pub(crate) fn of_executable() -> String {
    // This link still leads to the running program after a build has replaced the file.
    let mut path = PathBuf::from("/proc/self/exe");
    if !path.exists() {
        path = std::env::current_exe().unwrap_or_default();
    }
    of_header(&path).or_else(|| of_path(&path)).unwrap_or_default()
}

fn of_header(path: &Path) -> Option<String> {
    let file = File::open(path).ok()?;
    let size = file.metadata().ok()?.len();
    let mut header = Vec::new();
    file.take(HEADER_SIZE).read_to_end(&mut header).ok()?;
    if !header.windows(BUILD_ID_NOTE.len()).any(|bytes| bytes == BUILD_ID_NOTE) {
        return None;
    }
    header.extend(size.to_le_bytes());
    Some(shortened(blake3::hash(&header)))
}

/// Reads a scenario, system, compose or environment file. Built-in scenarios and pipes have no file to read again.
pub(crate) fn read_definition(path: &Path) -> Option<String> {
    let is_descriptor = path.starts_with("/dev/stdin") || path.starts_with("/dev/fd");
    if is_descriptor || !path.is_file() {
        return None;
    }
    fs::read_to_string(path).ok()
}

/// Hashes such a file without its secrets, so that the hash cannot be used to guess a password. The hash of a scenario also covers
/// the values that it reads from configuration files, and nothing else of those files.
pub(crate) fn of_definition(path: &Path) -> Option<String> {
    let text = read_definition(path)?;
    let complete = wrack_scenario::bring_in_files("", &text, |file, _| {
        let imported = Some(path.with_file_name("").join(file)).filter(|path| path.is_file());
        imported.and_then(|path| read_text(&path).ok()).ok_or_else(|| format!("cannot read {file}"))
    });
    Some(of_text(&wrack_scenario::without_secrets(
        &complete.map_or(text, |complete| complete.text),
    )))
}

pub(crate) fn of_definitions(paths: impl IntoIterator<Item = PathBuf>) -> Hashes {
    let entry = |path: PathBuf| {
        Some((from_working_folder(&path).display().to_string(), of_definition(&path)?))
    };
    paths.into_iter().filter_map(entry).collect()
}
