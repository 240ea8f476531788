//! `wrack gameday`: writes the briefing, runs the day, and writes the post-mortem.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use wrack_history::gameday::{
    CheckDone, GAMEDAY_FORMAT, GameDay, Part, Sign, Standing, StepDone, StopWatched, Stopped,
};
use wrack_history::{Run, shell};
use wrack_runner::gameday::{signals, stopped};
use wrack_runner::{Case, Group, GroupSummary, engines};
use wrack_scenario::{Given, Plan, Playlist, Scenario, Step, read_playlist};

use super::system::{Placement, flags};
use super::{files, run, watch::watch, with_engine};
use crate::Catalogue;
use crate::cli::{self, Format, Gameday, GamedayPage};
use crate::exit::{Exit, Failure, shortfalls};
use crate::output::{print, read_text, write_file};
use crate::results;
use crate::source::{self, Source};

/// The results of `run`, which `postmortem` reads.
const JSON: &str = "gameday.json";
/// With `--watch`, the browser reloads the page every two seconds, without a script.
const REFRESH: &str = "<meta http-equiv=\"refresh\" content=\"2\">";

/// Runs a command for game days, once or each time one of its files is saved.
pub fn gameday(designs: &Catalogue, what: &Gameday) -> Result<Exit, Failure> {
    let page = match what {
        Gameday::Brief(page) | Gameday::Postmortem(page) => page,
        Gameday::Run(run) => &run.page,
    };
    if let Gameday::Run(run) = what {
        super::limit_jobs(run.jobs)?;
    }
    let once = || match what {
        Gameday::Brief(page) => brief(designs, page),
        Gameday::Run(run) => day(designs, run),
        Gameday::Postmortem(page) => postmortem(designs, page),
    };
    if !page.watch {
        return once();
    }
    let playlist = source::one(&page.playlist).map_err(Failure::usage)?;
    if let Source::BuiltIn { name, .. } = playlist {
        let message = format!("--watch needs a file, and {name} is built in: copy it first");
        return Err(Failure::usage(format!("{message} ({} new --copy {name})", shell::program())));
    }
    watch(once, || sources(designs, &playlist, page, matches!(what, Gameday::Postmortem(_))))
}

/// The files that a page depends on: the playlist, its scenarios, and for the post-mortem the results of `run`.
fn sources(
    designs: &Catalogue,
    playlist: &Source,
    page: &GamedayPage,
    is_postmortem: bool,
) -> Vec<PathBuf> {
    let opened = RefCell::new(vec![playlist.clone()]);
    let text = playlist.text().unwrap_or_default();
    let note = |file: &str| {
        opened.borrow_mut().extend(scenario_source(playlist, file));
        Err(String::new())
    };
    let _ = read_playlist("", &text, &designs.names(), note);
    let files = opened.into_inner().into_iter().filter_map(|source| match source {
        Source::File(path) => Some(path),
        _ => None,
    });
    files.chain(is_postmortem.then(|| page.out.join(JSON))).collect()
}

fn brief(designs: &Catalogue, page: &GamedayPage) -> Result<Exit, Failure> {
    let playlist = read(designs, &files::one(&page.playlist, &designs.names())?)?;
    write_page(page, "brief.html", wrack_reports::gameday_brief(&playlist, false))?;
    write_page(page, "facilitator.html", wrack_reports::gameday_brief(&playlist, true))?;
    Ok(Exit::AsExpected)
}

