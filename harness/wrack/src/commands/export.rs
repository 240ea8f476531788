//! `wrack export`: converts a result to the format of another tool.

use std::io::{IsTerminal, stdout};
use std::path::Path;

use wrack_history::Run;
use wrack_runner::Catalogue;
use wrack_store::sweep::{PLAN, Stored};

use super::replay::in_full;
use super::rerun::Rerun;
use super::work::with_progress;
use crate::cli::{self, ExportKind, OnAgain};
use crate::exit::{Exit, Failure};
use crate::memory;
use crate::output::{self, Kind, print_with};
use crate::results;

/// Reads a result, and writes it in the selected format.
pub fn export(designs: &Catalogue, options: &cli::Export) -> Result<Exit, Failure> {
    if options.kind == ExportKind::Perfetto && options.out.is_none() && stdout().is_terminal() {
        return Err(Failure::usage("a trace for Perfetto is binary: add --out run.pftrace"));
    }
    memory::guard("export")?;
    if options.kind == ExportKind::Markdown {
        return markdown(options);
    }
    let mut run = with_progress("reading the result", || results::read(&options.result))?;
    if matches!(options.kind, ExportKind::Otlp | ExportKind::Perfetto) {
        run = with_trace(run, &options.result, designs);
    }
    let bytes = with_progress("exporting", || match options.kind {
        ExportKind::Markdown => unreachable!("it has files of its own"),
        ExportKind::Openmetrics => Ok(wrack_reports::openmetrics(&run).into_bytes()),
        ExportKind::Otlp => Ok(wrack_reports::otlp(&run).into_bytes()),
        ExportKind::Grafana => Ok(wrack_reports::grafana(&run).into_bytes()),
        ExportKind::Openslo => openslo(&run, designs).map(String::into_bytes),
        ExportKind::Csv => Ok(wrack_reports::csv(&run)),
        ExportKind::Perfetto => Ok(wrack_reports::perfetto(&run)),
    })?;
    match &options.out {
        Some(path) => output::write(path, Kind::Export, bytes)?,
        None => print_with(|to| to.write_all(&bytes))?,
    }
    Ok(Exit::AsExpected)
}

fn markdown(options: &cli::Export) -> Result<Exit, Failure> {
    let Some(path) = &options.out else {
        return Err(Failure::usage("the charts are files beside the page: add --out summary.md"));
    };
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let page = if options.result.join(PLAN).is_file() {
        let Stored { plan, tallies, .. } = Stored::read(&options.result)?;
        let grid = plan.grid.ok_or_else(|| {
            Failure::input(format!(
                "{} is a sweep, but no comparison: export one of its results",
                options.result.display()
            ))
        })?;
        wrack_reports::comparison_markdown(&grid.compare(&tallies), &stem)
    } else {
        wrack_reports::markdown(&results::read(&options.result)?, &stem)
    };
    output::write_illustrated(path, Kind::Export, &page).map(|()| Exit::AsExpected)
}

#[cfg(not(feature = "openslo"))]
fn openslo(_: &Run, _: &Catalogue) -> Result<String, Failure> {
    let why = wrack_history::built_without!("openslo");
    Err(Failure::usage(format!("export openslo: {why}")))
}

#[cfg(feature = "openslo")]
fn openslo(run: &Run, designs: &Catalogue) -> Result<String, Failure> {
    if run.scenario_source.is_empty() {
        let message = "the result contains no scenario, and therefore no objectives";
        return Err(Failure::input(message));
    }
    let scenario = super::rerun::scenario_of(run, &run.scenario_source, designs)?;
    if scenario.slos.is_empty() {
        let message = format!("{} declares no objective: add an [[slo]]", scenario.path);
        return Err(Failure::input(message));
    }
    Ok(wrack_reports::openslo(run, &scenario.slos))
}

/// Adds the messages to a run. Results do not contain all of them, so the run is repeated. If that fails, a warning is printed.
fn with_trace(run: Run, folder: &Path, designs: &Catalogue) -> Run {
    let repeat = || {
        let rerun =
            Rerun::of(run.clone(), folder, designs, false, OnAgain { engine: None }).ok()?;
        Some(in_full(&rerun.designs, &rerun.scenario, rerun.variant().ok()?, run.seed))
    };
    let why = match (!run.not_deterministic).then(repeat) {
        None => "the run does not repeat".into(),
        Some(Some(again)) if again.trace_hash == run.trace_hash => {
            return Run { trace: again.trace, ..run };
        }
        // A run that was stopped, as at the limit of its memory, is not judged.
        Some(Some(again)) if again.judgements.is_empty() && !again.doubts.is_empty() => {
            again.doubts.join("; ")
        }
        Some(_) => "this version of Wrack cannot repeat the run".into(),
    };
    errln!("the output lacks messages: {why}");
    run
}
