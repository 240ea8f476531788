//! `wrack gameday run`: runs the checks and the steps of a day.

use std::path::Path;

use wrack_history::gameday::{
    CheckDone, GAMEDAY_FORMAT, GameDay, Part, Sign, Standing, StepDone, StopWatched, Stopped,
};
use wrack_history::run::Slo;
use wrack_history::{Run, shell};
use wrack_runner::{Case, Catalogue, engines};
use wrack_scenario::{Plan, Playlist, Step};
use wrack_search::gameday::{signals, stopped};
use wrack_search::group::{Group, GroupSummary};

use super::playlist::read_for;
use super::{JSON, write_html};
use crate::cli::{self, Format, GamedayPage};
use crate::commands::system::{Placement, flags};
use crate::commands::work::{self, Terms, Work, unless_interrupted};
use crate::commands::{files, with_engine};
use crate::exit::{Exit, Failure, shortfalls};
use crate::output::print;
use crate::results;

/// Runs the checks and the steps, and writes the results and the report.
pub fn run(designs: &Catalogue, run: &cli::GamedayRun) -> Result<Exit, Failure> {
    let designs = &with_engine(designs, run.on.engine)?;
    let (page, format) = (&run.page, run.format);
    let paths = std::slice::from_ref(&page.playlist);
    let placement = Placement::new(designs, &run.running, paths, &page.out)?;
    let mut playlist =
        read_for(designs, &files::one(&page.playlist, &designs.names())?, placement.given())?;
    let designs = &place(&placement, &run.running, designs, &mut playlist)?;
    let day = new_day(&playlist, run);
    // The team may see the terminal.
    let is_secret = playlist.steps.iter().any(|step| step.hidden);
    let work = Work::begin(Terms { is_secret, ..Terms::default() });
    let mut day = DayRun { designs, page, format, work, day, runs: Vec::new() };
    if !run.on.engine.deterministic {
        day.print(format!("on {}: not deterministic", run.on.engine.name))?;
    }
    day.run_checks(&playlist)?;
    day.run_steps(&playlist)?;
    day.finish()
}

/// Replaces the designs of all checks and steps by running systems. In real time each of these runs once, because it takes
/// as long as its scenario.
fn place(
    placement: &Placement<'_>,
    running: &cli::Running,
    designs: &Catalogue,
    playlist: &mut Playlist,
) -> Result<Catalogue, Failure> {
    let of_checks = playlist.checks.iter_mut().filter_map(|check| check.plan.as_mut());
    let of_steps = playlist.steps.iter_mut().map(|step| &mut step.plan);
    let plans: Vec<&mut Plan> = of_checks.chain(of_steps).collect();
    let scenarios = plans.iter().map(|plan| plan.scenario.clone()).collect();
    let (designs, placed) = placement.place(designs, scenarios)?;
    for (plan, scenario) in plans.into_iter().zip(placed) {
        let abilities = designs.of(&scenario).abilities;
        if abilities.is_black_box {
            plan.variant = scenario.variants[0].clone();
            if !abilities.must_repeat {
                plan.seeds.end = plan.seeds.start + 1;
            }
        }
        plan.scenario = scenario;
    }
    if running.system.is_some() {
        // An anomaly of a broken variant is no signal of the system that takes its place.
        for step in &mut playlist.steps {
            let expected = step.plan.variant.anomaly.clone();
            let is_its = |sign: &Sign| match sign {
                Sign::Anomaly(code) => Some(code) == expected.as_ref(),
                _ => true,
            };
            step.signals.retain(|signal| is_its(&signal.sign));
        }
    }
    Ok(designs)
}

/// The results of a day before its first check.
fn new_day(playlist: &Playlist, run: &cli::GamedayRun) -> GameDay {
    let parts = playlist.roles.iter().map(|role| Part {
        role: role.name.clone(),
        task: role.task.clone(),
        person: role.person.clone(),
    });
    let system = playlist.steps.iter().find_map(|step| step.plan.scenario.system());
    let stops = playlist.stops.iter();
    let stops =
        stops.map(|stop| StopWatched { sign: stop.sign.clone(), because: stop.because.clone() });
    GameDay {
        format: GAMEDAY_FORMAT,
        wrack_version: env!("CARGO_PKG_VERSION").into(),
        playlist: playlist.path.clone(),
        elsewhere: run.page.out != Path::new(cli::GAMEDAY_OUT),
        playlist_hash: playlist.hash.clone(),
        title: playlist.title.clone(),
        objective: playlist.objective.clone(),
        roles: parts.collect(),
        stops: stops.collect(),
        engine: system.map_or(run.on.engine.name, |system| system.abilities().engine).into(),
        replay: format!(
            "{} gameday run {}{}{}",
            shell::program(),
            shell::word(run.page.playlist.display()),
            engines::flag(run.on.engine),
            flags(&run.running)
        ),
        ..GameDay::default()
    }
}

