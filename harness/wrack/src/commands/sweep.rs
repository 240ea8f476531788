//! `wrack sweep`: runs many seeds on all cores, and stores each run when it ends.

mod advice;

use std::collections::VecDeque;
use std::path::Path;

use wrack_history::{Run, Seed};
use wrack_plain_text::text::counted;
use wrack_runner::Case;
use wrack_runner::swarm::is_general;
use wrack_runner::sweep::{GroupReport, Record, Tally};
use wrack_scenario::Scenario;

use super::system::{Placement, rehearse};
use super::work::{self, Results, SharedCase, Task, Terms, Work, signal, unless_interrupted};
use super::{files, limit_jobs, run, with_engine};
use crate::Catalogue;
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::print;
use crate::results;
use crate::sweeps::{self, Log, Plan, SeedOrder};

/// Runs all seeds of all groups that are not stored yet, and prints the summary.
pub fn sweep(designs: &Catalogue, options: &cli::Sweep) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let (designs, mut scenarios) = scenarios(designs, options)?;
    files::renew(&mut scenarios, &designs);
    let cases = run::cases(&designs, &scenarios, &options.variant)?;
    files::print_fixed_seeds(cases.iter().map(|case| case.scenario));
    if options.guided {
        verify_guided(&cases)?;
    }
    // A system that does not start would fail in every seed, and slowly.
    for case in cases.iter().filter(|case| case.design.abilities.has_rehearsal) {
        work::wait_for(SharedCase::of(*case).task(|case| rehearse(case, 0)))??;
    }
    let plan = Plan::new(&cases, options);
    let mut log = Log::open(&options.out, &plan, options.resume)?;
    let mut tallies = plan.tallies();
    let mut schedule = Schedule::new(&cases, &plan, options);
    log.resume(&plan, &mut tallies, &mut schedule.orders)?;
    let mut work = Work::begin(Terms {
        runs: plan.runs(),
        runs_before: tallies.iter().map(Tally::seeds).sum(),
        time_limit: options.time_limit,
        // One for each group, because they take turns.
        runs_min: cases.len() as u64,
        logs_progress: true,
        ..Terms::default()
    });
    unless_interrupted(keep_runs(work.tasks("no result yet", schedule), &mut log, &mut tallies))?;
    let json = options.format == Format::Json;
    let is_interrupted = signal::has_arrived();
    let is_cut = plan.absent(&mut tallies) > 0 || is_interrupted;
    let advice = |group: &GroupReport| {
        let mut general = cases.iter().filter(|case| is_general(case.scenario));
        let case = general.find(|case| case.scenario.name == group.summary.scenario)?;
        Some(advice::advice(*case, group))
    };
    let exit = sweeps::finish(&options.out, &plan, &tallies, json, &advice)?;
    for (case, tally) in
        cases.iter().zip(&tallies).filter(|(case, _)| case.design.abilities.is_black_box && !json)
    {
        tally
            .first_failure()
            .map_or(Ok(()), |seed| print(format!("run it: {}\n", case.command(seed))))?;
    }
    if is_cut {
        let why = if is_interrupted { "interrupted" } else { "time limit reached" };
        let runs = work::runs_of(tallies.iter().map(Tally::seeds).sum(), plan.runs());
        let line = format!("{why} after {runs}: continue with --resume\n");
        if json { anstream::eprint!("{line}") } else { print(line)? }
    }
    Ok(if is_interrupted { Exit::Interrupted } else { exit })
}

/// The scenarios with their systems. Without any, the general search of the system on the command line.
///
/// Errors: a system runs in real time.
fn scenarios(
    designs: &Catalogue,
    options: &cli::Sweep,
) -> Result<(Catalogue, Vec<Scenario>), Failure> {
    let paths = &options.scenarios.paths;
    let placement = Placement::new(designs, &options.running, paths, Path::new(""))?;
    let sources = placement.sources(paths, designs)?;
    let (designs, scenarios) = placement.place(designs, placement.scenarios(sources, designs)?)?;
    let is_in_real_time = |scenario: &&Scenario| designs.of(scenario).abilities.runs_alone;
    match scenarios.iter().find(is_in_real_time) {
        Some(scenario) => Err(Failure::usage(format!(
            "{}: a sweep of a running system needs --time virtual",
            scenario.path
        ))),
        None => Ok((designs, scenarios)),
    }
}

