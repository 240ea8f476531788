//! `wrack verify-determinism`: repeats runs in a second process, and compares the results.
//!
//! The second process has another time zone, language, working folder and number of threads, so that a run that depends
//! on one of these is detected. It reads the scenarios before it changes its working folder: a scenario gets its name
//! from its path, so both processes must read the same paths.

use std::io::{self, Seek};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use wrack_history::catalogue::EngineInfo;
use wrack_history::event::EventKind;
use wrack_history::picture::Picture;
use wrack_history::{Run, codec, shell};
use wrack_runner::{Case, Catalogue, determinism, engines, parallel};
use wrack_scenario::{Given, Override, Scenario};
use wrack_sim::TraceLevel;

use super::system;
use super::work::{self, SharedCase, Terms, Work};
use super::{PROGRAM, added_scenarios, files, require_deterministic, run, with_engine};
use crate::cli::VerifyDeterminism;
use crate::exit::{Exit, Failure};
use crate::output::print;

const TRACED_PAIRS_MAX: usize = 3;
pub(super) const OUTLIVES_A_RUN: &str = "a second run in the same process differs from the first, so a seed of a sweep may not replay. \
                              Look for a `static` that keeps its value from one run to the next";

/// Compares both processes or, with `--print` or `--trace`, acts as the second one.
pub fn verify(designs: &Catalogue, options: &VerifyDeterminism) -> Result<Exit, Failure> {
    super::limit_jobs(options.jobs)?;
    require_deterministic(options.on.engine)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let (names, overrides) = (designs.names(), options.set.single()?);
    let sources = files::find_some(&options.scenarios.paths, &names)?;
    let mut scenarios = files::read_for(sources.clone(), &names, Given::default(), &overrides)?;
    added_scenarios::add(&mut scenarios, &sources, &overrides, &names)?;
    let (of_systems, mut scenarios): (Vec<_>, Vec<_>) =
        scenarios.into_iter().partition(|scenario| scenario.system().is_some());
    if options.print.is_some() || options.trace.is_some() {
        change_folder()?;
    }
    for scenario in &mut scenarios {
        scenario.start_with(options.seed.as_ref());
    }
    if options.seed.is_none() {
        files::renew(&mut scenarios, designs);
    }
    let cases = run::cases(designs, &scenarios, "all")?;
    if let Some(variant) = &options.trace {
        return print_trace(&cases, variant, options);
    }
    let tasks = cases.iter().map(|case| {
        let seed = seed_of(case.scenario, options);
        SharedCase::of(*case).task(move |case| digests(case.run(seed)))
    });
    let mut work = Work::begin(Terms { runs: Some(cases.len() as u64), ..Terms::default() });
    let here = work.tasks("in the first process", tasks).collect::<Result<Vec<_>, _>>()?;
    if options.print.is_some() {
        return print(here.concat()).map(|()| Exit::AsExpected);
    }
    let mut exit =
        if cases.is_empty() { Exit::AsExpected } else { compare(&cases, &here, options)? };
    let can_repeat =
        |scenario: &Scenario| scenario.system().is_some_and(|system| system.abilities().repeats);
    let verifies_any = !cases.is_empty() || of_systems.iter().any(can_repeat);
    for scenario in of_systems {
        if verifies_any && !can_repeat(&scenario) {
            errln!("skipped: {} runs in real time, so its runs do not repeat", scenario.path);
            continue;
        }
        if !system_repeats(designs, scenario, options)? {
            exit = Exit::NotAsExpected;
        }
    }
    Ok(exit)
}

/// Runs the scenario of a system twice, and prints whether the results are equal. Each run starts its own processes, so
/// no second process of Wrack is needed.
///
/// Errors: the system runs in real time, or does not start.
fn system_repeats(
    designs: &Catalogue,
    scenario: Scenario,
    options: &VerifyDeterminism,
) -> Result<bool, Failure> {
    let (designs, mut scenario) = system::again(designs, scenario, None)?;
    scenario.start_with(options.seed.as_ref());
    let seed = seed_of(&scenario, options);
    let variant = &scenario.variants[0];
    let case = Case { scenario: &scenario, design: designs.of(&scenario), variant };
    let run_once = || {
        let run = work::wait_for(SharedCase::of(case).task(move |case| case.run(seed)))?;
        system::started(run).map(digests)
    };
    let first = run_once()?;
    let second = run_once()?;
    let name = wrack_plain_text::text::case(&scenario.name, &variant.variant);
    if first == second {
        print(format!("same: {name}\n"))?;
    } else {
        print(format!("DIFFERENT: {name}\n  first run:  {first}  second run: {second}"))?;
    }
    Ok(first == second)
}

/// The seed from the command line, or otherwise from the scenario file.
fn seed_of(scenario: &Scenario, options: &VerifyDeterminism) -> u64 {
    let asked = options.seed.as_ref().map(|seed| seed.first);
    asked.or(scenario.seed).or(options.print).unwrap_or(0)
}