struct DayRun<'a> {
    designs: &'a Catalogue,
    page: &'a GamedayPage,
    format: Format,
    work: Work,
    day: GameDay,
    /// The example run of each step, with the index of the step.
    runs: Vec<(usize, Run)>,
}

impl DayRun<'_> {
    /// Prints a line, unless the output is JSON.
    fn print(&self, line: String) -> Result<(), Failure> {
        if self.format == Format::Human { print(line + "\n") } else { Ok(()) }
    }

    fn run_checks(&mut self, playlist: &Playlist) -> Result<(), Failure> {
        let has_hidden_steps = playlist.steps.iter().any(|step| step.hidden);
        for check in &playlist.checks {
            let (standing, found) = match &check.plan {
                None => (Standing::Open, "the team checks this".into()),
                Some(plan) => match self.run_unless_interrupted(plan)? {
                    Some(PlanRuns { group, .. }) => (group.standing, group_line(&group)),
                    None => (Standing::Unknown, "not run".into()),
                },
            };
            let word = if check.plan.is_none() { "manual".into() } else { standing.to_string() };
            // A check usually runs the scenario of a step.
            self.print(match has_hidden_steps && standing == Standing::AsExpected {
                true => format!("check   {word}"),
                false => format!("check   {word}: {} ({found})", check.title),
            })?;
            self.day.checks.push(CheckDone { title: check.title.clone(), standing, found });
            if matches!(standing, Standing::NotAsExpected | Standing::Unknown) {
                let because = format!("the check \"{}\" is {}", check.title, word.to_lowercase());
                self.stop(0, because)?;
            }
        }
        Ok(())
    }

    /// The runs of a check or step. A signal stops the day instead.
    fn run_unless_interrupted(&mut self, plan: &Plan) -> Result<Option<PlanRuns>, Failure> {
        let runs = unless_interrupted(run_plan(&mut self.work, self.designs, plan))?;
        if runs.is_none() {
            self.stop(self.day.steps.len(), "the command was interrupted".into())?;
        }
        Ok(runs)
    }

    fn stop(&mut self, after_step: usize, because: String) -> Result<(), Failure> {
        if self.day.stopped.is_none() {
            self.day.stopped = Some(Stopped { after_step, because: because.clone() });
            self.print(format!("stopped: {because}"))?;
        }
        Ok(())
    }

    fn run_steps(&mut self, playlist: &Playlist) -> Result<(), Failure> {
        for (index, step) in playlist.steps.iter().enumerate() {
            let runs = match self.day.stopped {
                Some(_) => None,
                None => self.run_unless_interrupted(&step.plan)?,
            };
            let Some(PlanRuns { group, runs, example, mut example_run }) = runs else {
                let title = if step.hidden { "hidden" } else { &step.title };
                self.print(format!("step {}  not run: {title}", index + 1))?;
                self.day.steps.push(not_run(step));
                continue;
            };
            let seen = signals(step, &runs, example);
            let of_signals = seen.iter().map(|signal| signal.standing);
            let of_signals = of_signals.filter(|standing| *standing != Standing::Open).max();
            let standing = group.standing.max(of_signals.unwrap_or_default());
            let folder = results::folder_of(&example_run);
            results::write(&mut example_run, &self.page.out.join(&folder))?;
            let done = StepDone {
                found: group.found,
                standing,
                signals: seen,
                example_seed: Some(example_run.seed),
                result: Some(folder.display().to_string()),
                slos: example_run.slos.clone(),
                alerts: example_run.alerts.clone(),
                ..not_run(step)
            };
            self.print_step(index + 1, &done, &group)?;
            self.day.steps.push(done);
            self.runs.push((index, example_run));
            if let Some(because) = stopped(&playlist.stops, standing, &runs) {
                self.stop(index + 1, because)?;
            }
        }
        Ok(())
    }

    /// The team may see the terminal, so a hidden step is described only if it is not as expected.
    fn print_step(&self, number: usize, done: &StepDone, group: &Group) -> Result<(), Failure> {
        let StepDone { title, standing, hidden, .. } = done;
        if *hidden && *standing == Standing::AsExpected {
            return self
                .print(format!("step {number}  {standing}: hidden; the report has the answer"));
        }
        self.print(format!("step {number}  {}: {title} ({})", standing, group_line(group)))?;
        for signal in &done.signals {
            let within = signal.within_ns.map(wrack_history::duration::format);
            let within = within.map(|within| format!(" within {within}")).unwrap_or_default();
            let what = format!("{}{within}", wrack_plain_text::text::sign(&signal.sign));
            self.print(match signal.standing {
                Standing::Open => format!("        manual: {what}"),
                Standing::AsExpected => {
                    format!("        seen: {what}, in {} of {} seeds", signal.seeds, done.seeds)
                }
                _ => {
                    format!("        NOT SEEN: {what}, in {} of {} seeds", signal.seeds, done.seeds)
                }
            })?;
        }
        Ok(())
    }

    fn finish(mut self) -> Result<Exit, Failure> {
        let steps = self.day.steps.iter().map(|step| step.standing);
        let checks = self.day.checks.iter().map(|check| check.standing);
        let judged = steps.chain(checks).filter(|standing| *standing != Standing::Open);
        let worst = judged.max().unwrap_or_default();
        // Steps that did not run make the day inconclusive.
        let incomplete = if self.day.stopped.is_some() && self.not_all_ran() {
            Standing::Unknown
        } else {
            worst
        };
        self.day.standing = worst.max(incomplete);
        let html = wrack_reports::gameday_report(&self.day, &self.runs);
        let report = self.page.out.join("report.html");
        write_html(self.page, &report, html)?;
        results::write_json(&self.page.out.join(JSON), &self.day)?;
        match self.format {
            Format::Human => {
                let playlist = shell::word(self.page.playlist.display());
                let out = match self.day.elsewhere {
                    true => format!(" --out {}", shell::word(self.page.out.display())),
                    false => String::new(),
                };
                let program = shell::program();
                let next = format!("next    {program} gameday postmortem {playlist}{out}");
                self.print(format!("report  {}\n{next}", report.display()))?;
            }
            Format::Json => {
                let json = serde_json::to_string_pretty(&self.day).expect("a day is plain data");
                print(json + "\n")?;
            }
        }
        self.work.verify_uninterrupted()?;
        Ok(self.day.standing.into())
    }

    fn not_all_ran(&self) -> bool {
        self.day.steps.iter().any(|step| step.example_seed.is_none())
    }
}

