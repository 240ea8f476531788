//! Finds scenarios and game days by path or name, in files and in this program.
//!
//! `raft/leader-isolated` is a name. It stands for a file without its `.toml`, in the working folder or in the folder
//! `scenarios`; if there is no such file, for a built-in scenario. So an edited copy takes precedence over the built-in
//! scenario, and all names can be used in an empty folder.

use std::io::{Error, ErrorKind, Read, Result};
use std::path::{Component, Path, PathBuf};

use wrack_history::{Catalogue, ScenarioKind, shell, text};
use wrack_scenario::folder::{self, has_scenarios};
use wrack_scenario::{Diagnostics, Given, Opened, SEARCH, Scenario, nearest, search};

mod aliases;

// The built-in files.
include!(concat!(env!("OUT_DIR"), "/built-in.rs"));

/// The folders that are searched for a name, in this order.
const FOLDERS: [&str; 3] = ["", "scenarios", "scenarios/gamedays"];

/// The family of game days. Their names may omit it.
const GAMEDAYS: &str = "gamedays";

/// The place from which a text is read.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// A file, or a folder of files.
    File(PathBuf),
    /// A built-in file.
    BuiltIn { name: &'static str, text: &'static str },
    /// The general search of a design, or the reason why it has none.
    Search { path: PathBuf, text: std::result::Result<String, String> },
    /// The text from a pipe, which can be read only once, or the reason why it cannot be decoded.
    Piped(std::result::Result<String, String>),
}

/// The name of a pipe in results and messages.
const PIPE: &str = "stdin";

impl Source {
    /// The path or built-in name that results, messages and printed commands contain.
    pub fn path(&self) -> &Path {
        match self {
            Self::File(path) => path,
            Self::BuiltIn { name, .. } => Path::new(name),
            Self::Search { path, .. } => path,
            Self::Piped(_) => Path::new(PIPE),
        }
    }

    /// The file that this one names with a relative path. Beside a built-in scenario, that is another built-in scenario.
    pub fn beside(&self, file: &str) -> Self {
        let path = self.path().with_file_name("").join(file);
        let mut parts = Vec::new();
        for part in path.components() {
            match part {
                Component::ParentDir => _ = parts.pop(),
                part => parts.push(part.as_os_str().to_string_lossy()),
            }
        }
        let wanted = parts.join("/");
        let found = SCENARIOS.iter().find(|(name, _)| wanted.strip_suffix(".toml") == Some(name));
        match found.filter(|_| self.is_built_in()) {
            Some(&(name, text)) => Self::BuiltIn { name, text },
            None => Self::File(path),
        }
    }

    /// The file or folder that a scenario takes values from.
    ///
    /// Errors: its path and the reason.
    pub fn imported(&self) -> std::result::Result<Opened, String> {
        let path = self.path();
        let opened = match self {
            Self::File(_) if is_pipe(path) => Err(Error::other("not a regular file")),
            Self::File(_) if path.is_dir() => file_names(path).map(Opened::Folder),
            Self::File(_)
                if path.metadata().is_ok_and(|data| data.len() > IMPORT_MEBIBYTES_MAX << 20) =>
            {
                Err(Error::other(format!("the file is larger than {IMPORT_MEBIBYTES_MAX} MiB")))
            }
            Self::File(_) => read_text(path).map(Opened::Text),
            _ => self.text().map(Opened::Text),
        };
        opened.map_err(|error| format!("{}: {error}", path.display()))
    }

    pub fn is_built_in(&self) -> bool {
        matches!(self, Self::BuiltIn { .. })
    }

    /// Whether it is built in, or an unchanged copy, such as the file in a clone of Wrack.
    #[cfg(feature = "play")]
    pub fn has_built_in_text(&self) -> bool {
        self.text().is_ok_and(|own| SCENARIOS.iter().any(|(_, text)| *text == own))
    }

    /// Reads the scenario in `text`, which is this source's text with any imports and overrides.
    ///
    /// Errors: all mistakes in the text.
    pub fn read(
        &self,
        text: &str,
        catalogue: &Catalogue,
        given: Given<'_>,
    ) -> std::result::Result<Scenario, Diagnostics> {
        let path = self.path().display().to_string();
        let mut scenario = wrack_scenario::read_for(&path, text, catalogue, given)?;
        if matches!(self, Self::Search { .. }) {
            scenario.kind = ScenarioKind::Search;
        }
        Ok(scenario)
    }

