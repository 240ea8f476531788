//! `wrack gate`: runs scenarios, and compares the results with a policy and a baseline.

mod baseline;
mod causes;
mod parts;
mod review;
mod search;
mod start;
mod stored;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use chrono::{DateTime, Datelike, Utc};
use parts::{Parts, Placed};
use wrack_history::gate::{Level, Problem};
use wrack_history::sort::OrderBy;
use wrack_history::{Catalogue as Names, Run, ScenarioKind, shell};
use wrack_reports::GateLocations;
use wrack_runner::{Case, Catalogue, Purpose, engines, result};
use wrack_runs::gate::{Baseline, Checks, Context, Known, METRICS, Observed, Observer, decide};
use wrack_runs::gate::{names, sources};
use wrack_runs::pipeline::{Executed, Plan, PlannedGroup};
use wrack_scenario::{Date, Policy, read_policy};

use super::work::{self, SharedCase, Terms, Work};
use super::{determinism, files, limit_jobs, require_deterministic, run, with_engine};
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::{self, GateFolder, print, read_text};
use crate::results;
use crate::source;

const DIFFERENT: &str = "the same seed gave two different runs";
/// Without `--seeds`, a swarm runs up to this many seeds to reach its required situations and faults.
const COVERAGE_SEEDS_MAX: u64 = 200;
const COVERAGE_SEEDS_STEP: u64 = 10;

/// Runs every variant of every scenario, decides whether the gate passes, and writes the reports for CI systems.
pub fn gate(designs: &Catalogue, options: &cli::Gate) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let mut folder = GateFolder::open(options)?;
    let mut policy = options.policy.as_deref().map(policy).transpose()?.unwrap_or_default();
    if options.baseline.is_none() && options.write_baseline.is_some() {
        // The tolerances will apply to the baseline that this gate creates.
        policy.tolerances.clear();
    }
    let baseline = options.baseline.as_deref().map(baseline::read).transpose()?;
    require_deterministic(options.on.engine)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let Parts { mut scenarios, reviewed, paths, search, sweeps } = Parts::read(designs, options)?;
    folder.begin()?;
    if folder.has_earlier_gate() {
        start::verify(&scenarios, search.as_ref(), options)?;
    }
    let mut job = Job {
        options,
        folder,
        policy: &policy,
        locations: GateLocations::default(),
        swept_seeds: None,
    };
    let mut observed = job.run_scenarios(&mut scenarios, &paths)?;
    for scenario in &reviewed {
        observed.push(review::observe(scenario, designs, options)?);
    }
    if let Some(search) = search.as_ref().filter(|search| search.runs) {
        observed.push(job.search(search.case())?);
    }
    observed.extend(job.judge_sweeps(&sweeps, search.as_ref(), designs)?);
    verify_distinct(&observed)?;
    let seeds = job.swept_seeds.clone().unwrap_or_else(|| job.seeds());
    let today = options.today.unwrap_or_else(today);
    let seeds = (seeds.start, seeds.end);
    let revision = wrack_runner::determinism::revision();
    let known = Known { policy: &policy, baseline: baseline.as_ref(), seeds, today, revision };
    let mut gate = decide(&known, &observed);
    if let Some(baseline) = &baseline {
        job.explain_metrics(&mut gate, baseline, &observed, (designs, &scenarios))?;
    }
    baseline::offer_renewal(&mut gate, options, baseline.as_ref());
    // A sweep stores only some of its runs.
    for finding in gate.cases.iter_mut().flat_map(|case| &mut case.findings) {
        finding.result.take_if(|result| !options.out.join(result).is_dir());
    }
    job.locations.resolve(&gate, sources::in_repository);
    job.folder.write(&gate, &job.locations)?;
    match options.format {
        Format::Human => output::show(wrack_reports::gate_human(&gate, &job.locations))?,
        Format::Json => print(output::gate::json(&gate))?,
    }
    if let Some(path) = &options.write_baseline {
        baseline::write(
            path,
            options.baseline.as_deref(),
            &gate,
            &Baseline::after(&known, &observed),
        )?;
    }
    job.folder.show_index();
    Ok(match gate.level {
        Level::Note | Level::Warning => Exit::AsExpected,
        Level::Unknown => Exit::Unknown,
        Level::Regression => Exit::Regression,
        Level::Failure => Exit::NotAsExpected,
    })
}

/// What the parts of one gate share.
struct Job<'a> {
    options: &'a cli::Gate,
    folder: GateFolder<'a>,
    policy: &'a Policy,
    locations: GateLocations,
    /// The seeds of a stored sweep, if the gate judges nothing else.
    swept_seeds: Option<Range<u64>>,
}

