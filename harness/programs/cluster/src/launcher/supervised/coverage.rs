//! Between a run and the breakpoints of the supervisor: the functions that members entered, and the
//! failpoints `function:NAME`.

use std::collections::BTreeSet;

use wrack_history::SmolStr;
use wrack_history::fault::failpoints::FUNCTION;
use wrack_runner::coverage::FunctionCoverage;
use wrack_runner::{Record, RunRequest};
use wrack_scenario::Scenario;
use wrack_sim::driver::{Doubt, Refusal};
use wrack_virtual_time::{Measured, Report};

use super::layout::Layout;
use crate::launcher::system::SystemRecord;

/// The failpoints of a scenario that name functions.
pub(super) fn failpoints(scenario: &Scenario) -> Vec<SmolStr> {
    let points = scenario.faults.iter().filter_map(|entry| entry.fault.settings.choice("point"));
    BTreeSet::from_iter(points.filter(|point| point.starts_with(FUNCTION))).into_iter().collect()
}

/// Moves the entered functions to the record. Returns another record if that must take its place.
pub(super) fn take(
    request: &RunRequest<'_>,
    record: &mut Record,
    report: &mut Report,
    layout: &Layout,
) -> Option<SystemRecord> {
    let mut measured = std::mem::take(&mut report.measured);
    measured.iter_mut().for_each(|it| it.path = layout.recognisable(&it.path));
    // A program that verifies its own code finds the breakpoints.
    if matches!(record.doubts[..], [Doubt::Refused(Refusal::NotStarted(_)), ..])
        && measured.iter().any(|it| it.entered.is_ok())
    {
        for program in measured.iter_mut().filter(|program| program.entered.is_ok()) {
            program.entered = Err("the system did not start with breakpoints".into());
        }
        let mut without =
            super::execute(&RunRequest { functions: false, is_trial: false, ..*request });
        if !without.record.is_void() {
            without.record.samples.functions = entered_functions(measured);
        }
        return Some(without);
    }
    record.samples.functions = entered_functions(measured);
    let refusal = verify(request.scenario, report).err().filter(|_| !record.is_void())?;
    Some(Record::refused(&request.scenario.nodes, refusal).into())
}

fn entered_functions(programs: Vec<Measured>) -> FunctionCoverage {
    let mut functions = FunctionCoverage::default();
    for Measured { path, names, entered } in programs {
        match entered {
            Ok((id, is_entered)) => functions.add_program(id, path, names, is_entered),
            Err(reason) => functions.add_unmeasured(names, &reason),
        }
    }
    functions
}

/// Errors: a failpoint has meant no function of the run, or several.
pub(super) fn verify(scenario: &Scenario, report: &Report) -> Result<(), Refusal> {
    let message = |(point, why): &(SmolStr, String)| {
        format!(
            "{}{}: the failpoint {point:?} {why}",
            scenario.path,
            position(&scenario.source, point)
        )
    };
    let all = Vec::from_iter(report.unresolved.iter().map(message));
    if all.is_empty() { Ok(()) } else { Err(Refusal::Misnamed(all.join("\n"))) }
}

/// `:LINE:COLUMN` of a string in a file, or nothing.
fn position(source: &str, text: &str) -> String {
    let at = ['"', '\''].iter().find_map(|quote| source.find(&format!("{quote}{text}{quote}")));
    let lines = Vec::from_iter(at.into_iter().flat_map(|at| source[..=at].lines()));
    lines
        .last()
        .map(|last| format!(":{}:{}", lines.len(), last.chars().count()))
        .unwrap_or_default()
}
