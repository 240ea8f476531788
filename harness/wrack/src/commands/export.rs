//! `wrack export`: converts a result to the format of another tool.

use wrack_history::Run;
use wrack_runner::engines;
use wrack_scenario::Scenario;

use super::replay::in_full;
use super::{rerun, with_engine};
use crate::Catalogue;
use crate::cli::{self, ExportKind};
use crate::exit::{Exit, Failure};
use crate::output::{print_with, write_file};
use crate::results;

/// Reads a result, and writes it in the selected format.
pub fn export(designs: &Catalogue, options: &cli::Export) -> Result<Exit, Failure> {
    let run = results::read(&options.result)?;
    let bytes = match options.kind {
        ExportKind::Openmetrics => wrack_reports::openmetrics(&run).into_bytes(),
        ExportKind::Otlp => wrack_reports::otlp(&with_trace(run, designs)).into_bytes(),
        ExportKind::Grafana => wrack_reports::grafana(&run).into_bytes(),
        ExportKind::Openslo => openslo(&run, designs)?.into_bytes(),
        ExportKind::Csv => wrack_reports::csv(&run),
    };
    match &options.out {
        Some(path) => write_file(path, |to| to.write_all(&bytes))?,
        None => print_with(|to| to.write_all(&bytes))?,
    }
    Ok(Exit::AsExpected)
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
    let scenario = scenario_of(run, designs)?;
    if scenario.slos.is_empty() {
        let message = format!("{} declares no objective: add an [[slo]]", scenario.path);
        return Err(Failure::input(message));
    }
    Ok(wrack_reports::openslo(run, &scenario.slos))
}

/// The copy of the scenario in the result.
fn scenario_of(run: &Run, designs: &Catalogue) -> Result<Scenario, Failure> {
    rerun::scenario_of(run, &run.scenario_source, designs)
}

/// Adds the messages to a run. Results do not contain them, so the run is repeated. If this version of Wrack cannot
/// repeat it, the messages are omitted, and a warning is printed.
fn with_trace(run: Run, designs: &Catalogue) -> Run {
    let repeat = || {
        let designs = with_engine(designs, engines::find(&run.engine)?).ok()?;
        let scenario = scenario_of(&run, &designs).ok()?;
        let variant = rerun::variant(&scenario, &run.variant).ok()?;
        Some(in_full(&designs, &scenario, variant, run.seed))
    };
    let repeated = match run.scenario_source.is_empty() {
        true => None,
        false => repeat().filter(|repeated| repeated.trace_hash == run.trace_hash),
    };
    match repeated {
        Some(repeated) => Run { trace: repeated.trace, ..run },
        None => {
            let why = "this version of Wrack cannot repeat the run";
            anstream::eprintln!("the output contains no messages: {why}");
            run
        }
    }
}