    /// Reads the text.
    ///
    /// Errors: those of the system. If the file does not exist, the error suggests the nearest name.
    pub fn text(&self) -> Result<String> {
        match self {
            Self::File(path) => read_text(path).map_err(|error| with_suggestion(path, error)),
            Self::BuiltIn { text, .. } => Ok((*text).into()),
            Self::Piped(text) | Self::Search { text, .. } => {
                text.clone().map_err(|reason| Error::new(ErrorKind::InvalidData, reason))
            }
        }
    }
}

/// The largest file from which a scenario takes values.
const IMPORT_MEBIBYTES_MAX: u64 = 32;

/// The names of the files in a folder, sorted.
fn file_names(folder: &Path) -> Result<Vec<String>> {
    let paths =
        std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    let files = paths.iter().filter(|path| path.is_file());
    let mut names =
        Vec::from_iter(files.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned())));
    names.sort_unstable();
    Ok(names)
}

/// The path that stands for standard input.
pub const STANDARD_INPUT: &str = "-";

/// The text of a file, or of standard input for `-`: UTF-8 or UTF-16, with any line endings.
///
/// Errors: those of the system, and `InvalidData` with line and column if the content is not text.
pub fn read_text(path: &Path) -> Result<String> {
    let mut bytes = Vec::new();
    open(path)?.read_to_end(&mut bytes)?;
    text::decode(&bytes).map_err(|error| Error::new(ErrorKind::InvalidData, error))
}

/// A file, or standard input for `-`.
pub fn open(path: &Path) -> Result<Box<dyn std::io::BufRead>> {
    Ok(match path.to_str() {
        Some(STANDARD_INPUT) => Box::new(std::io::stdin().lock()),
        _ => Box::new(std::io::BufReader::new(std::fs::File::open(path)?)),
    })
}

/// Whether the path can be read only once: standard input, a pipe or a device.
pub fn is_pipe(path: &Path) -> bool {
    let is_pipe = |data: std::fs::Metadata| !data.is_file() && !data.is_dir();
    path == Path::new(STANDARD_INPUT) || path.metadata().is_ok_and(is_pipe)
}

/// Resolves a path or name to one file or folder, or to the built-in scenarios of that name or family.
///
/// If there is no match, returns the path unchanged, so that reading it reports the error.
pub fn find(word: &Path) -> Vec<Source> {
    if is_pipe(word) {
        return vec![Source::Piped(read_text(word).map_err(|error| error.to_string()))];
    }
    let built_in = built_in(word);
    // A folder `cache` without scenarios does not hide the built-in family `cache`.
    let is_match =
        |place: &PathBuf| place.exists() && (built_in.is_empty() || has_scenarios(place));
    match places(word).into_iter().find(is_match) {
        Some(place) => vec![Source::File(place)],
        None if built_in.is_empty() => vec![Source::File(word.into())],
        None => built_in,
    }
}

/// Like [`find`], and knows the [aliases] of general searches.
pub fn find_or_alias(word: &Path, catalogue: &Catalogue) -> Vec<Source> {
    let alias = aliases::find(word, catalogue).filter(|_| !exists(word));
    alias.map_or_else(|| find(word), |search| vec![search])
}

/// Like [`find_or_alias`], and a design without a scenario of its name stands for its [general search](search).
pub fn find_or_search(word: &Path, catalogue: &Catalogue) -> Vec<Source> {
    let found = find_or_alias(word, catalogue);
    let is_nothing = matches!(&found[..], [Source::File(path)] if !has_scenarios(path));
    let design = word.strip_prefix(SEARCH).unwrap_or(word).to_str();
    match design.filter(|_| is_nothing).and_then(|name| catalogue.design(name)) {
        Some(design) => vec![Source::Search {
            path: Path::new(SEARCH).join(design.name),
            text: search(design, catalogue),
        }],
        None => found,
    }
}

/// Resolves a path or name to a single scenario or game day.
///
/// Errors: the name stands for a family of several.
pub fn one(word: &Path) -> std::result::Result<Source, String> {
    single(word, find(word))
}

/// The only one of the sources that a path or name was resolved to.
///
/// Errors: there are several.
pub fn single(word: &Path, mut found: Vec<Source>) -> std::result::Result<Source, String> {
    match found.len() {
        1 => Ok(found.remove(0)),
        count => Err(format!(
            "{} is a family of {count} scenarios: name one, such as {}",
            word.display(),
            found[0].path().display()
        )),
    }
}

/// Whether there is a scenario with this path or name.
pub fn exists(word: &Path) -> bool {
    find(word).iter().all(|source| match source {
        Source::File(path) => path.exists() && has_scenarios(path),
        _ => true,
    })
}