impl Job<'_> {
    fn seeds(&self) -> Range<u64> {
        self.options.seeds.clone().unwrap_or(self.policy.seeds.clone())
    }

    /// Runs all variants of scenarios, which a second process finds at these paths.
    fn run_scenarios(
        &mut self,
        placed: &mut [Placed],
        paths: &[PathBuf],
    ) -> Result<Vec<Observed>, Failure> {
        let mut cases = Vec::new();
        for (designs, scenarios) in placed {
            // Hand-written regressions are known only by their folder. The order affects no verdict.
            scenarios.order_by(|scenario| {
                scenario.kind != ScenarioKind::Regression
                    && !scenario.name.starts_with("regressions/")
            });
            files::renew(scenarios, designs);
            files::print_fixed_seeds(&*scenarios);
            let names = designs.names();
            for case in run::cases(designs, scenarios, "all")? {
                cases.push((case, context(case, &names)));
            }
        }
        let runs = cases.iter().map(|(case, _)| case.scenario.seeds(self.seeds()).count() as u64);
        let runs = Some(runs.fold(0, u64::saturating_add));
        let mut work = Work::begin(Terms { runs, ..Terms::default() });
        let mut groups = Vec::new();
        for (case, context) in cases {
            groups.push(self.run_group(&mut work, case, context)?);
        }
        verify_determinism(&mut groups, self.options, paths, &self.seeds())?;
        work.verify_uninterrupted()?;
        Ok(groups.into_iter().map(|group| group.observer.finish()).collect())
    }

    /// Runs the seeds of a case, and stores each run that a finding names.
    fn run_group<'a>(
        &mut self,
        work: &mut Work,
        case: Case<'a>,
        context: Context,
    ) -> Result<GroupRun<'a>, Failure> {
        let plan = Plan {
            purpose: Purpose::Gate,
            measures_traffic: true,
            ..Plan::new(case, case.scenario.seeds(self.seeds()))
        };
        let mut observer =
            self.observer(PlannedGroup::of(case), context, Some(result::command(case, None)));
        let mut digests = Vec::new();
        let abilities = case.design.abilities;
        // Otherwise chance would decide whether a correct system is unknown.
        let may_add_seeds =
            self.options.seeds.is_none() && case.scenario.seed.is_none() && !abilities.is_costly;
        let mut seeds = plan.seeds.clone();
        while !seeds.is_empty() {
            for executed in work.execute(&Plan { seeds: seeds.clone(), ..plan.clone() }) {
                let mut executed = executed?;
                if abilities.must_repeat && observer.observed.twice < self.policy.twice {
                    observer.observed.twice += 1;
                    if abilities.is_black_box {
                        executed = repeat(&plan, executed, &mut observer)?;
                    } else {
                        digests
                            .push((executed.run.seed, determinism::digests(executed.run.clone())));
                    }
                }
                self.folder.offer(&executed.run)?;
                if observer.add(&executed.record) {
                    let mut run = self.explain(case, executed.run)?;
                    let folder = self.options.out.join(results::folder_of(&run));
                    results::write(&mut run, &folder)?;
                }
            }
            let needs_more = may_add_seeds
                && observer.tally.seeds() < COVERAGE_SEEDS_MAX
                && !observer.tally.unreached().is_empty();
            seeds = seeds.end..seeds.end + if needs_more { COVERAGE_SEEDS_STEP } else { 0 };
        }
        Ok(GroupRun { case, observer, digests })
    }

    /// Starts to observe a group, live or stored.
    fn observer(
        &mut self,
        planned: PlannedGroup,
        context: Context,
        command: Option<String>,
    ) -> Observer {
        let inherited = context.inherited_lines.iter().map(|(path, lines)| (path, lines));
        for (path, lines) in
            [(&context.path, &context.objective_lines)].into_iter().chain(inherited)
        {
            for (name, line) in lines {
                let finding =
                    [&planned.scenario, planned.variant.as_str(), &Problem::Objective(name).name()];
                self.locations.add(finding, (path.clone(), *line));
            }
        }
        let mut observer = Observer::new(&planned, context, command);
        observer.observed.depends_on_machine &= !self.options.judge_times;
        observer
    }

    /// Adds the picture to a run, and the lines of a program to which its anomalies belong.
    fn explain(&mut self, case: Case<'_>, mut run: Run) -> Result<Run, Failure> {
        if !case.design.abilities.is_costly {
            work::draw(case, &mut run);
            return Ok(run);
        }
        let task = SharedCase::of(case).task(|case| (names::explain(case, &mut run), run));
        let (findings, run) = work::wait_for(task)?;
        for one in findings {
            if let Some(location) = one.location {
                self.locations.add([&run.scenario, &run.variant, &one.code], location);
            }
        }
        Ok(run)
    }
}

/// A baseline has one entry for each group.
fn verify_distinct(observed: &[Observed]) -> Result<(), Failure> {
    let mut names = BTreeSet::new();
    match observed.iter().find(|one| !names.insert((&one.scenario, &one.variant))) {
        Some(one) => {
            Err(Failure::usage(format!("{} is given twice: leave out one of them", one.scenario)))
        }
        None => Ok(()),
    }
}

