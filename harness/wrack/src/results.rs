//! Writes and removes the folders of results.

use std::path::Path;

use wrack_history::{Run, SmolStr, codec};
use wrack_plain_text::{summary, text};
use wrack_reports::Stylesheet;
use wrack_runs::group::GroupSummary;
pub use wrack_store::results::{folder_at, folder_of, read};
use wrack_store::stored;

use crate::exit::Failure;
use crate::output::{self, Kind};

/// Names the anomalies that the scenario does not list, and what to add if they follow from the expected one.
pub fn not_listed(group: &GroupSummary) -> String {
    let in_seeds = |(code, seeds): (&SmolStr, &u64)| {
        (code.to_string(), format!(" in {}", text::counted(*seeds, "seeds")))
    };
    let foreign: Vec<_> = group.foreign.iter().map(in_seeds).collect();
    let lines = summary::not_listed(&foreign, &group.variant, &group.expected, group.found > 0);
    lines.iter().map(|line| format!("  {line}\n")).collect()
}

/// The files of a result.
const FILES: [(&str, Kind); 5] = [
    ("result.json", Kind::Result),
    ("history.jsonl", Kind::History),
    ("report.html", Kind::Page),
    (Stylesheet::Run.file_name(), Kind::Stylesheet),
    ("picture.json", Kind::Picture),
];

/// Fails if writing a result to this folder would overwrite a user's file.
pub fn verify_replaceable(folder: &Path) -> Result<(), Failure> {
    FILES.iter().try_for_each(|(name, kind)| output::verify_replaceable(&folder.join(name), *kind))
}

/// Writes a result: `result.json`, `history.jsonl`, `report.html` with its stylesheet, and `picture.json` if there is one.
pub fn write(run: &mut Run, folder: &Path) -> Result<(), Failure> {
    verify_replaceable(folder)?;
    let picture = folder.join("picture.json");
    if run.picture.is_empty() {
        output::remove(&picture, Kind::Picture)?;
    } else {
        output::write(&picture, Kind::Picture, stored::picture_json(&run.picture))?;
    }
    output::write_with(&folder.join("history.jsonl"), Kind::History, |to| {
        codec::write(&run.history, to)
    })?;
    output::write_page(&folder.join("report.html"), &wrack_reports::html(run), Stylesheet::Run)?;
    output::write(&folder.join("result.json"), Kind::Result, stored::result_json(run))
}

/// Removes the files of [`write()`], and the folder if that leaves it empty.
pub fn remove(folder: &Path) -> Result<(), Failure> {
    for (name, kind) in FILES {
        output::remove(&folder.join(name), kind)?;
    }
    let _ = std::fs::remove_dir(folder);
    Ok(())
}

/// Whether a folder contains a result.
pub fn is_stored(folder: &Path) -> bool {
    let result = folder.join("result.json");
    result.is_file() && output::verify_replaceable(&result, Kind::Result).is_ok()
}

/// Removes a result with the logs of its members. A folder without a result is left alone.
pub fn remove_with_logs(folder: &Path) -> Result<(), Failure> {
    if !is_stored(folder) {
        return Ok(());
    }
    remove_logs(folder)?;
    remove(folder)
}

/// Removes the logs of the members from the folder of a result.
pub fn remove_logs(folder: &Path) -> Result<(), Failure> {
    let logs = folder.join("members");
    if logs.is_dir() {
        std::fs::remove_dir_all(&logs).map_err(|error| Failure::file(logs.display(), error))?;
    }
    Ok(())
}

/// Removes the result of this seed from an output folder, if it is that of another run.
pub fn remove_outdated(run: &Run, out: &Path) -> Result<(), Failure> {
    let folder = out.join(folder_of(run));
    let Ok(text) = std::fs::read_to_string(folder.join("result.json")) else { return Ok(()) };
    match stored::read_result(&text) {
        Ok(old)
            if old.trace_hash != run.trace_hash
                || old.verdict != run.verdict
                || old.as_expected != run.as_expected =>
        {
            output::index::remove_if_linked(out, &folder_of(run).join("report.html"))?;
            remove(&folder)
        }
        _ => Ok(()),
    }
}
