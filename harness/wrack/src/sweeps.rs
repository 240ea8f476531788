//! Sweeps on disk: `sweep.json` contains the plan, `runs.jsonl` one line per run, and `summary.json` and `figures.csv` the
//! results. The first run of each finding is stored in full.

mod changes;
mod coverage;
mod earlier;
pub mod findings;
mod plan;
mod provenance;
mod shards;
mod summary;
pub mod system;
mod union;
mod view;

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, BufWriter, Seek, Write};
use std::path::{Path, PathBuf};

use wrack_history::shell;

use wrack_runs::tally::{RunRecord, Tally};

use crate::exit::Failure;
use crate::output::{self, Kind, read_text};
use crate::results;
pub use coverage::keep_listings;
pub use earlier::replace;
use plan::{FORMAT, Progress};
pub use plan::{Plan, SeedOrder};
use provenance::Recorder;
pub use provenance::{verify_current, warn_if_outdated};
pub use summary::{finish, write_report};
pub use union::Union;
pub use view::View;

/// The file name of the plan.
pub const PLAN: &str = "sweep.json";
const RUNS: &str = "runs.jsonl";

/// The file of completed runs. Each run is appended when it ends.
pub struct Log {
    folder: PathBuf,
    to: BufWriter<File>,
    plan: Plan,
    recorder: Recorder,
    /// The number of lines in the file.
    runs: u64,
}

impl Log {
    /// Starts a sweep in the folder, or with `resume` continues the sweep in it.
    ///
    /// Errors: the folder contains a sweep, and `resume` is not set, or that sweep has tested something else.
    pub fn open(folder: &Path, plan: &Plan, resume: bool) -> Result<Self, Failure> {
        let path = folder.join(PLAN);
        let shown = folder.display();
        let mut plan = plan.clone();
        if path.exists() {
            if !resume {
                return Err(Failure::usage(format!(
                    "{shown} already contains a sweep: continue it with `{} sweep --resume` if it was interrupted, or else \
                     delete this folder or choose another --out",
                    shell::program()
                )));
            }
            plan = earlier::continued(&plan, &read_plan(folder)?).map_err(|reason| {
                Failure::usage(format!(
                    "cannot resume the sweep in {shown}: {reason}; add --replace to start over, or choose another --out"
                ))
            })?;
        }
        plan.progress = Some(Progress::Started);
        output::write_json(&path, Kind::SweepPlan, &plan)?;
        let path = folder.join(RUNS);
        let failed = |error: std::io::Error| Failure::file(path.display(), error);
        let mut options = OpenOptions::new();
        let file = options.create(true).read(true).append(true).open(&path).map_err(failed)?;
        Ok(Self {
            folder: folder.to_owned(),
            to: BufWriter::new(file),
            plan,
            recorder: Recorder::default(),
            runs: 0,
        })
    }

    /// The plan, including what it has inherited from the sweep that it resumes.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Adds the stored runs to the tallies and orders. If a killed process left an incomplete last line, it is removed.
    pub fn resume(
        &mut self,
        plan: &Plan,
        tallies: &mut [Tally],
        orders: &mut [SeedOrder],
    ) -> Result<(), Failure> {
        let path = self.folder.join(RUNS);
        let complete = read_records(&path, plan, |record, _| {
            let group = record.group as usize;
            if orders[group].restore(&record) {
                tallies[group].add(&record);
            }
            Ok(())
        })?;
        let failed = |error: std::io::Error| Failure::file(path.display(), error);
        // Windows cannot truncate a file through a handle that appends.
        let file = File::options().write(true).open(&path).map_err(failed)?;
        file.set_len(complete.bytes).map_err(failed)?;
        self.runs = complete.runs;
        self.to.get_mut().seek(std::io::SeekFrom::End(0)).map_err(failed)?;
        Ok(())
    }

    /// Stores a run, after the hashes of the files that it has read.
    ///
    /// Errors: one of these files has changed since an earlier run.
    pub fn add(&mut self, record: &RunRecord) -> Result<(), Failure> {
        if let Some(provenance) = &mut self.plan.provenance {
            let has_new_files = self.recorder.record(provenance).map_err(|changed| {
                Failure::input(format!(
                    "{changed} changed while the sweep was running: start it again with --replace"
                ))
            })?;
            if has_new_files {
                output::write_json(&self.folder.join(PLAN), Kind::SweepPlan, &self.plan)?;
            }
        }
        self.runs += 1;
        self.failing(|to| writeln!(to, "{}", record.to_json()))
    }

