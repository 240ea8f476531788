//! `wrack gameday run`: runs the checks and the steps of a day.

use std::path::Path;

use serde::Serialize;
use wrack_history::gameday::{
    CheckDone, GAMEDAY_FORMAT, GameDay, Part, Sign, Standing, StepDone, StopWatched, Stopped,
};
use wrack_history::{Run, shell};
use wrack_plain_text::document::{Line, Tone};
use wrack_plain_text::headline;
use wrack_plain_text::human::link;
use wrack_plain_text::text::{case, moment};
use wrack_play::{export_step, try_actions};
use wrack_reports::{GamedayReader, StepRuns};
use wrack_runner::{Catalogue, engines};
use wrack_runs::gameday::{signals, stopped};
use wrack_runs::group::{Group, GroupSummary};
use wrack_scenario::{Plan, Playlist, Signal, Step};

use super::plan::{self, PlanRuns};
use super::playlist::read_for;
use super::systems::{Placed, place, place_remedies};
use super::{JSON, remedies, write_html, write_step_pages};
use crate::cli::{self, Format, GamedayPage};
use crate::commands::system::{Placement, flags};
use crate::commands::work::{Terms, Work, unless_interrupted, with_progress};
use crate::commands::{files, with_engine};
use crate::exit::{Exit, Failure, outcome, shortfalls};
use crate::output::{self, Kind, print};
use crate::results;

/// Runs the checks and the steps, and writes the results and the report.
pub fn run(designs: &Catalogue, run: &cli::GamedayRun) -> Result<Exit, Failure> {
    let designs = &with_engine(designs, run.on.engine)?;
    let (page, format) = (&run.page, run.format);
    let paths = std::slice::from_ref(&page.playlist);
    let mut placement = Placement::new(designs, &run.running, paths, &page.out)?;
    let mut playlist =
        read_for(designs, &files::one(&page.playlist, &designs.names())?, placement.given())?;
    // The team may see the terminal.
    let is_secret = playlist.steps.iter().any(|step| step.hidden);
    placement.is_secret = is_secret;
    let steps = playlist.steps.iter_mut();
    let placed = steps.map(|step| place_remedies(&placement, designs, step)).collect();
    let designs = &place(&placement, designs, &mut playlist)?;
    output::lock_folder(&page.out)?;
    let day = new_day(&playlist, run);
    let work = Work::begin(Terms { is_secret, ..Terms::default() });
    let (runs, remedies) = Default::default();
    let mut day = DayRun { designs, placed, page, format, work, day, runs, remedies };
    if !run.on.engine.deterministic {
        day.print(format!("on {}: not deterministic", run.on.engine.name))?;
    }
    day.run_checks(&playlist)?;
    day.run_steps(&playlist)?;
    with_progress("writing the pages", || {
        write_step_pages(&page.out, &playlist, &day.day, &day.runs)
    })?;
    day.finish()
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
    /// For each remedy of each step.
    placed: Vec<Vec<Placed>>,
    page: &'a GamedayPage,
    format: Format,
    work: Work,
    day: GameDay,
    runs: Vec<StepRuns>,
    remedies: remedies::Stored,
}

/// The content of `gameday.json`.
#[derive(Serialize)]
struct Json<'a> {
    #[serde(flatten)]
    day: &'a GameDay,
    #[serde(flatten)]
    remedies: &'a remedies::Stored,
}

