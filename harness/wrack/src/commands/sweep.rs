//! `wrack sweep`: runs many seeds on all cores, and stores each run when it ends.

mod advice;

use std::io::{IsTerminal, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use wrack_history::seed::SEED_END;
use wrack_plain_text::text::counted;
use wrack_runner::swarm::{Coverage, is_general};
use wrack_runner::sweep::{GroupReport, Record, Tally};
use wrack_runner::{Case, parallel};
use wrack_scenario::Scenario;

use super::system::{Placement, rehearse};
use super::{files, limit_jobs, now, run, with_engine};
use crate::Catalogue;
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::print;
use crate::results;
use crate::sweeps::{self, Log, Plan, PlannedGroup, SeedOrder, Shard};

/// Initial and largest number of runs in a chunk. Time limit and interrupts are checked between chunks.
const CHUNK_FIRST: usize = 16;
const CHUNK_MAX: usize = 256;
/// The intended duration of a chunk. Slow runs get smaller chunks.
const CHUNK_TIME: Duration = Duration::from_millis(250);

static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Runs all seeds of all groups that are not stored yet, and prints the summary.
pub fn sweep(designs: &Catalogue, options: &cli::Sweep) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let (designs, scenarios) = &scenarios(designs, options)?;
    let cases = run::cases(designs, scenarios, &options.variant)?;
    files::print_fixed_seeds(cases.iter().map(|case| case.scenario));
    if options.guided {
        verify_guided(&cases)?;
    }
    // A system that does not start would fail in every seed, and slowly.
    let has_requests = |case: &&Case<'_>| {
        case.scenario.subject.as_ref().is_some_and(|subject| subject.system.programs.is_none())
    };
    cases.iter().filter(has_requests).try_for_each(|case| rehearse(*case, 0).map(drop))?;
    let plan = plan(&cases, options);
    let mut log = Log::open(&options.out, &plan, options.resume)?;
    let mut tallies = plan.tallies();
    let faults_ns = |case: &Case<'_>| case.scenario.phases.faults_ns;
    let orders = (0..).zip(&cases).map(|(place, case)| plan.order(place, faults_ns(case)));
    let mut orders: Vec<SeedOrder> = orders.collect();
    log.resume(&plan, &mut tallies, &mut orders)?;
    let progress = Progress::new(options, runs(&tallies));
    ctrlc::set_handler(|| INTERRUPTED.store(true, Ordering::Relaxed))
        .map_err(|error| Failure::file("the handler of interrupts", error))?;

    let group = |(case, order)| GroupSweep {
        case,
        chunk: CHUNK_FIRST,
        stop_early: options.stop_early,
        guided: options.guided,
        order,
    };
    let mut groups: Vec<GroupSweep<'_>> = cases.iter().copied().zip(orders).map(group).collect();
    // With a time limit, the groups alternate, and each runs at least one chunk. Otherwise, they run in sequence.
    let (mut first_round, mut left) = (true, true);
    while left {
        left = false;
        for (index, group) in groups.iter_mut().enumerate() {
            while !is_interrupted()
                && (first_round || !progress.is_over())
                && group.run_chunk(index as u32, &mut log, &mut tallies[index])?
            {
                left = true;
                progress.print(group.case.scenario, &tallies, plan.runs());
                if progress.limit.is_some() {
                    break;
                }
            }
        }
        first_round = false;
    }
    progress.clear();
    let json = options.format == Format::Json;
    let is_cut = plan.absent(&mut tallies) > 0 || is_interrupted();
    let names = designs.names();
    let advice = |group: &GroupReport| {
        let general = scenarios.iter().filter(|scenario| is_general(scenario));
        let scenario = general.into_iter().find(|one| one.name == group.summary.scenario)?;
        Some(advice::advice(scenario, group, &names))
    };
    let exit = sweeps::finish(&options.out, &plan, &tallies, json, &advice)?;
    for (case, tally) in
        cases.iter().zip(&tallies).filter(|(case, _)| case.scenario.subject.is_some() && !json)
    {
        tally
            .first_failure()
            .map_or(Ok(()), |seed| print(format!("run it: {}\n", case.command(seed))))?;
    }
    if is_cut && !json {
        let why = if is_interrupted() { "interrupted" } else { "time limit reached" };
        let runs = progress.runs(&tallies, plan.runs());
        print(format!("{why} after {runs}: continue with --resume\n"))?;
    }
    Ok(if is_interrupted() { Exit::Interrupted } else { exit })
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
    match scenarios
        .iter()
        .find(|scenario| scenario.subject.is_some() && !designs.of(scenario).engine.deterministic)
    {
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

fn runs(tallies: &[Tally]) -> u64 {
    tallies.iter().map(Tally::seeds).sum()
}

fn is_interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}

