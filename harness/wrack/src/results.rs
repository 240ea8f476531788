//! Results on disk, and the JSON that `wrack run` prints and writes to `summary.json`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;
use wrack_compat::stored;
use wrack_history::alert::Alert;
use wrack_history::history::Counts;
use wrack_history::run::{RESULT_FORMAT, Slo};
use wrack_history::{Anomaly, Picture, Run, Seed, SmolStr, Verdict, codec};
use wrack_plain_text::{summary, text};
use wrack_search::group::GroupSummary;

use crate::exit::Failure;
use crate::output::write_file;

/// The content of `summary.json`.
#[derive(Default, Serialize)]
pub struct Summary {
    pub runs: Vec<RunSummary>,
    pub groups: Vec<GroupSummary>,
}

#[derive(Serialize)]
pub struct RunSummary {
    scenario: String,
    variant: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    set: Vec<String>,
    seed: Seed,
    engine: String,
    verdict: Verdict,
    as_expected: bool,
    anomalies: Vec<Anomaly>,
    faults: Vec<FaultSummary>,
    slos: Vec<Slo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    alerts: Vec<Alert>,
    operations: Counts,
    examined: BTreeMap<SmolStr, BTreeMap<SmolStr, u64>>,
    doubts: Vec<String>,
    trace_hash: String,
    history: Option<String>,
    report: Option<String>,
}

#[derive(Serialize)]
struct FaultSummary {
    kind: SmolStr,
    effect: u64,
}

impl RunSummary {
    /// Summarises a run. `folder` is the folder of its result relative to the summary, if the result was stored.
    pub fn new(run: &Run, folder: Option<&Path>) -> Self {
        let file = |name: &str| folder.map(|folder| folder.join(name).display().to_string());
        let faults = run.faults.iter();
        Self {
            scenario: run.scenario.clone(),
            variant: run.variant.clone(),
            set: run.overrides.clone(),
            seed: run.whole_seed(),
            engine: run.engine.clone(),
            verdict: run.verdict,
            as_expected: run.as_expected,
            anomalies: summary::anomalies(run).into_iter().cloned().collect(),
            faults: faults
                .map(|f| FaultSummary { kind: f.kind.clone(), effect: f.effect })
                .collect(),
            slos: run.slos.clone(),
            alerts: run.alerts.clone(),
            operations: run.counts,
            examined: run.judgements.iter().map(|j| (j.code.clone(), j.examined.clone())).collect(),
            doubts: run.doubts.clone(),
            trace_hash: run.trace_hash.clone(),
            history: file("history.jsonl"),
            report: file("report.html"),
        }
    }
}

/// Names the anomalies that the scenario does not list, and what to add if they follow from the expected one.
pub fn not_listed(group: &GroupSummary) -> String {
    let in_seeds = |(code, seeds): (&SmolStr, &u64)| {
        (code.to_string(), format!(" in {}", text::counted(*seeds, "seeds")))
    };
    let foreign: Vec<_> = group.foreign.iter().map(in_seeds).collect();
    let lines = summary::not_listed(&foreign, &group.variant, &group.expected, group.found > 0);
    lines.iter().map(|line| format!("  {line}\n")).collect()
}

/// The folder of a run's result, relative to the output folder.
pub fn folder_of(run: &Run) -> PathBuf {
    Path::new(&run.scenario).join(&run.variant).join(run.whole_seed().file_name())
}

/// Writes a result: `result.json`, `history.jsonl`, `report.html`, and `picture.json` if there is one.
pub fn write(run: &mut Run, folder: &Path) -> Result<(), Failure> {
    let picture = folder.join("picture.json");
    if !run.picture.is_empty() {
        write_file(&picture, |to| to.write_all(stored::picture_json(&run.picture).as_bytes()))?;
    } else if picture.exists() {
        std::fs::remove_file(&picture).map_err(|error| Failure::file(picture.display(), error))?;
    }
    write_file(&folder.join("history.jsonl"), |to| codec::write(&run.history, to))?;
    let html = wrack_reports::html(run);
    write_file(&folder.join("report.html"), |to| to.write_all(html.as_bytes()))?;
    let json = stored::result_json(run);
    write_file(&folder.join("result.json"), |to| to.write_all(json.as_bytes()))
}