    /// Records in the plan that the sweep has reached its end.
    pub fn finish(&mut self) -> Result<(), Failure> {
        self.flush()?;
        self.plan.progress = Some(Progress::Finished { runs: self.runs });
        output::write_json(&self.folder.join(PLAN), Kind::SweepPlan, &self.plan)
    }

    /// Writes all added runs to the file. Fails if the file was deleted, because further runs would be lost.
    pub fn flush(&mut self) -> Result<(), Failure> {
        let path = self.folder.join(RUNS);
        self.failing(|to| to.flush().and_then(|()| path.metadata().map(drop)))
    }

    fn failing(
        &mut self,
        write: impl FnOnce(&mut BufWriter<File>) -> std::io::Result<()>,
    ) -> Result<(), Failure> {
        write(&mut self.to).map_err(|error| Failure::file(self.folder.join(RUNS).display(), error))
    }
}

/// A sweep as its folder has it.
pub struct Stored {
    folder: PathBuf,
    plan: Plan,
    pub tallies: Vec<Tally>,
}

impl Stored {
    pub fn read(folder: &Path) -> Result<Self, Failure> {
        let mut plan = read_plan(folder)?;
        let mut tallies = plan.tallies();
        let read = read_records(&folder.join(RUNS), &plan, |record, _| {
            tallies[record.group as usize].add(&record);
            Ok(())
        })?;
        plan.verify_finished(folder, read.runs);
        plan.absent(&mut tallies);
        Ok(Self { folder: folder.to_owned(), plan, tallies })
    }
}

pub fn read_plan(folder: &Path) -> Result<Plan, Failure> {
    let path = folder.join(PLAN);
    let text = read_text(&path)?;
    let plan: Plan = serde_json::from_str(&text).map_err(|error| {
        let place = format!("{}:{}:{}", path.display(), error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the sweep: {error}"))
    })?;
    match plan.format {
        FORMAT if plan.grid.iter().all(|grid| grid.has_points(plan.groups.len())) => Ok(plan),
        FORMAT => {
            Err(Failure::input(format!("{}: the grid does not fit the groups", path.display())))
        }
        other => Err(Failure::input(format!(
            "{}: format {other} is unknown: this version reads format {FORMAT}",
            path.display()
        ))),
    }
}

/// The complete lines of `runs.jsonl`.
struct CompleteLines {
    runs: u64,
    bytes: u64,
}

/// Reads all complete lines.
fn read_records(
    path: &Path,
    plan: &Plan,
    mut take: impl FnMut(RunRecord, &str) -> Result<(), Failure>,
) -> Result<CompleteLines, Failure> {
    let failed = |error: std::io::Error| Failure::file(path.display(), error);
    let mut lines = BufReader::new(File::open(path).map_err(failed)?);
    let (mut line, mut number, mut complete) = (String::new(), 0, 0);
    loop {
        line.clear();
        lines.read_line(&mut line).map_err(failed)?;
        if !line.ends_with('\n') {
            return Ok(CompleteLines { runs: number, bytes: complete });
        }
        number += 1;
        complete += line.len() as u64;
        let bad = |column: usize, what: String| {
            Failure::input(format!("{}:{number}:{column}: {what}", path.display()))
        };
        let record =
            RunRecord::from_json(&line).map_err(|error| bad(error.column(), error.to_string()))?;
        if record.group as usize >= plan.groups.len() {
            return Err(bad(1, format!("the plan has no group {}", record.group)));
        }
        take(record, &line)?;
    }
}

/// Copies a fully stored run from the first folder that contains it.
pub fn copy_example(folders: &[PathBuf], example: &str, out: &Path) -> Result<(), Failure> {
    let Some(from) = folders.iter().map(|folder| folder.join(example)).find(|from| from.is_dir())
    else {
        errln!("{example} was not copied: none of these folders contains it");
        return Ok(());
    };
    let to = out.join(example);
    results::verify_replaceable(&to)?;
    copy_folder(&from, &to).map_err(|error| Failure::file(to.display(), error))
}

fn copy_folder(from: &Path, to: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        match entry.file_type()?.is_dir() {
            true => copy_folder(&entry.path(), &copy)?,
            false => drop(std::fs::copy(entry.path(), copy)?),
        }
    }
    Ok(())
}