/// One line with digests of everything that must be equal in both processes.
pub(super) fn digests(run: Run) -> String {
    let digest = |bytes: &[u8]| wrack_sim::chance::Digest::of(&bytes);
    let mut history = Vec::new();
    codec::write(&run.history, &mut history).expect("writing to memory succeeds");
    // Only stored results have a picture.
    let mut run = Run { picture: Picture::default(), ..run };
    // Notes tell of the machine, such as a file that has changed during one of the runs.
    run.events.retain(|event| !matches!(event.kind, EventKind::Note(_)));
    let result = wrack_store::stored::result_json(&mut run).into_bytes();
    let report = wrack_reports::html(&run);
    format!(
        "{} {} trace {} history {:016x} result {:016x} report {:016x}\n",
        run.scenario,
        run.variant,
        run.trace_hash,
        digest(&history),
        digest(&result),
        digest(report.as_bytes())
    )
}

fn compare(
    cases: &[Case<'_>],
    here: &[String],
    options: &VerifyDeterminism,
) -> Result<Exit, Failure> {
    let named = options.seed.as_ref().map(|seed| format!("--seed={seed}"));
    let mut words = flags_of(&options.set.single()?);
    words.extend(named.into_iter().chain(["--print=0".into()]));
    let there = second_process(&options.scenarios.paths, &words, options.on.engine)?;
    let mut exit = Exit::AsExpected;
    // A missing line of the second process counts as a difference.
    let there = there.lines().chain(std::iter::repeat(""));
    for ((case, here), there) in cases.iter().zip(here).zip(there) {
        let Case { scenario, variant, .. } = case;
        let name = wrack_plain_text::text::case(&scenario.name, &variant.variant);
        if here.trim_end() == there {
            if repeats_in_this_process(*case, seed_of(scenario, options), here)? {
                print(format!("same: {name}\n"))?;
            } else {
                exit = Exit::NotAsExpected;
                print(format!("DIFFERENT: {name}\n  {OUTLIVES_A_RUN}\n"))?;
            }
            continue;
        }
        exit = Exit::NotAsExpected;
        print(format!("DIFFERENT: {name}\n"))?;
        print(format!("  this process:   {here}  second process: {there}\n"))?;
        print(first_difference(*case, seed_of(scenario, options))? + "\n")?;
    }
    Ok(exit)
}

/// Whether another run of a service gives the same digests. Both processes began with fresh statics, so they cannot show this.
pub(super) fn repeats_in_this_process(
    case: Case<'_>,
    seed: u64,
    digested: &str,
) -> Result<bool, Failure> {
    if !case.design.abilities.may_keep_statics {
        return Ok(true);
    }
    let again = work::wait_for(SharedCase::of(case).task(move |case| digests(case.run(seed))))?;
    Ok(again == digested)
}

/// Repeats the run with its trace in both processes, and describes the first event that differs.
pub(super) fn first_difference(case: Case<'_>, seed: u64) -> Result<String, Failure> {
    // Two runs of a program that does not repeat can be equal by chance.
    for _ in 0..TRACED_PAIRS_MAX {
        if let Some(difference) = compare_traces(case, seed)? {
            return Ok(difference);
        }
    }
    Ok(format!(
        "  the traces of {TRACED_PAIRS_MAX} further pairs of runs are equal, so the difference is rare, or lies in checkers or reports"
    ))
}

fn compare_traces(case: Case<'_>, seed: u64) -> Result<Option<String>, Failure> {
    let Case { scenario, design, variant } = case;
    let paths = [PathBuf::from(&scenario.path)];
    let whole = scenario.whole_seed(seed);
    let mut words = flags_of(&scenario.overrides);
    words.extend([format!("--seed={whole}"), format!("--trace={}", variant.variant)]);
    // A service has its own engine, whatever the command line says.
    let engine = if design.abilities.runs_on_any_engine { design.engine } else { &engines::SIM };
    let there = second_process(&paths, &words, engine)?;
    let here = work::wait_for(SharedCase::of(case).task(move |case| trace(case, seed)))?;
    let there: Vec<&str> = there.lines().collect();
    let event = |index| {
        let ended = "no event: the trace has ended";
        let here = here.get(index).map_or(ended, String::as_str);
        (here, there.get(index).copied().unwrap_or(ended))
    };
    let length = here.len().max(there.len());
    let first = (0..length).find(|index| event(*index).0 != event(*index).1);
    Ok(first.map(|index| {
        let (here, there) = event(index);
        format!("  event {index} differs:\n    this process:   {here}\n    second process: {there}")
    }))
}

fn trace(case: Case<'_>, seed: u64) -> Vec<String> {
    let run = case.traced(seed, TraceLevel::Texts);
    let trace = run.trace.expect("the trace was requested");
    (0..trace.events.len())
        .map(|index| determinism::line(&trace, index, &run.nodes).replace(['\n', '\r'], " "))
        .collect()
}

fn print_trace(
    cases: &[Case<'_>],
    variant: &str,
    options: &VerifyDeterminism,
) -> Result<Exit, Failure> {
    let case = cases.iter().find(|case| case.variant.variant == variant);
    let case = case.ok_or_else(|| Failure::usage(format!("unknown variant \"{variant}\"")))?;
    print(trace(*case, seed_of(case.scenario, options)).join("\n") + "\n")
        .map(|()| Exit::AsExpected)
}

/// The arguments that give the second process these settings.
pub(super) fn flags_of(overrides: &[Override]) -> Vec<String> {
    overrides.iter().map(|one| format!("--set={one}")).collect()
}

/// Runs `verify-determinism` in a second process with other settings, and returns what it printed. The options in
/// `words` select digests or a trace.
pub(super) fn second_process(
    paths: &[PathBuf],
    words: &[String],
    engine: &EngineInfo,
) -> Result<String, Failure> {
    let program = std::env::current_exe().map_err(|e| Failure::file("this program", e))?;
    let mut command = Command::new(program);
    command
        .arg("verify-determinism")
        .args(words)
        .arg("--engine")
        .arg(engine.name)
        .arg("--")
        .args(paths)
        .env("TZ", "Pacific/Kiritimati")
        .env("LANG", "tr_TR.UTF-8")
        .env("LC_ALL", "tr_TR.UTF-8")
        .env(PROGRAM, shell::program())
        .env("RAYON_NUM_THREADS", (parallel::threads() + 1).to_string());
    output_of(command)
}

/// What the second process prints. It is killed if a signal arrives.
fn output_of(mut command: Command) -> Result<String, Failure> {
    let failed = |error: io::Error| Failure::file("the second process", error);
    let mut complaints = tempfile::tempfile().map_err(failed)?;
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    let mut child =
        command.stderr(complaints.try_clone().map_err(failed)?).spawn().map_err(failed)?;
    let output = child.stdout.take().expect("it is piped");
    let output = work::wait_for(Box::new(|| io::read_to_string(output)));
    let output = output.inspect_err(|_| drop(child.kill()));
    let status = child.wait().map_err(failed)?;
    let output = output?.map_err(failed)?;
    if status.success() {
        return Ok(output);
    }
    let message =
        complaints.rewind().and_then(|()| io::read_to_string(complaints)).map_err(failed)?;
    Err(Failure::new(Exit::Bug, format!("the second process: {message}")))
}

/// Changes the working folder of the second process, after it has read the scenarios and before it runs them.
fn change_folder() -> Result<(), Failure> {
    let root = if cfg!(windows) { "C:\\" } else { "/" };
    std::env::set_current_dir(root).map_err(|error| Failure::file(root, error))
}

#[cfg(all(test, feature = "service"))]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicI64, Ordering};

    use super::*;
    use crate::{DesignInfo, Host, Reply, Request, Service, SmolStr, Value};

    /// Every read returns the number of earlier boots, which is 0 unless a `static` counts them.
    struct Boots<const HAS_STATIC: bool>;

    static BOOTS: AtomicI64 = AtomicI64::new(0);

    impl<const HAS_STATIC: bool> Service for Boots<HAS_STATIC> {
        const INFO: &'static DesignInfo = &DesignInfo {
            name: "boots",
            functions: &["read"],
            nodes: |_| vec!["n1".into()],
            ..DesignInfo::BLANK
        };

        async fn start(_: Host) -> Result<(), Box<dyn std::error::Error>> {
            BOOTS.fetch_add(1, Ordering::Relaxed);
            Ok(())
        }

        async fn call(_: SmolStr, _: Arc<Request>) -> io::Result<Reply> {
            let boots = if HAS_STATIC { BOOTS.load(Ordering::Relaxed) } else { 0 };
            Ok(Reply::Ok(Value::from(boots)))
        }
    }

    fn repeats<S: Service>() -> bool {
        let text = "title = 't'\nstory = 's'\nhypothesis = 'h'\ndesign.name = 'boots'\n\
                    workload = { name = 'register', mix = { read = 1 } }\nphases = { faults = '50ms', quiet = '50ms' }";
        let designs = Catalogue::builtin().service::<S>();
        let scenario = wrack_scenario::read("boots.toml", text, &designs.names()).unwrap();
        let design = designs.of(&scenario);
        let case = Case { scenario: &scenario, design, variant: &scenario.variants[0] };
        repeats_in_this_process(case, 0, &digests(case.run(0))).is_ok_and(|repeats| repeats)
    }

    #[test]
    fn a_static_that_outlives_a_run_is_a_difference() {
        assert!(repeats::<Boots<false>>());
        assert!(!repeats::<Boots<true>>());
    }
}
