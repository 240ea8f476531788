//! The files in the folder of a history that are not part of it.

use std::path::{Path, PathBuf};

use wrack_history::Value;
use wrack_importers::Assumption;

/// Largest number of names in the sentence; the value has all.
const NAMED_MAX: usize = 10;

/// Names all that is below `folder` and not `read`. A folder without a file that is read is named
/// as a whole.
pub fn below(folder: &Path, read: &[PathBuf]) -> Option<Assumption> {
    let paths = unread(folder, read);
    let name = |path: &PathBuf| path.strip_prefix(folder).unwrap_or(path).display().to_string();
    let names: Vec<String> = paths.iter().map(name).collect();
    let mut words = format!("not read: {}", names[..names.len().min(NAMED_MAX)].join(", "));
    if names.len() > NAMED_MAX {
        words += &format!(" and {} more", names.len() - NAMED_MAX);
    }
    let value = Value::list(names.iter().map(|name| name.as_str().into()));
    (!names.is_empty()).then_some(Assumption { name: "files", value, words })
}

fn unread(folder: &Path, read: &[PathBuf]) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    let inside = |path: PathBuf| match read.iter().any(|file| file.starts_with(&path)) {
        true => unread(&path, read),
        false => vec![path],
    };
    paths.into_iter().flat_map(inside).collect()
}
