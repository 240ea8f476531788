//! The pages on which a step is played: the team's dashboard, and the facilitator's, which can reveal the answer.
//!
//! They have their own style and script, because those of reports name faults and verdicts.

use askama::Template;
use wrack_history::gameday::StepDone;
use wrack_scenario::Playlist;

use super::board::{Board, Player};
use super::brief::Runbook;
use super::dashboard::Dashboard;
use super::reveal::Reveal;
use super::{Evidence, Reader, StepRuns};
use crate::html::frame::hash;
use crate::plot::band::bands;

const STYLE: &str = concat!(
    include_str!("../../templates/colors.css"),
    include_str!("../../templates/gameday-page.css"),
    include_str!("../../templates/graph.css"),
    include_str!("../../templates/gameday-board.css"),
    include_str!("../../templates/gameday-system.css"),
);
const STYLE_OF_ANSWERS: &str = concat!(
    include_str!("../../templates/graph-faults.css"),
    include_str!("../../templates/gameday-answers.css"),
);
const SCRIPT: &str = concat!(
    "'use strict';\n",
    include_str!("../../templates/scripts/readout.js"),
    include_str!("../../templates/scripts/player.js"),
);

/// All that the team may know of a step, beside its dashboard.
struct Task<'a> {
    day: &'a str,
    number: usize,
    step_count: usize,
    question: &'a str,
    choices: Vec<&'a str>,
    runbook: Runbook<'a>,
}

#[derive(Template)]
#[template(path = "gameday-page.html")]
struct Page<'a> {
    reader: Reader,
    style: &'a str,
    task: Task<'a>,
    /// Absent if the step did not run.
    board: Option<(Player, Board)>,
    evidence: Option<&'a Evidence>,
    reveal: Option<Reveal<'a>>,
}

/// The team's page of the step with this index. It has no fault, variant, scenario, seed, verdict or cause.
pub fn of_team(playlist: &Playlist, index: usize, runs: Option<&StepRuns>) -> String {
    let evidence = runs.and_then(|runs| runs.evidence.as_ref());
    let dashboard = runs.map(|runs| &runs.recording.charts.dashboard);
    without_answers(Task::of(playlist, index), dashboard, evidence)
}

fn without_answers(
    task: Task<'_>,
    dashboard: Option<&Dashboard>,
    evidence: Option<&Evidence>,
) -> String {
    let board = dashboard.map(|it| (Player::new(it), Board::new(it, &[])));
    Page { reader: Reader::Team, style: STYLE, task, board, evidence, reveal: None }.to_string()
}

/// The facilitator's page of that step. It shows no more than the team's until the answer is revealed.
pub fn of_facilitator(
    playlist: &Playlist,
    index: usize,
    done: &StepDone,
    runs: Option<&StepRuns>,
) -> String {
    let played = runs.map(|runs| {
        let dashboard = &runs.recording.charts.dashboard;
        let board = Board::new(dashboard, &bands(&runs.run));
        ((Player::new(dashboard), board), Reveal::new(done, runs))
    });
    let (board, reveal) = played.unzip();
    let (style, task) = (&[STYLE, STYLE_OF_ANSWERS].concat(), Task::of(playlist, index));
    let evidence = runs.and_then(|runs| runs.evidence.as_ref());
    Page { reader: Reader::Facilitator, style, task, board, evidence, reveal }.to_string()
}

impl<'a> Task<'a> {
    fn of(playlist: &'a Playlist, index: usize) -> Self {
        let step = &playlist.steps[index];
        Self {
            day: &playlist.title,
            number: index + 1,
            step_count: playlist.steps.len(),
            question: &step.question,
            choices: step.remedies.iter().map(|remedy| remedy.title.as_str()).collect(),
            runbook: Runbook { stages: &playlist.runbook },
        }
    }
}
