//! `wrack keep`: saves the run of a result as a regression scenario.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use wrack_history::shell;
use wrack_plain_text::text::counted;
use wrack_runner::{Case, Catalogue};
use wrack_runs::search::regression::{self, Origin};
use wrack_runs::search::shrink::{Goal, Shrunk, write_down};
use wrack_scenario::regression::Rate;
use wrack_scenario::{Override, Scenario};

use super::reduction::Reduction;
use super::rerun::{self, Rerun};
use super::shrink::event;
use super::system::{again, started};
use super::work::{self, Queue, SharedCase, Terms, Work, signal, unless_interrupted};
use super::{files, require_deterministic, with_engine};
use crate::cli;
use crate::exit::{Exit, Failure};
use crate::output::{print, write_new_file};

/// Writes the run of a result as a scenario with explicit operations and faults.
pub fn keep(designs: &Catalogue, options: &cli::Regression) -> Result<Exit, Failure> {
    super::limit_jobs(options.jobs)?;
    let rerun = match options.result.extension().is_some_and(|it| it == "toml") {
        true => run_file(designs, options)?,
        false => Rerun::read(&options.result, designs, options.force, options.on)?,
    };
    require_deterministic(rerun.design().engine)?;
    let Some(goal) = rerun.goal() else {
        errln!("{} has no anomaly: nothing was saved", options.result.display());
        return Ok(Exit::NotAsExpected);
    };
    let reduction = Reduction {
        method: write_down,
        runs_max: None,
        time_limit: None,
        is_verbose: options.verbose,
    };
    match reduction.apply(&rerun, &goal)?.expect("there is no time limit") {
        Ok(kept) => save(&rerun, &goal, &kept, options)?,
        Err(why) => {
            errln!("{}", rerun.not_reproduced(&goal, &why)?);
            return Ok(Exit::NotAsExpected);
        }
    }
    signal::verify_none()?;
    Ok(Exit::AsExpected)
}

/// Runs a scenario file with its seed, or the variation of it that shows its bug.
fn run_file(designs: &Catalogue, options: &cli::Regression) -> Result<Rerun, Failure> {
    let engine = options.on.engine.unwrap_or(&wrack_runner::engines::SIM);
    let scenario =
        files::scenarios(std::slice::from_ref(&options.result), &designs.names())?.remove(0);
    let (placed, mut scenario) = again(&with_engine(designs, engine)?, scenario, None)?;
    files::renew_within(std::slice::from_mut(&mut scenario), &placed, options.max_runs);
    let broken = scenario.variants.iter().find(|variant| variant.anomaly.is_some());
    let variant = broken.unwrap_or(&scenario.variants[0]);
    let case = Case { scenario: &scenario, design: placed.of(&scenario), variant };
    let seed = scenario.seed.unwrap_or(0);
    let run = started(work::wait_for(SharedCase::of(case).task(move |case| case.tried(seed)))?)?;
    Rerun::of(run, &options.result, designs, false, options.on)
}

fn save(
    rerun: &Rerun,
    goal: &Goal,
    kept: &Shrunk,
    options: &cli::Regression,
) -> Result<(), Failure> {
    let (scenario, story, catalogue) = (&rerun.scenario, kept.story(), rerun.designs.names());
    let text = |path: &Path, rate, copies_system| {
        let path = path.display().to_string();
        let origin = Origin { scenario, path, goal, what: "A regression", rate, copies_system };
        regression::file(&story, rerun.design(), &catalogue, &origin)
    };
    // Variations must be those of the file, which knows less than the scenario of the result.
    let draft = "regression.toml";
    let written = rerun::read_scenario(draft, &text(draft.as_ref(), None, true), &rerun.designs)?;
    let (designs, written) = again(&rerun.designs, written, None)?;
    let variant = rerun::variant(&written, &goal.variant)?;
    let case = Case { scenario: &written, design: designs.of(&written), variant };
    let rate = measure(case, kept, options.max_runs)?;
    let name = options.name.as_deref().unwrap_or_else(|| without_number(event(&scenario.name)));
    let path = loop {
        let path = next_path(&options.out, name)?;
        // In the meantime, another process may have created a file with this number.
        if write_new_file(&path, &text(&path, rate, false))? {
            break path;
        }
    };
    let operations = counted(kept.after.operations as u64, "operations");
    let faults = counted(kept.after.faults as u64, "faults");
    let (shown, system, rate) = (path.display(), about_system(scenario), about_rate(rate));
    let command = story.command(&shown);
    let gate = format!("{} gate {}", shell::program(), shell::word(&shown));
    print(format!(
        "wrote {shown}: {operations}, {faults}\n{system}{rate}\nin CI: {gate}\nrun it: {command}\n"
    ))
}

