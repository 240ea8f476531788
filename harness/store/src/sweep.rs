//! Sweeps on disk: `sweep.json` contains the plan, `runs.jsonl` one line per run, and `summary.json` and `figures.csv` the
//! results. The first run of each finding is stored in full.

mod changes;
pub mod findings;
mod plan;
pub mod provenance;
pub mod records;
pub mod report;
mod shards;
mod system;
mod union;

use std::path::{Path, PathBuf};

use wrack_runs::tally::Tally;

use crate::Error;
use crate::file::{read_text, verify_format};
pub use changes::changes;
pub use plan::{Options, Plan, Progress, SeedOrder};
pub use system::SweptSystem;
pub use union::Union;

/// The file name of the plan.
pub const PLAN: &str = "sweep.json";
/// The file name of the records.
pub const RUNS: &str = "runs.jsonl";

/// A sweep as its folder has it.
pub struct Stored {
    /// The folder from which it was read.
    pub folder: PathBuf,
    /// What it was meant to run.
    pub plan: Plan,
    /// The runs of each group of the plan.
    pub tallies: Vec<Tally>,
}

impl Stored {
    /// Reads the plan, and sums up the records.
    pub fn read(folder: &Path) -> Result<Self, Error> {
        let mut plan = read_plan(folder)?;
        let mut tallies = plan.tallies();
        let read = records::read(&folder.join(RUNS), &plan, |record, _| {
            tallies[record.group as usize].add(&record);
            Ok(())
        })?;
        plan.verify_finished(folder, read.runs);
        plan.absent(&mut tallies);
        Ok(Self { folder: folder.to_owned(), plan, tallies })
    }
}

pub fn read_plan(folder: &Path) -> Result<Plan, Error> {
    let path = folder.join(PLAN);
    let text = read_text(&path)?;
    let plan: Plan =
        serde_json::from_str(&text).map_err(|error| Error::json(&path, "sweep", &error))?;
    verify_format(&path, plan.format, plan::FORMAT)?;
    if !plan.grid.iter().all(|grid| grid.has_points(plan.groups.len())) {
        return Err(Error::Invalid(format!(
            "{}: the grid does not fit the groups",
            path.display()
        )));
    }
    Ok(plan)
}