/// Describes what a path or name was resolved to; `None` if that is the path itself or a pipe.
pub fn used(word: &Path, found: &[Source]) -> Option<String> {
    let word_shown = word.display();
    Some(match found {
        [Source::File(path)] if !built_in(word).is_empty() => {
            format!("{} instead of the built-in {word_shown}", path.display())
        }
        [Source::File(path)] if path == word => return None,
        [Source::File(path)] => path.display().to_string(),
        [Source::Piped(_)] => return None,
        [Source::Search { path, .. }] if path == word => return None,
        [Source::Search { path, .. }] => format!("the built-in search {}", path.display()),
        [one] => format!("the built-in {}", one.path().display()),
        all => format!("the {} built-in scenarios of {word_shown}", all.len()),
    })
}

/// Adds the nearest name to the error that a file does not exist.
fn with_suggestion(word: &Path, error: Error) -> Error {
    if error.kind() != ErrorKind::NotFound {
        return error;
    }
    let names = names();
    // Families have names, too, and game days can be named without their family.
    let short = names.iter().filter_map(|name| match name.split_once('/')? {
        (GAMEDAYS, day) => Some(day),
        (family, _) => Some(family),
    });
    let of_systems = OF_SYSTEMS.iter().map(|(name, _)| *name);
    let known: Vec<&str> =
        names.iter().map(String::as_str).chain(short).chain(of_systems).collect();
    let near = nearest(&name(word), &known).map(|near| format!("did you mean {near}? "));
    let near = near.unwrap_or_default();
    let message = "there is no such file or scenario";
    let list = shell::named("`wrack list scenarios` shows all");
    let message = format!("{message}: {near}{list}");
    Error::new(ErrorKind::NotFound, message)
}

/// The names of all scenarios and game days; empty if the folder `scenarios` cannot be read.
pub fn names() -> Vec<String> {
    all().unwrap_or_default().iter().map(|source| name(source.path())).collect()
}

/// The name that stands for a path: without `.toml` and without the folder `scenarios`.
fn name(path: &Path) -> String {
    let inside = path.strip_prefix(FOLDERS[1]).unwrap_or(path);
    inside.with_extension("").to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
}

/// All scenarios and game days: files in the folder `scenarios`, and built-in ones that none replaces.
pub fn all() -> Result<Vec<Source>> {
    let scenarios = Path::new(FOLDERS[1]);
    let files = if scenarios.is_dir() { folder::list(scenarios)?.files } else { Vec::new() };
    // File and folder are the name of a scenario, regardless of the path to that folder.
    let is_file = |name: &str| files.iter().any(|file| file.with_extension("").ends_with(name));
    let built_in = SCENARIOS.iter().filter(|(name, _)| !is_file(name)).map(source);
    Ok(built_in.chain(files.iter().cloned().map(Source::File)).collect())
}

/// The built-in scenario of this name, or all of this family. The name of a game day may omit its family.
pub fn built_in(word: &Path) -> Vec<Source> {
    let named = |wanted: &Path| -> Vec<Source> {
        let is_wanted = |name: &str| Path::new(name).starts_with(wanted);
        // Those of systems need different ones, so they are no family.
        let of_systems = OF_SYSTEMS.iter().filter(|(name, _)| wanted == Path::new(name));
        SCENARIOS.iter().filter(|(name, _)| is_wanted(name)).chain(of_systems).map(source).collect()
    };
    if !is_name(word) {
        return Vec::new();
    }
    let found = named(word);
    if found.is_empty() { named(&Path::new(GAMEDAYS).join(word)) } else { found }
}

fn source(&(name, text): &(&'static str, &'static str)) -> Source {
    Source::BuiltIn { name, text }
}

/// The paths that a path or name can stand for, in this order.
fn places(word: &Path) -> Vec<PathBuf> {
    if !is_name(word) {
        return vec![word.into()];
    }
    let mut file = word.to_owned().into_os_string();
    file.push(".toml");
    let words = [word.to_owned(), file.into()];
    FOLDERS
        .iter()
        .flat_map(|folder| words.iter().map(move |word| Path::new(folder).join(word)))
        .collect()
}

/// Whether this is a name rather than a path: `raft/leader-isolated`, not `./raft` or `raft/leader-isolated.toml`.
pub fn is_name(word: &Path) -> bool {
    let mut parts = word.components().peekable();
    let ends_in_toml = word.extension().is_some_and(|extension| extension == "toml");
    parts.peek().is_some()
        && parts.all(|part| matches!(part, Component::Normal(_)))
        && !ends_in_toml
}
