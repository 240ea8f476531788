//! The report of a game day: a summary, then the question of each step. A click shows its answer.

use askama::Template;
use wrack_history::gameday::{GameDay, StepDone};
use wrack_history::shell;

use super::choices::Choices;
use super::{Reader, StepRuns, brief, overview};
use crate::html::frame::{self, Group};
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::{html, text};

#[derive(Template)]
#[template(path = "gameday-result.html")]
struct Answer<'a> {
    /// Absent if it is the title of the run.
    title: Option<&'a str>,
    found: String,
    /// Empty if it is the story of the run.
    answer: &'a str,
    signals: Vec<(Mark, String)>,
    number: usize,
    remedies: Option<Choices<'a>>,
    run: Option<Group>,
}

/// The report of a game day: a summary, and one run of each step.
///
/// Shape and bounds: as `html`, for each run.
pub fn page(day: &GameDay, runs: &[StepRuns]) -> String {
    // The page has the same bytes in every folder, so it cannot contain the name of its own folder.
    let folder = if day.elsewhere { " --out FOLDER  # the folder of this page" } else { "" };
    let (program, playlist) = (shell::program(), shell::word(&day.playlist));
    let commands = vec![
        ("Repeat", day.replay.clone()),
        ("Post-mortem", format!("{program} gameday postmortem {playlist}{folder}")),
    ];
    let head = brief::head_of("Game day", day, commands);
    let mut panels = vec![head, overview::summary(day)];
    panels.extend(overview::steps(day, runs, super::mark, answer));
    panels.extend(overview::checks(day));
    let title = format!("Game day: {}", text::label(&day.title));
    frame::page(&title, "gameday", vec![Group::apart(panels)])
}

pub(super) fn answer(step: &StepDone, number: usize, runs: Option<&StepRuns>) -> Panel {
    let run = runs.map(|runs| &runs.run);
    let id = format!("s{number}");
    let group =
        |run| Group { heading: format!("{id} "), ..html::group(run, None, &format!("{id}-")) };
    let body = Answer {
        title: run.is_none_or(|run| run.title != step.title).then_some(&step.title),
        found: overview::found(step),
        answer: runs.filter(|runs| runs.answer != runs.run.story).map_or("", |runs| &runs.answer),
        signals: step.signals.iter().map(|signal| overview::described(signal, step)).collect(),
        number,
        remedies: runs.map(Choices::remedies),
        run: run.map(group),
    };
    let panel = Panel::new(id, format!("Step {number}"), Audience::Executive, body);
    panel.counted(text::paragraph(&step.question))
}
