//! What only the report of a running system has: parts of the scenario that were left out, exits and damage, errors,
//! invariants and assertions, and who answered.

use askama::Template;
use wrack_plain_text::members::{self, Summary};
use wrack_plain_text::{asserted, errors, running, trail};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::text;

/// A folded panel shows this much of its first entry.
const PREVIEW_CHARS_MAX: usize = 90;

/// Sentences below an introduction.
#[derive(Template)]
#[template(path = "list.html")]
pub(super) struct List {
    pub(super) lead: &'static str,
    pub(super) lines: Vec<String>,
}

/// The parts of the scenario that do not apply to the system, and the guarantees that were not judged.
pub(crate) fn left_out(context: &RunContext<'_>) -> Option<Panel> {
    let left_out = &context.run.left_out;
    if left_out.is_empty() {
        return None;
    }
    let lines = left_out.iter().map(|line| text::full_sentence(line)).collect();
    let lead = "These parts of the scenario do not apply to this system, and were not tested:";
    let body = List { lead, lines };
    Some(context.panel("left-out", "Left out of the scenario", Audience::OnCall, body))
}

#[derive(Template)]
#[template(path = "members.html")]
struct Events {
    lead: &'static str,
    events: Vec<Summary>,
}

impl Events {
    /// The panel with this id and title, if there are events.
    fn panel(self, context: &RunContext<'_>, [id, title]: [&'static str; 2]) -> Option<Panel> {
        let first = self.events.first()?.words.trim_end_matches([':', '.']);
        let preview = text::clip(first, PREVIEW_CHARS_MAX);
        Some(context.panel(id, title, Audience::OnCall, self).counted(preview))
    }
}

/// The exits of members with their last lines, and the damage to their disks.
pub(crate) fn exits_and_damage(context: &RunContext<'_>) -> Option<Panel> {
    let lead = "Disk damage, and members that exited although no fault killed them.";
    let mut events = members::events(context.run);
    events.iter_mut().for_each(|event| event.words.push('.'));
    Events { lead, events }.panel(context, ["members", "Exits and damage"])
}

/// The errors in answers and logs.
pub(crate) fn errors(context: &RunContext<'_>) -> Option<Panel> {
    let lead = "Answers with a status from 500 to 599, failed commands, and exceptions, panics and errors in the logs of \
                members. Each group shows its first error. These errors change the verdict only if a system file \
                forbids them.";
    Events { lead, events: errors::events(context.run) }.panel(context, ["errors", "Errors"])
}

/// The runs of the system's own tests, and the output of those that failed.
pub(crate) fn tests(context: &RunContext<'_>) -> Option<Panel> {
    let lead = "The command of [system.tests] ran repeatedly. Its complete output is in members/test-runner.log.";
    let events = wrack_plain_text::test_suite::events(context.run);
    Events { lead, events }.panel(context, ["tests", "Tests"])
}

/// The samples of each invariant, and what contains the values that broke one.
pub(crate) fn invariants(context: &RunContext<'_>) -> Option<Panel> {
    let lead = "The invariants of the system file. A violated one lists the messages and log \
                lines that contain the values of its first row.";
    let events = asserted::invariants(context.run);
    Events { lead, events }.panel(context, ["invariants", "Invariants"])
}

/// What contains the value of a lost element.
pub(crate) fn trail(context: &RunContext<'_>) -> Option<Panel> {
    let lead = "The messages and log lines that contain the value of the first lost element.";
    let events = trail::of_loss(context.run).into_iter().collect();
    Events { lead, events }.panel(context, ["trail", "Messages with a lost value"])
}

/// The assertions inside the programs.
pub(crate) fn assertions(context: &RunContext<'_>) -> Option<Panel> {
    let lead = "The assertions that programs have declared or evaluated.";
    let lines = Vec::from_iter(
        asserted::lines(context.run, true).iter().map(|line| line.to_string().into()),
    );
    let words = text::counted(lines.len() as u64, "assertions") + ":";
    let events = Vec::from_iter((!lines.is_empty()).then_some(Summary { words, lines }));
    Events { lead, events }.panel(context, ["assertions", "Program assertions"])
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
        levels: running::levels(run).iter().map(ToString::to_string).collect(),
    };
    (!body.answers.is_empty() || !body.notes.is_empty())
        .then(|| context.panel("answers", "Answers and observations", Audience::OnCall, body))
}
