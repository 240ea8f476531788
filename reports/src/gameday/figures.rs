//! The metrics of a run, as `wrack-play` has measured them.

use std::fmt;

use askama::Template;

use super::play::Charts;

/// What the pages of a game day show of one run.
#[derive(Clone)]
pub struct Recording {
    pub charts: Charts,
    /// Its metrics, each with its name.
    pub figures: Vec<(String, Figure)>,
}

#[derive(Template)]
#[template(path = "gameday-figures.html")]
pub(super) struct Figures<'a>(pub &'a [(String, Figure)]);

/// The value of a metric in words.
#[derive(Clone)]
pub struct Figure {
    /// A number, or a word that says why there is none.
    pub value: String,
    /// What it counts; may be empty.
    pub note: String,
}

impl Figure {
    pub fn new(value: impl Into<String>, note: impl Into<String>) -> Self {
        Self { value: value.into(), note: note.into() }
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.value, self.note).trim_end())
    }
}
