//! `wrack sweep`: runs many seeds on all cores, and stores each run when it ends.

mod advice;
mod budget;
mod examples;
mod findings;
mod grid;
mod resume;
mod schedule;
mod skip;

use std::path::Path;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use wrack_history::ScenarioKind;
use wrack_plain_text::text::counted;
use wrack_runner::{Case, Catalogue, engines, parallel};
use wrack_runs::pipeline::Executed;
use wrack_runs::tally::{GroupReport, Tally};
use wrack_store::sweep::findings::is_first_miss;
use wrack_store::sweep::{Options, Plan};

use super::causes::with_logs_in;
use super::system::{Placement, smoke_test_for_sweep, snapshots};
use super::work::{self, Queue, Results, SharedCase, TIME_LIMIT_IF_COSTLY, Terms, Work, signal};
use super::{files, gate, limit_jobs, run, with_engine};
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::{lock_folder, print};
use crate::sweeps::{self, Log, View};
use budget::CauseBudget;
use examples::Examples;
pub use examples::store;
use grid::{Placed, Settings};
use schedule::{Schedule, Swept};

/// Runs all seeds of all groups that are not stored yet, and prints the summary.
pub fn sweep(designs: &Catalogue, options: &cli::Sweep) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let (settings, placed) = scenarios(designs, options)?;
    let mut cases = Vec::new();
    let mut contexts = Vec::new();
    for (designs, scenarios) in &placed {
        let names = designs.names();
        for case in run::cases(designs, scenarios, &options.variant)? {
            cases.push(case);
            contexts.push(gate::context(case, &names));
        }
    }
    files::print_fixed_seeds(cases.iter().map(|case| case.scenario));
    if options.guided {
        verify_guided(&cases)?;
    }
    for line in flags_without_effect(&cases, options) {
        errln!("warning: {line}");
    }
    let is_costly = cases.iter().any(|case| case.design.abilities.is_costly);
    let time_limit = time_limit(options, is_costly);
    let is_limited = time_limit.or(options.cpu_limit).is_some();
    let chosen = Options {
        paths: &options.scenarios.paths,
        engine: options.on.engine.name,
        seeds: options.seeds.clone(),
        shard: options.shard,
        has_time_limit: is_limited,
        stop_early: options.stop_early,
        guided: options.guided,
    };
    let mut plan = Plan::new(&cases, settings.grid(&cases), chosen);
    if plan.grid.is_none() {
        plan.contexts = contexts;
    }
    plan.skipped = skip::read(&options.skip, &cases, &designs.names())?;
    lock_folder(&options.out)?;
    let terms = Terms {
        runs: plan.runs(),
        time_limit,
        cpu_limit: options.cpu_limit,
        // One for each group, because they take turns.
        runs_min: cases.len() as u64,
        logs_progress: true,
        is_costly,
        ..Terms::default()
    };
    let budget = CauseBudget::new(&terms, parallel::threads() as u32, options.until_found);
    let mut work = Work::begin(terms);
    smoke_test_all(&cases, options, &mut work)?;
    if options.replace {
        sweeps::replace(&options.out, &plan, options.resume)?;
    }
    let log = Log::open(&options.out, &plan, options.resume)?;
    let plan = log.plan().clone();
    let mut store =
        Store { log, tallies: plan.tallies(), examples: Examples::new(options, budget) };
    let mut schedule = Schedule::new(&cases, &plan, options, is_limited);
    store.log.resume(&plan, &mut store.tallies, &mut schedule.orders)?;
    work.resume(store.tallies.iter().map(Tally::seeds).sum());
    let mut runs = work.tasks("no result yet", schedule);
    store.keep_all(&mut runs)?;
    let skipped_seeds = String::from_iter(runs.tasks.skipped_seeds());
    drop(runs);
    work.tell(&skipped_seeds);
    let Store { mut log, mut tallies, mut examples } = store;
    if !work.is_over() {
        for (group, tally) in tallies.iter().enumerate() {
            examples.add_smallest(cases[group], tally, |code| plan.may_break(group, code));
        }
    }
    let is_found = examples.ends_the_sweep();
    examples.finish(&mut work)?;
    if is_costly {
        work.tell(&snapshots(options.verbose));
    }
    let before_summary = &|| {
        if is_costly {
            err!("ended after {}\n", work.spent());
        }
    };
    let json = options.format == Format::Json;
    let is_interrupted = signal::has_arrived();
    let is_stopped_by_finding = is_found && plan.runs().is_none();
    for tally in &mut tallies {
        tally.is_stopped_by_finding = is_stopped_by_finding;
    }
    // A search that stopped at a mere exit has neither failed nor used its time.
    let has_failed = tallies.iter().any(|tally| tally.failures() > 0);
    if !is_interrupted && (has_failed || !is_stopped_by_finding) {
        log.finish()?;
    }
    let is_cut = plan.absent(&mut tallies) > 0 || is_interrupted || is_stopped_by_finding;
    let advice = |group: &GroupReport| {
        let mut general = cases.iter().filter(|case| case.scenario.kind == ScenarioKind::Search);
        let case = general.find(|case| case.scenario.name == group.summary.scenario)?;
        Some(advice::advice(*case, group))
    };
    let view = View {
        format: options.format,
        is_verbose: options.verbose,
        advice: &advice,
        before_summary,
    };
    let exit = sweeps::finish(&options.out, &plan, &tallies, &view)?;
    for (case, tally) in cases.iter().zip(&tallies) {
        // A finding has its own command.
        if json || plan.grid.is_some() || !tally.sightings().is_empty() {
            continue;
        }
        if let Some(seed) = tally.first_failure() {
            print(format!("  run it: {}\n", case.command(seed)))?;
        } else if let (_, Some((seed, _))) = tally.inconclusive()
            && case.design.abilities.is_black_box
        {
            print(format!("  run the seed without a verdict: {}\n", case.command(seed)))?;
        }
    }
    if is_cut {
        let why = match () {
            () if is_interrupted => "interrupted",
            () if is_found => "stopped at a finding",
            () if time_limit.is_none() && is_limited => "CPU limit reached",
            () => "time limit reached",
        };
        let runs = work::runs_of(tallies.iter().map(Tally::seeds).sum(), plan.runs());
        let mut line = format!("{why} after {runs}: continue with --resume\n");
        // The settings of a system can contain secrets.
        let may_echo = plan.systems.is_empty() || options.set.axes()?.is_empty();
        if is_found && may_echo {
            line += &format!("  search past it: {}\n", resume::command());
        }
        if json { err!("{line}") } else { print(line)? }
    }
    Ok(if is_interrupted { Exit::Interrupted } else { exit })
}

