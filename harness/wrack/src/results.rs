//! Results on disk, and the JSON that `wrack run` prints and writes to `summary.json`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;
use wrack_history::account::Account;
use wrack_history::action::outcome::ActionOutcome;
use wrack_history::alert::Alert;
use wrack_history::call_graph::CallError;
use wrack_history::derived_timer::DerivedTimer;
use wrack_history::history::Counts;
use wrack_history::run::{RESULT_FORMAT, Slo};
use wrack_history::service_map::{MappedCall, ServiceMap};
use wrack_history::{Anomaly, Picture, Run, Seed, SmolStr, Verdict, codec};
use wrack_plain_text::headline::{self, Headline};
use wrack_plain_text::{summary, text};
use wrack_reports::Stylesheet;
use wrack_runs::group::GroupSummary;
use wrack_store::stored;

use crate::exit::Failure;
use crate::output::{self, Kind};

/// The content of `summary.json`.
#[derive(Default, Serialize)]
pub struct Summary {
    pub runs: Vec<RunSummary>,
    pub groups: Vec<GroupSummary>,
}

#[derive(Serialize)]
pub struct RunSummary {
    pub scenario: String,
    pub variant: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    set: Vec<String>,
    pub seed: Seed,
    engine: String,
    verdict: Verdict,
    pub as_expected: bool,
    account: Account,
    anomalies: Vec<Anomaly>,
    faults: Vec<FaultSummary>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    actions: Vec<ActionOutcome>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    derived_timers: Vec<DerivedTimer>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    calls: Vec<CallSummary>,
    slos: Vec<Slo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    alerts: Vec<Alert>,
    operations: Counts,
    examined: BTreeMap<SmolStr, BTreeMap<SmolStr, u64>>,
    doubts: Vec<String>,
    trace_hash: String,
    history: Option<String>,
    pub report: Option<String>,
    // Only the index page shows the remaining fields.
    #[serde(skip)]
    pub title: String,
    #[serde(skip)]
    pub headline: Headline,
    /// What went wrong; empty if the run is as expected.
    #[serde(skip)]
    pub statement: String,
    #[serde(skip)]
    pub replay: String,
}

#[derive(Serialize)]
struct FaultSummary {
    kind: SmolStr,
    effect: u64,
}

/// The calls of one part of an architecture to another, during the whole load.
#[derive(Serialize)]
struct CallSummary {
    /// `None` for users.
    from: Option<SmolStr>,
    to: Vec<SmolStr>,
    calls: u64,
    abandoned: u64,
    per_second: f64,
    attempts: u64,
    failed: u64,
    main_error: Option<CallError>,
    p50_ns: Option<u64>,
    p99_ns: Option<u64>,
}

impl CallSummary {
    fn all(map: &ServiceMap) -> Vec<Self> {
        let name = |part: &usize| map.parts[*part].summary.name.clone();
        let summary = |MappedCall { from, to, total, .. }: &MappedCall| Self {
            from: from.as_ref().map(name),
            to: to.iter().map(name).collect(),
            calls: total.calls,
            abandoned: total.abandoned,
            per_second: total.rate(map.length_ns()),
            attempts: total.attempts,
            failed: total.failed,
            main_error: total.main_error,
            p50_ns: total.p50_p99_ns.map(|[p50_ns, _]| p50_ns),
            p99_ns: total.p50_p99_ns.map(|[_, p99_ns]| p99_ns),
        };
        map.calls.iter().map(summary).collect()
    }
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
            account: run.account.clone(),
            anomalies: summary::anomalies(run).into_iter().cloned().collect(),
            faults: faults
                .map(|f| FaultSummary { kind: f.kind.clone(), effect: f.effect })
                .collect(),
            actions: run.actions.clone(),
            derived_timers: run.derived_timers.clone(),
            calls: run.service_map.as_deref().map(CallSummary::all).unwrap_or_default(),
            slos: run.slos.clone(),
            alerts: run.alerts.clone(),
            operations: run.counts,
            examined: run.judgements.iter().map(|j| (j.code.clone(), j.examined.clone())).collect(),
            doubts: run.doubts.clone(),
            trace_hash: run.trace_hash.clone(),
            history: file("history.jsonl"),
            report: file("report.html"),
            title: run.title.clone(),
            headline: Headline::of(run),
            statement: if run.as_expected {
                String::new()
            } else {
                headline::line(run, "the expected failure did not occur")
            },
            replay: run.replay.clone(),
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

/// Reads `picture.json`, the data that the report draws in addition to the history; empty if there is no such file.
fn picture(path: &Path) -> Result<Picture, Failure> {
    if !path.exists() {
        return Ok(Picture::default());
    }
    let text = output::read_text(path)?;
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
    let text = output::read_text(&path)?;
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
