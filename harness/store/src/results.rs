//! Finds and reads the folder of one run.

use std::path::{Path, PathBuf};

use wrack_history::run::RESULT_FORMAT;
use wrack_history::{Picture, Run, codec};
use wrack_plain_text::text;

use crate::file::{read_text, verify_format};
use crate::{Error, stored};

/// The folder of a run's result, relative to the output folder.
pub fn folder_of(run: &Run) -> PathBuf {
    Path::new(&run.scenario).join(&run.variant).join(run.whole_seed().file_name())
}

/// Reads `picture.json`, the data that the report draws in addition to the history; empty if there is no such file.
fn picture(path: &Path) -> Result<Picture, Error> {
    if !path.exists() {
        return Ok(Picture::default());
    }
    stored::read_picture(&read_text(path)?).map_err(|error| Error::json(path, "picture", &error))
}

/// The folder of a result. The path may name the folder or its `result.json`.
pub fn folder_at(path: &Path) -> &Path {
    match path.file_name() {
        Some(name) if name == "result.json" => path.parent().unwrap_or(Path::new("")),
        _ => path,
    }
}

/// Reads a result with its history.
pub fn read(path: &Path) -> Result<Run, Error> {
    let folder = folder_at(path);
    let path = folder.join("result.json");
    if folder.is_dir() && !path.exists() {
        return Err(no_result(folder));
    }
    let text = read_text(&path)?;
    let mut run =
        stored::read_result(&text).map_err(|error| Error::json(&path, "result", &error))?;
    verify_format(&path, run.format, RESULT_FORMAT)?;
    let path = folder.join("history.jsonl");
    let file = std::fs::File::open(&path).map_err(|error| Error::file(&path, error))?;
    let recorded = codec::read(std::io::BufReader::new(file));
    let recorded =
        recorded.map_err(|error| Error::Invalid(format!("{}: {error}", path.display())))?;
    if !recorded.finished {
        let message = format!("{}: the history is incomplete: its end is missing", path.display());
        return Err(Error::Invalid(message));
    }
    run.history = recorded.history;
    run.picture = picture(&folder.join("picture.json"))?;
    Ok(run)
}

/// The error for a folder that is not a result, such as a sweep's folder. It lists the results inside.
fn no_result(folder: &Path) -> Error {
    const LISTED_MAX: usize = 5;
    // Family, scenario, variant and seed.
    let all = results_in(folder, 4).into_iter().map(|path| path.display().to_string());
    let advice = match text::first_few(all, LISTED_MAX).join("\n  ") {
        none if none.is_empty() => "`run` stores results, and `sweep` those of its findings".into(),
        some => format!("name one of the results in it:\n  {some}"),
    };
    Error::file(folder, format!("this is not the folder of one run, with a result.json: {advice}"))
}

fn results_in(folder: &Path, depth: u32) -> Vec<PathBuf> {
    if folder.join("result.json").is_file() {
        return vec![folder.to_owned()];
    }
    let Some(depth) = depth.checked_sub(1) else { return Vec::new() };
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut all = Vec::from_iter(entries.flat_map(|entry| results_in(&entry.path(), depth)));
    all.sort();
    all
}
