//! What only the report of a running system has: parts of the scenario that were left out, exits and damage,
//! who answered, and
//! lines of the members' logs.

use askama::Template;
use wrack_history::picture::Mark;
use wrack_plain_text::members::{self, Event};
use wrack_plain_text::running;

use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::text;

const LINE_CHARS_MAX: usize = 400;

#[derive(Template)]
#[template(path = "left-out.html")]
struct LeftOut {
    lines: Vec<String>,
}

/// The parts of the scenario that do not apply to the system, and the guarantees that were not judged.
pub(crate) fn left_out(context: &RunContext<'_>) -> Option<Panel> {
    let left_out = &context.run.left_out;
    if left_out.is_empty() {
        return None;
    }
    let lines = left_out.iter().map(|line| text::full_sentence(line)).collect();
    let body = LeftOut { lines };
    Some(context.panel("left-out", "Left out of the scenario", Audience::OnCall, body))
}

#[derive(Template)]
#[template(path = "members.html")]
struct Members {
    events: Vec<Event>,
}

/// The exits of members with their last lines, and the damage to their disks.
pub(crate) fn exits_and_damage(context: &RunContext<'_>) -> Option<Panel> {
    let events = members::events(context.run);
    (!events.is_empty())
        .then(|| context.panel("members", "Exits and damage", Audience::OnCall, Members { events }))
}

#[derive(Template)]
#[template(path = "answers.html")]
struct Answers {
    answers: Vec<String>,
    notes: Vec<String>,
    levels: Vec<String>,
}

/// How many operations each member answered, and which isolation levels hold.
pub(crate) fn answers(context: &RunContext<'_>) -> Option<Panel> {
    let run = context.run;
    let body = Answers {
        answers: running::answers(run),
        notes: running::notes(run).iter().map(|note| text::full_sentence(note)).collect(),
        levels: running::levels(run),
    };
    (!body.answers.is_empty() || !body.notes.is_empty())
        .then(|| context.panel("answers", "Answers of the members", Audience::OnCall, body))
}

#[derive(Template)]
#[template(path = "logs.html")]
struct Logs {
    rows: Vec<Row>,
}

struct Row {
    at: String,
    node: String,
    text: String,
}

/// What the members logged around the first reported anomaly.
pub(crate) fn logs(context: &RunContext<'_>) -> Option<Panel> {
    let run = context.run;
    let row = |line: &Mark| Row {
        at: text::moment(line.ns),
        node: run
            .nodes
            .get(usize::from(line.node))
            .map(|name| text::label(name))
            .unwrap_or_default(),
        text: text::clip(&line.text, LINE_CHARS_MAX),
    };
    let rows: Vec<Row> = run.picture.logs.iter().map(row).collect();
    if rows.is_empty() {
        return None;
    }
    let count = text::counted(rows.len() as u64, "lines");
    Some(
        context
            .panel("logs", "Logs of the members", Audience::OnCall, Logs { rows })
            .counted(count),
    )
}
