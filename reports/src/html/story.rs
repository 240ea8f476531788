//! The steps that led to an anomaly, as a list.

use askama::Template;
use wrack_history::picture::{Step, StepKind};
use wrack_history::{Anomaly, Run};

use crate::{cause, text};

#[derive(Template)]
#[template(path = "story.html")]
pub(super) struct Steps {
    steps: Vec<Row>,
    /// The number of omitted steps, which are those in the middle.
    left_out: u32,
}

struct Row {
    ns: u64,
    at: String,
    class: &'static str,
    words: String,
}

impl Steps {
    /// `None` if the run has no story of the anomaly.
    pub(super) fn of(run: &Run, anomaly: &Anomaly) -> Option<Self> {
        let story = cause::story(run, anomaly).filter(|story| !story.steps.is_empty())?;
        Some(Self { steps: story.steps.iter().map(row).collect(), left_out: story.left_out })
    }
}

fn row(step: &Step) -> Row {
    let class = match step.kind {
        StepKind::Fault => "fault",
        StepKind::Node => "node",
        StepKind::Client => "client",
        StepKind::Effect => "effect",
    };
    Row { ns: step.ns, at: text::moment(step.ns), class, words: text::paragraph(&step.text) }
}
