//! Finds the files of a system from its commands.
//!
//! Maelstrom programs without timers run unsupervised, so Wrack cannot see what they import. It takes all source files
//! around their scripts instead. That includes too much rather than too little.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

use wrack_scenario::System;

/// The extensions of code that is loaded at run time.
const SOURCES: &str = "bash bb beam cjs class clj cljc dll erl ex exs go hs jar java jl js kts lua mjs ml php pl pm py \
                       rb rkt scala scm sh so sql ts wasm";
/// The extensions of configuration files. They count only if a command or a script names them.
const CONFIGURATIONS: &str = "cfg conf edn ini json properties toml yaml yml";
/// A larger file is not searched for the paths of other files.
const SCRIPT_SIZE_MAX: u64 = 256 << 10;
/// The search for sources lists no further folder after this many entries.
const ENTRIES_MAX: usize = 20_000;

pub fn is_source(path: &Path) -> bool {
    has_extension(path, SOURCES)
}

fn has_extension(path: &Path, extensions: &str) -> bool {
    path.extension().is_some_and(|own| extensions.split(' ').any(|extension| own == extension))
}

pub fn is_executable(path: &Path) -> bool {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    }
    #[cfg(not(unix))]
    path.is_file()
}

fn is_code(path: &Path) -> bool {
    is_executable(path) || path.is_file() && is_source(path)
}

/// The programs and scripts that the commands of members name. `here` is the absolute folder of the system.
pub(crate) fn entry_points(system: &System, here: &Path) -> BTreeSet<PathBuf> {
    let mut paths = named_paths(system, here);
    paths.retain(|path| is_code(path));
    paths
}

/// Everything else that an unsupervised program is likely to load, and the name of its interpreter.
pub(crate) fn likely_imports(system: &System, here: &Path) -> BTreeSet<PathBuf> {
    let mut named = named_paths(system, here);
    for script in entry_points(system, here) {
        named.extend(paths_around_script(&script));
    }
    let first_word = system.kind_of(0).command.split_whitespace().next();
    let interpreter = first_word.filter(|word| !word.contains('/'));
    let mut files = BTreeSet::from_iter(interpreter.map(PathBuf::from));
    for path in named {
        if path.is_dir() {
            files.extend(sources_below(path));
        } else if is_code(&path) || has_extension(&path, CONFIGURATIONS) {
            files.insert(path);
        }
    }
    files
}

/// The existing files and folders that the commands and variables of members name.
fn named_paths(system: &System, here: &Path) -> BTreeSet<PathBuf> {
    let mut paths = BTreeSet::new();
    for kind in system.kinds.iter().filter(|kind| kind.container.is_none()) {
        let variables = kind.environment.iter().filter(|(name, _)| *name != "PATH");
        for text in variables.map(|(_, value)| value).chain([&kind.command]) {
            let text = text.replace("{here}", ".");
            paths.extend(words(&text).map(|word| here.join(word)));
        }
    }
    paths.retain(|path| path.exists() && path.parent().is_some());
    paths
}

/// The folder of a script, and the relative paths in its text, such as `../lib` or `$DIR/target/release/node`.
fn paths_around_script(script: &Path) -> Vec<PathBuf> {
    let Some(folder) = script.parent() else { return Vec::new() };
    let is_small = script.metadata().is_ok_and(|file| file.len() <= SCRIPT_SIZE_MAX);
    let text = if is_small { fs::read_to_string(script).ok() } else { None };
    if text.is_none() && !is_source(script) {
        return Vec::new();
    }
    let mut paths = vec![folder.to_owned()];
    for word in BTreeSet::from_iter(words(&text.unwrap_or_default())) {
        let relative = match word.split_once('/') {
            Some((first, rest)) if first.is_empty() || first.starts_with('$') => rest,
            _ => word,
        };
        if relative.contains(char::is_alphanumeric) && !relative.starts_with('/') {
            paths.push(folder.join(relative));
        }
    }
    paths
}

/// The parts of a text that could be paths. A quoted path can contain spaces.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let plain = text.split(|letter: char| letter.is_whitespace() || "\"'=:;,()*".contains(letter));
    plain.chain(text.split(['"', '\''])).filter(|word| !word.is_empty())
}

/// The source files below a folder, the nearest first. Hidden folders are skipped.
pub(crate) fn sources_below(root: PathBuf) -> Vec<PathBuf> {
    let mut sources = Vec::new();
    let mut folders = VecDeque::from([root]);
    let mut entries = 0;
    while entries < ENTRIES_MAX
        && let Some(folder) = folders.pop_front()
    {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            entries += 1;
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                continue;
            }
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push_back(entry.path());
            } else if is_source(&entry.path()) {
                sources.push(entry.path());
            }
        }
    }
    sources
}
