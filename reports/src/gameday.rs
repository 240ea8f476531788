//! Pages for a game day: the brief before it, the dashboards of its steps, the report, and the post-mortem.

mod board;
pub(crate) mod brief;
mod changes;
mod choices;
mod comparison;
mod dashboard;
mod events;
mod evidence;
mod figures;
mod logs;
mod overview;
pub mod play;
pub(crate) mod postmortem;
pub(crate) mod report;
mod reveal;
pub(crate) mod step_page;
mod system;

use wrack_history::Run;
use wrack_history::gameday::Standing;
use wrack_scenario::Playlist;

use crate::html::frame::{Group, hash};
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use choices::Choice;
use evidence::Evidence;
use figures::Recording;

/// The number of steps that a page lists when it opens.
const LISTED_MAX: usize = 20;

/// The runs that the pages of a step show.
pub struct StepRuns {
    pub index: usize,
    /// The example among its seeds.
    pub run: Run,
    /// The charts and metrics of the example.
    pub recording: Recording,
    /// Its actions. Only the facilitator's page shows what they do.
    pub actions: Vec<Choice>,
    /// Its remedies, with the seed of the example.
    pub remedies: Vec<Choice>,
    /// The root cause in plain words.
    pub answer: String,
    /// The diagram and the logs of a design on the simulator.
    pub evidence: Option<Evidence>,
}

/// What all pages of a day have in common, and those of no other day. It contains nothing that the team must not know.
fn identity(path: &str, title: &str) -> String {
    let name = std::path::Path::new(path).file_stem().unwrap_or_default();
    hash(&format!("{} {title}", name.display()))
}

/// Whether this is the briefing, the report or the post-mortem of another day.
pub fn is_of_another_day(html: &str, playlist: &Playlist) -> bool {
    html.contains("<body class=\"of-gameday\">")
        && !html.contains(&format!("data-day=\"{}\"", identity(&playlist.path, &playlist.title)))
}

/// For whom a page of a step is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reader {
    /// It has symptoms only.
    Team,
    /// It also has the answer.
    Facilitator,
}

impl Reader {
    /// The name of the page of the step with this number.
    pub fn file(self, number: impl std::fmt::Display) -> String {
        match self {
            Self::Team => format!("dashboard-{number}.html"),
            Self::Facilitator => format!("facilitator-{number}.html"),
        }
    }
}

/// Folds each step. The later steps of a long day share one more fold.
fn folded(steps: impl Iterator<Item = Panel>) -> Vec<Panel> {
    let mut steps = Vec::from_iter(steps.map(Panel::folded));
    if steps.len() > LISTED_MAX {
        let later = Group::apart(steps.split_off(LISTED_MAX));
        steps.push(Panel::new("later-steps", "Later steps", Audience::Executive, later).folded());
    }
    steps
}

/// The mark of an outcome.
fn mark(standing: Standing) -> Mark {
    match standing {
        Standing::AsExpected => Mark::good("PASS"),
        Standing::NotAsExpected => Mark::bad("FAIL"),
        Standing::Unknown => Mark::doubt("UNKNOWN"),
        Standing::Open => Mark { kind: "none", word: "open" },
    }
}