fn postmortem(designs: &Catalogue, page: &GamedayPage) -> Result<Exit, Failure> {
    let playlist = read(designs, &files::one(&page.playlist, &designs.names())?)?;
    let path = page.out.join(JSON);
    let shown = path.display();
    let playlist_word = shell::word(page.playlist.display());
    let command = format!("{} gameday run {playlist_word}", shell::program());
    let first = format!("run the day first: {command}");
    if !path.exists() {
        return Err(Failure {
            exit: Exit::File,
            message: format!("{shown} does not exist: {first}"),
        });
    }
    let text = read_text(&path)?;
    let day: GameDay = serde_json::from_str(&text).map_err(|error| {
        let place = format!("{shown}:{}:{}", error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the file: {error}"))
    })?;
    if day.format != GAMEDAY_FORMAT {
        let message = format!("{shown}: format {} is unknown: {first}", day.format);
        return Err(Failure::input(message));
    }
    if day.playlist_hash != playlist.hash {
        let message = "the playlist or one of its scenarios has changed since the day was run";
        let playlist = page.playlist.display();
        return Err(Failure::input(format!("{playlist}: {message}: run it again: {command}")));
    }
    let mut runs = Vec::new();
    for (index, step) in day.steps.iter().enumerate() {
        if let Some(folder) = &step.result {
            runs.push((index, results::read(&page.out.join(folder))?));
        }
    }
    write_page(page, "postmortem.html", wrack_reports::gameday_postmortem(&day, &runs))?;
    Ok(Exit::AsExpected)
}

fn write_page(page: &GamedayPage, name: &str, html: String) -> Result<(), Failure> {
    let path = page.out.join(name);
    write_html(page, &path, html)?;
    print(format!("wrote {}\n", path.display()))
}

fn write_html(page: &GamedayPage, path: &Path, html: String) -> Result<(), Failure> {
    let html = match page.watch {
        true => html.replacen("<head>", &format!("<head>{REFRESH}"), 1),
        false => html,
    };
    write_file(path, |to| to.write_all(html.as_bytes()))
}

/// Reads a playlist and its scenarios. A scenario that occurs several times is read once.
pub fn read(designs: &Catalogue, playlist: &Source) -> Result<Playlist, Failure> {
    read_for(designs, playlist, Given::default())
}

/// Reads a game day that will be run on the given system, or in the given time.
fn read_for(designs: &Catalogue, playlist: &Source, given: Given<'_>) -> Result<Playlist, Failure> {
    let text = files::text(playlist)?;
    let shown = playlist.path().display().to_string();
    let known = RefCell::new(BTreeMap::<Source, Result<Scenario, String>>::new());
    let open = |file: &str| {
        let source = scenario_source(playlist, file)?;
        let mut known = known.borrow_mut();
        known.entry(source.clone()).or_insert_with(|| scenario(designs, &source, given)).clone()
    };
    read_playlist(&shown, &text, &designs.names(), open).map_err(|diagnostics| {
        anstream::eprintln!("{}", diagnostics.render(true));
        Failure::input(format!("{shown}: the game day has errors"))
    })
}

fn scenario(designs: &Catalogue, source: &Source, given: Given<'_>) -> Result<Scenario, String> {
    let names = designs.names();
    let text = files::scenario_text(source, &names).map_err(|failure| failure.message)?;
    let shown = source.path().display().to_string();
    wrack_scenario::read_for(&shown, &text, &names, given).map_err(|diagnostics| {
        anstream::eprintln!("{}", diagnostics.render(true));
        format!("{shown} has errors, which are printed separately")
    })
}

/// Finds a scenario of a playlist by its path relative to the playlist, or by its name as on the command line.
fn scenario_source(playlist: &Source, word: &str) -> Result<Source, String> {
    let path = resolve(playlist.path(), word);
    match path.exists() || !source::is_name(Path::new(word)) {
        true => Ok(Source::File(path)),
        false => source::one(Path::new(word)),
    }
}

/// Converts a path relative to the playlist to one relative to the working folder, and shortens `a/../b` to `b`.
fn resolve(playlist: &Path, file: &str) -> PathBuf {
    let mut path = PathBuf::new();
    for part in playlist.parent().unwrap_or(Path::new("")).join(file).components() {
        let inside = matches!(path.components().next_back(), Some(Component::Normal(_)));
        match part {
            Component::ParentDir if inside => drop(path.pop()),
            Component::CurDir => (),
            part => path.push(part),
        }
    }
    path
}

/// Runs the checks and the steps, and writes the results and the report.
fn day(designs: &Catalogue, run: &cli::GamedayRun) -> Result<Exit, Failure> {
    let designs = &with_engine(designs, run.on.engine)?;
    let (page, format) = (&run.page, run.format);
    let paths = std::slice::from_ref(&page.playlist);
    let placement = Placement::new(designs, &run.running, paths, &page.out)?;
    let mut playlist =
        read_for(designs, &files::one(&page.playlist, &designs.names())?, placement.given())?;
    let designs = &place(&placement, &run.running, designs, &mut playlist)?;
    let day = new_day(&playlist, run);
    let mut day = DayRun { designs, page, format, day, runs: Vec::new() };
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
        if scenario.subject.is_some() {
            plan.variant = scenario.variants[0].clone();
        }
        if scenario.subject.as_ref().is_some_and(|subject| !subject.system.is_supervised) {
            plan.seeds.end = plan.seeds.start + 1;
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
    let subject = playlist.steps.iter().find_map(|step| step.plan.scenario.subject.as_ref());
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
        engine: match subject.map(|subject| &subject.system) {
            Some(system) if system.is_supervised => wrack_runner::VIRTUAL,
            Some(system) if system.programs.is_none() => wrack_runner::EXTERNAL,
            _ => run.on.engine.name,
        }
        .into(),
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
                Some(plan) => {
                    let group = run_plan(self.designs, plan)?.group;
                    (group.standing, group_line(&group))
                }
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

    fn stop(&mut self, after_step: usize, because: String) -> Result<(), Failure> {
        if self.day.stopped.is_none() {
            self.day.stopped = Some(Stopped { after_step, because: because.clone() });
            self.print(format!("stopped: {because}"))?;
        }
        Ok(())
    }

    fn run_steps(&mut self, playlist: &Playlist) -> Result<(), Failure> {
        for (index, step) in playlist.steps.iter().enumerate() {
            if self.day.stopped.is_some() {
                let title = if step.hidden { "hidden" } else { &step.title };
                self.print(format!("step {}  not run: {title}", index + 1))?;
                self.day.steps.push(not_run(step));
                continue;
            }
            let PlanRuns { group, runs, example, mut example_run } =
                run_plan(self.designs, &step.plan)?;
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
/// is not as expected, otherwise the first.
///
/// Errors: a running system did not start.
fn run_plan(designs: &Catalogue, plan: &Plan) -> Result<PlanRuns, Failure> {
    let Plan { scenario, variant, seeds } = plan;
    let case = Case { scenario, design: designs.of(scenario), variant };
    let mut group = case.group();
    let mut runs = Vec::new();
    let mut best: Option<(u8, usize, Run)> = None;
    run::each(case, seeds.clone(), Case::observed, |run| {
        let standing = group.add(&run);
        let rank = match (run.found(), standing) {
            (true, _) => 2,
            (false, Standing::AsExpected) => 0,
            (false, _) => 1,
        };
        let reduced = reduced(&run);
        if best.as_ref().is_none_or(|(before, ..)| rank > *before) {
            best = Some((rank, runs.len(), run));
        }
        runs.push(reduced);
        Ok(())
    })?;
    let (_, example, mut example_run) = best.expect("a range of seeds is never empty");
    example_run.picture = case.picture(&example_run);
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
    let Group { scenario, variant, expected, found, seeds, .. } = group;
    let expected = wrack_plain_text::text::shown(expected);
    let line = format!("{scenario} {variant} → {expected} in {found} of {seeds} seeds");
    let shortfalls = shortfalls(&GroupSummary::from(group));
    match shortfalls.lines().next().filter(|_| group.standing != Standing::AsExpected) {
        Some(why) => format!("{line}; {}", why.trim_start()),
        None => line,
    }
}