/// What the gate needs to know about a case, including its file.
pub(super) fn context(case: Case<'_>, names: &Names) -> Context {
    let Case { scenario, variant, .. } = case;
    if scenario.kind == ScenarioKind::Search && scenario.system().is_some() {
        return search::context(case);
    }
    let mut context = Context::of(scenario, variant, names);
    context.checks = Some(checks(case));
    let path = Path::new(&scenario.path);
    // A pipe cannot be read again.
    if path.is_file() {
        let text = read_text(path).unwrap_or_default();
        context.objective_lines = scenario.objective_lines(&text);
        context.inherited_lines = wrack_scenario::architecture_file(&text).map(|file| {
            let shared = path.parent().unwrap_or(path).join(file);
            (shared.display().to_string(), scenario.inherited_objective_lines(&text))
        });
    } else {
        context.is_built_in = !source::built_in(path).is_empty();
    }
    context
}

fn checks(Case { scenario, design, variant }: Case<'_>) -> Checks {
    let guarantees = wrack_runner::judge::promises(scenario, design);
    Checks::of(scenario, variant, guarantees.iter().map(|(code, _)| code.as_str()))
}

fn policy(path: &Path) -> Result<Policy, Failure> {
    let known: Vec<_> = METRICS.iter().chain(wrack_metrics::ALL).copied().collect();
    let text = policy_text(path)?;
    read_policy(&path.display().to_string(), &text, &known).map_err(|diagnostics| {
        errln!("{}", diagnostics.render(true));
        let count = diagnostics.len();
        let errors = if count == 1 { "error" } else { "errors" };
        Failure::input(format!("{count} {errors} in the policy: nothing was run"))
    })
}

/// The text of a policy. If there is no file `gate`, that name stands for the built-in policy.
fn policy_text(path: &Path) -> Result<String, Failure> {
    if path == Path::new("gate") && !path.is_file() {
        errln!("using the built-in policy gate");
        return Ok(source::POLICY.into());
    }
    if path != Path::new(source::STANDARD_INPUT)
        && let Ok(false) = path.try_exists()
    {
        let message = "the file does not exist: did you mean gate, the built-in policy?";
        return Err(Failure::file(path.display(), message));
    }
    read_text(path)
}

struct GroupRun<'a> {
    case: Case<'a>,
    observer: Observer,
    /// The first seeds with the digests of their runs, which a second process must reproduce.
    digests: Vec<(u64, String)>,
}

/// Checks that a run of real programs repeats. Each run has its own processes, so this needs no second Wrack.
fn repeat(
    plan: &Plan,
    mut executed: Executed,
    observer: &mut Observer,
) -> Result<Executed, Failure> {
    let task = plan.case.task(|case| (executed.repeats(case, Purpose::Result), executed));
    let (repeats, executed) = work::wait_for(task)?;
    if !repeats {
        observer.differs(&executed.record.seed, DIFFERENT, None);
    }
    Ok(executed)
}

/// Runs the first seeds of designs again in a second process, and records the differences.
fn verify_determinism(
    groups: &mut [GroupRun<'_>],
    options: &cli::Gate,
    paths: &[PathBuf],
    seeds: &Range<u64>,
) -> Result<(), Failure> {
    let twice = groups.iter().map(|one| one.digests.len()).max().unwrap_or(0);
    for (index, seed) in (seeds.start..).take(twice).enumerate() {
        let mut words = determinism::flags_of(&options.set.single()?);
        words.push(format!("--print={seed}"));
        let second = determinism::second_process(paths, &words, options.on.engine)?;
        let second: BTreeSet<&str> = second.lines().collect();
        for GroupRun { case, observer, digests } in groups.iter_mut() {
            // If the scenario file specifies a seed, there is only one run.
            let Some((seed, digest)) = digests.get(index) else { continue };
            let difference = if !second.contains(digest.trim_end()) {
                determinism::first_difference(*case, *seed)?
            } else if !determinism::repeats_in_this_process(*case, *seed, digest)? {
                format!("  {}", determinism::OUTLIVES_A_RUN)
            } else {
                continue;
            };
            let Case { scenario, variant, .. } = *case;
            let text = format!("{} {DIFFERENT}:\n{difference}", variant.variant);
            let replay = format!(
                "{} verify-determinism {}{} --seed {seed}{}",
                shell::program(),
                shell::word(&scenario.path),
                scenario.flags(),
                engines::flag(options.on.engine)
            );
            observer.differs(&scenario.whole_seed(*seed), &text, Some(replay));
        }
    }
    Ok(())
}

/// The current date in UTC, which decides whether an allowed anomaly has expired.
#[expect(clippy::disallowed_methods, reason = "allowances expire in real time; no run reads it")]
pub(super) fn today() -> Date {
    let now = DateTime::<Utc>::from(SystemTime::now());
    Date { year: now.year() as u16, month: now.month() as u8, day: now.day() as u8 }
}