struct PlanRuns {
    group: Group,
    /// All runs, reduced to what signals and stop conditions need.
    runs: Vec<Run>,
    /// The index of the example in `runs`.
    example: usize,
    /// The complete example, which the reports describe.
    example_run: Run,
}

/// Runs all seeds of a check or step. The example is the first run with the expected anomaly, otherwise the first that
/// is not as expected, otherwise the first with an expected miss, otherwise the first.
///
/// Errors: a running system did not start.
fn run_plan(work: &mut Work, designs: &Catalogue, plan: &Plan) -> Result<PlanRuns, Failure> {
    let Plan { scenario, variant, seeds } = plan;
    let case = Case { scenario, design: designs.of(scenario), variant };
    let mut group = Group::for_case(case);
    let mut runs = Vec::new();
    let mut best: Option<(u8, usize, Run)> = None;
    for run in work.runs(case, seeds.clone(), |case, seed| case.observed(seed)) {
        let run = run?;
        let standing = group.add(&run);
        let is_missed = |slo: &Slo| slo.met == Some(false) && variant.misses.contains(&slo.name);
        let rank = match (run.found(), standing) {
            (true, _) => 3,
            (false, Standing::AsExpected) => u8::from(run.slos.iter().any(is_missed)),
            (false, _) => 2,
        };
        let reduced = reduced(&run);
        if best.as_ref().is_none_or(|(before, ..)| rank > *before) {
            best = Some((rank, runs.len(), run));
        }
        runs.push(reduced);
    }
    let (_, example, mut example_run) = best.expect("a range of seeds is never empty");
    work::draw(case, &mut example_run);
    Ok(PlanRuns { group, runs, example, example_run })
}

/// The part of a run that signals and stop conditions need.
fn reduced(run: &Run) -> Run {
    let (judgements, slos) = (run.judgements.clone(), run.slos.clone());
    Run { judgements, slos, alerts: run.alerts.clone(), ..Run::default() }
}

fn not_run(step: &Step) -> StepDone {
    let Plan { scenario, variant, seeds } = &step.plan;
    let open = |signal: &wrack_scenario::Signal| wrack_history::gameday::SignalSeen {
        sign: signal.sign.clone(),
        within_ns: signal.within_ns,
        standing: Standing::Open,
        seeds: 0,
        at_ns: None,
    };
    StepDone {
        title: step.title.clone(),
        scenario: scenario.name.clone(),
        variant: variant.variant.to_string(),
        hidden: step.hidden,
        question: step.question.clone(),
        expected: variant.expected().into(),
        first_seed: seeds.start,
        seeds: seeds.end - seeds.start,
        standing: Standing::Open,
        signals: step.signals.iter().map(open).collect(),
        ..StepDone::default()
    }
}

/// The result of a group, and the first reason if it is not as expected.
fn group_line(group: &Group) -> String {
    let Group { scenario, variant, expected, verdicts: found, seeds, .. } = group;
    let expected = wrack_plain_text::text::shown(expected);
    let line = format!(
        "{} → {expected} in {found} of {seeds} seeds",
        wrack_plain_text::text::case(scenario, variant)
    );
    let shortfalls = shortfalls(&GroupSummary::from(group));
    match shortfalls.lines().next().filter(|_| group.standing != Standing::AsExpected) {
        Some(why) => format!("{line}; {}", why.trim_start()),
        None => line,
    }
}
