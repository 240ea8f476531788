//! `wrack keep`: saves the run of a result as a regression scenario.

use std::path::{Path, PathBuf};

use wrack_plain_text::text::counted;
use wrack_runner::Catalogue;
use wrack_search::regression::{self, Origin};
use wrack_search::shrink::write_down;

use super::reduction::Reduction;
use super::require_deterministic;
use super::rerun::Rerun;
use super::shrink::event;
use super::work::signal;
use crate::cli;
use crate::exit::{Exit, Failure};
use crate::output::{print, write_new_file};

/// Writes the run of a result as a scenario with explicit operations and faults.
pub fn keep(designs: &Catalogue, options: &cli::Regression) -> Result<Exit, Failure> {
    let rerun = Rerun::read(&options.result, designs, options.force, options.on)?;
    require_deterministic(rerun.design().engine)?;
    let designs = &rerun.designs;
    let Some(goal) = rerun.goal() else {
        anstream::eprintln!("{} has no anomaly: nothing was saved", options.result.display());
        return Ok(Exit::NotAsExpected);
    };
    let design = rerun.design();
    let catalogue = designs.names();
    let reduction = Reduction { method: write_down, runs_max: None, time_limit: None };
    let kept = match reduction.apply(&rerun, &goal)?.expect("there is no time limit") {
        Ok(kept) => kept,
        Err(why) => {
            anstream::eprintln!("{}", rerun.not_reproduced(&goal, &why)?);
            return Ok(Exit::NotAsExpected);
        }
    };
    let name = options.name.as_deref().unwrap_or_else(|| event(&rerun.scenario.name));
    let story = kept.story();
    let path = loop {
        let path = next_path(&options.out, name)?;
        let origin = Origin {
            scenario: &rerun.scenario,
            path: path.display().to_string(),
            goal: &goal,
            what: "A regression",
        };
        // In the meantime, another process may have created a file with this number.
        if write_new_file(&path, &regression::file(&story, design, &catalogue, &origin))? {
            break path;
        }
    };
    let operations = counted(kept.after.operations as u64, "operations");
    let faults = counted(kept.after.faults as u64, "faults");
    print(format!(
        "wrote {}: {operations}, {faults}\nrun it: {}\n",
        path.display(),
        story.command(path.display())
    ))?;
    signal::verify_none()?;
    Ok(Exit::AsExpected)
}

/// The path with the next free number in the folder: `<folder>/007-leader-isolated.toml`.
fn next_path(folder: &Path, name: &str) -> Result<PathBuf, Failure> {
    let failed = |error: std::io::Error| Failure::file(folder.display(), error);
    let mut next = 1;
    if folder.exists() {
        for entry in std::fs::read_dir(folder).map_err(failed)? {
            let file = entry.map_err(failed)?.file_name();
            let number = file.to_str().and_then(|file| file.split('-').next()?.parse::<u32>().ok());
            next = next.max(number.map_or(0, |number| number + 1));
        }
    }
    Ok(folder.join(format!("{next:03}-{name}.toml")))
}
