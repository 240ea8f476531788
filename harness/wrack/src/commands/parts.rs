//! Finds the files that form one history, and opens them.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use wrack_importers::{Assumption, ImportError, Layout, Reading, Recorded};

use crate::cli;
use crate::exit::Failure;
use crate::source::{STANDARD_INPUT, is_pipe};

/// Prefixes of the files that each client writes, plain or compressed.
const PART: &str = "operations.json";
const WATCHES: &str = "watch.json";
/// Names of the history in the folder of a Jepsen run, the most complete file first.
const OF_JEPSEN: [&str; 5] =
    ["history.edn", "history.edn.gz", "history.json", "history.txt", "jepsen.log"];
/// The results of Jepsen's checkers, in the same folder as the history.
const RESULTS: &str = "results.edn";
/// The largest file that is checked at the same time as others.
const SMALL_BYTES_MAX: u64 = 1 << 17;
/// The most bytes of a pipe that are kept for a second reading.
const COPY_BYTES_MAX: usize = 32 << 20;

/// One history: a single file, or several files that are parts of it.
#[derive(Clone, Default)]
pub struct Source {
    /// The name in output and errors.
    pub name: String,
    /// The words of the command line that name it.
    pub paths: Vec<PathBuf>,
    files: Vec<PathBuf>,
    /// The other files and folders in the folder that was named.
    others: Vec<PathBuf>,
    has_parts: bool,
    /// The content of the single file, if it has been read already.
    text: Option<Arc<Vec<u8>>>,
    /// What was read from the single file, if that is a pipe.
    copy: Arc<Mutex<Vec<u8>>>,
}

/// Copies what it reads, until the copy exceeds [`COPY_BYTES_MAX`].
struct Copying<'a>(Box<dyn BufRead>, &'a Mutex<Vec<u8>>);

impl Read for Copying<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        let length = self.0.read(to)?;
        let mut copy = self.1.lock().expect("copying does not panic");
        if copy.len() <= COPY_BYTES_MAX {
            copy.extend_from_slice(&to[..length]);
        }
        Ok(length)
    }
}

/// The histories at these paths. Each file is one history, and so is each folder of a Jepsen run.
/// In any other folder, each `operations.json` and `watch.json` at any depth is a part of one history. `joined`
/// makes all paths parts of one history.
///
/// Errors: a folder without a history; a file or folder that cannot be read.
pub fn sources(paths: &[PathBuf], joined: bool) -> Result<Vec<Source>, Failure> {
    let mut sources = paths.iter().map(|path| source(path)).collect::<Result<Vec<_>, _>>()?;
    if joined && sources.len() > 1 {
        sources.sort_by(|one, other| one.name.cmp(&other.name));
        let name = format!("{} and {} more", sources[0].name, sources.len() - 1);
        let others = sources.iter().flat_map(|source| source.others.clone()).collect();
        let paths = sources.iter().flat_map(|source| source.paths.clone()).collect();
        let files = sources.into_iter().flat_map(|source| source.files).collect();
        sources = vec![Source { name, paths, files, others, has_parts: true, ..Source::default() }];
    }
    Ok(sources)
}

fn source(path: &Path) -> Result<Source, Failure> {
    let (name, paths) = (path.display().to_string(), vec![path.to_owned()]);
    if !path.is_dir() {
        let files = vec![path.to_owned()];
        return Ok(Source { name, paths, files, ..Source::default() });
    }
    let inside = |file: PathBuf| file.strip_prefix(path).map_or(file.clone(), Path::to_owned);
    if let Some(file) = of_jepsen(path) {
        let others =
            entries(path)?.into_iter().filter(|other| *other != file).map(inside).collect();
        let name = file.display().to_string();
        return Ok(Source { name, paths, files: vec![file], others, ..Source::default() });
    }
    let (mut files, mut others) = (Vec::new(), Vec::new());
    find(path, &mut files, &mut others, &mut BTreeSet::new())?;
    if !files.is_empty() {
        let others = others.into_iter().map(inside).collect();
        return Ok(Source { name, paths, files, others, has_parts: true, ..Source::default() });
    }
    Err(Failure::input(match runs(path).as_slice() {
        [] => format!(
            "{name}: this folder contains no history: name a file, or a folder with a history.edn or with \
             files called {PART}"
        ),
        [one, ..] => format!(
            "{name}: this folder contains several runs, and each is a history: name one, such as {}",
            one.display()
        ),
    }))
}

/// The history file in the folder of a Jepsen run.
fn of_jepsen(folder: &Path) -> Option<PathBuf> {
    OF_JEPSEN.iter().map(|name| folder.join(name)).find(|file| file.is_file())
}

/// The folders of Jepsen runs below a store. A store has a folder per test, with one per run.
fn runs(folder: &Path) -> Vec<PathBuf> {
    let inside = |folder: &Path| {
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
        let mut folders: Vec<_> =
            entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
        folders.sort();
        folders
    };
    let folders =
        inside(folder).into_iter().flat_map(|test| [vec![test.clone()], inside(&test)].concat());
    folders.filter(|folder| of_jepsen(folder).is_some()).collect()
}

