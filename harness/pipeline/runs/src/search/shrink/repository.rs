//! The scenarios of the repository.

use std::path::{Path, PathBuf};

use wrack_runner::Catalogue;
use wrack_scenario::Scenario;

/// Every scenario, in order of their names.
pub fn scenarios(designs: &Catalogue) -> Vec<Scenario> {
    // The benchmarks include this file, and their crate lies at another depth.
    let folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let folder = folders.map(|above| above.join("scenarios")).find(|folder| folder.is_dir());
    let mut files = Vec::new();
    find(&folder.expect("the repository has scenarios"), &mut files);
    let read = |path: &PathBuf| {
        let text = std::fs::read_to_string(path).expect("a scenario can be read");
        let shown = path.display().to_string();
        let complete = wrack_scenario::bring_in_files(&shown, &text, |file, _| {
            std::fs::read_to_string(path.with_file_name(file)).map_err(|error| error.to_string())
        });
        wrack_scenario::read(&shown, &complete.expect("its files exist").text, &designs.names())
            .expect("a valid scenario")
    };
    files.iter().map(read).collect()
}

/// Every scenario file in the folder, without the playlists of game days.
fn find(folder: &Path, files: &mut Vec<PathBuf>) {
    let entries = std::fs::read_dir(folder).expect("the folder is there");
    let mut entries: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
    entries.sort();
    for path in entries {
        if path.is_dir() && !path.ends_with("gamedays") {
            find(&path, files);
        } else if path.extension().is_some_and(|extension| extension == "toml") {
            files.push(path);
        }
    }
}
