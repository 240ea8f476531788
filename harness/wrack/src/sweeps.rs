//! Writes the files of a sweep, and prints its result. `wrack_store::sweep` describes and reads them.

mod coverage;
mod earlier;
mod summary;
mod view;

use std::fs::{File, OpenOptions};
use std::io::{BufWriter, Seek, Write};
use std::path::{Path, PathBuf};

#[cfg(feature = "systems")]
use wrack_cluster::launcher::supervised::take_inputs;
use wrack_history::shell;
use wrack_runs::tally::{RunRecord, Tally};
use wrack_store::sweep::provenance::Recorder;
use wrack_store::sweep::{PLAN, Plan, Progress, RUNS, SeedOrder, read_plan, records};

use crate::exit::Failure;
use crate::output::{self, Kind};
use crate::results;
pub use coverage::keep_listings;
pub use earlier::replace;
pub use summary::{finish, write_report};
pub use view::View;

/// A build without support for real programs supervises none.
#[cfg(not(feature = "systems"))]
fn take_inputs(_system: &wrack_scenario::System) -> wrack_store::sweep::provenance::Inputs {
    Default::default()
}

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
            plan = plan.continuing(&read_plan(folder)?).map_err(|reason| {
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
        let complete = records::read(&path, plan, |record, _| {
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
            let has_new_files = self.recorder.record(provenance, take_inputs).map_err(|changed| {
                Failure::input(format!(
                    "{changed} changed while the sweep was running: start it again with --replace"
                ))
            })?;
            if has_new_files {
                output::write_json(&self.folder.join(PLAN), Kind::SweepPlan, &self.plan)?;
            }
        }
        self.runs += 1;
        self.failing(|to| writeln!(to, "{}", records::line(record)))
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