impl DayRun<'_> {
    /// Prints a line, unless the output is JSON.
    fn print(&self, line: impl Into<Line>) -> Result<(), Failure> {
        if self.format == Format::Human { output::show(line.into()) } else { Ok(()) }
    }

    fn run_checks(&mut self, playlist: &Playlist) -> Result<(), Failure> {
        let has_hidden_steps = playlist.steps.iter().any(|step| step.hidden);
        for check in &playlist.checks {
            let (standing, found) = match &check.plan {
                None => (Standing::Open, "the team checks this".into()),
                Some(plan) => match self.run_unless_interrupted(plan, &[])? {
                    Some(PlanRuns { group, .. }) => (group.standing(), group_line(&group)),
                    None => (Standing::Unknown, "not run".into()),
                },
            };
            let word = if check.plan.is_none() { "manual:".into() } else { Line::from(standing) };
            let line = labelled("check").join(word);
            // A check usually runs the scenario of a step.
            if has_hidden_steps && standing == Standing::AsExpected {
                self.print(line)?;
            } else {
                self.print(line.text(format!(" {} ({found})", check.title)))?;
            }
            self.day.checks.push(CheckDone { title: check.title.clone(), standing, found });
            if matches!(standing, Standing::NotAsExpected | Standing::Unknown) {
                let result =
                    if standing == Standing::Unknown { "was inconclusive" } else { "failed" };
                let because = format!("the check \"{}\" {result}", check.title);
                self.stop(0, because)?;
            }
        }
        Ok(())
    }

    /// The runs of a check or step. A signal stops the day instead.
    fn run_unless_interrupted(
        &mut self,
        plan: &Plan,
        signals: &[Signal],
    ) -> Result<Option<PlanRuns>, Failure> {
        let runs = unless_interrupted(plan::run(&mut self.work, self.designs, plan, signals))?;
        if runs.is_none() {
            self.stop(self.day.steps.len(), "the command was interrupted".into())?;
        }
        Ok(runs)
    }

    fn stop(&mut self, after_step: usize, because: String) -> Result<(), Failure> {
        if self.day.stopped.is_none() {
            self.day.stopped = Some(Stopped { after_step, because: because.clone() });
            self.print(Line::styled(Tone::Doubt, "stopped").text(": ").hang().text(because))?;
        }
        Ok(())
    }

    fn run_steps(&mut self, playlist: &Playlist) -> Result<(), Failure> {
        for (index, step) in playlist.steps.iter().enumerate() {
            let runs = match self.day.stopped {
                Some(_) => None,
                None => self.run_unless_interrupted(&step.plan, &step.signals)?,
            };
            let Some(PlanRuns { group, runs, example, mut example_run }) = runs else {
                let title = if step.hidden { "hidden" } else { &step.title };
                self.print(
                    labelled(&format!("step {}", index + 1)).text(format!("not run: {title}")),
                )?;
                self.day.steps.push(not_run(step));
                continue;
            };
            let seen = signals(step, &runs, example);
            let of_signals = seen.iter().map(|signal| signal.standing);
            let of_signals = of_signals.filter(|standing| *standing != Standing::Open).max();
            let standing = group.standing().max(of_signals.unwrap_or_default());
            let folder = self.write_result(&mut example_run)?;
            let done = StepDone {
                found: group.found,
                standing,
                signals: seen,
                example_seed: Some(example_run.seed),
                result: Some(folder),
                slos: example_run.slos.clone(),
                alerts: example_run.alerts.clone(),
                ..not_run(step)
            };
            self.print_step(index + 1, &done, &group)?;
            self.day.steps.push(done);
            let stop = stopped(&playlist.stops, standing, &runs);
            let mut remedy_runs =
                self.run_remedies(step, index, example_run.seed, stop.is_some())?;
            self.remedies.write(&step.remedies, index, &mut remedy_runs, &self.page.out)?;
            let exported = with_progress("preparing the step's pages", || {
                let mut exported =
                    export_step(step, index, example_run, &remedy_runs, self.designs);
                if exported.evidence.is_some() {
                    exported.actions = try_actions(step, self.designs, exported.run.seed);
                }
                exported
            });
            self.runs.push(exported);
            if let Some(because) = stop {
                self.stop(index + 1, because)?;
            }
        }
        Ok(())
    }

    /// Writes the result of the current step, and returns its folder. No two steps share one.
    fn write_result(&self, run: &mut Run) -> Result<String, Failure> {
        let mut folder = results::folder_of(run).display().to_string();
        if self.day.steps.iter().any(|step| step.result.as_ref() == Some(&folder)) {
            folder = format!("step-{}/{folder}", self.day.steps.len() + 1);
        }
        results::write(run, &self.page.out.join(&folder))?;
        Ok(folder)
    }

    /// Once a stop condition holds, no further fault reaches a running system.
    fn run_remedies(
        &mut self,
        step: &Step,
        index: usize,
        seed: u64,
        stops: bool,
    ) -> Result<Vec<remedies::RemedyRun>, Failure> {
        let mut runs = Vec::new();
        for (remedy, placed) in step.remedies.iter().zip(&self.placed[index]) {
            let run = match placed {
                Err(why) => Err(why.clone()),
                Ok(_) if stops && remedy.plan.scenario.system().is_some() => {
                    Err("a stop condition ended the day".into())
                }
                Ok(designs) => remedies::run(&mut self.work, designs, remedy, seed),
            };
            if !step.hidden {
                let result = run.as_ref().map_or_else(
                    |why| format!("not run: {why}").into(),
                    |run| headline::styled(run, "with the same seed"),
                );
                let line = labelled("").text(format!("remedy: {} → ", remedy.title));
                self.print(line.join(result).hang_at(10))?;
            }
            runs.push(run);
        }
        Ok(runs)
    }

    fn print_step_pages(&self) -> Result<(), Failure> {
        for (word, reader) in
            [("team", GamedayReader::Team), ("answers", GamedayReader::Facilitator)]
        {
            let first = self.page.out.join(reader.file(1));
            match self.runs.len() {
                0 => (),
                1 => self.print(link(word, first.display()))?,
                last => {
                    self.print(link(word, first.display()).text(" to ").text(reader.file(last)))?
                }
            }
        }
        Ok(())
    }

    /// The team may see the terminal, so a hidden step is described only if it is not as expected.
    fn print_step(&self, number: usize, done: &StepDone, group: &Group) -> Result<(), Failure> {
        let StepDone { title, standing, hidden, .. } = done;
        let line = labelled(&format!("step {number}")).join(*standing);
        if *hidden && *standing == Standing::AsExpected {
            return self.print(line.text(" (hidden from the team; the report has the answer)"));
        }
        self.print(line.text(format!(" {title} ({})", group_line(group))))?;
        for signal in &done.signals {
            let within = signal.within_ns.map(wrack_history::duration::format);
            let within = within.map(|within| format!(" within {within}")).unwrap_or_default();
            let what = format!("{}{within}", wrack_plain_text::text::sign(&signal.sign));
            self.print(match signal.standing {
                Standing::Open => labelled("").text(format!("manual: {what}")),
                Standing::AsExpected => {
                    let words = format!(": {what}, in {} of {} seeds", signal.seeds, done.seeds);
                    labelled("").toned(Tone::Good, "seen").text(words)
                }
                _ => {
                    let alike = done
                        .alerts
                        .iter()
                        .filter(|it| signal.sign == Sign::Alert(it.severity.as_str().into()));
                    let fired = alike.filter_map(|alert| alert.fired_ns).min();
                    let fired =
                        fired.map(|ns| format!("; in the run shown, it fired at {}", moment(ns)));
                    let (seen, fired) = (signal.seeds, fired.unwrap_or_default());
                    let words = format!(": {what} (seen in {seen} of {} seeds){fired}", done.seeds);
                    labelled("").toned(signal.standing, "NOT SEEN").text(words)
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
        let json = Json { day: &self.day, remedies: &self.remedies };
        output::write_json(&self.page.out.join(JSON), Kind::GameDay, &json)?;
        match self.format {
            Format::Human => {
                self.print_step_pages()?;
                let playlist = shell::word(self.page.playlist.display());
                let out = match self.day.elsewhere {
                    true => format!(" --out {}", shell::word(self.page.out.display())),
                    false => String::new(),
                };
                let program = shell::program();
                let next = format!("{program} gameday postmortem {playlist}{out}");
                self.print(link("report", report.display()))?;
                self.print(link("next", next))?;
            }
            Format::Json => {
                let json = serde_json::to_string_pretty(&json).expect("a day is plain data");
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

/// A line that begins with a label in the left margin.
fn labelled(label: &str) -> Line {
    Line::from(label).text(" ").pad_to(8)
}

fn not_run(step: &Step) -> StepDone {
    let Plan { scenario, variant, seeds } = &step.plan;
    let open = |signal: &Signal| wrack_history::gameday::SignalSeen {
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
    let summary = GroupSummary::from(group);
    let line = format!("{}: {}", case(&group.scenario, &group.variant), outcome(&summary, "seeds"));
    let shortfalls = shortfalls(&summary);
    match shortfalls.lines().next().filter(|_| group.standing() != Standing::AsExpected) {
        Some(why) => format!("{line}; {}", why.trim_start()),
        None => line,
    }
}
