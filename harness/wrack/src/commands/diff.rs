//! `wrack diff`: compares two results.

use std::path::Path;

use wrack_explain::difference::{differences, first_event};
use wrack_history::{Run, Trace};
use wrack_runner::Catalogue;

use super::replay::in_full;
use super::rerun;
use crate::exit::{Exit, Failure};
use crate::output::print;
use crate::results;

/// Compares two results, and repeats both runs to find the first event that differs.
pub fn diff(designs: &Catalogue, a: &Path, b: &Path) -> Result<Exit, Failure> {
    let (one, other) = (results::read(a)?, results::read(b)?);
    let mut lines = differences(&one, &other);
    if lines.is_empty() {
        print("the same run\n")?;
        return Ok(Exit::AsExpected);
    }
    match (trace(designs, &one)?, trace(designs, &other)?) {
        (Some(own), Some(theirs)) => match first_event(&own, &theirs, &one.nodes) {
            Some(event) => lines.extend(event),
            None => lines.push("both runs were repeated, and all their events are equal".into()),
        },
        _ => lines.push(
            "no events were compared: this version of Wrack cannot repeat at least one of the runs"
                .into(),
        ),
    }
    print(format!("{} | {}\n{}\n", a.display(), b.display(), lines.join("\n")))?;
    Ok(Exit::NotAsExpected)
}

/// Repeats the run of a result and returns its trace; `None` if that would give another run, or start processes.
fn trace(designs: &Catalogue, result: &Run) -> Result<Option<Trace>, Failure> {
    if !result.system_source.is_empty() || rerun::revision_change(result).is_some() {
        return Ok(None);
    }
    let scenario = rerun::scenario_of(result, &result.scenario_source, designs)?;
    if scenario.system().is_some() {
        return Ok(None);
    }
    let run = in_full(designs, &scenario, rerun::variant(&scenario, &result.variant)?, result.seed);
    Ok(run.trace.filter(|_| run.trace_hash == result.trace_hash))
}
