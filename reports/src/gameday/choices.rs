//! What the team can choose on the offline pages, and what comes of each choice.

use askama::Template;

use super::StepRuns;
use super::comparison::Comparison;

/// An action or a remedy of a step.
pub struct Choice {
    /// What the team sees.
    pub title: String,
    /// What it changes, or why it did not run.
    pub outcome: Result<ChoiceOutcome, String>,
}

/// What an action or a remedy changes.
pub struct ChoiceOutcome {
    /// Its effect in a sentence or two.
    pub statement: String,
    /// The incident without it and with it.
    pub comparison: Comparison,
    /// The command that repeats its run, if there is one.
    pub replay: Option<String>,
}

#[derive(Template)]
#[template(path = "gameday-choices.html")]
pub(super) struct Choices<'a> {
    heading: &'static str,
    note: String,
    all: &'a [Choice],
}

impl<'a> Choices<'a> {
    pub fn actions(runs: &'a StepRuns) -> Self {
        let note = "Each action was taken alone, as soon as the team was called in. These runs follow the rules of \
                    `wrack play`, in which faults last until they are repaired, so their numbers differ from those of \
                    the charts above.";
        Self { heading: "Actions", note: note.into(), all: &runs.actions }
    }

    pub fn remedies(StepRuns { run, remedies, .. }: &'a StepRuns) -> Self {
        let mut note = format!(
            "Each remedy is one run with the same seed, {}, and applies from its start. One seed is an example: \
             others can give other results.",
            run.whole_seed()
        );
        if run.not_deterministic {
            note += " These runs are not deterministic, so they also differ by chance.";
        }
        Self { heading: "Remedies", note, all: remedies }
    }
}