/// Checks that every scenario has a swarm, which draws the faults of branches.
fn verify_guided(cases: &[Case<'_>]) -> Result<(), Failure> {
    let without = cases.iter().filter(|case| case.scenario.swarm.is_none());
    let without: Vec<&str> = without.map(|case| case.scenario.name.as_str()).collect();
    if !without.is_empty() {
        let names = without.join(", ");
        return Err(Failure::usage(format!(
            "--guided needs a [swarm] in every scenario: there is none in {names}"
        )));
    }
    Ok(())
}

/// The runs of a sweep, in their order.
struct Schedule<'a> {
    options: &'a cli::Sweep,
    /// These three have one entry for each group.
    cases: &'a [Case<'a>],
    shared: Vec<SharedCase>,
    orders: Vec<SeedOrder>,
    /// The groups that have seeds left, the next one first. With a time limit they take turns, seed by seed.
    turns: VecDeque<usize>,
}

/// The result of a run in a sweep.
struct Swept {
    record: Record,
    /// The whole run if it has an anomaly: it may be the first of its kind.
    run: Option<Box<Run>>,
}

impl<'a> Schedule<'a> {
    fn new(cases: &'a [Case<'a>], plan: &Plan, options: &'a cli::Sweep) -> Self {
        let order =
            |(group, case): (_, &Case<'_>)| plan.order(group, case.scenario.phases.faults_ns);
        let orders = cases.iter().enumerate().map(order).collect();
        let shared = cases.iter().copied().map(SharedCase::of).collect();
        Self { options, cases, shared, orders, turns: (0..cases.len()).collect() }
    }

    fn task(&self, group: usize, seed: Seed) -> Task<Swept> {
        let cli::Sweep { stop_early, guided, .. } = *self.options;
        self.shared[group].task(move |case| {
            let scenario = case.scenario.branched(&seed);
            let case = Case { scenario: &scenario, ..case };
            let (run, states) = match () {
                () if stop_early => (case.until_found(seed.first), Vec::new()),
                () if guided => case.explore(seed.first),
                () => (case.run(seed.first), Vec::new()),
            };
            let record =
                Record { states, ..Record::new(group as u32, &run, scenario.swarm.is_some()) };
            Swept { run: (!record.signatures.is_empty()).then(|| Box::new(run)), record }
        })
    }
}

impl Iterator for Schedule<'_> {
    type Item = Task<Swept>;

    fn next(&mut self) -> Option<Task<Swept>> {
        loop {
            let group = *self.turns.front()?;
            match self.orders[group].next() {
                Some(seed) => {
                    self.turns.rotate_left(usize::from(self.options.time_limit.is_some()));
                    return Some(self.task(group, seed));
                }
                None if self.orders[group].is_waiting() => return None,
                None => self.turns.pop_front(),
            };
        }
    }
}

/// Logs and counts each run, and stores the first of each kind of failure in full.
fn keep_runs(
    mut results: Results<'_, Swept, Schedule<'_>>,
    log: &mut Log,
    tallies: &mut [Tally],
) -> Result<(), Failure> {
    while let Some(Swept { record, run }) = results.next().transpose()? {
        let group = record.group as usize;
        let case = results.tasks.cases[group];
        let is_first = record.signatures.iter().any(|one| !tallies[group].knows(one));
        if let Some(run) = run.filter(|_| is_first) {
            store(case, *run, results.tasks.options)?;
        }
        log.add(&record)?;
        log.flush()?;
        tallies[group].add(&record);
        results.tasks.orders[group].learn(&record);
        let failures: usize = tallies.iter().map(Tally::failures).sum();
        results.status =
            format!("{}: {}", counted(failures as u64, "failures"), case.scenario.name);
    }
    Ok(())
}

fn store(case: Case<'_>, mut run: Run, options: &cli::Sweep) -> Result<(), Failure> {
    let seed = run.whole_seed();
    let scenario = case.scenario.branched(&seed);
    let case = Case { scenario: &scenario, ..case };
    if options.stop_early {
        run = work::wait_for(SharedCase::of(case).task(move |case| case.run(seed.first)))?;
    }
    work::draw(case, &mut run);
    let folder = options.out.join(results::folder_of(&run));
    results::write(&mut run, &folder)
}
