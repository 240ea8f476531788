//! `wrack report`: writes the HTML report of a stored result or sweep.

use std::path::Path;

use wrack_reports::Stylesheet;
use wrack_store::sweep::{PLAN, Stored};

use super::work::with_progress;
use crate::exit::{Exit, Failure};
use crate::memory;
use crate::output;
use crate::results;
use crate::sweeps;

/// Reads a result or a sweep, and writes its report. With `baseline`, the report compares both.
pub fn report(folder: &Path, baseline: Option<&Path>, out: Option<&Path>) -> Result<Exit, Failure> {
    memory::guard("report")?;
    let path = out.map_or_else(|| results::folder_at(folder).join("report.html"), Path::to_owned);
    if let Some(other) = baseline.filter(|other| other.exists() && folder.exists())
        && is_sweep(other) != is_sweep(folder)
    {
        let (sweep, other) = if is_sweep(folder) { (folder, other) } else { (other, folder) };
        return Err(Failure::input(format!(
            "{} is a sweep, and {} is not: compare two sweeps, or two results",
            sweep.display(),
            other.display()
        )));
    }
    if is_sweep(folder) {
        let baseline = baseline.map(Stored::read).transpose()?;
        sweeps::write_report(&Stored::read(folder)?, baseline.as_ref(), &path)?;
    } else {
        with_progress("writing the report", || write_result(folder, baseline, &path))?;
    }
    output::announce(&path).map(|()| Exit::AsExpected)
}

fn is_sweep(folder: &Path) -> bool {
    folder.join(PLAN).is_file()
}

fn write_result(folder: &Path, baseline: Option<&Path>, path: &Path) -> Result<(), Failure> {
    let run = results::read(folder)?;
    let html = match baseline.map(results::read).transpose()? {
        Some(baseline) => wrack_reports::html_against(&run, &baseline),
        None => wrack_reports::html(&run),
    };
    output::write_report(path, results::folder_at(folder), &html, Stylesheet::Run)
}
