//! The sweep that an output folder already contains: whether a new sweep can continue it, and how it is removed.

use std::fs;
use std::path::{Component, Path, PathBuf};

use wrack_reports::Stylesheet;
use wrack_store::sweep::{PLAN, Plan, RUNS, read_plan};

use crate::exit::Failure;
use crate::output::{self, Kind};
use crate::results;

/// The files of a sweep. The plan is removed last, so that an interrupted removal can be repeated.
const FILES: [(&str, Kind); 8] = [
    (RUNS, Kind::SweepRuns),
    ("summary.json", Kind::Summary),
    ("report.html", Kind::Page),
    (Stylesheet::Sweep.file_name(), Kind::Stylesheet),
    ("figures.csv", Kind::Figures),
    ("findings.jsonl", Kind::SweepFindings),
    ("coverage.lcov", Kind::Coverage),
    (PLAN, Kind::SweepPlan),
];

/// Removes the sweep in a folder, unless `resume` is set and this plan can continue it. Other files stay.
pub fn replace(folder: &Path, plan: &Plan, resume: bool) -> Result<(), Failure> {
    if !folder.join(PLAN).exists() {
        return Ok(());
    }
    output::lock_folder(folder)?;
    let earlier = read_plan(folder)?;
    if resume {
        let Err(reason) = plan.continuing(&earlier) else { return Ok(()) };
        errln!("replacing the sweep in {}: {reason}", folder.display());
    }
    for group in &earlier.groups {
        let relative = Path::new(&group.scenario).join(&group.variant);
        if relative.components().all(|part| matches!(part, Component::Normal(_))) {
            entries(&folder.join(relative))
                .iter()
                .try_for_each(|result| results::remove_with_logs(result))?;
        }
    }
    for listing in entries(&folder.join("functions")) {
        output::remove(&listing, Kind::Functions)?;
    }
    FILES.iter().try_for_each(|(name, kind)| output::remove(&folder.join(name), *kind))
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
