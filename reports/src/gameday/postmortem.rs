//! The post-mortem of a game day, filled in with everything that the results contain.

use askama::Template;
use wrack_history::Run;
use wrack_history::gameday::{GameDay, StepDone};

use super::board::Board;
use super::choices::Choices;
use super::events::{self, Event};
use super::figures::Figures;
use super::reveal::Faults;
use super::{StepRuns, brief, overview, report};
use crate::html::context::RunContext;
use crate::html::frame::{self, Group};
use crate::html::mark::Mark;
use crate::html::notes;
use crate::html::objectives::Objectives;
use crate::html::panel::{Audience, Panel};
use crate::plot::band::bands;
use crate::{cause, headline, html, summary, text};

#[derive(Template)]
#[template(path = "gameday-postmortem.html")]
struct After<'a> {
    number: usize,
    question: &'a str,
    summary: Vec<(&'static str, String)>,
    signals: Vec<(Mark, String)>,
    figures: Figures<'a>,
    faults: Faults,
    board: Board,
    remedies: Choices<'a>,
    moments: Vec<Event>,
    left_out: usize,
    objectives: Option<Objectives<'a>>,
    pages: Vec<[String; 4]>,
    replay: &'a str,
}

#[derive(Template)]
#[template(path = "gameday-blanks.html")]
struct Blanks;

/// The post-mortem of a game day: for each step its figures, charts, remedies, objectives, timeline and alerts, with
/// blank fields for what only the participants know.
///
/// Bounds: at most 400 events of a step are listed; the others are counted.
pub fn page(day: &GameDay, runs: &[StepRuns]) -> String {
    let commands = vec![("Repeat", day.replay.clone())];
    let head = brief::head_of("Game day post-mortem", day, commands);
    let mut panels = vec![head, overview::without_response(day)];
    panels.extend(overview::steps(day, runs, overview::ran, |step, number, run| match run {
        Some(run) => after(step, number, run),
        None => report::answer(step, number, None),
    }));
    panels.extend(overview::checks(day));
    panels.push(Panel::new("lessons", "Lessons learned", Audience::OnCall, Blanks));
    panels.push(notes::panel(""));
    let title = format!("Post-mortem: {}", text::label(&day.title));
    frame::page(&title, "gameday", vec![Group::apart(panels)])
}

fn after(step: &StepDone, number: usize, runs: &StepRuns) -> Panel {
    let run = &runs.run;
    let context = RunContext::of(run, "");
    let (moments, left_out) = events::events(&context);
    let body = After {
        number,
        question: &step.question,
        summary: described(step, runs),
        signals: step.signals.iter().map(|signal| overview::described(signal, step)).collect(),
        figures: Figures(&runs.recording.figures),
        faults: Faults::of(run),
        board: Board::new(&runs.recording.charts.dashboard, &bands(run)).without_changes(),
        remedies: Choices::remedies(runs),
        moments,
        left_out,
        objectives: Objectives::of(&context),
        pages: pages(step),
        replay: &run.replay,
    };
    let (id, title) = (format!("step-{number}"), format!("Step {number}"));
    Panel::new(id, title, Audience::Executive, body).counted(text::clip(&step.title, 120))
}

/// The key facts of a step: result, cause, times of faults and anomalies.
fn described(
    step: &StepDone,
    StepRuns { run, answer, .. }: &StepRuns,
) -> Vec<(&'static str, String)> {
    let first_fault = run.first_fault_ns();
    let healed = run.faults.iter().filter_map(|fault| fault.healed_ns).max();
    let after = |ns: u64| {
        let since = first_fault.and_then(|first| ns.checked_sub(first));
        let since = since.map(|ns| format!(", {} after the first fault", text::short_duration(ns)));
        format!("{}{}", text::moment(ns), since.unwrap_or_default())
    };
    let unknown = || "not determined automatically: see the report of this run".into();
    vec![
        ("Root cause", answer.clone()),
        ("Scenario", html::name(run)),
        ("Result", headline::statement(run)),
        ("All seeds", overview::found(step)),
        (
            "Evidence in this run",
            cause::leading(run).as_ref().map_or_else(unknown, cause::in_lines),
        ),
        ("First fault", first_fault.map_or("none was injected".into(), text::moment)),
        ("First anomaly", diverged(run, after)),
        ("Last fault ended", healed.map_or("–".into(), after)),
    ]
}

/// When the first anomaly became visible.
fn diverged(run: &Run, after: impl Fn(u64) -> String) -> String {
    let Some(first) = summary::first_anomaly(run) else { return "none was found".into() };
    first.at_ns.map_or_else(|| "visible only in the complete history".into(), after)
}

fn pages(step: &StepDone) -> Vec<[String; 4]> {
    let time = |ns: Option<u64>| ns.map_or("–".into(), text::short_duration);
    let one = |alert: &wrack_history::alert::Alert| {
        let fired = alert.fired_ns.map_or("would not have fired".into(), text::moment);
        let name = format!("{} {}", alert.severity, alert.windows);
        [name, fired, time(alert.detected_after_ns), time(alert.recovered_after_ns)]
    };
    step.alerts.iter().map(one).collect()
}
