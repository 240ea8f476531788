//! Pages for a game day: the brief before it, the report, and the post-mortem.

pub(crate) mod brief;
mod events;
mod overview;
pub(crate) mod postmortem;
pub(crate) mod report;

use wrack_history::gameday::Standing;

use crate::html::frame::Group;
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};

/// The number of steps that a page lists when it opens.
const LISTED_MAX: usize = 20;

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
        Standing::AsExpected => Mark::good("as expected"),
        Standing::NotAsExpected => Mark::bad("not as expected"),
        Standing::Unknown => Mark::doubt("unknown"),
        Standing::Open => Mark { kind: "none", word: "open" },
    }
}
