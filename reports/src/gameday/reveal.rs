//! The answer on the facilitator's page of a step: faults, cause, metrics, actions and remedies.

use askama::Template;
use wrack_history::Run;
use wrack_history::gameday::StepDone;
use wrack_plain_text::fault::outcome;
use wrack_plain_text::timers;

use super::StepRuns;
use super::choices::Choices;
use super::figures::Figures;
use crate::plot::band::{Band, bands};
use crate::{cause, headline, html, text};

#[derive(Template)]
#[template(path = "gameday-reveal.html")]
pub(super) struct Reveal<'a> {
    number: usize,
    pub title: &'a str,
    pub faults: Faults,
    about: Vec<(&'static str, String)>,
    replay: &'a str,
    figures: Figures<'a>,
    actions: Choices<'a>,
    remedies: Choices<'a>,
}

/// The legend of the faults that the charts shade.
#[derive(Template)]
#[template(path = "gameday-faults.html")]
pub(super) struct Faults(Vec<Band>);

impl<'a> Reveal<'a> {
    pub fn new(done: &'a StepDone, runs: &'a StepRuns) -> Self {
        let run = &runs.run;
        let mut about = vec![
            ("Root cause", runs.answer.clone()),
            ("Scenario", html::name(run)),
            ("Result", format!("{} Step result: {}.", headline::statement(run), done.standing)),
        ];
        about.extend(
            cause::leading(run).map(|cause| ("Evidence in this run", cause::in_lines(&cause))),
        );
        about.extend(outcome::all(run).map(|(action, ending)| {
            let word = outcome::word(ending.status);
            ("Action", text::full_sentence(&format!("{word}: {}", outcome::line(action, ending))))
        }));
        let notes = timers::notes(&run.derived_timers);
        about.extend(notes.iter().map(|note| ("Timers", text::full_sentence(note))));
        Self {
            number: runs.index + 1,
            title: &done.title,
            faults: Faults::of(run),
            about,
            replay: &run.replay,
            figures: Figures(&runs.recording.figures),
            actions: Choices::actions(runs),
            remedies: Choices::remedies(runs),
        }
    }
}

impl Faults {
    pub fn of(run: &Run) -> Self {
        Self(bands(run))
    }
}
