//! `wrack shrink`: reduces the run of a result to the smallest scenario that shows the same anomaly.

use std::path::Path;
use std::time::Duration;

use serde_json::json;
use wrack_history::shell;
use wrack_plain_text::text::counted;
use wrack_runner::Catalogue;
use wrack_runs::search::regression::{self, Origin};
use wrack_runs::search::shrink::{Goal, Shrunk, shrink as search};

use super::reduction::Reduction;
use super::rerun::Rerun;
use super::work::{TIME_LIMIT_IF_COSTLY, signal};
use super::{limit_jobs, require_deterministic};
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print};

/// The time limit if neither `--time-limit` nor `--max-runs` is given.
const TIME_LIMIT: Duration = Duration::from_secs(60);

/// Reduces the run, and writes the smallest scenario that was found.
pub fn shrink(designs: &Catalogue, options: &cli::Shrink) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let rerun = Rerun::read(&options.result, designs, options.force, options.on)?;
    require_deterministic(rerun.design().engine)?;
    let designs = &rerun.designs;
    let Some(goal) = rerun.goal() else {
        let result = options.result.display();
        return print_failure(options, &format!("{result} has no anomaly: nothing to shrink"));
    };
    let path = options.out.join(format!("{}-{}.toml", event(&rerun.scenario.name), goal.variant));
    output::verify_replaceable(&path, Kind::Scenario)?;
    let (design, catalogue) = (rerun.design(), designs.names());
    let default = if design.abilities.is_costly { TIME_LIMIT_IF_COSTLY } else { TIME_LIMIT };
    // With --max-runs alone, the output does not depend on the speed of the machine.
    let time_limit = options.time_limit.or(options.max_runs.is_none().then_some(default));
    let reduction = Reduction {
        method: search,
        runs_max: options.max_runs,
        time_limit,
        is_verbose: options.verbose,
    };
    let shrunk = match reduction.apply(&rerun, &goal)? {
        Some(Ok(shrunk)) => shrunk,
        Some(Err(why)) => return print_failure(options, &rerun.not_reproduced(&goal, &why)?),
        None => return print_failure(options, "time limit reached before the search could begin"),
    };
    let origin = Origin {
        scenario: &rerun.scenario,
        path: path.display().to_string(),
        goal: &goal,
        what: "The smallest known example",
        rate: None,
        copies_system: false,
    };
    let text = regression::file(&shrunk.story(), design, &catalogue, &origin);
    output::write_scenario(&path, &text)?;
    print(match options.format {
        Format::Json => format!("{:#}\n", as_json(&shrunk, &path)),
        Format::Human => human(&shrunk, &goal, &path),
    })?;
    signal::verify_none()?;
    Ok(Exit::AsExpected)
}

/// The last part of a scenario's name.
pub fn event(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

fn print_failure(options: &cli::Shrink, message: &str) -> Result<Exit, Failure> {
    errln!("{message}");
    if options.format == Format::Json {
        print(format!("{:#}\n", json!({ "operations": null, "faults": null, "scenario": null })))?;
    }
    Ok(Exit::NotAsExpected)
}

fn as_json(shrunk: &Shrunk, path: &Path) -> serde_json::Value {
    let (before, after) = (shrunk.before, shrunk.after);
    json!({
        "operations": { "before": before.operations, "after": after.operations },
        "faults": { "before": before.faults, "after": after.faults },
        "scenario": path,
    })
}

fn human(shrunk: &Shrunk, goal: &Goal, path: &Path) -> String {
    let (before, after) = (shrunk.before, shrunk.after);
    let line = |what: &str, before: &dyn std::fmt::Display, after: &dyn std::fmt::Display| {
        format!("  {what:<12}{before:>8} → {after}\n")
    };
    let time = wrack_history::duration::short;
    let end = match shrunk.finished {
        true => "nothing else can be removed",
        false if signal::has_arrived() => "the search was interrupted",
        false => "the search reached its limit",
    };
    let mut text = format!(
        "{} violated in {}: {}, {end}\n",
        wrack_plain_text::text::code_and_name(&goal.code),
        wrack_plain_text::summary::subject(&goal.variant),
        counted(shrunk.runs, "runs")
    );
    text += &line("operations", &before.operations, &after.operations);
    text += &line("faults", &before.faults, &after.faults);
    text += &line("clients", &before.clients, &after.clients);
    text += &line("nodes", &before.nodes, &after.nodes);
    text += &line("duration", &time(before.lasts_ns), &time(after.lasts_ns));
    text += &format!("\n{}\n\n", shrunk.story().tell());
    text + &format!(
        "wrote {}\nkeep it: {} keep {}\nrun it: {}\n",
        path.display(),
        shell::program(),
        shell::word(path.display()),
        shrunk.story().command(path.display())
    )
}
