//! The post-mortem of a game day, filled in with everything that the results contain.

use askama::Template;
use wrack_history::Run;
use wrack_history::gameday::{GameDay, StepDone};
use wrack_history::served::longest_recovery;

use super::events::{self, Event};
use super::{brief, overview, report};
use crate::html::context::RunContext;
use crate::html::frame::{self, Group};
use crate::html::mark::Mark;
use crate::html::notes;
use crate::html::objectives::Objectives;
use crate::html::panel::{Audience, Panel};
use crate::{cause, headline, html, summary, text};

#[derive(Template)]
#[template(path = "gameday-postmortem.html")]
struct After<'a> {
    number: usize,
    question: &'a str,
    summary: Vec<(&'static str, String)>,
    signals: Vec<(Mark, String)>,
    moments: Vec<Event>,
    left_out: usize,
    objectives: Option<Objectives<'a>>,
    pages: Vec<[String; 4]>,
    replay: &'a str,
}

#[derive(Template)]
#[template(path = "gameday-blanks.html")]
struct Blanks;

/// The post-mortem of a game day: for each step a timeline, objectives, alerts and recovery, with
/// blank fields for what only the participants know.
///
/// Bounds: at most 400 events of a step are listed; the others are counted.
pub fn page(day: &GameDay, runs: &[(usize, Run)]) -> String {
    let commands = vec![("Repeat", day.replay.clone())];
    let head = brief::head_of("Post-mortem of a game day", &day.title, &day.objective, commands);
    let mut panels = vec![head, overview::summary(day)];
    panels.extend(overview::steps(day, runs, |step, number, run| match run {
        Some(run) => after(step, number, run),
        None => report::answer(step, number, None),
    }));
    panels.extend(overview::checks(day));
    panels.push(Panel::new("lessons", "Lessons learned", Audience::OnCall, Blanks));
    panels.push(notes::panel(""));
    let title = format!("Post-mortem: {}", text::label(&day.title));
    frame::page(&title, "gameday", vec![Group::apart(panels)])
}

fn after(step: &StepDone, number: usize, run: &Run) -> Panel {
    let context = RunContext::of(run, "");
    let (moments, left_out) = events::events(&context);
    let body = After {
        number,
        question: &step.question,
        summary: described(step, run),
        signals: step.signals.iter().map(|signal| overview::described(signal, step)).collect(),
        moments,
        left_out,
        objectives: Objectives::of(&context),
        pages: pages(step),
        replay: &run.replay,
    };
    let (id, title) = (format!("step-{number}"), format!("Step {number}"));
    Panel::new(id, title, Audience::Executive, body).counted(text::clip(&step.title, 120))
}

/// The key facts of a step: result, cause, times of faults, anomalies, alerts and recovery.
fn described(step: &StepDone, run: &Run) -> Vec<(&'static str, String)> {
    let first_fault = run.faults.iter().filter_map(|fault| fault.injected_ns).min();
    let called = step.alerts.iter().filter(|alert| alert.severity == "page");
    let called = called.filter(|alert| alert.fired_ns.is_some()).min_by_key(|a| a.fired_ns);
    let healed = run.faults.iter().filter_map(|fault| fault.healed_ns).max();
    let after = |ns: u64| {
        let since = first_fault.and_then(|first| ns.checked_sub(first));
        let since = since.map(|ns| format!(", {} after the first fault", text::short_duration(ns)));
        format!("{}{}", text::moment(ns), since.unwrap_or_default())
    };
    let unknown = || "not determined automatically: see the report of this run".into();
    let page = match called {
        Some(alert) => format!("{} ({})", after(alert.fired_ns.unwrap_or(0)), alert.windows),
        None if step.alerts.is_empty() => "the scenario has no alerts".into(),
        None => "none would have fired".into(),
    };
    vec![
        ("Scenario", html::name(run)),
        ("Result", headline::statement(run)),
        ("All seeds", overview::found(step)),
        ("Cause", cause::leading(run).unwrap_or_else(unknown)),
        ("First fault", first_fault.map_or("none was injected".into(), text::moment)),
        ("First anomaly", diverged(run, after)),
        ("First page alert", page),
        ("Last fault healed", healed.map_or("–".into(), after)),
        ("Recovery", recovered(step, run)),
    ]
}

/// When the first anomaly became visible.
fn diverged(run: &Run, after: impl Fn(u64) -> String) -> String {
    let Some(first) = summary::first_anomaly(run) else { return "none was found".into() };
    first.at_ns.map_or_else(|| "visible only in the complete history".into(), after)
}

/// The longest recovery from a fault, and when all alerts are resolved.
fn recovered(step: &StepDone, run: &Run) -> String {
    let fired = step.alerts.iter().filter_map(|alert| Some((alert.fired_ns?, alert)));
    let fired: Vec<_> = fired.collect();
    let over = fired.iter().map(|(fired, alert)| Some(fired + alert.recovered_after_ns?));
    let alerts = match over.collect::<Option<Vec<u64>>>() {
        _ if fired.is_empty() => None,
        Some(over) => {
            over.into_iter().max().map(|ns| format!("alerts are resolved at {}", text::moment(ns)))
        }
        None => Some("an alert is not resolved by the end of its windows".into()),
    };
    let recovery = longest_recovery(&run.history, run.clients).map(|recovery| recovery.to_string());
    let is_stuck = run.anomalies().any(|anomaly| anomaly.code == "LIVE");
    let stuck = is_stuck.then(|| "liveness is violated".to_owned());
    let parts: Vec<String> = recovery.into_iter().chain(stuck).chain(alerts).collect();
    if parts.is_empty() { "no fault was healed".into() } else { parts.join("; ") }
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
