//! The sweep that an output folder already contains: whether a new sweep can continue it, and how it is removed.

use std::fs;
use std::path::{Component, Path, PathBuf};

use wrack_reports::Stylesheet;

use super::{PLAN, Plan, RUNS, read_plan};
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

/// The plan with the hashes of the earlier sweep that it continues.
///
/// Errors: the reason why the earlier results cannot be reused.
pub(super) fn continued(plan: &Plan, earlier: &Plan) -> Result<Plan, String> {
    for (now, then) in plan.groups.iter().zip(&earlier.groups) {
        if now.scenario == then.scenario && now.scenario_hash != then.scenario_hash {
            return Err(format!("the scenario {} changed after it ran", now.scenario));
        }
    }
    if !earlier.has_runs_of(plan) {
        return Err("it has other scenarios, seeds or options, or another version of Wrack".into());
    }
    let mut plan = plan.clone();
    plan.inherit_skipped(earlier);
    let Some((now, then)) = plan.provenance.as_mut().zip(earlier.provenance.as_ref()) else {
        return Err("it comes from an older Wrack, which did not record what it tested".into());
    };
    now.resume(then).map_err(|changed| format!("{changed} changed after it ran"))?;
    Ok(plan)
}

/// Removes the sweep in a folder, unless `resume` is set and this plan can continue it. Other files stay.
pub fn replace(folder: &Path, plan: &Plan, resume: bool) -> Result<(), Failure> {
    if !folder.join(PLAN).exists() {
        return Ok(());
    }
    output::lock_folder(folder)?;
    let earlier = read_plan(folder)?;
    if resume {
        let Err(reason) = continued(plan, &earlier) else { return Ok(()) };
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
