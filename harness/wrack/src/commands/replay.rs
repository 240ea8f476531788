//! `wrack replay`: repeats a run and shows its steps.

use std::collections::BTreeSet;

use wrack_explain::likelihood::causes;
use wrack_explain::narrator::replay::{View, steps};
use wrack_explain::picture;
use wrack_history::duration::seconds;
use wrack_history::picture::Causes;
use wrack_history::{Run, shell};
use wrack_plain_text::{cause, summary, text};
use wrack_runner::{Case, Catalogue, engines, swarm};
use wrack_scenario::{Abilities, Expectation, Scenario};
use wrack_sim::TraceLevel;

use super::rerun::{self, Rerun};
use super::system::{again, debug, snapshots, started, stored, visit};
use super::work::with_progress;
use super::{files, with_engine};
use crate::cli;
use crate::exit::{Exit, Failure};
use crate::output::print_with;
use crate::results;

const EXEC_NEEDS: &str =
    "--exec needs a system with `[system.client]` that ran with --time virtual";

/// Repeats the run of a result or scenario, and prints its steps.
pub fn replay(designs: &Catalogue, options: &cli::Replay) -> Result<Exit, Failure> {
    super::limit_jobs(options.jobs)?;
    let path = &options.path;
    let is_result = path.is_dir() || path.extension().is_some_and(|extension| extension == "json");
    if is_result {
        return replay_result(designs, options);
    }
    let designs = &with_engine(designs, options.on.engine.unwrap_or(&engines::SIM))?;
    let source = files::one(path, &designs.names())?;
    let text = files::scenario_text(&source, &designs.names())?;
    let read = source.read(&text, &designs.names(), wrack_scenario::Given::default());
    let path = source.path().display().to_string();
    let mut scenario = read.map_err(|diagnostics| rerun::has_errors(&path, &diagnostics))?;
    let seed = scenario.start_with(options.seed.as_ref());
    let (designs, scenario) = &again(designs, scenario, None)?;
    let wanted = scenario.variant_for(options.variant.as_deref().unwrap_or("reference"));
    let variant = rerun::variant(scenario, wanted)?;
    let design = designs.of(scenario);
    let drawn = swarm::draw(scenario, design, seed);
    let case = Case { scenario: &drawn, design, variant };
    if let Some(exit) = execute(case, seed, None, options)? {
        return Ok(exit);
    }
    let mut run = in_full(designs, &drawn, variant, seed);
    if options.causes {
        show_causes(&find_causes(case, &run, options.verbose)?)?;
    } else {
        run.picture = with_progress("explaining the run", || picture::draw(case, &run));
        show(&run, options, &[])?;
    }
    Ok(Exit::AsExpected)
}

fn replay_result(designs: &Catalogue, options: &cli::Replay) -> Result<Exit, Failure> {
    if options.seed.is_some() || options.variant.is_some() {
        let message = "--seed and --variant are for scenario files: a result contains its own";
        return Err(Failure::usage(message));
    }
    let result = results::read(&options.path)?;
    let can_be_visited = Abilities::of_engine(&result.engine).is_some_and(|it| it.can_be_visited);
    if options.exec.is_some() && !can_be_visited {
        return Err(Failure::usage(EXEC_NEEDS));
    }
    if rerun::can_only_be_judged(&result) {
        without_run(options, "needs a system that ran with --time virtual")?;
        return judge_again(designs, &result, options);
    }
    if let Some(why) = rerun::revision_change(&result).filter(|_| !options.force) {
        without_run(options, &format!("has to repeat the run, which needs --force: {why}"))?;
        let notes = [why, "this is the stored history, without its trace".into()];
        return show(&result, options, &notes).map(|()| Exit::AsExpected);
    }
    let rerun = Rerun::of(result, &options.path, designs, options.force, options.on)?;
    let rerun = if options.causes { rerun.with_effective_faults()? } else { rerun };
    let result = &rerun.result;
    let case =
        Case { scenario: &rerun.scenario, design: rerun.design(), variant: rerun.variant()? };
    if let Some(exit) = execute(case, result.seed, Some(result), options)? {
        return Ok(exit);
    }
    let mut run = started(in_full(&rerun.designs, &rerun.scenario, rerun.variant()?, result.seed))?;
    let same = run.trace_hash == result.trace_hash;
    if options.causes && same {
        let causes = find_causes(case, &run, options.verbose)?;
        show_causes(&causes)?;
        let mut result = results::read(&options.path)?;
        result.picture.causes = Some(causes);
        results::write(&mut result, results::folder_at(&options.path))?;
        return Ok(Exit::AsExpected);
    }
    run.picture = with_progress("explaining the run", || picture::draw(case, &run));
    let notes = match same {
        true => vec![],
        false => vec![
            format!(
                "this is not the run of the result: its trace hash is {}, and that of the result {}",
                run.trace_hash, result.trace_hash
            ),
            shell::named("`wrack diff` shows where two results differ"),
        ],
    };
    show(&run, options, &notes)?;
    Ok(if same { Exit::AsExpected } else { Exit::NotAsExpected })
}

/// Says what becomes of the flags that need a run, if there is none.
fn without_run(options: &cli::Replay, why: &str) -> Result<(), Failure> {
    if options.exec.is_some() || options.gdb.is_some() {
        let flag = if options.exec.is_some() { "--exec" } else { "--gdb" };
        return Err(Failure::usage(format!("{flag} {why}")));
    }
    if options.causes {
        files::print_once(format_args!("warning: --causes {why}"));
    }
    Ok(())
}