/// The files and folders in a folder, sorted by name.
fn entries(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let failed = |error: std::io::Error| Failure::file(folder.display(), error);
    let entries = std::fs::read_dir(folder).map_err(failed)?;
    let entries = entries.map(|entry| entry.map(|entry| entry.path()));
    let mut paths = entries.collect::<Result<Vec<_>, _>>().map_err(failed)?;
    paths.sort();
    Ok(paths)
}

/// Finds all parts and all other files below a folder, sorted by name. A folder that links lead to again is read once.
fn find(
    folder: &Path,
    files: &mut Vec<PathBuf>,
    others: &mut Vec<PathBuf>,
    visited: &mut BTreeSet<PathBuf>,
) -> Result<(), Failure> {
    if !visited
        .insert(folder.canonicalize().map_err(|error| Failure::file(folder.display(), error))?)
    {
        return Ok(());
    }
    for path in entries(folder)? {
        if path.is_dir() {
            find(&path, files, others, visited)?;
        } else if path.file_name().is_some_and(|name| {
            [PART, WATCHES].iter().any(|part| name.to_string_lossy().starts_with(part))
        }) {
            files.push(path);
        } else {
            others.push(path);
        }
    }
    Ok(())
}

fn open(path: &Path) -> Result<(String, Box<dyn BufRead>), Failure> {
    let name = path.display().to_string();
    if path == Path::new(STANDARD_INPUT) {
        return Ok((name, Box::new(std::io::stdin().lock())));
    }
    let file = File::open(path).map_err(|error| Failure::file(path.display(), error))?;
    Ok((name, Box::new(BufReader::new(file))))
}

/// Converts an import error into a failure of the command.
pub fn failure(error: ImportError) -> Failure {
    match error {
        ImportError::Malformed { .. } => Failure::input(error.to_string()),
        ImportError::Io { path, error } => Failure::file(path, error),
    }
}

/// Parses `--field` and `--time-unit`.
fn layout(options: &cli::Layout) -> Result<Layout, String> {
    let layout = options.fields.iter().try_fold(Layout::default(), |all, one| all.field(one))?;
    options.time_unit.iter().try_fold(layout, |layout, unit| layout.time_unit(unit))
}

impl Source {
    /// The history in a file whose content has been read already.
    pub fn of_text(path: &Path, text: Vec<u8>) -> Self {
        let (name, files) = (path.display().to_string(), vec![path.to_owned()]);
        Self { name, paths: files.clone(), files, text: Some(Arc::new(text)), ..Self::default() }
    }

    /// Reads the events as recorded. `reading` does not need to name a model.
    pub fn read(&self, reading: &Reading<'_>, options: &cli::Layout) -> Result<Recorded, Failure> {
        let layout = &layout(options).map_err(Failure::usage)?;
        if let Some(text) = &self.text {
            return Recorded::of_file_as(&self.name, &text[..], reading, layout).map_err(failure);
        }
        let parts = self.files.iter().map(|path| open(path));
        let mut parts = parts.collect::<Result<Vec<_>, _>>()?;
        let recorded = match (self.has_parts, parts.pop()) {
            (false, Some((name, file))) if is_pipe(&self.files[0]) => {
                let file = BufReader::new(Copying(file, &self.copy));
                Recorded::of_file_as(&name, file, reading, layout)
            }
            (false, Some((name, file))) => Recorded::of_file_as(&name, file, reading, layout),
            (_, last) => {
                Recorded::of_parts_as(&self.name, parts.into_iter().chain(last), reading, layout)
            }
        };
        recorded.map_err(failure)
    }

    /// A source from which the history can be read again; `None` if it came from a pipe and was not copied.
    pub fn again(&self) -> Option<Self> {
        if self.text.is_some() || !self.files.iter().any(|path| is_pipe(path)) {
            return Some(self.clone());
        }
        let copy = self.copy.lock().expect("copying does not panic");
        let is_whole = (1..=COPY_BYTES_MAX).contains(&copy.len());
        is_whole.then(|| Self::of_text(&self.files[0], copy.clone()))
    }

    /// Whether the history is a single small file.
    pub fn is_small(&self) -> bool {
        let is_small = |file: std::fs::Metadata| file.is_file() && file.len() <= SMALL_BYTES_MAX;
        matches!(&self.files[..], [path] if path.metadata().is_ok_and(is_small))
    }

    /// Names the files of the folder that are not read.
    pub fn unused(&self, uses_results: bool) -> Option<Assumption> {
        let others = self.others.iter().filter(|path| !(uses_results && path.ends_with(RESULTS)));
        wrack_importers::unused(&others.map(|path| path.display().to_string()).collect::<Vec<_>>())
    }

    /// The text of the `results.edn` next to a history of Jepsen.
    pub fn results(&self) -> Option<String> {
        let is_of_jepsen = |file: &&PathBuf| OF_JEPSEN.iter().any(|name| file.ends_with(name));
        let results = self.files.first().filter(is_of_jepsen)?.with_file_name(RESULTS);
        Some(String::from_utf8_lossy(&std::fs::read(results).ok()?).into_owned())
    }
}
