//! Pages for a game day: the brief before it, the dashboards of its steps, the report, and the post-mortem.

mod board;
pub(crate) mod brief;
mod changes;
mod dashboard;
mod events;
mod figures;
mod logs;
mod overview;
#[cfg(feature = "play")]
pub mod play;
pub(crate) mod postmortem;
mod remedies;
pub(crate) mod report;
mod reveal;
pub(crate) mod step_page;
mod symptoms;
mod system;

use wrack_history::Run;
use wrack_history::gameday::Standing;

use crate::html::frame::Group;
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};

/// The number of steps that a page lists when it opens.
const LISTED_MAX: usize = 20;

/// The runs that the pages of a step show.
pub struct StepRuns {
    /// The index of the step.
    pub index: usize,
    /// The example among its seeds.
    pub run: Run,
    /// Its remedies, with the seed of the example.
    pub remedies: Vec<RemedyRun>,
}

/// A remedy of a step.
pub struct RemedyRun {
    /// The choice that the team sees.
    pub title: String,
    /// Its run, or why it has none.
    pub run: Result<Run, String>,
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