/// Runs the command of `--exec`, or serves `--gdb`, if one is given. `stored` is the result of the run.
fn execute(
    case: Case<'_>,
    seed: u64,
    stored: Option<&Run>,
    options: &cli::Replay,
) -> Result<Option<Exit>, Failure> {
    if options.gdb.is_some() {
        return debug(case, seed, stored.map(|result| result.trace_hash.as_str()), options)
            .map(Some);
    }
    let Some((until, command)) = options.until.zip(options.exec.as_deref()) else {
        return Ok(None);
    };
    if !case.design.abilities.can_be_visited {
        return Err(Failure::usage(EXEC_NEEDS));
    }
    let phases = &case.scenario.phases;
    let end_ns = stored.map_or(phases.faults_ns + phases.quiet_ns, |result| result.phases.end_ns);
    if until.as_nanos() > u128::from(end_ns) {
        let what = if stored.is_some() { "run" } else { "quiet period" };
        errln!(
            "warning: the {what} ends at {}, before --until: the command can see a state that the run never had",
            seconds(end_ns)
        );
    }
    let (output, has_succeeded) = visit(case, seed, until.as_nanos() as u64, command)?;
    if !output.is_empty() {
        errln!("{output}");
    }
    Ok(Some(if has_succeeded { Exit::AsExpected } else { Exit::NotAsExpected }))
}

/// Judges the stored history of a running system again, and shows it with the new verdict.
fn judge_again(designs: &Catalogue, result: &Run, options: &cli::Replay) -> Result<Exit, Failure> {
    let run = stored(designs, result)?;
    let again = "a running system cannot be repeated: its stored history was judged again";
    let mut notes = vec![again.to_owned()];
    let is_same = run.verdict == result.verdict;
    notes.extend((!is_same).then(|| format!("the verdict in the result is {}", result.verdict)));
    show(&run, options, &notes)?;
    Ok(if is_same { Exit::AsExpected } else { Exit::NotAsExpected })
}

/// Runs a scenario, and keeps its trace as text and all facts.
pub fn in_full(designs: &Catalogue, scenario: &Scenario, variant: &Expectation, seed: u64) -> Run {
    let case = Case { scenario, design: designs.of(scenario), variant };
    with_progress("repeating the run", || case.traced(seed, TraceLevel::Texts))
}

fn show(run: &Run, options: &cli::Replay, notes: &[String]) -> Result<(), Failure> {
    let anomaly = summary::pursued(run);
    let mut view = View::around(run, anomaly);
    if let Some(key) = &options.entity {
        if !run.history.operations.iter().any(|operation| operation.key == *key) {
            errln!("no operation of this run uses the key {key}");
        }
        view.keys = BTreeSet::from([key.as_str().into()]);
        (view.window, view.versions, view.of_nodes) = (0..=run.phases.end_ns, true, None);
    }
    if let Some(until) = options.until {
        view = view.until(until.as_nanos() as u64);
    }
    view.trace = options.trace;
    let lines = steps(run, &view);
    print_with(|to| {
        let (Run { scenario, variant, verdict, .. }, seed) = (run, run.whole_seed());
        let variant = (variant != text::REFERENCE).then(|| format!(", variant {variant}"));
        writeln!(to, "{scenario}{}, seed {seed}: {verdict}", variant.unwrap_or_default())?;
        for setting in &run.overrides {
            writeln!(to, "set: {setting}")?;
        }
        for line in notes {
            writeln!(to, "{line}")?;
        }
        for anomaly in summary::anomalies(run) {
            writeln!(to, "{}", summary::finding(anomaly))?;
        }
        let told =
            anomaly.and_then(|anomaly| cause::of(run, anomaly)).map(|one| one.account.clone());
        for line in told.or_else(|| cause::cause(run)).iter().flat_map(cause::lines) {
            writeln!(to, "{line}")?;
        }
        writeln!(to)?;
        lines.iter().try_for_each(|line| writeln!(to, "{line}"))
    })
}

/// Determines when the first reported anomaly became likely.
///
/// Errors: the run shows no anomaly, or it cannot branch.
fn find_causes(case: Case<'_>, run: &Run, is_verbose: bool) -> Result<Causes, Failure> {
    if !case.design.abilities.can_branch {
        return Err(Failure::usage(
            "--causes needs the simulator or virtual time: only they can continue a run",
        ));
    }
    let anomaly = summary::pursued(run).ok_or_else(|| {
        Failure::usage("the run shows no anomaly, so there is no cause to look for")
    })?;
    let found = causes(case, run, anomaly);
    err!("{}", snapshots(is_verbose));
    Ok(found)
}

fn show_causes(causes: &Causes) -> Result<(), Failure> {
    const WIDTH: i64 = 40;
    print_with(|to| {
        let Causes { code, curve, decisive } = causes;
        let name = wrack_plain_text::text::name_of(code);
        writeln!(to, "share of continuations with other random draws that violate {name}:")?;
        for one in curve {
            let bar = "#".repeat((one.per_million() * WIDTH / 1_000_000) as usize);
            writeln!(to, "{}  {:>4} of {:<3}  {bar}", seconds(one.ns), one.percent(), one.of)?;
        }
        match decisive.is_empty() {
            true => writeln!(to, "\n{}", causes.without_event()),
            false => writeln!(to, "\nthe anomaly became likely with"),
        }?;
        decisive.iter().try_for_each(|event| {
            let (before, after) = (event.before.percent(), event.after.percent());
            writeln!(to, "{}  {before} → {after}  {}", seconds(event.ns), event.what)
        })
    })
}