/// How often variations fail. A signal ends the measurement with the rate so far.
fn measure(case: Case<'_>, kept: &Shrunk, runs_max: u32) -> Result<Option<Rate>, Failure> {
    let mut work = Work::begin(Terms { logs_progress: true, ..Terms::default() });
    let (interim, mut queue) = (Arc::new(Mutex::new(Rate::default())), Queue::serial());
    let (told, exact) = (Arc::clone(&interim), kept.run.clone());
    queue.push(SharedCase::of(case).task(move |case| {
        regression::measure(case, &exact, |rate| {
            *told.lock().unwrap_or_else(PoisonError::into_inner) = rate;
            rate.variations < runs_max && !signal::has_arrived()
        })
    }));
    let so_far = || *interim.lock().unwrap_or_else(PoisonError::into_inner);
    let ended = work.wait_for(&mut queue, |runs| {
        *runs = so_far().variations.into();
        format!("{} failed", counted(so_far().failed.into(), "variations"))
    });
    let rate = unless_interrupted(ended)?.flatten().unwrap_or_else(so_far);
    Ok((rate.variations > 0).then_some(rate))
}

fn about_rate(rate: Option<Rate>) -> String {
    let plan = format!("if the exact run passes, the gate tries {}", regression::needed(rate));
    match rate {
        None => format!("no variation was measured; {plan}"),
        Some(Rate { failed: 0, variations }) => format!(
            "warning: it fails in 0 of {variations} variations, so it can pass with the bug after an edit: \
             keep another seed, or raise --max-runs"
        ),
        Some(Rate { failed, variations }) => {
            format!("it fails in {failed} of {variations} variations; {plan}")
        }
    }
}

/// A line on what keeps a change of the system file from counting, if anything does.
fn about_system(scenario: &Scenario) -> String {
    match scenario.original_of_system() {
        Some((_, settings)) if !settings.is_empty() => {
            let keys = Vec::from_iter(settings.iter().map(Override::key)).join(", ");
            format!("its `[[set]]` overrides the system file, as in the run: {keys}\n")
        }
        None if scenario.system().is_some() => {
            "it has a copy of the system file: to follow a file, replace `[system]` by `system = \"PATH\"`\n".into()
        }
        None if scenario.architecture.is_some() => about_architecture(scenario),
        _ => String::new(),
    }
}

fn about_architecture(scenario: &Scenario) -> String {
    let Some(original) = scenario.original_of_architecture() else {
        return "it has a copy of the architecture: to follow a file, replace its parts by `architecture = \"PATH\"`\n".into();
    };
    let changed = Vec::from_iter(original.changed_parts());
    if changed.is_empty() {
        return String::new();
    }
    let file = original.file.display();
    format!("it follows {file}, and repeats the scenario's changes of {}\n", changed.join(", "))
}

fn without_number(name: &str) -> &str {
    let numbered = name
        .split_once('-')
        .filter(|(number, _)| number.len() == 3 && number.parse::<u16>().is_ok());
    numbered.map_or(name, |(_, rest)| rest)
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