/// Removes the files of [`write()`], and the folder if that leaves it empty.
pub fn remove(folder: &Path) -> Result<(), Failure> {
    let files = ["result.json", "history.jsonl", "report.html", "picture.json"]
        .map(|name| folder.join(name));
    for file in files.iter().filter(|file| file.exists()) {
        std::fs::remove_file(file).map_err(|error| Failure::file(file.display(), error))?;
    }
    let _ = std::fs::remove_dir(folder);
    Ok(())
}

/// Removes the result of this seed from an output folder, if it is that of another run.
pub fn remove_outdated(run: &Run, out: &Path) -> Result<(), Failure> {
    let folder = out.join(folder_of(run));
    let Ok(text) = std::fs::read_to_string(folder.join("result.json")) else { return Ok(()) };
    match stored::read_result(&text) {
        Ok(old) if old.trace_hash != run.trace_hash || old.verdict != run.verdict => {
            remove(&folder)
        }
        _ => Ok(()),
    }
}

/// Writes a JSON document.
pub fn write_json(path: &Path, content: &impl Serialize) -> Result<(), Failure> {
    write_file(path, |to| {
        serde_json::to_writer_pretty(&mut *to, content)?;
        to.write_all(b"\n")
    })
}

/// Reads `picture.json`, the data that the report draws in addition to the history; empty if there is no such file.
fn picture(path: &Path) -> Result<Picture, Failure> {
    if !path.exists() {
        return Ok(Picture::default());
    }
    let text = crate::output::read_text(path)?;
    stored::read_picture(&text).map_err(|error| {
        let place = format!("{}:{}:{}", path.display(), error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the picture: {error}"))
    })
}

/// The folder of a result. The path may also be that of the `result.json` in it.
pub fn folder_at(path: &Path) -> &Path {
    match path.file_name() {
        Some(name) if name == "result.json" => path.parent().unwrap_or(Path::new("")),
        _ => path,
    }
}

/// Reads a result with its history.
pub fn read(path: &Path) -> Result<Run, Failure> {
    let folder = folder_at(path);
    let path = folder.join("result.json");
    if folder.is_dir() && !path.exists() {
        return Err(no_result(folder));
    }
    let text = crate::output::read_text(&path)?;
    let mut run = stored::read_result(&text).map_err(|error| {
        let place = format!("{}:{}:{}", path.display(), error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the result: {error}"))
    })?;
    if run.format != RESULT_FORMAT {
        let message =
            format!("format {} is unknown: this version reads format {RESULT_FORMAT}", run.format);
        return Err(Failure::input(format!("{}: {message}", path.display())));
    }
    let path = folder.join("history.jsonl");
    let file = std::fs::File::open(&path).map_err(|e| Failure::file(path.display(), e))?;
    let recorded = codec::read(std::io::BufReader::new(file));
    let recorded =
        recorded.map_err(|error| Failure::input(format!("{}: {error}", path.display())))?;
    if !recorded.finished {
        let message = format!("{}: the history is incomplete: its end is missing", path.display());
        return Err(Failure::input(message));
    }
    run.history = recorded.history;
    run.picture = picture(&folder.join("picture.json"))?;
    Ok(run)
}

/// The error for a folder such as that of a sweep, with the results that it contains.
fn no_result(folder: &Path) -> Failure {
    const LISTED_MAX: usize = 5;
    // Family, scenario, variant and seed.
    let all = results_in(folder, 4).into_iter().map(|path| path.display().to_string());
    let advice = match text::first_few(all, LISTED_MAX).join("\n  ") {
        none if none.is_empty() => "`run` stores results, and `sweep` those of its findings".into(),
        some => format!("name one of the results in it:\n  {some}"),
    };
    Failure::file(
        folder.display(),
        format!("this is not the folder of one run, with a result.json: {advice}"),
    )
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
