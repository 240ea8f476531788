//! `wrack maelstrom test`: Maelstrom's command line over a scenario.

mod flags;
mod scenario;

use std::ops::Range;
use std::path::{Path, PathBuf};

use wrack_explain::difference::first_event;
use wrack_history::seed::SEED_END;
use wrack_runner::{Case, Catalogue, Refusal};
use wrack_sim::TraceLevel;

use super::files;
use super::run::run;
use super::system::{threads_max, with_programs};
use crate::cli::{self, Maelstrom, MaelstromTest, TimeKind};
use crate::exit::{Exit, Failure};
use crate::output;
use crate::results;
use scenario::{Load, scenario};

pub fn maelstrom(designs: &Catalogue, command: &Maelstrom) -> Result<Exit, Failure> {
    if cfg!(not(feature = "systems")) {
        return Err(Failure::usage(wrack_history::built_without!("systems")));
    }
    let Maelstrom::Test(options) = command;
    let mut options = MaelstromTest::clone(options);
    flags::refuse_dashes(&options)?;
    let mut numbers = flags::numbers(&options)?;
    let load = Load::of(&options, numbers.as_ref().unwrap_or(&flags::USUAL));
    for note in flags::notes(&options).into_iter().chain(load.note()) {
        errln!("{note}");
    }
    for seed in (options.seed..SEED_END).take(options.test_count as usize) {
        options.seed = seed;
        let exit = fit_and_test(designs, &mut options, &mut numbers)?;
        if exit != Exit::AsExpected {
            return Ok(exit);
        }
    }
    Ok(Exit::AsExpected)
}

/// Runs one seed. Starts again if the nodes need real time or a node `n0`, unless the flags say otherwise.
fn fit_and_test(
    designs: &Catalogue,
    options: &mut MaelstromTest,
    numbers: &mut Option<Range<u8>>,
) -> Result<Exit, Failure> {
    loop {
        let outcome = test(designs, options, numbers.as_ref().unwrap_or(&flags::USUAL));
        let Err(Failure { refusal: Some(refusal), .. }) = &outcome else { return outcome };
        match refusal {
            Refusal::NeedsTimers(why) if !options.has_timers => {
                errln!("running one thread at a time: {why}");
                options.has_timers = true;
            }
            Refusal::NoVirtualTime(_) if options.time.is_none() => {
                errln!("running in real time: {refusal}");
                options.time = Some(TimeKind::Real);
            }
            Refusal::NeedsN0(why) if numbers.is_none() => {
                errln!("numbering the nodes from n0: {why}");
                *numbers = Some(0..flags::USUAL.len() as u8);
            }
            _ => return outcome,
        }
    }
}

fn test(
    designs: &Catalogue,
    options: &MaelstromTest,
    numbers: &Range<u8>,
) -> Result<Exit, Failure> {
    let path = options.out.join("maelstrom").join(format!("{}.toml", options.workload));
    let text = scenario(options, numbers)?;
    output::write_scenario(&path, &text)?;
    let outcome = run(designs, &run_options(options, &path));
    if options.log_net_recv {
        print_log(options, "messages.jsonl", "");
    }
    for node in numbers.clone().filter(|_| options.log_stderr) {
        print_log(options, &format!("n{node}.log"), &format!("n{node}: "));
    }
    let exit = outcome?;
    // A run without operations has no metrics that would show whether it repeats.
    if !options.waits() && options.rate > 0.0 {
        verify_repeatable(designs, options, &path)?;
    }
    if exit == Exit::AsExpected { judge_availability(options) } else { Ok(exit) }
}

/// An objective is not judged with few operations, but `--availability` concerns this run, however short it is.
fn judge_availability(options: &MaelstromTest) -> Result<Exit, Failure> {
    let Some(share) = options.availability else { return Ok(Exit::AsExpected) };
    let counts = results::read(&result(options))?.counts;
    let (ok, all) = (counts.ok, counts.total());
    if ok as f64 / all as f64 >= share {
        return Ok(Exit::AsExpected);
    }
    errln!("--availability {share} is missed: {ok} of {all} operations ended ok");
    Ok(Exit::NotAsExpected)
}

fn run_options(options: &MaelstromTest, path: &Path) -> cli::Run {
    // A path that begins with `./` or `/` is never taken as a name.
    let path = if path.is_absolute() { path.to_owned() } else { Path::new(".").join(path) };
    cli::Run {
        set: cli::Overrides::default(),
        scenarios: cli::Scenarios { paths: vec![path] },
        seed: Some(options.seed.into()),
        seeds: None,
        variant: "reference".into(),
        on: cli::On { engine: &wrack_runner::engines::SIM },
        running: cli::Running::default(),
        repeat: None,
        rehearse: false,
        jobs: cli::Jobs::default(),
        out: options.out.clone(),
        keep: None,
        open: false,
        format: options.format,
        verbose: options.verbose,
    }
}

/// The folder of the result.
fn result(options: &MaelstromTest) -> PathBuf {
    let name = format!("maelstrom/{}/reference/{}", options.workload, options.seed);
    options.out.join(name)
}

/// Prints a file of the members to standard error, with a prefix before each line.
fn print_log(options: &MaelstromTest, file: &str, prefix: &str) {
    let text = std::fs::read(result(options).join("members").join(file)).unwrap_or_default();
    for line in String::from_utf8_lossy(&text).lines() {
        errln!("{prefix}{line}");
    }
}

/// Verifies that the run was repeatable. If not, prints the first message that differs: the nodes depend on more than
/// their messages.
fn verify_repeatable(
    designs: &Catalogue,
    options: &MaelstromTest,
    path: &Path,
) -> Result<(), Failure> {
    // The metrics of the report come from a second run, and are absent if that differs.
    if !results::read(&result(options))?.picture.metrics.is_empty() {
        return Ok(());
    }
    let mut scenarios =
        files::scenarios(&run_options(options, path).scenarios.paths, &designs.names())?;
    let designs = with_programs(designs, &mut scenarios);
    let scenario = &scenarios[0];
    let variant = &scenario.variants[0];
    let case = Case { scenario, design: designs.of(scenario), variant };
    let again = || case.traced(options.seed, TraceLevel::Texts);
    let first = again();
    let traces = first.trace.zip(again().trace);
    let lines = traces.and_then(|(one, other)| first_event(&one, &other, &first.nodes));
    let lines = lines.unwrap_or_default();
    let why = match threads_max() {
        0 | 1 => "they use random numbers or the time".to_owned(),
        count => {
            format!("they use random numbers, the time, or the order of their {count} threads")
        }
    };
    errln!("the nodes do not repeat this run: {why}");
    lines.iter().for_each(|line| errln!("  {line}"));
    Ok(())
}
