//! Reads the logs that the programs of a run have written.

use std::fs;
use std::path::Path;

/// The names and texts of the files in a folder.
pub fn read_logs(folder: &Path) -> Vec<(String, String)> {
    let read = |file: fs::DirEntry| {
        let text = String::from_utf8_lossy(&fs::read(file.path()).ok()?).into_owned();
        Some((file.file_name().into_string().ok()?, text))
    };
    fs::read_dir(folder).into_iter().flatten().flatten().filter_map(read).collect()
}
