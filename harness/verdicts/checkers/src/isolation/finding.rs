//! A violation in a history, and the levels that it affects.

use wrack_history::SmolStr;

use super::graph::Kind;
use super::level::Level;
use crate::explanation::Wording;

/// The levels that a finding violates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Breaks {
    /// Every level.
    Everything,
    /// All levels that allow only reads of committed data: all except read uncommitted.
    Committed,
    /// This level and all stronger ones.
    From(Level),
}

impl Breaks {
    /// Whether the finding violates this level.
    pub fn includes(self, level: Level) -> bool {
        level.implied().contains(&self.weakest())
    }

    /// The weakest violated level.
    pub(crate) fn weakest(self) -> Level {
        match self {
            Self::Everything => Level::ReadUncommitted,
            Self::Committed => Level::ReadCommitted,
            Self::From(level) => level,
        }
    }
}

/// A violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The name of the anomaly: `G1a`, `G-single-process` …
    pub kind: SmolStr,
    pub breaks: Breaks,
    /// Indexes of the operations that show it.
    pub operations: Vec<u32>,
    /// The affected key, if there is only one.
    pub key: Option<SmolStr>,
    pub words: Wording,
    /// The steps of a cycle of transactions.
    pub steps: Vec<Step>,
}

/// One step of a cycle: `from` must precede `to`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub from: u32,
    pub to: u32,
    pub kind: Kind,
    /// The key that causes the step, if there is one.
    pub key: Option<u32>,
    /// For a forced step, the transaction whose read implies it.
    pub reader: Option<u32>,
}
