//! Finds the scenario files below a folder, and notes what it passes over.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::fs::DirEntry;
use std::io::Result;
use std::path::{Path, PathBuf};

use wrack_history::sort::OrderBy;

/// The content of a folder, at any depth.
#[derive(Default)]
pub struct Listing {
    /// The TOML files, sorted by name.
    pub files: Vec<PathBuf>,
    /// What could be a scenario or contain one, and is not among the files.
    pub skipped: Vec<(PathBuf, Skipped)>,
}

/// Why a file or a folder is not read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Skipped {
    /// Its name starts with a dot.
    Hidden,
    /// Its extension is `.TOML` or the like.
    Extension,
    /// It is a link to a folder that is read under another name, or that contains the link.
    Repeated,
    /// It is a link whose target does not exist, and may be meant as a folder.
    BrokenLink,
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Hidden => "is hidden",
            Self::Extension => "does not end in `.toml`",
            Self::Repeated => {
                "leads back to a folder that contains it, or that is already included"
            }
            Self::BrokenLink => "is a link whose target does not exist",
        })
    }
}

/// Lists a folder. Links are followed, and each folder is read once, under its own name if the listing includes that.
pub fn list(folder: &Path) -> Result<Listing> {
    let mut listing = Listing::default();
    let mut visited = BTreeSet::new();
    let mut folders = VecDeque::from([folder.to_owned()]);
    let root = folder.canonicalize()?;
    while let Some(folder) = folders.pop_front() {
        let real = folder.canonicalize()?;
        let is_above_root = real != root && root.starts_with(&real);
        if is_above_root || !visited.insert(real) {
            listing.skipped.push((folder, Skipped::Repeated));
            continue;
        }
        let mut entries = std::fs::read_dir(&folder)?.collect::<Result<Vec<_>>>()?;
        entries.order_by(DirEntry::file_name);
        for entry in entries {
            let path = entry.path();
            let extension = path.extension().unwrap_or_default();
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                if path.exists() && has_scenarios(&path) {
                    listing.skipped.push((path, Skipped::Hidden));
                }
            } else if entry.file_type()?.is_dir() {
                folders.push_front(path);
            } else if path.is_dir() {
                folders.push_back(path);
            } else if extension == "toml" {
                listing.files.push(path);
            } else if extension.eq_ignore_ascii_case("toml") {
                listing.skipped.push((path, Skipped::Extension));
            } else if !path.exists() && !is_document(&path) {
                listing.skipped.push((path, Skipped::BrokenLink));
            }
        }
    }
    listing.files.order_by(PathBuf::clone);
    Ok(listing)
}

/// Whether this is a TOML file, or a folder that directly contains one. `Cargo.toml` does not count.
pub fn has_scenarios(place: &Path) -> bool {
    let is_one = |path: &Path| {
        path.extension().is_some_and(|extension| extension == "toml")
            && !path.ends_with("Cargo.toml")
    };
    match std::fs::read_dir(place) {
        Ok(entries) => entries.flatten().any(|entry| is_one(&entry.path())),
        Err(_) => is_one(place),
    }
}

/// Whether a name has an extension such as `.md`. The folder `v1.2` has none.
fn is_document(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default().as_encoded_bytes();
    extension.len() > 1 && extension.iter().all(u8::is_ascii_alphabetic)
}