/// What a flag cannot do beside the others, or in these cases.
fn flags_without_effect(cases: &[Case<'_>], options: &cli::Sweep) -> Vec<&'static str> {
    let cli::Sweep { stop_early, guided, until_found, .. } = *options;
    let is_simulated = |case: &Case<'_>| {
        !case.design.abilities.is_black_box && case.design.engine.name == engines::SIM.name
    };
    let has_seed = cases.iter().any(|case| case.scenario.seed.is_some());
    let expects =
        |case: &Case<'_>| case.design.abilities.is_black_box && case.variant.anomaly.is_some();
    let lines = [
        (stop_early && guided, "--stop-early has no effect with --guided, which needs whole runs"),
        (
            stop_early && !guided && !cases.iter().all(is_simulated),
            "--stop-early ends only runs of designs in the simulator; of a system, it measures no coverage",
        ),
        (guided && has_seed, "--guided has no effect on a scenario that specifies its seed"),
        (
            until_found && cases.iter().any(expects),
            "--until-found does not stop at the anomaly that is expected of the system",
        ),
    ];
    lines.into_iter().filter(|(applies, _)| *applies).map(|(_, line)| line).collect()
}

/// The limit of the command line. A thousand costly runs would take hours, so they have one by default.
fn time_limit(options: &cli::Sweep, is_costly: bool) -> Option<Duration> {
    if !is_costly || options.seeds.is_some() || options.time_limit.or(options.cpu_limit).is_some() {
        return options.time_limit;
    }
    let limit = counted(TIME_LIMIT_IF_COSTLY.as_secs() / 60, "minutes");
    errln!("searching for {limit}: set another end with --time-limit or --seeds, or press Ctrl-C");
    Some(TIME_LIMIT_IF_COSTLY)
}

/// A system that does not start would fail in every seed, and slowly.
fn smoke_test_all(
    cases: &[Case<'_>],
    options: &cli::Sweep,
    work: &mut Work,
) -> Result<(), Failure> {
    let seed = options.seeds.as_ref().map_or(0, |seeds| seeds.start);
    for case in cases.iter().filter(|case| case.design.abilities.has_smoke_test) {
        let mut queue = Queue::serial();
        let scenario = &with_logs_in(&options.out, case.scenario);
        queue.push(
            SharedCase::of(Case { scenario, ..*case })
                .task(move |case| smoke_test_for_sweep(case, seed)),
        );
        let status = format!("smoke test of {}", case.scenario.name);
        if let Some(Err(failure)) = work.wait_for(&mut queue, |_| status.clone())? {
            if cases.len() > 1 {
                work.tell(&format!("the {status} failed: nothing was run\n"));
            }
            return Err(failure);
        }
    }
    Ok(())
}

/// The scenarios with their systems. Without any, the general search of the system on the command line.
///
/// Errors: a system runs in real time.
fn scenarios(
    designs: &Catalogue,
    options: &cli::Sweep,
) -> Result<(Settings, Vec<Placed>), Failure> {
    let paths = &options.scenarios.paths;
    let placement =
        Placement::for_search(designs, &options.running, (paths, Path::new("")), |_| true)?;
    let sources = placement.sources(paths, designs)?;
    let settings = Settings::new(options, &sources)?;
    let mut placed = settings.read(&placement, &sources, designs)?;
    for (designs, scenarios) in &mut placed {
        if let Some(scenario) = scenarios.iter().find(|one| designs.of(one).abilities.runs_alone) {
            let message = "a sweep of a running system needs --time virtual";
            return Err(Failure::usage(format!("{}: {message}", scenario.path)));
        }
        files::renew(scenarios, designs);
    }
    Ok((settings, placed))
}

/// Checks that every scenario has a swarm, which draws the faults of branches.
fn verify_guided(cases: &[Case<'_>]) -> Result<(), Failure> {
    // An architecture without faults brings its own scenario with random faults.
    let has_swarm = |path: &String| {
        cases.iter().any(|case| case.scenario.path == *path && case.scenario.swarm.is_some())
    };
    let without = cases.iter().filter(|case| !has_swarm(&case.scenario.path));
    let without: Vec<&str> = without.map(|case| case.scenario.name.as_str()).collect();
    if !without.is_empty() {
        let names = without.join(", ");
        return Err(Failure::usage(format!(
            "--guided needs a [swarm] in every scenario: there is none in {names}"
        )));
    }
    Ok(())
}

/// What a sweep keeps of its runs.
struct Store<'a> {
    log: Log,
    tallies: Vec<Tally>,
    examples: Examples<'a>,
}

type Runs<'a, 'b> = Results<'a, Swept, Schedule<'b>>;

impl Store<'_> {
    /// Keeps runs until there are no more, or the sweep must end.
    fn keep_all(&mut self, runs: &mut Runs<'_, '_>) -> Result<(), Failure> {
        while !self.examples.ends_the_sweep() {
            runs.tasks.budget_left = runs.work.budget_left();
            match runs.poll() {
                Poll::Ready(Some(Ok(swept))) => self.keep(swept, runs)?,
                Poll::Ready(Some(Err(_interruption))) => {
                    return runs.take_ended().into_iter().try_for_each(|one| self.keep(one, runs));
                }
                Poll::Ready(None) => return Ok(()),
                Poll::Pending if runs.work.is_overspent() => {
                    runs.work.end();
                    runs.work
                        .tell("abandoned the runs in progress, which had used up the budget; the total below omits them\n");
                    let ended = runs.take_ended();
                    return ended.into_iter().try_for_each(|one| self.keep(one, runs));
                }
                Poll::Pending => {}
            }
            self.examples.attend(runs.work)?;
            runs.status = self.status(&runs.tasks);
        }
        runs.work.end();
        Ok(())
    }

    fn keep(
        &mut self,
        Swept { record, run, cpu_time }: Swept,
        runs: &mut Runs<'_, '_>,
    ) -> Result<(), Failure> {
        let group = record.group as usize;
        if let Some(run) = run {
            self.offer_example(*run, runs)?;
            Arc::make_mut(&mut runs.tasks.groups[group].known).learn(&record);
        }
        self.log.add(&record)?;
        self.log.flush()?;
        self.tallies[group].add(&record);
        runs.tasks.learn(&record, cpu_time);
        Ok(())
    }

    /// Stores a run if it is the first of its kind, and has it explained unless that kind is skipped.
    fn offer_example(&mut self, example: Executed, runs: &mut Runs<'_, '_>) -> Result<(), Failure> {
        let record = &example.record;
        let group = record.group as usize;
        let case = runs.tasks.cases[group];
        let tally = &self.tallies[group];
        let known = tally.sightings();
        let mut exits = Vec::from_iter(&record.exits.0);
        exits.retain(|exit| !tally.exits().has(exit) && !known.skipped().has_exit(exit));
        if !exits.is_empty() {
            self.examples.add_exits((case, &example.run), &exits, runs.work)?;
        }
        let new = Vec::from_iter(record.sightings.iter().filter(|sighting| known.is_new(sighting)));
        let has_new_anomaly = new.iter().any(|sighting| !known.skipped().has(sighting));
        // In a comparison, a missed SLO is part of the answer.
        let is_first_miss = runs.tasks.plan.grid.is_none() && is_first_miss(tally, record);
        if has_new_anomaly || !exits.is_empty() || is_first_miss {
            let may_break = |code: &str| runs.tasks.plan.may_break(group, code);
            return self.examples.add((case, example), known, may_break, runs.work);
        }
        if new.is_empty() { Ok(()) } else { self.examples.add_skipped(case, example) }
    }

    /// The end of the line of progress.
    fn status(&self, schedule: &Schedule<'_>) -> String {
        let failures: usize = self.tallies.iter().map(Tally::failures).sum();
        let next = || Some(schedule.cases[*schedule.turns.front()?].scenario.name.clone());
        let activity =
            self.examples.status().or_else(next).unwrap_or_else(|| "the last runs".into());
        match schedule.plan.grid {
            Some(_) => activity,
            None => format!("{}: {activity}", counted(failures as u64, "failures")),
        }
    }
}