fn plan(cases: &[Case<'_>], options: &cli::Sweep) -> Plan {
    let group = |Case { scenario, design, variant }: &Case<'_>| PlannedGroup {
        coverage: Coverage::of(scenario, design.info),
        scenario: scenario.name.clone(),
        scenario_hash: scenario.hash.clone(),
        variant: variant.variant.to_string(),
        seed: scenario.seed,
        expected: variant.expected().into(),
        share_per_million: variant.share_per_million,
        follows: variant.follows.iter().map(|follow| follow.code.clone()).collect(),
    };
    // With a time limit and without a range of seeds, the number of runs is unlimited.
    let endless = options.time_limit.is_some().then_some(0..SEED_END);
    let seeds = options.seeds.clone().or(endless).unwrap_or(0..1_000);
    let groups = cases.iter().map(group).collect();
    Plan::new(options.on.engine.name, groups, seeds, options.shard.map(Shard::from))
        .stopping_early(options.stop_early)
        .guided(options.guided)
}

struct GroupSweep<'a> {
    case: Case<'a>,
    chunk: usize,
    /// Whether runs end at their first linearizability anomaly.
    stop_early: bool,
    guided: bool,
    order: SeedOrder,
}

impl GroupSweep<'_> {
    /// Runs and stores the next chunk. Returns `false` if no seeds are left.
    fn run_chunk(
        &mut self,
        number: u32,
        log: &mut Log,
        tally: &mut Tally,
    ) -> Result<bool, Failure> {
        let case = self.case;
        let seeds = self.order.next(self.chunk);
        let began = now();
        // A full run is kept in memory only if it may be the first that shows its kind of failure.
        let runs = parallel::map(&seeds, |seed| {
            let scenario = case.scenario.branched(seed);
            let case = Case { scenario: &scenario, ..case };
            let (run, states) = match () {
                () if self.stop_early => (case.until_found(seed.first), Vec::new()),
                () if self.guided => case.explore(seed.first),
                () => (case.run(seed.first), Vec::new()),
            };
            let record = Record { states, ..Record::new(number, &run, scenario.swarm.is_some()) };
            let is_new = record.signatures.iter().any(|signature| !tally.knows(signature));
            (record, is_new.then(|| Box::new(run)))
        });
        for (record, run) in runs {
            let is_first = record.signatures.iter().any(|signature| !tally.knows(signature));
            if let Some(mut run) = run.filter(|_| is_first) {
                let scenario = case.scenario.branched(&record.seed);
                let case = Case { scenario: &scenario, ..case };
                if self.stop_early {
                    *run = case.run(record.seed.first);
                }
                run.picture = case.picture(&run);
                let folder = log.folder.join(results::folder_of(&run));
                results::write(&mut run, &folder)?;
            }
            log.add(&record)?;
            tally.add(&record);
            self.order.learn(&record);
        }
        log.flush()?;
        self.chunk = match began.elapsed() < CHUNK_TIME {
            true => (2 * self.chunk).min(CHUNK_MAX),
            false => (self.chunk / 2).max(parallel::threads()),
        };
        Ok(!seeds.is_empty())
    }
}

/// Checks the time limit, and prints the progress of the sweep.
struct Progress {
    began: Instant,
    limit: Option<Duration>,
    /// Whether only the time limit bounds the number of runs.
    endless: bool,
    /// When the progress was last printed.
    printed: std::cell::Cell<Option<Instant>>,
    /// The runs of a resumed sweep that were already done, and do not count for the rate.
    runs_before: u64,
}

impl Progress {
    fn new(options: &cli::Sweep, runs_before: u64) -> Self {
        let limit = options.time_limit;
        let endless = limit.is_some() && options.seeds.is_none();
        Self { began: now(), limit, endless, printed: None.into(), runs_before }
    }

    fn is_over(&self) -> bool {
        self.limit.is_some_and(|limit| self.began.elapsed() >= limit)
    }

    /// Prints the progress once a second on a terminal, and otherwise every ten seconds.
    fn print(&self, scenario: &Scenario, tallies: &[Tally], all: u64) {
        let terminal = std::io::stderr().is_terminal();
        let pause = Duration::from_secs(if terminal { 1 } else { 10 });
        let printed = self.printed.get().unwrap_or(self.began);
        if printed.elapsed() < pause {
            return;
        }
        self.printed.set(Some(now()));
        let runs = runs(tallies);
        let rate = (runs - self.runs_before) as f64 / self.began.elapsed().as_secs_f64();
        let left = match self.limit {
            Some(limit) => limit.saturating_sub(self.began.elapsed()).as_secs(),
            None => ((all - runs) as f64 / rate.max(0.001)) as u64,
        };
        let failures: usize = tallies.iter().map(Tally::failures).sum();
        let failures = counted(failures as u64, "failures");
        let name = &scenario.name;
        let runs = self.runs(tallies, all);
        let decimals = usize::from(rate < 10.0);
        let line = format!("{runs}, {rate:.decimals$}/s, {left} s left, {failures}: {name}");
        let _ = match terminal {
            true => write!(std::io::stderr(), "\r{line}\x1b[K"),
            false => writeln!(std::io::stderr(), "{line}"),
        };
    }

    /// `54 of 3000 runs`, or `54 runs` if their number is unlimited.
    fn runs(&self, tallies: &[Tally], all: u64) -> String {
        let of = if self.endless { String::new() } else { format!(" of {all}") };
        format!("{}{of} runs", runs(tallies))
    }

    /// Removes the progress line from the terminal.
    fn clear(&self) {
        if self.printed.get().is_some() && std::io::stderr().is_terminal() {
            let _ = write!(std::io::stderr(), "\r\x1b[K");
        }
    }
}
