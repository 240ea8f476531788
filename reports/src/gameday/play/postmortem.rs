//! Draws the post-mortem of an exercise, as a page or as Markdown.

mod markdown;

use askama::Template;

use super::{Comparison, STYLE, clock};
use crate::html::frame::hash;

#[derive(Template)]
#[template(path = "play-postmortem.html")]
pub struct PostmortemPage<'a> {
    pub title: &'a str,
    /// What the team wanted to learn.
    pub objective: &'a str,
    /// How the team did, in a few sentences.
    pub summary: String,
    /// The tasks that follow from the day.
    pub items: Vec<ActionItem>,
    /// Each step; `None` if nobody has played it.
    pub steps: Vec<Option<PostmortemStep<'a>>>,
}

#[derive(Template)]
#[template(path = "play-step.html")]
pub struct PostmortemStep<'a> {
    /// Its number, from 1.
    pub number: usize,
    pub title: &'a str,
    /// The page or complaint from which the team started.
    pub question: &'a str,
    /// The team's last diagnosis.
    pub diagnosis: Option<&'a str>,
    /// The root cause in plain words.
    pub answer: &'a str,
    /// The team's response, beside doing nothing and the runbook's response.
    pub comparison: Comparison,
    /// The time, the title and the result of each of the team's actions.
    pub actions: Vec<(u64, &'a str, String)>,
    /// The time and the title of each of the runbook's actions.
    pub runbook_actions: &'a [(u64, String)],
    /// Everything that the team looked at, did and noted, in order.
    pub timeline: &'a [Moment],
    /// The scenario file that repeats the team's run.
    pub scenario: &'a str,
    /// The trace hash of that run.
    pub trace_hash: &'a str,
}

/// A task that follows from the day.
#[derive(Clone)]
pub struct ActionItem {
    /// What to do.
    pub text: String,
    /// Who does it; may be empty.
    pub owner: String,
}

/// An entry of the team's timeline.
#[derive(Clone)]
pub struct Moment {
    /// The time of the run.
    pub at_ns: u64,
    /// The real time since the team began the step, in milliseconds.
    pub real_ms: u64,
    /// The name of the player; empty if it is not known.
    pub player: String,
    /// `looked`, `acted`, `noted` and so on.
    pub kind: &'static str,
    /// The details.
    pub text: String,
}

impl PostmortemPage<'_> {
    pub fn markdown(self) -> crate::Illustrated {
        markdown::document(self)
    }
}

impl Moment {
    /// The real time as minutes and seconds.
    pub fn real_time(&self) -> String {
        let seconds = self.real_ms / 1_000;
        format!("{}:{:02}", seconds / 60, seconds % 60)
    }
}
